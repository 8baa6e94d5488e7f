"""Two zones with a slow link between them. Each zone is a network namespace with all its nodes."""
import http.client
import json
import socket
import subprocess
import time
import urllib.parse
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from network import LIBC, NEW_NETWORK, checked, command, new_namespace
from slow_link import Quality, SlowLink, open_device

PERFECT = Quality(0, 0, 10_000)
ADDRESSES = {"a": "10.79.0.1", "b": "10.79.0.2"}
ADMIN_PORT_OFFSET = 2000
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


class Node:
    def __init__(self, zone: str, number: int, namespace: int) -> None:
        self.zone, self.name, self.namespace = zone, f"{zone}{number}", namespace
        self.port = 7000 + number
        self.address = f"{ADDRESSES[zone]}:{self.port}"

    def connect(self, offset: int = 0) -> socket.socket:
        checked(LIBC.setns(self.namespace, NEW_NETWORK))
        return socket.create_connection(("127.0.0.1", self.port + offset), timeout=60)

    def request(self, method: str, target: str, offset: int = 0) -> str:
        connection = http.client.HTTPConnection("127.0.0.1")
        with self.connect(offset) as connection.sock:
            connection.request(method, target)
            return connection.getresponse().read().decode()

    def call(self, method: str, route: str, **form: str) -> Any:
        query = urllib.parse.urlencode({"env": "prod", **form})
        reply = json.loads(self.request(method, f"/discovery/{route}?{query}"))
        if reply["code"] != 0:
            raise RuntimeError(f"{route} at {self.name}: {reply}")
        return reply.get("data")

    def post_all(self, route: str, forms: Sequence[str]) -> None:
        """Uses many connections, because a node holds a write until its zone has it."""
        lanes = [self.connect() for _ in forms[:32 if route == "register" else 1]]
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
        """The sum of the series that have the label."""
        lines = self.request("GET", "/metrics", ADMIN_PORT_OFFSET).splitlines()
        return sum(float(line.split()[-1]) for line in lines if label in line
                   and line.startswith((f"discovery_{name} ", f"discovery_{name}{{")))


class Testbed:
    """It changes the namespaces of its process, so each needs a process of its own."""

    def __init__(self, program: str, folder: Path, nodes_per_zone: int) -> None:
        self.program, self.folder = program, folder
        self.zones: dict[str, list[Node]] = {}
        devices = []
        for zone, address in ADDRESSES.items():
            namespace = new_namespace(NEW_NETWORK)
            devices.append(open_device("wan"))
            # CUBIC is the default of Linux, whatever this machine has chosen.
            command("ip", "-batch", "-", script=f"""
                link set lo up
                link set wan txqueuelen 10000 up
                address add {address}/32 dev wan
                route add 10.79.0.0/30 dev wan congctl cubic
                """)
            self.zones[zone] = [Node(zone, each, namespace) for each in range(nodes_per_zone)]
        self.near, self.far = self.zones.values()
        self.link = SlowLink([(devices[0], devices[1]), (devices[1], devices[0])], PERFECT)

    def launch(self, node: Node) -> None:
        settings = self.folder / f"{node.name}.toml"
        settings.write_text("\n".join([
            *(f"{'nodes' if zone == node.zone else f'zones.{zone}'} = "
              + json.dumps([each.address for each in nodes]) for zone, nodes in self.zones.items()),
            f'env = {{ zone = "{node.zone}", host = "{node.name}", DeployEnv = "prod" }}',
            f'httpServer = {{ addr = "0.0.0.0:{node.port}", loops = 1 }}',
            f'admin.listen = "127.0.0.1:{node.port + ADMIN_PORT_OFFSET}"',
            f'cluster = {{ advertise = "{node.address}", allow = ["10.79.0.0/30", "127.0.0.1"] }}',
            f'store.folder = "{self.folder / node.name}"',
            f'checks.allow = ["{SERVICES}"]',
        ]))
        checked(LIBC.setns(node.namespace, NEW_NETWORK))
        subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", self.program, "serve", "--config", str(settings)],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def start(self, nodes: Sequence[Node]) -> None:
        for node in nodes:
            self.launch(node)
        if seconds_until(lambda: all(
                each.call("GET", "nodes") and each.metric("instances") == len(nodes)
                for each in nodes), 60) > 60:
            raise RuntimeError("the nodes have not found each other")
