"""`discovery status` beside a stand-in for a bilibili node."""
import http.server
import json
import subprocess
import threading
import urllib.parse

import pytest

from replies import send
from support import DISCOVERY, eventually, free_port, start_node


class BilibiliNode(http.server.ThreadingHTTPServer):
    """Knows `infra.discovery` in the env dev alone, and has not replicated a heartbeat yet."""

    def __init__(self, peer):
        super().__init__(("127.0.0.1", 0), Handler)
        self.address, self.peer = f"127.0.0.1:{self.server_port}", peer
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def instance(self, name, address):
        return {"zone": "sh001", "env": "dev", "appid": "infra.discovery", "hostname": name,
                "addrs": [f"http://{address}"], "status": 1, "dirty_timestamp": 1}

    def data(self, route, env):
        nodes = [self.instance("old", self.address)]
        if route == "fetch":
            return {"instances": {"sh001": nodes}} if env == ["dev"] else None
        return {
            "fetch/all": {"infra.discovery": nodes},
            "nodes": [{"addr": self.address, "zone": "sh001", "status": 0},
                      {"addr": self.peer, "zone": "sh001", "status": 1}]}.get(route, {})


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        url = urllib.parse.urlsplit(self.path)
        route = url.path.removeprefix("/discovery/")
        if route not in ("fetch", "fetch/all", "nodes", "register", "renew"):
            return self.send_error(404)
        data = self.server.data(route, urllib.parse.parse_qs(url.query).get("env"))
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"code": -404 if data is None else 0, "data": data}).encode())

    do_POST = do_GET


@pytest.fixture
def old():
    with BilibiliNode(f"127.0.0.1:{free_port()}") as server:
        yield server
        server.shutdown()


def problems(address):
    done = subprocess.run(
        [DISCOVERY, "status", "--json", "--server", address], capture_output=True, text=True)
    return {(each["kind"], each["severity"]) for each in json.loads(done.stdout)["problems"]}


def test_status_works_at_a_bilibili_node(old):
    assert problems(old.address) == {("peer_behind", "warning")}


def test_a_bilibili_node_whose_writes_are_refused_is_a_problem(old, programs, tmp_path):
    settings = f'nodes = ["{old.address}"]\ncluster.token = "{"c" * 32}"'
    node, refused = start_node(programs, tmp_path, settings, old.peer), ("peer_refused", "critical")
    assert refused not in problems(node)
    form = "zone=sh001&env=dev&appid=web&hostname=a&replication=true&from_zone=true"
    assert send(node, "POST", f"/discovery/renew?{form}").body["code"] == -403
    eventually(lambda: refused in problems(node))
