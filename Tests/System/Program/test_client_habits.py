"""What particular clients of Consul and Eureka do, in the order in which they do it."""
import json
import socket

import pytest

from harness import (
    DISCOVERY, Client, Forward, Node, eureka_instance, eventually, free_address, free_port, run)

SETTINGS = "consul.enabled = true\neureka.enabled = true\n"
REGISTER = "/v1/agent/service/register"


def said(node, *words):
    done = node.attempt(*words, DEPLOY_ENV="dev")
    assert done.returncode == 0, done.stderr
    return done.stdout + done.stderr


def enrol(node, name, metadata=None, **more):
    node.add_eureka(eureka_instance("WEB", name, "10.1.0.1", 8080, metadata=metadata or {}) | more)


def copy_of(node, name):
    return node.json("GET", f"/eureka/apps/WEB/{name}")["instance"]


@pytest.mark.parametrize("percent", [0, 5])
def test_fargo_sends_back_what_a_rule_has_computed(node, percent):
    enrol(node, "old", {"version": "1"})
    enrol(node, "new", {"version": "2", "weight": "7"})
    said(node, "split", "set", "web", "--to", f"2={percent}")
    copy = copy_of(node, "new")
    assert (copy["status"], copy["metadata"]["weight"]) != ("UP", "7")
    said(node, "split", "clear", "web")
    enrol(node, "new", **copy)
    assert copy_of(node, "new")["status"] == "UP"
    assert node.records("web")["new"]["metadata"]["weight"] == "7"
    enrol(node, "new", **{**copy, "status": "DOWN"})
    assert copy_of(node, "new")["status"] == "DOWN"


def test_an_instance_joins_the_zone_that_it_names_and_stays(programs):
    node = Node(programs, f'{SETTINGS}[zones]\nsh002 = ["127.0.0.1:{free_port()}"]').start()
    for name, zone in ("far", "sh002"), ("typo", "sh02"), ("moved", "sh001"), ("moved", "sh002"):
        enrol(node, name, {"zone": zone})
    zones = {name: each["zone"] for name, each in node.records("web").items()}
    assert zones == {"far": "sh002", "typo": "sh001", "moved": "sh001"}


@pytest.mark.parametrize("query, is_own", [("", False), ("&lastDirtyTimestamp=1", True)])
def test_an_override_is_known_as_the_instances_own(node, query, is_own):
    enrol(node, "a")
    node.send("PUT", "/eureka/apps/WEB/a/status?value=OUT_OF_SERVICE&lastDirtyTimestamp=1")
    node.send("PUT", f"/eureka/apps/WEB/a/status?value=OUT_OF_SERVICE{query}")
    enrol(node, "a")
    assert bool(node.records("web")["a"]["metadata"].get("discovery.eureka.own_override")) == is_own


@pytest.mark.parametrize("check, url", [
    ("/actuator/health/readiness", "http://127.0.0.1:9080/shop/actuator/health/readiness"),
    ("/health", "/health")])
def test_a_check_finds_springs_actuator(programs, check, url):
    node = Node(programs, SETTINGS + 'checks.allow = ["127.0.0.1"]').start()
    enrol(node, "a", {"discovery.check": check}, ipAddr="127.0.0.1", hostName="pod",
          healthCheckUrl="http://pod:9080/shop/actuator/health")
    assert node.records("web")["a"]["metadata"]["discovery.check"] == url


def test_a_check_of_the_actuator_keeps_its_tls(programs):
    node = Node(programs, SETTINGS + 'checks.allow = ["127.0.0.1"]').start()
    enrol(node, "a", {"discovery.check": "/actuator/health/readiness"}, ipAddr="127.0.0.1",
          hostName="pod", securePort={"$": 8443, "@enabled": True},
          healthCheckUrl="http://pod:8443/actuator/health",
          secureHealthCheckUrl="https://pod:8443/actuator/health")
    assert node.records("web")["a"]["metadata"]["discovery.check"] == "/actuator/health/readiness"


def test_kratos_and_other_protocols_find_each_other(node):
    enrol(node, "k", {"Endpoints": "grpc://10.1.0.1:8080", "Version": "2"})
    assert [node.records("web")["k"][key] for key in ("addrs", "version")] == [
        ["grpc://10.1.0.1:8080"], "2"]
    node.register("web", "n", "grpc://10.1.0.2:9000")
    assert copy_of(node, "n")["metadata"] == {
        "zone": "sh001", "Endpoints": "grpc://10.1.0.2:9000", "ID": "n", "Name": "web"}


@pytest.mark.long(35)
def test_a_restarted_fargo_does_not_find_its_crashed_instance(node):
    host, port = "127.0.0.1", node.port
    with socket.create_server(("127.0.0.1", 0)) as server:
        enrol(node, "a", port={"$": server.getsockname()[1]}, hostName=host, ipAddr=host)
        with socket.create_connection((host, port)) as link:
            link.sendall(b"PUT /eureka/apps/WEB/a HTTP/1.1\r\nHost: a\r\n\r\n")
            assert b" 200 " in link.recv(1_000)
            server.settimeout(40)
            server.accept()[0].close()
            server.close()
    eventually(lambda: node.send("GET", "/eureka/apps/WEB/a").status == 404, seconds=40)
    assert "<status>DOWN<" in node.send("GET", "/eureka/apps/WEB").body


@pytest.mark.parametrize("fields, addresses", [
    ({"Address": "10.1.0.1:81", "Port": 80}, ["http://10.1.0.1:81"]),
    ({"Address": "https://web.test", "Port": 8443}, ["https://web.test:8443"]),
    ({"Address": "https://web.test"}, ["https://web.test:443"]),
    ({"Address": "[fd00::1]:81"}, ["http://[fd00::1]:81"]),
    ({"Address": "10.1.0.1", "Ports": [
        {"Name": "http", "Port": 80, "Default": False},
        {"Name": "grpc", "Port": 9, "Default": True}]},
     ["grpc://10.1.0.1:9", "http://10.1.0.1:80"]),
    ({"Address": "web.test", "Port": 80, "Locality": {"Region": "a", "Zone": "b"}},
     ["http://web.test:80"])])
def test_a_service_returns_as_sent_and_has_the_right_address(node, fields, addresses):
    assert node.send("PUT", REGISTER, {"Name": "web", **fields}).status == 200
    entry = node.send("GET", "/v1/health/service/web").body[0]
    assert {key: entry["Service"][key] for key in fields} == fields
    assert [each["addrs"] for each in node.records("web").values()] == [addresses]


def test_micronaut_can_resolve_every_machine(node):
    node.send("PUT", REGISTER, {"Name": "web", "Address": "pod-1.invalid", "Port": 80})
    node.register("web", "n", "http://pod-2.invalid:80")
    entries = node.send("GET", "/v1/health/service/web").body
    assert {each["Service"]["Address"]: each["Node"]["Address"] for each in entries} == {
        "pod-1.invalid": "127.0.0.1", "pod-2.invalid": "192.0.0.8"}


def test_a_node_that_withholds_lists_lets_providers_return(programs):
    node = Node(programs, "enableprotect = true\n" + SETTINGS).start()
    assert node.send("PUT", "/v1/agent/check/pass/service:web").status == 500
    routes = ["catalog/services"] * 2 + ["agent/services", "agent/checks", "agent/service/web"]
    assert [node.send("GET", f"/v1/{each}").status for each in routes] == [200, 503, 200, 200, 404]


@pytest.mark.parametrize("settings", ["", "enableprotect = true\n"])
def test_forward_keeps_registrations_in_their_order(programs, settings):
    """With protection, the node refuses the deregistration of an unknown ID with 503."""
    node = Node(programs, settings + SETTINGS)
    agent = Forward(programs, node).launch()
    eventually(lambda: agent.send("GET", "/v1/status/leader").status == 503)
    writes = [(REGISTER, {"Name": "web", "ID": name, "Port": 80}) for name in "abc"] + [
        ("/v1/agent/service/deregister/unknown", None),
        ("/v1/agent/check/deregister/unknown", None), ("/v1/agent/service/deregister/a", None),
        (REGISTER, {"Name": "web", "ID": "b", "Port": 81})]
    assert {agent.send("PUT", *write).status for write in writes} == {200}
    assert {agent.send("PUT", REGISTER, body).status for body in ("{", {"Port": 80})} == {503}
    node.launch()
    eventually(lambda: {"b": 81, "c": 80} == {
        name: each["Port"] for name, each in node.send("GET", "/v1/agent/services").body.items()})


def test_commands_name_the_consumers_that_cannot_follow(node):
    for zone in "sh001", "sh002":
        node.register("web", zone, "http://10.1.0.1:80", zone)
    for name, more in ("python-1", {"zone": "sh001"}), ("go-1", {}):
        node.read("polls", appid="web", latest_timestamp=0, hostname=name, **more)
    why = ["--for", "1h", "--reason", "power"]
    for words in ["evacuate", "--zone", "sh001", "--dry-run"], ["drain", "web", "sh001"]:
        text = said(node, *words, *why)
        assert "read only zone sh001, and cannot follow: python-1 (bilibili)\n" in text
    text = said(node, "drain", "web", "sh002", "--force", *why)
    assert "keep calling the instance if they use the Go SDK" in text and "go-1" in text


SCHEDULE = {"app_id": "web", "env": "dev", "zones": [{"src": "a", "dst": {"sh001": 1}}]}


@pytest.mark.parametrize("content, shape", [(SCHEDULE, dict), ([SCHEDULE], list)])
def test_a_bilibili_nodes_folder_works_as_it_is(programs, tmp_path, content, shape):
    node, file = Client(free_address()), tmp_path / "discovery.toml"
    file.write_text(f"""
        [env]
        zone = "sh001"
        DeployEnv = "dev"
        nodes = ["{node}"]
        [httpServer]
        addr = "{node}"
        timeout = "0.75m"
        [httpClient]
        dial = "1500000us"
        """)
    (tmp_path / "scheduler.json").write_text(json.dumps(content))
    (tmp_path / "package.json").write_text('{"name": "no schedule"}')
    text = run(DISCOVERY, "check-config", file)
    assert "schedules from files: 1" in text and text.endswith("ok\n")
    assert "env.nodes" in text and "package.json" not in text
    (tmp_path / "typo.json").write_text('{"app_id": "pay"}')
    programs.start(DISCOVERY, "serve", "--config", file, "--admin", "")
    eventually(lambda: node.get("/discovery/nodes"))
    node.register("web", "a", "http://10.1.0.1:80")
    apps = "".join(f"&appid=some.other.app{n}&latest_timestamp={10 ** 18}" for n in range(900))
    url = f"/discovery/polls?env=dev&appid=web&latest_timestamp=0{apps}"
    assert type(eventually(lambda: node.json("GET", url)["data"]["web"].get("scheduler"))) is shape
