"""`discovery mirror consul` between a real Consul and a node."""
import http.server
import json
import socket
import threading
import urllib.request

import pytest

from mirrors import Mirror, Reader, listed, run, start_target
from support import HTTP, dig, eventually, free_port, get, needs, register, status_of
from test_consul_migration import CONSUL_TOKEN, Agent

pytestmark = needs("consul")
AS_ADMIN = {"CONSUL_HTTP_TOKEN": CONSUL_TOKEN}


class Source(Agent):
    """A server with ACLs, which forgets everything at a restart."""

    def __init__(self, programs):
        super().__init__(programs, "server", "-dev")
        self.url = f"http://127.0.0.1:{self.port}"

    def put(self, path, body=None):
        request = urllib.request.Request(
            f"{self.url}/v1/{path}", json.dumps(body).encode(), {"X-Consul-Token": CONSUL_TOKEN},
            method="PUT")
        with HTTP.open(request, timeout=5) as response:
            return json.loads(response.read() or "null")

    def add(self, name, number=1, status="passing", machine=None, **service):
        key = f"{name}-{number}"
        self.put("catalog/register", {
            "Node": machine or f"m{number}", "Address": f"10.1.0.{number}",
            "NodeMeta": {"rack": "r1"},
            "Service": {"Service": name, "ID": key, "Port": 80, **service},
            "Check": {"CheckID": key, "Name": "up", "ServiceID": key, "Status": status}})

    def remove(self, name, number=1):
        self.put("catalog/deregister", {"Node": f"m{number}", "ServiceID": f"{name}-{number}"})


@pytest.fixture
def source(programs):
    return Source(programs)


@pytest.fixture
def node(programs, tmp_path):
    return start_target(programs, tmp_path)


def seen(url, name, query=""):
    """All that a client reads of a service."""
    entries = json.loads(get(
        f"{url}/v1/health/service/{name}?{query}", {"X-Consul-Token": CONSUL_TOKEN}))
    fields = ("ID", "Service", "Tags", "Address", "Port", "Meta", "Weights", "TaggedAddresses")
    return sorted(json.dumps([
        {key: each["Service"].get(key) or None for key in fields},
        {key: each["Node"][key] or None for key in ("Node", "Address", "Meta", "Datacenter")},
        sorted([check[key] for key in ("CheckID", "Name", "Status", "ServiceID")]
               for check in each["Checks"])], sort_keys=True) for each in entries)


def test_clients_get_the_same_services_from_both(programs, source, tmp_path):
    dns = free_port()
    node = start_target(programs, tmp_path, f'dns.listen = "127.0.0.1:{dns}"')
    source.add("web", 1, Tags=["blue", "a=1"], Meta={"version": "7", "text": "é \"x\", y"},
               Address="10.2.0.1", Weights={"Passing": 3, "Warning": 2})
    source.add("web", 2, "critical")
    source.add("web", 3, "warning", Address="web-3.example")
    source.add("Mixed.case name", 4, Port=0)
    source.add("İx", 5)
    source.put("agent/service/register", {"Name": "own", "Port": 81, "Check": {"TTL": "1h"}})
    Mirror(programs, "consul", source.url, node, env=AS_ADMIN)

    def agree():
        for name in ("web", "mixed.case%20name", "%C4%B0x", "own"):
            eventually(lambda: seen(source.url, name) == seen(f"http://{node}", name) != [])
            assert seen(source.url, name, "passing") == seen(f"http://{node}", name, "passing")

    agree()
    assert listed(node, "web", status=1) == [f"web-{n}@m{n}~mirror.sh001" for n in (1, 3)]
    assert dig(dns, "blue.web.service.consul") == ["10.2.0.1"]
    assert "<ipAddr>10.2.0.1</ipAddr>" in get(f"http://{node}/eureka/apps/WEB/web-1@m1")
    assert "web-1" in get(f"http://{node}/v1/catalog/node/m1")
    assert json.loads(get(f"http://{node}/v1/agent/services")) == {}
    for change in [
            lambda: source.add("web", 2, Meta={"only": "this"}),
            lambda: source.put("agent/check/pass/service:own"),
            lambda: source.put("agent/maintenance?enable=true"),
            lambda: source.put("agent/maintenance?enable=false"),
            lambda: source.put("agent/service/maintenance/own?enable=true"),
            lambda: source.remove("web", 1)]:
        before = seen(source.url, "web") + seen(source.url, "own")
        change()
        eventually(lambda: seen(source.url, "web") + seen(source.url, "own") != before)
        agree()
    source.put("agent/service/deregister/own")
    eventually(lambda: listed(node, "own") == [])


def test_a_dry_run_shows_the_differences_and_changes_nothing(programs, source, node):
    for number in (1, 2):
        source.add("web", number)
    # The anonymous token sees nothing, which proves nothing.
    assert run("consul", source.url, node, "--dry-run").returncode == 3
    first = run("consul", source.url, node, "--dry-run", env=AS_ADMIN)
    assert (first.returncode, first.stdout.splitlines()) == (
        1, ["+ dev web sh001 web-1@m1~mirror.sh001", "+ dev web sh001 web-2@m2~mirror.sh001"])
    assert listed(node, "web") == []
    mirror = Mirror(programs, "consul", source.url, node, env=AS_ADMIN)
    eventually(lambda: run("consul", source.url, node, "--dry-run", env=AS_ADMIN).returncode == 0)
    mirror.process.kill()
    source.add("web", 1, Meta={"color": "red"})
    source.remove("web", 2)
    changed, gone = run("consul", source.url, node, "--dry-run", env=AS_ADMIN).stdout.splitlines()
    assert 'metadata.color null -> "red"' in changed and gone.startswith("- dev web sh001 web-2")
    blind = run("consul", source.url, node, "--dry-run")
    assert (blind.returncode, blind.stdout) == (3, "")
    source.stop()
    assert run("consul", source.url, node, "--dry-run", env=AS_ADMIN).returncode == 3
    prune = ("consul", source.url, node, "--prune", "--name", "sh001")
    refused = run(*prune)
    assert (refused.returncode, refused.stdout.count("~mirror")) == (1, 2)
    assert "wbe matches no copy" in run(*prune, "--force", "--service", "web,wbe").stderr
    assert len(listed(node, "web")) == 2
    assert run(*prune, "--force").returncode == 0
    assert listed(node, "web") == []


def test_a_provider_that_moves_is_listed_once_at_every_moment(programs, source, node):
    listener = socket.create_server(("127.0.0.1", 0), backlog=4096)
    port = listener.getsockname()[1]
    source.add("web", Address="127.0.0.1", Port=port)
    source.add("other", 2)
    mirrors = [Mirror(programs, "consul", source.url, node, env=AS_ADMIN) for _ in range(2)]
    eventually(lambda: listed(node, "web"))
    own = {"Name": "web", "ID": "web-1", "Address": "127.0.0.1", "Port": port,
           "Check": {"TCP": f"127.0.0.1:{port}", "Interval": "1s"}}
    agent = f"http://{node}/v1/agent/service"

    def states():
        return [{check["Status"] for check in each["Checks"]}
                for each in json.loads(get(f"http://{node}/v1/health/service/web"))]

    with Reader(states, [{"passing"}]):
        assert status_of("PUT", f"{agent}/register", own) == 200
        assert listed(node, "web") == ["web-1@127.0.0.1"]
        assert run("consul", source.url, node, "--dry-run", env=AS_ADMIN).returncode == 0
        assert status_of("PUT", f"{agent}/deregister/web-1") == 200
        assert listed(node, "web") == ["web-1@m1~mirror.sh001"]
        register(node, "web", "native", f"grpc://127.0.0.1:{port}", "dev", "sh001")
        source.remove("web")
        eventually(lambda: all(each.gauge("instances") == 1 for each in mirrors))
        eventually(lambda: run("consul", source.url, node, "--dry-run", env=AS_ADMIN).stdout
                   == "no differences in 1 instance\n")
    assert listed(node, "web") == ["native"]


def test_a_provider_that_goes_back_is_found_again_once_it_is_deregistered(programs, source, node):
    source.add("web")
    Mirror(programs, "consul", source.url, node, env=AS_ADMIN)
    eventually(lambda: listed(node, "web"))
    own, copy = ["web-1@10.1.0.1"], ["web-1@m1~mirror.sh001"]
    assert status_of("PUT", f"http://{node}/v1/agent/service/register", {
        "Name": "web", "ID": "web-1", "Address": "10.1.0.1", "Port": 80,
        "Check": {"TTL": "1s", "Status": "passing"}}) == 200
    with Reader(lambda: listed(node, "web"), own, copy):
        eventually(lambda: listed(node, "web", status=1) == [], 30)
        source.add("web", status="critical")
        eventually(
            lambda: run("consul", source.url, node, "--dry-run", env=AS_ADMIN).returncode == 0)
        source.add("web")
        eventually(
            lambda: run("consul", source.url, node, "--dry-run", env=AS_ADMIN).returncode == 0)
        assert listed(node, "web") == own and listed(node, "web", status=1) == []
        assert status_of("PUT", f"http://{node}/v1/agent/service/deregister/web-1") == 200
        eventually(lambda: listed(node, "web", status=1) == copy)


@pytest.mark.parametrize("port", [0, 80])
def test_a_provider_that_moves_leaves_its_neighbour_listed(programs, source, node, port):
    for number in (1, 2):
        source.add("db", number, Address="10.2.0.1", Port=port)
    Mirror(programs, "consul", source.url, node, env=AS_ADMIN)
    eventually(lambda: len(listed(node, "db")) == 2)
    assert status_of("PUT", f"http://{node}/v1/agent/service/register", {
        "Name": "db", "ID": "db-1", "Address": "10.2.0.1", "Port": port}) == 200
    assert listed(node, "db") == ["db-1@10.2.0.1", "db-2@m2~mirror.sh001"]


def test_two_sources_with_the_same_names_stay_apart(programs, source, node):
    second = Source(programs)
    source.add("web", Address="10.2.0.1")
    second.add("web", Address="10.3.0.1", status="critical")
    Mirror(programs, "consul", source.url, node, env=AS_ADMIN)
    Mirror(programs, "consul", second.url, node, "--name", "b", env=AS_ADMIN)
    eventually(lambda: listed(node, "web") == ["web-1@m1~mirror.b", "web-1@m1~mirror.sh001"])
    assert listed(node, "web", status=1) == ["web-1@m1~mirror.sh001"]


def test_a_selected_service_that_has_gone_meanwhile_is_removed(programs, source, node):
    source.add("web")
    source.add("other", 2)
    first = Mirror(programs, "consul", source.url, node, env=AS_ADMIN)
    eventually(lambda: listed(node, "web") and listed(node, "other"))
    first.process.kill()
    source.remove("web")
    mirror = Mirror(
        programs, "consul", source.url, node, "--service", "web", "--keep-missing", "1s",
        env=AS_ADMIN)
    mirror.says("keeping 1 instance ")
    eventually(lambda: listed(node, "web") == [])
    assert listed(node, "other")


def test_a_source_that_stops_and_restarts_empty_removes_nothing(programs, source, node):
    for number in (1, 2):
        source.add("web", number)
    mirror = Mirror(programs, "consul", source.url, node, "--keep-missing", "6s", env=AS_ADMIN)
    both = eventually(lambda: len(names := listed(node, "web")) == 2 and names)
    with Reader(lambda: listed(node, "web"), both):
        source.stop()
        mirror.says("trying again")
        source.start()
        mirror.says("keeping 2 instances", 60)
        source.add("web", 1)
        eventually(lambda: mirror.gauge("instances_kept") == 1)
    eventually(lambda: listed(node, "web") == both[:1], 30)


def test_a_source_without_a_leader_removes_nothing(programs, node, tmp_path):
    server = Agent(programs, "server", "-dev")
    client = Agent(
        programs, "client", "-retry-join", f"127.0.0.1:{server.serf}", "-data-dir", tmp_path / "c")
    url = f"http://127.0.0.1:{client.port}"
    assert status_of("PUT", f"{url}/v1/agent/service/register?token={CONSUL_TOKEN}", {
        "Name": "web", "Port": 80}) == 200
    mirror = Mirror(programs, "consul", url, node, "--keep-missing", "1s", env=AS_ADMIN)
    eventually(lambda: listed(node, "web"), 30)
    with Reader(lambda: listed(node, "web"), ["web@client~mirror.sh001"]):
        server.process.kill()
        mirror.says("HTTP status 500", 60)


@pytest.mark.parametrize("rules", [
    'node_prefix "" { policy = "read" } service "other" { policy = "read" }',
    'node "m2" { policy = "read" } service_prefix "" { policy = "read" }'])
def test_a_denied_read_removes_nothing(programs, source, node, tmp_path, rules):
    everything = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }'
    policy = source.put("acl/policy", {"Name": "mirror", "Rules": everything})
    token = tmp_path / "token"
    token.write_text(source.put("acl/token", {"Policies": [{"Name": "mirror"}]})["SecretID"] + "\n")
    source.add("web")
    source.add("other", 2)
    flags = ("--token-file", token, "--keep-missing", "1s")
    mirror = Mirror(programs, "consul", source.url, node, *flags)
    eventually(lambda: listed(node, "web") and listed(node, "other"))
    with Reader(lambda: listed(node, "web"), ["web-1@m1~mirror.sh001"]):
        source.put(f"acl/policy/{policy['ID']}", {"Name": "mirror", "Rules": rules})
        source.add("web", Tags=["unseen"])
        mirror.says("web cannot be read")
        eventually(lambda: mirror.gauge("instances_kept") >= 1)
        mirror.process.kill()
        # The next mirror waits as long for this instance as it would for the denied instance.
        source.put("catalog/register", {"Node": "m2", "Address": "10.1.0.2", "Service": {
            "Service": "other", "ID": "next", "Port": 81}})
        source.remove("other", 2)
        Mirror(programs, "consul", source.url, node, *flags)
        eventually(lambda: listed(node, "other") == ["next@m2~mirror.sh001"], 30)


def test_a_dry_run_cannot_tell_if_consul_has_cut_its_catalog(programs, source, node):
    """Consul says so since release 1.11, so a proxy adds the header."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            if not self.path.startswith("/v1/"):
                return self.send_error(404)
            reply = HTTP.open(urllib.request.Request(source.url + self.path, headers=self.headers))
            self.send_response(200)
            self.send_header("X-Consul-Index", reply.headers["X-Consul-Index"] or "1")
            if self.path.startswith("/v1/catalog/services"):
                self.send_header("X-Consul-Results-Filtered-By-ACLs", "true")
            self.end_headers()
            self.wfile.write(reply.read())

    source.add("web")
    Mirror(programs, "consul", source.url, node, env=AS_ADMIN)
    eventually(lambda: listed(node, "web"))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{proxy.server_port}"
        codes = [run("consul", url, node, "--dry-run", *more, env=AS_ADMIN).returncode
                 for more in ([], ["--service", "w*"], ["--service", "web"])]
        proxy.shutdown()
    assert codes == [3, 3, 0]


def test_an_instance_that_poses_as_a_copy_fails_no_machine(node):
    assert status_of("PUT", f"http://{node}/v1/agent/service/register", {
        "Name": "web", "Address": "10.1.0.1", "Port": 80}) == 200
    reply = json.loads(get(f"http://{node}/discovery/fetch?appid=web&env=dev&status=3"))
    (own,) = reply["data"]["instances"]["sh001"]
    check = {"id": "forged", "name": "x", "status": "critical", "notes": "", "output": "",
             "isOfMachine": True}
    forged = {"discovery.consul.fixed": json.dumps([check]), "discovery.hosts": "10.1.0.1"}
    register(node, "other", "a~mirror.x", own["addrs"][0], "dev", "sh001", own["metadata"] | forged)
    assert "forged" in get(f"http://{node}/v1/health/service/other")
    machine = json.loads(get(f"http://{node}/v1/health/service/web"))[0]["Node"]["Node"]
    assert "forged" not in get(f"http://{node}/v1/health/node/{machine}")


def test_services_are_selected_and_a_bad_record_is_named_once(programs, source, node):
    for name in ("shop-cart", "shop-pay", "web", "db"):
        source.add(name)
    source.add("web", 2, Address="not a host")
    source.add("web", 3, Tags=["x" * 70_000])
    mirror = Mirror(
        programs, "consul", source.url, node, "--service", "SHOP-*, web", "--service", "tpyo",
        env=AS_ADMIN)
    eventually(lambda: listed(node, "shop-pay") and listed(node, "web"))
    source.add("web", 4)
    eventually(lambda: listed(node, "web") == [f"web-{n}@m{n}~mirror.sh001" for n in (1, 4)])
    assert listed(node, "db") == []
    for text in ("web-2 on m2 is not mirrored", "web-3@m3", "--service tpyo matches no"):
        mirror.says(text)
        assert mirror.mentions(text) == 1


def test_a_node_is_no_source(node):
    result = run("consul", f"http://{node}", node)
    assert result.returncode == 4 and "is a Discovery node" in result.stderr
