"""config/kubernetes: its pods as network namespaces, and what its files say of each other."""
import re

import pytest
import yaml

from harness import DISCOVERY, ROOT, Client, Host, eventually, get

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
        self.name, self.host = f"discovery-{ordinal}", Host(programs)
        self.node = Client(self.host.node_address(), env=ENV)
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


@pytest.mark.long(25)
def test_cold_start_rolling_restart_and_scaling(programs, dns, tmp_path):
    pods, expected = {}, {}

    def settle():
        dns.names[STATEFUL_SET["serviceName"]] = [pod.host.address for pod in pods.values()]
        members = {pod.name: f"http://{pod.node}" for pod in pods.values()}
        for pod in pods.values():
            others = {other.node.address: "1" for other in pods.values() if other is not pod}
            eventually(lambda: pod.node.instances("infra.discovery") == members)
            eventually(lambda: pod.peers() == others)
        for pod in pods.values():
            host = f"host-{len(expected)}"
            expected[host] = "http://10.0.0.1:80"
            pod.node.register("demo", host, expected[host], ZONE)
        for pod in pods.values():
            eventually(lambda: pod.node.instances("demo") == expected)

    def create(ordinals):
        for ordinal in ordinals:
            pods[ordinal] = Pod(programs, tmp_path, ordinal)
        # The name lists a pod only some time after its start.
        for ordinal in ordinals:
            pods[ordinal].wait_until_ready()
            assert pods[ordinal].node.instances("demo") == expected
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
