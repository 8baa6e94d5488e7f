"""Clients whose writes concern the instance of another: by its ID, its port or its override,
or by passing for a node.

No check of theirs fails and no lease ends, so only those writes can change the instances.
"""
import contextlib
import itertools

from agent import AILMENTS
from cast import NODES, SHARED_MACHINES, connect, ip_of, within
from harness import Client, Clock, Refused, eureka_instance
from network import Network
from plan import Plan

NAMED, MOVER, TAKER, CONTESTED = "named", "mover", "taker", "contested"
OLD_HOST, NEW_HOST = "old.invalid", "new.invalid"
# The minute after which another app counts as having taken a port, and a margin.
MOVE_DELAY = 62
# Seconds between two overrides. Each has an instance of its own.
OVERRIDE_PERIOD = 5
HOME = within("a", NODES)
STRANGER = SHARED_MACHINES[0]


def register(connection: Client, app: str, host: str) -> None:
    connection.json("PUT", "/v1/agent/service/register", {
        "Name": app, "Address": host, "Port": 80, "Check": {"TTL": "1h", "Status": "passing"}})


def hosts(node: str, app: str) -> list[str]:
    services = connect(node, 1).json("GET", f"/v1/health/service/{app}?dc=a")
    return [each["Service"]["Address"] for each in services]


def contested(node: str) -> dict[str, dict[str, str]]:
    """The metadata by hostname."""
    app = connect(node, 1).read("fetch", appid=CONTESTED, status=3)
    return {each["hostname"]: each["metadata"]
            for each in itertools.chain(*app["instances"].values())}


class Rivals:
    def __init__(self, plan: Plan, network: Network, clock: Clock) -> None:
        self.network, self.clock = network, clock
        ailing = {fault.subject for fault in plan.faults if fault.effect in AILMENTS}
        self.sound = [node for node in NODES if node not in ailing]
        self.signs = [(MOVER, NEW_HOST), (TAKER, OLD_HOST)]
        if plan.registers_last:
            self.signs.reverse()
        self.has_moved = False
        # The apps whose registration a node without ailments has acknowledged.
        self.acknowledged: set[str] = set()
        self.instances = [f"i{each}" for each in range(int(plan.seconds) // OVERRIDE_PERIOD)]
        self.overridden: list[str] = []

    def set_up(self) -> list[str]:
        register(connect(HOME[0], 5), NAMED, "named.invalid")
        with self.network.on(HOME[0]):
            register(connect(HOME[0], 5, over_loopback=True), MOVER, OLD_HOST)
        for name in self.instances:
            connect(HOME[0], 5).add_eureka(eureka_instance(
                CONTESTED, name, f"{name}.invalid", 80, leaseInfo={"durationInSecs": 3600}))
        return self.unsettled() + [f"{node} lacks contested instances" for node in NODES
                                   if len(contested(node)) < len(self.instances)]

    def play(self) -> None:
        for part in (self.deregister, self.move, self.override, self.intrude):
            self.clock.spawn(part)

    def deregister(self) -> None:
        """In zone a from another machine, and in zone b from the address of the service's own."""
        for node in itertools.cycle(NODES):
            if not self.clock.sleep(1):
                return
            is_home = node in HOME
            with contextlib.suppress(OSError, Refused), (
                    self.network.on(node) if is_home else contextlib.nullcontext()):
                connect(node, 1, over_loopback=is_home).json(
                    "PUT", f"/v1/agent/service/deregister/{NAMED}")

    def move(self) -> None:
        if self.clock.sleep(MOVE_DELAY):
            self.has_moved = True
            for node, (app, host) in zip(reversed(HOME), self.signs):
                with contextlib.suppress(OSError, Refused):
                    register(connect(node, 1), app, host)
                    if node in self.sound:
                        self.acknowledged.add(app)

    def override(self) -> None:
        """The instance reports the operator's status itself, at another node."""
        for name, first, second in zip(
                self.instances, itertools.cycle(self.sound), itertools.cycle(reversed(NODES))):
            path = f"/eureka/apps/{CONTESTED}/{name}/status?value=OUT_OF_SERVICE"
            with contextlib.suppress(OSError, Refused):
                connect(first, 1).json("PUT", path)
                self.overridden.append(name)
                connect(second, 1).json("PUT", f"{path}&lastDirtyTimestamp=1")
            if not self.clock.sleep(OVERRIDE_PERIOD):
                return

    def intrude(self) -> None:
        """A machine that is no seed replicates an instance."""
        for node in itertools.cycle(NODES):
            if not self.clock.sleep(1):
                return
            with contextlib.suppress(OSError, Refused), self.network.on(STRANGER):
                connect(node, 1).write(
                    "register", appid=NAMED, zone="a", hostname="stranger", status=1,
                    addrs=f"http://{ip_of(STRANGER)}:80", replication="true")

    def unsettled(self) -> list[str]:
        wanted = {NAMED: ["named.invalid"], MOVER: [OLD_HOST]}
        for app, host in self.signs if self.has_moved else []:
            wanted[app] = [host]
            # Named: a node may die with the only copy of a write. It may also have refused it.
            if app not in self.acknowledged and all(host not in hosts(node, app) for node in NODES):
                register(connect(HOME[0], 5), app, host)
        left = [f"{node} has {held} for {app}, and not {wanted[app]}"
                for node in NODES for app in wanted if (held := hosts(node, app)) != wanted[app]]
        for node in NODES:
            metadata = contested(node)
            left += [f"{node} lacks the operator's override of {name}" for name in self.overridden
                     if not metadata.get(name, {}).get("discovery.eureka.override")
                     or metadata[name].get("discovery.eureka.own_override")]
        return left
