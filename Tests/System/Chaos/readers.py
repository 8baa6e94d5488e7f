"""Reads the addresses that take traffic at a node, in every protocol."""
import contextlib
import itertools
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import Any

import dns.exception
import dns.message
import dns.query
import dns.rcode

from cast import APP, DNS_PORT, ZONES, connect, ip_of
from harness import ENV, STALL, Clock, Refused, native_target
from history import History, Reading

PROTOCOLS = ("poll", "fetch", "consul", "eureka", "dns", "envoy", "prometheus")
# Seconds between two reads of a node, for a reply, and for which a poll is held.
PAUSE = 0.25
PATIENCE = 3
HOLD = 1


def native_addresses(app: Any) -> Iterator[str]:
    for instance in itertools.chain(*app["instances"].values()):
        yield instance["addrs"][0].removeprefix("http://")


class Reader:
    def __init__(self, node: str, clock: Clock, history: History) -> None:
        self.node, self.clock, self.history = node, clock, history
        self.connection = connect(node, PATIENCE)
        # Replies that were slow, which a pause of the node explains or else a busy machine.
        self.slow: list[tuple[float, float]] = []
        self.errors: dict[str, str] = {}

    def fetch(self) -> Iterator[str]:
        return native_addresses(self.connection.read("fetch", status=1))

    def consul(self, zone: str) -> Iterator[str]:
        for entry in self.connection.json("GET", f"/v1/health/service/{APP}?passing&dc={zone}"):
            yield f"{entry['Service']['Address']}:{entry['Service']['Port']}"

    def eureka(self) -> Iterator[str]:
        app = self.connection.json("GET", f"/eureka/apps/{APP.upper()}")["application"]
        for instance in app["instance"]:
            if instance["status"] == "UP":
                yield f"{instance['ipAddr']}:{instance['port']['$']}"

    def dns(self, zone: str) -> Iterator[str]:
        query = dns.message.make_query(f"{APP}.app.{zone}.zone.discovery", "SRV", payload=4096)
        try:
            response = dns.query.udp(
                query, ip_of(self.node), PATIENCE, DNS_PORT, raise_on_truncation=True)
        except dns.exception.Timeout as error:
            raise OSError(str(error)) from error
        if response.rcode() not in (dns.rcode.NOERROR, dns.rcode.NXDOMAIN):
            raise Refused(f"response code {response.rcode()}")
        for record in itertools.chain(*response.answer):
            ip = ".".join(map(str, bytes.fromhex(record.target[0].decode())))
            yield f"{ip}:{record.port}"

    def envoy(self, zone: str) -> Iterator[str]:
        reply = self.connection.json("POST", "/v3/discovery:endpoints", {
            "node": {"id": "chaos", "locality": {"zone": zone}}, "resource_names": [APP]})
        for locality in reply["resources"][0].get("endpoints", []):
            for endpoint in locality["lbEndpoints"]:
                address = endpoint["endpoint"]["address"]["socketAddress"]
                yield f"{address['address']}:{address['portValue']}"

    def prometheus(self) -> Iterator[str]:
        for group in self.connection.json("GET", f"/prometheus/targets?env={ENV}&appid={APP}"):
            if group["labels"]["__meta_discovery_status"] == "up":
                yield from group["targets"]

    def read_in_turn(self) -> None:
        reads: list[tuple[str, tuple[str, ...], Callable[[], Iterable[str]]]] = [
            (read.__name__, ZONES, read) for read in (self.fetch, self.eureka, self.prometheus)]
        reads += [(read.__name__, (zone,), partial(read, zone))
                  for zone in ZONES for read in (self.consul, self.dns, self.envoy)]
        for protocol, zones, read in itertools.cycle(reads):
            if not self.clock.sleep(PAUSE):
                return
            begin = self.clock.now()
            try:
                addresses = frozenset(read())
            except (OSError, Refused) as error:
                self.errors[protocol] = str(error)
            else:
                self.history.readings.append(
                    Reading(self.node, protocol, begin, self.clock.now(), zones, addresses))
            if self.clock.now() - begin > 2 * STALL:
                self.slow.append((begin, self.clock.now()))

    def read_records(self, until: float) -> None:
        connection = connect(self.node, PATIENCE)
        while self.clock.sleep(2 * PAUSE) and (begin := self.clock.now()) < until:
            with contextlib.suppress(OSError, Refused):
                addresses = frozenset(native_addresses(connection.read("fetch", status=3)))
                self.history.records.append(
                    Reading(self.node, "fetch", begin, self.clock.now(), ZONES, addresses))

    def follow(self) -> None:
        """A long poll sees every list, also one that lasts only for a moment."""
        connection, timestamp, pause = connect(self.node, HOLD + PATIENCE), 0, 0.0
        addresses: frozenset[str] = frozenset()
        while self.clock.sleep(pause):
            begin, pause = self.clock.now(), 0
            try:
                target = native_target("poll", appid=APP, latest_timestamp=timestamp)
                reply = connection.json("GET", target, **{"x1-bmspy-timeout": str(HOLD * 1000)})
                if reply["code"] not in (0, -304):
                    raise Refused(reply["message"])
            except (OSError, Refused) as error:
                self.errors["poll"], timestamp, pause = str(error), 0, 0.1
                continue
            end = self.clock.now()
            if reply["code"] == 0:
                timestamp = reply["data"]["latest_timestamp"]
                addresses = frozenset(native_addresses(reply["data"]))
                if end - begin < HOLD + STALL:
                    # The list is that of the reply, not of the time for which the poll was held.
                    begin = max(begin, end - STALL)
            self.history.readings.append(Reading(self.node, "poll", begin, end, ZONES, addresses))
