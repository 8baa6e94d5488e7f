"""HTTP requests to one server, and the native API on top of them."""
import functools
import gzip
import http.client
import json
import ssl
import urllib.parse
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

ENV, ZONE = "dev", "sh001"
JSON = "application/json"
# A recorded or forwarded message has these headers, but they belong to its first connection.
FRAMING = {"host", "content-length", "transfer-encoding", "connection"}
Headers = Mapping[str, str]


class Refused(Exception):
    """The server has responded with an error."""


@dataclass
class Reply:
    status: int
    type: str
    text: str
    # Consul's index.
    index: str | None = None
    headers: Headers = field(default_factory=dict, compare=False)

    @functools.cached_property
    def body(self) -> Any:
        return json.loads(self.text) if self.text and self.type == JSON else self.text


def unframed(headers: Headers) -> dict[str, str]:
    return {name: value for name, value in headers.items() if name.lower() not in FRAMING}


def native_target(route: str, **parameters: object) -> str:
    return f"/discovery/{route}?{urllib.parse.urlencode({'env': ENV, **parameters}, doseq=True)}"


def eureka_instance(app: str, name: str, ip: str, port: int, **more: object) -> dict[str, object]:
    return {"instanceId": name, "app": app, "hostName": ip, "ipAddr": ip, "status": "UP",
            "port": {"$": port, "@enabled": "true"}, "dataCenterInfo": {"name": "MyOwn"}, **more}


class Client:
    """A request without a response raises OSError. In a text, a client is its server's address.

    Each request has a new connection, so threads can share a client. With `keeps`, all requests
    use one connection, as those of an SDK do. `defaults` are parameters of every native call.
    """

    def __init__(self, address: str, timeout: float = 20, *, keeps: bool = False, token: str = "",
                 tls: ssl.SSLContext | None = None, source: str = "", **defaults: object) -> None:
        self.address, self.timeout, self.tls, self.source = address, timeout, tls, source
        self.headers = {"Discovery-Token": token} if token else {}
        self.defaults = defaults
        self.kept = self.connection() if keeps else None

    def __str__(self) -> str:
        return self.address

    @property
    def url(self) -> str:
        return f"{'https' if self.tls else 'http'}://{self.address}"

    @property
    def port(self) -> int:
        return int(self.address.rpartition(":")[2])

    def connection(self) -> http.client.HTTPConnection:
        options: dict[str, Any] = {"timeout": self.timeout}
        if self.source:
            options["source_address"] = (self.source, 0)
        if self.tls:
            return http.client.HTTPSConnection(self.address, context=self.tls, **options)
        return http.client.HTTPConnection(self.address, **options)

    def send(self, method: str, target: str, body: object = None,
             headers: Headers | None = None) -> Reply:
        """The response with any status. A body other than a text is sent as JSON."""
        text = body if isinstance(body, str) or body is None else json.dumps(body)
        link = self.kept or self.connection()
        try:
            link.request(method, target, text.encode() if text else None,
                         {**self.headers, **(headers or {})})
            response = link.getresponse()
            data = response.read()
        except (OSError, http.client.HTTPException) as error:
            link.close()
            kind = type(error) if isinstance(error, OSError) else OSError
            raise kind(f"{self}: {error!r}") from error
        if not self.kept:
            link.close()
        if response.getheader("Content-Encoding") == "gzip":
            data = gzip.decompress(data)
        return Reply(
            response.status, response.getheader("Content-Type", "").partition(";")[0],
            data.decode(errors="replace"), response.getheader("X-Consul-Index"),
            dict(response.getheaders()))

    def call(self, method: str, target: str, body: object = None,
             headers: Headers | None = None) -> Reply:
        """As `send`, but a status from 300 on raises Refused."""
        reply = self.send(method, target, body, headers)
        if reply.status >= 300:
            raise Refused(f"{self}: {method} {target}: {reply.status} {reply.text[:200]!r}")
        return reply

    def get(self, target: str, headers: Headers | None = None) -> str:
        return self.call("GET", target, None, headers).text

    def json(self, method: str, target: str, body: object = None, **headers: str) -> Any:
        reply = self.call(method, target, body, {"Accept": JSON, "Content-Type": JSON, **headers})
        return json.loads(reply.text) if reply.text else None

    def add_service(self, **service: object) -> None:
        """Registers through Consul's API."""
        self.call("PUT", "/v1/agent/service/register", service)

    def add_eureka(self, instance: Mapping[str, object]) -> None:
        self.json("POST", f"/eureka/apps/{instance['app']}", {"instance": instance})

    def metric(self, name: str, label: str = "") -> float:
        """The sum of the series that have the label."""
        return sum(float(line.split()[-1]) for line in self.get("/metrics").splitlines()
                   if label in line and line.startswith((f"{name} ", f"{name}{{")))

    def ask(self, method: str, route: str, **parameters: object) -> Any:
        """The whole response of a native route, with any code."""
        target = native_target(route, **{**self.defaults, **parameters})
        if method == "GET":
            return self.json(method, target)
        path, _, form = target.partition("?")
        return self.json(
            method, path, form, **{"Content-Type": "application/x-www-form-urlencoded"})

    def data(self, method: str, route: str, **parameters: object) -> Any:
        reply = self.ask(method, route, **parameters)
        if reply["code"] != 0:
            raise Refused(f"{self}: {route}: {reply['code']} {reply['message']}")
        return reply.get("data")

    def read(self, route: str, **parameters: object) -> Any:
        """The data of a native route. A code other than 0 raises Refused."""
        return self.data("GET", route, **parameters)

    def write(self, route: str, **parameters: object) -> Any:
        return self.data("POST", route, **parameters)

    def register(self, app: str, host: object, address: str | list[str], zone: str = ZONE,
                 metadata: Mapping[str, str] | None = None, **more: object) -> None:
        self.write("register", appid=app, hostname=host, addrs=address, zone=zone, status=1,
                   metadata=json.dumps(metadata or {}), **more)

    def cancel(self, app: str, host: str, zone: str = ZONE) -> None:
        self.write("cancel", appid=app, hostname=host, zone=zone)

    def records(self, app: str, status: int = 3, **more: object) -> dict[str, Any]:
        """The instances by hostname. Empty if the node gives no list."""
        data = self.ask("GET", "fetch", appid=app, status=status, **more).get("data") or {}
        zones = data.get("instances", {}).values()
        return {each["hostname"]: each for zone in zones for each in zone}

    def instances(self, app: str, **more: object) -> dict[str, str]:
        """The first address of each instance that takes traffic, by hostname."""
        return {name: each["addrs"][0] for name, each in self.records(app, 1, **more).items()}


def get(url: str, headers: Headers | None = None) -> str:
    """The text at a URL with the scheme http."""
    address, _, path = url.removeprefix("http://").partition("/")
    return Client(address).get(f"/{path}", headers)
