"""A program behind `forward` is never worse off than its direct twin. See twins/README.md."""
import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.needs("haproxy", "nft")

# One seed for each layout. In each, a write that is given up at a frozen node could arrive late.
SEEDS = os.environ.get("TWINS_SEEDS", "5 7 18").split()
# The seed 5 has both a proxy and nodes. The other layouts have only one of the two.
FOR_RELEASES = [] if "TWINS_SEEDS" in os.environ else SEEDS[1:]
ROUNDS = int(os.environ.get("TWINS_ROUNDS", 1))


@pytest.mark.parametrize("seed", [
    pytest.param(seed, marks=[pytest.mark.release] * (seed in FOR_RELEASES)) for seed in SEEDS])
def test_a_program_behind_forward_is_never_worse_off(seed, tmp_path, record_property):
    played = subprocess.run(
        [sys.executable, "-m", "Program.twins", seed, str(ROUNDS), tmp_path], text=True,
        timeout=600 * ROUNDS, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if played.returncode != 0:
        pytest.fail(f"{played.stdout}The logs are in {tmp_path}", pytrace=False)
    record_property("measured", played.stdout.splitlines()[-1])
