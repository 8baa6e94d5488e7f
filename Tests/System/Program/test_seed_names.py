"""Seeds and checks that have names, with a name server that is late, slow or dead."""
import socket
import time

import pytest

from harness import (
    DISCOVERY, GATEWAY, Host, Node, are_one_cluster, eventually, get, new_certificate)


def start(host, *flags, settings="", token="0123456789abcdef"):
    """Without a token, each node must be a seed of the others."""
    return Node(
        host, settings, "--listen", "0.0.0.0:7171", "--admin", "0.0.0.0:7172", "--host",
        host.address, "--advertise", host.node_address(), *flags,
        env={"DISCOVERY_TOKEN": token}).launch()


def over_tls(certificate):
    """The settings of nodes that call each other over TLS."""
    return f'{certificate.listener("0.0.0.0:7443")}tls.ca = "{certificate.chain}"\ntls.peers = true'


@pytest.mark.parametrize("certified", [None, "name", "addresses"])
def test_nodes_that_are_listed_later_meet_within_10_s(programs, dns, tmp_path, certified):
    hosts = [Host(programs) for _ in range(3)]
    addresses = [host.address for host in hosts]
    names = {"name": "DNS:seeds", "addresses": ",".join(f"IP:{each}" for each in addresses)}
    settings = over_tls(new_certificate(tmp_path, names[certified])) if certified else ""
    nodes = [start(host, "--node", "seeds:7171", settings=settings, token="") for host in hosts]
    for host in hosts:
        eventually(lambda: get(f"http://{host.address}:7172/readyz"))
    dns.names["seeds"] = addresses
    eventually(lambda: are_one_cluster(nodes), seconds=10)


def test_a_slow_name_server_does_not_shorten_the_bootstrap(programs, dns):
    old, new = Host(programs), Host(programs)
    first = start(old)
    eventually(lambda: get(f"http://{old.address}:7172/readyz"))
    first.register("demo", "a", "http://10.0.0.1:80")
    dns.names["seed"], dns.delay = [old.address], 5
    began = time.monotonic()
    second = start(new, "--node", "seed:7171")
    eventually(second.is_ready, seconds=20)
    assert time.monotonic() - began >= 5
    assert list(second.instances("demo")) == ["a"]


def test_a_dead_name_server_cuts_no_seed_off(programs, dns):
    hosts = [Host(programs) for _ in range(2)]
    dns.names["seed"] = [hosts[0].address]
    nodes = [start(hosts[0]), start(hosts[1], "--node", "seed:7171")]
    eventually(lambda: are_one_cluster(nodes))
    dns.fails = True
    # The new process knows no other node, so only a call to the name can find it.
    nodes[0].stop()
    nodes[0].launch()
    eventually(lambda: are_one_cluster(nodes))


def test_a_name_with_one_address_is_followed(programs, dns):
    hosts = [Host(programs) for _ in range(2)]
    dns.names["seed"] = [hosts[0].address]
    nodes = [start(hosts[0], "--node", "seed:7171", settings="cluster.compare_seconds = 1")]
    nodes.append(start(hosts[1]))
    # The node has found itself when the name is no peer any more.
    eventually(lambda: nodes[0].instances("infra.discovery"))
    eventually(lambda: 'peer="seed' not in get(f"http://{hosts[0].address}:7172/metrics"))
    dns.names["seed"] = [hosts[1].address]
    eventually(lambda: are_one_cluster(nodes))


def passes_upgrade_check(host, server, **variables):
    words = ["upgrade-check", "--count", "2", "--server", server]
    return host.start(DISCOVERY, *words, env=variables).wait() == 0


@pytest.mark.parametrize("name", ["seeds.test", "seeds.test."])
def test_a_certificate_for_the_seed_is_good_for_every_node(programs, dns, tmp_path, name):
    hosts = [Host(programs) for _ in range(2)]
    # DNS does not list the second node yet.
    dns.names["seeds.test"] = [hosts[0].address]
    tls = new_certificate(tmp_path, "DNS:seeds.test")
    for host in hosts:
        start(host, "--node", f"{name}:7171", settings=over_tls(tls))
    eventually(lambda: passes_upgrade_check(
        hosts[0], f"https://{name}:7443", DISCOVERY_CA=tls.chain), 60)
    dns.names["other.test"] = [hosts[0].address]
    assert not passes_upgrade_check(hosts[0], "https://other.test:7443", DISCOVERY_CA=tls.chain)


def test_a_node_whose_name_means_loopback_does_not_miss_itself(programs, dns):
    hosts = {name: Host(programs, {"hosts": f"127.0.1.1 {name}\n"}) for name in "ab"}
    dns.names |= {name: [host.address] for name, host in hosts.items()}
    for name, host in hosts.items():
        Node(host, 'nodes = ["a:7171", "b:7171"]', "--host", name).launch()
    eventually(lambda: passes_upgrade_check(host, f"{host.address}:7171"), 60)


@pytest.mark.long(15)
def test_only_a_name_that_dns_denies_fails_its_check(programs, dns, dev_env):
    host = Host(programs, {"nsswitch.conf": "hosts: dns files\n"})
    dns.names |= {name: [GATEWAY] for name in ("broken.test", "gone.test")}
    node = start(host, settings=f'checks.allow = ["{GATEWAY}"]').wait()
    with socket.create_server((GATEWAY, 0), backlog=1000) as server:
        # The healthy majority keeps the app from failing open.
        targets = {"broken": "broken.test", "gone": "gone.test"} | dict.fromkeys("abc", GATEWAY)
        for name, target in targets.items():
            address = f"tcp://{target}:{server.getsockname()[1]}"
            node.run("register", "demo", name, "--check", "tcp interval=1s", "--addr", address)
        node.run("wait", "demo", "--healthy", "5")
        dns.failing.append("broken.test")
        del dns.names["gone.test"]
        eventually(lambda: "gone" not in node.instances("demo"), 60)
        # Both names left the cache together, so the other check has had as many results.
        end = time.monotonic() + 3
        while time.monotonic() < end:
            assert "broken" in node.instances("demo")
