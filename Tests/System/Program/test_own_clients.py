"""Standard HTTP clients: `Prefer: http-status`, and the two programs of docs/guides/clients.md."""
import json
import re
import sys

import pytest

from guide import PARTS
from harness import ROOT, Forward, Node, enforcing, eventually, free_address, run

KEY = "env=dev&zone=sh001&hostname=h1&appid="


@pytest.fixture(params=["evhttp", "direct", "forward"])
def server(request, programs):
    engine = "direct" if request.param == "direct" else "evhttp"
    node = Node(programs, f'httpServer.engine = "{engine}"\npolls.hold_seconds = 1').start()
    node.register("stock", "h1", "http://10.0.0.1:80")
    return Forward(programs, node).start() if request.param == "forward" else node


def ask(server, request, *preferences):
    """The status, the headers that never vary, and the body."""
    method, target = request.split()
    connection = server.connection()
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
    agent = Forward(programs, free_address()).start()
    request = "GET fetch?env=dev&appid=stock&status=1"
    assert ask(agent, request, "http-status")[0] == 503
    assert ask(agent, request)[0] == 200


@pytest.mark.needs("wrk")
def test_wrk_counts_denied_polls_as_errors(programs):
    node = Node(programs, enforcing(programs.save("acl.toml", "[others]\nread = []\n"))).start()
    target = "polls?env=dev&appid=stock&latest_timestamp=0"
    assert ask(node, f"GET {target}", "http-status")[0] == 403
    report = run(
        "wrk", "-t1", "-c1", "-d1s", "-H", "Prefer: http-status", f"{node.url}/discovery/{target}")
    count = re.search(r"(\d+) requests in", report)[1]
    assert f"Non-2xx or 3xx responses: {count}" in report


def example(folder, name):
    parts = PARTS.finditer((ROOT / "docs/guides/clients.md").read_text())
    [text] = [part["text"] for part in parts if part["name"] == name]
    (folder / name).write_text(text.replace("sleep 30", "sleep 0.2"))
    return folder / name


def test_the_provider_of_the_guide_registers_returns_and_leaves(programs, node, tmp_path):
    provider = programs.start("sh", example(tmp_path, "provider.sh"), free_address(), node)
    assert eventually(lambda: node.instances("stock")) == {"stock-1": "http://10.0.0.1:80"}
    node.cancel("stock", "stock-1", "local")
    eventually(lambda: node.instances("stock"))
    provider.terminate()
    provider.wait(10)
    assert not node.instances("stock")


def test_the_consumer_of_the_guide_follows_weights_changes_and_a_restart(programs, node, tmp_path):
    script = example(tmp_path, "consumer.py")
    script.write_text(script.read_text().replace("sleep(0.1)", "sleep(0.001)"))
    calls = tmp_path / "calls"
    with calls.open("w") as output:
        programs.start(sys.executable, "-I", script, free_address(), node, stdout=output)

    def next_calls(count):
        start = len(calls.read_text().split())
        return eventually(lambda: calls.read_text().split()[start:][count:count + 1]
                          and calls.read_text().split()[start:start + count])

    for host, zone, weight in ("far", "b", 10), ("light", "local", 10), ("heavy", "local", 90):
        node.register("stock", host, f"http://{host}:80", zone, {"weight": str(weight)})
    eventually(lambda: "http://heavy:80" in next_calls(10))
    chosen = next_calls(1000)
    assert set(chosen) == {"http://light:80", "http://heavy:80"}
    assert 800 < chosen.count("http://heavy:80") < 970
    node.cancel("stock", "heavy", "local")
    eventually(lambda: set(next_calls(50)) == {"http://light:80"})
    node.kill()
    assert set(next_calls(50)) == {"http://light:80"}
    node.start()
    node.register("stock", "new", "http://new:80", "local")
    eventually(lambda: set(next_calls(50)) == {"http://new:80"})

    def has_stopped():
        before = calls.read_text()
        for _ in range(50):
            node.instances("stock")
        return calls.read_text() == before

    node.cancel("stock", "new", "local")
    eventually(has_stopped)
