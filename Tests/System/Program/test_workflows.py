"""The workflows and the demo's file, as far as they can be judged without running them."""
import os
import re
import subprocess
import sys

import pytest
import yaml

from harness import ROOT

WORKFLOWS = sorted((ROOT / ".github/workflows").glob("*.yml"))


@pytest.mark.needs("actionlint")
def test_actionlint_passes():
    subprocess.run(["actionlint", *WORKFLOWS], check=True)


@pytest.mark.parametrize("name", ["ci.yml", "release.yml"])
def test_a_workflow_only_calls_make_and_tests_the_library_with_its_packages(name):
    jobs = yaml.safe_load((ROOT / ".github/workflows" / name).read_text())["jobs"].values()
    lines = [step["run"].split() for job in jobs for step in job["steps"] if "run" in step]
    called = [words for words in lines if words != ["config/deps.sh", "make"]]
    listed = subprocess.check_output(["make", "help"], cwd=ROOT, text=True)
    targets = re.findall(r"(?m)^  ([a-z-]+) ", listed)
    assert all(words[0] == "make" and words[1] in targets for words in called)
    assert "test-integrations" in [words[1] for words in called]


def test_github_is_told_of_a_test_that_lacks_its_program():
    test = f"{__file__}::test_actionlint_passes"
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", test], capture_output=True,
        text=True, env=os.environ | {"GITHUB_ACTIONS": "true", "PATH": ""})
    assert re.search(r"(?m)^::warning .*actionlint", done.stdout), done.stdout


def test_the_demo_builds_its_image_once():
    services = yaml.safe_load((ROOT / "compose.yaml").read_text())["services"].values()
    assert [each["pull_policy"] for each in services if "build" in each] == ["never"]


def test_the_settings_of_the_demo_are_no_input_of_the_build():
    assert {"compose.yaml", "config/demo"} <= set((ROOT / ".dockerignore").read_text().splitlines())


def test_the_demo_publishes_its_ports_on_loopback_only():
    services = yaml.safe_load((ROOT / "compose.yaml").read_text())["services"].values()
    ports = [port for service in services for port in service.get("ports", [])]
    assert ports and all(port.startswith("127.0.0.1:") for port in ports)
