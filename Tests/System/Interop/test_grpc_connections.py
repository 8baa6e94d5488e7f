"""What a real gRPC caller does with its connections while instances come and go."""
import json
import os
import subprocess
import sys
import time

import pytest

from harness import Node, eventually, free_port
from test_grpc import PROGRAMS, add, connections, start_caller, start_server

SETTINGS = "envoy.enabled = true\n"


def test_a_new_instance_under_a_schedule_costs_one_connection(programs):
    node, addresses = Node(programs, SETTINGS).start(), []
    for name, zone in zip("abcd", ["sh001", "sh001", "sh002", "sh002"]):
        addresses.append(start_server(programs, name)[1])
        add(node, name, addresses[-1], zone)
    node.write("schedule", appid="demo.hello", callers="sh001", shares="sh001=3,sh002=1",
               reason="test")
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


@pytest.mark.long(25)
def test_an_instance_that_returns_at_its_address_is_used_at_once(node, programs):
    (_, first), (server, second) = start_server(programs, "a"), start_server(programs, "b")
    add(node, "a", first, weight="1")
    add(node, "b", second, weight="3")
    calls = start_caller(programs, node)
    eventually(lambda: set(calls(50)) == set("ab"))
    node.cancel("demo.hello", "b")
    eventually(lambda: calls(50) == {"a": 50})
    server.kill()
    # The caller's back-off for the old address grows to about ten seconds.
    end = time.monotonic() + 19
    while time.monotonic() < end:
        assert calls(5) == {"a": 5}
        time.sleep(0.1)
    programs.start(*server.args, stdout=subprocess.PIPE).stdout.readline()
    add(node, "b", second, weight="3")
    node.write("drain", appid="demo.hello", hostname="a", seconds=60, reason="test")
    answers = set()
    eventually(lambda: answers.update(last := calls(20)) or last == {"b": 20})
    assert answers <= set("ab")


def test_more_than_1024_calls_may_be_under_way(node):
    port = free_port()
    add(node, "a", f"127.0.0.1:{port}")
    bootstrap = node.run("xds-bootstrap")
    output = subprocess.check_output(
        [sys.executable, PROGRAMS, "hold", "xds:///demo.hello", str(port), "1100"], timeout=60,
        env={**os.environ, "GRPC_XDS_BOOTSTRAP_CONFIG": bootstrap})
    assert json.loads(output) == {"open": 1100}


def test_an_evacuation_leaves_a_caller_the_only_instance_that_it_can_use(node, programs):
    add(node, "a", start_server(programs, "a")[1])
    add(node, "b", "none.invalid:1", "sh002")
    report = node.run("evacuate", "--zone", "sh001", "--for", "1m", "--reason", "test")
    assert "1 instance out" in report
    assert start_caller(programs, node)(10) == {"a": 10}


def test_a_caller_leaves_a_node_that_refuses_its_stream(programs, node):
    refusing = Node(programs, f"{SETTINGS}enableprotect = true").start()
    add(node, "a", start_server(programs, "a")[1])
    assert start_caller(programs, f"{refusing},{node}")(10) == {"a": 10}


@pytest.mark.long(40)
def test_a_running_caller_leaves_a_node_that_refuses_its_stream(programs, tmp_path):
    refusing = Node(programs, f"{SETTINGS}enableprotect = true")
    serving = Node(programs, SETTINGS, "--store", tmp_path).start()
    add(serving, "a", start_server(programs, "a")[1])
    calls = start_caller(programs, f"{refusing},{serving}")
    assert calls(10) == {"a": 10}
    refusing.start()
    serving.stop()
    add(serving.start(), "b", start_server(programs, "b")[1])
    # The store of so young a node is not complete, so the caller waits until the node has refilled.
    eventually(lambda: "b" in calls(5), seconds=70)


def test_a_server_that_restarts_while_it_is_listed_gets_a_new_connection(programs):
    """The new connection shows that the caller has a new subchannel, without a back-off."""
    node, address = Node(programs, SETTINGS).start(), start_server(programs, "a")[1]
    add(node, "a", address)
    calls, caller = start_caller(programs, node), programs.all[-1]
    assert calls(5) == {"a": 5}
    before = connections(caller, [address])
    add(node, "a", address)
    eventually(lambda: calls(5) == {"a": 5} and connections(caller, [address]) - before)
