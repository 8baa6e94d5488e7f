"""Runs rounds, each in a process of its own, until the time is over or one fails."""
import argparse
import multiprocessing
import os
import pickle
import random
import shlex
import shutil
import signal
import sys
import tempfile
import time
from collections import Counter
from dataclasses import dataclass, field
from multiprocessing.connection import Connection
from pathlib import Path

import report
from cast import NODES
from history import History
from judge import Verdict, judge
from plan import ROUND_SECONDS, Plan
from problems import unseen
from promises import Guarantee
from providers import LIBRARY_CLIENTS, OWN_CLIENTS
from stage import Stage

LEAST_SECONDS = 60
# The previous release, for some of the nodes. If empty, all nodes run the program under test.
RELEASED_PROGRAM = os.environ.get("DISCOVERY_RELEASED", "")


@dataclass
class Outcome:
    verdict: Verdict = field(default_factory=Verdict)
    # What kept the round from being played or judged to its end.
    errors: list[str] = field(default_factory=list)


def show(title: str, lines: list[str]) -> None:
    print(title, *lines, sep="\n  ", flush=True)


def explain(stage: Stage, history: History, outcome: Outcome) -> None:
    show("timeline", report.timeline(history))
    if violations := outcome.verdict.violations:
        show("violations", list(report.complaints(violations)))
    # One story for each kind of complaint: that of its first violation.
    firsts = {each.complaint: each.instance for each in reversed(violations)}
    for name in dict.fromkeys(firsts.values()):
        if name in history.turns:
            show(name, report.story_of_shares(history, name))
            continue
        if name in history.balances:
            show(name, report.story_of_callers(history, name))
            continue
        instance = stage.providers[name].instance
        show(f"{name} on {instance.machine}, remove_after {instance.remove_after}",
             report.story(history, instance, stage.events(name)))
    if outcome.errors:
        show("errors", outcome.errors)
        for log in (stage.network.programs.folder / f"{node}.log" for node in NODES):
            if log.exists():
                show(f"end of {log.name}", log.read_text(errors="replace").splitlines()[-8:])


def play(plan: Plan, folder: Path, keep: Path | None, pipe: Connection) -> None:
    # Ctrl-C reaches this process too. It waits for its parent, so that it is told to end once.
    for number in (signal.SIGINT, signal.SIGHUP):
        signal.signal(number, lambda *_: None)
    stage, outcome = Stage(plan, folder), Outcome()
    try:
        try:
            stage.set_up(LIBRARY_CLIENTS if os.environ.get("INTEROP_TOOLS") else OWN_CLIENTS,
                         RELEASED_PROGRAM)
            stage.play()
        except RuntimeError as error:
            outcome.errors.append(str(error))
        history = stage.finish()
        outcome.verdict = judge(history)
        outcome.errors += stage.errors + unseen(history, list(stage.problems.sightings))
        if outcome.errors or outcome.verdict.violations:
            explain(stage, history, outcome)
        else:
            show("timeline", report.timeline(history))
        if keep:
            keep.mkdir(parents=True, exist_ok=True)
            for log in folder.glob("*.log"):
                shutil.copy(log, keep)
            (keep / "history.pickle").write_bytes(pickle.dumps(history))
            zero = time.strftime("%H:%M:%S", time.gmtime(stage.wall_zero))
            print(f"logs are in {keep}; second 0 was {zero}.{int(stage.wall_zero % 1 * 10)} UTC")
    finally:
        stage.network.programs.close()
    pipe.send(outcome)


def run_round(seed: int, plan: Plan, keep: Path | None) -> Outcome:
    mix = f", the released program at {' '.join(plan.released)}" if plan.released else ""
    old = f", old stores of {plan.store_hours} h return as {' '.join(plan.return_order)}"
    print(f"seed {seed}: {plan.seconds} s, shape {plan.shape}, crowd {plan.crowd}{old}{mix}",
          flush=True)
    receiving, sending = multiprocessing.Pipe(duplex=False)
    with tempfile.TemporaryDirectory(prefix="chaos-") as folder:
        process = multiprocessing.get_context("fork").Process(
            target=play, args=(plan, Path(folder), keep and keep / str(seed), sending))
        process.start()
        sending.close()
        try:
            outcome: Outcome = receiving.recv()
            process.join()
            return outcome
        except EOFError:
            return Outcome(errors=["the round has crashed"])
        finally:
            process.terminate()
            process.join()


def repetition(seed: int, seconds: int) -> str:
    variables = [f"{name}={shlex.quote(os.environ[name])}"
                 for name in ("DISCOVERY_PROGRAM", "DISCOVERY_RELEASED", "INTEROP_TOOLS")
                 if os.environ.get(name)]
    return f"{' '.join(variables)} Tests/System/Chaos/run.sh --seed {seed} --seconds {seconds}"


def main() -> int:
    parser = argparse.ArgumentParser(prog="run.sh", description=__doc__)
    parser.add_argument("--seed", type=int, help="of the first round; the next count up from it")
    parser.add_argument("--seconds", type=int, default=ROUND_SECONDS, help="of all rounds together")
    parser.add_argument("--keep", type=Path, help="a folder for each round's logs and history")
    options = parser.parse_args()
    if options.seconds < LEAST_SECONDS:
        parser.error(f"--seconds must be {LEAST_SECONDS} or more")
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda caught, _: sys.exit(128 + caught))
    seconds = min(options.seconds, ROUND_SECONDS)
    judgements: Counter[Guarantee] = Counter()
    owed = set(Guarantee) - {Guarantee.BROKEN}
    for index in range(options.seconds // seconds):
        seed = random.randrange(10**9) if options.seed is None else options.seed + index
        plan = Plan(seed, seconds, is_mixed=bool(RELEASED_PROGRAM))
        if plan.shape == "ailing":
            owed.add(Guarantee.BROKEN)
        outcome = run_round(seed, plan, options.keep)
        judgements += outcome.verdict.judgements
        if failed := bool(outcome.errors or outcome.verdict.violations):
            print(f"repeat with: {repetition(seed, seconds)}")
            break
    word = "FAILED" if failed else "passed"
    if not failed and not all(judgements[each] for each in owed):
        word = "FAILED, stalls or too short a run have left a guarantee unjudged"
    print(f"chaos {word}: {report.summary(index + 1, judgements, len(outcome.verdict.violations))}")
    return 0 if word == "passed" else 1


if __name__ == "__main__":
    sys.exit(main())
