"""Real Envoy with the files of the manual."""
import collections
import json
import re
import urllib.request

import pytest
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
    page = (ROOT / "docs/guides/grpc.md").read_text()
    example = re.search(r"^## EDS over REST\n.*?```yaml\n(.*?)```", page, re.S | re.M)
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


@needs("envoy")
def test_ads_reaches_every_app_without_a_cluster_in_the_file(programs, tmp_path):
    node = start_node(programs, tmp_path, "envoy.enabled = true")
    for host, weight in [("a", "1"), ("b", "3")]:
        register(node, "demo.hello", host, start_backend(host), "dev", "sh002", {"weight": weight})
    register(node, "demo.hello", "spare", start_backend("spare"), "dev", "sh001")
    page = (ROOT / "docs/guides/grpc.md").read_text()
    example = re.search(r"^## Envoy\n.*?```yaml\n(.*?)```", page, re.S | re.M)[1]
    port, admin = free_port(), free_port()
    settings = yaml.safe_load(
        example.replace("7171", node.split(":")[1]).replace("8080", str(port)))
    settings["admin"] = {"address": listener(admin)["address"]}
    (tmp_path / "envoy.json").write_text(json.dumps(settings))
    envoy = programs.start(
        "envoy", "-c", tmp_path / "envoy.json", "--concurrency", 1, "--disable-hot-restart")

    def served(app, count):
        request = urllib.request.Request(f"http://127.0.0.1:{port}/", headers={"Host": app})
        return collections.Counter(get(request) for _ in range(count))

    eventually(lambda: served("demo.hello", 1), seconds=30)
    shares = served("demo.hello", 100)
    assert set(shares) == {"a", "b"} and 24 <= shares["a"] <= 26
    # An app comes, goes and comes again, and each time its cluster needs endpoints.
    for host in ["first", "second"]:
        register(node, "demo.new", host, start_backend(host), "dev", "sh001")
        eventually(lambda: served("demo.new", 1) == {host: 1}, seconds=5)
        post(node, "cancel", appid="demo.new", hostname=host, env="dev", zone="sh001")
        eventually(lambda: "demo.new" not in get(f"http://127.0.0.1:{admin}/clusters"))
    for host in ["registry", f"registry:{port}"]:
        with pytest.raises(OSError, match="404"):
            served(host, 1)
    both = ["https://127.0.0.1:1", "grpc://127.0.0.1:2", start_backend("plain")]
    register(node, "demo.both", "a", both, "dev", "sh001")
    eventually(lambda: served(f"demo.both:{port}", 1) == {"plain": 1}, seconds=5)
    # After a restart Envoy asks for all at once, and they share a response.
    backend = start_backend("many")
    for number in range(40):
        register(node, f"many.{number}", "a", backend, "dev", "sh001")
    envoy.kill()
    envoy.wait()
    programs.start(*envoy.args)
    eventually(lambda: all(served(f"many.{number}", 1) for number in range(40)), seconds=30)
    rejected = get(f"http://127.0.0.1:{admin}/stats?filter=update_rejected")
    assert set(re.findall(r": (\d+)", rejected)) == {"0"}
