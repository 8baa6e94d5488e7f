"""What Consul's API, Eureka's API, xDS and DNS make of names that repeat, and of host names."""
import json

import pytest

from harness import (
    Client, Host, Node, are_one_cluster, eureka_instance, eventually, free_address, free_port)
from harness.names import dig

SETTINGS = "consul.enabled = true\neureka.enabled = true\nenvoy.enabled = true\n"


def two_zones(programs, more=""):
    one, two = free_address(), free_address()
    nodes = [
        Node(programs, f'{SETTINGS}{more}\nzones.{other} = ["{seed}"]\ncluster.join_seconds = 1',
             "--zone", zone, "--host", zone, address=address).launch()
        for zone, address, other, seed in [("a", one, "b", two), ("b", two, "a", one)]]
    for node in nodes:
        node.wait()
    eventually(lambda: are_one_cluster(nodes), 30)
    return nodes


def serving_zones(node):
    zones = node.read("fetch", appid="shop", status=1)["instances"]
    return sorted(zone for zone, instances in zones.items() if instances)


@pytest.mark.parametrize("path", ["service/maintenance/shop", "maintenance"])
@pytest.mark.parametrize("addresses", ["unknown", "overlapping"])
def test_a_maintenance_says_that_another_zone_has_the_service(programs, path, addresses):
    nodes = two_zones(programs, f'consul.addresses = "{addresses}"')
    for node in nodes:
        node.add_service(Name="shop", Port=1, Check={"TTL": "1h", "Status": "passing"})
    eventually(lambda: serving_zones(nodes[0]) == ["a", "b"])
    reply = nodes[0].send("PUT", f"/v1/agent/{path}?enable=true")
    is_refused = addresses == "unknown"
    assert (reply.status != 200, "is not affected" in reply.text) == (is_refused, is_refused)
    assert serving_zones(nodes[0]) == ["b"]
    nodes[0].call("PUT", f"/v1/agent/{path}?enable=false")
    assert serving_zones(nodes[0]) == ["a", "b"]


class EurekaClient:
    """Follows deltas as Java's client does, which then compares the hash."""

    def __init__(self, node):
        self.node, self.held = node, {}
        self.take("apps")

    def take(self, path):
        reply = self.node.json("GET", f"/eureka/{path}")["applications"]
        for each in (each for app in reply["application"] for each in app["instance"]):
            self.held[each["instanceId"]] = each["ipAddr"]
            if each["actionType"] == "DELETED":
                del self.held[each["instanceId"]]
        assert reply["apps__hashcode"] == (f"UP_{len(self.held)}_" if self.held else "")
        return self.held

    def follows(self, wanted):
        eventually(lambda: EurekaClient(self.node).held == wanted)
        eventually(lambda: self.take("apps/delta") == wanted)


def test_eureka_tells_namesakes_apart_by_their_zones(node):
    node.register("shop", "web-0", "http://10.0.0.1:80", "a")
    client = EurekaClient(node)
    client.follows({"web-0": "10.0.0.1"})
    node.register("shop", "web-0", "http://10.0.0.2:80", "b")
    client.follows({"web-0@a": "10.0.0.1", "web-0@b": "10.0.0.2"})
    for path in ["apps/SHOP/web-0@b", "instances/web-0@b"]:
        one = node.json("GET", f"/eureka/{path}")["instance"]
        assert (one["instanceId"], one["ipAddr"]) == ("web-0@b", "10.0.0.2")
    node.call("DELETE", "/eureka/apps/SHOP/web-0@a")
    client.follows({"web-0": "10.0.0.2"})


@pytest.mark.parametrize("order", [1, -1], ids=["Eureka first", "native first"])
def test_an_id_that_a_client_of_eureka_has_given_stays(node, order):
    first, second = [
        lambda: node.add_eureka(eureka_instance("SHOP", "web-0", "10.0.0.1", 80)),
        lambda: node.register("shop", "web-0", "http://10.0.0.2:80", "b")][::order]
    first()
    client = EurekaClient(node)
    second()
    client.follows({"web-0": "10.0.0.1", "web-0@b": "10.0.0.2"})
    node.call("DELETE", "/eureka/apps/SHOP/web-0")
    client.follows({"web-0": "10.0.0.2"})


def test_a_maintenance_outlasts_a_reboot_after_which_the_app_has_capitals(node):
    node.add_service(Name="shop", Port=1)
    node.call("PUT", "/v1/agent/maintenance?enable=true")
    node.call("PUT", "/v1/agent/service/deregister/shop")
    node.add_service(Name="SHOP", Port=1)
    assert len(node.json("GET", "/v1/health/service/SHOP")) == 1
    assert node.json("GET", "/v1/health/service/SHOP?passing") == []


def test_dns_finds_an_env_with_capitals_only_by_its_name(programs):
    port = free_port()
    node = Node(programs, f'dns.listen = "127.0.0.1:{port}"').start()
    node.register("shop", "a", "http://10.0.0.1:80", env="UAT")
    node.register("shop", "a", "http://10.0.0.2:80", env="DEV")
    assert dig(port, "shop.app.uat.env.discovery") == ["10.0.0.1"]
    assert dig(port, "shop.app.discovery") == []


class Envoy:
    """Asks for endpoints over REST, and keeps them until it gets others."""

    def __init__(self, node):
        self.node, self.version, self.hosts = node, "", None

    def poll(self):
        reply = self.node.send("POST", "/v3/discovery:endpoints", {
            "resource_names": ["shop"], "version_info": self.version})
        if reply.status == 200:
            body = json.loads(reply.text)
            self.version = body["versionInfo"]
            self.hosts = sorted(
                each["endpoint"]["address"]["socketAddress"]["address"]
                for zone in body["resources"][0]["endpoints"] for each in zone["lbEndpoints"])
        return self.hosts


def test_xds_follows_the_addresses_of_host_names(programs, dns):
    node = Node(Host(programs), SETTINGS).start()
    dns.names.update({"a.test": ["10.2.0.2", "10.2.0.1"], "own.test": ["127.0.1.1"]})
    for host in ["a.test", "own.test", "unknown.test", "10.2.0.9"]:
        node.register("shop", host, f"http://{host}:80")
    envoy = Envoy(node)
    eventually(lambda: envoy.poll() == ["10.2.0.1", "10.2.0.9"])
    dns.names = {"unknown.test": ["10.2.0.3"]}
    eventually(lambda: envoy.poll() == ["10.2.0.3", "10.2.0.9"], 40)


@pytest.mark.parametrize("fault", ["delay", "fails"])
def test_a_node_that_has_no_address_yet_takes_no_endpoint_away(programs, dns, fault):
    node = Node(Host(programs), SETTINGS).start()
    dns.names["a.test"] = ["10.2.0.1"]
    setattr(dns, fault, 3)
    node.register("shop", "a", "http://a.test:80")
    envoy = Envoy(node)
    envoy.version, envoy.hosts = "1", ["held"]
    assert [envoy.poll() for _ in range(3)] == [["held"]] * 3
    setattr(dns, fault, 0)
    eventually(lambda: envoy.poll() == ["10.2.0.1"], 40)


@pytest.mark.parametrize(("agent", "shape", "is_refused"), [
    ("blademaster", "auto", True), ("blademaster", "array", False), ("curl", "auto", False)])
def test_a_schedule_that_the_go_sdk_would_miss_needs_force(
        programs, dev_env, agent, shape, is_refused):
    nodes = two_zones(programs, f'scheduler.shape = "{shape}"')
    for zone in "ab":
        nodes[0].register("shop", zone, f"http://10.0.0.{ord(zone)}:80", zone)
    eventually(lambda: len(nodes[1].instances("shop")) == 2)
    Client(nodes[1].address).get(
        "/discovery/polls?env=dev&appid=shop&latest_timestamp=0&hostname=caller",
        {"User-Agent": agent})
    words = ["schedule", "set", "shop", "--from", "a", "--to", "b=1"]
    first = nodes[0].attempt(*words)
    assert (first.returncode != 0, "scheduler.shape" in first.stderr) == (is_refused, is_refused)
    assert bool(nodes[0].read("orders")["orders"]) != is_refused
    nodes[0].run(*words, "--force")
    nodes[0].run(*words)
