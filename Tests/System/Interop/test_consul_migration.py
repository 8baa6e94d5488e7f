"""The steps of docs/guides/migrating-consul-eureka.md, there and back, with real Consul agents."""
import json
import os
import socket
import subprocess
import threading

import consul

from mirrors import Mirror, run
from support import DISCOVERY, eventually, free_port, get, needs, start_node

CONSUL_TOKEN = "11111111-2222-3333-4444-555555555555"
CONSUL_SETTINGS = f"""
    disable_update_check = true
    primary_datacenter = "sh001"
    acl {{
        enabled = true
        default_policy = "deny"
        tokens {{ master = "{CONSUL_TOKEN}", agent = "{CONSUL_TOKEN}" }}
    }}"""


class Agent:
    """A Consul process that keeps its ports and its data over a restart."""

    def __init__(self, programs, name, *words):
        self.programs, self.port, self.serf = programs, free_port(), free_port()
        self.words = ["-node", name, "-server-port", free_port(), *words]
        self.start()

    def start(self):
        self.launch()
        eventually(self.has_joined, 40)

    def has_joined(self):
        # With ACLs, Consul 1.7.3 can panic at its start: a goroutine reads the list of servers
        # before the list exists. Go exits with 2 then.
        if self.process.poll() == 2:
            self.launch()
        url = f"http://127.0.0.1:{self.port}/v1/catalog/nodes?token={CONSUL_TOKEN}"
        return "server" in get(url)

    def launch(self):
        self.process = self.programs.start(
            "consul", "agent", "-datacenter", "sh001", "-bind", "127.0.0.1", "-http-port",
            self.port, "-dns-port", -1, "-grpc-port", -1, "-serf-wan-port", -1, "-serf-lan-port",
            self.serf, "-log-level", "err", "-hcl", CONSUL_SETTINGS, *self.words)

    def stop(self):
        """An agent leaves its cluster at SIGTERM, and Consul 1.7.3 can hang while it does."""
        self.process.terminate()
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()


def services(port, *words):
    """`consul services`, with Consul's token whichever registry is behind the port."""
    command = ["consul", "services", words[0], "-http-addr", f"127.0.0.1:{port}", *words[1:]]
    return subprocess.run(command, env=os.environ | {"CONSUL_HTTP_TOKEN": CONSUL_TOKEN}).returncode


def client(port):
    return consul.Consul(port=port, token=CONSUL_TOKEN)


def blue_ports(port, **wait):
    index, entries = client(port).health.service("web", tag="blue", passing=True, **wait)
    return index, sorted(each["Service"]["Port"] for each in entries)


class Caller(threading.Thread):
    """Keeps a blocking query by tag open, and remembers every list and every error."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.seen, self.ended = port, [], threading.Event()
        self.start()

    def run(self):
        index = None
        while not self.ended.is_set():
            try:
                index, ports = blue_ports(self.port, index=index, wait="1s")
            except (OSError, consul.ConsulException) as error:
                self.seen.append(error)
                return
            self.seen.append(ports)

    def has_only_seen(self, *allowed):
        # The query under way may have begun before the last step.
        count = len(self.seen)
        eventually(lambda: len(self.seen) > count + 1 or not self.is_alive())
        self.ended.set()
        self.join()
        assert self.seen and [each for each in self.seen if each not in allowed] == []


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


def start_guarded_node(programs, folder):
    made = subprocess.run(
        [DISCOVERY, "token", "new", "shop", "--write", "dev/web", "--read", "dev/web"],
        capture_output=True, text=True, check=True)
    (folder / "auth.toml").write_text(made.stdout)
    (folder / "token").write_text(made.stderr.splitlines()[-1])
    return start_node(programs, folder, f"""
        consul.enabled = true
        checks.allow = ["127.0.0.1"]
        cluster.token = "0123456789abcdef"
        auth.mode = "enforce"
        auth.file = "{folder / 'auth.toml'}"
        """)


def start_forwarder(programs, node, folder):
    port = free_port()
    programs.start(
        DISCOVERY, "forward", "--server", node, "--listen", f"127.0.0.1:{port}",
        env={"DISCOVERY_TOKEN_FILE": str(folder / "token")})
    eventually(lambda: get(f"http://127.0.0.1:{port}/v1/status/leader"))
    return port


@needs("consul")
def test_no_caller_misses_a_provider_there_and_back(programs, tmp_path):
    listeners = [socket.create_server(("127.0.0.1", 0), backlog=4096) for _ in range(2)]
    fixed, own = (each.getsockname()[1] for each in listeners)
    both = sorted([fixed, own])
    file = definition(tmp_path / "web.json", fixed)
    server = Agent(programs, "server", "-dev")
    join = ["-retry-join", f"127.0.0.1:{server.serf}", "-data-dir"]
    first = Agent(programs, "first", *join, tmp_path / "first", "-config-file", file)
    second = Agent(programs, "second", *join, tmp_path / "second")
    program = Program(own)
    program.restart(second.port)
    node = start_guarded_node(programs, tmp_path)
    forwarders = [start_forwarder(programs, node, tmp_path) for _ in range(2)]
    url = f"http://127.0.0.1:{server.port}"
    tokens = {"CONSUL_HTTP_TOKEN": CONSUL_TOKEN, "DISCOVERY_TOKEN_FILE": str(tmp_path / "token")}

    def compare(ports):
        eventually(lambda: blue_ports(server.port)[1] == ports, 30)
        eventually(lambda: run("consul", url, node, "--dry-run", env=tokens).returncode == 0, 30)

    def restart(registry):
        """A program is missing only while it restarts."""
        program.restart(registry)
        if registry == second.port:
            compare(both)
        eventually(lambda: blue_ports(forwarders[0])[1] == both)

    mirror = Mirror(programs, "consul", url, node, env=tokens)
    compare(both)
    always, throughout = Caller(forwarders[0]), Caller(forwarders[0])
    assert services(node.split(":")[1], "register", file) != 0
    assert services(forwarders[0], "register", file) == 0
    always.has_only_seen(both)

    restart(forwarders[1])
    compare([fixed])
    always = Caller(forwarders[0])
    for agent in (first, second):
        agent.stop()
    mirror.process.kill()
    assert run("consul", url, node, "--prune", env=tokens).stdout.count("~mirror") == 0
    always.has_only_seen(both)

    for agent in (first, second):
        agent.start()
    Mirror(programs, "consul", url, node, env=tokens)
    compare([fixed])
    restart(second.port)
    assert services(forwarders[0], "deregister", file) == 0
    throughout.has_only_seen(both, [fixed])

    # The copy of a provider that has died leaves too.
    listeners[0].close()
    eventually(lambda: blue_ports(forwarders[0])[1] == [own], 30)
