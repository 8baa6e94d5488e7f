import pytest

from support import NameServer, Programs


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
