"""`discovery forward` on a machine that is cut off from all nodes, and its clients.

During the cut, programs read, start, restart and die. No program repeats a write, so the nodes get
only what `forward` delivers.
"""
import contextlib
import itertools
import json
import socket
from typing import Any

from cast import NODES, SHARED_MACHINES, connect, ip_of, zone_of
from harness import NODE_PORT, Clock, Forward, Refused, native_target
from history import Effect, Fault
from network import Network
from plan import Plan

APP = "behind-agent"
PORT = 8500
# The lease and the TTL. They outlast the round, so that no wrong write expires unseen.
LIFETIME = "1h"
# The port of the programs that do not listen.
CLOSED_PORT = 80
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
        if fault.effect in (Effect.CUT, Effect.STRAND) and fault.end - fault.begin >= LEAST_CUT
        # A Consul service gets the zone of its node, and all instances must be in one zone.
        and zone_of(node) == zone_of(machine)
        # `forward` would find any node that it can still reach.
        and all((machine, each) in fault.links for each in NODES)), None)


def id_of(name: str) -> str:
    """Consul's ID for an instance of the native API."""
    return f"{APP}:{name}"


class Agent:
    def __init__(self, network: Network, clock: Clock, cut: Fault, machine: str,
                 node: str) -> None:
        self.network, self.clock, self.cut = network, clock, cut
        self.machine, self.node = machine, node
        # The ports by Consul's IDs.
        self.wanted: dict[str, int] = {}
        self.listeners: dict[str, socket.socket] = {}
        self.faults: list[str] = []
        self.has_played = False
        Forward(network.at(machine, "agent"), f"{ip_of(node)}:{NODE_PORT}", "--state",
                network.programs.new_folder(), address=f"127.0.0.1:{PORT}").launch()

    def call(self, method: str, path: str, body: object = None) -> Any:
        with self.network.on(self.machine):
            return connect(self.machine, 60, over_loopback=True, port=PORT).json(method, path, body)

    def read(self, app: str = APP) -> set[str] | None:
        try:
            return {each["ServiceID"] for each in self.call("GET", f"/v1/catalog/service/{app}")}
        except Refused:
            return None

    def register(self, name: str, **fields: object) -> None:
        self.call("PUT", "/v1/agent/service/register", {
            "ID": name, "Name": APP, "Address": f"{name}.invalid", "Port": CLOSED_PORT, **fields})
        self.wanted[name] = CLOSED_PORT

    def deregister(self, name: str) -> None:
        self.call("PUT", f"/v1/agent/service/deregister/{name}")
        del self.wanted[name]

    def native(self, route: str, name: str, **parameters: object) -> None:
        path = native_target(
            route, appid=APP, zone=zone_of(self.machine), hostname=name, **parameters)
        if code := self.call("POST", path)["code"]:
            raise Refused(f"the agent gives {code} to the {route} of {name}")

    def lease(self, name: str, host: str, port: int) -> None:
        self.native("register", name, status=1, addrs=f"http://{host}:{port}",
                    metadata=json.dumps({"discovery.lease": LIFETIME}))
        self.wanted[id_of(name)] = port

    def start(self, name: str) -> None:
        """A provider with a lease listens on a new port, and sends no heartbeat."""
        with self.network.on(self.machine):
            self.listeners[name] = socket.create_server(("", 0))
        self.lease(name, ip_of(self.machine), self.listeners[name].getsockname()[1])

    def end(self, name: str) -> None:
        self.listeners.pop(name).close()
        del self.wanted[id_of(name)]

    def set_up(self) -> list[str]:
        self.register("old")
        if id_of("restarted") not in self.wanted:
            self.start("restarted")
            self.start("moved")
        is_remembered = self.read() == set(self.wanted)
        return self.unsettled() + ([] if is_remembered else ["the agent lacks its list"])

    def play(self) -> None:
        if not self.clock.sleep(self.cut.begin + 1 - self.clock.now()):
            return
        if (lists := [self.read(), self.read("unseen")]) != [set(self.wanted), None]:
            self.faults.append(f"in the cut, the agent gives {lists}")
        self.play_services()
        self.play_leases()
        self.play_move()
        self.has_played = True
        self.watch(id_of("restarted"))

    def play_services(self) -> None:
        self.register("brief")
        self.deregister("old")
        self.register("new")
        self.deregister("brief")
        self.register("reporting", Check={"TTL": LIFETIME})
        self.call("PUT", "/v1/agent/check/pass/service:reporting")

    def play_leases(self) -> None:
        self.start("listening")
        self.lease("beating", "beating.invalid", CLOSED_PORT)
        self.native("cancel", "restarted")
        self.end("restarted")
        self.start("restarted")
        # This comes last, so that no other provider is given its port.
        self.start("dead")
        self.end("dead")

    def play_move(self) -> None:
        """A name moves to a machine that is not cut off, so its deregistration must lose."""
        self.native("cancel", "moved")
        self.end("moved")
        self.clock.sleep(1)
        connect(self.node, 10).write(
            "register", appid=APP, zone=zone_of(self.machine), hostname="moved", status=1,
            addrs=f"http://moved.invalid:{CLOSED_PORT}",
            metadata=json.dumps({"discovery.lease": LIFETIME}))
        self.wanted[id_of("moved")] = CLOSED_PORT

    def watch(self, name: str) -> None:
        """The agent's node must have the instance all the time, until it has the new port."""
        while self.clock.sleep(0.1):
            with contextlib.suppress(OSError, Refused):
                port = self.ports(self.node).get(name)
                if port is None:
                    self.faults.append(f"{self.node} lacks {name} at {self.clock.now():.1f}")
                if port in (None, self.wanted[name]):
                    return

    def unsettled(self) -> list[str]:
        left = list(self.faults)
        if self.has_played:
            self.native("renew", "beating")
            left += [f"{node} lacks the TTL report behind the agent" for node in NODES
                     if "reporting" not in self.ports(node, "?passing")]
        return left + [f"{node} has {held} behind the agent, and not {self.wanted}"
                       for node in NODES if (held := self.ports(node)) != self.wanted]

    def ports(self, node: str, query: str = "") -> dict[str, int]:
        services = connect(node, 1).json("GET", f"/v1/health/service/{APP}{query}")
        return {each["Service"]["ID"]: each["Service"]["Port"] for each in services}
