"""Real Envoy with the cluster of the manual."""
import collections
import json
import re

import yaml

from support import (
    ROOT, eventually, free_port, get, needs, post, register, start_backend, start_node)


def listener(port):
    prefix = "type.googleapis.com/envoy.extensions.filters"
    routes = [{"match": {"prefix": "/"}, "route": {"cluster": "hello"}}]
    manager = {
        "@type": f"{prefix}.network.http_connection_manager.v3.HttpConnectionManager",
        "stat_prefix": "front",
        "route_config": {"virtual_hosts": [{"name": "all", "domains": ["*"], "routes": routes}]},
        "http_filters": [
            {"name": "router", "typed_config": {"@type": f"{prefix}.http.router.v3.Router"}}]}
    return {
        "address": {"socket_address": {"address": "127.0.0.1", "port_value": port}},
        "filter_chains": [{"filters": [{"name": "http", "typed_config": manager}]}]}


@needs("envoy")
def test_traffic_follows_a_schedule_and_a_drain(programs, tmp_path):
    (tmp_path / "schedules").mkdir()
    (tmp_path / "schedules/demo.json").write_text(json.dumps({
        "app_id": "demo.hello", "env": "dev",
        "zones": [{"src": "sh002", "dst": {"sh001": 3, "sh002": 1}}]}))
    settings = f"""
        envoy.enabled = true
        polls.hold_seconds = 1
        scheduler.folder = "{tmp_path}/schedules"
    """
    node = start_node(programs, tmp_path, settings)
    for host, zone in [("a", "sh001"), ("b", "sh002")]:
        register(node, "demo.hello", host, start_backend(host), "dev", zone)
    example = re.search(r"```yaml\n(.*?)```", (ROOT / "docs/reference/envoy.md").read_text(), re.S)
    settings, port = yaml.safe_load(example[1].replace("7171", node.split(":")[1])), free_port()
    settings["static_resources"]["listeners"] = [listener(port)]
    admin = free_port()
    settings["admin"] = {"address": listener(admin)["address"]}
    (tmp_path / "envoy.json").write_text(json.dumps(settings))
    programs.start(
        "envoy", "-c", tmp_path / "envoy.json", "--concurrency", 1, "--disable-hot-restart")

    def served(count):
        return collections.Counter(get(f"http://127.0.0.1:{port}/") for _ in range(count))

    eventually(lambda: served(1), seconds=30)
    assert 24 <= served(100)["b"] <= 26
    post(node, "drain", appid="demo.hello", hostname="a", env="dev", seconds=60, reason="test")
    eventually(lambda: served(8) == {"b": 8})

    def updates():
        text = get(f"http://127.0.0.1:{admin}/stats?filter=cluster.hello.update_")
        return {name: int(count) for name, count in re.findall(r"update_(\w+): (\d+)", text)}

    # A request that ends without a change is neither an update nor a failure.
    before = updates()
    eventually(lambda: updates()["attempt"] >= before["attempt"] + 2)
    assert [updates()[name] for name in ["success", "failure"]] == [before["success"], 0]
