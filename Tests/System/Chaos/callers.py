"""Gives the apps of `TARGETS` their traffic rules, and reads which instances their callers get."""
import contextlib
import itertools
from functools import partial

from cast import NODES, TARGETS, Target, connect
from harness import Client, Refused
from history import Reading
from operators import Operators
from readers import PATIENCE

# Seconds between two reads of a node.
PAUSE = 0.12


def balanced(connection: Client, target: Target) -> frozenset[str]:
    balance = connection.read("balance", appid=target.app, zone=target.callers)
    return frozenset(each["addrs"][0].removeprefix("http://")
                     for each in balance["instances"] if each["weight"])


class Callers:
    def __init__(self, operators: Operators) -> None:
        self.operators, self.clock, self.history = operators, operators.clock, operators.history

    def give_rules(self) -> None:
        for target in TARGETS:
            if target.route:
                self.operators.give(target.route, target.rule, itertools.cycle(NODES))

    def play(self) -> None:
        for node in NODES:
            self.clock.spawn(partial(self.read, node))

    def read(self, node: str) -> None:
        connection = connect(node, PATIENCE)
        for target in itertools.cycle(TARGETS):
            if not self.clock.sleep(PAUSE):
                return
            begin = self.clock.now()
            with contextlib.suppress(OSError, Refused):
                addresses = balanced(connection, target)
                self.history.balances.setdefault(target.app, []).append(
                    Reading(node, "balance", begin, self.clock.now(), (), addresses))

    def unsettled(self, dead: set[str]) -> list[str]:
        """The nodes that do not follow the rule of an app which has none of the `dead` machines."""
        return [f"{node} gives the callers of {target.app} {sorted(addresses)}"
                for target in TARGETS if dead.isdisjoint(target.machines) for node in NODES
                if (addresses := balanced(connect(node, 1), target)) != target.usual]
