"""docs/guides/production.md, followed on three machines that are network namespaces.

under_systemd.py does the same with the real package.
"""
import os
import re
import subprocess

from production import ADDRESSES, follow, renew_certificate
from support import DISCOVERY, ROOT, Host, eventually

# A machine's files are in a folder named after its address, so `ssh` only has to change the folder.
PRELUDE = """
sudo() { "$@"; }
chgrp() { :; }
ssh() { local words=("${@:2}"); "${words[@]/$OWN_ADDRESS/$1}"; }
"""


class Machine:
    """Begins as the package leaves it: with the package's configuration, and a running node."""

    def __init__(self, programs, folder, name):
        self.name, self.address = name, ADDRESSES[name]
        self.host, self.root = Host(programs, folder), folder / self.address
        self.settings = self.root / "etc/discovery"
        self.settings.mkdir(parents=True)
        (self.root / "var/lib/discovery").mkdir(parents=True)
        (self.root / "discovery").symlink_to(DISCOVERY)
        self.exports, self.node = "", None
        assert self.type(f"ip address add {self.address}/24 dev eth0")[0] == 0
        self.configure((ROOT / "config/debian/discovery.toml").read_text())
        self.restart()

    def moved(self, text):
        return re.sub(r"/(etc|var/lib)/discovery", lambda path: f"{self.root}{path[0]}", text)

    def configure(self, text):
        (self.settings / "discovery.toml").write_text(self.moved(text))

    def restart(self):
        """As systemd does, by the package's unit."""
        if self.node:
            self.node.terminate()
            assert self.node.wait(20) == 0
        unit = self.moved((ROOT / "config/debian/discovery.service").read_text())
        arguments = re.search(r"(?m)^ExecStart=\S+ (.*)", unit)[1].split()
        file = self.root / re.search(r"(?m)^EnvironmentFile=-(.*)", unit)[1]
        lines = file.read_text().split() if file.exists() else []
        self.node = self.host.start(DISCOVERY, *arguments, env=dict(x.split("=") for x in lines))
        probe = "curl -s http://127.0.0.1:7172/livez || curl -sk https://127.0.0.1:7172/livez"
        eventually(lambda: self.type(probe)[1] == "ok\n", seconds=30)

    def type(self, commands):
        """The exit status and the output. Variables stay exported for later commands."""
        script = PRELUDE + self.exports + self.moved(commands)
        self.exports += "".join(re.findall(r"(?m)^export .*\n", self.moved(commands)))
        result = subprocess.run(
            ["nsenter", "-t", str(self.host.holder.pid), "-n", "bash", "-ec", script],
            env={"PATH": f"{self.root}:{os.environ['PATH']}", "OWN_ADDRESS": self.address},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=40)
        return result.returncode, result.stdout


def test_the_guide_leads_to_three_locked_down_nodes(programs, tmp_path):
    machines = [Machine(programs, tmp_path, name) for name in ADDRESSES]
    tokens = follow(machines)
    renew_certificate(machines)
    for machine in machines:
        assert (machine.settings / "environment").stat().st_mode & 0o777 == 0o600
        assert (machine.root / "var/lib/discovery/registry.db").exists()
        assert machine.type("curl -s http://127.0.0.1:7171/discovery/nodes")[0] == 7
        assert machine.type("curl -sk https://127.0.0.1:7172/readyz")[1] == "ok\n"
        assert "401" in machine.type("curl -skI https://127.0.0.1:7172/backup")[1]
    # A team's token does not make its holder a node.
    assert "-403" in machines[0].type("discovery cancel infra.discovery discovery-2")[1]
    # The tokens for looking have cut no reader off, and allow no write.
    assert machines[0].type("discovery register shop.cart a --addr http://10.1.1.1:80")[0] == 0
    assert "10.1.1.1" in machines[0].type("DISCOVERY_TOKEN= discovery fetch shop.cart")[1]
    for name in ["developers", "prometheus"]:
        command = f"DISCOVERY_TOKEN={tokens[name]} discovery register a h --addr http://10.1.1.1:80"
        assert "-403" in machines[0].type(command)[1]
