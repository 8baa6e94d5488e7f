"""`discovery mirror consul` between a real Consul and a node."""
import json
import socket

import pytest

from harness import Node, StandIn, eventually, free_port
from harness.names import dig
from mirrors import SETTINGS, Mirror, Reader, listed, once
from servers import CONSUL_TOKEN, WITH_ACLS, Consul

pytestmark = pytest.mark.needs("consul")
AS_ADMIN = {"CONSUL_HTTP_TOKEN": CONSUL_TOKEN}


class Source(Consul):
    """A server with ACLs, which forgets everything at a restart."""

    def __init__(self, programs):
        super().__init__(programs, "-dev", node_name="server", **WITH_ACLS)

    def mirror(self, node, *flags):
        return Mirror(self.programs, "consul", self.url, node, *flags, env=AS_ADMIN)

    def compare(self, node):
        return once("consul", self.url, node, "--dry-run", env=AS_ADMIN)

    def put(self, path, body=None):
        return self.json("PUT", f"/v1/{path}", body)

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


def seen(server, name, query=""):
    """All that a client reads of a service."""
    entries = server.json("GET", f"/v1/health/service/{name}?{query}")
    fields = ("ID", "Service", "Tags", "Address", "Port", "Meta", "Weights", "TaggedAddresses")
    return sorted(json.dumps([
        {key: each["Service"].get(key) or None for key in fields},
        {key: each["Node"][key] or None for key in ("Node", "Address", "Meta", "Datacenter")},
        sorted([check[key] for key in ("CheckID", "Name", "Status", "ServiceID")]
               for check in each["Checks"])], sort_keys=True) for each in entries)


def test_clients_get_the_same_services_from_both(programs, source):
    dns = free_port()
    node = Node(programs, SETTINGS + f'dns.listen = "127.0.0.1:{dns}"').start()
    source.add("web", 1, Tags=["blue", "a=1"], Meta={"version": "7", "text": "é \"x\", y"},
               Address="10.2.0.1", Weights={"Passing": 3, "Warning": 2})
    source.add("web", 2, "critical")
    source.add("web", 3, "warning", Address="web-3.example")
    source.add("Mixed.case name", 4, Port=0)
    source.add("İx", 5)
    source.put("agent/service/register", {"Name": "own", "Port": 81, "Check": {"TTL": "1h"}})
    source.mirror(node)

    def agree():
        for name in ("web", "mixed.case%20name", "%C4%B0x", "own"):
            eventually(lambda: seen(source, name) == seen(node, name) != [])
            assert seen(source, name, "passing") == seen(node, name, "passing")

    agree()
    assert listed(node, "web", status=1) == [f"web-{n}@m{n}~mirror.sh001" for n in (1, 3)]
    assert dig(dns, "blue.web.service.consul") == ["10.2.0.1"]
    assert "<ipAddr>10.2.0.1</ipAddr>" in node.get("/eureka/apps/WEB/web-1@m1")
    assert "web-1" in node.get("/v1/catalog/node/m1")
    assert node.json("GET", "/v1/agent/services") == {}
    for change in [
            lambda: source.add("web", 2, Meta={"only": "this"}),
            lambda: source.put("agent/check/pass/service:own"),
            lambda: source.put("agent/maintenance?enable=true"),
            lambda: source.put("agent/maintenance?enable=false"),
            lambda: source.put("agent/service/maintenance/own?enable=true"),
            lambda: source.remove("web", 1)]:
        before = seen(source, "web") + seen(source, "own")
        change()
        eventually(lambda: seen(source, "web") + seen(source, "own") != before)
        agree()
    source.put("agent/service/deregister/own")
    eventually(lambda: listed(node, "own") == [])


def test_a_dry_run_shows_the_differences_and_changes_nothing(source, node):
    for number in (1, 2):
        source.add("web", number)
    # The anonymous token sees nothing, which proves nothing.
    assert once("consul", source.url, node, "--dry-run").returncode == 3
    first = source.compare(node)
    assert (first.returncode, first.stdout.splitlines()) == (
        1, ["+ dev web sh001 web-1@m1~mirror.sh001", "+ dev web sh001 web-2@m2~mirror.sh001"])
    assert listed(node, "web") == []
    mirror = source.mirror(node)
    eventually(lambda: source.compare(node).returncode == 0)
    mirror.kill()
    source.add("web", 1, Meta={"color": "red"})
    source.remove("web", 2)
    changed, gone = source.compare(node).stdout.splitlines()
    assert 'metadata.color null -> "red"' in changed and gone.startswith("- dev web sh001 web-2")
    blind = once("consul", source.url, node, "--dry-run")
    assert (blind.returncode, blind.stdout) == (3, "")
    source.leave()
    assert source.compare(node).returncode == 3
    prune = ("consul", source.url, node, "--prune", "--name", "sh001")
    refused = once(*prune)
    assert (refused.returncode, refused.stdout.count("~mirror")) == (1, 2)
    assert "wbe matches no copy" in once(*prune, "--force", "--service", "web,wbe").stderr
    assert len(listed(node, "web")) == 2
    assert once(*prune, "--force").returncode == 0
    assert listed(node, "web") == []


def test_a_provider_that_moves_is_listed_once_at_every_moment(source, node):
    listener = socket.create_server(("127.0.0.1", 0), backlog=4096)
    port = listener.getsockname()[1]
    source.add("web", Address="127.0.0.1", Port=port)
    source.add("other", 2)
    mirrors = [source.mirror(node) for _ in range(2)]
    eventually(lambda: listed(node, "web"))
    own = {"Name": "web", "ID": "web-1", "Address": "127.0.0.1", "Port": port,
           "Check": {"TCP": f"127.0.0.1:{port}", "Interval": "1s"}}

    def states():
        return [{check["Status"] for check in each["Checks"]}
                for each in node.json("GET", "/v1/health/service/web")]

    with Reader(states, [{"passing"}]):
        node.add_service(**own)
        assert listed(node, "web") == ["web-1@127.0.0.1"]
        assert source.compare(node).returncode == 0
        node.call("PUT", "/v1/agent/service/deregister/web-1")
        assert listed(node, "web") == ["web-1@m1~mirror.sh001"]
        node.register("web", "native", f"grpc://127.0.0.1:{port}")
        source.remove("web")
        eventually(lambda: all(each.gauge("instances") == 1 for each in mirrors))
        eventually(lambda: source.compare(node).stdout == "no differences in 1 instance\n")
    assert listed(node, "web") == ["native"]


def test_a_provider_that_goes_back_is_found_again_once_it_is_deregistered(source, node):
    source.add("web")
    source.mirror(node)
    eventually(lambda: listed(node, "web"))
    own, copy = ["web-1@10.1.0.1"], ["web-1@m1~mirror.sh001"]
    node.add_service(Name="web", ID="web-1", Address="10.1.0.1", Port=80,
                     Check={"TTL": "1s", "Status": "passing"})
    with Reader(lambda: listed(node, "web"), own, copy):
        eventually(lambda: listed(node, "web", status=1) == [], 30)
        source.add("web", status="critical")
        eventually(lambda: source.compare(node).returncode == 0)
        source.add("web")
        eventually(lambda: source.compare(node).returncode == 0)
        assert listed(node, "web") == own and listed(node, "web", status=1) == []
        node.call("PUT", "/v1/agent/service/deregister/web-1")
        eventually(lambda: listed(node, "web", status=1) == copy)


@pytest.mark.parametrize("port", [0, 80])
def test_a_provider_that_moves_leaves_its_neighbour_listed(source, node, port):
    for number in (1, 2):
        source.add("db", number, Address="10.2.0.1", Port=port)
    source.mirror(node)
    eventually(lambda: len(listed(node, "db")) == 2)
    node.add_service(Name="db", ID="db-1", Address="10.2.0.1", Port=port)
    assert listed(node, "db") == ["db-1@10.2.0.1", "db-2@m2~mirror.sh001"]


def test_two_sources_with_the_same_names_stay_apart(programs, source, node):
    second = Source(programs)
    source.add("web", Address="10.2.0.1")
    second.add("web", Address="10.3.0.1", status="critical")
    source.mirror(node)
    second.mirror(node, "--name", "b")
    eventually(lambda: listed(node, "web") == ["web-1@m1~mirror.b", "web-1@m1~mirror.sh001"])
    assert listed(node, "web", status=1) == ["web-1@m1~mirror.sh001"]


def test_a_selected_service_that_has_gone_meanwhile_is_removed(source, node):
    source.add("web")
    source.add("other", 2)
    first = source.mirror(node)
    eventually(lambda: listed(node, "web") and listed(node, "other"))
    first.kill()
    source.remove("web")
    mirror = source.mirror(node, "--service", "web", "--keep-missing", "1s")
    mirror.says("keeping 1 instance ")
    eventually(lambda: listed(node, "web") == [])
    assert listed(node, "other")


def test_a_source_that_stops_and_restarts_empty_removes_nothing(source, node):
    for number in (1, 2):
        source.add("web", number)
    mirror = source.mirror(node, "--keep-missing", "6s")
    both = eventually(lambda: len(names := listed(node, "web")) == 2 and names)
    with Reader(lambda: listed(node, "web"), both):
        source.leave()
        mirror.says("trying again")
        source.start()
        mirror.says("keeping 2 instances", 60)
        source.add("web", 1)
        eventually(lambda: mirror.gauge("instances_kept") == 1)
    eventually(lambda: listed(node, "web") == both[:1], 30)


def test_a_source_without_a_leader_removes_nothing(programs, source, node):
    client = source.new_client("client")
    client.add_service(Name="web", Port=80)
    mirror = Mirror(programs, "consul", client.url, node, "--keep-missing", "1s", env=AS_ADMIN)
    eventually(lambda: listed(node, "web"), 30)
    with Reader(lambda: listed(node, "web"), ["web@client~mirror.sh001"]):
        source.kill()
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
        mirror.kill()
        # The next mirror waits as long for this instance as it would for the denied instance.
        source.put("catalog/register", {"Node": "m2", "Address": "10.1.0.2", "Service": {
            "Service": "other", "ID": "next", "Port": 81}})
        source.remove("other", 2)
        Mirror(programs, "consul", source.url, node, *flags)
        eventually(lambda: listed(node, "other") == ["next@m2~mirror.sh001"], 30)


def test_a_dry_run_cannot_tell_if_consul_has_cut_its_catalog(source, node):
    """Consul says so since release 1.11, so a proxy adds the header."""
    def respond(request):
        response = request.pass_on(source)
        if request.path.startswith("/v1/catalog/services"):
            response.headers["X-Consul-Results-Filtered-By-ACLs"] = "true"
        return response

    source.add("web")
    source.mirror(node)
    eventually(lambda: listed(node, "web"))
    url = StandIn(respond).url
    assert [once("consul", url, node, "--dry-run", *more, env=AS_ADMIN).returncode
            for more in ([], ["--service", "w*"], ["--service", "web"])] == [3, 3, 0]


def test_services_are_selected_and_a_bad_record_is_named_once(source, node):
    for name in ("shop-cart", "shop-pay", "web", "db"):
        source.add(name)
    source.add("web", 2, Address="not a host")
    source.add("web", 3, Tags=["x" * 70_000])
    mirror = source.mirror(node, "--service", "SHOP-*, web", "--service", "tpyo")
    eventually(lambda: listed(node, "shop-pay") and listed(node, "web"))
    source.add("web", 4)
    eventually(lambda: listed(node, "web") == [f"web-{n}@m{n}~mirror.sh001" for n in (1, 4)])
    assert listed(node, "db") == []
    for text in ("web-2 on m2 is not mirrored", "web-3@m3", "--service tpyo matches no"):
        mirror.says(text)
        assert mirror.mentions(text) == 1
