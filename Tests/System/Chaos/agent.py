"""`discovery forward` on a machine that is cut off from all nodes, and its clients.

During the cut, a Consul client reads and writes, and never repeats a write. Two programs with a
lease start, and only one of them lives to send a heartbeat.
"""
import itertools
from typing import Any

from cast import NODE_PORT, NODES, SHARED_MACHINES, ip_of, zone_of
from clock import Clock
from history import Effect, Fault
from plan import Plan
from processes import Launcher
from web import Connection, Refused, native_path

APP = "behind-agent"
PORT = 8500
# Longer than `forward` waits for a node.
LEAST_CUT = 12
# A node with one of these may lose a write, or carry it out long after the next one.
AILMENTS = (Effect.KILL, Effect.PAUSE, Effect.STUTTER, Effect.FULL_DISK)


def occasion(plan: Plan) -> tuple[Fault, str, str] | None:
    """A cut, a machine that it cuts off, and the node for that machine's agent."""
    ailing = {fault.subject for fault in plan.faults if fault.effect in AILMENTS}
    nodes = [node for node in NODES if node not in ailing]
    return next((
        (fault, machine, node)
        for fault, machine, node in itertools.product(plan.faults, SHARED_MACHINES, nodes)
        if fault.effect in (Effect.CUT, Effect.STRAND) and (machine, node) in fault.links
        and fault.end - fault.begin >= LEAST_CUT), None)


class Agent:
    def __init__(self, launcher: Launcher, clock: Clock, cut: Fault, machine: str,
                 node: str) -> None:
        self.network, self.clock, self.cut, self.machine = launcher.network, clock, cut, machine
        self.wanted: set[str] = set()
        self.faults: list[str] = []
        self.has_lease = False
        launcher.start(machine, "agent", "forward", "--listen", f"127.0.0.1:{PORT}",
                       "--server", f"{ip_of(node)}:{NODE_PORT}",
                       "--state", str(launcher.folder / "agent"))

    def call(self, method: str, path: str, body: object = None) -> Any:
        with self.network.on(self.machine):
            return Connection(self.machine, 60, over_loopback=True, port=PORT).json(
                method, path, body)

    def write(self, path: str, body: object = None) -> None:
        self.call("PUT", f"/v1/agent/service/{path}", body)

    def lease(self, route: str, name: str) -> int:
        """The code of a native write."""
        path = native_path(route, appid=APP, zone=zone_of(self.machine), hostname=name, status=1,
                           addrs=f"http://{name}.invalid")
        return int(self.call("POST", path)["code"])

    def read(self, app: str = APP) -> set[str] | None:
        try:
            return {each["ServiceID"] for each in self.call("GET", f"/v1/catalog/service/{app}")}
        except Refused:
            return None

    def register(self, name: str) -> None:
        self.write("register", {"ID": name, "Name": APP, "Address": f"{name}.invalid", "Port": 80})
        self.wanted.add(name)

    def deregister(self, name: str) -> None:
        self.write(f"deregister/{name}")
        self.wanted.remove(name)

    def set_up(self) -> list[str]:
        self.register("old")
        return self.unsettled() + ([] if self.read() == {"old"} else ["the agent lacks its list"])

    def play(self) -> None:
        if not self.clock.sleep(self.cut.begin + 1 - self.clock.now()):
            return
        if (lists := [self.read(), self.read("unseen")]) != [{"old"}, None]:
            self.faults.append(f"in the cut, the agent gives {lists}")
        self.register("brief")
        self.deregister("old")
        self.register("new")
        self.deregister("brief")
        if (codes := [self.lease("register", name) for name in ("alive", "dead")]) != [0, 0]:
            self.faults.append(f"in the cut, registrations with a lease get {codes}")
        self.has_lease = True
        self.wanted.add(f"{APP}:alive")

    def unsettled(self) -> list[str]:
        if self.has_lease and self.lease("renew", "alive") == -404:
            self.lease("register", "alive")
        return self.faults + [f"{node} has {held} behind the agent, and not {self.wanted}"
                              for node in NODES if (held := self.held(node)) != self.wanted]

    def held(self, node: str) -> set[str]:
        services = Connection(node, 1).json("GET", f"/v1/health/service/{APP}")
        return {each["Service"]["ID"] for each in services}
