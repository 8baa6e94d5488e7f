"""Two zones with a slow link between them. Each zone is a network namespace with all its nodes."""
import http.client
import os
import socket
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from harness import Client, Node, Programs, Resident, enter, ip, new_namespace
from harness.slow_link import Quality, SlowLink, open_device

PERFECT = Quality(0, 0, 10_000)
ADDRESSES = {"a": "10.79.0.1", "b": "10.79.0.2"}
# The addresses of the services that have checks.
SERVICES = "10.78.0.0/16"


def seconds_until(is_done: Callable[[], bool], limit: float) -> float:
    """Infinite if the limit passes first."""
    begin = time.monotonic()
    while (spent := time.monotonic() - begin) < limit:
        try:
            if is_done():
                return time.monotonic() - begin
        except ConnectionRefusedError:
            pass
        time.sleep(0.02 + spent / 200)
    return float("inf")


class Member(Node):
    """A call enters the node's namespace, and stays there. It arrives over loopback."""

    def __init__(self, programs: Resident, program: str, zone: str, number: int) -> None:
        self.zone, self.name, self.namespace = zone, f"{zone}{number}", programs.namespace
        port = 7000 + number
        self.seed, self.admin = f"{ADDRESSES[zone]}:{port}", Client(f"127.0.0.1:{port + 2000}", 60)
        super().__init__(
            programs, "", "--listen", f"0.0.0.0:{port}", "--advertise", self.seed, "--admin",
            self.admin, "--zone", zone, "--env", "prod", "--host", self.name, "--loops", 1,
            "--store", programs.new_folder(), address=f"127.0.0.1:{port}", program=program)
        self.timeout, self.defaults = 60, {"env": "prod"}

    def connection(self) -> http.client.HTTPConnection:
        enter(self.namespace)
        return super().connection()

    def post_all(self, route: str, forms: Sequence[str]) -> None:
        """Uses many connections, because a node holds a write until its zone has it."""
        enter(self.namespace)
        lanes = [socket.create_connection(("127.0.0.1", self.port), self.timeout)
                 for _ in forms[:32 if route == "register" else 1]]
        size = 50 * len(lanes)
        for chunk in (forms[at:at + size] for at in range(0, len(forms), size or 1)):
            parts = [chunk[index::len(lanes)] for index in range(len(lanes))]
            for lane, part in zip(lanes, parts):
                lane.sendall("".join(
                    f"POST /discovery/{route}?{form} HTTP/1.1\r\nHost: node\r\n"
                    "Content-Length: 0\r\n\r\n" for form in part).encode())
            for lane, part in zip(lanes, parts):
                received = b""
                while received.count(b'{"code":0') < len(part):
                    received += (piece := lane.recv(1 << 20))
                    if not piece or b'{"code":-' in received:
                        raise RuntimeError(f"{route} at {self.name}: {received[-300:]!r}")
        for lane in lanes:
            lane.close()

    def metric(self, name: str, label: str = "") -> float:
        enter(self.namespace)
        return self.admin.metric(f"discovery_{name}", label)


class Testbed:
    """It changes the namespaces of its process, so each needs a process of its own."""

    def __init__(self, program: str, folder: Path, nodes_per_zone: int) -> None:
        self.program = program
        self.zones: dict[str, list[Member]] = {}
        devices = []
        for zone, address in ADDRESSES.items():
            programs = Resident(Programs(folder), new_namespace(), Path(os.devnull))
            devices.append(open_device("wan"))
            # CUBIC is the default of Linux, whatever this machine has chosen.
            ip(f"""
                link set wan txqueuelen 10000 up
                address add {address}/32 dev wan
                route add 10.79.0.0/30 dev wan congctl cubic""")
            self.zones[zone] = [
                Member(programs, program, zone, each) for each in range(nodes_per_zone)]
        self.near, self.far = self.zones.values()
        self.link = SlowLink([(devices[0], devices[1]), (devices[1], devices[0])], PERFECT)

    def launch(self, node: Member) -> None:
        node.file.write_text("\n".join([
            *(f"{'nodes' if zone == node.zone else f'zones.{zone}'} = "
              f"{[each.seed for each in nodes]}" for zone, nodes in self.zones.items()),
            'cluster.allow = ["10.79.0.0/30", "127.0.0.1"]',
            f'checks.allow = ["{SERVICES}"]']))
        node.launch()

    def start(self, nodes: Sequence[Member]) -> None:
        for node in nodes:
            self.launch(node)
        if seconds_until(lambda: all(
                each.read("nodes") and each.metric("instances") == len(nodes)
                for each in nodes), 60) > 60:
            raise RuntimeError("the nodes have not found each other")
