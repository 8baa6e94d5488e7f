"""Sends the same seeded writes to a real Consul and to a node, and compares all that they say.

consul_differences.toml has each difference that remains, with its reason.
"""
import random
import re
import tomllib
from pathlib import Path

import pytest

from harness import backend, eventually
from replies import differences
from test_consul import Native, RealConsul

pytestmark = pytest.mark.needs("consul")

KNOWN = tomllib.loads((Path(__file__).parent / "consul_differences.toml").read_text())["difference"]
NAMES, IDS = ["web", "pay"], ["a", "b", "c:1"]
LISTS = [
    "health/service/web?", "health/service/web?passing&", "health/service/pay?tag=blue&",
    "health/checks/web?", "catalog/service/web?", "catalog/services?", "health/state/critical?"]
# Traefik reads the services again only when the body of one of these lists changes.
WATCHED = ["catalog/services", "health/state/any"]
AGENT = ["agent/services", "agent/checks", "agent/service/a", "agent/health/service/id/a"]
# Each server has its own machine, counters and words.
FREE = re.compile(r"Index$|\.Output$|\.ContentHash$|\.Node(\.|$)|^\[\]\.(ID|Address|Tagged)")


@pytest.fixture
def pair(programs):
    return RealConsul(programs), Native(programs)


def service(draw, port):
    """The node probes a service without a check, so that one has an open port."""
    ttl = {"TTL": "1h", "Status": draw.choice(["", "passing", "warning", "critical"])}
    choices = {
        "Tags": [None, [], ["blue"], ["blue", "v=2", "a.b"], ["caf\u00e9", "", "<&>"]],
        "Meta": [None, {}, {"version": "2"}, {"color": "blue", "empty": ""}],
        "Weights": [None, {"Passing": 1, "Warning": 1}, {"Passing": 3, "Warning": 0}],
        "EnableTagOverride": [False],
        "TaggedAddresses": [None, {"grpc": {"Address": "grpc://10.1.2.3:9", "Port": 9}}],
        "Check": [None, {}, ttl, ttl, {**ttl, "Name": "beat", "Notes": "a note"}],
    }
    body = {key: draw.choice(values) for key, values in choices.items() if draw.random() < 0.8}
    addresses = [
        "", "127.0.0.1", "10.1.2.3", "web-1.test", "fd00::1", f"10.1.2.3:{port}", "http://web.test",
        "[fd00::1]", f"[fd00::1]:{port}", "WEB-1.Test"]
    return {"Name": draw.choice(NAMES), "Address": draw.choice(addresses), "Port": port, **body}


def write(draw, port, consul):
    """A route and its body.

    A service keeps its name and its address: to a node, a new address may be another replica. No
    report names an unknown check, because a new node would then withhold empty lists.
    """
    name = draw.choice(IDS)
    held = read(consul, "agent/services").body.get(name)
    place = {"Name": held["Service"], "Address": held["Address"]} if held else {}
    registration = {**service(draw, port), **place, "ID": name}
    reports = [
        (f"agent/check/{draw.choice(['pass', 'warn', 'fail'])}/service:{name}", None),
        (f"agent/check/update/service:{name}", {"Status": "passing", "Output": "fine"})]
    return draw.choice([
        *[("agent/service/register?replace-existing-checks=true", registration)] * 2,
        ("agent/service/register", registration), (f"agent/service/deregister/{name}", None),
        (f"agent/service/maintenance/{name}?enable=true&reason=disk", None),
        (f"agent/service/maintenance/{name}?enable=false", None),
        *(reports if f"service:{name}" in read(consul, "agent/checks").body else [])])


def in_order(value):
    """Neither server promises an order of services, checks, or the tags of all services."""
    if isinstance(value, dict):
        return {key: in_order(item) for key, item in value.items()}
    if not isinstance(value, list):
        return value

    def name(item):
        if not isinstance(item, dict):
            return item
        return item.get("CheckID") or item.get("ServiceID") or item.get("Service", {}).get("ID", "")
    return sorted(map(in_order, value), key=name)


def without_indexes(value):
    if isinstance(value, dict):
        return {key: without_indexes(item) for key, item in value.items()
                if not key.endswith("Index")}
    return list(map(without_indexes, value)) if isinstance(value, list) else value


def read(server, target):
    reply = server.send("GET", f"/v1/{target}")
    reply.body = in_order(reply.body)
    return reply


def named(route, lines):
    """The lines, each behind the route without its parameters."""
    name = "/".join(route.partition("?")[0].split("/")[:3 if route.startswith("agent/") else 2])
    return {f"{name} {line}" for line in lines}


def compare(route, real, ours):
    return named(route, differences(real, ours, FREE.search))


def unknown(found):
    return sorted(
        line for line in found if not any(re.search(each["match"], line) for each in KNOWN))


@pytest.mark.parametrize(
    "seed", [1, *(pytest.param(seed, marks=pytest.mark.release) for seed in (2, 3))])
def test_writes_and_lists_are_those_of_consul(pair, seed):
    draw, port = random.Random(seed), backend().server_port
    found = {}
    for _ in range(40):
        before = [[read(server, target) for server in pair] for target in LISTS]
        watched = [watched_by_traefik(server) for server in pair]
        route, body = write(draw, port, pair[0])
        lines = compare(route, *(server.send("PUT", f"/v1/{route}", body) for server in pair))
        # An agent's own sync may still be under way.
        eventually(lambda: is_synced(pair[0]))
        for target, old in zip(LISTS, before):
            new = [read(server, f"{target}index={reply.index}&wait=5ms")
                   for server, reply in zip(pair, old)]
            lines |= compare(target, *new) | wake_ups(target, old, new)
        lines |= missed_by_traefik(watched, [watched_by_traefik(server) for server in pair])
        for target in AGENT:
            lines |= compare(target, *(read(server, target) for server in pair))
        found |= {line: (route, body) for line in lines - found.keys()}
    assert not unknown(found), "\n".join(f"{line} after {found[line]}" for line in unknown(found))


def is_synced(server):
    listed = read(server, "health/state/any").body
    return {(check["CheckID"], check["Status"]) for check in listed if check["ServiceID"]} == {
        (name, check["Status"]) for name, check in read(server, "agent/checks").body.items()}


def wake_ups(target, old, new):
    real, ours = (before.index != after.index for before, after in zip(old, new))
    if real == ours:
        return set()
    change = "a change" if without_indexes(old[0].body) != without_indexes(new[0].body) else "none"
    return {f"{target.partition('?')[0]} {'wakes' if ours else 'sleeps'} at {change}"}


def watched_by_traefik(server):
    """The lists that Traefik watches, and what it routes to once it reads the services."""
    routes = [
        [each["Service"][key] for key in ("ID", "Service", "Address", "Port", "Tags")]
        + [sorted({check["Status"] for check in each["Checks"]})]
        for name in NAMES for each in read(server, f"health/service/{name}").body]
    return [read(server, target).body for target in WATCHED], routes


def missed_by_traefik(old, new):
    """A change of the routes must show in the node's lists if it shows in Consul's lists."""
    real, ours = (before[0] != after[0] for before, after in zip(old, new))
    return {"Traefik misses a change"} if old[0][1] != new[0][1] and real and not ours else set()


ADDRESSES = [
    "10.1.2.3", "10.1.2.4", "fd00::1", "FD00:0::2", "[fd00::3]", "[fd00::4]:81", "::ffff:10.1.2.5",
    "web.test", "WEB-2.Test", "web-3.test.", "web_4", "web-5.test:81", "https://web-6.test",
    "http://[fd00::7]:81", "http://web-8.test/path"]


def test_each_form_of_an_address_comes_back_as_from_consul(pair):
    found = set()
    for form in ADDRESSES:
        body = {"Name": "web", "ID": "a", "Address": form, "Port": 80,
                "Check": {"TTL": "1h", "Status": "passing"}}
        watched = [watched_by_traefik(server) for server in pair]
        for server in pair:
            assert server.send("PUT", "/v1/agent/service/register", body).status == 200, form
        eventually(lambda: is_synced(pair[0]) and watched_by_traefik(pair[0])[1][0][2] == form)
        lines = missed_by_traefik(watched, [watched_by_traefik(server) for server in pair])
        for target in ["health/service/web", "catalog/service/web", "agent/services"]:
            lines |= compare(target, *(read(server, target) for server in pair))
        found |= {f"{form}: {line}" for line in unknown(lines)}
    assert not found, "\n".join(sorted(found))


def test_traefik_learns_of_a_new_main_port(programs):
    node = Native(programs)
    addresses = ["grpc://10.1.2.3:9090", "http://10.1.2.3:8080"]
    node.register("web", "a", addresses)
    lists, routes = watched_by_traefik(node)
    node.register("web", "a", addresses, metadata={"discovery.port": "8080"})
    new_lists, new_routes = watched_by_traefik(node)
    assert (routes[0][3], new_routes[0][3]) == (9090, 8080) and new_lists != lists


CHECKS = [
    {"HTTP": "http://127.0.0.1:9/", "TCP": "127.0.0.1:9", "Interval": "1s"},
    {"GRPC": "127.0.0.1:9", "TCP": "127.0.0.1:9", "Interval": "1.5s"},
    {"TTL": "10s", "Interval": "1s"}, {"TTL": "10s", "Interval": "1s", "TCP": "127.0.0.1:9"},
    {"HTTP": "http://127.0.0.1:9/"}, {"Interval": "1s"}, {"TTL": "soon"}, {"TTL": "0s"},
    {"TTL": "1m", "Status": "fine"}, {"TTL": "1m", "DeregisterCriticalServiceAfter": "1s"}]
FIELDS = [
    {"Name": ""}, {"Name": "a b"}, {"Name": "a_b.c"}, {"Port": 0}, {"Port": "80"},
    {"Port": 70_000}, {"Address": "0.0.0.0"}, {"Address": "[fd00::1]"}, {"Address": "a b"},
    {"Meta": {"a.b": "c"}}, {"Meta": {"consul-x": "c"}}, {"Meta": {"a": "x" * 513}},
    {"Tags": ["x" * 550] * 80}, {"Tags": ["x" * 550] * 400}, {"Weights": {"Passing": 0}},
    {"Weights": {"Passing": 70_000}}, {"Unknown": 1}, {"Locality": {"Zone": "a"}},
    {"Ports": [{"Name": "http", "Port": 80, "Default": True}]}]


def test_the_same_registrations_are_accepted(pair):
    found = set()
    for fields in FIELDS + [{"Check": check} for check in CHECKS]:
        body = {"Name": "web", "ID": "a", "Port": 80, **fields}
        replies = [server.send("PUT", "/v1/agent/service/register", body) for server in pair]
        found |= {f"{str(fields)[:40]} {line}" for line in differences(*replies)}
    assert not unknown(found), "\n".join(unknown(found))
