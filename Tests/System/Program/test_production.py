"""docs/guides/production.md, followed on machines that are namespaces, while clients call them.

under_systemd.py follows the guide with the real package.
"""
import contextlib
import http.client
import http.server
import itertools
import json
import os
import re
import signal
import socket
import ssl
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from production import (
    ADDED, ADDRESSES, BLOCKS, DEAD, LASTING, REPLACEMENT, change_ca, follow, give_token,
    renew_certificates, rotate_token, settle)
from support import DISCOVERY, GATEWAY, ROOT, Host, eventually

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


class Machine:
    """Begins as the package leaves it: with the package's configuration, and a running node."""

    def __init__(self, site, address):
        self.site, self.address, self.exports = site, address, ""
        self.host, self.node, self.starts = Host(site.programs, site.folder), None, 0
        self.root = Path(f"/proc/{self.host.holder.pid}/root")
        self.runtime = site.folder / f"run-{address}"
        self.runtime.mkdir()
        (site.folder / address).write_text(str(self.host.holder.pid))
        status, printed = self.type(f"""
            ip address add {address}/14 dev eth0
            mount -t tmpfs state /var/lib
            mkdir /var/lib/discovery /var/lib/etc /var/lib/work
            mount -t overlay etc -o lowerdir=/etc,upperdir=/var/lib/etc,workdir=/var/lib/work /etc
            sed -i '1i discovery-tls:x:{GROUP}:' /etc/group
            install -D -m 644 {ROOT}/config/debian/discovery.toml /etc/discovery/discovery.toml""")
        assert status == 0, printed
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

    def type(self, commands):
        """The exit status and the output. Variables stay exported for later commands."""
        script = f"cd {self.site.folder}\n{self.exports}{commands}"
        self.exports += "".join(LASTING.findall(commands))
        result = subprocess.run(
            ["nsenter", "-t", str(self.host.holder.pid), "-n", "-m", "bash", "-ec", script],
            env=self.site.variables, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, timeout=120)
        return result.returncode, result.stdout


class Site(http.server.HTTPServer):
    """The machines by their addresses, and their stand-in for systemd."""

    class Systemd(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            _, address, action = self.path.split("/")
            getattr(self.server.machines[address], action.replace("-", "_"))()
            self.send_response(200)
            self.end_headers()

    def __init__(self, programs, folder):
        super().__init__((GATEWAY, 0), self.Systemd)
        self.programs, self.folder, self.machines = programs, folder, {}
        (folder / "discovery").symlink_to(DISCOVERY)
        for name, script in TOOLS.items():
            (folder / name).write_text(f"#!/bin/sh\n{script}\n")
            (folder / name).chmod(0o755)
        self.variables = {
            "PATH": f"{folder}:{os.environ['PATH']}", "SITE": str(folder),
            "SYSTEMD": f"http://{GATEWAY}:{self.server_port}"}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def add(self, address):
        self.machines[address] = Machine(self, address)
        return self.machines[address]


@pytest.fixture
def site(programs, tmp_path_factory):
    subprocess.run("ip route add 10.0.0.0/14 dev bridge0".split(), check=True)
    # The path of a Unix socket must be short.
    with Site(programs, tmp_path_factory.mktemp("site")) as site:
        yield site
        site.shutdown()
    subprocess.run("ip route del 10.0.0.0/14 dev bridge0".split(), check=True)


def call(site, address, token, route, form=None):
    """The data of a successful response, over a new connection."""
    context = ssl.create_default_context(cafile=site.folder / "cluster/ca.crt")
    headers = {
        "Authorization": f"Bearer {token}", "Content-Type": "application/x-www-form-urlencoded"}
    with contextlib.closing(
            http.client.HTTPSConnection(address, 7443, timeout=10, context=context)) as node:
        node.request("POST" if form else "GET", f"/discovery/{route}", form, headers)
        response = json.load(node.getresponse())
    assert response["code"] == 0, (address, route, response)
    return response.get("data")


def versions(site, address, token):
    zones = call(site, address, token, "fetch?appid=shop.cart&env=prod&status=1")["instances"]
    return {each["hostname"]: each["version"] for zone in zones.values() for each in zone}


@contextlib.contextmanager
def load(site, addresses, token):
    """Writes and reads at these nodes without retries. Yields each instance's last version."""
    written, done = {}, threading.Event()

    def work():
        for count, address in enumerate(itertools.cycle(addresses)):
            name = f"cart-{address}"
            form = f"appid=shop.cart&env=prod&zone=sh001&hostname={name}"
            call(site, address, token, "register",
                 f"{form}&status=1&addrs=grpc://{GATEWAY}:{site.server_port}&version={count}")
            call(site, address, token, "renew", form)
            written[name] = str(count)
            assert versions(site, address, token)[name] == str(count)
            if done.is_set():
                return count

    with ThreadPoolExecutor(1) as pool:
        rounds = pool.submit(work)
        try:
            yield written
        finally:
            done.set()
        print("requests under load:", 3 * rounds.result())
        assert rounds.result() > len(addresses)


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
        eventually(lambda: versions(site, machine.address, team) == written)
        assert machine.starts == 2, "only the first installation restarts a node"
        files = {each.name: each.stat() for each in (machine.root / "etc/discovery").iterdir()}
        assert {name: (each.st_gid, each.st_mode & 0o777) for name, each in files.items()} == {
            "node.key": (GROUP, 0o640), "cluster.token": (GROUP, 0o640), "ca.crt": (0, 0o644),
            "node.crt": (0, 0o644), "auth.toml": (0, 0o644), "discovery.toml": (0, 0o644)}
        assert '"started"' in (machine.root / "var/lib/discovery/audit.log").read_text()
        assert machine.type(f"curl -s http://{machine.address}:7171/discovery/nodes")[0] == 7
    assert (workstation.root / "var/lib/discovery/registry.db").stat().st_ino == stores[0]
    register = "discovery register --addr http://10.1.1.1:80 --server https://10.2.0.13:7443"
    assert workstation.type(f"DISCOVERY_TOKEN={team} {register} shop.api a")[0] == 0
    assert "-403" in workstation.type(f"DISCOVERY_TOKEN={team} {register} pay.api a")[1]
    status, printed = workstation.type(f"""
        printf '[registry]\\nlease_seconds = 120\\n' >>cluster/discovery.toml
        discovery init cluster
        sh cluster/deploy.sh {ADDED}""")
    assert status == 0 and site.machines[ADDED].starts == 3, printed


@pytest.mark.parametrize(
    "step, limit", [("create", 10 - len(ADDRESSES)), ("token", 4), ("add", 3), ("replace", 3),
                    ("renew", 4)])
def test_a_step_takes_few_commands(step, limit):
    """The limits leave one command for the package on each new machine."""
    text = "".join(text for name, text, _ in BLOCKS if name == step)
    assert 0 < text.replace("\\\n", "").count("\n") <= limit
