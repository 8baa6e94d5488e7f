"""The overlay of the importer's guide, with a real API server and EndpointSlice controller."""
import os
import re
import shutil
import subprocess

import pytest
import yaml

from control_plane import ControlPlane
from harness import DISCOVERY, ROOT, eventually

HERE = "/api/v1/namespaces/discovery"


def build_overlay(folder, *blocks):
    """The objects, by their kind, of the guide's YAML examples at these positions, as one file."""
    guide = (ROOT / "docs/guides/importing-pods.md").read_text()
    shutil.copytree(ROOT / "config/kubernetes", folder / "kubernetes")
    (folder / "east").mkdir()
    (folder / "east/token").write_text("secret\n")
    examples = re.findall(r"```yaml(.*?)```", guide, re.S)
    (folder / "east/kustomization.yaml").write_text("".join(examples[each] for each in blocks))
    built = subprocess.check_output(["kustomize", "build", folder / "east"])
    return {item["kind"]: item for item in yaml.safe_load_all(built)}


def start_container(programs, api, items, node, secrets, log):
    """With the arguments, variables and files that a kubelet would give it."""
    env = {**items["ConfigMap"]["data"], "DISCOVERY_NODES": node, "PATH": os.environ["PATH"],
           "KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(api.port)}
    words = [re.sub(r"\$\((\w+)\)", lambda name: env[name[1]], word)
             for word in items["Deployment"]["spec"]["template"]["spec"]["containers"][0]["args"]]
    script = f"""mount -t tmpfs none /var/run; mkdir -p /var/run/secrets/kubernetes.io
        ln -s {secrets} /var/run/secrets/kubernetes.io/serviceaccount; exec "$@" """
    return programs.start(
        "unshare", "--mount", "sh", "-ec", script, "-", DISCOVERY, *words,
        "--zone-map=east-b=sh002", env=env, stderr=log.open("a"))


def account_token(api):
    path = f"{HERE}/serviceaccounts/discovery-importer/token"
    return api.json("POST", path, {"spec": {}})["status"]["token"]


def set_ready(api, number, is_ready):
    ips = [f"10.79.0.{number}", f"fd79::{number}"]
    api.patch(f"{HERE}/pods/p{number}/status", {"status": {
        "phase": "Running", "podIP": ips[0], "podIPs": [{"ip": ip} for ip in ips],
        "conditions": [{"type": "Ready", "status": str(is_ready)}]}})


def create_service(api):
    for zone in "ab":
        labels = {"topology.kubernetes.io/zone": f"east-{zone}"}
        api.call("POST", "/api/v1/nodes", {"metadata": {"name": zone, "labels": labels}})
    for number in range(1, 6):
        api.call("POST", f"{HERE}/pods", {
            "metadata": {"name": f"p{number}", "labels": {"run": "hello"}},
            "spec": {"nodeName": "ab"[number == 1], "containers": [{"name": "c", "image": "i"}]}})
        set_ready(api, number, number < 5)
    api.call("POST", f"{HERE}/services", {
        "metadata": {"name": "hello", "labels": {"discovery.app": "demo.hello"}},
        "spec": {"selector": {"run": "hello"}, "ipFamilyPolicy": "RequireDualStack", "ports": [
            {"name": "admin", "port": 70},
            {"name": "web", "port": 80, "targetPort": 8080, "appProtocol": "http"}]}})


@pytest.mark.needs("kustomize")
def test_a_namespace_has_its_own_env(tmp_path):
    pod = build_overlay(tmp_path, 0, 1)["Deployment"]["spec"]["template"]["spec"]
    assert pod["containers"][0]["args"][-1] == "--env-map=staging=test"


@pytest.mark.needs("kustomize")
def test_a_team_has_its_own_token_and_namespace(tmp_path):
    items = build_overlay(tmp_path, 2)
    container = items["Deployment"]["spec"]["template"]["spec"]["containers"][0]
    secret = container["env"][0]["valueFrom"]["secretKeyRef"]
    assert secret["name"] == items["Secret"]["metadata"]["name"]
    assert secret["key"] in items["Secret"]["data"]
    assert all("-shop" in item["metadata"]["name"] for item in items.values())
    assert container["args"][-1] == "--namespace=shop"
    assert items["ClusterRole"]["rules"] == [{
        "apiGroups": ["discovery.k8s.io"], "resources": ["endpointslices"],
        "verbs": ["list", "watch"]},
        {"apiGroups": [""], "resources": ["services"], "verbs": ["list"]}]


@pytest.mark.long(60)
@pytest.mark.needs("kube-apiserver", "kube-controller-manager", "kustomize", "etcd")
def test_pods_are_imported_and_outlast_a_restart_of_the_api_server(programs, node, tmp_path):
    """KubernetesImportTests has the importer's rules, with a stand-in for the API server."""
    api, items = ControlPlane(programs, "discovery"), build_overlay(tmp_path, 0)
    controller, log = api.start_slice_controller(), tmp_path / "importer.log"
    for kind, item in items.items():
        assert "Warning" not in api.create(item).headers, kind
    token = programs.save("token", account_token(api))
    shutil.copy(api.authority, token.with_name("ca.crt"))
    api.call("POST", f"{HERE}/services", {
        "metadata": {"name": "db", "labels": {"discovery.app": "demo.db"}},
        "spec": {"ports": [{"port": 5432}]}})
    start_container(programs, api, items, node.address, token.parent, log)
    create_service(api)

    def pods():
        records = node.records("demo.hello", 1, env="prod")
        return {name.split(".")[0]: each for name, each in records.items()}

    def wait_for(names):
        eventually(lambda: sorted(pods()) == names.split(), seconds=60)

    wait_for("p1 p2 p3 p4")
    assert pods()["p1"]["zone"] == "sh002"
    eventually(lambda: pods()["p1"]["addrs"] == [
        "http://10.79.0.1:8080", "admin://10.79.0.1:70", "http://[fd79::1]:8080",
        "admin://[fd79::1]:70"])
    # Only a real server shows that the role may list Services, and that slices get their labels.
    eventually(lambda: "discovery/db has no selector" in log.read_text())
    api.patch(f"{HERE}/services/hello", {"metadata": {"labels": {"discovery.port": "admin"}}})
    eventually(lambda: pods()["p1"]["addrs"][0] == "admin://10.79.0.1:70")
    set_ready(api, 5, True)
    api.call("DELETE", f"{HERE}/pods/p4")
    wait_for("p1 p2 p3 p5")

    token.write_text("expired")
    controller.kill()
    api.kill()
    eventually(lambda: "cannot connect" in log.read_text())
    api.start().start_slice_controller()
    eventually(lambda: "HTTP status 401: Unauthorized" in log.read_text(), seconds=60)
    set_ready(api, 3, False)
    token.write_text(account_token(api))
    wait_for("p1 p2 p5")
    # The outage deregisters nothing. The pod p4 was deleted before it.
    events = node.read("why", env="prod", appid="demo.hello")["events"]
    assert {each["hostname"][:2] for each in events if each["kind"] == "cancelled"} <= {"p4"}

    api.patch(f"{HERE}/services/hello", {"metadata": {"labels": {"discovery.app": None}}})
    wait_for("")
