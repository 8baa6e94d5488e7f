"""Consul's clients. Each scenario runs against real Consul, a node, and a forwarder before one."""
import itertools
import json
import subprocess
import threading
import time
import urllib.parse

import consul
import pytest

from harness import Forward, Node, backend, eventually, free_address, free_port, get, run
from harness.names import dig
from servers import Consul, Prometheus


class Native(Node):
    """Instances register natively, and have their metadata as tags."""

    def __init__(self, programs, allow="127.0.0.1"):
        self.dns = free_port()
        super().__init__(programs, f"""
            consul.enabled = true
            dns.listen = "127.0.0.1:{self.dns}"
            checks.allow = ["{allow}"]""")
        self.start()

    def add(self, name, host, port, meta):
        self.register(name, host, f"http://127.0.0.1:{port}", metadata=meta)

    def remove(self, name, host):
        self.cancel(name, host)


class Forwarded(Native):
    """`discovery forward` has the place of the agent."""

    def __init__(self, programs):
        super().__init__(programs)
        self.address = Forward(programs, self.address).start().address


class RealConsul(Consul):
    def __init__(self, programs):
        super().__init__(programs, "-dev")
        # The leader lists the node first, and the agent's first sync adds the node's metadata.
        eventually(lambda: self.json("GET", "/v1/catalog/nodes")[0]["Meta"], 30)

    def add(self, name, host, port, meta):
        self.add_service(
            Name=name, ID=f"{name}:{host}", Address="127.0.0.1", Port=port,
            Tags=[f"{key}={value}" for key, value in sorted(meta.items())],
            Meta={key: value for key, value in meta.items() if "." not in key})
        eventually(lambda: f"{name}:{host}" in self.get(f"/v1/catalog/service/{name}"))

    def remove(self, name, host):
        self.call("PUT", f"/v1/agent/service/deregister/{name}:{host}")


@pytest.fixture(params=[
    Native, Forwarded, pytest.param(RealConsul, marks=pytest.mark.needs("consul"))])
def registry(request, programs):
    return request.param(programs)


def client_of(registry):
    return consul.Consul(port=registry.port)


def add_node(registry, name, address, **more):
    registry.call("PUT", "/v1/catalog/register", {"Node": name, "Address": address, **more})


def test_py_consul_reads_and_blocks(registry):
    client = client_of(registry)
    index, entries = client.health.service("web")
    assert entries == []
    threading.Timer(0.2, registry.add, ["web", "a", 81, {"color": "blue"}]).start()
    while not entries:
        index, entries = client.health.service("web", index=index, wait="10s", passing=True)
    service = entries[0]["Service"]
    assert [service[key] for key in ["ID", "Service", "Address", "Port", "Tags", "Meta"]] == [
        "web:a", "web", "127.0.0.1", 81, ["color=blue"], {"color": "blue"}]
    assert service["Weights"] == {"Passing": 1, "Warning": 1}
    assert entries[0]["Node"]["Datacenter"] == "sh001"
    assert {check["Status"] for check in entries[0]["Checks"]} == {"passing"}
    began = time.monotonic()
    assert client.health.service("web", index=index, wait="300ms")[0] == index
    assert time.monotonic() - began >= 0.3
    registry.add("web", "b", 82, {})
    assert len(client.health.service("web", tag="COLOR=blue")[1]) == 1
    assert sorted(each["ServicePort"] for each in client.catalog.service("web")[1]) == [81, 82]
    assert client.catalog.services()[1]["web"] == ["color=blue"]
    assert client.catalog.datacenters() == ["sh001"]
    assert client.agent.self()["Config"]["Datacenter"] == "sh001"
    assert client.status.leader() in client.status.peers()
    assert client.kv.get("config/", recurse=True)[1] is None
    for host in "ab":
        registry.remove("web", host)
    eventually(lambda: client.health.service("web")[1] == [])
    assert int(client.health.service("web")[0]) > int(index)


def states(client, name="web"):
    """The status of each check of a service, by its ID."""
    return {check["CheckID"]: check["Status"] for check in client.health.checks(name)[1]}


def test_py_consul_registers_with_checks(registry):
    client = client_of(registry)
    agent, web = client.agent, backend()
    port = web.server_port
    sent = {"Tags": ["b", "a=1", "b"], "Meta": {"a": "2"}, "Weights": {"Passing": 3, "Warning": 1}}

    def register_web(check=None):
        assert agent.service.register(
            "web", "w:1", "127.0.0.1", port, sent["Tags"], check, meta=sent["Meta"],
            weights=sent["Weights"])

    register_web(consul.Check.ttl("1h"))
    eventually(lambda: states(client) == {"service:w:1": "critical"})
    assert {key: agent.services()["w:1"][key] for key in sent} == sent
    assert dig(registry.dns, "web.service.consul") == []
    agent.check.ttl_warn("service:w:1", "hot")
    eventually(lambda: states(client) == {"service:w:1": "warning"})
    assert agent.checks()["service:w:1"]["Output"] == "hot"
    assert client.health.service("web", passing=True)[1] == []
    assert dig(registry.dns, "B.web.service.sh001.consul") == ["127.0.0.1"]
    agent.check.ttl_pass("service:w:1")
    for name, check in [("http", consul.Check.http(web.url, "1s")),
                        ("tcp", consul.Check.tcp("127.0.0.1", free_port(), "1s"))]:
        agent.check.register(name, check, service_id="w:1")
    register_web()
    eventually(lambda: states(client) == {
        "service:w:1": "passing", "http": "passing", "tcp": "critical"})
    agent.check.deregister("tcp")
    eventually(lambda: client.health.service("WEB", passing=True)[1])
    [record] = dig(registry.dns, "_web._tcp.consul", "SRV")
    assert record.split()[:3] == ["1", "3", str(port)]
    assert dig(registry.dns, record.split()[3]) == ["127.0.0.1"]
    agent.service.register("moved", "w:1", "127.0.0.1", port)
    eventually(lambda: client.catalog.service("moved")[1] and not client.catalog.service("web")[1])
    assert agent.service.deregister("w:1")
    eventually(lambda: "moved" not in client.catalog.services()[1])


def test_wrong_writes_get_the_same_status(registry):
    def put(path, body=None):
        return registry.send("PUT", f"/v1/agent/{path}", body).status

    services = [
        {}, {"Name": "a", "Port": "1"}, {"Name": "a", "Address": "0.0.0.0"},
        {"Name": "a", "Weights": {"Passing": 0}}, {"Name": "a", "Meta": {"a.b": "c"}},
        {"Name": "a", "Check": {"HTTP": "http://127.0.0.1:1/"}},
        {"Name": "a", "Check": {"TTL": "1s", "Interval": "1s"}}]
    assert [put("service/register", service) for service in services] == [400] * len(services)
    paths = [
        "service/deregister/none", "check/deregister/none", "check/pass/none",
        "service/maintenance/none?enable=true", "service/maintenance/none"]
    assert [put(path) for path in paths] == [200, 200, 500, 404, 400]
    assert put("check/update/none", {"Status": "fine"}) == 400


@pytest.mark.needs("consul")
def test_the_command_registers_and_maintains(registry):
    def command(first, *words):
        return run("consul", *first.split(), f"-http-addr={registry}", *words)

    def addresses():
        return dig(registry.dns, "v1.web.service.consul")

    command("services register", "-name=web", "-port=81", "-tag=v1", "-meta=a=b")
    eventually(lambda: addresses() == ["127.0.0.1"])
    command("maint", "-enable", "-service=web", "-reason=new disk")
    assert "new disk" in command("maint")
    eventually(lambda: addresses() == [])
    command("maint", "-disable", "-service=web")
    eventually(addresses)
    command("maint", "-enable", "-reason=new kernel")
    assert "new kernel" in command("maint")
    eventually(lambda: addresses() == [])
    command("maint", "-disable")
    eventually(addresses)
    command("services deregister", "-id=web")
    eventually(lambda: "web" not in command("catalog services"))


@pytest.mark.needs("consul")
def test_the_command_lists_and_watches(registry):
    def command(*words):
        return run("consul", *words, f"-http-addr={registry}")

    registry.add("web", "a", 81, {"color": "blue"})
    services = command("catalog", "services", "-tags")
    assert ["web", "color=blue"] in map(str.split, services.splitlines())
    assert "127.0.0.1" in command("catalog", "nodes", "-service=web")
    assert "sh001" in command("catalog", "nodes")
    assert "alive" in command("members") and "leader_addr" in command("info")
    assert json.loads(command("watch", "-type=service", "-service=web"))[0]["Service"]["Port"] == 81
    assert "web" in json.loads(command("watch", "-type=services"))


@pytest.mark.needs("traefik")
def test_traefik_carries_traffic(registry, programs):
    meta = {"traefik.enable": "true", "traefik.http.routers.web.rule": "PathPrefix(`/`)"}
    for host in "ab":
        registry.add("web", host, backend(host).server_port, meta)
    front, provider = free_address(), "--providers.consulcatalog"
    programs.start(
        "traefik", "--global.checknewversion=false", "--global.sendanonymoususage=false",
        f"--entrypoints.web.address={front}", "--providers.providersthrottleduration=100ms",
        f"{provider}.endpoint.address={registry}", f"{provider}.watch=true",
        f"{provider}.exposedbydefault=false")

    def served():
        return {get(f"http://{front}/") for _ in range(4)}

    def has_dropped_a():
        # Traefik discards a change that comes while it reads the catalog, until the next one.
        registry.add(f"other{next(numbers)}", "c", 81, {})
        return served() == {"b"}

    numbers = itertools.count()
    eventually(lambda: served() == {"a", "b"}, seconds=30)
    registry.remove("web", "a")
    eventually(has_dropped_a, seconds=30)


@pytest.mark.needs("prometheus")
def test_prometheus_finds_targets(registry, programs):
    registry.add("web", "a", 81, {"color": "blue"})
    add_node(registry, "n1", "127.0.0.2", NodeMeta={"os": "bsd"},
             Service={"Service": "db", "Port": 82})
    server = Prometheus(programs, {"scrape_configs": [{"job_name": "web", "consul_sd_configs": [
        {"server": registry.address, "tags": ["color=blue"], "refresh_interval": "1s"},
        {"server": registry.address, "node_meta": {"os": "bsd"}, "refresh_interval": "1s"}]}]})

    def targets():
        return {each["labels"]["instance"]: each["discoveredLabels"] for each in server.targets()}

    eventually(lambda: set(targets()) == {"127.0.0.1:81", "127.0.0.2:82"}, 30)
    assert targets()["127.0.0.2:82"]["__meta_consul_metadata_os"] == "bsd"
    labels = targets()["127.0.0.1:81"]
    names = ["service", "dc", "health", "service_port", "service_metadata_color"]
    assert [labels[f"__meta_consul_{name}"] for name in names] == [
        "web", "sh001", "passing", "81", "blue"]


def test_a_machine_has_checks_and_a_maintenance(registry):
    client = client_of(registry)
    agent, name = client.agent, client.agent.self()["Config"]["NodeName"]

    def checks():
        return {each["CheckID"]: each["Status"] for each in client.health.node(name)[1]}

    def status():
        return registry.send("GET", "/v1/agent/health/service/name/web").status

    def serves():
        return (len(client.health.service("web", passing=True)[1]),
                dig(registry.dns, "web.service.consul"), status())

    eventually(lambda: checks() == {"serfHealth": "passing"})
    assert [each["Node"] for each in client.catalog.nodes()[1]] == [name]
    assert agent.self()["Member"] in agent.members()
    assert client.catalog.service("consul")[1][0]["Node"] == name
    assert status() == 404
    agent.service.register("web", port=81)
    agent.check.register("disk", consul.Check.ttl("1h"))
    eventually(lambda: checks().get("disk") == "critical" and serves() == (0, [], 503))
    agent.check.ttl_pass("disk")
    eventually(lambda: serves() == (1, ["127.0.0.1"], 200))
    assert client.catalog.node(name)[1]["Services"]["web"]["Port"] == 81
    assert agent.services()["web"]["Address"] == ""
    agent.maintenance(True, "new disk")
    eventually(lambda: serves() == (0, [], 503))
    assert agent.checks()["_node_maintenance"]["Notes"] == "new disk"
    agent.maintenance(False)
    agent.service.maintenance("web", True)
    agent.check.deregister("_service_maintenance:web")
    agent.check.deregister("disk")
    eventually(lambda: agent.checks() == {} and serves()[0] == 1)


def test_the_catalog_takes_nodes_and_filters(registry):
    catalog = client_of(registry).catalog
    for node, os, tags in [("n2", "bsd", ["old"]), ("n1", "linux", ["new", "v=2"])]:
        add_node(registry, node, f"192.0.2.{node[1]}", NodeMeta={"os": os},
                 Service={"Service": "db", "Tags": tags, "Port": 5432},
                 Check={"Name": "up", "Status": "passing" if os == "linux" else "warning"})

    def nodes(path, **query):
        return [each["Node"]["Node"] if "Checks" in each else each["Node"]
                for each in registry.json("GET", f"/v1/{path}?{urllib.parse.urlencode(query)}")]

    assert nodes("health/service/db") == ["n1", "n2"]
    assert nodes("health/service/db", passing=1) == ["n1"]
    assert nodes("catalog/nodes", **{"node-meta": "os:bsd"}) == ["n2"]
    for path, expression in [
            ("health/service/db", '"v=2" in Service.Tags and Node.Meta.os matches "^li"'),
            ("health/service/db", 'Checks.Status == passing and Service.Kind != "connect-proxy"'),
            ("catalog/service/db", "not (old in ServiceTags) and ServicePort == 5432"),
            ("health/state/any", "CheckID == up and Status != warning"),
            ("catalog/nodes", "Address == `192.0.2.1`")]:
        assert nodes(path, filter=expression) == ["n1"], expression
    assert registry.send("GET", "/v1/catalog/nodes?dc=none").status == 500
    assert catalog.deregister("n1", service_id="db") and catalog.deregister("n2")
    assert catalog.node("n1")[1]["Services"] == {} and catalog.node("n2")[1] is None


@pytest.mark.needs("luajit")
def test_an_index_survives_luajit(registry):
    """APISIX keeps the index as a number, and sends it back as LuaJIT prints it."""
    registry.add("web", "a", 81, {})
    client = client_of(registry)
    index = client.health.service("web")[0]
    printed = subprocess.check_output(["luajit", "-e", f"print(tonumber('{index}'))"], text=True)
    began = time.monotonic()
    assert client.health.service("web", index=printed.strip(), wait="200ms")[0] == index
    assert time.monotonic() - began >= 0.2
