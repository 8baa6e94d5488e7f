"""HTTP calls to a node, over a connection that is kept as an SDK keeps it."""
import http.client
import json
import urllib.parse
from typing import Any

from cast import APP, ENV, NODE_PORT, ip_of


class Refused(Exception):
    """The node has replied with an error."""


class Connection:
    """A call without a reply raises OSError."""

    def __init__(self, node: str, timeout: float, over_loopback: bool = False,
                 port: int = NODE_PORT) -> None:
        self.node = node
        ip = "127.0.0.1" if over_loopback else ip_of(node)
        self.http = http.client.HTTPConnection(ip, port, timeout=timeout)

    def send(self, method: str, path: str, body: bytes | None, headers: dict[str, str]) -> bytes:
        try:
            self.http.request(method, path, body, headers)
            response = self.http.getresponse()
            content = response.read()
        except (OSError, http.client.HTTPException) as error:
            self.http.close()
            raise OSError(f"{self.node}: {error!r}") from error
        if response.status >= 300:
            raise Refused(f"{self.node}: {method} {path}: {response.status} {content[:200]!r}")
        return content

    def json(self, method: str, path: str, body: object = None, **headers: str) -> Any:
        content = self.send(
            method, path, None if body is None else json.dumps(body).encode(),
            {"Accept": "application/json", "Content-Type": "application/json", **headers})
        return json.loads(content) if content else None

    def native(self, method: str, route: str, **parameters: object) -> Any:
        """The data of a native call about the app."""
        reply = self.json(method, native_path(route, **parameters))
        if reply["code"] != 0:
            raise Refused(f"{self.node}: {route}: {reply['code']} {reply['message']}")
        return reply.get("data")


def native_path(route: str, **parameters: object) -> str:
    return f"/discovery/{route}?{urllib.parse.urlencode({'env': ENV, 'appid': APP, **parameters})}"
