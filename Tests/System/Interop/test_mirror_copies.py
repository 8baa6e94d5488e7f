"""What becomes of copies when their mirror restarts, is renamed, or loses its source."""
import json

import pytest

from harness import Node, enforcing, eventually, free_port, new_token
from mirrors import SETTINGS, Mirror, Proxy, listed, once
from test_mirror_eureka import Eureka, shop


@pytest.fixture
def eureka():
    return Eureka().show(shop(), shop(app="PAY", instanceId="pay-1"))


def copy_once(programs, eureka, node, *flags, env=None):
    mirror = Mirror(programs, "eureka", eureka.url, node, *flags, env=env)
    eventually(lambda: mirror.gauge("instances") and listed(node, "shop"))
    mirror.kill()


@pytest.mark.parametrize("flags, metadata", [(["--zone", "sh001"], {"zone": "b"}), ([], {})])
def test_a_restart_during_the_outage_of_a_zone_changes_no_copy(
        programs, eureka, node, flags, metadata):
    def stored():
        return node.read("fetch", appid="shop", status=3)["instances"]

    eureka.show(shop(metadata=metadata))
    node.register("infra.discovery", "peer", f"http://127.0.0.1:{free_port()}", "b")
    copy_once(programs, eureka, node, *(flags or ["--zone", "b"]))
    before = stored()
    node.cancel("infra.discovery", "peer", "b")
    copy_once(programs, eureka, node, *flags)
    assert list(before) == ["b"] and stored() == before


def test_the_copies_of_an_abandoned_name_are_not_compared_but_can_be_pruned(programs, eureka, node):
    copy_once(programs, eureka, node)
    eureka.show(shop(instanceId="shop-2"))
    copy_once(programs, eureka, node, "--name", "east")
    compared = once("eureka", eureka.url, node, "--dry-run", "--name", "east")
    assert compared.returncode == 0 and "under another --name" in compared.stderr
    assert once("eureka", eureka.url, node, "--prune", "--force").returncode == 0
    assert listed(node, "shop") + listed(node, "pay") == ["shop-2~mirror.east"]


def test_a_eureka_that_becomes_a_node_is_not_copied(programs, eureka, node):
    proxy = Proxy(eureka.address)
    mirror = Mirror(programs, "eureka", f"{proxy.url}/eureka", node)
    eventually(lambda: listed(node, "shop"))
    node.add_eureka(shop(app="MOVED", instanceId="moved-1"))
    # A new node refuses deltas to a client that has not read its whole list.
    as_mirror = {"User-Agent": "discovery-mirror"}
    assert node.send("GET", "/eureka/apps", headers=as_mirror).status == 200
    proxy.target = node
    mirror.says("is a Discovery node")
    assert node.send("DELETE", "/eureka/apps/MOVED/moved-1").status == 200
    assert (listed(node, "moved"), listed(node, "shop")) == ([], ["shop-1~mirror.eureka"])


def test_a_eureka_that_has_just_started_is_not_blamed_on_the_credentials_alone(eureka, node):
    eureka.responses["/eureka/apps"] = (403, "")
    assert "has started without data" in once("eureka", eureka.url, node, "--dry-run").stderr


class TestTokenForSomeApps:
    @pytest.fixture
    def node(self, programs):
        """`self.all` may read and write every app, and `self.team` only shop."""
        acl = programs.save("acl.toml", '[others]\nread = ["dev/*"]\n')
        self.all, self.team = (
            {"DISCOVERY_TOKEN": new_token(acl, name, "--write", apps, "--read", apps)}
            for name, apps in [("mirror", "dev/*"), ("team", "dev/shop")])
        return Node(programs, SETTINGS + enforcing(acl)).start()

    def test_a_mirror_cannot_tell_unless_it_names_its_services(self, programs, eureka, node):
        def attempt(*flags):
            done = once("eureka", eureka.url, node, *flags, env=self.team)
            assert (done.returncode == 3) == ("could not tell" in done.stderr), done.stderr
            return done.returncode, done.stdout

        copy_once(programs, eureka, node, env=self.all)
        for flags in [], ["--service", "pay"], ["--service", "p*"]:
            assert attempt("--dry-run", *flags) == attempt("--prune", *flags) == (3, "")
        assert attempt("--dry-run", "--service", "shop") == (0, "no differences in 1 instance\n")
        removed = "deregistered 1 of 1 instances\n"
        assert attempt("--prune", "--force", "--service", "shop") == (0, removed)
        copy_once(programs, eureka, node, env=self.all)
        assert attempt("--prune", "--force") == (3, removed)
        assert attempt("--prune", "--force") == (3, "")

    def test_a_mirror_waits_until_the_nodes_know_its_token(self, programs, eureka, node):
        mirror = Mirror(programs, "eureka", eureka.url, node, env={"DISCOVERY_TOKEN": "new"})
        mirror.says("trying again")

    def test_pods_and_files_cannot_tell(self, node, tmp_path):
        def attempt(*words):
            done = node.attempt(*words, **self.team, DEPLOY_ENV="dev")
            return done.returncode, "could not tell" in done.stderr

        pod = {"env": "dev", "zone": "sh001", "appid": "pay", "hostname": "pod", "status": 1,
               "addrs": ["http://10.1.0.1:80"], "metadata": {"discovery.source": "kubernetes/east"}}
        file = tmp_path / "pods.jsonl"
        file.write_text(json.dumps(pod))
        node.run("import", file, **self.all)
        assert attempt("kubernetes", "import", "--cluster", "east", "--prune") == (3, True)
        file.write_text(json.dumps(pod | {"version": "2"}))
        assert attempt("import", file, "--update", "--dry-run") == (3, True)
