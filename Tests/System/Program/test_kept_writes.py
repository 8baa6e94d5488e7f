"""One history of contested names, with and without `forward`, must end in the same lists.

Without `forward`, every write reaches the node at once. With it, two machines are cut off while a
third machine and an operator go on writing.
"""
import itertools
import json
import os
import random
import signal
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import (
    DISCOVERY, ZONE, Forward, Node, Response, StandIn, eureka_instance, eventually, faked_time,
    free_port)

APIS = ["native", "eureka", "consul"]
SETTINGS = "consul.enabled = true\neureka.enabled = true\nchecks.detect_crashes = false"
# `make test-repeats` builds the program of the last release.
RELEASED = os.environ.get("DISCOVERY_RELEASED")


class Link(StandIn):
    """A machine's only way to the node. It hides the node's address from `forward`."""

    def __init__(self, node):
        self.is_up, self.delay = threading.Event(), 0
        self.is_up.set()

        def respond(request):
            if not self.is_up.is_set():
                return Response(502, "cut")
            response = request.pass_on(node)
            time.sleep(self.delay)
            return response._replace(body=response.body.replace(str(node), self.address))
        super().__init__(respond)


def write(client, api, app, name, port):
    """Registers at the port, or deregisters if that is None."""
    if api == "native" and port:
        client.write("register", appid=app, hostname=name, zone=ZONE, status=1, lease="1h",
                     addrs=f"http://127.0.0.1:{port}")
    elif api == "native":
        response = client.ask("POST", "cancel", appid=app, hostname=name, zone=ZONE)
        assert response["code"] in (0, -404)
    elif api == "eureka" and port:
        client.add_eureka(eureka_instance(app.upper(), name, "127.0.0.1", port))
    elif api == "eureka":
        assert client.send("DELETE", f"/eureka/apps/{app.upper()}/{name}").status in (200, 404)
    elif port:
        client.add_service(ID=f"{app}-{name}", Name=app, Address="127.0.0.1", Port=port)
    else:
        client.call("PUT", f"/v1/agent/service/deregister/{app}-{name}")


def operate(node, api, app, name, action):
    hostname = next(each for each in node.records(app) if name in each)
    if action == "deregister":
        node.cancel(app, hostname)
    elif api == "consul":
        node.call("PUT", f"/v1/agent/service/maintenance/{app}-{name}?enable=true")
    elif api == "eureka":
        node.call("PUT", f"/eureka/apps/{app.upper()}/{name}/status?value=OUT_OF_SERVICE")
    else:
        node.write("drain", appid=app, hostname=name, seconds=3600, reason="test", force="true")


def listed(node, app):
    return {name.removeprefix(f"{app}-"): (each["addrs"], each["status"])
            for name, each in node.records(app).items()}


@pytest.fixture
def ports():
    """Gives ports that accept connections until the test ends."""
    listeners = []

    def new():
        listeners.append(socket.create_server(("127.0.0.1", 0)))
        return listeners[-1].getsockname()[1]
    yield new
    for each in listeners:
        each.close()


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_the_newest_write_and_the_operator_win(programs, node, ports, seed):
    chance = random.Random(seed)
    links = [Link(node), Link(node)]
    first, second = (Forward(programs, link.address).start() for link in links)
    names = [(api, f"{api}{number:02}") for api in APIS for number in range(10)]

    def both(machine, api, name, port):
        write(machine, api, "behind", name, port)
        write(node, api, "direct", name, port)

    for api, name in names:
        both(first, api, name, ports())
    for link in links:
        link.is_up.clear()
    for _ in range(3):
        for api, name in names:
            # The ID of a Consul service belongs to one machine.
            machine = first if api == "consul" else chance.choice([first, second, node])
            is_known = any(name in each for each in node.records("behind"))
            # A node cannot remember the deregistration of a name that it does not have.
            may_leave = is_known or machine is not node
            both(machine, api, name, None if may_leave and chance.random() < 0.4 else ports())
        # A node dates a kept write by its arrival, which can be late on a busy machine.
        time.sleep(1)
    for api, name in chance.sample(names, len(names) // 2):
        if all(any(name in each for each in node.records(app)) for app in ["behind", "direct"]):
            action = chance.choice(["deregister", "take out"])
            for app in "behind", "direct":
                operate(node, api, app, name, action)
    assert listed(node, "behind") != listed(node, "direct")
    for link, agent in chance.sample(list(zip(links, [first, second])), 2):
        link.is_up.set()
        state = next(programs.folder.glob(f"*/forward-*_{agent.port}"))
        eventually(lambda: not list(state.glob("write-*")), 30)
    assert listed(node, "behind") == listed(node, "direct")


def test_a_dead_program_is_not_listed_at_the_port_that_another_app_has_taken(programs, node):
    link = Link(node)
    agent = Forward(programs, link.address).start()
    link.is_up.clear()
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        port = listener.getsockname()[1]
        write(agent, "native", "shop", "one", port)
        # `forward` looks at the port once a second.
        time.sleep(4)
        listener.listen()
        write(agent, "native", "cart", "one", port)
        link.is_up.set()
        eventually(lambda: node.instances("cart"))
        assert not node.instances("shop")


def test_two_apps_of_one_program_are_listed_although_it_opens_its_port_late(programs, node):
    link = Link(node)
    agent = Forward(programs, link.address).start()
    link.is_up.clear()
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        for app in "shop", "cart":
            write(agent, "native", app, "one", listener.getsockname()[1])
        time.sleep(4)
        listener.listen()
        link.is_up.set()
        eventually(lambda: node.instances("shop") and node.instances("cart"))


def test_no_wrong_clock_lets_a_kept_write_lose_against_its_predecessor(programs, ports, tmp_path):
    flags = "--store", tmp_path / "store"
    node = Node(programs, SETTINGS, *flags, before=faked_time(FAKETIME="+120")).start()
    link, new = Link(node), ports()
    agent = Forward(programs, link.address).start()
    for api in APIS:
        write(agent, api, "shop", api, ports())
    link.is_up.clear()
    for api in APIS:
        write(agent, api, "shop", api, new)
    node.stop()
    Node(programs, SETTINGS, *flags, address=node.address).start()
    link.is_up.set()
    eventually(lambda: [urls[0].endswith(f":{new}") for urls, _ in listed(node, "shop").values()]
               == [True] * len(APIS))


def test_a_successor_under_run_returns_soon_after_its_kept_registration_has_lost(programs, node):
    link, port = Link(node), free_port()
    agent = Forward(programs, link.address).start()
    write(agent, "native", "shop", "one", 80)
    link.is_up.clear()
    run = programs.start(
        DISCOVERY, "run", "shop", "one", "--addr", f"http://127.0.0.1:{port}", "--server", agent,
        "--env", "dev", "--zone", ZONE, "--", sys.executable, "-m", "http.server", "--bind",
        "127.0.0.1", port, stderr=subprocess.PIPE, text=True)
    assert any("registered shop as one" in line for line in run.stderr)
    node.cancel("shop", "one")
    link.is_up.set()
    eventually(lambda: node.instances("shop"), 15)


def test_a_poll_with_a_rounded_timestamp_waits_in_an_outage(programs, node):
    link = Link(node)
    agent = Forward(programs, link.address).start()
    apps = [f"app{number}" for number in range(16)]
    for app in apps:
        node.register(app, "one", "http://10.0.0.1")
    lists = agent.read("polls", appid=apps, latest_timestamp=[0] * len(apps))
    link.is_up.clear()
    rounded = [int(float(lists[app]["latest_timestamp"])) for app in apps]
    agent.headers["Prefer"] = "wait=1"
    assert agent.ask("GET", "polls", appid=apps, latest_timestamp=rounded)["code"] == -304


def test_a_slow_node_gets_the_heartbeats(programs, node, ports):
    link = Link(node)
    agent = Forward(programs, link.address).start()
    write(agent, "native", "shop", "one", ports())
    link.delay = 12
    for _ in range(2):
        before = node.records("shop")["one"]["renew_timestamp"]

        def is_renewed():
            agent.write("renew", appid="shop", hostname="one", zone=ZONE)
            return node.records("shop")["one"]["renew_timestamp"] > before
        eventually(is_renewed, 30)


def test_a_pause_only_delays_what_forward_cannot_serve(programs, node, ports):
    agent = Forward(programs, node).start()
    write(agent, "consul", "shop", "one", ports())
    node.process.send_signal(signal.SIGSTOP)
    with ThreadPoolExecutor() as pool:
        read = pool.submit(agent.send, "GET", "/v1/health/service/shop")
        update = pool.submit(
            agent.send, "PUT", "/v1/agent/service/maintenance/shop-one?enable=true")
        with pytest.raises(TimeoutError):
            read.result(7)
        node.process.send_signal(signal.SIGCONT)
        assert [read.result().status, update.result().status] == [200, 200]


@pytest.mark.release
@pytest.mark.parametrize("agent_program, node_program",
                         list(itertools.permutations([DISCOVERY, RELEASED])))
def test_forward_works_in_front_of_the_other_release(programs, ports, agent_program, node_program):
    node = Node(programs, SETTINGS, program=node_program).start()
    link = Link(node)
    agent = Forward(programs, link.address, program=agent_program).start()
    for api in APIS:
        write(agent, api, "shop", f"old-{api}", ports())
    target = f"/discovery/balance?env=dev&appid=shop&zone={ZONE}"
    first = agent.send("GET", target, headers={"Prefer": "wait=1"})
    assert len(json.loads(first.text)["data"]["instances"]) == len(APIS)
    link.is_up.clear()
    assert agent.send("GET", target, headers={"Prefer": "wait=1"}).text == first.text
    for api in APIS:
        write(agent, api, "shop", f"old-{api}", None)
        write(agent, api, "shop", f"new-{api}", ports())
    link.is_up.set()
    eventually(lambda: ["new" in name for name in node.records("shop")] == [True] * len(APIS))
