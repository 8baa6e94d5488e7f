"""docs/guides/production.md, followed on three machines that are network namespaces.

A comment `<!-- on: MACHINE -->` or `<!-- on: all -->` marks each block that the reader uses. A
`text` block right after it is the output, which is compared by the rules of guide.py.
"""
import os
import re
import subprocess

from guide import Step
from support import DISCOVERY, ROOT, Host, eventually

PAGE = (ROOT / "docs/guides/production.md").read_text()
ADDRESSES = dict(re.findall(r"^\| (discovery-\d) \| ([\d.]+) \|$", PAGE, re.M))
BLOCKS = re.compile(
    r"<!-- on: (\S+) -->\s*^```(\w+)\n(.*?)^```\s*(?:^```text\n(.*?)^```)?", re.S | re.M)
# The first minute of a new cluster, shortened.
SHORT_PROTECTION = "[registry]\nstartup_protection_seconds = 2\n"
# A machine's files are in a folder named after its address, so `ssh` only has to change the folder.
PRELUDE = """
sudo() { "$@"; }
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
        own = {"host": self.name, "advertise": f"{self.address}:7171"}
        text = re.sub(
            r"(?m)^(\w+) = .*# per machine$", lambda line: f'{line[1]} = "{own[line[1]]}"', text)
        (self.settings / "discovery.toml").write_text(self.moved(text) + SHORT_PROTECTION)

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

    def follow(self, step):
        """Returns the output. Commands that wait for the cluster are repeated."""
        if step.command.startswith(("discovery status", "discovery fetch")):
            eventually(lambda: step.accepts(*self.type(step.command)), seconds=40)
        status, printed = self.type(step.command)
        assert step.accepts(status, printed), f"{step.command}prints:\n{printed}"
        return printed


def test_the_guide_leads_to_three_locked_down_nodes(programs, tmp_path):
    machines = [Machine(programs, tmp_path, name) for name in ADDRESSES]
    shop_token, compared = "", 0
    for place, language, text, shown in BLOCKS.findall(PAGE):
        for machine in (each for each in machines if place in ("all", each.name)):
            if language == "toml":
                assert (ROOT / "config/production.toml").read_text().endswith(text)
                machine.configure(text)
            elif text == "sudo systemctl restart discovery\n":
                machine.restart()
            else:
                printed = machine.follow(Step(text.replace("SHOP_TOKEN", shop_token), shown))
                if "token new shop-team" in text:
                    shop_token = printed.split()[-1]
        compared += bool(shown)
    assert len(machines) == 3
    assert compared == PAGE.count("```text")

    for machine in machines:
        assert (machine.settings / "environment").stat().st_mode & 0o777 == 0o600
        assert (machine.root / "var/lib/discovery/registry.db").exists()
        assert machine.type("curl -s http://127.0.0.1:7171/discovery/nodes")[0] == 7
        assert machine.type("curl -sk https://127.0.0.1:7172/readyz")[1] == "ok\n"
        assert "401" in machine.type("curl -skI https://127.0.0.1:7172/backup")[1]
    # A team's token does not make its holder a node.
    assert "-403" in machines[0].type("discovery cancel infra.discovery discovery-2")[1]
