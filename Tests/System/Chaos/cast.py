"""The nodes, machines and instances of a round."""
import enum
import itertools
import random
from collections.abc import Iterable
from dataclasses import dataclass, field

from harness import ENV, NODE_PORT, SUBNET, Client

APP = "shop"
DNS_PORT = 8600
# A host's name begins with its zone.
ZONES = ("a", "b")
NODES = ("a1", "a2", "a3", "b1", "b2")
# The machine of the one instance that is held by a maintenance of its machine.
LONE_MACHINE = "am6"
# The machine of the one instance that inherits a silent check.
HEIR_MACHINE = "am7"
# The machine of the one instance that is evacuated.
EVACUATED_MACHINE = "am8"
SHARED_MACHINES = ("am1", "am2", "am3", "am4", "am5", "bm1", "bm2", "bm3", "bm4")
# These lose power together.
RACK = ("br1", "br2")
# A scale-down ends these. They are most machines of their zone, so that is a mass time-out.
SCALED_DOWN = tuple(f"bs{number}" for number in range(1, 9))
# It dies during that mass time-out.
BYSTANDER = "bx1"
# Their heartbeats get lost, while their ports accept.
MUTED = ("aq1", "aq2", "aq3", "aq4")
# Its zone has no nodes, so that an evacuation of the zone concerns one app only.
REFUGE = "fm1"
MACHINES = (*SHARED_MACHINES, LONE_MACHINE, HEIR_MACHINE, EVACUATED_MACHINE,
            *RACK, *SCALED_DOWN, BYSTANDER, *MUTED, REFUGE)
# Only the providers of `CRASHING` run on these, and no other fault is drawn for them.
CRASH_MACHINES = ("ac1", "bc1")
SILENCED_MACHINE = "ac2"
HOSTS = (*NODES, *MACHINES, *CRASH_MACHINES, SILENCED_MACHINE)

# Seconds, of all checks and heartbeats. They are short so that a round holds many faults.
INTERVAL = 1
TIMEOUT = 1
FAILURES = 2
TTL = 5
LEASE = 8
LONG_LEASE = 3600
TOMBSTONES_MAX = 1000
# The least that Consul's API takes.
CONSUL_REMOVE_AFTER = 60


def zone_of(host: str) -> str:
    return host[0]


def within(zone: str, hosts: tuple[str, ...]) -> tuple[str, ...]:
    return tuple(host for host in hosts if zone_of(host) == zone)


def ip_of(host: str) -> str:
    return f"{SUBNET}.{10 + HOSTS.index(host)}"


def connect(node: str, timeout: float, over_loopback: bool = False,
            port: int = NODE_PORT) -> Client:
    """Keeps its connection, as an SDK does. Its native calls are about APP unless they say."""
    ip = "127.0.0.1" if over_loopback else ip_of(node)
    return Client(f"{ip}:{port}", timeout, keeps=True, appid=APP)


class State(enum.Enum):
    HEALTHY = "healthy"
    ERRORS = "503"
    REFUSING = "refusing"
    HANGING = "hanging"


@dataclass(frozen=True)
class Kind:
    """How an instance registers, and what it lives by."""

    name: str
    # native, consul, eureka, or run for `discovery run`.
    client: str
    # http, grpc, tcp, ttl, or none.
    check: str = ""
    permanent: bool = True
    starts_critical: bool = False
    lease: int = LEASE
    # When its port closes, so do its connections to the nodes.
    hangs_up: bool = False

    @property
    def is_probed(self) -> bool:
        return self.check in ("http", "grpc", "tcp")

    @property
    def beats(self) -> bool:
        return self.check == "ttl" or not self.permanent

    @property
    def is_unchecked(self) -> bool:
        return not self.is_probed and not self.beats

    @property
    def failures(self) -> tuple[State, ...]:
        """The states that a node can tell from health."""
        if self.check in ("http", "grpc"):
            return (State.ERRORS, State.REFUSING, State.HANGING)
        return (State.REFUSING, State.HANGING) if self.beats else (State.REFUSING,)


KINDS = {kind.name: kind for kind in (
    Kind("lease", "native", permanent=False),
    Kind("lease-ttl", "native", "ttl", permanent=False),
    Kind("ttl", "native", "ttl"),
    Kind("http", "native", "http"),
    Kind("tcp", "native", "tcp"),
    Kind("grpc", "native", "grpc"),
    Kind("gated", "native", "http", starts_critical=True),
    Kind("unchecked", "native"),
    # Its lease outlasts the round.
    Kind("run", "run", "http", starts_critical=True),
    Kind("consul-http", "consul", "http", starts_critical=True),
    Kind("consul-ttl", "consul", "ttl", starts_critical=True),
    Kind("eureka", "eureka", permanent=False),
)}
LONE_KIND = Kind("consul-machine", "consul", "http", starts_critical=True)
HEIR_KIND = Kind("consul-heir", "consul", "http", starts_critical=True)
EVACUATED_KIND = Kind("evacuated", "native", "http")
# Its address is a name, and no node probes a name.
UNPROBEABLE_KIND = Kind("unprobeable", "native", permanent=False)
# Named by what follows the crash. A long lease keeps an eviction from hiding a fault.
CRASHING = {
    name: Kind(f"crash-{name}", "native", permanent=False, lease=lease, hangs_up=True)
    for name, lease in (
        ("edited", LONG_LEASE), ("updated", LONG_LEASE), ("expiring", LEASE),
        ("returning", LONG_LEASE), ("squatted", LONG_LEASE),
        # Only the port of an overdue instance is probed, and so can time out.
        ("silenced", 45))}


@dataclass(frozen=True)
class Instance:
    name: str
    kind: Kind
    machine: str
    # The first of ten that no other instance has.
    port: int
    remove_after: int | None = None
    # Any other state lasts the whole round: the instance never passes.
    born: State = State.HEALTHY
    app: str = APP
    weight: int = 10

    @property
    def zone(self) -> str:
        return zone_of(self.machine)

    def address(self, port: int) -> str:
        host = f"{self.machine}.invalid" if self.kind == UNPROBEABLE_KIND else ip_of(self.machine)
        return f"{host}:{port}"


@dataclass(frozen=True)
class Lever:
    """A traffic rule that is given and ended in turn, and an app that only it concerns."""

    app: str
    # The weight of the app's one instance in each zone. These zones have no nodes.
    weights: dict[str, int]
    route: str
    # The parameters that the order shares with its end, and the others.
    subject: dict[str, str]
    terms: dict[str, str]
    # A zone of callers, and the shares of their requests with the order and without it.
    callers: str
    on: dict[str, float]
    off: dict[str, float]
    # The app is in zone d alone, and the names above are those of its instances and their versions.
    is_by_version: bool = False


LEVERS = (
    Lever("evacuated-zone", {"c": 10, "d": 10}, "evacuate", {"zone": "c"},
          {"seconds": "3600", "reason": "chaos"}, "c", on={"d": 1}, off={"c": 1}),
    # Without `callers`, the end clears the whole schedule.
    Lever("cleared-schedule", {"d": 10, "e": 10}, "schedule",
          {"env": ENV, "appid": "cleared-schedule"}, {"callers": "d", "shares": "d=1,e=3"},
          "d", on={"d": 0.25, "e": 0.75}, off={"d": 1}),
    # The threshold is 20, so d keeps half.
    Lever("spill-over", {"d": 10, "e": 70}, "schedule",
          {"env": ENV, "appid": "spill-over", "spill_over": "50"}, {},
          "d", on={"d": 0.5, "e": 0.5}, off={"d": 1}),
    Lever("canary", {"v1": 10, "v2": 10}, "split", {"env": ENV, "appid": "canary"},
          {"shares": "v2=20"}, "d", on={"v1": 0.8, "v2": 0.2}, off={"v1": 0.5, "v2": 0.5},
          is_by_version=True),
    Lever("rollback", {"v1": 10, "v2": 10}, "split", {"env": ENV, "appid": "rollback"},
          {"shares": "v2=0"}, "d", on={"v1": 1}, off={"v1": 0.5, "v2": 0.5}, is_by_version=True),
    # v2 moves after each rule, and its first step, an eighth of its weight, outlasts the run.
    Lever("warm-up", {"v1": 36, "v2": 32}, "warm-up", {"env": ENV, "appid": "warm-up"},
          {"seconds": "3600"}, "d", on={"v1": 0.9, "v2": 0.1}, off={"v1": 36 / 68, "v2": 32 / 68},
          is_by_version=True),
)


@dataclass(frozen=True)
class Target:
    """An app that outages hit. Its callers must then get exactly the instances that are alive."""

    app: str
    kind: Kind
    callers: str
    # The app has one instance on each machine.
    machines: tuple[str, ...]
    # A traffic rule for the whole round, and the zone that gets no requests while all are alive.
    route: str = ""
    rule: dict[str, str] = field(default_factory=dict)
    idle_zone: str = ""
    # By machine, where the weight is not 10.
    weights: dict[str, int] = field(default_factory=dict)

    @property
    def instances(self) -> list[Instance]:
        port = 25000 + 10 * TARGETS.index(self)
        return [Instance(f"{self.app}-{machine}", self.kind, machine, port, app=self.app,
                         weight=self.weights.get(machine, 10)) for machine in self.machines]

    def addresses(self, machines: Iterable[str]) -> frozenset[str]:
        wanted = set(machines)
        return frozenset(
            each.address(each.port) for each in self.instances if each.machine in wanted)

    @property
    def usual(self) -> frozenset[str]:
        return self.addresses(each for each in self.machines if zone_of(each) != self.idle_zone)


HALF_TO_B = {"env": ENV, "callers": "a", "shares": "a=1,b=1"}
SPILL_OVER = {"env": ENV, "spill_over": "50"}
TARGETS = (
    Target("rack-leases", KINDS["lease"], "b", ("bm1", "bm2", *RACK)),
    Target("rack-checks", KINDS["http"], "b", ("bm3", "bm4", *RACK)),
    Target("scaled-down", KINDS["consul-http"], "b", (*within("b", SHARED_MACHINES), *SCALED_DOWN)),
    Target("bystander", KINDS["consul-http"], "b", ("bm1", "bm2", BYSTANDER)),
    Target("stranded-leases", KINDS["lease"], "a", MUTED),
    Target("stranded-checks", KINDS["http"], "a", MUTED),
    Target("evacuation", KINDS["http"], "f", (REFUGE, *RACK), "evacuate",
           {"zone": "f", "seconds": "3600", "reason": "chaos"}, idle_zone="f"),
    Target("schedule", KINDS["lease"], "a", ("am2", *RACK), "schedule",
           {"appid": "schedule", **HALF_TO_B}),
    Target("schedule-unprobed", UNPROBEABLE_KIND, "a", ("am3", *RACK), "schedule",
           {"appid": "schedule-unprobed", **HALF_TO_B}),
    # Zone a is below the threshold of 20 until the rack dies.
    Target("spill-to-rack", KINDS["http"], "a", ("am4", RACK[0]), "schedule",
           {"appid": "spill-to-rack", **SPILL_OVER}, weights={RACK[0]: 70}),
    # Zone b is below the threshold of 20 once the rack has died.
    Target("spill-from-rack", KINDS["http"], "b", ("am5", "bm4", RACK[1]), "schedule",
           {"appid": "spill-from-rack", **SPILL_OVER}, idle_zone="a",
           weights={"am5": 70, RACK[1]: 60}),
)

# The idle instances of the levers count for self-preservation while they are most of the env. With
# these instances, the muted machines start self-preservation without the help of another fault.
MUTED_CROWD = tuple(
    Instance(f"muted-{machine}-{port}", KINDS["lease"], machine, port, app="muted")
    for machine in MUTED for port in (26000, 26010))


def draw_instances(draw: random.Random) -> tuple[Instance, ...]:
    """Each zone gets two of every kind, and three that never pass."""
    instances: list[Instance] = []
    for zone in ZONES:
        roles = [(kind, State.HEALTHY) for kind in KINDS.values() for _ in range(2)]
        draw.shuffle(roles)
        roles += [(KINDS[draw.choice(["gated", "consul-http"])], state)
                  for state in KINDS["http"].failures]
        for (kind, born), machine in zip(roles, itertools.cycle(within(zone, SHARED_MACHINES))):
            number, remove_after = len(instances), None
            if born is State.HEALTHY and kind.check and kind.permanent:
                remove_after = {
                    "native": draw.randint(5, 10), "consul": CONSUL_REMOVE_AFTER}.get(kind.client)
            name = f"{'' if born is State.HEALTHY else 'never-'}{kind.name}-{number:02}"
            instances.append(Instance(name, kind, machine, 20000 + 10 * number, remove_after, born))
    for kind, machine in ((LONE_KIND, LONE_MACHINE), (HEIR_KIND, HEIR_MACHINE)):
        number = len(instances)
        instances.append(Instance(
            f"{kind.name}-{number}", kind, machine, 20000 + 10 * number, CONSUL_REMOVE_AFTER))
    number = len(instances)
    instances.append(Instance(
        f"evacuated-{number}", EVACUATED_KIND, EVACUATED_MACHINE, 20000 + 10 * number))
    # With these, every protocol is judged on the loss of the rack.
    for name, machine in zip(
            ("lease", "eureka", "ttl", "consul-http", "unchecked"), itertools.cycle(RACK)):
        number = len(instances)
        instances.append(Instance(f"{name}-{number}", KINDS[name], machine, 20000 + 10 * number))
    return tuple(instances)
