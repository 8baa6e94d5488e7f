"""Eureka's clients."""
import asyncio
import threading
import time
import types

import pytest
from py_eureka_client import eureka_basic, eureka_client

from harness import backend, eventually
from servers import Prometheus

SETTINGS = "eureka.enabled = true"


@pytest.fixture
def end_heartbeats(monkeypatch):
    """The client's thread outlives `stop`, and would register again. This parks it for good."""
    ending, parked = threading.Event(), threading.Event()

    def sleep(seconds):
        if ending.wait(seconds):
            parked.set()
            threading.Event().wait()

    monkeypatch.setattr(eureka_client, "time", types.SimpleNamespace(time=time.time, sleep=sleep))
    return lambda: ending.set() or parked.wait(10)


def test_py_eureka_client_registers_and_follows_deltas(node, monkeypatch, end_heartbeats):
    whole_fetches, fetch = [], eureka_client.get_applications
    monkeypatch.setattr(
        eureka_client, "get_applications", lambda *words: whole_fetches.append(1) or fetch(*words))
    node.register("demo.hello", "a", backend("a").url, metadata={"1st": "x", "k": "<&>"})
    server, errors = f"http://{node}/eureka/", []
    client = eureka_client.EurekaClient(
        eureka_server=server, app_name="shop", instance_host="localhost", instance_ip="127.0.0.1",
        instance_port=81, instance_id="shop:1", renewal_interval_in_secs=1, metadata={"a": "b"},
        on_error=lambda *error: errors.append(error))

    def listed(app="demo.hello"):
        return {each.instanceId: each.status
                for each in client.applications.get_application(app).instances}

    asyncio.run(client.start())
    try:
        assert node.instances("shop") == {"shop:1": "http://127.0.0.1:81"}
        [native] = client.applications.get_application("demo.hello").instances
        assert native.metadata == {
            "k": "<&>", "zone": "sh001", "ID": "a", "Name": "demo.hello", "weight": "10",
            "Endpoints": f"http://127.0.0.1:{native.port.port}"}
        assert asyncio.run(client.do_service("demo.hello", "/")) == "a"
        node.register("demo.hello", "b", backend("b").url)
        node.cancel("demo.hello", "a")
        eventually(lambda: listed() == {"b": "UP"})
        asyncio.run(client.status_update("OUT_OF_SERVICE"))
        eventually(lambda: listed("shop") == {"shop:1": "OUT_OF_SERVICE"})
        asyncio.run(client.delete_status_override())
        eventually(lambda: listed("shop") == {"shop:1": "UP"})
        assert len(whole_fetches) == 1 and errors == []
        node.cancel("shop", "shop:1")
        eventually(lambda: node.instances("shop"))
        [app] = asyncio.run(eureka_basic.get_vip(server, "shop")).applications
        assert app.instances[0].metadata["a"] == "b"
    finally:
        end_heartbeats()
        asyncio.run(client.stop())
    assert node.instances("shop") == {}


@pytest.mark.needs("prometheus")
@pytest.mark.parametrize("url", ["http://127.0.0.1:81", "http://[::1]:81"])
def test_prometheus_finds_targets(node, programs, url):
    node.register("demo.hello", "a", url, metadata={"k": "v", "a/b": ""})
    job = {"job_name": "web", "eureka_sd_configs": [{"server": f"{node.url}/eureka/"}]}
    [target] = eventually(Prometheus(programs, {"scrape_configs": [job]}).targets, 30)
    names = ["name", "instance_id", "instance_status", "instance_metadata_k"]
    assert [target["discoveredLabels"][f"__meta_eureka_app_{name}"] for name in names] == [
        "DEMO.HELLO", "a", "UP", "v"]
    assert target["scrapeUrl"] == f"{url}/metrics"
