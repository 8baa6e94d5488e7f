"""The checks that Consul runs. Each scenario runs against real Consul and a node."""
import base64
import contextlib
import os
import re
import socket
import threading

import pytest

from harness import GATEWAY, Host, Node, eventually, free_port, new_certificate
from servers import Consul

# The status and the output of a check that Consul has not run yet.
UNCHECKED = ("critical", "")
SETTINGS = """
    consul.enabled = true
    checks.allow = ["127.0.0.0/8", "::1"]
    checks.unsafe_methods = true"""


class RawServer:
    """Sends the bytes that `respond` gives for each request. Holds the connection if told to."""

    def __init__(self, respond, host="127.0.0.1", tls=None, holds=False):
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        self.listener = socket.create_server((host, 0), family=family)
        self.port = self.listener.getsockname()[1]
        self.address = f"[{host}]:{self.port}" if ":" in host else f"{host}:{self.port}"
        self.url = f"{'https' if tls else 'http'}://{self.address}"
        self.respond, self.tls, self.holds, self.requests = respond, tls, holds, []
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            link = self.listener.accept()[0]
            threading.Thread(target=self.serve, args=[link], daemon=True).start()

    def serve(self, link):
        with contextlib.suppress(OSError):
            link = self.tls.wrap_socket(link, server_side=True) if self.tls else link
            with link, link.makefile("rb") as lines:
                request = b""
                while (line := lines.readline()).strip():
                    request += line
                length = re.search(rb"Content-Length: (\d+)", request)
                request += b"\r\n" + lines.read(int(length[1]) if length else 0)
                text = request.decode(errors="replace")
                self.requests.append(text)
                link.sendall(self.respond(text).encode())
                if self.holds:
                    link.recv(1)


def response(status, location=None):
    field = f"Location: {location}\r\n" if location else ""
    return f"HTTP/1.1 {status} X\r\n{field}Content-Length: 0\r\n\r\n"


def site(pages, **options):
    """`pages`: a status, or a status and a location, by target."""
    def respond(request):
        page = pages.get(request.split()[1], 404) if " HTTP/1.1" in request else 400
        return response(*page) if isinstance(page, tuple) else response(page)
    return RawServer(respond, **options)


@pytest.fixture(scope="module")
def certificates(tmp_path_factory):
    """A server's context by the name in its certificate, and the file that trusts them all."""
    folder = tmp_path_factory.mktemp("certificates")
    made = {name: new_certificate(folder, name) for name in ["IP:127.0.0.1", "DNS:shop.test"]}
    (folder / "all").write_text("".join(each.chain.read_text() for each in made.values()))
    return {name: each.context() for name, each in made.items()}, folder / "all"


def states(agent):
    checks = agent.json("GET", "/v1/agent/checks").values()
    return {each["ServiceID"]: (each["Status"], each["Output"]) for each in checks}


def expect(agent, **cases):
    """Each case is a state, and the URL or the definition of a check that comes to have it."""
    for name, (_, check) in cases.items():
        check = {"HTTP": check} if isinstance(check, str) else check
        agent.add_service(Name=name, Check={"Interval": "1s", **check})

    def wrong():
        found = states(agent)
        return {name: found[name] for name, (state, _) in cases.items()
                if found[name][0] != state or found[name] == UNCHECKED
                or "not passed yet" in found[name][1]}
    with contextlib.suppress(AssertionError):
        eventually(lambda: not wrong())
    assert wrong() == {}


@pytest.fixture(params=["node", pytest.param("consul", marks=pytest.mark.needs("consul"))])
def agent(request, programs, certificates):
    env = {**os.environ, "SSL_CERT_FILE": certificates[1]}
    if request.param == "consul":
        return Consul(programs, "-dev", env=env)
    return Node(programs, SETTINGS, env=env).start()


def test_what_a_check_finds(agent, certificates):
    tls = certificates[0]
    secure, named = (site({"/": 200}, tls=tls[name]) for name in ["IP:127.0.0.1", "DNS:shop.test"])
    pages = {
        "/up": 200, "/down": 503, "/busy": 429, "/to-up": (301, "/up"), "/to-down": (302, "down"),
        "/to-busy": (307, "/busy"), "/a/b/dots": (303, "../.././up"), "/loop": (302, "/loop"),
        "/nowhere": 302, "/unchanged": (304, "/up"), "/choice": (300, "/up"),
        "/ftp": (302, "ftp://127.0.0.1/"), "/closed": (302, f"http://127.0.0.1:{free_port()}/"),
        "/to-tls": (308, secure.url), "/to-named": (302, named.url),
        "/a%20b/%C3%A9": 200, "/0": 200, **{f"/{n}": (302, f"/{n - 1}") for n in range(1, 6)}}
    web, six = site(pages), site({"/": 200}, host="::1")

    def sending(text, holds=False):
        return {"HTTP": RawServer(lambda _: text, holds=holds).url, "Timeout": "500ms"}

    expect(
        agent,
        up=("passing", f"{web.url}/to-up"), down=("critical", f"{web.url}/to-down"),
        busy=("warning", f"{web.url}/to-busy"), dots=("passing", f"{web.url}/a/b/dots"),
        five=("passing", f"{web.url}/5"), loop=("critical", f"{web.url}/loop"),
        nowhere=("critical", f"{web.url}/nowhere"), unchanged=("critical", f"{web.url}/unchanged"),
        choice=("critical", f"{web.url}/choice"), ftp=("critical", f"{web.url}/ftp"),
        closed=("critical", f"{web.url}/closed"), upgraded=("passing", f"{web.url}/to-tls"),
        uncertified=("critical", f"{web.url}/to-named"),
        unverified=("passing", {"HTTP": f"{web.url}/to-named", "TLSSkipVerify": True}),
        escaped=("passing", f"{web.url}/a b/é"), certified=("passing", secure.url),
        mismatch=("critical", named.url), six=("passing", six.url),
        any=("passing", f"http://0.0.0.0:{web.port}/up"),
        anysix=("passing", {"TCP": f"[::]:{six.port}"}),
        feeds=("passing", sending("HTTP/1.1 200 OK\nContent-Length: 3\n\nok\n")),
        spaces=("passing", sending("HTTP/1.0   200  OK\r\n\n")),
        slowbody=("passing", sending("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n", holds=True)),
        hang=("critical", sending("HTTP/1.1 200 OK\r\n", holds=True)),
        cut=("critical", sending("HTTP/1.1 200 OK\r\nContent-Le")))
    assert f"Host: {secure.address}\r\n" in secure.requests[0]


def test_what_a_check_sends(agent):
    other = site({"/away": 200}, host="127.0.0.2")
    web = site({
        "/secret": (302, "/near"), "/near": (302, f"{other.url}/away"), "/own": 200,
        "/post": (307, "/again"), "/again": (303, "/done"), "/done": 200, "/empty": 200})
    headers = {"Connection": ["keep-alive"], "Content-Length": ["7"], "Authorization": ["own"]}
    expect(
        agent,
        secret=("passing", f"http://me:p%40ss@{web.address}/secret"),
        own=("passing", {"HTTP": f"http://me:p@{web.address}/own", "Header": headers}),
        post=("passing", {"HTTP": f"{web.url}/post", "Method": "POST", "Body": "é 5%41\r\n"}),
        empty=("passing", {"HTTP": f"{web.url}/empty", "Method": "PUT"}))
    sent = {each.split()[1]: each for each in web.requests + other.requests}
    basic = f"Authorization: Basic {base64.b64encode(b'me:p@ss').decode()}\r\n"
    assert [basic in sent[path] for path in ["/secret", "/near", "/away"]] == [True, True, False]
    assert "Authorization: own\r\n" in sent["/own"] and "Basic" not in sent["/own"]
    for path in ["/post", "/again"]:
        assert sent[path].startswith("POST ") and sent[path].endswith("\r\n\r\né 5%41\r\n")
    assert sent["/done"].startswith("GET ") and sent["/done"].endswith("\r\n\r\n")
    assert sent["/empty"].startswith("PUT ") and "Content-Length: 0\r\n" in sent["/empty"]


def test_the_options_of_later_releases(agent, certificates):
    if isinstance(agent, Consul):
        version = agent.json("GET", "/v1/agent/self")["Config"]["Version"]
        if [int(part) for part in version.split(".")[:2]] < [1, 17]:
            pytest.skip(f"Consul {version} lacks some of these options")
    named = site({"/": 200}, tls=certificates[0]["DNS:shop.test"])
    web = site({"/": (302, "/up"), "/up": 200})
    tls = {"TCP": named.address, "TCPUseTLS": True}
    expect(
        agent,
        named=("passing", {"HTTP": named.url, "TLSServerName": "shop.test"}),
        misnamed=("critical", {"HTTP": named.url, "TLSServerName": "other.test"}),
        shake=("passing", {**tls, "TLSServerName": "shop.test"}), mismatch=("critical", tls),
        unverified=("passing", {**tls, "TLSSkipVerify": True}),
        plain=("critical", {**tls, "TCP": web.address, "TLSSkipVerify": True, "Timeout": "500ms"}),
        disabled=("critical", {"HTTP": web.url, "DisableRedirects": True}))


def test_names_in_redirects(programs, dns):
    """Only a node: to Consul, a time-out or a check that it cannot make is a failure."""
    node = Node(Host(programs), SETTINGS).start()
    pages = {"/up": 200}
    web = site(pages, host=GATEWAY)
    for name in ["web", "bare", "slow"]:
        pages[f"/{name}"] = (302, f"http://{name}.test:{web.port}/up")
    dns.names, dns.bare = {"web.test": [GATEWAY]}, ["bare.test"]
    expect(node, web=("passing", f"{web.url}/web"), bare=("critical", f"{web.url}/bare"))
    assert "the name has no address" in states(node)["bare"][1]
    dns.delay = 60
    expect(node, slow=("passing", {"HTTP": f"{web.url}/slow", "Timeout": "500ms"}))
    assert "the name is not resolved in time" in states(node)["slow"][1]
