"""How an instance registers and renews at one node, in each protocol.

A call raises OSError if the node does not reply, and Refused if it replies with an error.
"""
import contextlib
import json
import socket
import time
from typing import Protocol

from cast import APP, FAILURES, INTERVAL, LEASE, LONE_KIND, TIMEOUT, TTL, Instance, connect, ip_of
from harness import Refused, eureka_instance


class Client(Protocol):
    def register(self, port: int) -> None: ...

    def beat(self, port: int) -> None: ...

    def deregister(self) -> None: ...

    def hold(self, is_on: bool) -> None: ...


def declared_check(instance: Instance, port: int) -> str:
    kind = instance.kind
    if kind.check == "ttl":
        return f"ttl={TTL}s"
    target = {"http": "/health", "grpc": f"grpc://{instance.address(port)}"}.get(kind.check, "tcp")
    initial = "" if kind.starts_critical else " initial=passing"
    return f"{target} interval={INTERVAL}s timeout={TIMEOUT}s failures={FAILURES}{initial}"


class Native:
    def __init__(self, instance: Instance, node: str) -> None:
        self.instance, self.connection = instance, connect(node, TIMEOUT)
        self.key = {"appid": instance.app, "zone": instance.zone, "hostname": instance.name}

    def register(self, port: int) -> None:
        self.connection.write("register", **self.record(port))

    def record(self, port: int, **metadata: str) -> dict[str, object]:
        instance, kind = self.instance, self.instance.kind
        metadata["discovery.lease"] = "permanent" if kind.permanent else f"{kind.lease}s"
        metadata["weight"] = str(instance.weight)
        if instance.kind.check:
            metadata["discovery.check"] = declared_check(instance, port)
        if instance.remove_after:
            metadata["discovery.remove_after"] = f"{instance.remove_after}s"
        return {**self.key, "status": 1, "addrs": f"http://{instance.address(port)}",
                "metadata": json.dumps(metadata)}

    def hang_up(self) -> None:
        """Unlike closing, this is safe while another thread uses the connection."""
        if self.connection.kept and (link := self.connection.kept.sock):
            with contextlib.suppress(OSError):
                link.shutdown(socket.SHUT_RDWR)

    def beat(self, port: int) -> None:
        try:
            self.connection.write("renew", **self.key)
        except Refused:
            self.register(port)

    def deregister(self) -> None:
        self.connection.write("cancel", **self.key)

    def hold(self, is_on: bool) -> None:
        self.connection.write("set", **self.key, status=2 if is_on else 1)


class Consul:
    """Like most of Consul's clients, it does not register again when a heartbeat is refused."""

    def __init__(self, instance: Instance, node: str) -> None:
        self.instance, self.connection = instance, connect(node, TIMEOUT)

    def check(self, port: int) -> dict[str, str]:
        instance = self.instance
        check = {"TTL": f"{TTL}s"} if instance.kind.beats else {
            "HTTP": f"http://{instance.address(port)}/health", "Interval": f"{INTERVAL}s",
            "Timeout": f"{TIMEOUT}s"}
        if instance.remove_after:
            check["DeregisterCriticalServiceAfter"] = f"{instance.remove_after}s"
        return check

    def register(self, port: int) -> None:
        self.connection.add_service(ID=self.instance.name, Name=self.instance.app, Port=port,
                                    Address=ip_of(self.instance.machine), Check=self.check(port))

    def beat(self, port: int) -> None:
        self.connection.json("PUT", f"/v1/agent/check/pass/service:{self.instance.name}")

    def deregister(self) -> None:
        name = self.instance.name
        if self.instance.kind.beats:
            self.connection.json("PUT", f"/v1/agent/service/deregister/{name}")
        else:
            self.connection.json("PUT", "/v1/catalog/deregister", {
                "Node": ip_of(self.instance.machine), "ServiceID": name})

    def hold(self, is_on: bool) -> None:
        path = ("maintenance" if self.instance.kind == LONE_KIND
                else f"service/maintenance/{self.instance.name}")
        self.connection.json("PUT", f"/v1/agent/{path}?enable={is_on}")

    def leave_check(self) -> None:
        """Gives the machine a TTL check, and returns when that has run out."""
        self.connection.json("PUT", "/v1/agent/check/register", {
            "Name": "watchdog", "TTL": f"{INTERVAL}s", "Status": "passing"})
        time.sleep(INTERVAL + 2)


class Eureka:
    # When each address was first registered, which a client tells every node alike.
    dirty_since: dict[str, int] = {}

    def __init__(self, instance: Instance, node: str) -> None:
        self.instance, self.connection = instance, connect(node, TIMEOUT)

    def dirty(self, port: int) -> int:
        return self.dirty_since.setdefault(self.instance.address(port), int(time.time() * 1000))

    def register(self, port: int) -> None:
        self.connection.add_eureka(eureka_instance(
            APP.upper(), self.instance.name, ip_of(self.instance.machine), port, vipAddress=APP,
            lastDirtyTimestamp=str(self.dirty(port)),
            leaseInfo={"renewalIntervalInSecs": INTERVAL, "durationInSecs": LEASE}))

    def renew(self, port: int) -> None:
        self.connection.json("PUT", f"/eureka/apps/{APP.upper()}/{self.instance.name}"
                             f"?status=UP&lastDirtyTimestamp={self.dirty(port)}")

    def beat(self, port: int) -> None:
        try:
            self.renew(port)
        except Refused:
            self.register(port)

    def deregister(self) -> None:
        self.connection.json("DELETE", f"/eureka/apps/{APP.upper()}/{self.instance.name}")

    def hold(self, is_on: bool) -> None:
        path = f"/eureka/apps/{APP.upper()}/{self.instance.name}/status"
        if is_on:
            self.connection.json("PUT", f"{path}?value=OUT_OF_SERVICE")
        else:
            self.connection.json("DELETE", path)
