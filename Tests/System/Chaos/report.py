"""Timelines and violations as text."""
import dataclasses
import itertools
from collections import Counter, defaultdict
from collections.abc import Iterator

from cast import HOSTS, NODES, Instance, ip_of
from history import Effect, Fault, History, Reading, Shares
from judge import Violation
from promises import Guarantee

Event = tuple[float, str]


def with_names(text: str) -> str:
    for host in HOSTS:
        text = text.replace(ip_of(host), host)
    return text


def describe(fault: Fault) -> str:
    what = fault.state.value if fault.effect is Effect.FAILURE else fault.effect.name.lower()
    return f"{fault.begin:6.1f} -{fault.end:6.1f}  {what.replace('_', ' ')} {fault.subject}"


def timeline(history: History) -> list[str]:
    # Machines that die together share a line.
    subjects: dict[Fault, list[str]] = defaultdict(list)
    for fault in history.faults:
        subjects[dataclasses.replace(fault, subject="", links=frozenset())].append(fault.subject)
    lines = [(fault.begin, describe(fault) + " ".join(names)) for fault, names in subjects.items()]
    lines += [(each.ordered, f"{each.ordered:6.1f} -{each.acknowledged:6.1f}  "
               f"{'give' if each.is_on else 'end'} {app} at {each.node or 'no node'}")
              for app, turns in history.turns.items() for each in turns]
    stalls: list[tuple[float, float]] = []
    for begin, end in sorted(history.stalls):
        if stalls and begin <= stalls[-1][1] + 1:
            begin, end = stalls[-1][0], max(end, stalls.pop()[1])
        stalls.append((begin, end))
    lines += [(begin, f"{begin:6.1f} -{end:6.1f}  the machine stalls") for begin, end in stalls]
    return [line for _, line in sorted(lines)]


def complaints(violations: list[Violation]) -> Iterator[str]:
    """One line for all nodes that make the same mistake."""
    alike: dict[str, list[Reading | Shares]] = defaultdict(list)
    for each in violations:
        alike[f"{each.guarantee.value}: {each.instance} {each.complaint}"] += each.readings
    for complaint, readings in alike.items():
        times = [each.end for each in readings]
        nodes = " ".join(sorted({each.node for each in readings}))
        protocols = " ".join(sorted({each.protocol for each in readings}))
        yield f"{min(times):6.1f} -{max(times):6.1f}  {complaint}: at {nodes}, by {protocols}"


def story(history: History, instance: Instance, told: list[Event]) -> list[str]:
    """What the client did, what each node listed, and what the nodes have `told` of it."""
    events = list(told)
    events += [(each.acknowledged, f"{each.node} acknowledges port {each.port}")
               for each in history.writes if each.instance == instance.name]
    beats = (each for each in history.beats if each.instance == instance.name)
    for (node, reply), group in itertools.groupby(beats, lambda beat: (beat.node, beat.reply)):
        run = list(group)
        events.append((run[0].begin, f"heartbeats to {node} until {run[-1].end:.1f}, "
                       f"reply: {reply.name.lower()}"))
    ports = range(instance.port, instance.port + 10)
    for node in NODES:
        before = [instance.port]
        for reading in history.readings:
            if reading.node == node and reading.protocol == "poll":
                listed = [port for port in ports if instance.address(port) in reading.addresses]
                if listed != before:
                    events.append((reading.end, f"{node} lists {listed[0] if listed else 'none'}"))
                before = listed
    return [f"{time:6.1f}  {with_names(text)}" for time, text in sorted(events)
            if time <= history.seconds]


def story_of_shares(history: History, app: str) -> list[str]:
    """Each change of the shares at a node. The timeline has the orders."""
    events: list[Event] = []
    for node in NODES:
        readings = (each for each in history.shares if (each.app, each.node) == (app, node))
        events += [(next(run).end, f"{node} shares {shares}")
                   for shares, run in itertools.groupby(readings, lambda each: each.by_zone)]
    return [f"{time:6.1f}  {text}" for time, text in sorted(events)]


def story_of_callers(history: History, app: str) -> list[str]:
    """Each change of the instances that a node gives to the callers of a target."""
    events: list[Event] = []
    for node in NODES:
        readings = (each for each in history.balances[app] if each.node == node)
        for addresses, run in itertools.groupby(readings, lambda each: each.addresses):
            machines = sorted(with_names(each.split(":")[0]) for each in addresses)
            events.append((next(run).end, f"{node} gives {' '.join(machines)}"))
    return [f"{time:6.1f}  {text}" for time, text in sorted(events)]


def summary(rounds: int, judgements: Counter[Guarantee], violations: int) -> str:
    counts = ", ".join(f"{each.value} {judgements[each]}" for each in Guarantee)
    return f"rounds {rounds}, violations {violations}; judgements: {counts}"
