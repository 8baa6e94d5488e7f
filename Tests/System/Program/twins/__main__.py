"""Plays and judges the history of one seed: python3 -m Program.twins SEED ROUNDS LOGS."""
import sys
import tempfile
from pathlib import Path

from .plan import Plan
from .site import Site
from .stage import DELIVERY, Stage


def show(lines):
    for second, text in sorted(lines):
        print(f"{second:6.2f}  {text}")


def main(seed, rounds, logs):
    """The last line of the output has the measured times."""
    plan = Plan(seed, rounds)
    # In memory, because a node whose disk is slow loses more to a kill than the plan allows for.
    with tempfile.TemporaryDirectory(dir="/dev/shm") as disk:
        stage = Stage(plan, Site(plan, logs, Path(disk)))
        try:
            stage.play()
        except RuntimeError as error:
            stage.violations.append((stage.clock.now(), f"the history ends early: {error}"))
        finally:
            violations = stage.verdict()
            stage.site.network.programs.close()
    show(stage.timeline + [(second, f"VIOLATION {text}") for second, text in violations])
    times = " ".join(f"{seconds:.1f}" for seconds in stage.deliveries)
    print(f"seed {seed} ({plan.layout}): {len(violations)} violations; "
          f"after each return of a node, delivered in {times} s, of {DELIVERY} allowed")
    return 1 if violations else 0


sys.exit(main(int(sys.argv[1]), int(sys.argv[2]), Path(sys.argv[3])))
