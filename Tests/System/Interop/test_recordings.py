"""Replays what real clients have sent, and compares the responses with the real servers'."""
import json
import re
from pathlib import Path

import pytest

from harness import Node, Reply, eventually, unframed
from replies import differences
from test_consul import Native, RealConsul
from test_consul_differences import in_order, is_synced, named, unknown

FOLDER = Path(__file__).parent / "recordings"
SERVERS = "server-versions"


def names(folder):
    return sorted(path.stem for path in (FOLDER / folder).glob("*.jsonl")
                  if not path.stem.startswith("server"))


def recorded(folder, name):
    """The method, the target, the body and the headers of each request."""
    for line in (FOLDER / folder / f"{name}.jsonl").read_text().splitlines():
        each = json.loads(line)
        if "request" in each:
            headers = dict(header.split(": ", 1) for header in each["headers"])
            yield (*each["request"].split()[:2], each["body"], unframed(headers))
        else:
            yield each["method"], each["target"], each.get("body"), unframed(each["headers"])


def on_one_machine(requests):
    """A recording joins runs on several machines, and a replay comes from one. So a service leaves
    before it registers at another address. Until its first check, a node would keep both."""
    addresses = {}
    for method, target, body, headers in requests:
        if target.startswith("/v1/agent/service/register"):
            service = {key.lower(): value for key, value in json.loads(body).items()}
            name, address = service.get("id") or service["name"], service.get("address")
            if addresses.get(name, address) != address:
                yield "PUT", f"/v1/agent/service/deregister/{name}", None, {}
            addresses[name] = address
        elif target.startswith("/v1/agent/service/deregister/"):
            addresses.pop(target.split("?")[0].rsplit("/", 1)[1], None)
        yield method, target, body, headers


@pytest.mark.needs("consul")
@pytest.mark.parametrize("client", names("consul"))
def test_consul_and_a_node_respond_alike(client, programs):
    """Only types are compared, because the recorded services are not there to be checked."""
    pair, found = (RealConsul(programs), Native(programs, allow="0.0.0.0/0")), set()
    # After a heartbeat of an unknown service, a new node withholds the lists of all services.
    requests = sorted(recorded("consul", client), key=lambda each: "service:none" in each[1])
    for method, target, body, headers in on_one_machine(requests):
        target = re.sub(r"index=\d+", "index=0", target)
        real, ours = (server.send(method, target, body, headers) for server in pair)
        if method == "PUT":
            eventually(lambda: is_synced(pair[0]))
        real.body, ours.body = in_order(real.body), in_order(ours.body)
        found |= named(target.removeprefix("/v1/"), differences(real, ours, lambda _: True))
    assert not unknown(found), "\n".join(unknown(found))


def eureka_replies():
    """By case, the recorded replies of a server with the instance of `client-*`."""
    cases = {}
    for line in (FOLDER / "eureka" / f"{SERVERS}.jsonl").read_text().splitlines():
        each = json.loads(line)
        reply = Reply(each["status"], each["headers"].get("Content-Type", ""), "")
        reply.body = each["body"]
        cases.setdefault(each["case"], []).append((*each["request"].split(), reply))
    return cases


@pytest.mark.parametrize("case", eureka_replies())
def test_a_node_responds_as_eureka_did(case, programs):
    node, found = Node(programs, "eureka.enabled = true").start(), set()
    replies = eureka_replies()[case]
    instance = replies[0][2].body["applications"]["application"][0]["instance"][0]
    assert node.send("POST", "/eureka/apps/SHOP", {"instance": instance}).status == 204
    for method, target, real in replies:
        ours = node.send(method, target, headers={"Accept": "application/json"})
        lines = differences(real, ours, re.compile("Timestamp$|versions__delta").search)
        found |= {f"{method} {target} {real.status} {line}" for line in lines}
    known = [
        # Eureka 1 names a type for an empty body, and Eureka 2 does not.
        r"^(PUT|DELETE) .* 200 type '' for 'application/json'",
        # After a 404 with a body, clients of Spring Cloud 2021.0 would not register again.
        r"^PUT .* 404 (type ''|: str for dict)",
        # A new node that has refused a heartbeat withholds deltas for a minute.
        r"^GET .*/delta 200 status 503"]
    assert [line for line in found if not any(re.search(each, line) for each in known)] == []


@pytest.mark.parametrize("client", names("eureka"))
def test_eurekas_clients_get_what_they_can_read(client, programs):
    node = Node(programs, 'eureka.enabled = true\nchecks.allow = ["127.0.0.1"]').start()
    registered = set()
    for method, target, body, headers in recorded("eureka", client):
        reply = node.send(method, target, body, headers)
        accept = next((value for key, value in headers.items() if key.lower() == "accept"), "")
        if method == "POST":
            assert reply.status == 204, reply
            registered.add(target.rpartition("/")[2].lower())
        app = (target.split("?")[0].lower().split("/") + [""])[3]
        # A heartbeat may be that for a lost instance.
        assert reply.status in ((200, 204, 404) if app in registered else (200, 404, 503)), target
        if reply.status == 200 and method == "GET":
            assert reply.type == ("application/json" if "json" in accept else "application/xml")
        elif reply.status != 503:
            assert (reply.type, reply.body) == ("", ""), target
