"""Foreign clients behind `discovery forward` while no node responds."""
import re
import signal
import subprocess
import sys

import consul
import pytest

from harness import eventually
from test_recordings import names, recorded

both_outages = pytest.mark.parametrize("stop", [signal.SIGKILL, signal.SIGSTOP])
EUREKA_PROGRAM = """
import sys
from py_eureka_client import eureka_client
errors = []
client = eureka_client.init(
    eureka_server=sys.argv[1], app_name=sys.argv[2], instance_id="one", instance_host="127.0.0.1",
    instance_ip="127.0.0.1", instance_port=81, renewal_interval_in_secs=int(sys.argv[3]),
    on_error=lambda kind, _: errors.append(kind))
print(errors, [each.instanceId for each in client.applications.get_application("pay").instances],
      flush=True)
sys.stdin.read()
eureka_client.stop()
"""


@both_outages
def test_py_consul_starts_and_stops(site, stop):
    site.start_agent()
    client = consul.Consul(port=site.agent.port)

    def start(name):
        assert client.kv.get("config/", recurse=True)[1] is None and client.status.leader()
        assert client.agent.service.register(name, port=80, check=consul.Check.ttl("60s"))
        assert client.agent.check.ttl_pass(f"service:{name}")
        return [each["Node"]["Node"] for each in client.health.service("pay", passing=True)[1]]

    assert start("old") == ["p1"]
    site.down(stop)
    assert start("new") == ["p1"] and client.agent.service.deregister("old")
    # For nodes that only hang, such a read waits.
    if stop == signal.SIGKILL:
        with pytest.raises(consul.ConsulException):
            client.health.service("unseen")
    site.up()
    eventually(lambda: site.services() == {"new"})
    assert len(site.log.read_text().splitlines()) == 3


@both_outages
def test_py_eureka_client_starts_and_stops(site, stop):
    def start(name, interval):
        program = site.programs.start(
            sys.executable, "-c", EUREKA_PROGRAM, f"http://{site.agent}/eureka/", name, interval,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert program.stdout.readline() == "[] ['p1']\n"
        return program

    site.start_agent()
    # A heartbeat during the client's stop registers it again, or makes the client hang.
    old = start("old", 60)
    site.down(stop)
    start("new", 1)
    old.stdin.close()
    old.wait(20)
    site.up()
    eventually(lambda: site.node.instances("new"))
    eventually(lambda: site.node.send("GET", "/eureka/apps/OLD").status == 404, 70)


@pytest.mark.parametrize(
    "api, client", [(api, name) for api in ("consul", "eureka") for name in names(api)])
def test_a_recorded_client_gets_what_it_got_from_a_node(site, api, client):
    """Except for what the guide leaves out, such as deltas and status overrides."""
    left_out = re.compile(
        r"/delta|/status\?|/status$|/metadata|/instances/|maintenance"
        r"|/v1/agent/(services|checks|members|host|health|service/(?!(de)?register))"
        r"|/v1/catalog/(de)?register|/actuator")
    requests = {}
    for method, target, body, headers in recorded(api, client):
        is_instance = method == "GET" and re.search(r"/apps/[^/?]+/[^/?]", target)
        if not left_out.search(target) and not is_instance:
            target = re.sub(r"(index|hash)=[^&]*", "index=0", target)
            requests[method, target, str(body)] = (method, target, body, headers)
    site.start_agent()
    # Reads go first. After a heartbeat of an unknown instance, a new node withholds lists.
    ordered = sorted(requests.values(), key=lambda each: each[0] != "GET")
    worked = [each for each in ordered if site.agent.send(*each).status < 300]
    site.down()
    assert worked and not [each[:2] for each in worked if site.agent.send(*each).status >= 500]
