"""`discovery forward` in place of a Consul agent, on a machine that is cut off from all nodes.

Its client writes during the cut, and never repeats a write.
"""
import itertools

from cast import NODE_PORT, NODES, SHARED_MACHINES, ip_of
from clock import Clock
from history import Effect, Fault
from plan import Plan
from processes import Launcher
from web import Connection

APP = "behind-agent"
PORT = 8500
# Longer than `forward` waits for a node.
LEAST_CUT = 12
# A node with one of these may lose a write, or carry it out long after the next one.
AILMENTS = (Effect.KILL, Effect.PAUSE, Effect.STUTTER, Effect.FULL_DISK)


def occasion(plan: Plan) -> tuple[Fault, str, str] | None:
    """A cut, a machine that it cuts off, and the node for that machine's agent."""
    ailing = {fault.subject for fault in plan.faults if fault.effect in AILMENTS}
    nodes = [node for node in NODES if node not in ailing and node not in plan.released]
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
        launcher.start(machine, "agent", "forward", "--listen", f"127.0.0.1:{PORT}",
                       "--server", f"{ip_of(node)}:{NODE_PORT}")

    def write(self, path: str, body: object = None) -> None:
        with self.network.on(self.machine):
            Connection(self.machine, 60, over_loopback=True, port=PORT).json(
                "PUT", f"/v1/agent/service/{path}", body)

    def register(self, name: str) -> None:
        self.write("register", {"ID": name, "Name": APP, "Address": f"{name}.invalid", "Port": 80})
        self.wanted.add(name)

    def deregister(self, name: str) -> None:
        self.write(f"deregister/{name}")
        self.wanted.remove(name)

    def set_up(self) -> list[str]:
        self.register("old")
        return self.unsettled()

    def play(self) -> None:
        if self.clock.sleep(self.cut.begin + 1 - self.clock.now()):
            self.register("brief")
            self.deregister("old")
            self.register("new")
            self.deregister("brief")

    def unsettled(self) -> list[str]:
        return [f"{node} has {held} behind the agent, and not {self.wanted}" for node in NODES
                if (held := self.held(node)) != self.wanted]

    def held(self, node: str) -> set[str]:
        services = Connection(node, 1).json("GET", f"/v1/catalog/service/{APP}")
        return {each["ServiceID"] for each in services}
