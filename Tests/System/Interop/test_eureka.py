"""Eureka's clients."""
import asyncio
import json
import threading
import time
import types

import pytest
from py_eureka_client import eureka_basic, eureka_client

from support import (
    eventually, free_port, get, instances, needs, post, register, start_backend, start_node)


@pytest.fixture
def node(programs, tmp_path):
    return start_node(programs, tmp_path, "eureka.enabled = true")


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
    register(node, "demo.hello", "a", start_backend("a"), "dev", "sh001", {"1st": "x", "k": "<&>"})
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
        assert instances(node, "shop", "dev") == {"shop:1": "http://127.0.0.1:81"}
        [native] = client.applications.get_application("demo.hello").instances
        assert native.metadata == {
            "k": "<&>", "zone": "sh001", "ID": "a", "Name": "demo.hello", "weight": "10",
            "Endpoints": f"http://127.0.0.1:{native.port.port}"}
        assert asyncio.run(client.do_service("demo.hello", "/")) == "a"
        register(node, "demo.hello", "b", start_backend("b"), "dev", "sh001")
        post(node, "cancel", appid="demo.hello", hostname="a", env="dev", zone="sh001")
        eventually(lambda: listed() == {"b": "UP"})
        asyncio.run(client.status_update("OUT_OF_SERVICE"))
        eventually(lambda: listed("shop") == {"shop:1": "OUT_OF_SERVICE"})
        asyncio.run(client.delete_status_override())
        eventually(lambda: listed("shop") == {"shop:1": "UP"})
        assert len(whole_fetches) == 1 and errors == []
        post(node, "cancel", appid="shop", hostname="shop:1", env="dev", zone="sh001")
        eventually(lambda: instances(node, "shop", "dev"))
        [app] = asyncio.run(eureka_basic.get_vip(server, "shop")).applications
        assert app.instances[0].metadata["a"] == "b"
    finally:
        end_heartbeats()
        asyncio.run(client.stop())
    assert instances(node, "shop", "dev") == {}


@needs("prometheus")
@pytest.mark.parametrize("url", ["http://127.0.0.1:81", "http://[::1]:81"])
def test_prometheus_finds_targets(node, programs, tmp_path, url):
    register(node, "demo.hello", "a", url, "dev", "sh001", {"k": "v", "a/b": ""})
    (tmp_path / "prometheus.yml").write_text(json.dumps({"scrape_configs": [{
        "job_name": "web", "eureka_sd_configs": [{"server": f"http://{node}/eureka/"}]}]}))
    address = f"127.0.0.1:{free_port()}"
    programs.start(
        "prometheus", f"--config.file={tmp_path}/prometheus.yml", f"--web.listen-address={address}",
        f"--storage.tsdb.path={tmp_path}/data")
    [target] = eventually(
        lambda: json.loads(get(f"http://{address}/api/v1/targets"))["data"]["activeTargets"], 30)
    names = ["name", "instance_id", "instance_status", "instance_metadata_k"]
    assert [target["discoveredLabels"][f"__meta_eureka_app_{name}"] for name in names] == [
        "DEMO.HELLO", "a", "UP", "v"]
    assert target["scrapeUrl"] == f"{url}/metrics"
