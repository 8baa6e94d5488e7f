"""An HTTP server whose responses a test decides."""
import http.server
import ssl
import sys
import threading
import urllib.parse
from collections.abc import Callable
from typing import NamedTuple

from .client import JSON, Client, Headers, unframed


class Response(NamedTuple):
    status: int = 200
    body: str | bytes = ""
    headers: Headers = {}


class Request(http.server.BaseHTTPRequestHandler):
    server: "StandIn"
    protocol_version = "HTTP/1.1"
    # Headers and body leave in one packet, so no response waits for a delayed acknowledgement.
    wbufsize = -1

    def do_GET(self) -> None:
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        status, body, headers = self.server.respond(self)
        data = body.encode() if isinstance(body, str) else body
        self.send_response_only(status)
        for name, value in (unframed(headers) | {"Content-Length": str(len(data))}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    do_POST = do_PUT = do_DELETE = do_GET

    def pass_on(self, address: object) -> Response:
        """The unpacked response of the server at that address, which may hold a long poll."""
        headers = unframed(dict(self.headers.items()))
        reply = Client(str(address), 900).send(self.command, self.path, self.body, headers)
        kept = {name: each for name, each in reply.headers.items() if name != "Content-Encoding"}
        return Response(reply.status, reply.text, kept)


class StandIn(http.server.ThreadingHTTPServer):
    """Serves until the process ends, and keeps connections open."""

    request_queue_size = 128

    def __init__(self, respond: Callable[[Request], Response], host: str = "127.0.0.1",
                 tls: ssl.SSLContext | None = None) -> None:
        super().__init__((host, 0), Request)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.respond, self.address = respond, f"{host}:{self.server_port}"
        self.url = f"{'https' if tls else 'http'}://{self.address}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_: object) -> None:
        """A program that is killed leaves requests behind, and HAProxy ends with a reset."""
        if not isinstance(error := sys.exception(), OSError):
            print("a stand-in has failed:", repr(error), file=sys.stderr)


def backend(text: str = "", host: str = "127.0.0.1") -> StandIn:
    """An instance that gives this text to every request."""
    return StandIn(lambda _: Response(200, text), host)


def full_at(node: Client, count: int) -> str:
    """The address of a proxy by which the node seems out of memory at so many instances.

    To fill a real node takes half a minute of an unoptimised program's time.
    """
    lock, held = threading.Lock(), set[str]()

    def respond(request: Request) -> Response:
        route, _, query = request.path.partition("?")
        form = urllib.parse.parse_qs(f"{query}&{request.body}")
        key = f"{form.get('appid')} {form.get('hostname')}"
        with lock:
            if route == "/discovery/cancel":
                held.discard(key)
            elif route == "/discovery/register" and len(held) < count:
                held.add(key)
            elif route == "/discovery/register":
                return Response(200, '{"code":-503,"message":"no memory"}', {"Content-Type": JSON})
        return request.pass_on(node)
    return StandIn(respond).address
