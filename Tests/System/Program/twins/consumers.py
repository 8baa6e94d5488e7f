"""The consumers, and the app that they read.

The app has one instance and none in turn, and the instance has a new port each time. So a list
tells its generation in every API, whichever node has served it.
"""
import json
from dataclasses import dataclass

from harness import native_target

from .calls import PAUSE, ZONE, Failed, Failover, has_code, has_status
from .plan import NODES
from .site import address_of

APP = "feed"
# The seconds for which a long poll is held.
HOLD = 2
# The port of an empty list.
EMPTY = 0


class Feed:
    """An odd generation has an instance with that number as its port, and an even one has none."""

    def __init__(self):
        self.generation = 0
        self.client = Failover([address_of(node) for node in NODES], patience=30)

    @property
    def port(self):
        return self.generation if self.generation % 2 else EMPTY

    def advance(self):
        self.generation += 1
        target = native_target(
            "cancel" if self.port == EMPTY else "register", appid=APP, zone=ZONE, hostname=APP,
            status=1, addrs=f"http://feed.invalid:{self.port}",
            metadata=json.dumps({"discovery.lease": "permanent"}))
        self.client.call("POST", target, has_code(0))


def native_port(app):
    instances = [each for zone in (app or {}).get("instances", {}).values() for each in zone]
    return int(instances[0]["addrs"][0].rpartition(":")[2]) if instances else EMPTY


@dataclass(frozen=True)
class Read:
    begin: float
    end: float
    # None if the consumer has got no list.
    port: int | None
    failure: str = ""
    # The newest generation that had been written at the end.
    newest: int = 0


class Consumer:
    """`kind` names one of the methods that read."""

    KINDS = ("native_fetch", "native_poll", "consul_read", "consul_blocking", "eureka_read")

    def __init__(self, kind, machine, client, network, clock, feed):
        self.kind, self.machine, self.call = kind, machine, client.call
        self.network, self.clock, self.feed = network, clock, feed
        self.reads, self.port, self.version = [], None, 0

    @property
    def is_long_poll(self):
        return self.kind in ("native_poll", "consul_blocking")

    def can_get(self, port, last_node_start):
        """In a new cluster, a node sends no empty list for a timestamp from before its start."""
        return port != EMPTY or self.kind != "native_poll" or self.version > last_node_start

    def run(self):
        with self.network.on(self.machine):
            while self.clock.sleep(2 * PAUSE):
                begin = self.clock.now()
                try:
                    self.port = port = getattr(self, self.kind)()
                    failure = ""
                except Failed as error:
                    port, failure, self.version = None, str(error), 0
                self.reads.append(
                    Read(begin, self.clock.now(), port, failure, self.feed.generation))

    def native_fetch(self):
        reply = self.call("GET", native_target("fetch", appid=APP, status=1), has_code(0, -404))
        return native_port(reply.body.get("data"))

    def native_poll(self):
        target = native_target(
            "polls", appid=APP, hostname=self.machine, latest_timestamp=self.version)
        reply = self.call("GET", target, has_code(0, -304, -404),
                          headers={"x1-bmspy-timeout": str(HOLD * 1000)}, hold=HOLD)
        if app := (reply.body.get("data") or {}).get(APP):
            self.version = app["latest_timestamp"]
            return native_port(app)
        is_unknown = reply.body["code"] == -404 or APP in str(reply.body.get("error"))
        return EMPTY if is_unknown else self.port

    def consul_read(self, query="passing=true", hold=0):
        reply = self.call("GET", f"/v1/health/service/{APP}?{query}", has_status(200), hold=hold)
        self.version = int(reply.index)
        return reply.body[0]["Service"]["Port"] if reply.body else EMPTY

    def consul_blocking(self):
        return self.consul_read(f"passing&index={self.version}&wait={HOLD}s", HOLD)

    def eureka_read(self):
        apps = self.call("GET", "/eureka/apps/", has_status(200)).body["applications"]
        return next((int(instance["port"]["$"]) for app in apps["application"]
                     if app["name"] == APP.upper() for instance in app["instance"]), EMPTY)
