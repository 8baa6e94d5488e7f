"""Resolvers and proxies in front of a node's DNS port."""
import collections

import pytest

from support import (
    GATEWAY, dig, eventually, free_port, get, needs, post, register, start_backend, start_node)

NAME = "demo.hello.app.discovery"


@pytest.fixture
def node(programs, tmp_path):
    """The addresses for HTTP and DNS."""
    port = free_port()
    return start_node(programs, tmp_path, f'dns.listen = "0.0.0.0:{port}"'), port


def fill(node, count):
    addresses = [f"10.1.0.{host}" for host in range(count)]
    for address in addresses:
        register(node, "demo.hello", address, f"http://{address}:80", "dev", "sh001")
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


@needs("coredns")
def test_coredns_forwards(node, programs, tmp_path):
    (node, port), front = node, free_port()
    addresses = fill(node, 100)
    (tmp_path / "Corefile").write_text(
        f"discovery:{front} {{\n bind 127.0.0.1\n forward . 127.0.0.1:{port}\n}}\n")
    programs.start("coredns", "-conf", tmp_path / "Corefile")
    assert eventually(lambda: dig(front, NAME)) == addresses
    assert len(dig(front, NAME, "SRV")) == 100
    assert dig(front, NAME, "AAAA") == []


def test_haproxy_follows_weights_and_a_drain(node, programs, tmp_path):
    (node, port), front = node, f"127.0.0.1:{free_port()}"
    for host, weight in [("a", "30"), ("b", "10")]:
        register(node, "demo.hello", host, start_backend(host), "dev", "sh001", {"weight": weight})
    (tmp_path / "haproxy.cfg").write_text(f"""
        defaults
            mode http
            timeout connect 5s
            timeout client 5s
            timeout server 5s
        resolvers registry
            nameserver node 127.0.0.1:{port}
            accepted_payload_size 1232
            timeout resolve 200ms
            hold obsolete 500ms
        listen web
            bind {front}
            balance roundrobin
            server-template s 4 _http._tcp.{NAME} resolvers registry init-addr none
    """.rstrip() + "\n")
    programs.start("haproxy", "-db", "-f", tmp_path / "haproxy.cfg")

    def shares():
        return collections.Counter(get(f"http://{front}/") for _ in range(40))

    eventually(lambda: 9 <= shares()["b"] <= 11, seconds=20)
    post(node, "drain", appid="demo.hello", hostname="a", env="dev", seconds=60, reason="test")
    eventually(lambda: shares() == {"b": 40}, seconds=20)
