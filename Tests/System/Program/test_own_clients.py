"""Standard HTTP clients: `Prefer: http-status`, and the two programs of docs/guides/clients.md."""
import http.client
import json
import re
import subprocess
import sys

import pytest

from guide import PARTS
from support import (
    DISCOVERY, ROOT, eventually, free_port, get, instances, needs, post, register, start_node)

KEY = "env=dev&zone=sh001&hostname=h1&appid="


@pytest.fixture(params=["evhttp", "direct", "forward"])
def server(request, programs, tmp_path):
    engine = "direct" if request.param == "direct" else "evhttp"
    node = start_node(programs, tmp_path, f'httpServer.engine = "{engine}"\npolls.hold_seconds = 1')
    register(node, "stock", "h1", "http://10.0.0.1:80", "dev", "sh001")
    return start_forward(programs, node) if request.param == "forward" else node


def start_forward(programs, node):
    agent = f"127.0.0.1:{free_port()}"
    programs.start(DISCOVERY, "forward", "--listen", agent, "--server", node)
    eventually(lambda: get(f"http://{agent}/discovery/nodes"))
    return agent


def ask(server, request, *preferences):
    """The status, the headers that never vary, and the body."""
    method, target = request.split()
    connection = http.client.HTTPConnection(server, timeout=20)
    connection.putrequest(method, f"/discovery/{target}")
    for preference in preferences:
        connection.putheader("Prefer", preference)
    connection.endheaders()
    response = connection.getresponse()
    headers = [each for each in response.getheaders() if each[0] != "Date"]
    return response.status, headers, json.load(response)


def test_only_the_status_of_an_error_changes(server):
    poll = ask(server, "GET polls?env=dev&appid=stock&latest_timestamp=0")
    latest = poll[2]["data"]["stock"]["latest_timestamp"]
    for request, code, status in [
        (f"POST renew?{KEY}stock", 0, 200), (f"POST renew?{KEY}gone", -404, 404),
        ("POST register?env=dev", -400, 400), ("GET fetch?env=dev&appid=other&status=1", -404, 404),
        (f"GET polls?env=dev&appid=stock&latest_timestamp={latest}", -304, 200)
    ]:
        preferred, plain = ask(server, request, "http-status"), ask(server, request)
        assert (preferred[0], preferred[2]["code"]) == (status, code), request
        assert (plain[0], plain[2]["code"]) == (200, code), request
        assert code == 0 or preferred[1:] == plain[1:], request


def test_the_preference_may_stand_among_others(server):
    for preferences, status in [
        (["wait=5, HTTP-Status; x"], 404), (["wait=5", "http-status"], 404), (["wait=5"], 200),
        (["no-http-status"], 200), ([""], 200)
    ]:
        assert ask(server, f"POST renew?{KEY}gone", *preferences)[0] == status, preferences


def test_an_error_of_forward_itself_has_its_status(programs):
    agent = start_forward(programs, f"127.0.0.1:{free_port()}")
    request = "GET fetch?env=dev&appid=stock&status=1"
    assert ask(agent, request, "http-status")[0] == 503
    assert ask(agent, request)[0] == 200


@needs("wrk")
def test_wrk_counts_denied_polls_as_errors(programs, tmp_path):
    acl = tmp_path / "acl.toml"
    acl.write_text("[others]\nread = []\n")
    node = start_node(programs, tmp_path, f"""
        cluster.token = "{"c" * 32}"
        auth = {{ mode = "enforce", file = "{acl}" }}""")
    target = "polls?env=dev&appid=stock&latest_timestamp=0"
    assert ask(node, f"GET {target}", "http-status")[0] == 403
    report = subprocess.check_output(
        ["wrk", "-t1", "-c1", "-d1s", "-H", "Prefer: http-status",
         f"http://{node}/discovery/{target}"], text=True)
    count = re.search(r"(\d+) requests in", report)[1]
    assert f"Non-2xx or 3xx responses: {count}" in report


def example(folder, name):
    parts = PARTS.finditer((ROOT / "docs/guides/clients.md").read_text())
    [text] = [part["text"] for part in parts if part["name"] == name]
    (folder / name).write_text(text.replace("sleep 30", "sleep 0.2"))
    return folder / name


def test_the_provider_of_the_guide_registers_returns_and_leaves(programs, tmp_path):
    dead, node = f"127.0.0.1:{free_port()}", start_node(programs, tmp_path)
    provider = programs.start("sh", example(tmp_path, "provider.sh"), dead, node)
    assert eventually(lambda: instances(node, "stock", "dev")) == {"stock-1": "http://10.0.0.1:80"}
    post(node, "cancel", env="dev", zone="local", appid="stock", hostname="stock-1")
    eventually(lambda: instances(node, "stock", "dev"))
    provider.terminate()
    provider.wait(10)
    assert not instances(node, "stock", "dev")


def test_the_consumer_of_the_guide_follows_weights_changes_and_a_restart(programs, tmp_path):
    dead, node = f"127.0.0.1:{free_port()}", start_node(programs, tmp_path)
    first, script = programs.all[0], example(tmp_path, "consumer.py")
    script.write_text(script.read_text().replace("sleep(0.1)", "sleep(0.001)"))
    calls = tmp_path / "calls"
    with calls.open("w") as output:
        programs.start(sys.executable, "-I", script, dead, node, stdout=output)

    def next_calls(count):
        start = len(calls.read_text().split())
        return eventually(lambda: calls.read_text().split()[start:][count:count + 1]
                          and calls.read_text().split()[start:start + count])

    for host, zone, weight in ("far", "b", 10), ("light", "local", 10), ("heavy", "local", 90):
        register(node, "stock", host, f"http://{host}:80", "dev", zone, {"weight": str(weight)})
    eventually(lambda: "http://heavy:80" in next_calls(10))
    chosen = next_calls(1000)
    assert set(chosen) == {"http://light:80", "http://heavy:80"}
    assert 800 < chosen.count("http://heavy:80") < 970
    post(node, "cancel", env="dev", zone="local", appid="stock", hostname="heavy")
    eventually(lambda: set(next_calls(50)) == {"http://light:80"})
    first.kill()
    first.wait()
    assert set(next_calls(50)) == {"http://light:80"}
    start_node(programs, tmp_path, address=node)
    register(node, "stock", "new", "http://new:80", "dev", "local")
    eventually(lambda: set(next_calls(50)) == {"http://new:80"})

    def has_stopped():
        before = calls.read_text()
        for _ in range(50):
            instances(node, "stock", "dev")
        return calls.read_text() == before

    post(node, "cancel", env="dev", zone="local", appid="stock", hostname="new")
    eventually(has_stopped)
