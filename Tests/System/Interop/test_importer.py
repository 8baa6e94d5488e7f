"""The overlay of the importer's guide, with a real API server and EndpointSlice controller."""
import json
import os
import re
import shutil
import subprocess
import time

import yaml

from control_plane import ControlPlane
from support import DISCOVERY, ROOT, eventually, get, instances, needs, post, register, start_node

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


def apply_overlay(api, folder):
    items = build_overlay(folder, 0)
    for kind, item in items.items():
        assert api.create(item).headers["Warning"] is None, kind
    return items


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


def new_token(api):
    reply = api.call(f"{HERE}/serviceaccounts/discovery-importer/token", {"spec": {}})
    return json.load(reply)["status"]["token"]


def set_ready(api, number, is_ready):
    ips = [f"10.79.0.{number}", f"fd79::{number}"]
    api.call(f"{HERE}/pods/p{number}/status", {"status": {
        "phase": "Running", "podIP": ips[0], "podIPs": [{"ip": ip} for ip in ips],
        "conditions": [{"type": "Ready", "status": str(is_ready)}]}}, "PATCH")


def create_service(api):
    for zone in "ab":
        labels = {"topology.kubernetes.io/zone": f"east-{zone}"}
        api.call("/api/v1/nodes", {"metadata": {"name": zone, "labels": labels}})
    for number in range(1, 6):
        api.call(f"{HERE}/pods", {
            "metadata": {"name": f"p{number}", "labels": {"run": "hello"}},
            "spec": {"nodeName": "ab"[number == 1], "containers": [{"name": "c", "image": "i"}]}})
        set_ready(api, number, number < 5)
    api.call(f"{HERE}/services", {
        "metadata": {"name": "hello", "labels": {"discovery.app": "demo.hello"}},
        "spec": {"selector": {"run": "hello"}, "ipFamilyPolicy": "RequireDualStack", "ports": [
            {"name": "admin", "port": 70},
            {"name": "web", "port": 80, "targetPort": 8080, "appProtocol": "http"}]}})


@needs("kustomize")
def test_a_namespace_has_its_own_env(tmp_path):
    pod = build_overlay(tmp_path, 0, 1)["Deployment"]["spec"]["template"]["spec"]
    assert pod["containers"][0]["args"][-1] == "--env-map=staging=test"


@needs("kustomize")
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


@needs("kube-apiserver", "kube-controller-manager", "kustomize", "etcd")
def test_pods_are_imported_and_outlast_every_outage(programs, tmp_path):
    api, node = ControlPlane(programs, tmp_path, "discovery"), start_node(programs, tmp_path)
    controller, items = api.start_slice_controller(), apply_overlay(api, tmp_path)
    secrets, log = tmp_path / "secrets", tmp_path / "importer.log"
    secrets.mkdir()
    shutil.copy(api.authority, secrets / "ca.crt")
    (secrets / "token").write_text(new_token(api))
    register(node, "demo.hello", "vm", "http://10.79.1.1:80", "prod", "sh001")
    api.call(f"{HERE}/services", {
        "metadata": {"name": "db", "labels": {"discovery.app": "demo.db"}},
        "spec": {"ports": [{"port": 5432}]}})
    importer = start_container(programs, api, items, node, secrets, log)
    create_service(api)

    def wait_for(names):
        eventually(lambda: sorted(
            host.split(".")[0] for host in instances(node, "demo.hello", "prod")) == names.split(),
            seconds=60)

    def read(route):
        return json.loads(get(f"http://{node}/discovery/{route}&env=prod&appid=demo.hello"))["data"]

    wait_for("p1 p2 p3 p4 vm")
    eventually(lambda: read("fetch?status=1")["instances"]["sh002"][0]["addrs"] == [
        "http://10.79.0.1:8080", "admin://10.79.0.1:70", "http://[fd79::1]:8080",
        "admin://[fd79::1]:70"])
    eventually(lambda: "discovery/db has no selector" in log.read_text())
    post(node, "evacuate", machine="b", seconds=60, reason="test")
    wait_for("p2 p3 p4 vm")
    post(node, "evacuate", machine="b", revoke="true")
    for label, first in [("admin", "admin://10.79.0.1:70"), (None, "http://10.79.0.1:8080")]:
        labels = {"discovery.port": label}
        api.call(f"{HERE}/services/hello", {"metadata": {"labels": labels}}, "PATCH")
        eventually(lambda: first in instances(node, "demo.hello", "prod").values())
    begin = time.monotonic()
    set_ready(api, 5, True)
    api.call(f"{HERE}/pods/p4", method="DELETE")
    wait_for("p1 p2 p3 p5 vm")
    print(f"two changes took {time.monotonic() - begin:.2f} s")

    (secrets / "token").write_text("expired")
    for process in [controller, api.server]:
        process.kill()
        process.wait()
    eventually(lambda: "cannot connect" in log.read_text())
    importer.kill()
    importer.wait()
    start_container(programs, api, items, node, secrets, log)
    api.start()
    api.start_slice_controller()
    eventually(lambda: "HTTP status 401: Unauthorized" in log.read_text(), seconds=30)
    set_ready(api, 3, False)
    (secrets / "token").write_text(new_token(api))
    register(node, "demo.hello", "vm", "http://10.79.1.1:80", "prod", "sh001")
    wait_for("p1 p2 p5 vm")
    assert "cancelled" not in [event["kind"] for event in read("why?")["events"]]

    api.call(f"{HERE}/services/hello", {"metadata": {"labels": {"discovery.app": None}}}, "PATCH")
    wait_for("vm")
