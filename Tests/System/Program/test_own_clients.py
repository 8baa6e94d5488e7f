"""Standard HTTP clients: statuses, tags and waits, at both engines and through `forward`."""
import json
import re
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from guide import example
from harness import Forward, Node, enforcing, eventually, free_address, run

KEY = "env=dev&zone=sh001&hostname=h1&appid="


@pytest.fixture(params=["evhttp", "direct", "forward"])
def server(request, programs):
    engine = "direct" if request.param == "direct" else "evhttp"
    node = Node(programs, f'httpServer.engine = "{engine}"\npolls.hold_seconds = 3').start()
    node.register("stock", "h1", "http://10.0.0.1:80")
    return Forward(programs, node).start() if request.param == "forward" else node


def ask(server, request, *preferences, **headers):
    """The status, the headers with the values of each name joined, and the body."""
    method, target = request.split()
    connection = server.connection()
    connection.putrequest(method, f"/discovery/{target}", skip_host="Host" in headers)
    for name, value in [("Prefer", each) for each in preferences] + list(headers.items()):
        connection.putheader(name.replace("_", "-"), value)
    connection.endheaders()
    response = connection.getresponse()
    found = {name: response.getheader(name) for name, _ in response.getheaders()}
    return response.status, found, json.loads(response.read() or "null")


def test_an_error_gets_its_status_and_a_sentence(server):
    poll = ask(server, "GET polls?env=dev&appid=stock&latest_timestamp=0")
    latest = poll[2]["data"]["stock"]["latest_timestamp"]
    for request, code, status in [
        (f"POST renew?{KEY}stock", 0, 200), (f"POST renew?{KEY}gone", -404, 404),
        (f"POST cancel?{KEY}other", -404, 404), (f"POST undrain?{KEY}stock", -404, 404),
        ("POST register?env=dev", -400, 400), ("GET fetch?env=dev&appid=other", -404, 404),
        (f"GET polls?env=dev&appid=stock&latest_timestamp={latest}", -304, 200)
    ]:
        brief = {"x1_bmspy_timeout": "50"}
        preferred = ask(server, request, "http-status", **brief)
        plain = ask(server, request, **brief)
        assert (preferred[0], preferred[2]["code"]) == (status, code), request
        assert (plain[0], plain[2]["code"]) == (200, code), request
        assert (" " in preferred[2]["message"]) == (status != 200), request
        assert (" " in plain[2]["message"]) == (code == -400), request
        assert code == 0 or preferred[2].get("data") == plain[2].get("data"), request


@pytest.mark.parametrize("route", ["balance", "fetch"])
def test_a_conditional_request_waits_for_a_change_and_for_the_last_instance(server, route):
    request = f"GET {route}?env=dev&appid=stock&zone=sh001&hostname=me"
    status, headers, body = ask(server, request)
    tag = headers["ETag"]
    assert (status, tag) == (200, f'W/"{body["data"]["latest_timestamp"]}"')
    for preferences, least, most in [([], 0, 1), (["wait=0"], 0, 1), (["wait=1"], 0.9, 2.5),
                                     (["wait=600"], 2.9, 10)]:
        began = time.monotonic()
        status, repeated, body = ask(server, request, *preferences, If_None_Match=tag)
        assert (status, body) == (304, None) and least <= time.monotonic() - began < most
        for each in headers, repeated:
            assert (each["ETag"], each["Cache-Control"], each["Vary"]) == (
                tag, "private, no-cache", "Prefer")

    def after(change):
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(ask, server, request, "wait=30", If_None_Match=tag)
            with pytest.raises(TimeoutError):
                waiting.result(0.3)
            change()
            status, headers, body = waiting.result()
        assert status == 200 and headers["ETag"] != tag
        return headers["ETag"], json.dumps(body["data"]["instances"])

    tag, listed = after(lambda: server.cancel("stock", "h1"))
    assert "hostname" not in listed
    tag, listed = after(lambda: server.register("stock", "h2", "http://10.0.0.2:80"))
    assert "h2" in listed
    consumers = server.read("consumers", appid="stock")["consumers"]
    assert "me" in [each.get("host") for each in consumers]


def test_only_a_request_that_waits_gets_an_unknown_app_as_an_empty_list(server):
    request = "GET balance?env=dev&appid=unknown&zone=sh001"
    status, headers, body = ask(server, request, "wait=1", If_None_Match='"not ours"')
    assert (status, body["data"]["instances"]) == (200, [])
    assert ask(server, request, "wait=0", If_None_Match=headers["ETag"])[0] == 304
    status, headers, body = ask(server, request)
    assert (status, body["code"], "ETag" in headers) == (200, -404, False)
    assert ask(server, "GET balance?env=dev&appid=unknown", "wait=1")[0] == 400


def test_a_wait_shortens_polls_and_events_also_with_a_rounded_timestamp(server):
    latest = server.read("fetch", appid="stock")["latest_timestamp"]
    cursor = server.read("events", since="1h")["cursor"]
    began = time.monotonic()
    for route in "poll", "polls":
        for rounded in latest, int(float(latest)), repr(float(latest)).replace("+", ""):
            request = f"GET {route}?env=dev&appid=stock&latest_timestamp={rounded}"
            status, headers, body = ask(server, request, "wait=0")
            assert (status, body["code"], headers["Cache-Control"]) == (
                200, -304, "private, no-cache")
    assert ask(server, f"GET events?env=dev&cursor={cursor}", "wait=0")[2]["code"] == 0
    assert time.monotonic() - began < 2.9


def test_forward_holds_a_conditional_request_in_an_outage(programs, node):
    node.register("stock", "h1", "http://10.0.0.1:80")
    agent = Forward(programs, node).start()
    request = "GET balance?env=dev&appid=stock&zone=sh001"
    _, headers, body = ask(agent, request, "wait=1")
    node.kill()
    assert ask(agent, request, "wait=1")[::2] == (200, body)
    began = time.monotonic()
    assert ask(agent, request, "wait=1", If_None_Match=headers["ETag"])[0] == 304
    assert time.monotonic() - began > 0.9


def test_a_foreign_host_is_refused_with_a_code(server):
    for preferences, expected in ([], 200), (["http-status"], 403):
        status, _, body = ask(server, f"POST renew?{KEY}stock", *preferences, Host="a.example.com")
        assert (status, body["code"]) == (expected, -403) and "localhost" in body["message"]


def test_the_client_port_tells_what_it_is_and_whether_it_is_ready(server):
    root = server.send("GET", "/")
    assert root.status == 404 and "/discovery/openapi.json" in root.text
    assert [server.send(method, "/readyz").status for method in ["GET", "HEAD"]] == [200, 200]
    assert [server.send("GET", path).status for path in ["/metrics", "/backup"]] == [404, 404]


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


@pytest.mark.needs("wrk")
def test_the_recipe_for_wrk_counts_successful_heartbeats(node, tmp_path):
    script = example("capacity", "wrk.sh", tmp_path, {"-d10s": "-d1s"})
    report = run("sh", script, node.url, cwd=tmp_path)
    assert int(re.search(r"(\d+) requests in", report)[1]) > 0 and "Non-2xx" not in report


def test_the_provider_of_the_guide_registers_returns_and_leaves(programs, node, tmp_path):
    script = example("clients", "provider.sh", tmp_path, {"sleep 30": "sleep 0.2"})
    provider = programs.start("sh", script, f"http://{free_address()}", node.url)
    assert eventually(lambda: node.instances("stock")) == {"stock-1": "http://10.0.0.1:80"}
    node.cancel("stock", "stock-1", "local")
    eventually(lambda: node.instances("stock"))
    provider.terminate()
    provider.wait(10)
    assert not node.instances("stock")
