"""A program behind `forward` is never worse off than its direct twin. See twins/README.md."""
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from support import ROOT, needs

pytestmark = needs("haproxy", "nft")

# One seed for each layout. In each, a write that is given up at a frozen node could arrive late.
SEEDS = [int(seed) for seed in os.environ.get("TWINS_SEEDS", "5 7 18").split()]
ROUNDS = int(os.environ.get("TWINS_ROUNDS", 1))
# A history mostly waits.
SIDE_BY_SIDE = 3


def play(seed, logs):
    path = os.pathsep.join(str(ROOT / "Tests/System" / name) for name in ("Interop", "Program", "Chaos"))
    return subprocess.run(
        [sys.executable, "-m", "twins", str(seed), str(ROUNDS), logs],
        env=os.environ | {"PYTHONPATH": path}, text=True, timeout=600 * ROUNDS,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


@pytest.fixture(scope="module")
def runs(request, tmp_path_factory):
    """Starts the histories of the selected tests."""
    seeds = [item.callspec.params["seed"] for item in request.session.items
             if item.module is request.module]
    pool = ThreadPoolExecutor(SIDE_BY_SIDE)
    yield {seed: pool.submit(play, seed, tmp_path_factory.mktemp(f"twins-{seed}-"))
           for seed in seeds}
    pool.shutdown(cancel_futures=True)


@pytest.mark.parametrize("seed", SEEDS)
def test_a_program_behind_forward_is_never_worse_off(runs, seed, capsys):
    run = runs[seed].result()
    if run.returncode != 0:
        pytest.fail(f"{run.stdout}The logs are in {run.args[-1]}", pytrace=False)
    with capsys.disabled():
        print(f"\n{run.stdout.splitlines()[-1]}")
