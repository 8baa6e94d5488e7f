"""Real Envoy with the files of the manual."""
import re
from functools import partial

import pytest

from harness import Node, Refused, backend, eventually, free_port, get
from servers import envoy_example, responses, scheduler_file, start_envoy

SETTINGS = "envoy.enabled = true\n"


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


@pytest.mark.needs("envoy")
def test_traffic_follows_a_schedule_and_a_drain(programs):
    schedule = scheduler_file(programs, "sh002", sh001=3, sh002=1)
    node = Node(programs, f"{SETTINGS}polls.hold_seconds = 1\n{schedule}").start()
    for host, zone in [("a", "sh001"), ("b", "sh002")]:
        node.register("demo.hello", host, backend(host).url, zone)
    settings, port, admin = envoy_example("EDS over REST", node), free_port(), free_port()
    settings["static_resources"]["listeners"] = [listener(port)]
    settings["admin"] = {"address": listener(admin)["address"]}
    start_envoy(programs, settings)
    served = partial(responses, f"127.0.0.1:{port}")
    eventually(lambda: served(1), seconds=30)
    assert 24 <= served(100)["b"] <= 26
    node.write("drain", appid="demo.hello", hostname="a", seconds=60, reason="test")
    eventually(lambda: served(8) == {"b": 8})

    def updates():
        text = get(f"http://127.0.0.1:{admin}/stats?filter=cluster.hello.update_")
        return {name: int(count) for name, count in re.findall(r"update_(\w+): (\d+)", text)}

    # A request that ends without a change is neither an update nor a failure.
    before = updates()
    eventually(lambda: updates()["attempt"] >= before["attempt"] + 2)
    assert [updates()[name] for name in ["success", "failure"]] == [before["success"], 0]


@pytest.mark.needs("envoy")
def test_ads_reaches_every_app_without_a_cluster_in_the_file(node, programs):
    for host, weight in [("a", "1"), ("b", "3")]:
        node.register("demo.hello", host, backend(host).url, "sh002", {"weight": weight})
    node.register("demo.hello", "spare", backend("spare").url)
    port, admin = free_port(), free_port()
    settings = envoy_example("Envoy", node, port)
    settings["admin"] = {"address": listener(admin)["address"]}
    envoy = start_envoy(programs, settings)

    def served(app, count):
        return responses(f"127.0.0.1:{port}", count, app)

    eventually(lambda: served("demo.hello", 1), seconds=30)
    shares = served("demo.hello", 100)
    assert set(shares) == {"a", "b"} and 24 <= shares["a"] <= 26
    # An app comes, goes and comes again, and each time its cluster needs endpoints.
    for host in ["first", "second"]:
        node.register("demo.new", host, backend(host).url)
        eventually(lambda: served("demo.new", 1) == {host: 1}, seconds=5)
        node.cancel("demo.new", host)
        eventually(lambda: "demo.new" not in get(f"http://127.0.0.1:{admin}/clusters"))
    for host in ["registry", f"registry:{port}"]:
        with pytest.raises(Refused, match="404"):
            served(host, 1)
    both = ["https://127.0.0.1:1", "grpc://127.0.0.1:2", backend("plain").url]
    node.register("demo.both", "a", both)
    eventually(lambda: served(f"demo.both:{port}", 1) == {"plain": 1}, seconds=5)
    # After a restart Envoy asks for all at once, and they share a response.
    url = backend("many").url
    for number in range(40):
        node.register(f"many.{number}", "a", url)
    envoy.kill()
    envoy.wait()
    programs.start(*envoy.args)
    eventually(lambda: all(served(f"many.{number}", 1) for number in range(40)), seconds=30)
    rejected = get(f"http://127.0.0.1:{admin}/stats?filter=update_rejected")
    assert set(re.findall(r": (\d+)", rejected)) == {"0"}
