"""What a team learns from `why` and `events` beside other teams and operators."""
import json
import time

import pytest

from harness import ZONE, Node, enforcing, eventually, new_token

pytestmark = pytest.mark.usefixtures("dev_env")


def churn(node, events):
    """One update changes many instances, which costs far less than a request for each."""
    hosts = [f"h{number}" for number in range(100)]
    for host in hosts:
        node.register("noisy", host, "http://x.invalid")
    for turn in range(events // len(hosts)):
        node.write("set", appid="noisy", zone=ZONE, hostname=hosts, status=[2 - turn % 2] * 100)


@pytest.mark.long(60)
def test_churn_cuts_only_its_own_history_also_after_restarts(programs, tmp_path):
    settings = f'store.folder = "{tmp_path}/store"\nlog.level = "error"'
    node = Node(programs, settings).start()
    node.register("shop", "h1", "http://10.0.0.1:80")
    node.register("noisy", "first", "http://10.0.0.2:80")
    churn(node, 54_000)
    for restarts in range(3):
        if restarts:
            node.stop()
            node.start()
        story = node.run("why", "shop", "h1")
        assert "registered by" in story and "cut" not in story
        story = node.run("why", "noisy", "first")
        assert "registered by" not in story and story.startswith("The history is cut")
        assert "registered by" in node.run("events", "shop")


def test_a_team_learns_who_has_taken_its_instance_out(programs, tmp_path):
    acl = tmp_path / "acl.toml"
    team, reader, operator = (
        {"DISCOVERY_TOKEN": new_token(acl, *words)}
        for words in (["shop", "--write", "dev/shop"], ["guest", "--read", "dev/shop"],
                      ["olga", "--operator"]))
    node = Node(programs, enforcing(acl)).start()
    for host, zone in ("h1", "sh001"), ("h2", "sh002"):
        node.run("register", "shop", host, "--zone", zone, "--addr", f"http://{host}.invalid",
                 **team)
    node.run("evacuate", "--zone", "sh001", "--for", "1h", "--reason", "power", **operator)
    node.run("evacuate", "--zone", "sh001", "--end", **operator)
    for words in ["why", "shop", "h1"], ["why", "shop"], ["events", "shop"]:
        [line] = [each for each in node.run(*words, **team).split("\n") if "power" in each]
        assert "olga" in line
        text = node.run(*words, **reader)
        assert "power" in text and "olga" not in text
    assert "power" not in node.run("why", "shop", "h2", **team)


def test_events_end_at_until(node):
    node.register("shop", "h1", "http://10.0.0.1:80")
    second = int(time.time())
    eventually(lambda: time.time() > second + 2)
    node.cancel("shop", "h1")

    def kinds(*words):
        lines = node.run("events", "shop", "--json", *words).splitlines()
        return [json.loads(line)["kind"] for line in lines]

    assert kinds() == ["registered", "cancelled"]
    assert kinds("--until", time.strftime("%F %T", time.localtime(second))) == ["registered"]
    assert kinds("--since", "2h", "--until", "1h") == []
    for wrong in ["--follow"], ["--since", "1m"]:
        assert not node.run("events", "--until", "1h", *wrong, code=64)


def test_the_end_of_a_load_test_is_no_problem(node):
    for env in "bench-1", "dev":
        node.register("shop", "h1", "http://10.0.0.1:80", env=env)
        node.run(*f"drain shop h1 --env {env} --for 1h --reason x --force".split())
    problems = node.run("status", code=1)
    assert "dev/shop" in problems and "bench-1/shop" not in problems
