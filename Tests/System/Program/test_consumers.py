"""The three consumers of docs/guides/clients.md, side by side."""
import itertools
import os
import re
import sys
import time

import pytest

from guide import example
from harness import (
    Forward, Node, StandIn, are_one_cluster, enforcing, eventually, free_address, get,
    new_certificate, new_token)

pytestmark = pytest.mark.needs("node", "jq", "curl")

# Each program makes its calls faster than in the guide, and the shell's loop ends after a SIGKILL.
PROGRAMS = {
    "consumer.py": (sys.executable, {"time.sleep(0.1)": "time.sleep(0.01)"}),
    "consumer.mjs": ("node", {"}, 100);": "}, 10);"}),
    "consumer.sh": ("sh", {"while sleep 0.1;": "while sleep 0.02;",
                           "while :; do": "while kill -0 $$; do"})}


class Consumers:
    def __init__(self, programs, *urls, **variables):
        self.outputs = []
        for name, (interpreter, edits) in PROGRAMS.items():
            folder = programs.new_folder()
            self.outputs.append(folder / "calls")
            with self.outputs[-1].open("w") as output:
                programs.start(interpreter, example("clients", name, folder, edits), *urls,
                               stdout=output, cwd=folder, env=os.environ | variables)

    def calls(self):
        return [output.read_text().split() for output in self.outputs]

    def next_calls(self, count):
        """For each program, the hosts of its next calls."""
        starts = [len(calls) for calls in self.calls()]

        def made():
            new = [calls[start:start + count] for calls, start in zip(self.calls(), starts)]
            return all(len(calls) == count for calls in new) and new
        return [[url[7:-3] for url in calls] for calls in eventually(made, 60)]

    def call_only(self, *hosts):
        count = 12 * len(hosts)
        eventually(lambda: all(set(calls) == set(hosts) for calls in self.next_calls(count)), 60)

    def stop_calling(self):
        def are_quiet():
            before = self.calls()
            time.sleep(1)
            return self.calls() == before
        eventually(are_quiet, 30)


def register(node, host, zone="local", **more):
    node.write("register", appid="stock", hostname=host, zone=zone, status=1,
               addrs=f"http://{host}:80", **more)


def cluster(programs, count):
    addresses = [programs.node_address() for _ in range(count)]
    nodes = [Node(programs, f"nodes = {addresses}", "--host", f"node{index}", address=each).start()
             for index, each in enumerate(addresses)]
    eventually(lambda: are_one_cluster(nodes), 30)
    return nodes


def follow_changes(consumers, writer):
    register(writer, "old", version="1")
    consumers.call_only("old")
    register(writer, "new", version="2")
    register(writer, "far", "other", version="1")
    consumers.call_only("old", "new")
    writer.write("split", appid="stock", shares="2=0")
    consumers.call_only("old")
    for host, zone in ("new", "local"), ("old", "local"), ("far", "other"):
        writer.cancel("stock", host, zone)
    consumers.stop_calling()
    register(writer, "back", version="1")
    consumers.call_only("back")


class Counter(StandIn):
    """Passes each request to the next of the servers, and notes when."""

    def __init__(self, *servers):
        self.times, turns = [], itertools.cycle(servers)

        def respond(request):
            self.times.append(time.monotonic())
            return request.pass_on(next(turns))
        super().__init__(respond)

    def count_of_idle_requests(self, seconds=3):
        start = time.monotonic() + 0.5
        time.sleep(seconds + 0.5)
        return sum(start <= each < start + seconds for each in self.times)


@pytest.mark.parametrize("name", PROGRAMS)
def test_the_loop_is_short_and_knows_no_timestamp_and_no_code(name, tmp_path):
    text = example("clients", name, tmp_path, {}).read_text()
    loop = re.search(r"^.*follow\(.*[:{]\n(?: .*\n)+}?", text, re.MULTILINE)[0]
    assert "If-None-Match" in loop and len(loop.splitlines()) <= 12
    assert "timestamp" not in text and "code" not in text


@pytest.mark.long(30)
def test_they_follow_weights_and_outlive_their_node(programs):
    nodes = cluster(programs, 2)
    consumers = Consumers(programs, f"http://{free_address()}", *(node.url for node in nodes))
    register(nodes[1], "light", weight=10)
    register(nodes[1], "heavy", weight=90)
    eventually(lambda: all("heavy" in calls for calls in consumers.next_calls(3)), 30)
    assert all(70 < calls.count("heavy") < 100 for calls in consumers.next_calls(100))
    nodes[0].kill()
    nodes[1].cancel("stock", "heavy", "local")
    consumers.call_only("light")
    nodes[1].kill()
    consumers.call_only("light")


@pytest.mark.long(30)
def test_they_wait_behind_round_robin_over_three_nodes(programs):
    nodes = cluster(programs, 3)
    balancer = Counter(*nodes)
    follow_changes(Consumers(programs, f"http://{balancer.address}"), nodes[0])
    assert balancer.count_of_idle_requests() == 0


@pytest.mark.long(30)
def test_they_wait_behind_forward(programs, node):
    counter = Counter(Forward(programs, node).start())
    follow_changes(Consumers(programs, f"http://{counter.address}"), node)
    assert counter.count_of_idle_requests() == 0


@pytest.mark.long(30)
@pytest.mark.needs("nginx")
def test_a_caching_nginx_gives_them_no_old_list_and_gets_a_request_a_second(
        programs, node, tmp_path):
    counter, address = Counter(node), free_address()
    kinds = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    paths = "".join(f"{kind}_temp_path {tmp_path / kind};" for kind in kinds)
    programs.start("nginx", "-e", "stderr", "-c", programs.save("nginx.conf", f"""
        daemon off; master_process off; pid {tmp_path}/pid; user root;
        events {{}}
        http {{
            access_log off; {paths}
            proxy_cache_path {tmp_path}/cache keys_zone=all:1m;
            server {{
                listen {address};
                location / {{
                    proxy_pass http://{counter.address}; proxy_cache all; proxy_cache_valid any 1h;
                }}
            }}
        }}"""))
    eventually(lambda: get(f"http://{address}/discovery/nodes"))
    follow_changes(Consumers(programs, f"http://{address}"), node)
    assert counter.count_of_idle_requests(3) <= len(PROGRAMS) * 4


@pytest.mark.long(20)
def test_they_keep_their_list_and_pace_behind_a_proxy_that_spoils_the_headers(programs, node):
    def respond(request):
        for name in "Prefer", "If-None-Match":
            del request.headers[name]
        response = request.pass_on(node)
        return response._replace(headers={"ETag": f'"{time.monotonic_ns()}"'})

    counter = Counter(StandIn(respond).address)
    register(node, "only")
    consumers = Consumers(programs, f"http://{counter.address}")
    consumers.call_only("only")
    assert counter.count_of_idle_requests(3) <= len(PROGRAMS) * 4
    # Without `Prefer`, the empty list is an error with HTTP 200.
    node.cancel("stock", "only", "local")
    assert counter.count_of_idle_requests(3) <= len(PROGRAMS) * 4
    consumers.call_only("only")


@pytest.mark.long(30)
def test_they_use_tls_and_a_token(programs, tmp_path):
    tls, secure = new_certificate(tmp_path), free_address()
    acl = programs.save("acl.toml", "[others]\nread = []\n")
    token = new_token(acl, "shop", "--write", "dev/*", "--read", "dev/*")
    node = Node(programs, enforcing(acl) + tls.listener(secure)).start()
    assert node.ask("GET", "balance", appid="stock", zone="local")["code"] == -403
    node.headers["Discovery-Token"] = token
    consumers = Consumers(
        programs, f"https://{secure}", DISCOVERY_TOKEN=token, CURL_CA_BUNDLE=str(tls.chain),
        REQUESTS_CA_BUNDLE="", NODE_EXTRA_CA_CERTS=str(tls.chain))
    follow_changes(consumers, node)
