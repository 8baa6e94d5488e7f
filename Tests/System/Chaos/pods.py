"""A real importer on a machine that the faults hit, behind a stand-in for the API server.

Each second one pod comes, one stops being ready, and one goes. Those of `STEADY` never change.
Those of `DELETED` are most of all, and are in no list once the changes have begun. Beside the
importer runs a newcomer: a node without store or peers whose startup protection outlasts the round.
"""
import contextlib
import itertools
import json
import socket
import subprocess
from functools import partial

from cast import ENV, NODE_PORT, NODES, SHARED_MACHINES, ZONES
from clock import Clock
from processes import Launcher, addresses
from web import Connection, Refused

APP = "pods"
MACHINE = SHARED_MACHINES[0]
NEWCOMER = f"127.0.0.1:{NODE_PORT}"
STEADY = {"steady-1", "steady-2", "steady-3", "steady-4"}
DELETED_APP = "deleted-pods"
DELETED = {f"deleted-{number}": True for number in range(12)}
# Of each so many seconds, the API server fails in the last three.
OUTAGE_PERIOD = 20


class Pods:
    def __init__(self, launcher: Launcher, clock: Clock) -> None:
        self.launcher, self.clock = launcher, clock
        self.version, self.is_changing, self.steps = 0, False, 0
        with launcher.network.on(MACHINE):
            self.listener = socket.create_server(("127.0.0.1", 0))
        clock.spawn(self.accept)
        self.newcomer, self.importer = self.launch_newcomer(), self.launch()

    def launch_newcomer(self) -> subprocess.Popen[bytes]:
        settings = self.launcher.folder / "newcomer.toml"
        settings.write_text("enableprotect = true\nregistry.startup_protection_seconds = 3600\n"
                            'store.folder = "none"\n')
        return self.launcher.start(
            MACHINE, "newcomer", "serve", "--config", str(settings), "--listen", NEWCOMER,
            "--zone", ZONES[0], "--env", ENV)

    def launch(self) -> subprocess.Popen[bytes]:
        """Each start begins at another node, so that the writes land on both sides of a cut."""
        nodes = [address for zone in ZONES for address in addresses(zone)] + [NEWCOMER]
        first = self.steps % len(nodes)
        return self.launcher.start(
            MACHINE, "importer", "kubernetes", "import", "--cluster", "chaos", "--env", ENV,
            "--zone", ZONES[0], "--server", ",".join(nodes[first:] + nodes[:first]),
            "--api", f"http://127.0.0.1:{self.listener.getsockname()[1]}")

    def step(self) -> None:
        """Called at each moment of the plan. The newcomer outlives every second importer."""
        if self.importer.poll() is not None:
            raise RuntimeError(f"the importer has ended by itself, with {self.importer.returncode}")
        self.steps += 1
        if self.steps % 18 == 9:
            self.newcomer.kill()
            self.newcomer.wait()
            self.newcomer = self.launch_newcomer()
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

    def slices(self) -> list[object]:
        return [self.slice(APP, self.readiness()),
                *([] if self.version else [self.slice(DELETED_APP, DELETED)])]

    def slice(self, app: str, readiness: dict[str, bool]) -> object:
        return {
            "metadata": {"name": app, "namespace": "n", "labels": {"discovery.app": app}},
            "ports": [{"port": 80}],
            "endpoints": [
                {"addresses": ["192.0.2.1"], "conditions": {"ready": is_ready},
                 "targetRef": {"name": name}} for name, is_ready in readiness.items()]}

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
                body = {"type": "MODIFIED", "object": self.slices()[0]} if is_watch else {
                    "kind": "EndpointSliceList", "metadata": {"resourceVersion": "1"},
                    "items": self.slices()}
                connection.sendall(json.dumps(body).encode() + b"\n")
                if not is_watch or not self.clock.sleep(0.5):
                    return

    def listed(self, node: str, app: str = APP) -> dict[str, bool]:
        zones = Connection(node, 1).native("GET", "fetchs", appid=app, status=3).get(app, {})
        return {each["hostname"].split(".")[0]: each["status"] == 1
                for each in itertools.chain(*zones.get("instances", {}).values())}

    def require_steady(self, node: str) -> None:
        while self.clock.sleep(0.5):
            with contextlib.suppress(OSError, Refused):
                listed = self.listed(node)
                if not all(map(listed.get, STEADY)):
                    raise RuntimeError(f"{node} lacks a live pod at {self.clock.now():.1f} s")

    def unfilled(self) -> list[str]:
        """After `unsettled`: the newcomer, if it has other pods than the API server."""
        with self.launcher.network.on(MACHINE):
            held = Connection(MACHINE, 1, over_loopback=True).native(
                "GET", "imported", source="kubernetes/chaos", partial="true")["instances"]
        pods = {each["hostname"].split(".")[0]: each["status"] == 1
                for each in held}
        return [] if pods == self.readiness() else [f"the newcomer has the pods {pods}"]

    def unsettled(self) -> list[str]:
        """Stops the changes. The nodes that have other pods than the API server."""
        self.is_changing = False
        return [f"{node} has the pods {listed}" for node in NODES
                if (listed := self.listed(node) | self.listed(node, DELETED_APP))
                != self.readiness() | ({} if self.version else DELETED)]
