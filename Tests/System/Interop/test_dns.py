"""Resolvers and proxies in front of a node's DNS port."""
import subprocess

import pytest

from harness import GATEWAY, Client, Host, Node, eventually, free_address, free_port, get
from harness.names import dig
from servers import start_haproxy

NAME = "demo.hello.app.discovery"


@pytest.fixture
def node(programs):
    """The node, and its port for DNS."""
    port = free_port()
    return Node(programs, f'dns.listen = "0.0.0.0:{port}"').start(), port


def fill(node, count):
    addresses = [f"10.1.0.{host}" for host in range(count)]
    for address in addresses:
        node.register("demo.hello", address, f"http://{address}:80")
    return sorted(addresses)


def test_dig_gets_all_records_over_udp_and_tcp(node):
    node, port = node
    addresses = fill(node, 100)
    for options in [[], ["+noedns"], ["+tcp"], ["+dnssec", "+nsid", "+bufsize=4096"]]:
        assert dig(port, NAME, *options) == addresses
    assert len(dig(port, NAME, "+noedns", "+ignore")) == 29
    assert len(dig(port, f"_http._tcp.{NAME}", "SRV")) == 100
    # A wildcard port responds from the address that was asked.
    for server in ["127.0.0.5", GATEWAY]:
        name = "0a010001.addr.discovery"
        assert dig(port, "-b", "127.0.0.1", name, server=server) == ["10.1.0.1"]
    assert dig(port, "discovery", "SOA")[0].startswith("ns.discovery. hostmaster.discovery. ")


@pytest.mark.needs("coredns")
def test_coredns_forwards(node, programs, tmp_path):
    (node, port), front = node, free_port()
    addresses = fill(node, 100)
    coredns(programs, tmp_path, front, "127.0.0.1", port)
    assert eventually(lambda: dig(front, NAME)) == addresses
    assert len(dig(front, NAME, "SRV")) == 100
    assert dig(front, NAME, "AAAA") == []


def test_haproxy_keeps_all_of_fifty_instances(node, programs):
    (node, port), front = node, free_address()
    fill(node, 50)
    start_haproxy(programs, f"""
        resolvers registry
            nameserver node 127.0.0.1:{port}
            accepted_payload_size 8192
            timeout resolve 100ms
        listen web
            bind {front}
            stats uri /stats
            server-template s 60 _http._tcp.{NAME} resolvers registry init-addr none""")

    def in_use():
        rows = get(f"http://{front}/stats;csv").splitlines()
        return sum(row.startswith("web,s") and ",MAINT" not in row for row in rows)

    eventually(lambda: in_use() == 50, seconds=20)
    assert [in_use() for _ in range(200)] == [50] * 200


def dnsmasq(programs, folder, port, server):
    programs.start(
        "dnsmasq", "-d", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--bind-interfaces",
        "--listen-address=127.0.0.1", f"--port={port}", f"--server=/discovery/consul/{server}#8600")


def unbound(programs, folder, port, server):
    """Asks label by label, and takes NXDOMAIN for all names below."""
    zones = "".join(
        f"stub-zone:\n name: {name}\n stub-addr: {server}@8600\n"
        for name in ["discovery", "consul"])
    (folder / "unbound.conf").write_text(f"""server:
        interface: 127.0.0.1@{port}
        username: ""
        chroot: ""
        pidfile: ""
        directory: "{folder}"
        use-syslog: no
        module-config: iterator
        qname-minimisation-strict: yes\n{zones}forward-zone:
        name: .
        forward-addr: {GATEWAY}\n""")
    programs.start("unbound", "-d", "-c", folder / "unbound.conf")


def coredns(programs, folder, port, server, at=8600):
    (folder / "Corefile").write_text(
        f"discovery:{port} consul:{port} {{\n bind 127.0.0.1\n forward . {server}:{at}\n}}\n")
    programs.start("coredns", "-conf", folder / "Corefile")


@pytest.fixture
def far_node(programs, dns):
    """The address of a node whose resolver is `dns`."""
    host = Host(programs)
    Node(host, 'consul.enabled = true\ndns.listen = "0.0.0.0:8600"').start()
    return host.address


def add(server, app, *hosts):
    for host in hosts:
        Client(f"{server}:7171").register(app, host, f"http://{host}:80")


@pytest.mark.parametrize("start", [
    pytest.param(each, marks=pytest.mark.needs(each.__name__))
    for each in [dnsmasq, unbound, coredns]])
def test_host_names_resolve_behind(start, far_node, dns, programs, tmp_path):
    dns.names.update({"a.test": ["10.2.0.1"], "b.test": ["10.2.0.2", "127.0.1.1"]})
    add(far_node, "demo.hello", "a.test", "b.test")
    add(far_node, "mixed", "a.test", "10.2.0.3")
    add(far_node, "alias", "mixed.service.consul")
    add(far_node, "lost", "unknown.test")
    port = free_port()
    start(programs, tmp_path, port, far_node)
    eventually(lambda: dig(port, "discovery", "SOA"))
    assert dig(port, NAME) == ["10.2.0.1", "10.2.0.2"]
    for name in [NAME, f"_http._tcp.{NAME}", "demo.hello.service.consul"]:
        assert [each.split()[3] for each in dig(port, name, "SRV")] == ["a.test.", "b.test."]
    assert dig(port, "alias.service.consul") == ["10.2.0.1", "10.2.0.3"]
    assert dig(port, "_lost._tcp.sh001.consul", "SRV") == ["1 1 80 unknown.test."]
    assert dig(port, "10.2.0.3.node.sh001.consul") == ["10.2.0.3"]
    assert dig(port, "consul", "NS") == ["ns.consul."] and dig(port, "ns.consul") == [far_node]


def test_a_slow_resolver_holds_up_only_its_own_name(far_node, dns):
    dns.names["slow.test"], dns.delay = ["10.2.0.1"], 3
    add(far_node, "slow", "slow.test")
    add(far_node, "quick", "10.2.0.2")
    words = ["dig", f"@{far_node}", "-p", "8600", "+short", "+tries=1", "slow.app.discovery"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as waiting:
        assert dig(8600, "quick.app.discovery", server=far_node) == ["10.2.0.2"]
        assert waiting.stdout.read() == "slow.test.\n"
    dns.delay = 0
    eventually(lambda: dig(8600, "slow.app.discovery", server=far_node) == ["10.2.0.1"], 20)
