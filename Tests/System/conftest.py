import collections
import os

import pytest

from support import NameServer, Programs


def pytest_terminal_summary(terminalreporter):
    """Nobody reads the log of a green run, so GitHub gets an annotation for skipped tests."""
    if not os.environ.get("GITHUB_ACTIONS"):
        return
    skipped = terminalreporter.stats.get("skipped", [])
    for reason, count in collections.Counter(each.longrepr[2] for each in skipped).items():
        terminalreporter.write_line(f"::warning title=Skipped tests::{reason} (tests: {count})")


@pytest.fixture
def programs():
    programs = Programs()
    yield programs
    programs.close()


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
