"""What each node holds, read over a path that is never cut."""
import contextlib
from dataclasses import dataclass

from .calls import Failed, Failover, has_code
from .plan import NODES
from .site import address_of

INTERVAL = 0.15


@dataclass(frozen=True)
class Record:
    port: int
    life: int
    takes_traffic: bool

    def __repr__(self):
        state = "in" if self.takes_traffic else "out of"
        return f"life {self.life} on port {self.port} {state} traffic"


@dataclass(frozen=True)
class Reading:
    node: str
    begin: float
    end: float
    # By the names of the providers.
    records: dict


def records(apps):
    return {
        each["hostname"].partition("@")[0]: Record(
            int(each["addrs"][0].rpartition(":")[2]), int(each["metadata"].get("life", 0)),
            each["status"] == 1)
        for app, instances in apps.items() if app != "infra.discovery" for each in instances}


class Readings:
    """The methods for waiting return what is still wrong, in readings that began after `since`."""

    def __init__(self, clock):
        self.clock, self.by_node = clock, {node: [] for node in NODES}

    def follow(self, node):
        client = Failover([address_of(node)])
        while self.clock.sleep(INTERVAL):
            begin = self.clock.now()
            with contextlib.suppress(Failed):
                reply = client.call("GET", "/discovery/fetch/all?format=held", has_code(0))
                self.by_node[node].append(
                    Reading(node, begin, self.clock.now(), records(reply.body["data"])))

    def held(self, name, since):
        """The latest record by node, which is None if the node lacks the instance."""
        latest = (each[-1] for each in self.by_node.values() if each)
        return {each.node: each.records.get(name) for each in latest if each.begin >= since}

    def silent_nodes(self, since):
        return [f"{node} does not respond" for node in NODES if node not in self.held("", since)]

    def wrong(self, providers, is_right, since, nodes=len(NODES)):
        """The providers that fewer than so many nodes are right about."""
        left = []
        for provider in providers:
            act, held = provider.last_act(), self.held(provider.name, since)
            if sum(is_right(act, record) for record in held.values()) < nodes:
                left.append(f"{provider.name} after its {act}: {held}")
        return left
