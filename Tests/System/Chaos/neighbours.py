"""Before the faults, a load test abandons its instances, and a machine with a clone crashes."""
import contextlib
import socket

from cast import NODES, SHARED_MACHINES, TOMBSTONES_MAX, ZONES, connect, ip_of
from harness import Refused
from network import Network
from stores import differing, write

LOAD = {"env": "bench-1", "zone": ZONES[0]}
ABANDONED = [{**LOAD, "hostname": f"load-{number}"} for number in range(40)]
DEAD_APP, TWIN_APP = "dead-beside-load", "cloned"
TWIN = {"appid": TWIN_APP, "zone": ZONES[0], "hostname": "template"}
TWIN_PORT = 19999
ORIGINAL, CLONE = SHARED_MACHINES[:2]


class Neighbours:
    def __init__(self, network: Network) -> None:
        self.network = network
        with network.on(ORIGINAL):
            self.listener = socket.create_server((ip_of(ORIGINAL), TWIN_PORT))

    def set_up(self) -> list[str]:
        for key in ABANDONED:
            connect(NODES[0], 5).write("register", **key, status=1, addrs="http://load.invalid:80")
        self.register_twin(ORIGINAL)
        return write(NODES[0], "register", DEAD_APP, "dead", lease="5s")

    def register_twin(self, machine: str) -> None:
        with self.network.on(machine):
            connect(NODES[0], 5).write(
                "register", **TWIN, status=1, addrs=f"tcp://{ip_of(machine)}:{TWIN_PORT}",
                metadata='{"discovery.lease": "1h"}')

    def crash(self) -> None:
        """A node has to find the port open first."""
        self.listener.settimeout(30)
        with self.listener, self.listener.accept()[0] as probe:
            probe.recv(1)

    def unreplaced(self) -> list[str]:
        """The clone renews at another node than the one that has taken the registration."""
        with self.network.on(CLONE):
            try:
                connect(NODES[1], 5).write("renew", **TWIN)
            except Refused:
                return []
        return [f"{NODES[1]} renews a crashed machine for its clone"]

    def unevicted(self) -> list[str]:
        return differing(DEAD_APP, [])

    def churn(self) -> list[str]:
        """The round then runs with full tables, where only these tombstones may give way."""
        connection = connect(NODES[0], 5)
        for number in range(TOMBSTONES_MAX):
            key = {**LOAD, "hostname": f"churn-{number}"}
            connection.write("register", **key, status=1, addrs="http://load.invalid:80")
            connection.write("cancel", **key)
        return []

    def clean_up(self) -> None:
        for key in [*ABANDONED, TWIN]:
            with contextlib.suppress(Refused):
                connect(NODES[0], 5).write("cancel", **key)
