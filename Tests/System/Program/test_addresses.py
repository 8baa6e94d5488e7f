"""Readers of Consul's API and of DNS get the instances and the addresses that they can use."""
import json
import threading

from harness import Node, eventually
from harness.names import dig

SETTINGS = 'consul.enabled = true\nconsul.node_meta = ["rack=r1"]\ndns.listen = "127.0.0.1:8600"'
DNS = 8600


def read(node, path):
    return node.json("GET", f"/v1/{path}")


def test_a_dual_stack_instance_has_both_kinds_of_record(node):
    addresses = ["metrics://127.0.0.9:2112", "web://127.0.0.8:8080", "web://[fd00::8]:8080"]
    node.register("shop", "a", addresses)
    assert eventually(lambda: dig(DNS, "shop.service.consul", "A")) == ["127.0.0.8"]
    assert dig(DNS, "shop.service.consul", "AAAA") == ["fd00::8"]
    assert read(node, "health/service/shop")[0]["Service"]["Port"] == 8080
    node.register("cart", "a", ["web://127.0.0.8:80", "metrics://[fd00::8]:9100"])
    assert dig(DNS, "cart.service.consul", "AAAA") == []


def test_names_that_differ_in_case_are_one_service(node):
    for number, name in enumerate(["Shop", "shop"]):
        node.add_service(ID=f"s{number}", Name=name, Address=f"127.0.0.2{number}", Port=80)
    for name in ["Shop", "shop", "SHOP"]:
        assert len(read(node, f"health/service/{name}?passing")) == 2
        assert len(read(node, f"catalog/service/{name}")) == 2
        assert eventually(lambda: dig(DNS, f"{name}.service.consul")) == [
            "127.0.0.20", "127.0.0.21"]
    index = node.call("GET", "/v1/health/service/shop").index
    service = {"ID": "s2", "Name": "Shop", "Address": "127.0.0.22", "Port": 80}
    (later := threading.Timer(0.2, node.add_service, [], service)).start()
    assert len(read(node, f"health/service/shop?index={index}&wait=20s")) == 3
    later.join()


def test_meta_comes_back_as_it_was_sent(node):
    for name, sent in [("none", {}), ("empty", {"Meta": {}}), ("full", {"Meta": {"a": "b"}})]:
        node.add_service(Name=name, **sent)
        assert read(node, f"health/service/{name}")[0]["Service"]["Meta"] == sent.get("Meta")
        assert read(node, f"agent/service/{name}")["Meta"] == sent.get("Meta", {})


def test_the_machine_of_a_node_has_its_node_meta(node):
    node.add_service(Name="shop", Port=80)
    assert read(node, "agent/self")["Meta"] == {"rack": "r1"}
    for path in ["catalog/nodes", "catalog/services", "catalog/service/consul",
                 "health/service/consul", "health/service/shop", "health/state/any"]:
        assert len(read(node, f"{path}?node-meta=rack:r1")) == 1, path
        assert not read(node, f"{path}?node-meta=rack:r2"), path


def test_a_scheduler_file_with_an_unknown_zone_is_reported(programs, capfd):
    file = programs.save("shop.json", json.dumps({
        "app_id": "shop", "env": "dev", "zones": [{"src": "sh001", "dst": {"sh01": 1}}]}))
    Node(programs, f'scheduler.folder = "{file.parent}"\nregistry.lease_seconds = 3').start()
    eventually(lambda: "no node is in zone sh01" in capfd.readouterr().err, seconds=30)
