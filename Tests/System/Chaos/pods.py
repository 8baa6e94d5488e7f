"""A real importer on a machine that the faults hit, behind a stand-in for the API server.

Each second one pod comes, one stops being ready, and one goes. Those of `STEADY` never change.
"""
import contextlib
import itertools
import json
import socket
from functools import partial

from cast import NODES, SHARED_MACHINES, ZONES, connect
from harness import DISCOVERY, ENV, Clock, Process, Refused
from network import Network
from processes import addresses

APP = "pods"
MACHINE = SHARED_MACHINES[0]
STEADY = {"steady-1", "steady-2", "steady-3", "steady-4"}
# Of each so many seconds, the API server fails in the last three.
OUTAGE_PERIOD = 20


class Pods:
    def __init__(self, network: Network, clock: Clock) -> None:
        self.network, self.clock = network, clock
        self.version, self.is_changing, self.steps = 0, False, 0
        with network.on(MACHINE):
            self.listener = socket.create_server(("127.0.0.1", 0))
        clock.spawn(self.accept)
        self.importer = self.launch()

    def launch(self) -> Process:
        """Each start begins at another node, so that the writes land on both sides of a cut."""
        nodes = [address for zone in ZONES for address in addresses(zone)]
        first = self.steps % len(nodes)
        return self.network.at(MACHINE, "importer").start(
            DISCOVERY, "kubernetes", "import", "--cluster", "chaos", "--env", ENV,
            "--zone", ZONES[0], "--server", ",".join(nodes[first:] + nodes[:first]),
            "--api", f"http://127.0.0.1:{self.listener.getsockname()[1]}")

    def step(self) -> None:
        """Called at each moment of the plan."""
        if self.importer.poll() is not None:
            raise RuntimeError(f"the importer has ended by itself, with {self.importer.returncode}")
        self.steps += 1
        if self.steps % 9 == 0:
            self.importer.kill()
            self.importer.wait()
            self.importer = self.launch()

    def play(self) -> None:
        self.is_changing = True
        self.clock.spawn(self.change)
        for node in NODES:
            self.clock.spawn(partial(self.require_steady, node))

    def change(self) -> None:
        while self.clock.sleep(1) and self.is_changing:
            self.version += 1

    def readiness(self) -> dict[str, bool]:
        """Names come back, as those of a StatefulSet do."""
        version = self.version
        return {**dict.fromkeys(STEADY, True),
                **{f"pod-{(version + age) % 11}": age > 0 for age in range(4)}}

    def slice(self) -> object:
        return {
            "metadata": {"name": APP, "namespace": "n", "labels": {"discovery.app": APP}},
            "ports": [{"port": 80}],
            "endpoints": [
                {"addresses": ["192.0.2.1"], "conditions": {"ready": is_ready},
                 "targetRef": {"name": name}} for name, is_ready in self.readiness().items()]}

    def is_failing(self) -> bool:
        return self.is_changing and self.version % OUTAGE_PERIOD >= OUTAGE_PERIOD - 3

    def accept(self) -> None:
        while True:
            self.clock.spawn(partial(self.answer, self.listener.accept()[0]))

    def answer(self, connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError):
            request = connection.recv(4096)
            if b"/services?" in request:
                return
            is_watch = b"watch=1" in request
            connection.sendall(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n")
            while not self.is_failing():
                body = {"type": "MODIFIED", "object": self.slice()} if is_watch else {
                    "kind": "EndpointSliceList", "metadata": {"resourceVersion": "1"},
                    "items": [self.slice()]}
                connection.sendall(json.dumps(body).encode() + b"\n")
                if not is_watch or not self.clock.sleep(0.5):
                    return

    def listed(self, node: str) -> dict[str, bool]:
        zones = connect(node, 1).read("fetchs", appid=APP, status=3).get(APP, {})
        return {each["hostname"].split(".")[0]: each["status"] == 1
                for each in itertools.chain(*zones.get("instances", {}).values())}

    def require_steady(self, node: str) -> None:
        while self.clock.sleep(0.5):
            with contextlib.suppress(OSError, Refused):
                listed = self.listed(node)
                if not all(map(listed.get, STEADY)):
                    raise RuntimeError(f"{node} lacks a live pod at {self.clock.now():.1f} s")

    def unsettled(self) -> list[str]:
        """Stops the changes. The nodes that have other pods than the API server."""
        self.is_changing = False
        return [f"{node} has the pods {listed}" for node in NODES
                if (listed := self.listed(node)) != self.readiness()]
