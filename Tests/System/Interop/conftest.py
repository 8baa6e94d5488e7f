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
