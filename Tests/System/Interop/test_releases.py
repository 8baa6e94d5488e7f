"""Real clients under a split and a warm-up."""
import collections
import concurrent.futures
import time

import pytest

from harness import ZONE, Node, backend, eventually, free_port
from test_grpc import connections, start_server
from test_traffic import envoy, grpc, haproxy_by_dns


class Release:
    """A node, the instances of demo.hello, and one client of theirs."""

    def __init__(self, client, programs):
        self.client, self.programs, self.addresses = client, programs, {}
        dns = free_port()
        self.node = Node(programs, f'envoy.enabled = true\ndns.listen = "127.0.0.1:{dns}"').start()
        for name in ["old1", "old2", "old3"]:
            self.add(name)
        self.requests = client(programs, self.node, dns)
        self.process = programs.all[-1]
        eventually(lambda: set(self.requests(100)) == set(self.addresses), seconds=30)

    def add(self, name):
        if self.client is grpc:
            scheme, self.addresses[name] = "grpc", start_server(self.programs, name)[1]
        else:
            # HAProxy uses an IP address only once, unless it has `resolve-opts allow-dup-ip`.
            host = f"127.0.1.{len(self.addresses) + 1}"
            scheme, self.addresses[name] = "http", backend(name, host).address
        self.node.register(
            "demo.hello", name, f"{scheme}://{self.addresses[name]}",
            metadata={"discovery.lease": "1h"}, version="1" if name.startswith("old") else "2")

    def run(self, command):
        self.node.run(*command.split(), "--env", "dev")

    def percent(self, prefix, count):
        """Fails if a call does."""
        answers = collections.Counter(self.requests(count))
        assert set(answers) <= set(self.addresses)
        return sum(n for name, n in answers.items() if name.startswith(prefix)) * 100 / count

    def weight_percent(self, name):
        rows = self.node.read("balance", appid="demo.hello", zone=ZONE)["instances"]
        weights = {each["hostname"]: each["weight"] for each in rows}
        return 100 * weights[name] / sum(weights.values())

    def stable_connections(self):
        stable = [self.addresses[name] for name in ["old1", "old2", "old3"]]
        return connections(self.process, stable)


ENVOY, RELEASE = pytest.mark.needs("envoy"), pytest.mark.release


@pytest.mark.long(60)
@pytest.mark.parametrize("client", [
    pytest.param(envoy, marks=ENVOY), pytest.param(haproxy_by_dns, marks=RELEASE),
    pytest.param(grpc, marks=RELEASE)])
def test_a_canary_gets_its_share_and_none_after_a_rollback(client, programs):
    """gRPC draws each call by lot: one point of 10,000 calls is over four standard deviations."""
    release = Release(client, programs)
    held = release.stable_connections()
    release.run("split set demo.hello --to 2=0")
    release.add("new1")
    assert release.percent("new", 300) == 0
    release.run("split set demo.hello --to 2=5")
    eventually(lambda: release.percent("new", 100) > 0)

    def scale():
        for number in range(4, 8):
            release.add(f"old{number}")
            time.sleep(0.5)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        scaling = pool.submit(scale)
        assert 4 <= release.percent("new", 10_000 if client is grpc else 3_000) <= 6
        scaling.result()
    eventually(lambda: release.percent("old7", 100) > 0)

    release.run("split set demo.hello --to 2=0")
    # The promise is one second.
    time.sleep(1)
    assert release.percent("new", 1_000) == 0
    # HAProxy closes its connection to a server with that of its client.
    if client is not haproxy_by_dns:
        assert len(held) == 3 and release.stable_connections() == held


@pytest.mark.long(50)
@pytest.mark.parametrize("client", [
    grpc, pytest.param(envoy, marks=[ENVOY, RELEASE]), pytest.param(haproxy_by_dns, marks=RELEASE)])
def test_a_new_instance_warms_up_without_a_new_connection(client, programs):
    release = Release(client, programs)
    held = release.stable_connections()
    release.run("warm-up set demo.hello --over 1h")
    release.add("new1")
    eventually(lambda: release.percent("new", 100) > 0)
    assert 2.5 <= release.percent("new", 3_000) <= 5.8
    own = connections(release.process, [release.addresses["new1"]])
    # A shorter window brings the next steps forward.
    release.run("warm-up set demo.hello --over 30s")
    eventually(lambda: release.weight_percent("new1") > 11, seconds=40)
    eventually(lambda: release.percent("new", 1_000) > 11, seconds=20)
    if client is not haproxy_by_dns:
        assert release.stable_connections() == held
        assert connections(release.process, [release.addresses["new1"]]) == own
