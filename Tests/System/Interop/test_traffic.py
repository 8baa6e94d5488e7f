"""Real clients under the commands `schedule` and `evacuate`."""
import collections
import re
from functools import partial

import pytest

from harness import DISCOVERY, ROOT, Node, backend, eventually, free_address, free_port, get
from servers import envoy_example, responses, scheduler_file, start_envoy, start_haproxy
from test_dns import NAME
from test_grpc import start_caller, start_server


def go_sdk(programs, node, dns):
    """Chooses as `UseScheduler` of the Go SDK does, which fails on a zone without instances."""
    def requests(count):
        app = node.read("polls", appid="demo.hello", latest_timestamp=0)["demo.hello"]
        zones = {name: each for name, each in app["instances"].items() if each}
        rule = {each["src"]: each["dst"] for each in app.get("scheduler", [])}.get("sh001")
        if not rule:
            rule = {name: 1 for name in zones if name == "sh001" or "sh001" not in zones}
        weights = {}
        for zone, share in rule.items():
            own = {each["addrs"][0]: int(each["metadata"]["weight"]) for each in zones[zone]}
            weights |= {address: share * each / sum(own.values()) for address, each in own.items()}
        total = sum(weights.values())
        return collections.Counter(
            get(address) for address, each in weights.items()
            for _ in range(round(count * each / total)))
    return requests


def envoy(programs, node, dns):
    port = free_port()
    start_envoy(programs, envoy_example("Envoy", node, port, "sh001"))
    return partial(responses, f"127.0.0.1:{port}")


def haproxy_by_dns(programs, node, dns):
    front = free_address()
    start_haproxy(programs, f"""
        resolvers registry
            nameserver node 127.0.0.1:{dns}
            timeout resolve 200ms
            hold obsolete 500ms
        listen web
            bind {front}
            balance roundrobin
            server-template s 8 _http._tcp.{NAME} resolvers registry init-addr none""")
    return partial(responses, front)


def haproxy_by_watch(programs, node, dns=None):
    manual, front = (ROOT / "docs/guides/without-sdk.md").read_text(), free_address()
    template = programs.save("in", re.search(r"```\n(backend .*?)```", manual, re.S)[1])
    backends, running = template.with_name("demo.cfg"), []
    programs.start(
        DISCOVERY, "watch", "demo.hello", "--server", node, "--env", "dev", "--zone", "sh001",
        "--template", template, "--output", backends)

    def requests(count):
        if not running or running[-1][0] != backends.read_text():
            for _, old in running:
                old.kill()
                old.wait()
            running.append((backends.read_text(), start_haproxy(
                programs, f"frontend front\n bind {front}\n default_backend demo", "-f", backends)))
        return responses(front, count)
    return requests


def grpc(programs, node, dns):
    return start_caller(programs, node)


@pytest.mark.long(20)
@pytest.mark.parametrize("client", [
    go_sdk, pytest.param(envoy, marks=pytest.mark.needs("envoy")), haproxy_by_dns,
    haproxy_by_watch, pytest.param(grpc, marks=pytest.mark.release)])
def test_requests_follow_each_kind_of_rule(client, programs):
    dns = free_port()
    node = Node(programs, f"""
        envoy.enabled = true
        scheduler.shape = "array"
        dns.listen = "127.0.0.1:{dns}"\n""").start()
    addresses = {
        zone: f"grpc://{start_server(programs, zone)[1]}" if client is grpc else backend(zone).url
        for zone in ["sh001", "sh002"]}
    for zone, weight in [("sh001", "10"), ("sh002", "70")]:
        node.register("demo.hello", zone, addresses[zone], zone, {"weight": weight})
    requests = client(programs, node, dns)

    def expect(command, percent):
        """gRPC draws each call by lot: 6 % are almost four standard deviations."""
        if command:
            node.run(*command.split())
        count, slack = (1000, 6) if client is grpc else (200, 3)

        def is_right():
            answers = collections.Counter(requests(count))
            return set(answers) <= set(addresses) and (
                abs(answers["sh001"] * 100 / count - percent) <= (slack if percent % 100 else 0))
        eventually(is_right, seconds=30)

    expect("", 100)
    expect("schedule set demo.hello --env dev --from sh001 --to sh001=3,sh002=1", 75)
    expect("evacuate --zone sh001 --for 1h --reason power", 0)
    expect("evacuate --zone sh001 --end", 75)
    expect("schedule clear demo.hello --env dev", 100)
    expect("schedule set --all-apps --env dev --spill-over 50", 50)
    expect("evacuate --zone sh001 --for 1h --reason power", 0)
    # The app is spared as soon as it has nothing else.
    node.cancel("demo.hello", "sh002", "sh002")
    expect("", 100)


def test_haproxy_follows_a_schedule_of_99_to_1(programs):
    node = Node(programs, scheduler_file(programs, "sh001", sh001=99, sh002=1)).start()
    for index, zone in enumerate(["sh001", "sh002", "sh002", "sh002"]):
        node.register("demo.hello", f"host-{index}", backend(zone).url, zone)
    requests = haproxy_by_watch(programs, node)
    eventually(lambda: requests(1))
    zones = requests(518)
    assert 4 <= zones["sh002"] <= 8, zones
