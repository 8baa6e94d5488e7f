"""`discovery mirror eureka` between the recorded responses of a real Eureka and a node."""
import base64
import copy
import gzip
import json
import time
from functools import partial

import pytest

from harness import (
    Response, StandIn, eventually, free_port, full_at, native_target, new_certificate)
from mirrors import Mirror, Reader, listed, once
from test_recordings import FOLDER

SETTINGS = "consul.enabled = true\neureka.enabled = true"
RECORDED = {
    (each["case"], each["request"].split()[1]): (each["status"], json.dumps(each["body"]))
    for each in map(json.loads, (FOLDER / "eureka/server.jsonl").read_text().splitlines())}


def recorded(case, path="/eureka/apps"):
    return json.loads(RECORDED[case, path][1])


def instances(reply):
    return [each for app in reply["applications"]["application"] for each in app["instance"]]


class Eureka(StandIn):
    """Gives the responses of one case of the recording at a time."""

    def __init__(self, case="empty", context=None):
        self.login, self.requests, self.delay = None, [], 0
        self.play(case)
        super().__init__(self.replay, tls=context)
        self.url += "/eureka"

    def replay(self, request):
        self.requests.append(request.headers)
        time.sleep(self.delay)
        status, body = self.responses.get(request.path, (404, ""))
        if self.login not in (None, request.headers["Authorization"]):
            status, body = RECORDED["basic auth: wrong", "/eureka/apps"]
        packed = gzip.compress(body.encode(errors="surrogateescape"))
        return Response(status, packed, {"Content-Encoding": "gzip"})

    def play(self, case):
        self.responses = {path: reply for (name, path), reply in RECORDED.items() if name == case}

    def show(self, *records):
        """A server with these instances, whose deltas are turned off."""
        apps = [{"name": each["app"], "instance": [each]} for each in records]
        self.responses = {
            "/eureka/apps": (200, json.dumps({"applications": {"application": apps}})),
            "/eureka/apps/delta": (403, "")}
        return self

    def await_reads(self, count):
        total = len(self.requests) + count
        eventually(lambda: len(self.requests) >= total, 30)


def seen(reply):
    """All that a client reads of each instance."""
    fields = ("app", "hostName", "ipAddr", "status", "port", "securePort", "vipAddress",
              "secureVipAddress", "homePageUrl", "statusPageUrl", "healthCheckUrl")
    return {each["instanceId"]: [
        {key: value for key, value in each["metadata"].items() if key != "@class"},
        *map(each.get, fields)] for each in instances(reply)}


def at(node):
    return seen(node.json("GET", "/eureka/apps"))


def shop(**more):
    return copy.deepcopy(instances(recorded("one instance"))[0]) | more


def test_clients_get_the_same_apps_from_both(programs, node):
    eureka = Eureka("empty")
    Mirror(programs, "eureka", eureka.url + "/", node, env={"DISCOVERY_TOKEN": "of-the-nodes"})
    for case in ("one instance", "several", "each status and override", "after cancel"):
        eureka.play(case)
        eventually(lambda: at(node) == seen(recorded(case)))
        assert once("eureka", eureka.url, node, "--dry-run").returncode == 0
        for each in instances(recorded(case)):
            serving = listed(node, each["app"].lower(), status=1)
            is_up = f"{each['instanceId']}~mirror.eureka" in serving
            assert is_up == (each["status"] == "UP")
    eureka.play("after expiry")
    gone = instances(recorded("after expiry", "/eureka/apps/delta"))[0]["instanceId"]
    eventually(lambda: gone not in at(node))
    assert len(node.json("GET", "/v1/health/service/shop?passing")) == 1
    assert not any("of-the-nodes" in str(headers) for headers in eureka.requests)


def test_mirrors_without_a_name_leave_each_others_copies_alone(programs, node):
    sources = [Eureka().show(shop(app=app)) for app in ("ONE", "TWO")]
    mirrors = [
        Mirror(programs, "eureka", each.url, node, "--keep-missing", "1s") for each in sources]
    for mirror, other in zip(mirrors, reversed(sources), strict=True):
        mirror.says(f"leaving the copies of {other.url} alone")
    sources[0].await_reads(4)
    assert listed(node, "one") and listed(node, "two")
    assert once("eureka", sources[0].url, node, "--dry-run").returncode == 0
    mirrors[0].stop()
    assert once("eureka", sources[0].url, node, "--prune", "--force").returncode == 0
    assert not listed(node, "one") and listed(node, "two")


def test_a_list_that_is_cut_off_behind_known_instances_removes_nothing(programs, node):
    records = [shop(instanceId=f"i{number}") for number in range(3)]
    eureka = Eureka().show(*records)
    Mirror(programs, "eureka", eureka.url, node)
    eventually(lambda: len(at(node)) == 3)
    whole = eureka.responses["/eureka/apps"][1]
    eureka.responses["/eureka/apps"] = (200, whole[:whole.rindex(', {"name"')])
    eureka.await_reads(4)
    assert len(at(node)) == 3
    records[1]["metadata"]["color"] = "red"
    apps = [{"name": "SHOP", "instance": records}]
    eureka.responses["/eureka/apps"] = (
        200, json.dumps({"applications": {"application": apps}}, indent=2))
    eventually(lambda: at(node)["i1"][0].get("color") == "red", 30)


def test_a_restarted_server_removes_nothing_until_it_has_refilled(programs, node):
    eureka = Eureka("several")
    mirror = Mirror(programs, "eureka", eureka.url, node, "--keep-missing", "4s")
    several = seen(recorded("several"))
    eventually(lambda: at(node) == several)
    with Reader(lambda: at(node), several):
        eureka.play("basic auth: none")
        mirror.says("HTTP status 401")
        eureka.play("just restarted, while shop-1 lives")
        mirror.says("keeping 3 instances")
        assert once("eureka", eureka.url, node, "--dry-run").returncode == 3
        # A read takes a second, so the server has been empty for longer than copies are kept.
        eureka.await_reads(8)
        eureka.play("restarted, shop-1 has registered again")
        eventually(lambda: mirror.gauge("instances_kept") == 2)
    eventually(lambda: list(at(node)) == ["shop-1"], 30)


def test_without_deltas_a_single_removal_arrives_but_no_mass_removal(programs, node):
    records = [shop(instanceId=f"shop-{number}") for number in range(6)]
    eureka = Eureka().show(*records)
    mirror = Mirror(programs, "eureka", eureka.url, node)
    eventually(lambda: len(listed(node, "shop")) == 6)
    eureka.show(*records[1:])
    eventually(lambda: len(listed(node, "shop")) == 5, 30)
    eureka.show(records[1])
    mirror.says("keeping 4 instances")
    assert len(listed(node, "shop")) == 5


def test_a_provider_registers_although_its_copy_is_listed(programs, node):
    """fargo reads its own ID first, kratos looks for its ID in the list, and others just renew."""
    eureka = Eureka("empty")
    own = shop(hostName="127.0.0.1", ipAddr="127.0.0.1", metadata={"zone": "b"})
    eureka.show(own, shop(app="GO", instanceId="go-1", metadata={"agent": "go-eureka-client"}))
    Mirror(programs, "eureka", eureka.url, node)
    eventually(lambda: len(at(node)) == 2)
    assert "go-1" not in at(node) and at(node)["shop-1"][0] == {"zone": "b"}
    path = "/eureka/apps/SHOP/shop-1"
    with Reader(lambda: listed(node, "shop"), ["shop-1~mirror.eureka"], ["shop-1"]):
        node.add_eureka(own | {"ipAddr": "10.9.9.9", "hostName": "10.9.9.9"})
        assert listed(node, "shop") == ["shop-1"] and node.send("PUT", path).status == 200
        delta = instances(node.json("GET", "/eureka/apps/delta"))
        assert [each["actionType"] for each in delta if each["app"] == "SHOP"] == ["ADDED"]
        assert node.send("DELETE", path).status == 200
    assert node.send("GET", path).status == node.send("PUT", path).status == 404
    assert listed(node, "shop") == ["shop-1~mirror.eureka"]


def test_a_kratos_provider_that_moves_is_listed_once(programs, node):
    own = shop(metadata={"agent": "go-eureka-client"})
    Mirror(programs, "eureka", Eureka().show(own).url, node)
    eventually(lambda: list(at(node)) == ["shop-1-copy"])
    node.add_eureka(own)
    assert list(at(node)) == ["shop-1"]


@pytest.mark.long(35)
def test_a_list_that_lags_behind_its_delta_is_read_again(programs, node):
    """One instance has replaced another, so the hash is the same."""
    eureka = Eureka("one instance")
    Mirror(programs, "eureka", eureka.url, node)
    eventually(lambda: list(at(node)) == ["shop-1"])
    eureka.await_reads(2)
    status, body = eureka.responses["/eureka/apps"]
    eureka.responses["/eureka/apps"] = (status, body.replace("shop-1", "shop-2"))
    eventually(lambda: "shop-2" in at(node), 60)


def test_a_zone_that_joins_later_gets_its_copies(programs, node):
    eureka = Eureka().show(shop(metadata={"zone": "b"}))
    Mirror(programs, "eureka", eureka.url, node)
    eventually(lambda: listed(node, "shop"))
    node.register("infra.discovery", "peer", f"http://127.0.0.1:{free_port()}", "b")
    # A difference at the node begins the mirror's next round.
    node.cancel("shop", "shop-1~mirror.eureka")
    fetch = partial(node.get, native_target("fetch", appid="shop", status=3))
    eventually(lambda: '"zone":"b"' in fetch() and '"zone":"sh001"' not in fetch(), 30)


def test_a_full_node_gets_room_when_a_missing_copy_has_had_its_time(programs, node):
    """Each refusal ends the mirror's round, which must not stop the count."""
    eureka = Eureka().show(*[shop(instanceId=f"old-{number}") for number in range(6)])
    mirror = Mirror(programs, "eureka", eureka.url, full_at(node, 3), "--keep-missing", "3s")
    eventually(lambda: listed(node, "shop") and mirror.gauge("instances_refused"))
    eureka.delay = 0.4
    eureka.show(*[shop(instanceId=f"new-{number}") for number in range(6)])
    eventually(lambda: any(name.startswith("new") for name in listed(node, "shop")), 60)


def test_a_record_that_cannot_be_mirrored_is_named_once_and_stops_no_other(programs, node):
    eureka = Eureka().show(
        shop(), shop(instanceId="no-port", port={"$": -1, "@enabled": "true"}),
        shop(instanceId="large", metadata={"text": "x" * 70_000}),
        shop(instanceId="reserved", metadata={"discovery.check": "http://10.0.0.9/"}))
    mirror = Mirror(programs, "eureka", eureka.url, node)
    eventually(lambda: listed(node, "shop") == ["reserved~mirror.eureka", "shop-1~mirror.eureka"])
    assert "10.0.0.9" not in node.get("/discovery/fetch?appid=shop&env=dev&status=3")
    eureka.await_reads(3)
    assert [mirror.mentions(name) for name in ("no-port", "large~", "SHOP reserved")] == [1, 1, 1]
    assert once("eureka", eureka.url, node, "--dry-run").returncode == 1


def test_a_response_that_is_no_utf8_is_not_copied(programs, node):
    eureka = Eureka().show(shop(metadata={"city": "CITY"}))
    status, body = eureka.responses["/eureka/apps"]
    eureka.responses["/eureka/apps"] = (status, body.replace("CITY", "K\udcf6ln"))
    Mirror(programs, "eureka", eureka.url, node).says("the response is not valid UTF-8: line 1")
    assert listed(node, "shop") == []


def test_the_password_and_the_ca(node, tmp_path):
    tls, password = new_certificate(tmp_path), tmp_path / "password"
    eureka = Eureka("several", tls.context())
    eureka.login = "Basic " + base64.b64encode(b"admin:p@ss:w/rd").decode()
    password.write_bytes(b"\xef\xbb\xbfp@ss:w/rd\r\n")

    def attempt(login, *more):
        """1: the mirror has read the instances, which the node lacks."""
        result = once("eureka", eureka.url.replace("//", f"//{login}@"), node, "--dry-run", *more)
        assert "w/rd" not in result.stderr
        return result.returncode

    assert attempt("admin:p%40ss:w%2Frd", "--ca", tls.chain) == 1
    assert attempt("admin:p@ss:w/rd", "--ca", tls.chain) == 1
    assert attempt("admin", "--password-file", password, "--ca", tls.chain) == 1
    assert attempt("admin:wrong-w/rd", "--ca", tls.chain) == 3
    assert attempt("admin:p@ss:w/rd") == 3


@pytest.mark.parametrize("suffix, flags, code, text", [
    ("/wrong", [], 3, "check the URL"), (",http://b/eureka", [], 4, "one address"),
    ("", ["--service", ""], 64, "--service must be"), ("", ["--ca", "x"], 4, "https://")])
def test_a_mistake_is_named(node, suffix, flags, code, text):
    result = once("eureka", Eureka("several").url + suffix, node, "--dry-run", *flags)
    assert result.returncode == code and text in result.stderr
