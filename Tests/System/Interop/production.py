"""Follows docs/guides/production.md on three machines.

A comment `<!-- on: MACHINE -->` or `<!-- on: all -->` marks each block that the reader uses. A
`text` block right after it is the output, which is compared by the rules of guide.py. Two steps
stand only in the prose: the CA of tls.md, and config/production.toml.
"""
import re
import shlex

from guide import COMMAND, PARTS, Step
from support import ROOT, eventually

PAGE = (ROOT / "docs/guides/production.md").read_text()
ADDRESSES = dict(re.findall(r"^\| (discovery-\d) \| ([\d.]+) \|$", PAGE, re.M))
BLOCKS = re.compile(
    r"<!-- on: (\S+) -->\s*^```sh\n(.*?)^```\s*(?:^```text\n(.*?)^```)?", re.S | re.M)
PLACEHOLDERS = {
    "shop-team": "SHOP_TOKEN", "developers": "DEVELOPER_TOKEN", "prometheus": "PROMETHEUS_TOKEN"}


def configuration(machine):
    text = (ROOT / "config/production.toml").read_text()
    own = {"host": machine.name, "advertise": f"{machine.address}:7171"}
    return re.sub(
        r"(?m)^(\w+) = .*# per machine$", lambda line: f'{line[1]} = "{own[line[1]]}"', text
    )


def create_ca(machine):
    """Follows the first two blocks of the TLS guide, as root."""
    authority, script, *_ = PARTS.finditer((ROOT / "docs/guides/tls.md").read_text())
    command = COMMAND.match(authority["session"])[1]
    save = f"cat >{script['name']} <<'END'\n{script['text']}END\n"
    commands = shlex.quote(f"{command}\n{save}")
    run(machine, Step(f"cd /etc/discovery\nsudo sh -ec {commands}\n"))


def run(machine, step):
    """Returns the output. Commands that wait for the cluster are repeated."""
    if step.command.startswith(("discovery status", "discovery fetch")):
        eventually(lambda: step.accepts(*machine.type(step.command)), seconds=40)
    status, printed = machine.type(step.command)
    assert step.accepts(status, printed), f"{step.command}prints:\n{printed}"
    return printed


def follow(machines):
    """Returns the tokens that the guide has made, by the name of their principal."""
    tokens, compared = {}, 0
    create_ca(machines[0])
    for place, text, shown in BLOCKS.findall(PAGE):
        for name, placeholder in PLACEHOLDERS.items():
            text = text.replace(placeholder, tokens.get(name, ""))
        for machine in (each for each in machines if place in ("all", each.name)):
            if "check-config" in text:
                machine.configure(configuration(machine))
            if text == "sudo systemctl restart discovery\n":
                machine.restart()
            else:
                printed = run(machine, Step(text, shown))
                tokens.update(re.findall(r"the token of (\S+), shown only now:\n(\S+)", printed))
        compared += bool(shown)
    assert len(machines) == 3
    assert compared == PAGE.count("```text")
    return tokens


def renew_certificate(machines):
    def certificates():
        return {machine.type("cat /etc/discovery/node.crt")[1] for machine in machines}

    (old,) = certificates()
    for _, text, _ in BLOCKS.findall(PAGE):
        if "node.key" in text:
            run(machines[0], Step(text))
    (new,) = certificates()
    assert new != old
    for machine in machines:
        eventually(lambda: new in handshake(machine), seconds=20)


def handshake(machine):
    """The output of a client that is as strict as that of Python 3.13; empty if it refuses."""
    status, printed = machine.type(
        f"openssl s_client -connect {machine.address}:7443 -CAfile /etc/discovery/ca.crt "
        "-x509_strict -purpose sslserver -verify_return_error")
    return printed if status == 0 else ""
