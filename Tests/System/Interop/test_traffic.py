"""Real clients under the commands `schedule` and `evacuate`."""
import collections
import json
import re
import subprocess

import pytest
import yaml

from support import (
    DISCOVERY, ROOT, eventually, free_port, get, needs, post, register, start_backend, start_node)
from test_dns import NAME
from test_grpc import start_caller, start_server

HAPROXY = "defaults\n mode http\n timeout connect 5s\n timeout client 5s\n timeout server 5s\n"


def requests_to(port):
    headers = {"Host": "demo.hello"}
    return lambda count: collections.Counter(
        get(f"http://127.0.0.1:{port}/", headers) for _ in range(count))


def go_sdk(programs, folder, node, dns):
    """Chooses as `UseScheduler` of the Go SDK does, which fails on a zone without instances."""
    def requests(count):
        query = "env=dev&appid=demo.hello&latest_timestamp=0"
        app = json.loads(get(f"http://{node}/discovery/polls?{query}"))["data"]["demo.hello"]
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


def envoy(programs, folder, node, dns):
    page, port = (ROOT / "docs/guides/grpc.md").read_text(), free_port()
    example = re.search(r"^## Envoy\n.*?```yaml\n(.*?)```", page, re.S | re.M)[1]
    for old, new in [("7171", node.split(":")[1]), ("8080", str(port)), ("sh002", "sh001")]:
        example = example.replace(old, new)
    (folder / "envoy.json").write_text(json.dumps(yaml.safe_load(example)))
    programs.start(
        "envoy", "-c", folder / "envoy.json", "--concurrency", 1, "--disable-hot-restart")
    return requests_to(port)


def haproxy_by_dns(programs, folder, node, dns):
    port = free_port()
    (folder / "haproxy.cfg").write_text(HAPROXY + f"""resolvers registry
        nameserver node 127.0.0.1:{dns}
        timeout resolve 200ms
        hold obsolete 500ms\nlisten web
        bind 127.0.0.1:{port}
        balance roundrobin
        server-template s 8 _http._tcp.{NAME} resolvers registry init-addr none\n""")
    programs.start("haproxy", "-db", "-f", folder / "haproxy.cfg")
    return requests_to(port)


def haproxy_by_watch(programs, folder, node, dns):
    manual, port = (ROOT / "docs/guides/without-sdk.md").read_text(), free_port()
    (folder / "in").write_text(re.search(r"```\n(backend .*?)```", manual, re.S)[1])
    (folder / "main.cfg").write_text(
        HAPROXY + f"frontend front\n bind 127.0.0.1:{port}\n default_backend demo\n")
    backends = folder / "demo.cfg"
    programs.start(
        DISCOVERY, "watch", "demo.hello", "--server", node, "--env", "dev", "--zone", "sh001",
        "--template", folder / "in", "--output", backends)
    running = []

    def requests(count):
        if not running or running[-1][0] != backends.read_text():
            for _, old in running:
                old.kill()
                old.wait()
            running.append((backends.read_text(), programs.start(
                "haproxy", "-f", folder / "main.cfg", "-f", backends)))
        return requests_to(port)(count)
    return requests


def grpc(programs, folder, node, dns):
    return start_caller(programs, node)


@pytest.mark.parametrize("client", [
    go_sdk, pytest.param(envoy, marks=needs("envoy")), haproxy_by_dns, haproxy_by_watch, grpc])
def test_requests_follow_each_kind_of_rule(client, programs, tmp_path):
    dns = free_port()
    node = start_node(programs, tmp_path, f"""
        envoy.enabled = true
        scheduler.shape = "array"
        dns.listen = "127.0.0.1:{dns}"\n""")
    addresses = {
        zone: f"grpc://{start_server(programs, zone)[1]}" if client is grpc else start_backend(zone)
        for zone in ["sh001", "sh002"]}
    for zone, weight in [("sh001", "10"), ("sh002", "70")]:
        register(node, "demo.hello", zone, addresses[zone], "dev", zone, {"weight": weight})
    requests = client(programs, tmp_path, node, dns)

    def expect(command, percent):
        """gRPC draws each call by lot: 6 % are almost four standard deviations."""
        if command:
            subprocess.run([DISCOVERY, *command.split(), "--server", node], check=True)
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
    post(node, "cancel", appid="demo.hello", hostname="sh002", env="dev", zone="sh002")
    expect("", 100)
