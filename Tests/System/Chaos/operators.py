"""Operators who set traffic rules and edit instances, each at the next node that takes it."""
import contextlib
import itertools
import json
import threading
import urllib.parse
from collections.abc import Iterator, Mapping
from typing import Any

from cast import NODES, Instance, connect, ip_of
from clients import Native
from harness import ENV, Clock, Refused
from history import Beat, Effect, Fault, History, Order, Reply
from network import Network

# No reader follows this app, so its schedule changes no list that is judged.
SCHEDULED_APP = "scheduled"


class Operators:
    def __init__(self, network: Network, clock: Clock, history: History) -> None:
        self.network, self.clock, self.history = network, clock, history
        # One order at a time, so that "the last" means something.
        self.lock = threading.Lock()
        self.nodes = (NODES[step % len(NODES)] for step in itertools.count(2, 2))
        self.last_weight = 0

    def evacuate(self, instance: Instance, begins: bool) -> None:
        subject = {"machine": ip_of(instance.machine), "zone": instance.zone}
        terms = {"seconds": "3600", "reason": "chaos"} if begins else {"revoke": "true"}
        ordered = self.clock.now()
        with self.lock:
            node = self.give("evacuate", {**subject, **terms}, self.nodes)
        if node:
            self.history.orders.append(
                Order(instance.name, node, begins, ordered, self.clock.now()))

    def schedule(self) -> None:
        with self.lock:
            self.last_weight += 1
            self.give("schedule", {"env": ENV, "appid": SCHEDULED_APP, "callers": "a",
                                   "shares": f"a={self.last_weight}"}, self.nodes)

    def edit(self, instance: Instance, fault: Fault) -> None:
        """Changes the metadata each second, at the nodes in turn."""
        for revision, node in enumerate(itertools.cycle(NODES)):
            client, begin, reply = Native(instance, node), self.clock.now(), Reply.NONE
            if begin > fault.end:
                return
            metadata = {"revision": str(revision)}
            route, form = (
                ("edit", client.record(instance.port, **metadata)) if fault.effect is Effect.EDIT
                else ("set", {**client.key, "metadata": json.dumps(metadata)}))
            with contextlib.suppress(OSError, Refused), self.network.on(node):
                response = connect(node, 1, over_loopback=True).ask("POST", route, **form)
                if response["code"] == -400:
                    raise RuntimeError(f"{node} refuses the {route} of {instance.name}: {response}")
                reply = Reply.REFUSED if response["code"] else Reply.ACCEPTED
            self.history.edits.append(Beat(instance.name, node, begin, self.clock.now(), reply))
            if not self.clock.sleep(1):
                return

    def give(self, route: str, form: Mapping[str, str], nodes: Iterator[str]) -> str | None:
        """The node that has stored the order. On its own machine nobody needs a token."""
        path = f"/discovery/{route}?{urllib.parse.urlencode({**form, 'force': 'true'})}"
        while not self.clock.ended.is_set():
            node = next(nodes)
            try:
                with self.network.on(node):
                    reply = connect(node, 3, over_loopback=True).json("POST", path)
            except (OSError, Refused):
                reply = {"code": None}
            if reply["code"] == -400:
                raise RuntimeError(f"an order is refused: {json.dumps(reply)}")
            if reply["code"] == 0 and reply["data"]["stored"]:
                return node
            # An earlier try has ended the order, although its node could not store that.
            if reply["code"] == -404 and self.is_gone(form):
                return node
            self.clock.sleep(0.1)
        return None

    def is_gone(self, form: Mapping[str, str]) -> bool:
        return all(self.orders(node, form) == [] for node in NODES)

    def orders(self, node: str, form: Mapping[str, str]) -> list[dict[str, Any]] | None:
        """The orders about the form's app, zone or machine. None if the node does not answer."""
        try:
            reply = connect(node, 1).json("GET", "/discovery/orders")
        except (OSError, Refused):
            return None
        return [order for order in reply["data"]["orders"]
                if all(order.get(key) == form.get(key) for key in ("appid", "zone", "machine"))]

    def disobedient(self) -> list[str]:
        """The nodes that lack the last schedule."""
        wanted = [{"a": self.last_weight}] if self.last_weight else []
        return [f"{node} has not the last schedule" for node in NODES if wanted != [
            order["shares"] for order in self.orders(node, {"appid": SCHEDULED_APP}) or []]]
