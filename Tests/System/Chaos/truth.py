"""When each fact surely held. Where a history leaves that open, neither it nor its opposite did."""
import itertools
from collections import defaultdict

from cast import (
    LEASE, MACHINES, NODES, SHARED_MACHINES, TIMEOUT, TTL, ZONES, Instance, State, within, zone_of)
from history import DEFECTS, EDGE, KEEPING_OUT, Effect, Fault, History, Link, Order, Reply, Write
from spans import ALWAYS, NEVER, Spans, at_least, between, intersection, onward, union

# Seconds that a store may take to sync a write, and to try again after a full disk.
SYNC = 2 + 1
STORE_RETRY = 10 + SYNC
# Seconds that a node may take to reach a peer after a cut: a lease can run out meanwhile.
RECONNECT = 3
# Seconds until the checking node has next asked for indirect checks, after a time-out.
REVIEW = 11


def during(faults: list[Fault]) -> Spans:
    return union(between(fault.begin, fault.end) for fault in faults)


def surely_during(faults: list[Fault]) -> Spans:
    return union(between(fault.begin + EDGE, fault.end - EDGE) for fault in faults)


class Cluster:
    """The nodes and the network."""

    def __init__(self, history: History) -> None:
        self.history = history
        self.permanent = {each.name for each in history.instances if each.kind.permanent}
        self.stalled = union(between(begin, end + 1) for begin, end in history.stalls)
        self.cut: dict[Link, Spans] = defaultdict(Spans)
        for fault in history.faults:
            for link in fault.links:
                self.cut[link] |= between(fault.begin, fault.end)
        self.killed = {node: self.away(node, Effect.KILL) for node in NODES}
        self.broken = {node: during(history.faults_of(node, *DEFECTS)) for node in NODES}
        # Named: a broken node owes nothing, and the others owe what they would if it had stopped.
        self.up = {node: ~(self.killed[node] | self.away(node, Effect.PAUSE) | self.broken[node])
                   for node in NODES}
        self.wrong_clock = during(
            [each for each in history.faults if each.effect is Effect.WRONG_CLOCK]).extended(2)
        self.whole = self.connected(NODES)
        self.mass_time_out = {zone: self.may_time_out(zone) for zone in ZONES}

    def away(self, node: str, effect: Effect) -> Spans:
        """A node is back when it has answered a reader."""
        answers = [each.end for each in self.history.readings if each.node == node]
        return union(
            between(fault.begin, min(
                (end for end in answers if end > fault.end), default=self.history.seconds))
            for fault in self.history.faults_of(node, effect))

    def talks(self, caller: str, called: str) -> Spans:
        return self.up[caller] & self.up[called] & ~self.cut[caller, called]

    def connected(self, nodes: tuple[str, ...]) -> Spans:
        return intersection(self.talks(*pair) for pair in itertools.permutations(nodes, 2))

    def linked(self, machine: str, nodes: tuple[str, ...]) -> Spans:
        return ~union(self.cut[machine, node] | self.cut[node, machine] for node in nodes)

    def dead(self, machine: str) -> Spans:
        return surely_during(self.history.faults_of(machine, Effect.DEATH))

    def may_time_out(self, zone: str) -> Spans:
        """Most machines of the zone have an instance whose checks may time out."""
        nodes = within(zone, NODES)
        silent = {machine: ~self.linked(machine, nodes) for machine in within(zone, MACHINES)}
        for instance in self.history.instances:
            if instance.machine in silent:
                silent[instance.machine] |= ALWAYS if instance.born is State.HANGING else during([
                    fault for fault in self.history.faults_of(instance.name, Effect.FAILURE)
                    if fault.state is State.HANGING or instance.kind.beats])
                for fault in self.history.faults_of(instance.name, Effect.INHERIT):
                    silent[instance.machine] |= onward(fault.begin)
        # A machine counts until its next pass or heartbeat has arrived.
        return at_least(len(silent) // 2 + 1, (each.extended(3) for each in silent.values()))

    def may_fail_open(self, node: str) -> Spans:
        """The node may have no news of most shared machines. Named: an app fails open.

        Five of the nine have about half of `APP`. Its other faults leave more than a quarter.
        """
        return ~at_least(len(SHARED_MACHINES) // 2 + 1, (
            union(self.talks(node, each) & self.linked(machine, (each,))
                  for each in within(zone_of(machine), NODES))
            for machine in SHARED_MACHINES))

    def may_forget(self, node: str, known: Spans) -> Spans:
        """Named: the node is killed before what it has `known` is surely in its store."""
        full = during(self.history.faults_of(node, Effect.FULL_DISK)).extended(STORE_RETRY)
        stored = known.since((known & self.up[node] & ~self.stalled & ~full).lasted(SYNC))
        return self.killed[node].since(self.killed[node].starts() & ~stored)

    def may_lose(self, write: Write | Order) -> bool:
        """Named: the node was killed before its store or a peer surely had the write."""
        full = during(self.history.faults_of(write.node, Effect.FULL_DISK)).extended(STORE_RETRY)
        # A write without a lease waits for them, unless the disk is known to fail.
        if (write.instance in self.permanent
                and not full & between(write.ordered, write.acknowledged)):
            return False
        kept = (onward(write.acknowledged) & self.up[write.node] & ~self.stalled
                & (~full | self.whole)).lasted(SYNC)
        return any(
            kill.end > write.acknowledged and not kept & between(0, kill.begin)
            for kill in self.history.faults_of(write.node, Effect.KILL))


class Life:
    """One instance: its health, who could know of it, and what the nodes showed."""

    def __init__(self, instance: Instance, cluster: Cluster) -> None:
        history, kind = cluster.history, instance.kind
        self.instance, self.cluster = instance, cluster
        self.addresses = frozenset(instance.address(instance.port + step) for step in range(10))
        self.nodes = within(instance.zone, NODES)
        self.beats = [each for each in history.beats if each.instance == instance.name]
        self.writes = [each for each in history.writes if each.instance == instance.name]
        self.failures = history.faults_of(instance.name, Effect.FAILURE)
        deaths = history.faults_of(instance.machine, Effect.DEATH)
        self.whole = cluster.whole & cluster.linked(instance.machine, self.nodes)
        # The nodes cannot tell a stalled harness from a provider that hangs.
        self.healthy = ~(during(self.failures + deaths) | cluster.stalled)
        if instance.born is not State.HEALTHY:
            self.healthy = NEVER
        self.dead = cluster.dead(instance.machine)
        self.failing = surely_during(self.failures) | (NEVER if kind.is_unchecked else self.dead)
        self.failing &= ~self.heard_late()
        self.refusing = ~self.heard_late() & surely_during(
            [each for each in self.failures if each.state is State.REFUSING])
        self.evident = NEVER if kind.beats else ~during(deaths) & surely_during(
            [each for each in self.failures if each.state is not State.HANGING])
        orders = history.faults_of(instance.name, Effect.MOVE, Effect.RESTART, Effect.REGISTER)
        self.rewritten = union(self.until_written(order.begin) for order in orders) | union(
            onward(write.ordered) for write in self.writes if cluster.may_lose(write))
        for fault in history.faults_of(instance.name, Effect.INHERIT):
            written = onward(fault.begin) & ~self.until_written(fault.begin)
            self.rewritten |= (~(written & self.whole).lasted(REVIEW)).since(
                between(fault.begin, fault.begin + 1))
        self.orders = [each for each in history.orders if each.instance == instance.name]
        self.drained = during(history.faults_of(instance.name, Effect.DRAIN)) | union(
            self.until_ended(each)
            for each in history.faults_of(instance.name, *KEEPING_OUT))
        # Such an instance has not stayed healthy, so nothing is promised of it.
        self.removed = union(
            self.until_written(each.begin + instance.remove_after - 1, each.end)
            for each in self.failures
            if instance.remove_after and each.state is not State.HANGING
            and each.end - each.begin > instance.remove_after - 1)
        self.shown = {node: self.shown_at(node) for node in NODES}

    def until_written(self, begin: float, ordered: float | None = None) -> Spans:
        ends = [each.acknowledged for each in self.writes if each.ordered >= (ordered or begin)]
        return between(begin, min(ends)) if ends else onward(begin)

    def until_ended(self, fault: Fault) -> Spans:
        end = next((each for each in self.orders
                    if not each.keeps_out and each.ordered >= fault.begin), None)
        if end is None or self.cluster.may_lose(end):
            return onward(fault.begin)
        return between(fault.begin, end.acknowledged)

    def heard_late(self) -> Spans:
        """A heartbeat without a reply may still arrive, at a paused node when it resumes."""
        late = NEVER
        for beat in self.beats:
            late |= between(beat.begin, beat.end + (2 * TIMEOUT if beat.reply is Reply.NONE else 0))
            if self.cluster.broken[beat.node] & between(beat.begin, beat.end):
                late |= between(beat.begin, beat.end + TTL)
            for pause in self.cluster.history.faults_of(beat.node, Effect.PAUSE):
                if beat.begin < pause.end and beat.end > pause.begin:
                    late |= between(pause.end - 0.5, pause.end + 1)
        return late

    def edited_late(self) -> Spans:
        """An edit may have come after the eviction, and is then a registration."""
        history = self.cluster.history
        end = self.instance.kind.lease + max(
            (each.begin for each in self.beats if each.reply is Reply.ACCEPTED), default=0)
        return union(
            onward(each.begin) for each in history.edits if each.instance == self.instance.name
            and (history.seconds if each.reply is Reply.NONE else each.end) > end)

    def heard(self, nodes: tuple[str, ...], *replies: Reply) -> Spans:
        """One of the nodes has had a heartbeat that is not about to run out."""
        lifetime = TTL - 1 if self.instance.kind.check == "ttl" else LEASE - RECONNECT
        return union(between(each.end + 0.1, each.begin + lifetime)
                     for each in self.beats if each.node in nodes and each.reply in replies)

    def contact(self, node: str) -> Spans:
        """The node hears or reaches the instance."""
        if self.instance.kind.beats:
            return self.healthy & self.heard((node,), Reply.ACCEPTED)
        return self.healthy & ~self.cluster.cut[node, self.instance.machine]

    def paths(self, node: str) -> list[Spans]:
        """For each group of the zone's nodes: `node` can call them all, and one has contact.

        So a path outlasts a client's failover within the group.
        """
        contacts = {each: self.contact(each) for each in self.nodes}
        return [
            intersection(self.cluster.talks(node, each) for each in group)
            & union(contacts[each] for each in group)
            for size in range(len(self.nodes))
            for group in itertools.combinations(self.nodes, size + 1)]

    def shown_at(self, node: str) -> Spans:
        """The last list that the node's long poll has brought has the instance."""
        shown, before = NEVER, False
        for reading in self.cluster.history.readings:
            if reading.node == node and reading.protocol == "poll":
                listed = not reading.addresses.isdisjoint(self.addresses)
                if listed != before:
                    shown = shown | onward(reading.end) if listed else shown & ~onward(reading.end)
                before = listed
        return shown
