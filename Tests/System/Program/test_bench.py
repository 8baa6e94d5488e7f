"""`discovery bench`: its figures, each way to its verdict, and what it leaves behind."""
import contextlib
import hashlib
import http.server
import json
import os
import pty
import re
import signal
import subprocess
import threading
import urllib.parse
from pathlib import Path

import pytest

from support import DISCOVERY, HTTP, Host, eventually, free_port, get, instances, post, register
from support import start_node

FLEET = ["--instances", "50", "--consumers", "12", "--changes", "10", "--renew-every", "2s"]
GENEROUS = ["--heartbeat-p99", "10s", "--heartbeat-max", "10s", "--change-p99", "10s",
            "--change-max", "10s"]


def start(programs, nodes, *words, **variables):
    server = ["--server", ",".join(nodes)] if nodes else []
    # A shell's background job inherits an ignored SIGINT, and the command respects that.
    return programs.start(
        "env", "--default-signal=INT", DISCOVERY, "bench", "--json", *server, *words,
        stdout=subprocess.PIPE, env=os.environ | variables)


def result(bench):
    """The exit code, the verdict, and the whole report with its reasons as one text."""
    report = json.loads(bench.communicate(timeout=90)[0])
    return bench.returncode, report["verdict"], report | {"reasons": "\n".join(report["reasons"])}


def imitated(node):
    apps = json.loads(get(f"http://{node}/discovery/fetch/all"))["data"].values()
    return [each for app in apps for each in app if each["env"].startswith("bench-")]


def wait_until_measuring(node):
    """Only a replacement has a number from 20 on."""
    eventually(lambda: any(int(each["hostname"][5:]) >= 20 for each in imitated(node)), 30)


def children(process):
    return Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()


def test_a_temporary_node_is_measured_whatever_the_variables_say(programs, tmp_path):
    node = start_node(programs, tmp_path)
    bench = start(
        programs, [], "--for", "200ms", "--consumers", "300", *GENEROUS, DISCOVERY_NODES=node,
        DISCOVERY_TOKEN="of-another-cluster")
    code, verdict, report = result(bench)
    assert (code, verdict) in [(0, "pass"), (3, "could not tell")]
    assert all(report[name]["count"] > 0 for name in ["heartbeats", "fetches", "polls"])
    assert report["wake"]["polls"] == 300 and report["wake"]["microseconds"] > 0
    assert len(json.loads(get(f"http://{node}/discovery/nodes"))["data"]) == 1
    events = get(f"http://{node}/discovery/events?since=1h&env={report['env']}")
    assert json.loads(events)["data"]["events"] == []


def test_the_temporary_node_ends_with_a_killed_run(programs):
    bench = start(programs, [], *FLEET)
    [node] = eventually(lambda: children(bench))
    # The event loop exists only once the node has started.
    eventually(lambda: any("timerfd" in os.readlink(file)
                           for file in Path(f"/proc/{bench.pid}/fd").iterdir()))
    bench.kill()
    status = Path(f"/proc/{node}/status")
    eventually(lambda: not status.exists() or "zombie" in status.read_text())


def test_a_fleet_passes_over_tls_with_a_token_and_other_tokens_fail(programs, tmp_path):
    chain, key, acl = tmp_path / "chain", tmp_path / "key", tmp_path / "acl.toml"
    subprocess.run([
        "openssl", "req", "-x509", "-newkey", "ed25519", "-noenc", "-subj", "/CN=node", "-addext",
        "subjectAltName=IP:127.0.0.1", "-out", chain, "-keyout", key], check=True)
    acl.write_text("".join(
        f'[{name}]\ntokens = ["sha256:{hashlib.sha256(name.encode()).hexdigest()}"]\n'
        f'write = ["{apps}"]\n' for name, apps in [("tester", "bench-*/*"), ("shop", "dev/*")]))
    secure = f"127.0.0.1:{free_port()}"
    node = start_node(programs, tmp_path, f"""
        auth = {{ mode = "enforce", file = "{acl}" }}
        cluster.token = "{"0" * 32}"
        tls = {{ listen = "{secure}", certificate = "{chain}", key = "{key}" }}""")

    def run(token):
        return result(start(
            programs, [f"https://{secure}"], *FLEET, *GENEROUS, "--for", "2s",
            DISCOVERY_CA=str(chain), DISCOVERY_TOKEN=token))

    code, verdict, report = run("tester")
    assert (code, verdict) == (0, "pass")
    assert report["heartbeats"]["count"] in range(50, 55)
    assert report["replacements"]["count"] == 20
    for name in ["heartbeat", "change"]:
        times = report[f"{name}_microseconds"]
        assert 0 < times["p50"] <= times["p99"] <= times["max"]
    assert imitated(node) == []

    code, verdict, denied = run("shop")
    assert (code, verdict) == (2, "fail")
    assert "shop may not write bench-" in denied["reasons"]
    assert denied["env"] != report["env"]


@pytest.mark.parametrize("stopped, outcome", [("node", (1, "fail")),
                                              ("generator", (3, "could not tell"))])
def test_a_stop_of_two_seconds_is_blamed_on_the_stopped_side(programs, tmp_path, stopped, outcome):
    node = start_node(programs, tmp_path)
    # Far more heartbeats fall due than are sent at once.
    bench = start(programs, [node], *FLEET, "--renew-every", "100ms", "--for", "4s")
    wait_until_measuring(node)
    process = programs.all[0] if stopped == "node" else bench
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
    code, _, report = result(start(
        programs, [], "--instances", "2000", "--renew-every", "10ms", "--for", "500ms",
        "--heartbeat-p99", "1ms", "--heartbeat-max", "1ms", "--change-max", "2s"))
    assert code in [1, 3]
    assert report["heartbeats"]["per_second"] < 2 * report["heartbeats"]["count"]


def test_clients_are_spread_and_a_node_without_its_peers_fails(programs, tmp_path):
    hosts = [Host(programs, tmp_path) for _ in range(2)]
    nodes = [f"{host.address}:7171" for host in hosts]
    for host, node in zip(hosts, nodes):
        host.start(
            DISCOVERY, "serve", "--listen", node, "--admin", f"{host.address}:7172", "--zone",
            "sh001", "--env", "dev", "--host", host.address, "--store", "none",
            env={"DISCOVERY_NODES": ",".join(nodes), "DISCOVERY_TOKEN": "0" * 32})
    check = [DISCOVERY, "upgrade-check", "--count", "2", "--server", nodes[0]]
    eventually(lambda: subprocess.run(check).returncode == 0, 60)
    assert result(start(programs, nodes, *FLEET, *GENEROUS, "--for", "1s"))[:2] == (0, "pass")
    for host in hosts:
        metrics = get(f"http://{host.address}:7172/metrics")
        for route in ["register", "renew", "polls", "cancel"]:
            assert re.search(f'requests_total{{[^}}]*route="{route}".*}} [1-9]', metrics)

    bench = start(programs, nodes, *FLEET, "--for", "3s", "--change-max", "2s")
    wait_until_measuring(nodes[0])
    assert hosts[1].start("/bin/ip", "route", "add", "blackhole", hosts[0].address).wait() == 0
    code, verdict, report = result(bench)
    assert (code, verdict) == (1, "fail")
    assert re.search(f"lack a change, at .*{nodes[1]}", report["reasons"])


@contextlib.contextmanager
def editing_proxy(node, edit):
    """Passes requests to the node. `edit` changes the instances in each response to a poll."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            form = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
            with HTTP.open(f"http://{node}{self.path}", form) as response:
                body = json.load(response)
            if urllib.parse.urlparse(self.path).path.endswith("polls"):
                for app in body.get("data", {}).values():
                    app["instances"]["sh001"] = edit(app["instances"]["sh001"])
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())

        do_POST = do_GET

    class Server(http.server.ThreadingHTTPServer):
        request_queue_size = 128

    with Server(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()


def without(name, listed):
    return [each for each in listed if each["hostname"] != name]


@pytest.mark.parametrize("edit, reason", [
    (lambda listed: without("host-20", listed), "lack a change"),
    (lambda listed: without("host-0", listed) + [{"hostname": "host-0"}], "lack a change"),
    (lambda listed: without("host-19", listed) if len(listed) > 20 else listed, "wrong list"),
    (lambda listed: listed + listed[:1] if len(listed) > 20 else listed, "wrong list"),
], ids=["no registration", "no deregistration", "lost instance", "double instance"])
def test_a_faulty_list_fails(programs, tmp_path, edit, reason):
    node = start_node(programs, tmp_path)
    with editing_proxy(node, edit) as proxy:
        code, verdict, report = result(start(
            programs, [proxy], "--instances", "20", "--changes", "2", "--for", "600ms",
            "--change-max", "2s"))
    assert (code, verdict) == (1, "fail")
    assert reason in report["reasons"]
    assert imitated(node) == []


def test_a_refusal_for_memory_stops_the_run(programs, tmp_path):
    node = start_node(programs, tmp_path, "limits.memory_megabytes = 64\nstore.folder = 'none'")
    with pytest.raises(AssertionError):
        for number in range(2_000):
            register(node, "big", number, "http://big.invalid", "dev", "sh001", {"x": "x" * 50_000})
    code, verdict, report = result(start(programs, [node], "--instances", "100000"))
    assert (code, verdict) == (2, "fail")
    assert "-503" in report["reasons"]
    assert instances(node, "app-0", report["env"]) == {}


def test_ctrl_c_deregisters(programs, tmp_path):
    node = start_node(programs, tmp_path)
    bench = start(programs, [node], *FLEET)
    wait_until_measuring(node)
    assert all(each["addrs"][0].endswith(".invalid:8080") for each in imitated(node))
    bench.send_signal(signal.SIGINT)
    assert result(bench)[:2] == (130, "could not tell")
    assert imitated(node) == []


def test_a_killed_run_delays_no_eviction_in_another_env_and_is_no_problem(programs, tmp_path):
    node = start_node(programs, tmp_path, "registry.lease_seconds = 5")
    for number in range(10):
        register(node, "shop", number, f"http://{number}.invalid", "dev", "sh001",
                 {"discovery.lease": "1h"})
    bench = start(programs, [node], *FLEET, "--instances", "200", "--renew-every", "1s")
    wait_until_measuring(node)
    bench.kill()
    post(node, "register", appid="lost", hostname="a", addrs="a", env="dev", zone="sh001", status=1)
    eventually(lambda: instances(node, "lost", "dev") == {}, 30)
    assert len(imitated(node)) >= 200
    assert "evictions_paused" not in get(f"http://{node}/discovery/status")


@pytest.mark.parametrize("limit, message", [
    ("ulimit -n 1000", "open files, but the limit is 1000"),
    ("echo 40000 40999 >/proc/sys/net/ipv4/ip_local_port_range", "but there are 1000")])
def test_too_few_files_or_ports_are_an_error_before_the_start(limit, message):
    ended = subprocess.run(
        ["unshare", "--net", "sh", "-ec", f'{limit}; exec "$0" bench --consumers 2000', DISCOVERY],
        capture_output=True, text=True, timeout=30)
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
