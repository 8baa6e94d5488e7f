"""The steps of docs/guides/migrating-consul-eureka.md, there and back, with real Consul agents."""
import json
import os
import re
import socket
import subprocess
import threading

import consul

from support import DISCOVERY, ROOT, eventually, free_port, get, needs, start_node

GUIDE = (ROOT / "docs/guides/migrating-consul-eureka.md").read_text()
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
        self.process.terminate()
        self.process.wait(30)


def services(port, *words):
    """`consul services`, with Consul's token whichever registry is behind the port."""
    command = ["consul", "services", words[0], "-http-addr", f"127.0.0.1:{port}", *words[1:]]
    return subprocess.run(command, env=os.environ | {"CONSUL_HTTP_TOKEN": CONSUL_TOKEN}).returncode


def client(port):
    return consul.Consul(port=port, token=CONSUL_TOKEN)


def blue_ports(port, **wait):
    index, entries = client(port).health.service("web", tag="blue", passing=True, **wait)
    return index, {each["Service"]["Port"] for each in entries}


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

    def has_only_seen(self, ports):
        # The query under way may have begun before the last step.
        count = len(self.seen)
        eventually(lambda: len(self.seen) > count + 1 or not self.is_alive())
        self.ended.set()
        self.join()
        assert self.seen and [each for each in self.seen if each != ports] == []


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


def definition(path, port, name):
    """The guide's placeholder for a provider on this port."""
    text = re.search(r"```json\n(.*?)```", GUIDE, re.S)[1]
    text = text.replace("10.1.0.20", "127.0.0.1").replace("8080", str(port)).replace("5s", "1s")
    service = json.loads(text)["service"] | {"id": name, "token": CONSUL_TOKEN}
    path.write_text(json.dumps({"service": service}))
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
    both = {fixed, own}
    file = definition(tmp_path / "web.json", fixed, "web-1")
    placeholder = definition(tmp_path / "placeholder.json", own, "web-placeholder")
    server = Agent(programs, "server", "-dev")
    join = ["-retry-join", f"127.0.0.1:{server.serf}", "-data-dir"]
    first = Agent(programs, "first", *join, tmp_path / "first", "-config-file", file)
    second = Agent(programs, "second", *join, tmp_path / "second")
    program = Program(own)
    program.restart(second.port)
    node = start_guarded_node(programs, tmp_path)
    forwarders = [start_forwarder(programs, node, tmp_path) for _ in range(2)]

    def register_placeholders():
        assert services(forwarders[1], "register", placeholder) == 0
        assert services(second.port, "register", placeholder) == 0

    def compare(ports=both):
        eventually(
            lambda: blue_ports(server.port)[1] == blue_ports(forwarders[0])[1] == ports
            and any(each["Service"]["ID"] == "web-placeholder" for each in
                    client(server.port).health.service("web", passing=True)[1]), 30)

    eventually(lambda: blue_ports(server.port)[1] == both, 30)
    in_consul = Caller(first.port)
    assert services(node.split(":")[1], "register", file) != 0
    assert services(forwarders[0], "register", file) == 0
    register_placeholders()
    compare()
    in_discovery = Caller(forwarders[0])
    for registry in (forwarders[1], second.port, forwarders[1]):
        program.restart(registry)
    in_consul.has_only_seen(both)

    for agent in (first, second):
        agent.stop()
    assert services(forwarders[1], "deregister", "-id", "web-placeholder") == 0

    for agent in (first, second):
        agent.start()
    register_placeholders()
    compare()
    in_consul = Caller(first.port)
    program.restart(second.port)
    for caller in (in_consul, in_discovery):
        caller.has_only_seen(both)

    # Both registries notice that a provider has died.
    listeners[0].close()
    compare({own})
