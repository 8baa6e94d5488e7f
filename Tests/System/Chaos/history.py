"""What happened in a round, in seconds since its start. It is all that the judges see."""
import enum
import math
from dataclasses import dataclass, field

from cast import Instance, State

# The calls of the first host to the second.
Link = tuple[str, str]
# Seconds that the start or end of a failure or death takes at most. More is a stall.
EDGE = 0.3


class Effect(enum.Enum):
    CUT = enum.auto()
    PAUSE = enum.auto()
    KILL = enum.auto()
    # The node is paused most of the time, or many of its packets to its peers are lost.
    STUTTER = enum.auto()
    PACKET_LOSS = enum.auto()
    # The node's wall clock is an hour ahead.
    WRONG_CLOCK = enum.auto()
    FULL_DISK = enum.auto()
    # The folder of the node's store is deleted under the running node.
    LOST_STORE = enum.auto()
    DEATH = enum.auto()
    # Cuts after which an app must stay listed: of the calls of `MUTED` to the nodes, and between
    # all machines of a zone and the nodes.
    MUTE = enum.auto()
    STRAND = enum.auto()
    FAILURE = enum.auto()
    DRAIN = enum.auto()
    # The provider takes its next port and registers. After a restart the old port refuses.
    MOVE = enum.auto()
    RESTART = enum.auto()
    # The provider registers as it is, after a failure that may have removed it.
    REGISTER = enum.auto()
    # A check of the machine falls silent, and then the provider registers as the next machine.
    INHERIT = enum.auto()
    # While it lasts, the service is deregistered, or in maintenance or out of service.
    DEREGISTER = enum.auto()
    HOLD = enum.auto()
    # While it lasts, the machine of the instance is evacuated.
    EVACUATE = enum.auto()
    # An operator sets the next schedule.
    SCHEDULE = enum.auto()
    # While it lasts, operators keep changing the instance's metadata, by `edit` or by `set`.
    EDIT = enum.auto()
    UPDATE = enum.auto()
    # Another program listens on the port of a crashed provider.
    SQUAT = enum.auto()


DEFECTS = (Effect.STUTTER, Effect.PACKET_LOSS)
# The orders that keep an instance out until they are ended.
KEEPING_OUT = (Effect.DEREGISTER, Effect.HOLD, Effect.EVACUATE)


@dataclass(frozen=True)
class Fault:
    """In a plan the times are intended. In a history they enclose the fault's real time."""

    begin: float
    end: float
    effect: Effect
    # A node, a machine or an instance; of a cut, its description.
    subject: str
    links: frozenset[Link] = frozenset()
    state: State = State.HEALTHY


@dataclass(frozen=True)
class Write:
    """A register that a fault has asked for, and that `node` has acknowledged."""

    instance: str
    node: str
    port: int
    ordered: float
    acknowledged: float


@dataclass(frozen=True)
class Order:
    """The beginning or the end of one of `KEEPING_OUT`, which `node` has acknowledged."""

    instance: str
    node: str
    keeps_out: bool
    ordered: float
    acknowledged: float


@dataclass(frozen=True)
class Turn:
    """The order of a lever, or its end. `node` has stored it; empty while none has."""

    is_on: bool
    ordered: float
    node: str = ""
    acknowledged: float = math.inf


class Reply(enum.Enum):
    ACCEPTED = enum.auto()
    REFUSED = enum.auto()
    NONE = enum.auto()


@dataclass(frozen=True)
class Beat:
    """A heartbeat, with the registration that it may have led to, or an operator's edit."""

    instance: str
    node: str
    begin: float
    end: float
    reply: Reply


@dataclass(frozen=True)
class Reading:
    """The addresses that took traffic at some moment from `begin` to `end`."""

    node: str
    protocol: str
    begin: float
    end: float
    # Of instances in other zones it says nothing.
    zones: tuple[str, ...]
    addresses: frozenset[str]


@dataclass(frozen=True)
class Shares:
    """Where the callers of a lever's app were sent at some moment from `begin` to `end`."""

    node: str
    app: str
    begin: float
    end: float
    by_zone: dict[str, float]
    protocol: str = "balance"


@dataclass
class History:
    instances: tuple[Instance, ...]
    seconds: float
    faults: list[Fault] = field(default_factory=list)
    writes: list[Write] = field(default_factory=list)
    beats: list[Beat] = field(default_factory=list)
    readings: list[Reading] = field(default_factory=list)
    # From when to when the machine was too busy to run the harness or a node.
    stalls: list[tuple[float, float]] = field(default_factory=list)
    orders: list[Order] = field(default_factory=list)
    # By the app of a lever.
    turns: dict[str, list[Turn]] = field(default_factory=dict)
    shares: list[Shares] = field(default_factory=list)
    # By the app of a target: the instances that its callers got.
    balances: dict[str, list[Reading]] = field(default_factory=dict)
    edits: list[Beat] = field(default_factory=list)
    # Unlike `readings`, these also have the instances that take no traffic.
    records: list[Reading] = field(default_factory=list)
    # Some nodes run the previous release.
    is_mixed: bool = False

    def faults_of(self, subject: str, *effects: Effect) -> list[Fault]:
        return [each for each in self.faults if each.subject == subject and each.effect in effects]
