"""The OpenAPI file that a node serves, checked against that node with schemathesis."""
import json
import importlib
import re
import subprocess
import sys

import pytest
import schemathesis
from schemathesis.specs.openapi.checks import (
    content_type_conformance, response_schema_conformance, status_code_conformance)

from harness import DISCOVERY, ROOT, Node, eventually

# The other checks expect a refusal to have an HTTP status of its own.
CHECKS = [status_code_conformance, content_type_conformance, response_schema_conformance]
FORM = "application/x-www-form-urlencoded"
APP = {"env": "dev", "appid": "demo.hello"}
KEY = {**APP, "zone": "sh001", "hostname": "host-1"}
INSTANCE = {**KEY, "status": 1, "addrs": ["http://10.0.0.1:8080"]}


def strict(part):
    """A copy that allows no later members and no undeclared status, and declares the forms too."""
    if isinstance(part, list):
        return [strict(each) for each in part]
    if not isinstance(part, dict):
        return part
    copy = {name: strict(each) for name, each in part.items()}
    if "properties" in copy:
        copy["additionalProperties"] = False
    if "200" in copy:
        del copy["default"]
    if "content" in copy and "required" in copy:
        copy["content"][FORM] = copy["content"]["application/json"]
    return copy


class API:
    def __init__(self, programs, folder, shape="object"):
        # With these limits, even the largest generated request reaches the registry.
        self.node = Node(programs, f"""
            checks.detect_crashes = false
            polls.hold_seconds = 1
            limits.head_bytes_max = 1048576
            limits.body_bytes_max = 16777216
            log.level = "warning"
            store.folder = "{folder}/store"
            scheduler.folder = "{ROOT}/config/schedulers"
            scheduler.shape = "{shape}"\n""").start()
        self.file = strict(self.node.json("GET", "/discovery/openapi.json"))
        self.schema = schemathesis.openapi.from_dict(self.file)

    def call(self, route, code, values, media_type=FORM):
        """Checks the response against the file, and returns its data."""
        path = f"/discovery/{route}"
        [method] = self.file["paths"][path]
        parts = {"query": values} if method == "get" else {"body": values, "media_type": media_type}
        case = self.schema[path][method].Case(**parts)
        response = case.call_and_validate(base_url=f"http://{self.node}", checks=CHECKS).json()
        assert response["code"] == code, (route, values, response)
        return response.get("data")

    def resolve(self, part):
        if "$ref" not in part:
            return part
        kind, name = part["$ref"].split("/")[-2:]
        return self.file["components"][kind][name]

    def parameters(self, route):
        """For each parameter outside the headers, whether it is required."""
        [operation] = self.file["paths"][f"/discovery/{route}"].values()
        parameters = map(self.resolve, operation.get("parameters", []))
        found = {each["name"]: each.get("required", False)
                 for each in parameters if each["in"] == "query"}
        if "requestBody" in operation:
            body = self.resolve(operation["requestBody"])
            form = self.resolve(body["content"][FORM]["schema"])
            found |= {name: name in form["required"] for name in form["properties"]}
        return found

    def required(self, route):
        return [name for name, required in self.parameters(route).items() if required]


@pytest.fixture
def api(programs, tmp_path):
    return API(programs, tmp_path)


def test_the_file_has_the_release_and_the_routes_of_the_code(api):
    version = subprocess.check_output([DISCOVERY, "--version"], text=True).split()[1]
    assert api.file["info"]["version"] == version
    api.schema.validate()
    source = (ROOT / "Sources/Discovery/Wire/NativeAPI/Requests/Route.swift").read_text()
    routes = set(re.findall(r'case \.\w+: \(\.\w+, "(\S+)"', source)) - {"exchange"}
    assert set(api.file["paths"]) == {f"/discovery/{route}" for route in routes}


def test_the_file_has_the_limits_of_its_node(programs):
    def limits(settings):
        text = Node(programs, settings).start().get("/discovery/openapi.json")
        assert len(re.findall(r'\d+, "x-limit"', text)) == text.count("x-limit")
        found = re.findall(r'(\d+), "x-limit": "(\w+)"', text)
        return {(name, int(value)) for value, name in found}

    source = (ROOT / "Sources/Discovery/Wire/NativeAPI/Requests/WireSettings.swift").read_text()
    members = {"apps": "appsMax", "addresses": "addrsMax", "hosts": "hostsMax",
               "field": "fieldBytesMax", "metadata": "metadataBytesMax"}
    usual = {name: int(re.search(rf"{member} = ([\d_]+)", source)[1])
             for name, member in members.items()} | {"name": 255}
    assert limits("") == set(usual.items())
    changed = limits("polls.apps_per_poll_max = 7\nregistry.addrs_max = 9")
    assert changed == set((usual | {"apps": 7, "addresses": 9}).items())


def test_a_generated_client_registers_renews_and_follows_a_list(node, tmp_path, monkeypatch):
    subprocess.run([
        sys.executable, "-m", "openapi_python_client", "generate", "--fail-on-warning", "--url",
        f"{node.url}/discovery/openapi.json", "--output-path", tmp_path / "out"], check=True)
    monkeypatch.syspath_prepend(tmp_path / "out")
    calls = {file.stem: importlib.import_module(f"discovery_client.api.default.{file.stem}")
             for file in (tmp_path / "out/discovery_client/api/default").glob("[a-z]*.py")}
    models = importlib.import_module("discovery_client.models")
    client = importlib.import_module("discovery_client").Client(node.url)

    def register(**more):
        body = models.Registration(**INSTANCE | {"status": models.Status(1)}, **more)
        assert calls["register"].sync(client=client, body=body).code == 0

    def balance(tag, seconds):
        return calls["balance"].sync_detailed(
            client=client, **APP, zone="sh001", if_none_match=tag, prefer=f"wait={seconds}")

    register(lease="1h", check=["ttl=1h"])
    assert calls["renew"].sync(client=client, body=models.Key(**KEY)).data.hostname == "host-1"
    tag = balance("", 30).headers["ETag"]
    assert balance(tag, 0).status_code == 304
    register(weight=30)
    assert [each.weight for each in balance(tag, 30).parsed.data.instances] == [30]
    node.write("schedule", **APP, callers="sh001", shares="sh001=1")
    polled = calls["polls"].sync(
        client=client, env="dev", appid=["demo.hello"], latest_timestamp=[0])
    assert polled.data["demo.hello"].scheduler.clients["sh001"].zones["sh001"].weight == 1


@pytest.mark.parametrize("media_type", [FORM, "application/json"])
def test_the_required_parameters_are_needed_and_enough(api, media_type):
    values = {**INSTANCE, "latest_timestamp": 0, "seconds": 60, "reason": "deploy", "source": "s"}
    imported = {"hostname": "host-2", "metadata": '{"discovery.source":"s"}'}
    api.call("register", 0, {**INSTANCE, **imported})
    # What these routes need depends on the kind of the request.
    varying = ("schedule", "evacuate", "split", "split/update", "warm-up", "consumers")
    routes = [route for path in api.file["paths"]
              if (route := path.removeprefix("/discovery/")) not in varying]
    for route in sorted(routes, key=lambda route: (route != "register", route == "cancel")):
        required = {name: values[name] for name in api.required(route)}
        api.call(route, 0, required, media_type)
        for missing in required:
            others = {name: value for name, value in required.items() if name != missing}
            api.call(route, -400, others, media_type)


@pytest.mark.parametrize("shape", ["object", "array"])
def test_lists_in_every_form(programs, tmp_path, shape):
    api = API(programs, tmp_path, shape)
    api.call("register", 0, {**INSTANCE, "metadata": '{"weight":10}'})
    api.call("register", 0, {**INSTANCE, "hostname": "host-2"})
    for form in [{"status": 3}, {"status": 3, "format": "array"}]:
        assert api.call("fetch", 0, {**APP, **form})["scheduler"]
        assert api.call("fetchs", 0, {**APP, **form})
        assert api.call("fetch", -404, {**APP, **form, "zone": "nope"})
    assert api.call("balance", 0, {**APP, "zone": "sh001"})["basis"] == "scheduler"
    assert api.call("consumers", 0, APP)["consumers"]

    first = {"env": "dev", "appid": ["demo.hello", "nope"], "latest_timestamp": [0, 0]}
    app = api.call("polls", 0, {**first, "cursor": ["0", "0"]})["demo.hello"]
    api.call("cancel", 0, KEY)
    api.call("register", 0, {**INSTANCE, "hostname": "host-3"})
    later = {**APP, "latest_timestamp": app["latest_timestamp"], "cursor": app["cursor"]}
    delta = api.call("polls", 0, later)["demo.hello"]
    assert delta["changed"] and delta["removed"]


def test_what_is_missing_unchanged_drained_or_critical(api):
    for route in ["cancel", "undrain", "fetch", "poll", "balance"]:
        assert api.call(route, -404, {**KEY, "status": 1}) is None
    # The heartbeat shows the new node that it lacks instances of that app.
    assert api.call("renew", -404, {**KEY, "appid": "lost"}) is None
    assert api.call("poll", -500, {**KEY, "appid": "lost"}) is None
    declared = {"discovery.check": "ttl=1s"}
    api.call("register", 0, {**INSTANCE, "appid": "checked", "metadata": json.dumps(declared)})
    api.call("register", 0, {**INSTANCE, "metadata": '{"discovery.lease":"permanent"}'})
    latest = api.call("poll", 0, APP)["latest_timestamp"]
    for route in ["poll", "polls"]:
        api.call(route, -304, {**APP, "latest_timestamp": latest})
    assert api.call("drain", 0, {**KEY, "seconds": 60, "reason": "deploy", "force": True})["stored"]
    assert api.call("drains", 0, {})
    assert api.call("search", 0, {"env": "dev", "state": ["drained"]})
    assert api.call("status", 0, {})["problems"]
    assert api.call("why", 0, KEY)["instances"][0]["permanent"]
    assert api.call("renew", -404, {**KEY, "hostname": "nope"})["addrs"] is None
    checked = {**KEY, "appid": "checked"}
    eventually(lambda: "critical" in api.call("why", 0, checked)["instances"][0])
    assert api.call("why", 0, checked)["instances"][0]["liveness"] in ["failing", "unreachable"]
    assert api.call("fetchs", 0, {**APP, "appid": ["checked"], "status": 3, "format": "liveness"})


@pytest.mark.parametrize("media_type", [FORM, "application/json"])
def test_rules_of_every_kind(api, media_type):
    for zone in ["sh001", "sh002"]:
        api.call("register", 0, {**INSTANCE, "zone": zone})
    terms = {"seconds": 60, "reason": "test"}
    orders = [
        ("schedule", {**APP, "callers": "sh001", "shares": ["sh001=1", "sh002=1"]}),
        ("schedule", {**APP, "spill_over": 50}),
        ("schedule", {"env": "dev", "all_apps": True, "spill_over": 50}),
        ("split", {**APP, "by": "meta.track", "shares": ["green=0"]}),
        ("warm-up", {**APP, "seconds": 60}),
        ("warm-up", {"env": "dev", "all_apps": True, "seconds": 60}),
        ("evacuate", {"zone": "sh001", **terms}),
        ("evacuate", {"zone": "sh002", "machine": "10.0.0.1", **terms})]
    for route, order in orders:
        assert api.call(route, 0, order, media_type)["stored"]
    assert len(api.call("orders", 0, {})["orders"]) == 8
    assert len(api.call("orders", 0, APP)["orders"]) == 6
    assert "evacuation" in api.call("why", 0, KEY)["instances"][0]
    assert len(api.call("events", 0, {"since": "1h", "kind": "rule"})["events"]) == 8
    updated = api.call("split/update", 0, {**APP, "shares": ["blue=0"]}, media_type)
    assert updated["order"]["percents"] == {"blue": 0, "green": 0}
    for route, order in orders:
        for code in [0, -404]:
            api.call(route, code, {**order, "revoke": True}, media_type)


@pytest.mark.long(40)
def test_generated_requests(api, tmp_path):
    api.node.register("demo.hello", "host-1", "http://10.0.0.1:8080")
    (tmp_path / "openapi.json").write_text(json.dumps(api.file))
    subprocess.run([
        "schemathesis", "run", "openapi.json", "--url", f"http://{api.node}",
        "--checks", ",".join(check.__name__ for check in CHECKS),
        "--phases", "examples,coverage,fuzzing", "--max-examples", "10", "--seed", "1",
        "--generation-database", "none", "--generation-with-security-parameters", "false",
        "--header", "x1-bmspy-timeout: 1", "--header", "Prefer: none",
        "--request-timeout", "5", "--no-color",
    ], cwd=tmp_path, check=True, timeout=600)
