"""Gives and ends the orders of `LEVERS`, and reads at every node where the requests go."""
import contextlib
import dataclasses
import itertools
import json
from collections import Counter
from functools import partial

from cast import LEVERS, NODES, Lever, connect
from harness import Client, Refused
from history import Shares, Turn
from operators import Operators
from readers import PATIENCE

# Seconds between two reads of a node.
PAUSE = 0.4


def shares_at(connection: Client, lever: Lever) -> dict[str, float]:
    balance = connection.read("balance", appid=lever.app, zone=lever.callers)
    weights: Counter[str] = Counter()
    for instance in balance["instances"]:
        weights[instance["version" if lever.is_by_version else "zone"]] += instance["weight"]
    return {zone: weight / balance["total_weight"] for zone, weight in weights.items()}


def register(node: str, lever: Lever, name: str, hostname: str, port: int = 80) -> None:
    """`name`: one of the lever's weights. An instance that never renews does not count for
    self-preservation."""
    zone, host = ("d", name) if lever.is_by_version else (name, hostname)
    connect(node, PATIENCE).write(
        "register", appid=lever.app, zone=zone, hostname=host, status=1, version=name,
        addrs=f"http://{host}.{zone}.invalid:{port}",
        metadata=json.dumps({"discovery.lease": "1h", "weight": str(lever.weights[name])}))


class Steering:
    def __init__(self, operators: Operators, turns: dict[str, list[float]]) -> None:
        self.operators, self.turns = operators, turns
        self.clock, self.history = operators.clock, operators.history

    def register(self) -> list[str]:
        for lever in LEVERS:
            for zone in lever.weights:
                register(NODES[0], lever, zone, lever.app)
        return []

    def play(self) -> None:
        for index, lever in enumerate(LEVERS):
            self.clock.spawn(partial(self.steer, lever, index))
        for node in NODES:
            self.clock.spawn(partial(self.read, node))

    def steer(self, lever: Lever, first: int) -> None:
        """Each order goes to another node than the one before, which may not have heard of it."""
        nodes = (NODES[step % len(NODES)] for step in itertools.count(first, 2))
        turns = self.history.turns.setdefault(lever.app, [])
        for moment, is_on in zip(self.turns[lever.app], itertools.cycle([True, False])):
            self.clock.sleep(moment - self.clock.now())
            turns.append(Turn(is_on, self.clock.now()))
            terms = lever.terms if is_on else {"revoke": "true"}
            route = "split/update" if is_on and lever.app == "rollback" else lever.route
            node = self.operators.give(route, {**lever.subject, **terms}, nodes)
            if node is None:
                return
            if is_on and lever.route == "warm-up" and not self.move(lever, node, 80 + len(turns)):
                return
            turns[-1] = dataclasses.replace(turns[-1], node=node, acknowledged=self.clock.now())
            if is_on and "zone" in lever.subject:
                # An evacuation also holds for an instance that comes later, at whatever node.
                with contextlib.suppress(OSError, Refused):
                    register(next(nodes), lever, lever.subject["zone"], f"later-{len(turns)}")

    def move(self, lever: Lever, node: str, port: int) -> bool:
        """Starts v2 at another port, at the node that has taken the rule."""
        while self.clock.sleep(0.1):
            with contextlib.suppress(OSError, Refused):
                register(node, lever, "v2", lever.app, port)
                # The node has stored the registration once it has stored a later rule.
                return self.operators.give(
                    lever.route, {**lever.subject, **lever.terms}, itertools.repeat(node)) == node
        return False

    def read(self, node: str) -> None:
        connection = connect(node, PATIENCE)
        for lever in itertools.cycle(LEVERS):
            if not self.clock.sleep(PAUSE):
                return
            begin = self.clock.now()
            with contextlib.suppress(OSError, Refused):
                shares = shares_at(connection, lever)
                self.history.shares.append(Shares(node, lever.app, begin, self.clock.now(), shares))

    def unsettled(self) -> list[str]:
        """The nodes that do not follow the last order. No stall excuses that."""
        left = []
        for lever in LEVERS:
            turns = self.history.turns.get(lever.app, [])
            if self.clock.has_started and (
                    len(turns) < len(self.turns[lever.app]) or not turns[-1].node):
                left.append(f"no node takes an order about {lever.app}")
            wanted = lever.on if turns and turns[-1].is_on else lever.off
            left += [f"{node} shares {lever.app} as {shares}, not as {wanted}" for node in NODES
                     if (shares := shares_at(connect(node, 1), lever)) != wanted]
        return left
