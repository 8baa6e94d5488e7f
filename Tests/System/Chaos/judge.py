"""Holds the readings of a history against the promises. It has no effects and reads no clock."""
import itertools
from collections import Counter
from dataclasses import dataclass, field

from cast import LEVERS, NODES, TARGETS
from history import History, Reading, Shares
from promises import Guarantee, Promises, served, steered
from spans import between
from truth import Cluster, Life


@dataclass(frozen=True)
class Violation:
    guarantee: Guarantee
    # Or the app of a lever or a target.
    instance: str
    node: str
    complaint: str
    readings: tuple[Reading | Shares, ...]


@dataclass
class Verdict:
    # One judgement is one reading, held against one demand about one instance.
    judgements: Counter[Guarantee] = field(default_factory=Counter)
    violations: list[Violation] = field(default_factory=list)


def judge_shares(cluster: Cluster, verdict: Verdict) -> None:
    for lever, node in itertools.product(LEVERS, NODES):
        readings = [each for each in cluster.history.shares
                    if (each.app, each.node) == (lever.app, node)]
        for is_on, when in steered(cluster, lever, node):
            judged = [each for each in readings if when.covers(between(each.begin, each.end))]
            verdict.judgements[Guarantee.ORDERS] += len(judged)
            wanted = lever.on if is_on else lever.off
            if wrong := tuple(each for each in judged if each.by_zone != wanted):
                complaint = f"does not follow {'its order' if is_on else 'the end of its order'}"
                verdict.violations.append(
                    Violation(Guarantee.ORDERS, lever.app, node, complaint, wrong))


def judge_targets(cluster: Cluster, verdict: Verdict) -> None:
    for target, node in itertools.product(TARGETS, NODES):
        readings = [each for each in cluster.history.balances.get(target.app, [])
                    if each.node == node]
        for when, machines, complaint in served(cluster, target, node):
            judged = [each for each in readings if when.covers(between(each.begin, each.end))]
            verdict.judgements[Guarantee.DEAD] += len(judged)
            wanted = target.addresses(machines)
            if wrong := tuple(each for each in judged if each.addresses != wanted):
                verdict.violations.append(
                    Violation(Guarantee.DEAD, target.app, node, complaint, wrong))


def judge(history: History) -> Verdict:
    verdict, cluster = Verdict(), Cluster(history)
    readings, records = (
        {node: [(each, between(each.begin, each.end)) for each in source if each.node == node]
         for node in NODES}
        for source in (history.readings, history.records))
    for instance in history.instances:
        promises, zone = Promises(Life(instance, cluster)), instance.zone
        for node in NODES:
            for demand in promises.demands(node):
                if not demand.when:
                    continue
                source = records if demand.is_of_records else readings
                judged = [reading for reading, moments in source[node]
                          if zone in reading.zones and demand.when.covers(moments)]
                verdict.judgements[demand.guarantee] += len(judged)
                wrong = tuple(each for each in judged
                              if each.addresses.isdisjoint(demand.addresses) == demand.wanted)
                if wrong:
                    verdict.violations.append(
                        Violation(demand.guarantee, instance.name, node, demand.complaint, wrong))
    judge_shares(cluster, verdict)
    judge_targets(cluster, verdict)
    verdict.violations.sort(key=lambda violation: violation.readings[0].end)
    return verdict
