"""Follows docs/guides/production.md.

A comment `<!-- step: NAME -->` marks each block that the reader types on the workstation. A `text`
block right after it is the output, which is compared by the rules of guide.py.
"""
import re
import subprocess

from guide import Step
from harness import ROOT, Refused, eventually

PAGE = (ROOT / "docs/guides/production.md").read_text()
BLOCKS = re.findall(
    r"<!-- step: (\S+) -->\s*^```sh\n(.*?)^```\s*(?:^```text\n(.*?)^```)?", PAGE, re.S | re.M)
ADDRESSES = re.findall(r"10(?:\.\d+){3}", BLOCKS[0][1])
# The machines that the steps `add` and `replace` bring in, and the machine that dies.
ADDED, REPLACEMENT, DEAD = "10.1.0.13", "10.2.0.13", "10.2.0.12"
# What a shell remembers for later commands.
LASTING = re.compile(r"(?m)^(?:export|\.) .*\n")


class Shell:
    """A machine of the reader. `words` gives the command that runs a script there."""

    exports, variables = "", None

    def type(self, commands):
        """The exit status and the output. Variables stay exported for later commands."""
        words = self.words(self.exports + commands)
        self.exports += "".join(LASTING.findall(commands))
        result = subprocess.run(
            words, env=self.variables, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, timeout=180)
        return result.returncode, result.stdout

    def run(self, commands):
        status, printed = self.type(commands)
        if status != 0:
            raise Refused(f"{commands}\nprints:\n{printed}")
        return printed


def follow(workstation, step):
    """Returns the output. `discovery status` is repeated, as the guide says."""
    blocks = [Step(text, shown) for name, text, shown in BLOCKS if name == step]
    assert blocks, f"the guide has no step {step}"
    output = ""
    for block in blocks:
        if block.command.startswith("discovery status"):
            settle(workstation, len(ADDRESSES))
        status, printed = workstation.type(block.command)
        assert block.accepts(status, printed), f"{block.command}prints:\n{printed}"
        output += printed
    return output


def settle(workstation, count):
    eventually(lambda: workstation.run(f"discovery status --count {count}"), seconds=90)


def give_token(workstation):
    return re.search(r"shown only now:\n(\S+)", follow(workstation, "token"))[1]


def rebuild_folder(workstation, machines):
    workstation.exports = f"MACHINES='{' '.join(each.address for each in machines)}'\n"
    return follow(workstation, "rebuild")


def renew_certificates(workstation, machines):
    def certificates():
        return [machine.type("cat /etc/discovery/node.crt")[1] for machine in machines]

    old = certificates()
    follow(workstation, "renew")
    for machine, new in zip(machines, certificates()):
        assert new not in old
        eventually(lambda: new in handshake(machine), seconds=20)


def change_ca(workstation, machines):
    def certificate(machine, name):
        return machine.type(f"cat /etc/discovery/{name}.crt")[1]

    old = certificate(machines[0], "ca")
    follow(workstation, "trust")
    follow(workstation, "switch")
    for machine in machines:
        eventually(lambda: certificate(machine, "node") in handshake(machine), seconds=20)
    follow(workstation, "retire")
    for machine in machines:
        assert old not in certificate(machine, "ca") and handshake(machine)


def rotate_token(workstation, machines):
    def tokens():
        return {machine.type("sudo cat /etc/discovery/cluster.token")[1] for machine in machines}

    (old,) = tokens()
    follow(workstation, "rotate")
    (new,) = tokens()
    assert old not in new and len(new.split()) == 1
    for machine in machines:
        ask = ("curl -s --cacert /etc/discovery/ca.crt -o /dev/null -w '%{http_code}' "
               f"https://{machine.address}:7172/clients --oauth2-bearer ")
        assert [machine.type(ask + token)[1] for token in (old, new)] == ["401", "200"]


def handshake(machine):
    """The output of a client that is as strict as that of Python 3.13; empty if it refuses."""
    status, printed = machine.type(
        f"openssl s_client -connect {machine.address}:7443 -CAfile /etc/discovery/ca.crt "
        "-x509_strict -purpose sslserver -verify_return_error")
    return printed if status == 0 else ""
