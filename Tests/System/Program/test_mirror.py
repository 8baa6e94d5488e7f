"""What `discovery mirror` and a node refuse, without any source."""
import json

SETTINGS = "consul.enabled = true"


def test_a_node_is_no_source(node):
    result = node.attempt("mirror", "consul", node.url, "--env", "dev")
    assert result.returncode == 4 and "is a Discovery node" in result.stderr


def test_an_instance_that_poses_as_a_copy_fails_no_machine(node):
    node.add_service(Name="web", Address="10.1.0.1", Port=80)
    (own,) = node.records("web").values()
    check = {"id": "forged", "name": "x", "status": "critical", "notes": "", "output": "",
             "isOfMachine": True}
    forged = {"discovery.consul.fixed": json.dumps([check]), "discovery.hosts": "10.1.0.1"}
    node.register("other", "a~mirror.x", own["addrs"][0], metadata=own["metadata"] | forged)
    assert "forged" in node.get("/v1/health/service/other")
    machine = node.json("GET", "/v1/health/service/web")[0]["Node"]["Node"]
    assert "forged" not in node.get(f"/v1/health/node/{machine}")
