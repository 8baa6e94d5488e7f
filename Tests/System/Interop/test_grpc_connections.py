"""What a real gRPC caller does with its connections while instances come and go."""
import json
import os
import subprocess
import sys
import time

from support import DISCOVERY, eventually, free_port, post, start_node
from test_grpc import ON, PROGRAMS, add, start_caller, start_server


def connections(process, addresses):
    """The local ends of the process's connections to these addresses."""
    lines = subprocess.check_output(["ss", "-Htnp", "state", "established"], text=True)
    return {words[2] for words in map(str.split, lines.splitlines())
            if f"pid={process.pid}," in words[-1]
            and words[3].rpartition(":")[2] in [each.split(":")[1] for each in addresses]}


def test_a_new_instance_under_a_schedule_costs_one_connection(programs, tmp_path):
    node, addresses = start_node(programs, tmp_path, ON), []
    for name, zone in zip("abcd", ["sh001", "sh001", "sh002", "sh002"]):
        addresses.append(start_server(programs, name)[1])
        add(node, name, addresses[-1], zone)
    post(node, "schedule", env="dev", appid="demo.hello", callers="sh001",
         shares="sh001=3,sh002=1", reason="test")
    calls, caller = start_caller(programs, node), programs.all[-1]
    eventually(lambda: set(calls(100)) == set("abcd"))
    for name in "ef":
        before = connections(caller, addresses)
        addresses.append(start_server(programs, name)[1])
        add(node, name, addresses[-1])
        eventually(lambda: name in calls(50))
        after = connections(caller, addresses)
        assert before < after and len(after) == len(addresses)
    assert set(calls(300)) == set("abcdef")


def test_an_instance_that_returns_at_its_address_is_used_at_once(programs, tmp_path):
    node = start_node(programs, tmp_path, ON)
    (_, first), (server, second) = start_server(programs, "a"), start_server(programs, "b")
    add(node, "a", first, weight="1")
    add(node, "b", second, weight="3")
    calls = start_caller(programs, node)
    eventually(lambda: set(calls(50)) == set("ab"))
    post(node, "cancel", appid="demo.hello", hostname="b", env="dev", zone="sh001")
    eventually(lambda: calls(50) == {"a": 50})
    server.kill()
    # The caller's back-off for the old address grows to about ten seconds.
    end = time.monotonic() + 19
    while time.monotonic() < end:
        assert calls(5) == {"a": 5}
        time.sleep(0.1)
    programs.start(*server.args, stdout=subprocess.PIPE).stdout.readline()
    add(node, "b", second, weight="3")
    post(node, "drain", appid="demo.hello", hostname="a", env="dev", seconds=60, reason="test")
    answers = set()
    eventually(lambda: answers.update(last := calls(20)) or last == {"b": 20})
    assert answers <= set("ab")


def test_more_than_1024_calls_may_be_under_way(programs, tmp_path):
    node = start_node(programs, tmp_path, ON)
    port = free_port()
    add(node, "a", f"127.0.0.1:{port}")
    bootstrap = subprocess.check_output([DISCOVERY, "xds-bootstrap", "--server", node], text=True)
    output = subprocess.check_output(
        [sys.executable, PROGRAMS, "hold", "xds:///demo.hello", str(port), "1100"], timeout=60,
        env={**os.environ, "GRPC_XDS_BOOTSTRAP_CONFIG": bootstrap})
    assert json.loads(output) == {"open": 1100}


def test_an_evacuation_leaves_a_caller_the_only_instance_that_it_can_use(programs, tmp_path):
    node = start_node(programs, tmp_path, ON)
    add(node, "a", start_server(programs, "a")[1])
    add(node, "b", "localhost:1", "sh002")
    report = subprocess.check_output([
        DISCOVERY, "evacuate", "--zone", "sh001", "--for", "1m", "--reason", "test",
        "--server", node], text=True)
    assert "dev/demo.hello has no instance with an IP address in sh002" in report
    assert start_caller(programs, node)(10) == {"a": 10}


def test_a_caller_leaves_a_node_that_refuses_its_stream(programs, tmp_path):
    for name in "12":
        (tmp_path / name).mkdir()
    refusing = start_node(programs, tmp_path / "1", f"{ON}enableprotect = true")
    serving = start_node(programs, tmp_path / "2", ON)
    add(serving, "a", start_server(programs, "a")[1])
    assert start_caller(programs, f"{refusing},{serving}")(10) == {"a": 10}


def test_a_running_caller_leaves_a_node_that_refuses_its_stream(programs, tmp_path):
    for name in "12":
        (tmp_path / name).mkdir()
    # Without its store, the node would withhold the list that the caller has had before.
    stored = f'{ON}store.folder = "{tmp_path}/store"'
    refusing, serving = f"127.0.0.1:{free_port()}", start_node(programs, tmp_path / "2", stored)
    second = programs.all[-1]
    add(serving, "a", start_server(programs, "a")[1])
    calls = start_caller(programs, f"{refusing},{serving}")
    assert calls(10) == {"a": 10}
    start_node(programs, tmp_path / "1", f"{ON}enableprotect = true", address=refusing)
    second.terminate()
    second.wait()
    start_node(programs, tmp_path / "2", stored, address=serving)
    add(serving, "b", start_server(programs, "b")[1])
    eventually(lambda: "b" in calls(5), seconds=30)


def test_a_server_that_restarts_while_it_is_listed_gets_a_new_connection(programs, tmp_path):
    """The new connection shows that the caller has a new subchannel, without a back-off."""
    node, address = start_node(programs, tmp_path, ON), start_server(programs, "a")[1]
    add(node, "a", address)
    calls, caller = start_caller(programs, node), programs.all[-1]
    assert calls(5) == {"a": 5}
    before = connections(caller, [address])
    add(node, "a", address)
    eventually(lambda: calls(5) == {"a": 5} and connections(caller, [address]) - before)
