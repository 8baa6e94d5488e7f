"""What the guarantees demand of a node about an instance, and when.

A comment that begins with "Named" marks an exception which guarantees.md makes. There is no other.
"""
import enum
from collections.abc import Iterator
from dataclasses import dataclass

from cast import (
    BYSTANDER, FAILURES, INTERVAL, LEASE, LONG_LEASE, MUTED, NODES, RACK, SCALED_DOWN, TIMEOUT, TTL,
    Kind, Lever, State, Target, within, zone_of)
from history import EDGE, KEEPING_OUT, Effect, Reply
from spans import ALWAYS, NEVER, Spans, between, intersection, onward, union
from truth import SYNC, Cluster, Life, during, surely_during

# Seconds. Every deadline has this much added for a busy machine.
SLACK = 2
BACK_AFTER_CUT = 5 + max(INTERVAL, TIMEOUT) + SLACK
BACK_BY_PATH = 12 + INTERVAL + SLACK
# Named: the other nodes probe an unlisted instance once a minute.
BACK_FROM_UNLISTING = 70 + SLACK
OUT_BY_PROBE = FAILURES * INTERVAL + 2 * TIMEOUT + 5 + SLACK
OUT_BY_TTL = TTL + 5 + SLACK
# From a hang-up, and from the heartbeat that ends a crash.
CRASH_NEWS = 1 + SLACK
# By then, every peer has passed on the last heartbeat from before a crash.
PASSED_ON = 4 + SLACK
WITHOUT_CHECK = 40 + SLACK
# From the end of a lease or the failure of a check, and from the end of a partition.
OUT_IF_UNREACHABLE = 15 + SLACK
# A node needs up to 5 s to find that it cannot reach a peer.
ZONE_LOST = 5 + 30 + SLACK
# How long a node may act on a time-out that has ended, or serve what it has stored.
MOMENT = FAILURES * INTERVAL + 2 * TIMEOUT + SLACK
# For this long, a wrong list counts as harm by the end of a partition.
AFTERMATH = 15
# How much later than beside a stopped node the lists may be right beside a broken one.
BROKEN_NODE = 30


class Guarantee(enum.Enum):
    NO_LOSS = "no loss"
    CUT_ENDS = "the end of a partition does no harm"
    BAD_LINK = "one bad link"
    UNEARNED = "no unearned traffic"
    NEWEST = "newest write wins"
    ORDERS = "operator actions hold"
    DEAD = "dead instances attract no traffic"
    BROKEN = "a partly broken node"


@dataclass(frozen=True)
class Demand:
    """Within `when`, a list has one of `addresses` if they are `wanted`, and else none."""

    guarantee: Guarantee
    when: Spans
    wanted: bool
    addresses: frozenset[str]
    complaint: str
    # It is about all instances that the node has, with any status.
    is_of_records: bool = False


def steered(cluster: Cluster, lever: Lever, node: str) -> Iterator[tuple[bool, Spans]]:
    """When the node must follow the lever's order, or its end: once spread, until the next."""
    history = cluster.history
    turns = history.turns.get(lever.app, [])
    for index, turn in enumerate(turns):
        # Named: by a wrong clock, a warm-up can end too early.
        if turn.node and not (lever.route == "warm-up" and cluster.wrong_clock & between(
                turn.ordered, turn.acknowledged)):
            last = onward(turn.acknowledged) & ~union(
                onward(later.ordered) for later in turns[index + 1:])
            calm = last & cluster.whole & ~cluster.stalled
            forgetful = cluster.may_forget(node, last.since(calm.lasted(BACK_AFTER_CUT - SYNC)))
            yield turn.is_on, (last & ~forgetful).since(calm.lasted(BACK_AFTER_CUT))


def found_dead(cluster: Cluster, kind: Kind, machine: str, dead: Spans,
               beside_broken: Spans = NEVER) -> Spans:
    """The instance has been `dead` for so long that it is out, unless its app fails open."""
    # Named: a partition, or a node that has just left or returned, can delay the decision.
    steady = cluster.whole & ~cluster.stalled
    if kind.check:
        late = TTL if kind.beats else FAILURES * (INTERVAL + TIMEOUT)
    else:
        late = LEASE if kind.beats else 30 + FAILURES * 2
        # Named: only a port that has accepted can be found dead.
        dead = dead.since((steady & cluster.linked(machine, NODES)).lasted(2).delayed(0.6))
    # Two probes of a port without a check may take most of the time, so a fault starts it anew.
    watched = late + OUT_IF_UNREACHABLE if kind.is_unchecked else OUT_IF_UNREACHABLE
    return (dead.lasted(late + OUT_IF_UNREACHABLE) & steady.lasted(watched)
            | (dead & beside_broken).lasted(late + OUT_IF_UNREACHABLE + BROKEN_NODE))


def served(cluster: Cluster, target: Target, node: str) -> Iterator[tuple[Spans, set[str], str]]:
    """When the node must give the target's callers the instances of just these machines."""
    history, machines = cluster.history, set(target.machines)
    calm = ~cluster.stalled

    def usable(some: set[str], nodes: tuple[str, ...]) -> Spans:
        return intersection(cluster.linked(each, nodes) for each in some) & cluster.connected(nodes)

    if lost := machines.intersection((*RACK, *SCALED_DOWN, BYSTANDER)):
        when = usable(machines - lost, NODES).lasted(OUT_IF_UNREACHABLE) & intersection(
            found_dead(cluster, target.kind, each, cluster.dead(each)) for each in lost)
        yield when, machines - lost, "does not send its callers to just the living machines"
    # Named: the nodes cannot tell that the instances of a lost zone are dead.
    if lost and "b" not in (target.callers, zone_of(node)):
        left = {each for each in machines if zone_of(each) != "b"}
        dark = intersection(cluster.dead(each) for each in machines - left) & intersection(
            surely_during(history.faults_of(each, Effect.KILL)) for each in within("b", NODES))
        when = (dark & calm & usable(left, within("a", NODES))).lasted(ZONE_LOST)
        yield when, left, "does not send its callers to just the living zone"
    if machines == set(MUTED):
        before = (calm & usable(machines, NODES)).lasted(1).delayed(0.6)
        for effect, cause in (Effect.MUTE, "its heartbeats"), (Effect.STRAND, "all its machines"):
            cut = surely_during([each for each in history.faults if each.effect is effect])
            when = (cut & cluster.whole).since(before) & ~cluster.stalled.extended(MOMENT)
            yield when, machines, f"loses an instance when the nodes lose {cause}"


class Promises:
    def __init__(self, life: Life) -> None:
        self.life, self.cluster, self.kind = life, life.cluster, life.instance.kind
        # A refused heartbeat counts: it is all that a client gets once its instance is lost.
        self.calling = (
            life.heard(life.nodes, Reply.ACCEPTED, Reply.REFUSED) if self.kind.beats else ALWAYS)
        self.paths = {node: life.paths(node) for node in NODES}
        changed = life.rewritten | life.drained | life.removed
        if self.kind.is_unchecked:
            rechecked = (life.whole & life.healthy).lasted(WITHOUT_CHECK - BACK_AFTER_CUT)
            changed |= (~rechecked).since(during(life.failures) | self.timed_out())
        self.due = (life.whole & life.healthy & self.calling & ~changed).lasted(BACK_AFTER_CUT)
        self.known = self.spread(changed)
        # A registration starts the checks anew, and a drain hides what they have found.
        self.undisturbed = self.spread(life.rewritten | life.drained)
        cut_ends = life.whole.starts() & onward(1)
        self.aftermath = life.whole.since(cut_ends) & cut_ends.extended(AFTERMATH)
        self.unlisted = self.may_be_unlisted()
        self.overdue = self.past_deadline()

    def spread(self, changed: Spans) -> Spans:
        """All nodes have the last change. Named: a node needs a connection to learn of it."""
        arrived = (self.cluster.whole & ~self.cluster.stalled & ~changed).lasted(BACK_AFTER_CUT)
        return ~(~arrived).since(changed)

    def demands(self, node: str) -> Iterator[Demand]:
        def demand(guarantee: Guarantee, when: Spans, wanted: bool, complaint: str) -> Demand:
            return Demand(guarantee, when, wanted, self.life.addresses, complaint)

        if self.life.instance.born is not State.HEALTHY:
            yield demand(Guarantee.UNEARNED, ALWAYS, False, "is listed, and has never passed")
            return
        kept, learnt = self.kept(node), self.learnt(node)
        yield demand(Guarantee.NO_LOSS, self.due, True, "is missing from a whole network")
        yield demand(Guarantee.CUT_ENDS, kept, True, "is dropped after the partition")
        yield demand(Guarantee.BAD_LINK, self.vouched(node) & ~self.due & ~kept, True,
                     "is missing, though the node can call a node that has contact with it")
        if not self.kind.permanent and not self.kind.check:
            yield from self.crashed(node)
        if self.kind.hangs_up:
            return
        yield demand(Guarantee.CUT_ENDS, learnt & self.aftermath, False,
                     "fails, and is let in after the partition")
        yield demand(Guarantee.UNEARNED, learnt & ~self.aftermath, False,
                     "fails, was out, and is listed again")
        yield demand(Guarantee.UNEARNED, self.overdue & ~learnt, False,
                     "fails, and is listed beyond the deadline")
        yield demand(Guarantee.DEAD, self.unreachable(node), False,
                     "is unreachable, and is listed beyond the deadline")
        yield demand(Guarantee.BROKEN, self.overlooked(node), False,
                     "fails, and is listed beyond the deadline beside a broken node")
        yield from self.newest()
        yield demand(Guarantee.ORDERS, self.ordered_out(), False, "is listed against an order")

    def crashed(self, node: str) -> Iterator[Demand]:
        """An instance with a lease is out from its crash until its provider calls again."""
        life, cluster, history = self.life, self.cluster, self.cluster.history
        name, calm = life.instance.name, life.whole & ~cluster.stalled
        squatted = during(history.faults_of(name, Effect.SQUAT))
        closed = life.refusing & ~squatted
        alive = life.whole & life.healthy & self.calling
        in_sight = (closed & calm).since(alive.lasted(2).delayed(0.6))
        # A lease that can end in the round may be the cause of an instance's absence.
        found = (~life.shown[node] & ALWAYS.since(life.shown[node]) & (
            closed & ~cluster.stalled if self.kind.lease == LONG_LEASE else in_sight)).lasted(0.2)
        lasting = life.refusing & ~life.edited_late()
        # Named: a late heartbeat and an open port. Peers also pass heartbeats on after a partition.
        lasting &= ~squatted | cluster.whole.since((closed & calm).lasted(PASSED_ON))
        if history.is_mixed:
            # Release 2.0 ends a crash at a write, a restart, a time-out or an open port.
            touched = during(history.faults_of(name, Effect.EDIT, Effect.UPDATE)) | squatted
            lasting = (lasting & calm & ~touched).since(lasting.starts())
        stored = ~cluster.may_forget(node, life.refusing.since(found)).extended(MOMENT)
        out = (lasting & stored).since(found)
        yield Demand(Guarantee.UNEARNED, out, False, life.addresses,
                     "has crashed, was out, and is listed again")
        if not self.kind.hangs_up:
            return
        yield Demand(Guarantee.DEAD, lasting & in_sight.lasted(CRASH_NEWS) & ~out, False,
                     life.addresses, "has crashed, and is listed beyond the deadline")
        yield Demand(Guarantee.DEAD, lasting & in_sight.lasted(self.kind.lease + SLACK), False,
                     life.addresses, "has crashed, and outlasts its lease", is_of_records=True)
        back = alive.lasted(CRASH_NEWS) & ~(~cluster.whole).extended(BACK_AFTER_CUT)
        yield Demand(Guarantee.NO_LOSS, back & ~self.due, True, life.addresses,
                     "is missing after its heartbeat")

    def kept(self, node: str) -> Spans:
        """After a partition, if the node listed the instance and had no reason to drop it."""
        life = self.life
        # Named: a node that is catching up can be wrong briefly.
        # A node that could call none of the zone had no time-out to conclude anything from. But a
        # lease runs out there too, and no node can know that the network healed a moment before.
        apart = ~union(self.cluster.talks(node, each) for each in life.nodes)
        if not self.kind.permanent:
            apart = NEVER
        untroubled = (life.healthy & self.known).since(self.due)
        rightly = life.shown[node] & untroubled & (
            (union(self.paths[node]) | apart) & ~self.cluster.killed[node]).lasted(MOMENT)
        return (self.aftermath & untroubled & self.calling).since(
            self.aftermath.starts() & rightly.delayed(0.1))

    def timed_out(self) -> Spans:
        """A node has the instance out, and has just had no path to it."""
        return union(
            (~union(self.paths[node]) & self.cluster.up[node]).lasted(TIMEOUT).extended(MOMENT)
            & ~self.life.shown[node] & ALWAYS.since(self.life.shown[node])
            for node in NODES)

    def may_be_unlisted(self) -> Spans:
        remove_after = self.life.instance.remove_after
        if remove_after is None:
            return NEVER
        return (~self.due).since(union(
            (~union(self.paths[node]) & self.cluster.up[node]).lasted(remove_after - 1)
            for node in NODES))

    def vouched(self, node: str) -> Spans:
        """While a path lasts, once the instance is listed or has had time to come back."""
        paths = [path & self.known for path in self.paths[node]]
        # The tick in which a list first has the instance may also hold the list before.
        listed = self.life.shown[node].lasted(0.2)
        return union(
            path.since(self.due | path.lasted(MOMENT) & listed
                       | path.lasted(BACK_BY_PATH) & ~self.unlisted
                       | path.lasted(BACK_FROM_UNLISTING))
            for path in paths)

    def past_deadline(self) -> Spans:
        """The instance has failed for so long that a healthy network has taken it out."""
        life, cluster = self.life, self.cluster
        watched = cluster.whole & (life.whole | life.dead.extended(0.5)) & ~cluster.stalled
        failing = life.failing & watched & self.undisturbed
        if self.kind.is_unchecked:
            was_open = (life.whole & life.healthy).lasted(5).delayed(0.6)
            return (failing & life.evident).since(was_open).lasted(WITHOUT_CHECK)
        if not self.kind.check:
            # `unreachable` has the deadline of a lease.
            return NEVER
        # Named: a mass time-out, or a node that has just left or returned, can delay the decision.
        failing &= life.evident | ~cluster.mass_time_out[life.instance.zone]
        deadline, more = (OUT_BY_TTL, TTL + 5) if self.kind.beats else (OUT_BY_PROBE, TIMEOUT + 5)
        unsteady = (~cluster.whole).extended(60)
        return failing.lasted(deadline) & ~unsteady | failing.lasted(deadline + more)

    def beside_broken(self, node: str) -> Spans:
        cluster = self.cluster
        return ~cluster.stalled & union(
            cluster.broken[each] & cluster.connected(tuple(set(NODES) - {each}))
            for each in NODES if each != node)

    def overlooked(self, node: str) -> Spans:
        """Another node is broken, and the rest have had time to find a failure by a check."""
        life, cluster = self.life, self.cluster
        if not self.kind.is_probed:
            return NEVER
        failing = life.evident & self.undisturbed & cluster.linked(life.instance.machine, NODES)
        return (self.beside_broken(node) & failing).lasted(OUT_BY_PROBE + BROKEN_NODE)

    def unreachable(self, node: str) -> Spans:
        """The instance has timed out for so long that not even a mass time-out keeps it listed."""
        life, cluster = self.life, self.cluster
        # Named: without a check, a program that hangs with its port open stays listed.
        dead = life.dead | (life.refusing if self.kind.beats else NEVER)
        dead = (life.failing & ~life.evident if self.kind.check else dead) & self.undisturbed
        return (found_dead(
            cluster, self.kind, life.instance.machine, dead, self.beside_broken(node))
                & (~cluster.may_fail_open(node)).lasted(OUT_IF_UNREACHABLE))

    def relisted(self, node: str) -> Spans:
        """Named: an app that fails open lists again what has timed out in the mass time-out."""
        life, cluster = self.life, self.cluster
        # Self-preservation is a mass time-out too, and a few late leases are enough for it.
        mass = cluster.mass_time_out[life.instance.zone] if self.kind.permanent else ALWAYS
        return (mass.since((~life.shown[node] & self.undisturbed).starts()) & ~life.evident
                & cluster.may_fail_open(node)).extended(OUT_IF_UNREACHABLE)

    def learnt(self, node: str) -> Spans:
        """While a failure lasts, once the node has the instance out and no peer a later pass."""
        life, cluster = self.life, self.cluster
        # Named: a node that is catching up can be wrong briefly, as by a peer's later pass. That
        # cannot be if the node listed it just before, and the network was whole around the start.
        began_in_sight = life.failing.since(
            life.failing.starts().delayed(2) & (cluster.whole & ~cluster.stalled).lasted(4)
            & life.whole.lasted(2).delayed(2.6) & life.shown[node].delayed(2.6))
        reached = union(~cluster.cut[each, life.instance.machine] for each in life.nodes)
        seen = life.evident & reached & intersection(cluster.up.values()) & ~cluster.stalled
        sure = began_in_sight | self.overdue
        if self.kind.is_probed:
            # Or it began in a partition, but has lasted so long that some node has seen it.
            sure |= seen.lasted(OUT_BY_PROBE + TIMEOUT + 5)
        found = sure & (~life.shown[node] & ALWAYS.since(life.shown[node])).lasted(0.2)
        lasting = life.failing & ~cluster.stalled & self.undisturbed
        # A failure is stored, and outlasts the death of the machine. A time-out is only a verdict.
        failed = lasting.since(found & life.evident & life.whole)
        # Named: a node that has just returned can delay that verdict.
        restarted = cluster.may_forget(node, failed).extended(MOMENT)
        return (lasting & ~restarted & (failed | ~self.relisted(node))).since(found)

    def ordered_out(self) -> Spans:
        """From when an order has had time to spread, until its end is asked for."""
        cluster, history = self.cluster, self.cluster.history
        faults = history.faults_of(self.life.instance.name, *KEEPING_OUT)
        return union(
            between(order.acknowledged, fault.end - EDGE).since(
                (cluster.whole & ~cluster.stalled & onward(order.acknowledged)).lasted(
                    BACK_AFTER_CUT))
            for fault in faults for order in self.life.orders
            if order.keeps_out and fault.begin <= order.ordered < fault.end
            and order.acknowledged < fault.end - EDGE and not cluster.may_lose(order))

    def newest(self) -> Iterator[Demand]:
        life = self.life
        spread = (self.cluster.whole & ~self.cluster.stalled & ~life.rewritten).lasted(
            BACK_AFTER_CUT)
        for write in life.writes:
            if write.port == life.instance.port:
                continue
            current = (~life.rewritten).since(
                between(write.acknowledged, write.acknowledged + 0.1))
            yield Demand(
                Guarantee.NEWEST, current.since(spread), False,
                life.addresses - {life.instance.address(write.port)},
                "is listed with a port that is not its last")
