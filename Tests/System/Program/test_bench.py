"""`discovery bench`: its figures, each way to its verdict, and what it leaves behind."""
import contextlib
import json
import os
import pty
import re
import signal
import subprocess
from pathlib import Path

import pytest

from harness import (
    DISCOVERY, ZONE, Host, Node, Response, StandIn, attempt, children, enforcing, eventually,
    free_address, full_at, get, new_certificate, new_token)

FLEET = ["--instances", "50", "--consumers", "12", "--changes", "10", "--renew-every", "2s"]
GENEROUS = ["--heartbeat-p99", "10s", "--heartbeat-max", "10s", "--change-p99", "10s",
            "--change-max", "10s"]


def start(programs, nodes, *words, **variables):
    server = ["--server", ",".join(map(str, nodes))] if nodes else []
    # A shell's background job inherits an ignored SIGINT, and the command respects that.
    return programs.start(
        "env", "--default-signal=INT", DISCOVERY, "bench", "--json", *server, *words,
        stdout=subprocess.PIPE, env=os.environ | variables)


def result(bench):
    """The exit code, the verdict, and the whole report with its reasons as one text."""
    report = json.loads(bench.communicate(timeout=90)[0])
    return bench.returncode, report["verdict"], report | {"reasons": "\n".join(report["reasons"])}


def imitated(node):
    apps = node.json("GET", "/discovery/fetch/all")["data"].values()
    return [each for app in apps for each in app if each["env"].startswith("bench-")]


def wait_until_measuring(node):
    """Only a replacement has a number from 20 on."""
    eventually(lambda: any(int(each["hostname"][5:]) >= 20 for each in imitated(node)), 30)


def test_a_temporary_node_is_measured_whatever_the_variables_say(node, programs):
    bench = start(
        programs, [], "--for", "200ms", "--consumers", "300", *GENEROUS, DISCOVERY_NODES=str(node),
        DISCOVERY_TOKEN="of-another-cluster")
    code, verdict, report = result(bench)
    assert (code, verdict) in [(0, "pass"), (3, "could not tell")]
    assert all(report[name]["count"] > 0 for name in ["heartbeats", "fetches", "polls"])
    assert report["wake"]["polls"] == 300 and report["wake"]["microseconds"] > 0
    assert len(node.read("nodes")) == 1
    assert node.read("events", since="1h", env=report["env"])["events"] == []


def test_the_temporary_node_ends_with_a_killed_run(programs):
    bench = start(programs, [], *FLEET)
    [node] = eventually(lambda: children(bench.pid))
    # The event loop exists only once the node has started.
    eventually(lambda: any("timerfd" in os.readlink(file)
                           for file in Path(f"/proc/{bench.pid}/fd").iterdir()))
    bench.kill()
    status = Path(f"/proc/{node}/status")
    eventually(lambda: not status.exists() or "zombie" in status.read_text())


def test_a_fleet_passes_over_tls_with_a_token_and_other_tokens_fail(programs, tmp_path):
    tls, secure, acl = new_certificate(tmp_path), free_address(), programs.save("acl.toml", "")
    tester, shop = (new_token(acl, name, "--write", apps)
                    for name, apps in [("tester", "bench-*/*"), ("shop", "dev/*")])
    node = Node(programs, enforcing(acl) + tls.listener(secure)).start()

    def measure(token):
        return result(start(
            programs, [f"https://{secure}"], *FLEET, *GENEROUS, "--for", "2s", "--renew-every=10s",
            DISCOVERY_CA=str(tls.chain), DISCOVERY_TOKEN=token))

    code, verdict, report = measure(tester)
    assert (code, verdict) == (0, "pass")
    # The count includes the heartbeats that fall due while the consumers connect.
    assert report["heartbeats"]["count"] in range(10, 15)
    assert report["replacements"]["count"] == 20
    for name in ["heartbeat", "change"]:
        times = report[f"{name}_microseconds"]
        assert 0 < times["p50"] <= times["p99"] <= times["max"]
    assert imitated(node) == []
    assert report["load"].startswith("50 instances and 12 consumers, a heartbeat every 10s")
    assert {each["result"] for each in report["criteria"]} == {"pass"}
    assert [each["limit"] for each in report["criteria"]].count("10s") == 4
    used = {each["name"]: each for each in report["nodes"][0]["resources"]}
    assert set(used) == {"CPU", "memory", "memory of instances", "open files"}
    assert all(0 < each["used"] < each["limit"] and each["headroom"] > 1 for each in used.values())
    assert used["open files"]["used"] > 12

    code, verdict, denied = measure(shop)
    assert (code, verdict) == (2, "fail")
    assert "shop may not write bench-" in denied["reasons"]
    assert denied["env"] != report["env"]


@pytest.mark.parametrize("stopped, outcome", [("node", (1, "fail")),
                                              ("generator", (3, "could not tell"))])
def test_a_stop_of_two_seconds_is_blamed_on_the_stopped_side(node, programs, stopped, outcome):
    # Far more heartbeats fall due than are sent at once.
    bench = start(programs, [node], *FLEET, "--renew-every", "100ms", "--for", "4s")
    wait_until_measuring(node)
    process = node.process if stopped == "node" else bench
    process.send_signal(signal.SIGSTOP)
    with pytest.raises(subprocess.TimeoutExpired):
        process.wait(2)
    process.send_signal(signal.SIGCONT)
    code, verdict, report = result(bench)
    assert (code, verdict) == outcome
    assert "above --heartbeat-max 1s" in report["reasons"]
    # A quarter of all heartbeats were due in the first second of the stop.
    assert report["heartbeats"]["count"] >= 2_000
    assert report["heartbeat_microseconds"]["p90"] > 1_000_000


def test_a_pace_that_nobody_can_keep_does_not_pass_and_is_not_reported(programs):
    """Without consumers, because the backlog could keep them from connecting in time."""
    code, _, report = result(start(
        programs, [], "--instances", "2000", "--renew-every", "10ms", "--for", "500ms",
        "--consumers", "0", "--heartbeat-p99", "1ms", "--heartbeat-max", "1ms",
        "--change-max", "2s"))
    assert code in [1, 3]
    assert report["heartbeats"]["per_second"] < 2 * report["heartbeats"]["count"]


def test_clients_are_spread_and_a_node_without_its_peers_fails(programs):
    hosts = [Host(programs) for _ in range(2)]
    settings = f'nodes = {[host.node_address() for host in hosts]}\ncluster.token = "{"0" * 32}"'
    nodes = [Node(host, settings, "--admin", f"{host.address}:7172", "--host", host.address,
                  "--store", "none").launch() for host in hosts]
    eventually(lambda: nodes[0].run("upgrade-check", "--count", 2), 60)
    assert result(start(programs, nodes, *FLEET, *GENEROUS, "--for", "1s"))[:2] == (0, "pass")
    for host in hosts:
        metrics = get(f"http://{host.address}:7172/metrics")
        for route in ["register", "renew", "polls", "cancel"]:
            assert re.search(f'requests_total{{[^}}]*route="{route}".*}} [1-9]', metrics)

    bench = start(programs, nodes, *FLEET, "--for", "3s", "--change-max", "2s")
    wait_until_measuring(nodes[0])
    hosts[1].ip(f"route add blackhole {hosts[0].address}")
    code, verdict, report = result(bench)
    assert (code, verdict) == (1, "fail")
    assert re.search(f"lack a change, at .*{nodes[1]}", report["reasons"])


def editing_proxy(node, edit):
    """Passes requests to the node. `edit` changes the instances in each response to a poll."""
    def respond(request):
        body = json.loads(request.pass_on(node).body)
        if request.path.partition("?")[0].endswith("polls"):
            for app in body.get("data", {}).values():
                app["instances"]["sh001"] = edit(app["instances"]["sh001"])
        return Response(200, json.dumps(body))
    return StandIn(respond).address


def without(name, listed):
    return [each for each in listed if each["hostname"] != name]


@pytest.mark.parametrize("edit, reason", [
    (lambda listed: without("host-20", listed), "lack a change"),
    (lambda listed: without("host-0", listed) + [{"hostname": "host-0"}], "lack a change"),
    (lambda listed: without("host-19", listed) if len(listed) > 20 else listed, "wrong list"),
    (lambda listed: listed + listed[:1] if len(listed) > 20 else listed, "wrong list"),
], ids=["no registration", "no deregistration", "lost instance", "double instance"])
def test_a_faulty_list_fails(node, programs, edit, reason):
    code, verdict, report = result(start(
        programs, [editing_proxy(node, edit)], "--instances", "20", "--changes", "2", "--for",
        "600ms", "--change-max", "2s"))
    assert (code, verdict) == (1, "fail")
    assert reason in report["reasons"]
    assert imitated(node) == []


@pytest.mark.parametrize("kind, severity, verdict", [
    ("store_failing", "critical", "fail"), ("store_slow", "warning", "pass"),
    ("app_down", "critical", "pass"), ("peer_unreachable", "critical", "pass")])
def test_only_a_critical_problem_of_a_tested_node_fails(node, programs, kind, severity, verdict):
    def respond(request):
        body = json.loads(request.pass_on(node).body)
        if request.path.endswith("status"):
            del body["data"]["usage"]
            body["data"]["problems"] = [{"kind": kind, "severity": severity, "subject": "it",
                                         "text": "it is broken", "blocks_restart": False}]
        return Response(200, json.dumps(body))

    output = attempt(DISCOVERY, "bench", "--server", StandIn(respond).address, *FLEET, *GENEROUS,
                     "--for", "300ms").stdout
    assert f"verdict: {verdict}" in output and "gives no figures" in output
    assert ("it is broken" in output) == (kind != "app_down")


def test_a_refusal_for_memory_stops_the_run(programs, node):
    code, verdict, report = result(start(programs, [full_at(node, 10)], *FLEET))
    assert (code, verdict) == (2, "fail")
    assert "-503" in report["reasons"]
    assert imitated(node) == []


def test_ctrl_c_deregisters(node, programs):
    bench = start(programs, [node], *FLEET)
    wait_until_measuring(node)
    assert all(each["addrs"][0].endswith(".invalid:8080") for each in imitated(node))
    bench.send_signal(signal.SIGINT)
    assert result(bench)[:2] == (130, "could not tell")
    assert imitated(node) == []


def test_a_killed_run_delays_no_eviction_in_another_env_and_is_no_problem(programs):
    node = Node(programs, "registry.lease_seconds = 5").start()
    for number in range(10):
        node.register("shop", number, f"http://{number}.invalid", ZONE, {"discovery.lease": "1h"})
    bench = start(programs, [node], *FLEET, "--instances", "200", "--renew-every", "1s")
    wait_until_measuring(node)
    bench.kill()
    node.register("lost", "a", "a")
    eventually(lambda: node.instances("lost") == {}, 30)
    assert len(imitated(node)) >= 200
    assert "evictions_paused" not in node.get("/discovery/status")


@pytest.mark.parametrize("limit, message", [
    ("ulimit -n 1000", "open files, but the limit is 1000"),
    ("echo 40000 40999 >/proc/sys/net/ipv4/ip_local_port_range", "but there are 1000")])
def test_too_few_files_or_ports_are_an_error_before_the_start(limit, message):
    ended = attempt(
        "unshare", "--net", "sh", "-ec", f'{limit}; exec "$0" bench --consumers 2000', DISCOVERY)
    assert (ended.returncode, ended.stdout) == (4, "")
    assert message in ended.stderr


def test_only_a_terminal_gets_the_progress_and_the_histogram(programs):
    command = [DISCOVERY, "bench", *FLEET, *GENEROUS, "--for", "500ms"]
    piped = subprocess.run(command, capture_output=True, check=True, timeout=60)
    assert piped.stdout.startswith(b"testing a temporary node")
    assert piped.stdout.endswith(b"verdict: pass\n") and piped.stderr == b""
    controller, terminal = pty.openpty()
    programs.start(*command, stdout=terminal)
    os.close(terminal)
    screen = b""
    with open(controller, "rb", 0) as reader, contextlib.suppress(OSError):
        while more := reader.read(4096):
            screen += more
    for mark in [b"\r\x1b[K", "█".encode()]:
        assert mark in screen and mark not in piped.stdout
