"""The faults of a round, as a function of its seed and length."""
import itertools
import random
from collections.abc import Iterable, Sequence

from cast import (
    BYSTANDER, CONSUL_REMOVE_AFTER, CRASH_MACHINES, CRASHING, HOSTS, LEASE, LEVERS, LONE_MACHINE,
    MACHINES, MUTED, NODES, RACK, SCALED_DOWN, SILENCED_MACHINE, ZONES, Instance, State,
    draw_instances, within)
from harness.slow_link import Quality
from history import DEFECTS, Effect, Fault, Link

# Seconds without faults of nodes or links: first, between episodes, and last. Each is longer
# than the deadlines that are judged in it.
FIRST_CALM = 16
GAP = 10
LAST_CALM = 21
# Seconds of a whole round. A shorter round has no room for the shape `outages`.
ROUND_SECONDS = 120

SHAPES = ("single", "long", "providers", "outages", "outages", "mixed", "mixed")
SPLITS = ("halves", "node alone", "zones", "peers")
OTHERS = ("links", "one way", "machine links", "machines", "pause", "kill", "full disk")


def calls(callers: Iterable[str], called: Iterable[str]) -> frozenset[Link]:
    return frozenset(itertools.product(callers, called))


def both_ways(some: Sequence[str], others: Sequence[str]) -> frozenset[Link]:
    return calls(some, others) | calls(others, some)


def draw_pair(draw: random.Random, nodes: Sequence[str]) -> Link:
    first, second = draw.sample(nodes, 2)
    return first, second


class Plan:
    def __init__(self, seed: int, seconds: int, is_mixed: bool = False) -> None:
        self.draw = random.Random(seed)
        self.seconds = seconds
        self.instances = draw_instances(self.draw)
        self.faults: list[Fault] = []
        # An instance gets one role at most, so that a violation has one cause.
        self.idle = [each for each in self.instances if each.born is State.HEALTHY
                     and each.kind.client != "run" and each.machine not in RACK]
        self.draw.shuffle(self.idle)
        self.shape = self.draw.choice(
            [each for each in SHAPES if each != "outages" or seconds >= ROUND_SECONDS])
        if seed % 4 == 0 and seconds >= ROUND_SECONDS:
            self.shape = "ailing"
        # For `Stores`: the last write before a kill, the age of old stores, and who returns when.
        self.registers_last = seed % 2 == 0
        self.store_hours = 2 if seed % 3 == 0 else 40 * 24
        self.return_order = random.Random(seed).sample(NODES, len(NODES))
        # The link between the zones; None: it is perfect.
        self.link = Quality(100, 1, 10) if self.shape == "ailing" else None
        # Instances in each zone that only dilute the others, so that self-preservation stays off.
        self.crowd = 0 if self.shape == "outages" else self.draw.choice([0, 80])
        ordered = [self.take(kind)
                   for kind in ("consul-http", "consul-ttl", "eureka", "consul-machine")]
        heir, evacuated = self.take("consul-heir"), self.take("evacuated")
        self.episodes: list[tuple[float, float]] = []
        self.add_failures()
        self.add_episodes(FIRST_CALM, seconds - LAST_CALM)
        self.add_power_losses()
        self.add_orders([each for each in ordered if each])
        if evacuated:
            self.add_traffic_orders(evacuated)
        if heir:
            moment = self.draw.uniform(*self.episodes[0])
            self.faults.append(Fault(moment, moment, Effect.INHERIT, heir.name))
        self.add_lost_store(seed)
        # The importer and the mirror are killed at some of these.
        self.moments = {moment for fault in self.faults for moment in (fault.begin, fault.end)}
        self.moments |= {moment for fault in self.faults if fault.effect is Effect.STUTTER
                         for moment in range(int(fault.begin), int(fault.end))}
        self.add_crashes(random.Random(f"crashes {seed}"))
        self.faults.sort(key=lambda fault: fault.begin)
        self.turns = {lever.app: self.draw_turns() for lever in LEVERS}
        # Drawn last, so that a seed has the same faults in a mixed cluster.
        self.released = self.draw_released() if is_mixed else ()

    def draw_released(self) -> tuple[str, ...]:
        """The nodes that run the previous release. Each zone has both programs."""
        released: list[str] = []
        for nodes in (within(zone, NODES) for zone in ZONES):
            released += self.draw.sample(nodes, self.draw.randrange(1, len(nodes)))
        return tuple(sorted(released))

    def add_episodes(self, begin: float, end: float) -> None:
        draw = self.draw
        if self.shape == "outages":
            self.faults.append(Fault(2, 26, Effect.MUTE, " ".join(MUTED), calls(MUTED, NODES)))
            # No target lives there. So one stall cannot leave the end of a partition unjudged.
            self.cut(14, 21, f"a1 from {LONE_MACHINE}", both_ways(["a1"], [LONE_MACHINE]))
            self.add_episode(36, 51, ["all machines"])
            self.add_episode(54, end, ["lost zone"])
            return
        if self.shape == "ailing":
            self.faults.append(Fault(0.5, 8, Effect.WRONG_CLOCK, draw.choice(NODES)))
            self.faults.append(Fault(40, end - 5, draw.choice(DEFECTS), draw.choice(NODES)))
            # So many that the broken node is the checking node of some.
            for instance in [each for each in self.idle if each.kind.is_probed][::2]:
                self.idle.remove(instance)
                self.fail(instance, 42, end - 5)
            self.add_episode(begin, begin + 10, ["zones"])
            return
        if self.shape == "long":
            self.add_episode(begin, end, [draw.choice(SPLITS)])
            for family in draw.sample(OTHERS, 2):
                start = draw.uniform(begin + 5, end - 12)
                self.add_episode(start, start + draw.uniform(6, 12), [family])
            return
        if self.shape == "providers":
            # An instance without checks has 40 s to leave.
            begin = min(begin + 40, end - 15)
            self.fail(self.take("unchecked"), 7, begin - 2)
        elif end - begin > CONSUL_REMOVE_AFTER + 15:
            machine = draw.choice([
                each.machine for each in self.instances
                if each.kind.client == "consul" and each.machine not in RACK])
            self.cut(begin - 3, begin + CONSUL_REMOVE_AFTER + draw.uniform(6, 12),
                     f"{machine} from all nodes", both_ways([machine], NODES))
        count = max(1, int((end - begin + GAP) // (12 + GAP)))
        length = (end - begin + GAP) / count - GAP
        deck = draw.sample(SPLITS, len(SPLITS)) + draw.sample(OTHERS, len(OTHERS))
        if self.shape != "mixed":
            deck = draw.sample(deck, count)
        for index in range(count):
            start = begin + index * (length + GAP)
            self.add_episode(start, start + length - draw.choice([0, 0, 3, 7]), deck[index::count])

    def add_episode(self, begin: float, end: float, families: list[str]) -> None:
        """The first family lasts throughout. The others may begin later and end sooner."""
        draw, spare = self.draw, (end - begin) / 4
        self.episodes.append((begin, end))
        self.add_family(families[0], begin, end)
        for family in families[1:]:
            self.add_family(family, begin + draw.uniform(0, spare), end - draw.choice([0, spare]))
        for kind in (draw.choice(["lease", "lease-ttl", "eureka"]), "", ""):
            if mover := self.take(kind):
                effect = draw.choice([Effect.MOVE, Effect.RESTART])
                first = draw.uniform(begin + spare, begin + 2 * spare)
                for time in [first, first + spare][:draw.randint(1, 2)]:
                    self.faults.append(Fault(time, time, effect, mover.name))
        self.fail(self.take(), draw.uniform(begin - 5, begin + spare), end + draw.uniform(-2, 12))

    def add_lost_store(self, seed: int) -> None:
        """It comes early, and preferably at a node that later has to start from its store."""
        killed = [each.subject for each in self.faults if each.effect is Effect.KILL]
        node = random.Random(seed).choice(killed or list(NODES))
        self.faults.append(Fault(1, 2, Effect.LOST_STORE, node))

    def add_crashes(self, draw: random.Random) -> None:
        """The crashes come in the first calm, so they last through every partition and restart."""
        end = self.seconds
        for role, kind in CRASHING.items():
            name, begin = kind.name, draw.uniform(2.5, 3.5)
            machine = SILENCED_MACHINE if role == "silenced" else draw.choice(CRASH_MACHINES)
            # With this weight, they have no say in whether their app fails open.
            self.instances += (
                Instance(name, kind, machine, 20000 + 10 * len(self.instances), weight=1),)
            closed = [(begin, begin + 4), (begin + 9, end - 14)] if role == "returning" else [
                (begin, end)]
            self.faults += [
                Fault(*span, Effect.FAILURE, name, state=State.REFUSING) for span in closed]
            self.faults += {
                "edited": [Fault(begin + 4, end, Effect.EDIT, name)],
                "updated": [Fault(begin + 4, end, Effect.UPDATE, name)],
                # An edit after the eviction would register the instance.
                "expiring": [Fault(begin + 2, begin + LEASE - 2.5, Effect.EDIT, name)],
                "squatted": [Fault(begin + 8, end, Effect.SQUAT, name)],
                "silenced": [Fault(begin + 4, end, Effect.CUT, f"{machine} from all nodes",
                                   both_ways([machine], NODES))]}.get(role, [])

    def add_power_losses(self) -> None:
        """They begin in a healthy network. Those that last are judged after the last episode."""
        draw, is_early = self.draw, self.shape in ("outages", "providers")
        rack, scale_down = (
            draw.uniform(3, 5) if is_early else draw.choice(self.episodes)[0] - draw.uniform(0.5, 2)
            for _ in range(2))
        self.power_off(RACK, rack, 42 if self.shape == "outages" else self.seconds)
        self.power_off(SCALED_DOWN, scale_down, self.seconds)
        self.power_off([BYSTANDER], scale_down + draw.uniform(8, 12), self.seconds)

    def add_orders(self, instances: list[Instance]) -> None:
        """Each write goes to the next node, so in an episode some miss the one before."""
        leaver = self.draw.choice(instances[:2])
        for instance in instances:
            begin, end = self.draw.choice(self.episodes)
            first, second = begin + (end - begin) / 3, begin + (end - begin) * 2 / 3
            last, name = self.seconds - 10, instance.name
            if instance is leaver:
                self.faults += [Fault(begin - 4, first, Effect.DEREGISTER, name),
                                Fault(second, last, Effect.DEREGISTER, name)]
            else:
                self.faults += [Fault(first, last, Effect.HOLD, name),
                                Fault(second, second, Effect.MOVE, name)]

    def add_traffic_orders(self, instance: Instance) -> None:
        """The evacuation begins in the first episode, and the instance registers again in it."""
        (begin, end), (last_begin, last_end) = self.episodes[0], max(self.episodes, key=max)
        first, second = begin + (end - begin) / 3, begin + (end - begin) * 2 / 3
        is_later = last_begin > end and self.draw.random() < 0.5
        until = (last_begin + last_end) / 2 if is_later else self.seconds - 10
        self.faults += [Fault(first, until, Effect.EVACUATE, instance.name),
                        Fault(second, second, Effect.MOVE, instance.name)]
        for begin, end in self.episodes:
            for moment in (self.draw.uniform(begin, end) for _ in range(2)):
                self.faults.append(Fault(moment, moment, Effect.SCHEDULE, "a rule"))

    def draw_turns(self) -> list[float]:
        """When a lever's order is given and ended: first in the calm, and then in each episode."""
        counts = [3, 4] if self.shape == "ailing" else [1, 1, 2]
        return sorted([self.draw.uniform(1, 3)] + [
            self.draw.uniform(*episode)
            for episode in self.episodes for _ in range(self.draw.choice(counts))])

    def add_family(self, family: str, begin: float, end: float) -> None:
        draw = self.draw
        zone = draw.choice(["a", "a", "b"])
        nodes, machines = within(zone, NODES), within(zone, MACHINES)
        if family in ("halves", "node alone", "zones"):
            side = self.draw_side(family)
            rest = [host for host in HOSTS if host not in side]
            self.cut(begin, end, f"{family}: {' '.join(side)} from the rest", both_ways(side, rest))
        elif family == "peers":
            # Machines reach both sides, so both take writes of one instance.
            side = [draw.choice(nodes)]
            rest = [node for node in NODES if node not in side]
            self.cut(begin, end, f"{side[0]} from its peers", both_ways(side, rest))
        elif family in ("links", "one way", "machine links"):
            if family == "machine links":
                pairs = draw.sample(list(itertools.product(nodes, machines)), len(machines))
            else:
                pairs = [draw_pair(draw, nodes)]
                pairs += [draw_pair(draw, NODES) for _ in range(draw.randint(0, 2))]
            sign = ">" if family == "one way" else "-"
            back = [] if family == "one way" else [(second, first) for first, second in pairs]
            names = " ".join(sorted({sign.join(pair) for pair in pairs}))
            self.cut(begin, end, f"{family}: {names}", frozenset(pairs + back))
        elif family == "machines":
            some = sorted(draw.sample(machines, draw.randint(1, len(machines))))
            self.cut(begin, end, f"{' '.join(some)} from all nodes", both_ways(some, NODES))
        elif family == "all machines":
            self.faults.append(
                Fault(begin, end, Effect.STRAND, "a", both_ways(within("a", MACHINES), NODES)))
        elif family == "lost zone":
            lost = within("b", NODES)
            self.power_off(within("b", MACHINES), begin, end)
            self.cut(begin, end, "zone b without power", both_ways(lost, HOSTS))
            self.faults += [Fault(begin, end, Effect.KILL, node) for node in lost]
        elif family == "full disk":
            for node in draw.sample(NODES, draw.randint(1, 3)):
                self.faults.append(Fault(begin, end + draw.uniform(0, 25), Effect.FULL_DISK, node))
        else:
            effect = Effect.PAUSE if family == "pause" else Effect.KILL
            for node in draw.sample(NODES, draw.choice([1, 1, 2])):
                self.faults.append(Fault(begin, end, effect, node))

    def draw_side(self, family: str) -> list[str]:
        if family == "node alone":
            return [self.draw.choice(NODES)]
        if family == "zones":
            return list(within("b", HOSTS))
        side: list[str] = []
        for group in (within(zone, hosts) for zone in ZONES for hosts in (NODES, MACHINES)):
            side += sorted(self.draw.sample(group, (len(group) + self.draw.randint(0, 1)) // 2))
        return side

    def add_failures(self) -> None:
        """These begin in a healthy network, where there is a deadline for leaving the lists."""
        draw, last = self.draw, self.seconds - LAST_CALM
        for kind in ("consul-http", draw.choice(["ttl", "lease-ttl", "consul-ttl"]), "tcp"):
            self.fail(self.take(kind), draw.uniform(2.5, 3.5), draw.uniform(FIRST_CALM + 5, last))
        # Too short for a removal.
        self.fail(self.take("http"), 9, 12)
        for _ in range(2):
            self.fail(self.take(), draw.uniform(last - 15, last), self.seconds)
            if drained := self.take():
                begin = draw.uniform(5, last - 8)
                self.faults.append(Fault(begin, begin + 8, Effect.DRAIN, drained.name))
        if self.shape != "outages":
            begin = 3 if self.shape == "providers" else draw.uniform(3, last - 15)
            machines = sorted({each.machine for each in self.instances} - set(RACK))
            self.power_off([draw.choice(machines)], begin, min(last, begin + draw.uniform(14, 35)))

    def take(self, kind: str = "") -> Instance | None:
        found = next((each for each in self.idle if kind in ("", each.kind.name)), None)
        if found:
            self.idle.remove(found)
        return found

    def fail(self, instance: Instance | None, begin: float, end: float) -> None:
        if instance is None:
            return
        state = self.draw.choice(instance.kind.failures)
        self.faults.append(Fault(begin, end, Effect.FAILURE, instance.name, state=state))
        if (instance.kind.client == "native" and state is not State.HANGING
                and instance.remove_after and end - begin > instance.remove_after - 2):
            self.faults.append(Fault(end + 2, end + 2, Effect.REGISTER, instance.name))

    def power_off(self, machines: Iterable[str], begin: float, end: float) -> None:
        self.faults += [Fault(begin, end, Effect.DEATH, each, both_ways([each], NODES))
                        for each in machines]

    def cut(self, begin: float, end: float, description: str, links: frozenset[Link]) -> None:
        self.faults.append(Fault(begin, end, Effect.CUT, description, links))
