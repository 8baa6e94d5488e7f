"""What particular clients of Consul and Eureka do, in the order in which they do it."""
import json
import socket
import subprocess

import pytest

from replies import send
from support import DISCOVERY, eventually, free_port, get, register, start_node

BOTH = "consul.enabled = true\neureka.enabled = true\n"
JSON = {"Accept": "application/json"}
REGISTER = "/v1/agent/service/register"


@pytest.fixture
def node(programs, tmp_path):
    return start_node(programs, tmp_path, BOTH)


def run(node, *words):
    words = [DISCOVERY, *words, "--server", node]
    done = subprocess.run(words, env={"DEPLOY_ENV": "dev"}, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout + done.stderr


def native(node, app="web"):
    answer = json.loads(get(f"http://{node}/discovery/fetch?appid={app}&env=dev&status=3"))
    zones = answer["data"]["instances"].values()
    return {each["hostname"]: each for zone in zones for each in zone}


def enrol(node, name, metadata=None, port=8080, **more):
    instance = {
        "instanceId": name, "app": "WEB", "hostName": "10.1.0.1", "ipAddr": "10.1.0.1",
        "port": {"$": port}, "dataCenterInfo": {"name": "MyOwn"}, "metadata": metadata or {},
        **more}
    assert send(node, "POST", "/eureka/apps/WEB", {"instance": instance}).status == 204


def copy_of(node, name):
    return send(node, "GET", f"/eureka/apps/WEB/{name}", headers=JSON).body["instance"]


@pytest.mark.parametrize("percent", [0, 5])
def test_fargo_sends_back_what_a_rule_has_computed(node, percent):
    enrol(node, "old", {"version": "1"})
    enrol(node, "new", {"version": "2", "weight": "7"})
    run(node, "split", "set", "web", "--to", f"2={percent}")
    copy = copy_of(node, "new")
    assert (copy["status"], copy["metadata"]["weight"]) != ("UP", "7")
    run(node, "split", "clear", "web")
    enrol(node, "new", **copy)
    assert copy_of(node, "new")["status"] == "UP"
    assert native(node)["new"]["metadata"]["weight"] == "7"
    enrol(node, "new", **{**copy, "status": "DOWN"})
    assert copy_of(node, "new")["status"] == "DOWN"


def test_an_instance_joins_the_zone_that_it_names_and_stays(programs, tmp_path):
    node = start_node(programs, tmp_path, f'{BOTH}[zones]\nsh002 = ["127.0.0.1:{free_port()}"]')
    for name, zone in ("far", "sh002"), ("typo", "sh02"), ("moved", "sh001"), ("moved", "sh002"):
        enrol(node, name, {"zone": zone})
    zones = {name: each["zone"] for name, each in native(node).items()}
    assert zones == {"far": "sh002", "typo": "sh001", "moved": "sh001"}


@pytest.mark.parametrize("query, is_own", [("", False), ("&lastDirtyTimestamp=1", True)])
def test_an_override_is_known_as_the_instances_own(node, query, is_own):
    enrol(node, "a")
    send(node, "PUT", "/eureka/apps/WEB/a/status?value=OUT_OF_SERVICE&lastDirtyTimestamp=1")
    send(node, "PUT", f"/eureka/apps/WEB/a/status?value=OUT_OF_SERVICE{query}")
    enrol(node, "a")
    assert bool(native(node)["a"]["metadata"].get("discovery.eureka.own_override")) == is_own


@pytest.mark.parametrize("check, url", [
    ("/actuator/health/readiness", "http://127.0.0.1:9080/shop/actuator/health/readiness"),
    ("/health", "/health")])
def test_a_check_finds_springs_actuator(programs, tmp_path, check, url):
    node = start_node(programs, tmp_path, BOTH + 'checks.allow = ["127.0.0.1"]')
    enrol(node, "a", {"discovery.check": check}, ipAddr="127.0.0.1", hostName="pod",
          healthCheckUrl="http://pod:9080/shop/actuator/health")
    assert native(node)["a"]["metadata"]["discovery.check"] == url


def test_a_check_of_the_actuator_keeps_its_tls(programs, tmp_path):
    node = start_node(programs, tmp_path, BOTH + 'checks.allow = ["127.0.0.1"]')
    enrol(node, "a", {"discovery.check": "/actuator/health/readiness"}, ipAddr="127.0.0.1",
          hostName="pod", securePort={"$": 8443, "@enabled": True},
          healthCheckUrl="http://pod:8443/actuator/health",
          secureHealthCheckUrl="https://pod:8443/actuator/health")
    assert native(node)["a"]["metadata"]["discovery.check"] == "/actuator/health/readiness"


def test_kratos_and_other_protocols_find_each_other(node):
    enrol(node, "k", {"Endpoints": "grpc://10.1.0.1:8080", "Version": "2"})
    assert [native(node)["k"][key] for key in ("addrs", "version")] == [
        ["grpc://10.1.0.1:8080"], "2"]
    register(node, "web", "n", "grpc://10.1.0.2:9000", "dev", "sh001")
    assert copy_of(node, "n")["metadata"] == {
        "zone": "sh001", "Endpoints": "grpc://10.1.0.2:9000", "ID": "n", "Name": "web"}


def test_a_restarted_fargo_does_not_find_its_crashed_instance(programs, tmp_path):
    node = start_node(programs, tmp_path, BOTH)
    host, port = node.split(":")
    with socket.create_server(("127.0.0.1", 0)) as server:
        enrol(node, "a", port=server.getsockname()[1], hostName=host, ipAddr=host)
        with socket.create_connection((host, port)) as link:
            link.sendall(b"PUT /eureka/apps/WEB/a HTTP/1.1\r\nHost: a\r\n\r\n")
            assert b" 200 " in link.recv(1_000)
            server.settimeout(40)
            server.accept()[0].close()
            server.close()
    eventually(lambda: send(node, "GET", "/eureka/apps/WEB/a").status == 404, seconds=40)
    assert "<status>DOWN<" in send(node, "GET", "/eureka/apps/WEB").body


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
    assert send(node, "PUT", REGISTER, {"Name": "web", **fields}).status == 200
    entry = send(node, "GET", "/v1/health/service/web").body[0]
    assert {key: entry["Service"][key] for key in fields} == fields
    assert [each["addrs"] for each in native(node).values()] == [addresses]


def test_micronaut_can_resolve_every_machine(node):
    send(node, "PUT", REGISTER, {"Name": "web", "Address": "pod-1.invalid", "Port": 80})
    register(node, "web", "n", "http://pod-2.invalid:80", "dev", "sh001")
    entries = send(node, "GET", "/v1/health/service/web").body
    assert {each["Service"]["Address"]: each["Node"]["Address"] for each in entries} == {
        "pod-1.invalid": "127.0.0.1", "pod-2.invalid": "192.0.0.8"}


@pytest.mark.parametrize("settings", ["", "enableprotect = true\n"])
def test_a_node_that_withholds_lists_lets_providers_return(programs, tmp_path, settings):
    node = start_node(programs, tmp_path, settings + BOTH)
    assert send(node, "PUT", "/v1/agent/check/pass/service:web").status == 500
    routes = ["catalog/services"] * 2 + ["agent/services", "agent/checks", "agent/service/web"]
    assert [send(node, "GET", f"/v1/{each}").status for each in routes] == [200, 503, 200, 200, 404]


@pytest.mark.parametrize("settings", ["", "enableprotect = true\n"])
def test_forward_keeps_registrations_in_their_order(programs, tmp_path, settings):
    """With protection, the node refuses the deregistration of an unknown ID with 503."""
    node, agent = (f"127.0.0.1:{free_port()}" for _ in range(2))
    programs.start(DISCOVERY, "forward", "--server", node, "--listen", agent)
    eventually(lambda: send(agent, "GET", "/v1/status/leader").status == 503)
    writes = [(REGISTER, {"Name": "web", "ID": name, "Port": 80}) for name in "abc"] + [
        ("/v1/agent/service/deregister/unknown", None),
        ("/v1/agent/check/deregister/unknown", None), ("/v1/agent/service/deregister/a", None),
        (REGISTER, {"Name": "web", "ID": "b", "Port": 81})]
    assert {send(agent, "PUT", *write).status for write in writes} == {200}
    assert {send(agent, "PUT", REGISTER, body).status for body in ("{", {"Port": 80})} == {503}
    (tmp_path / "node.toml").write_text(settings + BOTH)
    programs.start(
        DISCOVERY, "serve", "--config", tmp_path / "node.toml", "--listen", node, "--admin", "",
        "--zone", "sh001", "--env", "dev")
    eventually(lambda: {"b": 81, "c": 80} == {
        name: each["Port"] for name, each in send(node, "GET", "/v1/agent/services").body.items()})


def test_commands_name_the_consumers_that_cannot_follow(node):
    for zone in "sh001", "sh002":
        register(node, "web", zone, "http://10.1.0.1:80", "dev", zone)
    for name, more in ("python-1", "&zone=sh001"), ("go-1", ""):
        query = f"env=dev&appid=web&latest_timestamp=0&hostname={name}{more}"
        get(f"http://{node}/discovery/polls?{query}")
    why = ["--for", "1h", "--reason", "power"]
    for words in ["evacuate", "--zone", "sh001", "--dry-run"], ["drain", "web", "sh001"]:
        said = run(node, *words, *why)
        assert "read only zone sh001, and cannot follow: python-1 (bilibili)\n" in said
    said = run(node, "drain", "web", "sh002", "--force", *why)
    assert "keep calling the instance if they use the Go SDK" in said and "go-1" in said


def test_a_mistake_in_the_only_scheduler_file_is_named(tmp_path):
    (tmp_path / "discovery.toml").write_text('[env]\nzone = "a"\nDeployEnv = "dev"\n')
    (tmp_path / "scheduler.json").write_text('[{"app_id": "pay"}]')
    said = subprocess.run(
        [DISCOVERY, "check-config", "discovery.toml"], capture_output=True, text=True, cwd=tmp_path)
    assert "scheduler.json: cannot be read: item 1: env" in said.stderr and said.returncode == 1


SCHEDULE = {"app_id": "web", "env": "dev", "zones": [{"src": "a", "dst": {"sh001": 1}}]}


@pytest.mark.parametrize("content, shape", [(SCHEDULE, dict), ([SCHEDULE], list)])
def test_a_bilibili_nodes_folder_works_as_it_is(programs, tmp_path, content, shape):
    node, file = f"127.0.0.1:{free_port()}", tmp_path / "discovery.toml"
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
    said = subprocess.run([DISCOVERY, "check-config", file], capture_output=True, text=True).stdout
    assert "schedules from files: 1" in said and said.endswith("ok\n")
    assert "env.nodes" in said and "package.json" not in said
    (tmp_path / "typo.json").write_text('{"app_id": "pay"}')
    programs.start(DISCOVERY, "serve", "--config", file, "--admin", "")
    eventually(lambda: get(f"http://{node}/discovery/nodes"))
    register(node, "web", "a", "http://10.1.0.1:80", "dev", "sh001")
    apps = "".join(f"&appid=some.other.app{n}&latest_timestamp={10 ** 18}" for n in range(900))
    url = f"http://{node}/discovery/polls?env=dev&appid=web&latest_timestamp=0{apps}"
    assert type(eventually(lambda: json.loads(get(url))["data"]["web"].get("scheduler"))) is shape
