"""The clients of Consul and Eureka, with their requests made by py-consul and py-eureka-client.

The libraries are optional, so they are imported by name. Failover stays with the provider, which
has to record the node that each heartbeat went to.
"""
import asyncio
import contextlib
import contextvars
import importlib
import urllib.parse
from collections.abc import Iterator
from typing import Any

import clients
from cast import APP, INTERVAL, LEASE, TIMEOUT, Instance, ip_of
from harness import NODE_PORT, Client, Refused


class Consul(clients.Consul):
    def __init__(self, instance: Instance, node: str) -> None:
        super().__init__(instance, node)
        self.library = importlib.import_module("consul")
        self.agent = self.library.Consul(ip_of(node), NODE_PORT, connections_timeout=TIMEOUT).agent

    @contextlib.contextmanager
    def refusals(self) -> Iterator[None]:
        try:
            yield
        except self.library.ConsulException as error:
            raise Refused(str(error)) from error

    def register(self, port: int) -> None:
        with self.refusals():
            if not self.agent.service.register(
                    self.instance.app, self.instance.name, ip_of(self.instance.machine), port,
                    check=self.check(port)):
                raise Refused("register: 404")

    def beat(self, port: int) -> None:
        with self.refusals():
            if not self.agent.check.ttl_pass(f"service:{self.instance.name}"):
                raise Refused("heartbeat: 404")


CONNECTION: contextvars.ContextVar[Client] = contextvars.ContextVar("connection")


async def urlopen(request: Any, data: bytes | None = None, timeout: float = 0) -> None:
    """Stands in for the library's transport, which loads all TLS roots for every request."""
    url = urllib.parse.urlsplit(request.url)
    CONNECTION.get().call(
        request.method, url._replace(scheme="", netloc="").geturl(), data and data.decode(),
        {**request.headers, "Connection": "close"})


class Eureka(clients.Eureka):
    def __init__(self, instance: Instance, node: str) -> None:
        super().__init__(instance, node)
        self.library = importlib.import_module("py_eureka_client.eureka_basic")
        self.library.http_client.http_client.urlopen = urlopen
        self.server = f"http://{ip_of(node)}:{NODE_PORT}/eureka/"

    def register(self, port: int) -> None:
        library, ip = self.library, ip_of(self.instance.machine)
        CONNECTION.set(self.connection)
        asyncio.run(library.register(self.server, library.Instance(
            instanceId=self.instance.name, app=APP.upper(), hostName=ip, ipAddr=ip, status="UP",
            port=library.PortWrapper(port, True), vipAddress=APP,
            leaseInfo=library.LeaseInfo(INTERVAL, LEASE), lastDirtyTimestamp=self.dirty(port))))

    def renew(self, port: int) -> None:
        CONNECTION.set(self.connection)
        asyncio.run(self.library.send_heartbeat(
            self.server, APP.upper(), self.instance.name, self.dirty(port)))
