"""config/kubernetes: its pods as network namespaces, and its objects at a real API server."""
import re
import shutil
import subprocess
import urllib.error

import pytest
import yaml

from control_plane import ControlPlane
from support import DISCOVERY, ROOT, Host, eventually, get, instances, needs, register

BASE = ROOT / "config/kubernetes"
GUIDE = (ROOT / "docs/guides/kubernetes.md").read_text()


def load(name):
    return list(yaml.safe_load_all((BASE / name).read_text()))


STATEFUL_SET = load("statefulset.yaml")[0]["spec"]
CONTAINER = STATEFUL_SET["template"]["spec"]["containers"][0]
CONFIG_MAP = dict(
    line.split("=") for line in load("kustomization.yaml")[0]["configMapGenerator"][0]["literals"])
ENV, ZONE = CONFIG_MAP["DEPLOY_ENV"], CONFIG_MAP["ZONE"]


class Pod:
    """Runs the container's arguments and variables as a kubelet would. The volume is a folder."""

    def __init__(self, programs, folder, ordinal):
        self.name, self.host = f"discovery-{ordinal}", Host(programs, folder)
        self.node = f"{self.host.address}:7171"
        fields = {"status.podIP": self.host.address, "metadata.name": self.name}
        env = dict(CONFIG_MAP)
        for variable in CONTAINER["env"]:
            field = variable["valueFrom"].get("fieldRef")
            env[variable["name"]] = fields[field["fieldPath"]] if field else "0123456789abcdef"
        mount = CONTAINER["volumeMounts"][0]["mountPath"]
        words = [
            re.sub(r"\$\((\w+)\)", lambda name: env[name[1]], word)
            .replace(mount, str(folder / self.name)) for word in CONTAINER["args"]]
        self.process, self.env = self.host.start(DISCOVERY, *words, env=env), env

    def probe(self, kind):
        request = CONTAINER[kind]["httpGet"]
        port = next(p["containerPort"] for p in CONTAINER["ports"] if p["name"] == request["port"])
        return get(f"http://{self.host.address}:{port}{request['path']}")

    def wait_until_ready(self):
        for kind in ["startupProbe", "livenessProbe", "readinessProbe"]:
            eventually(lambda: self.probe(kind), seconds=20)

    def delete(self):
        self.process.terminate()
        grace = STATEFUL_SET["template"]["spec"]["terminationGracePeriodSeconds"]
        pause = CONTAINER["lifecycle"]["preStop"]["sleep"]["seconds"]
        assert self.process.wait(grace - pause) == 0
        self.host.remove()

    def peers(self):
        metrics = get(f"http://{self.host.address}:7172/metrics")
        return dict(re.findall(r'^discovery_peer_up\{peer="([^"]+)".* (\d)$', metrics, re.M))


def test_cold_start_rolling_restart_and_scaling(programs, dns, tmp_path):
    pods, expected = {}, {}

    def settle():
        dns.names[STATEFUL_SET["serviceName"]] = [pod.host.address for pod in pods.values()]
        members = {pod.name: f"http://{pod.node}" for pod in pods.values()}
        for pod in pods.values():
            others = {other.node: "1" for other in pods.values() if other is not pod}
            eventually(lambda: instances(pod.node, "infra.discovery", ENV) == members)
            eventually(lambda: pod.peers() == others)
        for pod in pods.values():
            host = f"host-{len(expected)}"
            expected[host] = "http://10.0.0.1:80"
            register(pod.node, "demo", host, expected[host], ENV, ZONE)
        for pod in pods.values():
            eventually(lambda: instances(pod.node, "demo", ENV) == expected)

    def create(ordinals):
        for ordinal in ordinals:
            pods[ordinal] = Pod(programs, tmp_path, ordinal)
        # The name lists a pod only some time after its start.
        for ordinal in ordinals:
            pods[ordinal].wait_until_ready()
            assert instances(pods[ordinal].node, "demo", ENV) == expected
        settle()

    create(range(STATEFUL_SET["replicas"]))
    check = re.search(r"exec discovery-0 -- discovery (.*)", GUIDE)[1].split()
    eventually(lambda: pods[0].host.start(DISCOVERY, *check, env=pods[0].env).wait() == 0)
    for ordinal in [2, 1, 0]:
        pods[ordinal].delete()
        create([ordinal])
    create([3, 4])
    for ordinal in [4, 3]:
        pods.pop(ordinal).delete()
    settle()


def test_scaling_keeps_the_stores_and_the_guide_names_their_claims():
    assert set(STATEFUL_SET["persistentVolumeClaimRetentionPolicy"].values()) == {"Retain"}
    claim = STATEFUL_SET["volumeClaimTemplates"][0]["metadata"]["name"]
    assert f"delete pvc {claim}-discovery-" in GUIDE


def test_the_service_with_the_admin_port_has_the_alerts_job_name_as_a_label():
    service = load("services.yaml")[0]
    assert "admin" in [port["name"] for port in service["spec"]["ports"]]
    job = service["metadata"]["labels"]["app.kubernetes.io/name"]
    assert f'up{{job="{job}"}} == 0' in (ROOT / "config/monitoring/alerts.yml").read_text()


def test_every_port_for_clients_is_served_admitted_and_documented():
    def ports(items, name, number):
        return {(each[name], each.get("protocol", "TCP"), each.get(number)) for each in items}

    opened = {each for each in ports(CONTAINER["ports"], "name", "containerPort")
              if each[0] != "admin"}
    assert ports(load("services.yaml")[1]["spec"]["ports"], "targetPort", "port") == opened
    admitted = load("network-policy.yaml")[0]["spec"]["ingress"][0]["ports"]
    assert ports(admitted, "port", None) == {(name, kind, None) for name, kind, _ in opened}
    documented = re.findall(r"`0\.0\.0\.0:(\d+)`", GUIDE)
    assert {7171, *map(int, documented)} == {number for _, _, number in opened}


@needs("kustomize")
def test_the_overlay_of_the_guide_gives_the_nodes_its_file(tmp_path):
    shutil.copytree(BASE, tmp_path / "kubernetes")
    overlay = tmp_path / "shop"
    overlay.mkdir()
    for language, name in [("yaml", "kustomization.yaml"), ("toml", "node.toml")]:
        (overlay / name).write_text("".join(re.findall(f"```{language}\n(.*?)```", GUIDE, re.S)))
    built = subprocess.run(["kustomize", "build", overlay], check=True, capture_output=True).stdout
    items = list(yaml.safe_load_all(built))
    maps = {each["metadata"]["name"]: each["data"] for each in items if "data" in each}
    pod = next(each for each in items if each["kind"] == "StatefulSet")["spec"]["template"]["spec"]
    container, (volume,) = pod["containers"][0], pod["volumes"]
    mount = next(each for each in container["volumeMounts"] if each["name"] == volume["name"])
    (file,) = maps[volume["configMap"]["name"]]
    assert container["args"] == [*CONTAINER["args"], f"--config={mount['mountPath']}/{file}"]
    assert container["image"].startswith("REGISTRY/discovery:")
    variables = maps[container["envFrom"][0]["configMapRef"]["name"]]
    assert variables == {**CONFIG_MAP, "ZONE": "sh001"}
    subprocess.run([DISCOVERY, "check-config", overlay / file], env=variables, check=True)


@needs("kube-apiserver", "kustomize", "etcd")
def test_an_api_server_accepts_the_base(programs, tmp_path):
    create = ControlPlane(programs, tmp_path, "test").create
    built = subprocess.run(["kustomize", "build", BASE], check=True, capture_output=True).stdout
    items = list(yaml.safe_load_all(built))
    assert len(items) == 6
    for item in items:
        response = create(item)
        assert (response.status, response.headers["Warning"]) == (201, None), item["kind"]
    misspelt = next(item for item in items if item["kind"] == "StatefulSet")
    misspelt["metadata"]["name"], misspelt["spec"]["replica"] = "other", 3
    with pytest.raises(urllib.error.HTTPError, match="400"):
        create(misspelt)
