"""config/kubernetes, built by kustomize and given to a real API server."""
import re
import shutil
import subprocess

import pytest
import yaml

from control_plane import ControlPlane
from harness import DISCOVERY, ROOT, Refused, run

BASE = ROOT / "config/kubernetes"
GUIDE = (ROOT / "docs/guides/kubernetes.md").read_text()


def built(folder):
    return list(yaml.safe_load_all(run("kustomize", "build", folder)))


@pytest.mark.needs("kustomize")
def test_the_overlay_of_the_guide_gives_the_nodes_its_file(tmp_path):
    shutil.copytree(BASE, tmp_path / "kubernetes")
    overlay = tmp_path / "shop"
    overlay.mkdir()
    for language, name in [("yaml", "kustomization.yaml"), ("toml", "node.toml")]:
        (overlay / name).write_text("".join(re.findall(f"```{language}\n(.*?)```", GUIDE, re.S)))
    base, items = (built(folder) for folder in (BASE, overlay))
    maps = {each["metadata"]["name"]: each["data"] for each in items if "data" in each}
    base_pod, pod = (
        next(each for each in some if each["kind"] == "StatefulSet")["spec"]["template"]["spec"]
        for some in (base, items))
    container, (volume,) = pod["containers"][0], pod["volumes"]
    mount = next(each for each in container["volumeMounts"] if each["name"] == volume["name"])
    (file,) = maps[volume["configMap"]["name"]]
    words = base_pod["containers"][0]["args"]
    assert container["args"] == [*words, f"--config={mount['mountPath']}/{file}"]
    assert container["image"].startswith("REGISTRY/discovery:")
    variables = maps[container["envFrom"][0]["configMapRef"]["name"]]
    assert variables == next(each["data"] for each in base if "data" in each) | {"ZONE": "sh001"}
    subprocess.run([DISCOVERY, "check-config", overlay / file], env=variables, check=True)


@pytest.mark.needs("kube-apiserver", "kustomize", "etcd")
def test_an_api_server_accepts_the_base(programs):
    create = ControlPlane(programs, "test").create
    items = built(BASE)
    assert len(items) == 6
    for item in items:
        response = create(item)
        assert (response.status, response.headers.get("Warning")) == (201, None), item["kind"]
    misspelt = next(item for item in items if item["kind"] == "StatefulSet")
    misspelt["metadata"]["name"], misspelt["spec"]["replica"] = "other", 3
    with pytest.raises(Refused, match=": 400 "):
        create(misspelt)
