"""What a team learns from `why` and `events` beside other teams and operators."""
import http.client
import json
import os
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from support import DISCOVERY, eventually, post, register, start_node

pytestmark = pytest.mark.usefixtures("dev_env")


def command(node, *words, token="", code=0):
    result = subprocess.run(
        [DISCOVERY, *words, "--server", node], capture_output=True, text=True,
        env=os.environ | {"DISCOVERY_TOKEN": token})
    assert result.returncode == code, result.stderr
    return result.stdout


def churn(node, env, times):
    def repeat(host):
        connection = http.client.HTTPConnection(node, timeout=20)
        form = f"env={env}&zone=sh001&appid=noisy&hostname={host}&status=1&addrs=http://x.invalid"
        for route in ("register", "cancel") * (times // 4):
            connection.request("POST", f"/discovery/{route}?{form}")
            assert json.load(connection.getresponse())["code"] == 0

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(repeat, "abcd"))


def test_churn_cuts_only_its_own_history_also_after_restarts(programs, tmp_path):
    settings = f'store.folder = "{tmp_path}/store"\nlog.level = "error"'
    node = start_node(programs, tmp_path, settings)
    register(node, "shop", "h1", "http://10.0.0.1:80", "dev", "sh001")
    register(node, "noisy", "first", "http://10.0.0.2:80", "dev", "sh001")
    churn(node, "dev", 27_000)
    for _ in range(3):
        story = command(node, "why", "shop", "h1")
        assert "registered by" in story and "cut" not in story
        story = command(node, "why", "noisy", "first")
        assert "registered by" not in story and story.startswith("The history is cut")
        assert "registered by" in command(node, "events", "shop")
        programs.all[-1].terminate()
        programs.all[-1].wait()
        node = start_node(programs, tmp_path, settings)


def test_a_team_learns_who_has_taken_its_instance_out(programs, tmp_path):
    acl = tmp_path / "acl.toml"
    team, reader, operator = (
        subprocess.run([DISCOVERY, "token", "new", *words, "--file", acl], capture_output=True,
                       text=True, check=True).stderr.split()[-1]
        for words in (["shop", "--write", "dev/shop"], ["guest", "--read", "dev/shop"],
                      ["olga", "--operator"]))
    node = start_node(programs, tmp_path, f"""
        cluster.token = "{"c" * 32}"
        auth = {{ mode = "enforce", file = "{acl}" }}""")
    for host, zone in ("h1", "sh001"), ("h2", "sh002"):
        command(node, "register", "shop", host, "--zone", zone, "--addr", f"http://{host}.invalid",
                token=team)
    command(node, "evacuate", "--zone", "sh001", "--for", "1h", "--reason", "power", token=operator)
    command(node, "evacuate", "--zone", "sh001", "--end", token=operator)
    for words in ["why", "shop", "h1"], ["why", "shop"], ["events", "shop"]:
        [line] = [each for each in command(node, *words, token=team).split("\n") if "power" in each]
        assert "olga" in line
        text = command(node, *words, token=reader)
        assert "power" in text and "olga" not in text
    assert "power" not in command(node, "why", "shop", "h2", token=team)


def test_events_end_at_until(programs, tmp_path):
    node = start_node(programs, tmp_path)
    register(node, "shop", "h1", "http://10.0.0.1:80", "dev", "sh001")
    second = int(time.time())
    eventually(lambda: time.time() > second + 2)
    post(node, "cancel", env="dev", zone="sh001", appid="shop", hostname="h1")

    def kinds(*words):
        lines = command(node, "events", "shop", "--json", *words).splitlines()
        return [json.loads(line)["kind"] for line in lines]

    assert kinds() == ["registered", "cancelled"]
    assert kinds("--until", time.strftime("%F %T", time.localtime(second))) == ["registered"]
    assert kinds("--since", "2h", "--until", "1h") == []
    for wrong in ["--follow"], ["--since", "1m"]:
        assert not command(node, "events", "--until", "1h", *wrong, code=64)


def test_the_end_of_a_load_test_is_no_problem(programs, tmp_path):
    node = start_node(programs, tmp_path)
    for env in "bench-1", "dev":
        register(node, "shop", "h1", "http://10.0.0.1:80", env, "sh001")
        command(node, *f"drain shop h1 --env {env} --for 1h --reason x --force".split())
    problems = command(node, "status", code=1)
    assert "dev/shop" in problems and "bench-1/shop" not in problems
