import collections
import os
import re
import shutil
import tempfile
from pathlib import Path

import pytest
from xdist.scheduler import LoadScopeScheduling

from harness import Node, Programs, Site, new_bridge
from harness.names import NameServer


def lane(test):
    """The tests that judge times run one at a time in each lane. Other tests have no lane."""
    if seed := re.search(r"test_twins\.py.*\[(\d+)\]", test):
        return f"twins {int(seed[1]) % 3}"
    return "bench" if "test_bench.py" in test else None


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config, log):
    """Hands out one lane or one test at a time. Debian 12's xdist has no groups under pytest 9."""
    class Scheduler(LoadScopeScheduling):
        def _split_scope(self, test):
            return lane(test) or test
    return Scheduler(config, log)


def pytest_runtest_setup(item):
    # Only root can raise a priority again, so the timed tests are the first of their worker.
    if not lane(item.nodeid):
        os.setpriority(os.PRIO_PROCESS, 0, max(15, os.getpriority(os.PRIO_PROCESS, 0)))
    for mark in item.iter_markers("needs"):
        if not all(map(shutil.which, mark.args)):
            pytest.skip(f"needs {mark.args}")


def pytest_collection_modifyitems(items):
    """The longest tests begin early, so that the run does not end with one of them alone."""
    items.sort(key=lambda item: (
        not lane(item.nodeid), -sum(mark.args[0] for mark in item.iter_markers("long"))))


def pytest_terminal_summary(terminalreporter):
    """Nobody reads the log of a green run, so GitHub gets an annotation for skipped tests."""
    for report in terminalreporter.stats.get("passed", []):
        for _, measured in report.user_properties:
            terminalreporter.write_line(measured)
    if not os.environ.get("GITHUB_ACTIONS"):
        return
    skipped = terminalreporter.stats.get("skipped", [])
    for reason, count in collections.Counter(each.longrepr[2] for each in skipped).items():
        terminalreporter.write_line(f"::warning title=Skipped tests::{reason} (tests: {count})")


@pytest.fixture(scope="session", autouse=True)
def network():
    """Each worker has its own ports and hosts."""
    new_bridge()


@pytest.fixture
def programs():
    with tempfile.TemporaryDirectory() as folder:
        programs = Programs(Path(folder))
        yield programs
        programs.close()


@pytest.fixture
def node(request, programs):
    """Has the `SETTINGS` of the test's file, if that has any."""
    return Node(programs, getattr(request.module, "SETTINGS", "")).start()


@pytest.fixture
def site(programs, tmp_path):
    return Site(programs, tmp_path)


@pytest.fixture
def dns():
    with NameServer() as server:
        yield server
        server.shutdown()


@pytest.fixture
def dev_env(monkeypatch):
    """Commands need neither --env nor --zone."""
    monkeypatch.setenv("DEPLOY_ENV", "dev")
    monkeypatch.setenv("ZONE", "sh001")
