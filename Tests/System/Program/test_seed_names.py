"""Seeds and checks that have names, with a name server that is late, slow or dead."""
import socket
import subprocess
import time

import pytest

from support import DISCOVERY, GATEWAY, Host, eventually, get, instances, register


def start(host, *more, token="0123456789abcdef"):
    """Without a token, each node must be a seed of the others."""
    host.start(
        DISCOVERY, "serve", "--listen", "0.0.0.0:7171", "--admin", "0.0.0.0:7172", "--zone", "z",
        "--env", "dev", "--host", host.address, "--advertise", f"{host.address}:7171", *more,
        env={"DISCOVERY_TOKEN": token})
    return f"{host.address}:7171"


def are_one_cluster(nodes):
    return all(len(instances(node, "infra.discovery", "dev")) == len(nodes) for node in nodes)


def certificate(folder, names):
    """The settings of nodes that call each other over TLS."""
    subprocess.run([
        "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
        "-nodes", "-subj", "/CN=node", "-addext", f"subjectAltName={names}",
        "-keyout", folder / "key", "-out", folder / "chain"], check=True)
    (folder / "tls.toml").write_text(f"""
        [tls]
        listen = "0.0.0.0:7443"
        certificate = "{folder}/chain"
        key = "{folder}/key"
        ca = "{folder}/chain"
        peers = true
        """)
    return ["--config", folder / "tls.toml"]


@pytest.mark.parametrize("certified", [None, "name", "addresses"])
def test_nodes_that_are_listed_later_meet_within_10_s(programs, dns, tmp_path, certified):
    hosts = [Host(programs, tmp_path) for _ in range(3)]
    addresses = [host.address for host in hosts]
    names = {"name": "DNS:seeds", "addresses": ",".join(f"IP:{each}" for each in addresses)}
    more = certificate(tmp_path, names[certified]) if certified else []
    nodes = [start(host, "--node", "seeds:7171", *more, token="") for host in hosts]
    for host in hosts:
        eventually(lambda: get(f"http://{host.address}:7172/readyz"))
    dns.names["seeds"] = addresses
    eventually(lambda: are_one_cluster(nodes), seconds=10)


def test_a_slow_name_server_does_not_shorten_the_bootstrap(programs, dns, tmp_path):
    old, new = Host(programs, tmp_path), Host(programs, tmp_path)
    first = start(old)
    eventually(lambda: get(f"http://{old.address}:7172/readyz"))
    register(first, "demo", "a", "http://10.0.0.1:80", "dev", "z")
    dns.names["seed"], dns.delay = [old.address], 5
    began = time.monotonic()
    second = start(new, "--node", "seed:7171")
    eventually(lambda: get(f"http://{second}/discovery/nodes"), seconds=20)
    assert time.monotonic() - began >= 5
    assert list(instances(second, "demo", "dev")) == ["a"]


def test_a_dead_name_server_cuts_no_seed_off(programs, dns, tmp_path):
    hosts = [Host(programs, tmp_path) for _ in range(2)]
    dns.names["seed"] = [hosts[0].address]
    nodes = [start(hosts[0]), start(hosts[1], "--node", "seed:7171")]
    eventually(lambda: are_one_cluster(nodes))
    dns.fails = True
    # The new process knows no other node, so only a call to the name can find it.
    seed = programs.all[-2]
    seed.terminate()
    seed.wait()
    start(hosts[0])
    eventually(lambda: are_one_cluster(nodes))


def test_a_name_with_one_address_is_followed(programs, dns, tmp_path):
    hosts = [Host(programs, tmp_path) for _ in range(2)]
    (tmp_path / "node.toml").write_text("[cluster]\ncompare_seconds = 1")
    dns.names["seed"] = [hosts[0].address]
    nodes = [start(hosts[0], "--node", "seed:7171", "--config", tmp_path / "node.toml")]
    nodes.append(start(hosts[1]))
    # The node has found itself when the name is no peer any more.
    eventually(lambda: instances(nodes[0], "infra.discovery", "dev"))
    eventually(lambda: 'peer="seed' not in get(f"http://{hosts[0].address}:7172/metrics"))
    dns.names["seed"] = [hosts[1].address]
    eventually(lambda: are_one_cluster(nodes))


def passes_upgrade_check(host, server, **variables):
    words = ["upgrade-check", "--count", "2", "--server", server]
    return host.start(DISCOVERY, *words, env=variables).wait() == 0


@pytest.mark.parametrize("name", ["seeds.test", "seeds.test."])
def test_a_certificate_for_the_seed_is_good_for_every_node(programs, dns, tmp_path, name):
    hosts = [Host(programs, tmp_path) for _ in range(2)]
    # DNS does not list the second node yet.
    dns.names["seeds.test"] = [hosts[0].address]
    more = certificate(tmp_path, "DNS:seeds.test")
    for host in hosts:
        start(host, "--node", f"{name}:7171", *more)
    eventually(lambda: passes_upgrade_check(
        hosts[0], f"https://{name}:7443", DISCOVERY_CA=tmp_path / "chain"), 60)
    dns.names["other.test"] = [hosts[0].address]
    assert not passes_upgrade_check(
        hosts[0], "https://other.test:7443", DISCOVERY_CA=tmp_path / "chain")


def test_a_node_whose_name_means_loopback_does_not_miss_itself(programs, dns, tmp_path):
    hosts = {name: Host(programs, tmp_path, {"hosts": f"127.0.1.1 {name}\n"}) for name in "ab"}
    dns.names |= {name: [host.address] for name, host in hosts.items()}
    for name, host in hosts.items():
        host.start(
            DISCOVERY, "serve", "--listen", f"{host.address}:7171", "--zone", "z", "--env", "dev",
            "--host", name, "--node", "a:7171", "--node", "b:7171")
    eventually(lambda: passes_upgrade_check(host, f"{host.address}:7171"), 60)


def test_only_a_name_that_dns_denies_fails_its_check(programs, dns, tmp_path, dev_env):
    host = Host(programs, tmp_path, {"nsswitch.conf": "hosts: dns files\n"})
    dns.names |= {name: [GATEWAY] for name in ("broken.test", "gone.test")}
    (tmp_path / "node.toml").write_text(f'checks.allow = ["{GATEWAY}"]')
    node = start(host, "--config", tmp_path / "node.toml")
    eventually(lambda: get(f"http://{node}/discovery/nodes"))
    with socket.create_server((GATEWAY, 0), backlog=1000) as server:
        # The healthy majority keeps the app from failing open.
        targets = {"broken": "broken.test", "gone": "gone.test"} | dict.fromkeys("abc", GATEWAY)
        for name, target in targets.items():
            subprocess.run([
                DISCOVERY, "register", "demo", name, "--server", node, "--check", "tcp interval=1s",
                "--zone", "z", "--addr", f"tcp://{target}:{server.getsockname()[1]}"], check=True)
        subprocess.run([DISCOVERY, "wait", "demo", "--healthy", "5", "--server", node], check=True)
        dns.failing.append("broken.test")
        del dns.names["gone.test"]
        eventually(lambda: "gone" not in instances(node, "demo", "dev"), 60)
        # Both names left the cache together, so the other check has had as many results.
        end = time.monotonic() + 3
        while time.monotonic() < end:
            assert "broken" in instances(node, "demo", "dev")
