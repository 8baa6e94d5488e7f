"""The history that follows from a seed: episodes of faults, and what programs do in them."""
import enum
import itertools
import random
from dataclasses import dataclass

from harness import SUBNET

NODES = ("a1", "a2", "a3")
BEHIND, DIRECT, PROXY = "am1", "am2", "am3"
MACHINES = (BEHIND, DIRECT)
HOSTS = (*NODES, *MACHINES, PROXY)
# The addresses that `forward` and the direct programs are given. With the proxy alone, a firewall
# keeps both machines from the nodes.
LAYOUTS = {"nodes": NODES, "proxy": (PROXY,), "mixed": (PROXY, "a2", "a3")}

KINDS = ("native", "eureka", "consul-ttl", "consul-tcp")
# In seconds. A real client's 30 s leave most outages without a heartbeat.
HEARTBEATS = (1, 30, 30)
TTL = 4
# Longer than the 2 s in which a node stores a lease, so that the next kill loses no write.
LEAST_CALM = 3


def ip_of(host):
    return f"{SUBNET}.{10 + HOSTS.index(host)}"


class Step(enum.Enum):
    START = "start"
    START_ELSEWHERE = "start on a new port"
    STOP = "stop"
    CRASH = "crash"


STARTS = (Step.START, Step.START_ELSEWHERE)
# What a provider can do in one episode, by whether it runs at the beginning.
MOVES = {
    True: [
        (Step.STOP,), (Step.STOP,), (Step.CRASH,),
        (Step.STOP, Step.START), (Step.STOP, Step.START_ELSEWHERE),
        (Step.CRASH, Step.START), (Step.CRASH, Step.START_ELSEWHERE),
        (Step.STOP, Step.START_ELSEWHERE, Step.STOP)],
    False: [
        (Step.START,), (Step.START_ELSEWHERE,),
        (Step.START_ELSEWHERE, Step.CRASH), (Step.START_ELSEWHERE, Step.STOP)]}


@dataclass(frozen=True)
class Role:
    """A provider, which has a twin on each machine."""

    name: str
    kind: str
    heartbeat: int
    first_port: int
    # Otherwise it listens only at the address that it registers.
    listens_everywhere: bool


@dataclass(frozen=True)
class Faults:
    # The hosts that are cut off from both machines.
    cut: frozenset = frozenset()
    # The nodes that are cut off from the proxy.
    unrouted: frozenset = frozenset()
    killed: frozenset = frozenset()
    frozen: frozenset = frozenset()
    # What the proxy responds to every request with.
    status: int = 0

    def without(self, host):
        rest = (each - {host} for each in (self.cut, self.unrouted, self.killed, self.frozen))
        return Faults(*rest, 0 if host == PROXY else self.status)

    def is_outage(self, layout):
        """Whether no path leads to a node, not even to one that `forward` has learnt."""
        running = set(NODES) - self.killed - self.frozen
        has_proxy = PROXY in LAYOUTS[layout] and PROXY not in self.cut and not self.status
        directly = layout != "proxy" and running - self.cut
        return not (directly or has_proxy and running - self.unrouted)

    def __str__(self):
        parts = [f"{name} {' '.join(sorted(hosts))}"
                 for name, hosts in vars(self).items() if name != "status" and hosts]
        if self.status:
            parts.append(f"the proxy gives {self.status}")
        return ", ".join(parts) or "no fault"


@dataclass(frozen=True)
class Event:
    """At a second of its episode."""

    second: float
    # "faults", "provider", "forward" or "feed".
    subject: str
    details: tuple = ()


@dataclass(frozen=True)
class Episode:
    name: str
    faults: Faults
    events: list
    seconds: float
    # What is left of the faults until the first node has all writes.
    remainder: Faults
    # Whether no node can be reached from the beginning to the end.
    is_outage: bool
    flaps: bool
    calm: float


class Plan:
    """Each kind of episode occurs once in each round."""

    def __init__(self, seed, rounds):
        self.random = random.Random(seed)
        self.layout = list(LAYOUTS)[seed % len(LAYOUTS)]
        self.addresses = LAYOUTS[self.layout]
        self.roles = [
            Role(f"{kind}-{number}", kind, 1 if kind == "consul-ttl" else heartbeat,
                 10000 + 1000 * index, self.random.random() < 0.5)
            for index, (kind, (number, heartbeat))
            in enumerate(itertools.product(KINDS, enumerate(HEARTBEATS)))]
        self.first_running = self.random.sample(self.roles, 2 * len(self.roles) // 3)
        self.running = set(self.first_running)
        self.episodes = []
        for _ in range(rounds):
            kinds = self.kinds_of_faults()
            for name in self.random.sample(list(kinds), len(kinds)):
                self.episodes.append(self.episode(name, kinds[name]))

    def kinds_of_faults(self):
        choose, nodes = self.random.choice, frozenset(NODES)
        everything = Faults(cut=nodes | {PROXY})
        # Clients begin with the first address, so a fault there is surely met.
        first, node = frozenset(self.addresses[:1]), frozenset([choose(NODES)])
        kinds = {
            "all links cut": everything,
            "flapping": everything,
            "one link cut": Faults(unrouted=node) if self.layout == "proxy" else Faults(cut=first),
            "one node down": choose([Faults(killed=node), Faults(frozen=node)]),
            "all nodes killed": Faults(killed=nodes),
            "all nodes frozen": Faults(frozen=nodes)}
        if self.layout == "proxy":
            kinds |= {f"status {status}": Faults(status=status) for status in (404, 500)}
        elif self.layout == "mixed":
            kinds["a failing proxy"] = Faults(status=choose([404, 500]))
            kinds["only a failing proxy"] = Faults(cut=nodes, status=choose([404, 500]))
        else:
            kinds["one link left"] = Faults(cut=nodes - node)
            kinds["each node down in its way"] = Faults(**{
                fault: frozenset([host]) for fault, host
                in zip(("cut", "killed", "frozen"), self.random.sample(NODES, len(NODES)))})
        return kinds

    def episode(self, name, faults):
        uniform, choose, flaps = self.random.uniform, self.random.choice, name == "flapping"
        is_outage = faults.is_outage(self.layout) and not flaps
        seconds = uniform(5, 8) if is_outage or flaps else uniform(3, 5)
        events = self.provider_events(seconds)
        if self.random.random() < 0.5:
            is_kill = self.random.random() < 0.6
            events.append(Event(uniform(0, choose([2, seconds])), "forward", (is_kill,)))
        # A node that is away would later serve an older list to both twins.
        if not faults.killed and not faults.frozen and self.random.random() < 0.5:
            events.append(Event(uniform(0, seconds), "feed"))
        if flaps:
            events += self.flapping(faults, seconds)
        remainders = [each for each in map(faults.without, (*NODES, PROXY))
                      if self.has_given_path(each)]
        remainder = choose(remainders) if is_outage else Faults()
        return Episode(name, faults, sorted(events, key=lambda event: event.second), seconds,
                       remainder, is_outage, flaps, uniform(LEAST_CALM, LEAST_CALM + 1))

    def has_given_path(self, faults):
        """Whether the direct programs, which learn no nodes, can reach a node."""
        if not faults.is_outage("proxy") and PROXY in self.addresses:
            return True
        return bool(set(self.addresses) & set(NODES) - faults.cut - faults.killed - faults.frozen)

    def provider_events(self, seconds):
        events = []
        for role in self.random.sample(self.roles, 2 * len(self.roles) // 3):
            steps = self.random.choice(MOVES[role in self.running])
            # Half of the moves fall into the time in which `forward` has not noticed the fault.
            latest = self.random.choice([1, seconds - 1])
            moments = sorted(self.random.uniform(0, latest) for _ in steps)
            events += [Event(moment, "provider", (role, step))
                       for moment, step in zip(moments, steps)]
            if steps[-1] in STARTS:
                self.running.add(role)
            else:
                self.running.discard(role)
        return events

    def flapping(self, faults, seconds):
        events, second = [], 0
        for each in itertools.cycle([Faults(), faults]):
            second += self.random.uniform(0.2, 2.5 if each == Faults() else 0.8)
            if second >= seconds:
                return events
            events.append(Event(second, "faults", (each,)))
