"""Plays a plan with real processes, and records its history."""
import contextlib
import dataclasses
import itertools
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

import ads
import mirror
import successor
from agent import Agent, occasion
from callers import Callers
from cast import (
    APP, HOSTS, MACHINES, MUTED_CROWD, NODES, TARGETS, ZONES, State, connect, ip_of, within)
from harness import DISCOVERY, Clock, Refused, command
from history import DEFECTS, EDGE, Effect, Fault, History, Link
from machines import Machines
from neighbours import Neighbours
from network import Network
from operators import Operators
from plan import FIRST_CALM, Plan
from pods import Pods
from problems import Problems
from processes import Member
from providers import Clients, Provider
from readers import PROTOCOLS, Reader
from rivals import Rivals
from steering import Steering
from stores import Stores

# For the set-up, and for the last lists. Only a very busy machine needs more than a few.
PATIENCE_SECONDS = 60
# A stuttering node runs in the last second of each period.
STUTTER_PERIOD = 5


class Stage:
    """It changes the namespaces of its process, so each needs a process of its own."""

    def __init__(self, plan: Plan, folder: Path) -> None:
        self.plan, self.clock, self.network = plan, Clock(), Network(folder)
        command("mount", "-t", "tmpfs", "-o", "size=256m", "chaos", str(folder))
        # libfaketime leaves files there when its process is killed.
        command("mount", "-t", "tmpfs", "chaos", "/dev/shm")
        if plan.link:
            self.network.slow_down(plan.link)
        self.history = History(plan.instances, plan.seconds)
        self.readers = [Reader(node, self.clock, self.history) for node in NODES]
        self.streams = [ads.StreamReader(each) for each in self.readers if ads.is_available()]
        self.operators = Operators(self.network, self.clock, self.history)
        self.steering = Steering(self.operators, plan.turns)
        self.callers = Callers(self.operators)
        self.problems = Problems(self.clock)
        self.rivals = Rivals(plan, self.network, self.clock)
        self.nodes: dict[str, Member] = {}
        self.providers: dict[str, Provider] = {}
        self.agent: Agent | None = None
        self.mirror: mirror.Mirror | None = None
        self.machines = Machines(self.network, next(
            each for each in NODES if each not in plan.released))
        self.links: frozenset[Link] = frozenset()
        # The faults in effect, and when each really began.
        self.active: dict[Fault, float] = {}
        self.wall_zero = time.time()
        # What the set-up has found wrong, without a reason to stop the round.
        self.errors: list[str] = []

    def set_up(self, clients: Clients, released_program: str) -> None:
        for name in NODES:
            program = released_program if name in self.plan.released else DISCOVERY
            self.nodes[name] = Member(name, self.network, program, has_own_clock=any(
                (each.effect, each.subject) == (Effect.WRONG_CLOCK, name)
                for each in self.plan.faults))
        self.stores = Stores(self.plan, self.nodes, self.network, self.clock, self.wait_for)
        self.stores.play()
        self.errors += self.stores.errors
        for machine in set(HOSTS) - set(NODES):
            self.network.drop_abandoned_requests(machine)
        self.meet_neighbours()
        self.pods = Pods(self.network, self.clock)
        self.wait_for(self.pods.unsettled)
        # The guarantees are for nodes that have refilled.
        time.sleep(max(0, self.stores.refill_end - time.monotonic()))
        self.wait_for(self.register_crowd)
        self.wait_for(self.steering.register)
        muted = MUTED_CROWD if self.plan.shape == "outages" else ()
        targeted = (instance for target in TARGETS for instance in target.instances)
        for instance in itertools.chain(self.plan.instances, targeted, muted):
            self.providers[instance.name] = Provider(instance, self.network, self.clock)
            self.providers[instance.name].start(clients, self.history)
        self.wait_for(self.unlisted)
        self.wait_for(self.steering.unsettled)
        self.callers.give_rules()
        self.wait_for(partial(self.callers.unsettled, set()))
        if found := occasion(self.plan):
            self.agent = Agent(self.network, self.clock, *found)
            self.wait_for(self.agent.set_up)
        self.wait_for(successor.set_up)
        self.wait_for(self.rivals.set_up)
        self.wait_for(partial(mirror.register_beside, self.operators))
        self.mirror = mirror.Mirror(self.network, self.clock)
        self.wait_for(self.mirror.unsettled)

    def meet_neighbours(self) -> None:
        neighbours = Neighbours(self.network)
        self.wait_for(neighbours.set_up)
        neighbours.crash()
        self.wait_for(neighbours.unreplaced)
        self.wait_for(neighbours.unevicted)
        self.wait_for(neighbours.churn)
        neighbours.clean_up()
        self.machines.retire()
        self.wait_for(self.machines.heir_kept_out)
        self.machines.clean_up()

    def register_crowd(self) -> list[str]:
        for zone, number in itertools.product(ZONES, range(self.plan.crowd)):
            connection = self.readers[NODES.index(within(zone, NODES)[0])].connection
            key = {"appid": "crowd", "zone": zone, "hostname": f"crowd-{number}"}
            connection.write(
                "register", **key, status=1, addrs=f"http://{zone}{number}.invalid:80",
                metadata='{"discovery.lease": "1h"}')
            # An instance counts for self-preservation once it has renewed.
            connection.write("renew", **key)
        return []

    def unlisted(self) -> list[str]:
        everywhere = set.intersection(*(set(reader.fetch()) for reader in self.readers))
        return [f"{name} is not listed {each.refusal}" for name, each in self.providers.items()
                if each.orders or each.state is State.HEALTHY and each.instance.app == APP
                and each.instance.address(each.port) not in everywhere]

    def wait_for(self, obstacles: Callable[[], list[str]]) -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            self.require_running()
            try:
                left = obstacles()
            except (OSError, Refused) as error:
                left = [str(error)]
            if not left:
                return
            if time.monotonic() > deadline:
                raise RuntimeError(f"after {PATIENCE_SECONDS} s: {'; '.join(left)}")
            time.sleep(0.2)

    def require_running(self) -> None:
        for node in self.nodes.values():
            node.require_alive()
        if self.clock.errors:
            raise RuntimeError(self.clock.errors[0])

    def play(self) -> None:
        clock, plan = self.clock, self.plan
        clock.start()
        self.wall_zero = time.time()
        clock.spawn(partial(clock.watch, self.history.stalls))
        for reader in self.readers:
            clock.spawn(reader.follow)
            clock.spawn(reader.read_in_turn)
            clock.spawn(partial(reader.read_records, FIRST_CALM))
        for stream in self.streams:
            clock.spawn(stream.follow)
        self.steering.play()
        self.callers.play()
        self.pods.play()
        self.problems.play()
        if self.agent:
            clock.spawn(self.agent.play)
        clock.spawn(partial(successor.play, clock))
        self.rivals.play()
        if self.mirror:
            self.mirror.play()
        moments = {moment for fault in plan.faults for moment in (fault.begin, fault.end)}
        for moment in sorted(each for each in moments | plan.moments if each < plan.seconds):
            clock.sleep(moment - clock.now())
            self.step(moment)
            if moment in plan.moments:
                self.pods.step()
                if self.mirror:
                    self.mirror.step()
        clock.sleep(plan.seconds - clock.now())
        self.wait_for(self.unread)
        self.wait_for(self.stores.unsettled)
        self.wait_for(self.operators.disobedient)
        self.wait_for(self.steering.unsettled)
        self.wait_for(partial(
            self.callers.unsettled, {each for each in MACHINES if self.has(Effect.DEATH, each)}))
        self.wait_for(self.pods.unsettled)
        self.wait_for(successor.misjudged)
        self.wait_for(self.machines.mover_left_behind)
        self.wait_for(self.rivals.unsettled)
        if self.mirror:
            self.wait_for(self.mirror.unsettled)
            self.wait_for(self.mirror.deregister_beside)
            self.wait_for(self.mirror.unsettled)
        if self.agent:
            self.wait_for(self.agent.unsettled)
        is_full = any(self.has(Effect.FULL_DISK, each) for each in NODES)
        self.wait_for(partial(self.problems.remaining, ["store_failing"] if is_full else []))

    def step(self, moment: float) -> None:
        self.require_running()
        begin = self.clock.now()
        for fault in self.plan.faults:
            if fault.begin == moment:
                self.active[fault] = begin
                self.order(fault)
        ended = {fault: self.active.pop(fault) for fault in list(self.active)
                 if fault.end == moment}
        for fault in ended:
            if fault.effect in (Effect.DEREGISTER, Effect.HOLD):
                self.providers[fault.subject].order(fault.effect, begins=False)
            elif fault.effect is Effect.EVACUATE:
                self.evacuate(fault, begins=False)
            elif fault.effect is Effect.PACKET_LOSS:
                self.network.lose_packets(None)
        failures = {each.subject: each.state for each in self.active
                    if each.effect is Effect.FAILURE}
        # A provider that hangs has an open port, and sends no heartbeat.
        failures |= {each.subject: State.HANGING for each in self.active
                     if each.effect is Effect.SQUAT}
        for name, provider in self.providers.items():
            provider.set(failures.get(name, provider.instance.born),
                         self.has(Effect.DEATH, provider.instance.machine))
        provided = self.clock.now()
        links = frozenset(link for fault in self.active for link in fault.links)
        if links != self.links:
            self.network.cut(links)
            self.links = links
        for name, node in self.nodes.items():
            halts = self.has(Effect.STUTTER, name) and (moment + 1) % STUTTER_PERIOD >= 1
            node.set_clock(ahead=self.has(Effect.WRONG_CLOCK, name))
            if self.has(Effect.LOST_STORE, name):
                node.lose_store()
            node.set(killed=self.has(Effect.KILL, name),
                     paused=halts or self.has(Effect.PAUSE, name),
                     full=self.has(Effect.FULL_DISK, name))
        end = self.clock.now()
        # A slow step only widens what is recorded of a cut, but blurs a failure or a death.
        is_death = any(each.effect is Effect.DEATH and moment in (each.begin, each.end)
                       for each in self.plan.faults)
        if (end if is_death else provided) - begin > EDGE:
            self.history.stalls.append((begin, end))
        for fault, began in ended.items():
            self.record(fault, began, provided if fault.effect is Effect.FAILURE else end)

    def has(self, effect: Effect, subject: str) -> bool:
        return any(each.effect is effect and each.subject == subject for each in self.active)

    def record(self, fault: Fault, begin: float, end: float) -> None:
        self.history.faults.append(dataclasses.replace(fault, begin=begin, end=end))

    def order(self, fault: Fault) -> None:
        if fault.effect in (Effect.MOVE, Effect.RESTART):
            self.providers[fault.subject].move(closing=fault.effect is Effect.RESTART)
        elif fault.effect in (Effect.REGISTER, Effect.INHERIT, Effect.DEREGISTER, Effect.HOLD):
            self.providers[fault.subject].order(fault.effect)
        elif fault.effect is Effect.EVACUATE:
            self.evacuate(fault, begins=True)
        elif fault.effect is Effect.PACKET_LOSS:
            self.network.lose_packets(fault.subject)
        elif fault.effect is Effect.SCHEDULE:
            self.clock.spawn(self.operators.schedule)
        elif fault.effect in (Effect.EDIT, Effect.UPDATE):
            instance = self.providers[fault.subject].instance
            self.clock.spawn(partial(self.operators.edit, instance, fault))
        elif fault.effect is Effect.DRAIN:
            awake = [name for name in NODES if not any(
                self.has(effect, name) for effect in (Effect.KILL, Effect.PAUSE, *DEFECTS))]
            self.clock.spawn(partial(self.drain, fault, awake[int(fault.begin) % len(awake)]))

    def evacuate(self, fault: Fault, begins: bool) -> None:
        instance = self.providers[fault.subject].instance
        self.clock.spawn(partial(self.operators.evacuate, instance, begins))

    def drain(self, fault: Fault, node: str) -> None:
        """An operator on the node's own machine needs no token."""
        instance = self.providers[fault.subject].instance
        seconds = int(fault.end - fault.begin) - 1
        with self.network.on(node), contextlib.suppress(OSError):
            try:
                connect(node, 5, over_loopback=True).write(
                    "drain", zone=instance.zone, hostname=self.hostname(fault.subject),
                    seconds=seconds, reason="chaos")
            except Refused as error:
                raise RuntimeError(f"a drain is refused: {error}") from error

    def hostname(self, name: str) -> str:
        instance = self.providers[name].instance
        return f"{name}@{ip_of(instance.machine)}" if instance.kind.client == "consul" else name

    def finish(self) -> History:
        """Ends the threads, and returns what they had recorded by then."""
        self.clock.ended.set()
        history, end = self.history, self.clock.now()
        for fault, began in self.active.items():
            self.record(fault, began, end + 1)
        stalls = history.stalls + [
            (begin, stop) for reader in self.readers for begin, stop in reader.slow
            # A node that starts lets its callers wait until it has joined.
            if not any(each.begin < stop and begin < each.end + 2 * (each.effect is Effect.KILL)
                       for each in history.faults_of(
                           reader.node, Effect.PAUSE, Effect.KILL, Effect.STUTTER))]
        return History(
            history.instances, end, sorted(history.faults, key=lambda fault: fault.begin),
            list(history.writes), list(history.beats), list(history.readings), sorted(stalls),
            list(history.orders), {app: list(turns) for app, turns in history.turns.items()},
            list(history.shares), {app: list(each) for app, each in history.balances.items()},
            list(history.edits), list(history.records), bool(self.plan.released))

    def unread(self) -> list[str]:
        """A node that has stopped answering gives no wrong list, so the judges would miss it."""
        recent = {(each.node, each.protocol) for each in self.history.readings
                  if each.end > self.plan.seconds - 5}
        protocols = (*PROTOCOLS, ads.PROTOCOL) if self.streams else PROTOCOLS
        return [f"{reader.node} gives no list by {protocol}: {reader.errors.get(protocol)}"
                for reader in self.readers for protocol in protocols
                if (reader.node, protocol) not in recent]

    def events(self, name: str) -> list[tuple[float, str]]:
        """What the nodes say has happened to an instance."""
        try:
            story = connect(NODES[0], 5).read("why", hostname=self.hostname(name))
        except (OSError, Refused):
            return []
        return [(each["time"] / 1e9 - self.wall_zero,
                 f"why: {each['kind']} at {each['node']} {each['text']}")
                for each in story["events"]]
