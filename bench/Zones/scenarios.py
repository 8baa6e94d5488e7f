"""Runs each scenario with all programs at the same time, and prints the medians as a table."""
import argparse
import os
import statistics
import subprocess
import tempfile
import threading
import time
import traceback
import urllib.parse
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.connection import Connection
from pathlib import Path

from dashboard import dashboard
from fleet import HEARTBEAT_SECONDS, Fleet
from harness.slow_link import FORK, Quality
from outage import outage, outage_link
from testbed import PERFECT, Testbed, seconds_until

Figures = dict[str, float]
LIMIT_SECONDS = 150


def holds(bed: Testbed, count: int) -> bool:
    """Whether the far zone has so many instances, besides those of the nodes."""
    return all(node.metric("instances") >= count + 2 * len(bed.far) for node in bed.far)


def populate(bed: Testbed, count: int, quality: Quality) -> Fleet:
    bed.start(bed.near + bed.far)
    fleet = Fleet(bed.near, count)
    fleet.run()
    if seconds_until(lambda: holds(bed, count), LIMIT_SECONDS) > LIMIT_SECONDS:
        raise RuntimeError("the instances have not crossed a perfect link")
    bed.link.change(quality)
    time.sleep(10)
    return fleet


def rate(counter: Callable[[], float], seconds: float) -> float:
    first, begin = counter(), time.monotonic()
    time.sleep(seconds)
    return (counter() - first) / (time.monotonic() - begin)


def rest(bed: Testbed) -> Figures:
    populate(bed, 20_000, Quality(200, 2, 10))
    return {"kB/s at rest, 20,000 instances, 200/2/10": rate(bed.link.byte_count, 30) / 1000}


def writes(bed: Testbed) -> Figures:
    populate(bed, 20_000, Quality(200, 0, 10))
    calm, deploy = rate(bed.link.byte_count, 30), Fleet(bed.near, 300, seed=1)
    first, begin = bed.link.byte_count(), time.monotonic()
    for number, form in enumerate(deploy.registrations):
        time.sleep(max(0, begin + number / 10 - time.monotonic()))
        deploy.post("register", [form])
    busy = (bed.link.byte_count() - first) / (time.monotonic() - begin)
    return {"kB/s more at 10 writes a second, 3 + 3 nodes, 200/0/10": (busy - calm) / 1000}


def burst(bed: Testbed) -> Figures:
    drained, removed = populate(bed, 100, Quality(300, 0, 10)).keys[:2]
    deploy, near, far = Fleet(bed.near, 6_000, seed=1), bed.near[0], bed.far[0]

    def is_out(key: dict[str, str]) -> bool:
        return key["hostname"] not in str(far.read("fetch", appid=key["appid"], status="1"))

    begin = time.monotonic()
    deploy.register()
    with ThreadPoolExecutor(6) as pool:
        actions = [
            pool.submit(near.write, "split", appid=drained["appid"], shares="3.0=0",
                        force="true"),
            pool.submit(near.write, "drain", **drained, seconds="600", reason="benchmark"),
            pool.submit(near.write, "cancel", **removed)]
        waits = {
            "a rollback": pool.submit(
                seconds_until, lambda: bool(far.read("orders")["orders"]), 60),
            "a drain": pool.submit(seconds_until, lambda: is_out(drained), 60),
            "a deregistration": pool.submit(seconds_until, lambda: is_out(removed), 60)}
        spent = time.monotonic() - begin + seconds_until(lambda: holds(bed, 6_099), LIMIT_SECONDS)
    for action in actions:
        action.result()
    return {"writes a second in a burst of 6,000, 300/0/10": 6_000 / spent} | {
        f"seconds for {name} behind that burst": wait.result() for name, wait in waits.items()}


def release(bed: Testbed) -> Figures:
    """An app's new instances are spread over a backlog, and a split then gives them everything."""
    def app(version: int) -> list[str]:
        return [f"zone=a&env=prod&appid=web&hostname=web-{version}-{number}&status=1"
                f"&version={version}&addrs=http://10.200.0.1:80" for number in range(20)]

    def has_moved() -> bool:
        listed = far.read("fetch", appid="web", status="1")["instances"].get("a", [])
        lengths.append(len(listed))
        return [each["version"] for each in listed] == ["2"] * 20

    near, far, lengths = bed.near[0], bed.far[0], list[int]()
    bed.start([near, far])
    near.post_all("register", app(1))
    near.write("split", appid="web", shares="2=0", force="true")
    if seconds_until(lambda: holds(bed, 20) and bool(far.read("orders")["orders"]), 60) > 60:
        raise RuntimeError("the old version has not crossed a perfect link")
    bed.link.change(Quality(200, 0, 0.2))
    others = Fleet([near], 6_000).registrations
    for number, form in enumerate(app(2)):
        near.post_all("register", others[number::20])
        near.post_all("register", [form])
    begin = time.monotonic()
    with ThreadPoolExecutor(1) as pool:
        split = pool.submit(near.write, "split", appid="web", shares="2=100", force="true")
        spent = time.monotonic() - begin + seconds_until(has_moved, 60)
    split.result()
    return {"seconds for a release of 20 instances among 6,000 others, 200/0/0.2": spent,
            "instances in the other zone's shortest list meanwhile": min(lengths)}


def copy(bed: Testbed) -> Figures:
    bed.start(bed.near)
    Fleet(bed.near, 50_000).run()
    bed.link.change(Quality(200, 1, 10))
    bed.launch(bed.far[0])
    return {"seconds for a new node to copy 50,000 instances, 200/1/10":
            seconds_until(lambda: holds(bed, 50_000), LIMIT_SECONDS)}


def heartbeats(bed: Testbed) -> Figures:
    populate(bed, 120_000, Quality(200, 2, 10))
    arriving = rate(lambda: bed.far[0].metric("received_total", "renewal"), 30)
    return {"instances of 120,000 whose heartbeats arrive, 200/2/10": arriving * HEARTBEAT_SECONDS}


def cut(bed: Testbed) -> Figures:
    quality = Quality(300, 0, 1)
    populate(bed, 5_000, quality)
    bed.link.change(quality._replace(loss_percent=100))
    Fleet(bed.near, 500, seed=1).run()
    time.sleep(40)
    bed.link.change(quality)
    before = bed.link.byte_count()
    spent = seconds_until(lambda: holds(bed, 5_500) and not any(
        node.metric("instances_by_liveness", "unknown") or node.metric("peer_queue", "write")
        or node.metric("peer_queue", "renewal") > 500 for node in bed.near + bed.far
    ), LIMIT_SECONDS)
    return {"seconds until 3 + 3 nodes are in sync after a cut of 40 s, 300/0/1": spent,
            "kB that cross the link meanwhile": (bed.link.byte_count() - before) / 1000}


def starved(bed: Testbed) -> Figures:
    key = populate(bed, 20_000, Quality(300, 0, 0.032)).keys[0]
    time.sleep(LIMIT_SECONDS)
    begin, far = time.monotonic(), bed.far[0]
    bed.near[0].write("drain", **key, seconds="600", reason="benchmark")
    spent = time.monotonic() - begin + seconds_until(
        lambda: key["hostname"] in str(far.read("drains")), 30)
    return {"seconds for a drain, 20,000 instances, 300/0/0.032": spent,
            "healthy instances that are evicted there": far.metric("evicted_total"),
            "healthy instances that are unknown there":
            far.metric("instances_by_liveness", "unknown")}


def status(bed: Testbed) -> Figures:
    """A release without these commands shows as not in time."""
    fleet = populate(bed, 100_000, PERFECT)
    node = bed.near[0]
    address = urllib.parse.urlsplit(urllib.parse.parse_qs(fleet.registrations[0])["addrs"][0])
    commands = {"nothing": ["--version"], "status": ["status", "--server", node.seed],
                "a search": ["fetch", "--address", address.hostname or "", "--env", "prod",
                             "--server", node.seed]}
    figures: Figures = {}
    for name, words in commands.items():
        seconds, delays = [], []
        for seed in range(1, 21):
            # A change keeps the node from repeating its last response.
            node.write("set", **fleet.keys[0], metadata=f'{{"round":"{seed}"}}')
            begin = time.monotonic()
            with subprocess.Popen([bed.program, *words], stdout=subprocess.DEVNULL) as command:
                while command.poll() is None:
                    sent = time.monotonic()
                    node.post_all("renew", fleet.heartbeats[:1])
                    delays.append(time.monotonic() - sent)
                    time.sleep(0.002)
            seconds.append(time.monotonic() - begin if command.returncode == 0 else float("inf"))
        figures[f"ms for {name}, 100,000 instances"] = statistics.median(seconds) * 1000
        figures[f"ms for the slowest heartbeat during {name}"] = max(delays, default=0) * 1000
    return figures


SCENARIOS = {
    each.__name__: each
    for each in (rest, writes, burst, release, copy, heartbeats, cut, starved, outage, outage_link,
                 status, dashboard)}
WITH_THREE_NODES = ("writes", "cut", "outage", "outage_link")


def abort(failure: threading.ExceptHookArgs) -> None:
    """Figures would look good without the heartbeats, so a failed thread ends the scenario."""
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def play(name: str, program: str, pipe: Connection) -> None:
    threading.excepthook = abort
    with tempfile.TemporaryDirectory(prefix="zones-") as folder:
        bed = Testbed(program, Path(folder), 3 if name in WITH_THREE_NODES else 1)
        pipe.send(SCENARIOS[name](bed))


def measure(name: str, programs: list[str]) -> list[Figures]:
    pipes = []
    for program in programs:
        receiving, sending = FORK.Pipe(duplex=False)
        FORK.Process(target=play, args=(name, program, sending)).start()
        sending.close()
        pipes.append(receiving)
    try:
        return [pipe.recv() for pipe in pipes]
    except EOFError:
        raise SystemExit(f"the scenario {name} has failed") from None


def text(figure: float) -> str:
    return "not in time" if figure == float("inf") else f"{figure:,.{int(figure < 100)}f}"


def main() -> None:
    parser = argparse.ArgumentParser(prog="run.sh", description=__doc__)
    parser.add_argument("programs", nargs="+")
    parser.add_argument("--only", choices=SCENARIOS, action="append")
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    if options.runs < 1:
        parser.error("--runs must be 1 or more")
    for program in options.programs:
        if not os.access(program, os.X_OK):
            parser.error(f"{program} is no program")
    print(f"| | {' | '.join(options.programs)} |\n|---{'|---' * len(options.programs)}|")
    for name in options.only or SCENARIOS:
        runs = [measure(name, options.programs) for _ in range(options.runs)]
        for row in runs[0][0]:
            medians = (statistics.median(each[row] for each in column) for column in zip(*runs))
            print(f"| {row} | {' | '.join(map(text, medians))} |", flush=True)


if __name__ == "__main__":
    main()
