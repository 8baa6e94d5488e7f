"""Foreign servers that several tests start."""
import collections
import contextlib
import json
import re
import subprocess

import yaml

from harness import ROOT, ZONE, Client, Server, free_address, free_port

CONSUL_TOKEN = "11111111-2222-3333-4444-555555555555"
WITH_ACLS = {"primary_datacenter": ZONE, "acl": {
    "enabled": True, "default_policy": "deny",
    "tokens": {"master": CONSUL_TOKEN, "agent": CONSUL_TOKEN}}}
HAPROXY_DEFAULTS = """
    defaults
        mode http
        timeout connect 5s
        timeout client 5s
        timeout server 5s\n"""


class Consul(Server):
    """A running agent. `settings` are those of its file."""

    def __init__(self, programs, *flags, env=None, **settings):
        self.dns, self.serf = free_port(), free_port()
        self.file = programs.save("consul.json", "")
        super().__init__(
            programs, free_address(), "consul", "agent", "-config-file", self.file, *flags, env=env)
        ports = {"http": self.port, "dns": self.dns, "serf_lan": self.serf, "server": free_port(),
                 "grpc": -1, "serf_wan": -1} | settings.pop("ports", {})
        self.settings = {"datacenter": ZONE, "bind_addr": "127.0.0.1", "ports": ports,
                         "log_level": "err", "disable_update_check": True}
        self.configure(**settings)
        if "acl" in settings:
            self.headers = {"X-Consul-Token": CONSUL_TOKEN}
        self.start()

    def configure(self, **settings):
        self.settings |= settings
        self.file.write_text(json.dumps(self.settings))

    def is_ready(self):
        # With ACLs, Consul 1.7.3 can panic at its start: a goroutine reads the list of servers
        # before the list exists. Go exits with 2 then.
        if self.process.poll() == 2:
            self.launch()
        return "consul" in self.get("/v1/catalog/services")

    def new_client(self, name, *flags):
        """An agent that joins this server, which has ACLs."""
        return Consul(
            self.programs, "-retry-join", f"127.0.0.1:{self.serf}", *flags, node_name=name,
            data_dir=str(self.programs.new_folder()), **WITH_ACLS)

    def leave(self):
        """An agent leaves its cluster at SIGTERM, and Consul 1.7.3 can hang while it does."""
        self.process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(10)
        self.kill()


class Prometheus(Server):
    def __init__(self, programs, settings):
        address, file = free_address(), programs.save("prometheus.yml", json.dumps(settings))
        super().__init__(
            programs, address, "prometheus", f"--config.file={file}",
            f"--web.listen-address={address}", f"--storage.tsdb.path={file.parent}/data")
        self.launch()

    def targets(self):
        return self.json("GET", "/api/v1/targets")["data"]["activeTargets"]


def start_envoy(programs, settings):
    file = programs.save("envoy.json", json.dumps(settings))
    return programs.start("envoy", "-c", file, "--concurrency", 1, "--disable-hot-restart")


def envoy_example(heading, node, port=8080, zone="sh002"):
    """The file in that section of the manual."""
    page = (ROOT / "docs/guides/grpc.md").read_text()
    example = re.search(f"^## {heading}\n.*?```yaml\n(.*?)```", page, re.S | re.M)[1]
    changes = {"7171": node.port, "8080": port, "sh002": zone}
    return yaml.safe_load(re.sub("|".join(changes), lambda old: str(changes[old[0]]), example))


def start_haproxy(programs, settings, *flags):
    file = programs.save("haproxy.cfg", f"{HAPROXY_DEFAULTS}{settings}\n")
    return programs.start("haproxy", "-db", "-f", file, *flags)


def responses(address, count, app="demo.hello"):
    """How often each instance responds to so many requests through a proxy."""
    return collections.Counter(Client(address).get("/", {"Host": app}) for _ in range(count))


def scheduler_file(programs, callers, **shares):
    """The setting of a node that has a schedule for demo.hello."""
    file = programs.save("demo.json", json.dumps(
        {"app_id": "demo.hello", "env": "dev", "zones": [{"src": callers, "dst": shares}]}))
    return f'scheduler.folder = "{file.parent}"'
