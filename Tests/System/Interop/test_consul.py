"""Consul's clients. Each scenario runs against real Consul, a node, and a forwarder before one."""
import itertools
import json
import subprocess
import threading
import time
import urllib.parse
from functools import partial

import consul
import pytest

from support import (
    DISCOVERY, dig, eventually, free_port, get, needs, post, register, start_backend, start_node,
    status_of)


class Node:
    """Instances register natively, and have their metadata as tags."""

    def __init__(self, programs, folder, allow="127.0.0.1"):
        self.dns = free_port()
        self.address = start_node(programs, folder, f"""
            consul.enabled = true
            dns.listen = "127.0.0.1:{self.dns}"
            checks.allow = ["{allow}"]""")

    def add(self, name, host, port, meta):
        register(self.address, name, host, f"http://127.0.0.1:{port}", "dev", "sh001", meta)

    def remove(self, name, host):
        post(self.address, "cancel", appid=name, hostname=host, env="dev", zone="sh001")


class ForwardedNode(Node):
    """`discovery forward` has the place of the agent."""

    def __init__(self, programs, folder):
        super().__init__(programs, folder)
        node, self.address = self.address, f"127.0.0.1:{free_port()}"
        programs.start(DISCOVERY, "forward", "--server", node, "--listen", self.address)
        eventually(lambda: get(f"http://{self.address}/v1/status/leader"))


class RealConsul:
    def __init__(self, programs, folder):
        port, self.dns = free_port(), free_port()
        self.address, self.client = f"127.0.0.1:{port}", consul.Consul(port=port)
        programs.start(
            "consul", "agent", "-dev", "-datacenter", "sh001", "-http-port", port,
            "-dns-port", self.dns, "-grpc-port", -1, "-serf-wan-port", -1,
            "-serf-lan-port", free_port(), "-server-port", free_port(), "-log-level", "err",
            "-hcl", "disable_update_check = true")
        eventually(lambda: "consul" in get(f"http://{self.address}/v1/catalog/services"))
        # The leader lists the node first, and the agent's first sync adds the node's metadata.
        eventually(lambda: self.client.catalog.nodes()[1][0]["Meta"], 30)

    def add(self, name, host, port, meta):
        tags = [f"{key}={value}" for key, value in sorted(meta.items())]
        self.client.agent.service.register(
            name, f"{name}:{host}", "127.0.0.1", port, tags,
            meta={key: value for key, value in meta.items() if "." not in key})
        eventually(lambda: f"{name}:{host}" in str(self.client.catalog.service(name)))

    def remove(self, name, host):
        self.client.agent.service.deregister(f"{name}:{host}")


@pytest.fixture(params=[Node, ForwardedNode, pytest.param(RealConsul, marks=needs("consul"))])
def registry(request, programs, tmp_path):
    return request.param(programs, tmp_path)


def client_of(registry):
    return consul.Consul(port=int(registry.address.split(":")[1]))


def add_node(registry, name, address, **more):
    body = {"Node": name, "Address": address, **more}
    assert status_of("PUT", f"http://{registry.address}/v1/catalog/register", body) == 200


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
    agent, backend = client.agent, start_backend("")
    port = int(backend.split(":")[2])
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
    for name, check in [("http", consul.Check.http(backend, "1s")),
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
        return status_of("PUT", f"http://{registry.address}/v1/agent/{path}", body)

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


@needs("consul")
def test_the_command_registers_and_maintains(registry):
    def run(first, *words):
        command = ["consul", *first.split(), f"-http-addr={registry.address}", *words]
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout

    def addresses():
        return dig(registry.dns, "v1.web.service.consul")

    run("services register", "-name=web", "-port=81", "-tag=v1", "-meta=a=b")
    eventually(lambda: addresses() == ["127.0.0.1"])
    run("maint", "-enable", "-service=web", "-reason=new disk")
    assert "new disk" in run("maint")
    eventually(lambda: addresses() == [])
    run("maint", "-disable", "-service=web")
    eventually(addresses)
    run("maint", "-enable", "-reason=new kernel")
    assert "new kernel" in run("maint")
    eventually(lambda: addresses() == [])
    run("maint", "-disable")
    eventually(addresses)
    run("services deregister", "-id=web")
    eventually(lambda: "web" not in run("catalog services"))


@needs("consul")
def test_the_command_lists_and_watches(registry):
    def run(*words):
        command = ["consul", *words, f"-http-addr={registry.address}"]
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout

    registry.add("web", "a", 81, {"color": "blue"})
    assert ["web", "color=blue"] in map(str.split, run("catalog", "services", "-tags").split("\n"))
    assert "127.0.0.1" in run("catalog", "nodes", "-service=web")
    assert "sh001" in run("catalog", "nodes")
    assert "alive" in run("members") and "leader_addr" in run("info")
    assert json.loads(run("watch", "-type=service", "-service=web"))[0]["Service"]["Port"] == 81
    assert "web" in json.loads(run("watch", "-type=services"))


def start_traefik(programs, registry):
    front, provider = f"127.0.0.1:{free_port()}", "--providers.consulcatalog"
    programs.start(
        "traefik", "--global.checknewversion=false", "--global.sendanonymoususage=false",
        f"--entrypoints.web.address={front}", "--providers.providersthrottleduration=100ms",
        f"{provider}.endpoint.address={registry.address}", f"{provider}.watch=true",
        f"{provider}.exposedbydefault=false")
    return front


@needs("traefik")
def test_traefik_carries_traffic(registry, programs):
    meta = {"traefik.enable": "true", "traefik.http.routers.web.rule": "PathPrefix(`/`)"}
    for host in "ab":
        registry.add("web", host, int(start_backend(host).split(":")[2]), meta)
    front = start_traefik(programs, registry)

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


@needs("traefik")
def test_traefik_notices_a_service_without_a_check(programs, tmp_path):
    """Consul itself shows a watcher no change if the machine has such a service already."""
    node, port = Node(programs, tmp_path), int(start_backend("new").split(":")[2])
    tags = ["traefik.enable=true", "traefik.http.routers.web.rule=PathPrefix(`/`)"]
    register_web = partial(client_of(node).agent.service.register, "web", tags=tags)
    register_web("old", port=int(start_backend("old").split(":")[2]))
    front, numbers = start_traefik(programs, node), itertools.count()
    eventually(lambda: get(f"http://{front}/") == "old", seconds=30)

    def has_new():
        register_web(f"new{next(numbers)}", port=port)
        return get(f"http://{front}/") == "new"

    eventually(has_new, seconds=30)


@needs("prometheus")
def test_prometheus_finds_targets(registry, programs, tmp_path):
    registry.add("web", "a", 81, {"color": "blue"})
    (tmp_path / "prometheus.yml").write_text(json.dumps({"scrape_configs": [{
        "job_name": "web", "consul_sd_configs": [
            {"server": registry.address, "tags": ["color=blue"], "refresh_interval": "1s"},
            {"server": registry.address, "node_meta": {"os": "bsd"}, "refresh_interval": "1s"}]}]}))
    add_node(registry, "n1", "127.0.0.2", NodeMeta={"os": "bsd"},
             Service={"Service": "db", "Port": 82})
    address = f"127.0.0.1:{free_port()}"
    programs.start(
        "prometheus", f"--config.file={tmp_path}/prometheus.yml", f"--web.listen-address={address}",
        f"--storage.tsdb.path={tmp_path}/data")

    def targets():
        found = json.loads(get(f"http://{address}/api/v1/targets"))["data"]["activeTargets"]
        return {each["labels"]["instance"]: each["discoveredLabels"] for each in found}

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
        return status_of("GET", f"http://{registry.address}/v1/agent/health/service/name/web")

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
        url = f"http://{registry.address}/v1/{path}?{urllib.parse.urlencode(query)}"
        return [each["Node"]["Node"] if "Checks" in each else each["Node"]
                for each in json.loads(get(url))]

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
    assert status_of("GET", f"http://{registry.address}/v1/catalog/nodes?dc=none") == 500
    assert catalog.deregister("n1", service_id="db") and catalog.deregister("n2")
    assert catalog.node("n1")[1]["Services"] == {} and catalog.node("n2")[1] is None


@needs("luajit")
def test_an_index_survives_luajit(registry):
    """APISIX keeps the index as a number, and sends it back as LuaJIT prints it."""
    registry.add("web", "a", 81, {})
    client = client_of(registry)
    index = client.health.service("web")[0]
    printed = subprocess.check_output(["luajit", "-e", f"print(tonumber('{index}'))"], text=True)
    began = time.monotonic()
    assert client.health.service("web", index=printed.strip(), wait="200ms")[0] == index
    assert time.monotonic() - began >= 0.2
