"""The steps of docs/guides/migrating-consul-eureka.md, there and back, with real Consul agents."""
import json
import os
import socket
import subprocess

import consul
import pytest

from harness import Forward, Node, enforcing, eventually, new_token
from mirrors import SETTINGS, Mirror, Reader, once
from servers import CONSUL_TOKEN, WITH_ACLS, Consul


def services(port, *words):
    """`consul services`, with Consul's token whichever registry is behind the port."""
    command = ["consul", "services", words[0], "-http-addr", f"127.0.0.1:{port}", *words[1:]]
    return subprocess.run(command, env=os.environ | {"CONSUL_HTTP_TOKEN": CONSUL_TOKEN}).returncode


def client(port):
    return consul.Consul(port=port, token=CONSUL_TOKEN)


def blue_ports(port, **wait):
    index, entries = client(port).health.service("web", tag="blue", passing=True, **wait)
    return index, sorted(each["Service"]["Port"] for each in entries)


def caller(port, *allowed):
    """Keeps a blocking query by tag open, and must get no other list and no error."""
    index = None

    def read():
        nonlocal index
        index, ports = blue_ports(port, index=index, wait="1s")
        return ports
    return Reader(read, *allowed)


class Program:
    """Registers itself with a TTL check, at whichever address it is started with."""

    def __init__(self, port):
        self.port, self.agent = port, None

    def restart(self, registry):
        if self.agent:
            self.agent.service.deregister("web-own")
        self.agent = client(registry).agent
        self.agent.service.register(
            "web", "web-own", "127.0.0.1", self.port, tags=["blue"], check=consul.Check.ttl("1h"))
        self.agent.check.ttl_pass("service:web-own")


def definition(path, port):
    path.write_text(json.dumps({"service": {
        "name": "web", "id": "web-1", "address": "127.0.0.1", "port": port, "tags": ["blue"],
        "check": {"tcp": f"127.0.0.1:{port}", "interval": "1s"}, "token": CONSUL_TOKEN}}))
    return path


@pytest.mark.long(25)
@pytest.mark.needs("consul")
def test_no_caller_misses_a_provider_there_and_back(programs, tmp_path):
    listeners = [socket.create_server(("127.0.0.1", 0), backlog=4096) for _ in range(2)]
    fixed, own = (each.getsockname()[1] for each in listeners)
    both = sorted([fixed, own])
    file = definition(tmp_path / "web.json", fixed)
    server = Consul(programs, "-dev", node_name="server", **WITH_ACLS)
    first, second = server.new_client("first", "-config-file", file), server.new_client("second")
    program = Program(own)
    program.restart(second.port)
    token = new_token(tmp_path / "acl", "shop", "--write", "dev/web", "--read", "dev/web")
    node, url = Node(programs, SETTINGS + enforcing(tmp_path / "acl")).start(), server.url
    tokens = {"CONSUL_HTTP_TOKEN": CONSUL_TOKEN,
              "DISCOVERY_TOKEN_FILE": programs.save("token", token)}
    forwarders = [Forward(programs, node, env=tokens).start().port for _ in range(2)]

    def compare(ports):
        eventually(lambda: blue_ports(server.port)[1] == ports, 30)
        eventually(lambda: once("consul", url, node, "--dry-run", env=tokens).returncode == 0, 30)

    def restart(registry):
        """A program is missing only while it restarts."""
        program.restart(registry)
        if registry == second.port:
            compare(both)
        eventually(lambda: blue_ports(forwarders[0])[1] == both)

    mirror = Mirror(programs, "consul", url, node, env=tokens)
    compare(both)
    with caller(forwarders[0], both, [fixed]):
        with caller(forwarders[0], both):
            assert services(node.port, "register", file) != 0
            assert services(forwarders[0], "register", file) == 0

        restart(forwarders[1])
        compare([fixed])
        with caller(forwarders[0], both):
            for agent in (first, second):
                agent.leave()
            mirror.kill()
            assert once("consul", url, node, "--prune", env=tokens).stdout.count("~mirror") == 0

        for agent in (first, second):
            agent.start()
        Mirror(programs, "consul", url, node, env=tokens)
        compare([fixed])
        restart(second.port)
        assert services(forwarders[0], "deregister", file) == 0

    # The copy of a provider that has died leaves too.
    listeners[0].close()
    eventually(lambda: blue_ports(forwarders[0])[1] == [own], 30)
