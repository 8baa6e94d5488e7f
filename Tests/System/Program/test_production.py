"""docs/guides/production.md, followed on machines that are namespaces, while clients call them.

under_systemd.py follows the guide with the real package.
"""
import contextlib
import itertools
import os
import re
import signal
import socket
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest

from harness import (
    DISCOVERY, GATEWAY, ROOT, ZONE, Client, Host, Refused, Response, StandIn, eventually, ip)
from production import (
    ADDED, ADDRESSES, BLOCKS, DEAD, REPLACEMENT, Shell, change_ca, follow, give_token,
    rebuild_folder, renew_certificates, rotate_token, settle)

UNIT = (ROOT / "config/debian/discovery.service").read_text()
# A user namespace has only one group.
GROUP = 0 if Path("/proc/self/gid_map").read_text().split()[2] == "1" else 4711
# `ssh` enters a machine's namespaces, and `systemctl` calls a method of its `Machine`.
TOOLS = {
    "sudo": 'exec "$@"',
    "ssh": '[ -e "$SITE/$2" ] || exit 255\n'
           'ADDRESS=$2 exec nsenter -t "$(cat "$SITE/$2")" -n -m sh -c "$3"',
    "systemctl": 'exec curl -fsS "$SYSTEMD/$ADDRESS/$1"',
}


class Machine(Shell):
    """Begins as the package leaves it: with the package's configuration, and a running node."""

    def __init__(self, site, address):
        self.site, self.address, self.variables = site, address, site.variables
        self.host, self.node, self.starts = Host(site.programs), None, 0
        self.root = Path(f"/proc/{self.host.holder.pid}/root")
        self.runtime = site.folder / f"run-{address}"
        self.runtime.mkdir()
        (site.folder / address).write_text(str(self.host.holder.pid))
        self.run(f"""
            ip address add {address}/14 dev eth0
            mount -t tmpfs state /var/lib
            mkdir /var/lib/discovery /var/lib/etc /var/lib/work
            mount -t overlay etc -o lowerdir=/etc,upperdir=/var/lib/etc,workdir=/var/lib/work /etc
            sed -i '1i discovery-tls:x:{GROUP}:' /etc/group
            install -D -m 644 {ROOT}/config/debian/discovery.toml /etc/discovery/discovery.toml""")
        self.restart()

    def restart(self):
        if self.node:
            self.node.terminate()
            assert self.node.wait(20) == 0
        notices = self.runtime / "notify"
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.bind(str(notices))
            systemd.settimeout(30)
            self.node = self.host.start(
                DISCOVERY, *re.search(r"(?m)^ExecStart=\S+ (.*)", UNIT)[1].split(),
                env={"NOTIFY_SOCKET": str(notices), "RUNTIME_DIRECTORY": str(self.runtime)})
            eventually(lambda: b"READY=1" in systemd.recv(4096), seconds=30)
        notices.unlink()
        self.starts += 1

    def reload_or_restart(self):
        result = self.runtime / "reload"
        result.unlink(missing_ok=True)
        self.node.send_signal(signal.SIGHUP)
        assert eventually(lambda: os.readlink(result)) == "ok"

    def die(self):
        self.node.kill()
        self.host.remove()
        (self.site.folder / self.address).unlink()

    def words(self, script):
        return [*self.host.entry, "bash", "-ec", f"cd {self.site.folder}\n{script}"]


class Site(StandIn):
    """The machines by their addresses, and their stand-in for systemd."""

    trusted = "cluster/ca.crt"

    def __init__(self, programs, folder):
        super().__init__(self.systemd, GATEWAY)
        self.programs, self.folder, self.machines = programs, folder, {}
        (folder / "discovery").symlink_to(DISCOVERY)
        for name, script in TOOLS.items():
            (folder / name).write_text(f"#!/bin/sh\n{script}\n")
            (folder / name).chmod(0o755)
        self.variables = {
            "PATH": f"{folder}:{os.environ['PATH']}", "SITE": str(folder), "SYSTEMD": self.url}

    def systemd(self, request):
        _, address, action = request.path.split("/")
        getattr(self.machines[address], action.replace("-", "_"))()
        return Response()

    def client(self, address, token):
        """Trusts the CA file as it is now."""
        context = ssl.create_default_context(cafile=self.folder / self.trusted)
        return Client(f"{address}:7443", tls=context, token=token, env="prod")

    def add(self, address):
        self.machines[address] = Machine(self, address)
        return self.machines[address]


@pytest.fixture
def site(programs, tmp_path_factory):
    ip("route add 10.0.0.0/14 dev bridge0")
    # The path of a Unix socket must be short.
    with Site(programs, tmp_path_factory.mktemp("site")) as site:
        yield site
        site.shutdown()
    ip("route del 10.0.0.0/14 dev bridge0")


def versions(client):
    return {name: each["version"] for name, each in client.records("shop.cart", 1).items()}


@contextlib.contextmanager
def load(site, addresses, token):
    """Writes and reads at these nodes without retries. Yields each instance's last version."""
    written, done = {}, threading.Event()

    def work():
        for count, address in enumerate(itertools.cycle(addresses)):
            name, client = f"cart-{address}", partial(site.client, address, token)
            client().register("shop.cart", name, f"grpc://{site.address}", version=count)
            client().write("renew", appid="shop.cart", zone=ZONE, hostname=name)
            written[name] = str(count)
            assert versions(client())[name] == str(count)
            if done.wait(0.05):
                return count

    with ThreadPoolExecutor(1) as pool:
        rounds = pool.submit(work)
        try:
            yield written
        finally:
            done.set()
        print("requests under load:", 3 * rounds.result())
        assert rounds.result() > len(addresses)


@pytest.mark.long(100)
def test_the_guide_leads_to_a_locked_down_cluster_whose_changes_fail_no_request(site):
    machines = [site.add(address) for address in ADDRESSES]
    workstation = machines[0]
    stores = [(each.root / "var/lib/discovery/registry.db").stat().st_ino for each in machines]
    follow(workstation, "create")
    operator = (site.folder / "cluster/operator.token").read_text().strip()
    survivors = [address for address in ADDRESSES if address != DEAD]

    with load(site, survivors, operator) as written:
        team = give_token(workstation)
        site.add(ADDED)
        follow(workstation, "add")
        settle(workstation, 7)
        site.machines.pop(DEAD).die()
        status, printed = workstation.type("sh cluster/deploy.sh 10.2.0.12 10.2.0.11")
        assert status == 1 and "10.2.0.11: installed" in printed and "not reached" in printed
        site.add(REPLACEMENT)
        follow(workstation, "replace")
        settle(workstation, 7)
        renew_certificates(workstation, list(site.machines.values()))
        rotate_token(workstation, list(site.machines.values()))
        change_ca(workstation, list(site.machines.values()))
        settle(workstation, 7)

    for machine in site.machines.values():
        eventually(lambda: versions(site.client(machine.address, team)) == written)
        assert machine.starts == 2, "only the first installation restarts a node"
        files = {each.name: each.stat() for each in (machine.root / "etc/discovery").iterdir()}
        assert {name: (each.st_gid, each.st_mode & 0o777) for name, each in files.items()} == {
            "node.key": (GROUP, 0o640), "cluster.token": (GROUP, 0o640), "ca.crt": (0, 0o644),
            "node.crt": (0, 0o644), "auth.toml": (0, 0o644), "discovery.toml": (0, 0o644),
            "history": (0, 0o600)}
        assert '"started"' in (machine.root / "var/lib/discovery/audit.log").read_text()
        assert machine.type(f"curl -s http://{machine.address}:7171/discovery/nodes")[0] == 7
    assert (workstation.root / "var/lib/discovery/registry.db").stat().st_ino == stores[0]
    register = "discovery register --addr http://10.1.1.1:80 --server https://10.2.0.13:7443"
    assert workstation.type(f"DISCOVERY_TOKEN={team} {register} shop.api a")[0] == 0
    assert "-403" in workstation.type(f"DISCOVERY_TOKEN={team} {register} pay.api a")[1]
    status, printed = workstation.type(f"""
        printf '[registry]\\nlease_seconds = 120\\n' >>cluster/discovery.toml
        sh cluster/deploy.sh {ADDED}""")
    assert status == 0 and site.machines[ADDED].starts == 3, printed


def writes(site, address, token):
    try:
        site.client(address, token).register("shop.probe", "h", "http://10.9.9.9:80")
    except Refused as error:
        assert "-403" in str(error)
        return False
    return True


def revoke_and_deploy(site, workstation):
    """Returns the token. The folder `old` is a copy from before the revocation."""
    token = give_token(workstation)
    for address in site.machines:
        eventually(lambda: writes(site, address, token))
    workstation.run("cp -a cluster old")
    follow(workstation, "revoke")
    for address in site.machines:
        eventually(lambda: not writes(site, address, token))
    return token


def refusal(workstation, commands):
    status, printed = workstation.type(commands)
    assert status == 1 and ": installed" not in printed and "--force" in printed, printed
    return printed


@pytest.mark.long(60)
def test_no_slip_with_the_folder_fails_a_request_or_revives_a_token(site):
    machines = [site.add(address) for address in ADDRESSES[:2]]
    workstation, hosts = machines[0], ",".join(ADDRESSES[:2])
    create = f"--env prod --zone sh001={hosts}"
    steady = workstation.run(f"""
        for ca in root upper lower; do
            openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -days 900 -subj /CN=$ca \\
                -addext keyUsage=critical,keyCertSign -keyout $ca.key -out $ca.crt $issuer
            issuer="-CA $ca.crt -CAkey $ca.key"
        done
        mkdir cluster; cp lower.key cluster/ca.key; cat lower.crt upper.crt root.crt >cluster/ca.crt
        discovery init cluster {create}
        discovery token new steady --write 'prod/shop.*' --file cluster/auth.toml""").split()[-1]
    site.trusted = "root.crt"
    workstation.run("sh cluster/deploy.sh\n. cluster/operator.env\n")
    settle(workstation, 2)
    operator = (site.folder / "cluster/operator.token").read_text().strip()

    with load(site, ADDRESSES[:2], steady):
        follow(workstation, "name")
        revoked = revoke_and_deploy(site, workstation)
        history = workstation.run("cat cluster/history")
        assert workstation.run("sh cluster/deploy.sh").count(": installed") == 2
        assert workstation.run("cat cluster/history") == history
        assert "newest copy" in refusal(workstation, "sh old/deploy.sh")
        refusal(workstation, "discovery init old --renew; sh old/deploy.sh")
        refusal(workstation, f"rm -r cluster; discovery init new {create}; sh new/deploy.sh")
        assert "lost token" in rebuild_folder(workstation, machines)
        settle(workstation, 2)

    for machine in machines:
        eventually(lambda: not writes(site, machine.address, operator))
        assert not writes(site, machine.address, revoked) and machine.starts == 2
    assert 'names = ["registry.example.com"]' in workstation.run("cat cluster/discovery.toml")
    workstation.run(f"sh old/deploy.sh --force {ADDRESSES[1]}")
    eventually(lambda: writes(site, ADDRESSES[1], revoked))


@pytest.mark.release
@pytest.mark.long(40)
def test_a_cluster_from_the_last_release_takes_only_its_own_folder(site):
    workstation = site.add(ADDRESSES[0])
    create = f"--env prod --zone sh001={workstation.address}"
    released = os.environ["DISCOVERY_RELEASED"]
    workstation.run(f"{released} init cluster {create}; sh cluster/deploy.sh")
    acls = workstation.run("cat cluster/auth.toml")
    assert "another CA" in refusal(workstation, f"discovery init new {create}; sh new/deploy.sh")
    workstation.run("discovery init cluster; sh cluster/deploy.sh")
    assert workstation.run("cat cluster/auth.toml") == acls and workstation.starts == 2
    assert site.client(workstation.address, None).instances("shop.cart") == {}
    revoke_and_deploy(site, workstation)
    refusal(workstation, "sh old/deploy.sh")


@pytest.mark.parametrize(
    "step, limit", [("create", 10 - len(ADDRESSES)), ("token", 3), ("add", 3), ("replace", 3),
                    ("renew", 4)])
def test_a_step_takes_few_commands(step, limit):
    """The limits leave one command for the package on each new machine."""
    text = "".join(text for name, text, _ in BLOCKS if name == step)
    assert 0 < text.replace("\\\n", "").count("\n") <= limit
