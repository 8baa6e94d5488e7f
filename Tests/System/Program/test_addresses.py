"""Readers of Consul's API and of DNS get the instances and the addresses that they can use."""
import json
import threading

from support import HTTP, dig, eventually, free_port, get, register, start_node, status_of


def start(programs, tmp_path, more=""):
    port = free_port()
    settings = f'consul.enabled = true\ndns.listen = "127.0.0.1:{port}"\n{more}'
    return start_node(programs, tmp_path, settings), port


def add(node, **service):
    assert status_of("PUT", f"http://{node}/v1/agent/service/register", service) == 200


def read(node, path):
    return json.loads(get(f"http://{node}/v1/{path}"))


def test_a_dual_stack_instance_has_both_kinds_of_record(programs, tmp_path):
    node, port = start(programs, tmp_path)
    addresses = ["metrics://127.0.0.9:2112", "web://127.0.0.8:8080", "web://[fd00::8]:8080"]
    register(node, "shop", "a", addresses, "dev", "sh001")
    assert eventually(lambda: dig(port, "shop.service.consul", "A")) == ["127.0.0.8"]
    assert dig(port, "shop.service.consul", "AAAA") == ["fd00::8"]
    assert read(node, "health/service/shop")[0]["Service"]["Port"] == 8080
    register(node, "cart", "a", ["web://127.0.0.8:80", "metrics://[fd00::8]:9100"], "dev", "sh001")
    assert dig(port, "cart.service.consul", "AAAA") == []


def test_names_that_differ_in_case_are_one_service(programs, tmp_path):
    node, port = start(programs, tmp_path)
    for number, name in enumerate(["Shop", "shop"]):
        add(node, ID=f"s{number}", Name=name, Address=f"127.0.0.2{number}", Port=80)
    for name in ["Shop", "shop", "SHOP"]:
        assert len(read(node, f"health/service/{name}?passing")) == 2
        assert len(read(node, f"catalog/service/{name}")) == 2
        assert eventually(lambda: dig(port, f"{name}.service.consul")) == [
            "127.0.0.20", "127.0.0.21"]
    index = HTTP.open(f"http://{node}/v1/health/service/shop").headers["X-Consul-Index"]
    service = {"ID": "s2", "Name": "Shop", "Address": "127.0.0.22", "Port": 80}
    threading.Timer(0.2, add, [node], service).start()
    assert len(read(node, f"health/service/shop?index={index}&wait=20s")) == 3


def test_meta_comes_back_as_it_was_sent(programs, tmp_path):
    node, _ = start(programs, tmp_path)
    for name, sent in [("none", {}), ("empty", {"Meta": {}}), ("full", {"Meta": {"a": "b"}})]:
        add(node, Name=name, **sent)
        assert read(node, f"health/service/{name}")[0]["Service"]["Meta"] == sent.get("Meta")
        assert read(node, f"agent/service/{name}")["Meta"] == sent.get("Meta", {})


def test_the_machine_of_a_node_has_its_node_meta(programs, tmp_path):
    node, _ = start(programs, tmp_path, 'consul.node_meta = ["rack=r1"]')
    add(node, Name="shop", Port=80)
    assert read(node, "agent/self")["Meta"] == {"rack": "r1"}
    for path in ["catalog/nodes", "catalog/services", "catalog/service/consul",
                 "health/service/consul", "health/service/shop", "health/state/any"]:
        assert len(read(node, f"{path}?node-meta=rack:r1")) == 1, path
        assert not read(node, f"{path}?node-meta=rack:r2"), path


def test_a_scheduler_file_with_an_unknown_zone_is_reported(programs, tmp_path, capfd):
    (tmp_path / "schedules").mkdir()
    (tmp_path / "schedules/shop.json").write_text(json.dumps({
        "app_id": "shop", "env": "dev", "zones": [{"src": "sh001", "dst": {"sh01": 1}}]}))
    start(programs, tmp_path,
          f'scheduler.folder = "{tmp_path}/schedules"\nregistry.lease_seconds = 3')
    eventually(lambda: "no node is in zone sh01" in capfd.readouterr().err, seconds=30)
