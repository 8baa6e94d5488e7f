"""Plays a plan with real processes. After each episode, it waits until the nodes have caught up."""
import itertools
import signal
from functools import partial

from harness import Clock

from . import demands, judge
from .calls import PATIENCE, Failover
from .consumers import APP, EMPTY, HOLD, Consumer, Feed
from .demands import is_delivered, is_served
from .plan import BEHIND, DIRECT, MACHINES, NODES, TTL, Faults, Step
from .providers import Provider
from .readings import Readings
from .site import FORWARD

# In seconds. The slack is for debug builds on two busy cores.
SLACK = 3
DELIVERY = 2 + SLACK
# Nodes agree within 4 s after one of them has returned.
AGREEMENT = 4 + SLACK
# An empty list can take two long polls.
NEWS = DELIVERY + 2 * HOLD
# For what is not judged, such as the start of a process.
SET_UP = 60
# Longer than TCP waits between two retransmissions after the longest cut.
LAST_CALM = 8


class Stage:
    def __init__(self, plan, site):
        self.plan, self.site, self.clock, self.feed = plan, site, Clock(), Feed()
        self.readings = Readings(self.clock)
        addresses = {BEHIND: [FORWARD], DIRECT: site.addresses}
        self.providers = {
            machine: {role: Provider(role, machine, Failover(addresses[machine]), site.network,
                                     self.clock) for role in plan.roles}
            for machine in MACHINES}
        self.consumers = {
            machine: [Consumer(kind, machine, Failover(addresses[machine]), site.network,
                               self.clock, self.feed) for kind in Consumer.KINDS]
            for machine in MACHINES}
        self.behind = list(self.providers[BEHIND].values())
        self.demands, self.violations, self.timeline = [], [], []
        # From when to when no path to a node lasted.
        self.outages = []
        # From when to when `forward` did not run, and when it was killed.
        self.restarts, self.kills = [], []
        # Since when all nodes have had each generation of the feed.
        self.spread = {}
        # The seconds from each return of a node until the writes were there.
        self.deliveries = []

    def note(self, text):
        self.timeline.append((self.clock.now(), text))

    def wait(self, obstacles, seconds):
        """What is still in the way after that time."""
        deadline = self.clock.now() + seconds
        while True:
            self.site.require_running()
            if self.clock.errors:
                raise RuntimeError(self.clock.errors[0])
            is_late = self.clock.now() > deadline
            if not (left := obstacles()) or is_late:
                return left
            self.clock.sleep(0.05)

    def require(self, obstacles):
        if left := self.wait(obstacles, SET_UP):
            raise RuntimeError(f"after {SET_UP} s: {'; '.join(left)}")

    def expect(self, complaint, obstacles, seconds):
        self.violations += [(self.clock.now(), f"{complaint} after {seconds} s: {each}")
                            for each in self.wait(obstacles, seconds)]

    def play(self):
        self.set_up()
        self.rest(self.plan.episodes[0].calm)
        for episode in self.plan.episodes:
            self.play_episode(episode)
            self.rest(LAST_CALM if episode is self.plan.episodes[-1] else episode.calm)
        self.expect("out of traffic", self.wrong(is_served), 30)

    def set_up(self):
        self.clock.start()
        self.site.start()
        for node in NODES:
            self.clock.spawn(partial(self.readings.follow, node))
        self.require(partial(self.readings.silent_nodes, 0))
        self.require(self.site.closed_paths)
        self.start_forward()
        self.advance_feed()
        for machine in MACHINES:
            for program in (*self.providers[machine].values(), *self.consumers[machine]):
                self.clock.spawn(program.run)
        for role in self.plan.first_running:
            self.order(role, Step.START)
        self.require(self.unacknowledged)
        self.require(self.wrong(is_served))
        self.require(lambda: [f"{each.kind} has no list" for each in self.consumers[BEHIND]
                              if each.port is None])

    def play_episode(self, episode):
        self.note(f"-- {episode.name}")
        self.apply(episode.faults)
        begin = self.clock.now()
        actions = {"faults": self.apply, "provider": self.order, "forward": self.restart_forward,
                   "feed": self.advance_feed}
        for event in episode.events:
            self.clock.sleep(begin + event.second - self.clock.now())
            actions[event.subject](*event.details)
        self.clock.sleep(begin + episode.seconds - self.clock.now())
        self.expect("not acknowledged", self.unacknowledged, 2 * PATIENCE)
        if episode.is_outage:
            self.outlast_reports(begin)
        end = self.clock.now()
        if episode.is_outage or episode.flaps:
            self.outages.append((begin, end))
            self.apply(episode.remainder)
            self.require(self.site.closed_paths)
            self.note("a node has returned")
            self.deliveries.append(self.await_delivery())
        else:
            self.await_delivery()
        self.apply(Faults())
        self.require(partial(self.readings.silent_nodes, self.clock.now()))
        self.expect("the nodes differ", self.wrong(is_delivered), AGREEMENT)
        if episode.is_outage:
            for provider in self.behind:
                self.demands += demands.of_outage(provider, begin, end, self.clock.now())

    def outlast_reports(self, begin):
        """A TTL report is delivered while its TTL lasts, even if its provider has crashed."""
        for provider in self.behind:
            acts = [act for act in provider.acts if act.begin > begin]
            if provider.role.kind == "consul-ttl" and acts[1:] and acts[-1].step is Step.CRASH:
                self.clock.sleep(acts[-1].begin + TTL + 0.2 - self.clock.now())

    def await_delivery(self):
        begin = self.clock.now()
        self.expect("not delivered", self.wrong(is_delivered, nodes=1), DELIVERY)
        return self.clock.now() - begin

    def rest(self, seconds):
        begin = self.clock.now()
        self.await_news()
        self.advance_feed()
        changed = self.clock.now()
        self.await_news()
        self.clock.sleep(changed + seconds - self.clock.now())
        for provider in self.behind:
            self.demands += demands.of_calm(provider, begin, self.clock.now(), DELIVERY)

    def apply(self, faults):
        if faults != self.site.faults:
            self.site.apply(faults)
            self.note(str(faults))

    def order(self, role, step):
        self.note(f"{role.name}: {step.value}")
        for machine in MACHINES:
            self.providers[machine][role].steps.put(step)

    def advance_feed(self):
        self.feed.advance()
        self.require(partial(self.nodes_without_feed, self.clock.now()))
        self.spread[self.feed.generation] = self.clock.now()
        self.note(f"the feed has generation {self.feed.generation}")

    def start_forward(self):
        self.site.start_forward()
        self.require(self.site.closed_forward)

    def restart_forward(self, is_kill):
        begin = self.clock.now()
        self.note(f"forward is {'killed' if is_kill else 'stopped'}")
        self.site.end("forward", signal.SIGKILL if is_kill else signal.SIGTERM)
        if is_kill:
            self.kills.append(self.clock.now())
        self.start_forward()
        self.restarts.append((begin, self.clock.now()))
        self.note("forward listens")

    def unacknowledged(self):
        return [f"{each.name}: {each.failure}" for each in self.behind if each.is_busy]

    def wrong(self, is_right, **options):
        """Counts only the readings from now on."""
        return partial(self.readings.wrong, self.behind, is_right, self.clock.now(), **options)

    def nodes_without_feed(self, since):
        ports = [record.port if record else EMPTY
                 for record in self.readings.held(APP, since).values()]
        return [] if ports == [self.feed.port] * len(NODES) else [f"the feed has the ports {ports}"]

    def await_news(self):
        """A node that has just started may withhold an empty list, from both twins."""
        port = self.feed.port

        def outdated():
            is_early = self.clock.now() < self.spread[self.feed.generation] + 1
            return [f"{behind.kind} has port {behind.port}, and its twin {direct.port}"
                    for behind, direct in zip(*self.consumers.values())
                    if behind.port != port and (is_early or direct.port == port)
                    and behind.can_get(port, self.site.last_node_start)]

        self.expect("an old list", outdated, NEWS)

    def verdict(self):
        """The violations with their times."""
        self.clock.ended.set()
        by_node = [list(each) for each in self.readings.by_node.values()]
        found = self.violations + list(judge.broken_demands(self.demands, sum(by_node, [])))
        # A lone proxy can give either twin's write to a node that hangs, until the client gives up.
        lag = DELIVERY + PATIENCE * (self.plan.layout == "proxy")
        for role, each in itertools.product(self.plan.roles, by_node):
            twins = (self.providers[machine][role] for machine in MACHINES)
            found += judge.worse_provider(*twins, each, self.outages, lag)
        for behind, direct in zip(*self.consumers.values()):
            found += judge.missed_lists(behind, direct, self.restarts)
            found += judge.older_lists(behind, self.spread, self.kills)
        return sorted(found)
