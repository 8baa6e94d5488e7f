"""The Debian package on three containers that run systemd. Tests/System/package.sh runs this file.

SYSTEMD_ROOT is a Debian with the package's libraries, and PACKAGE is the package.
"""
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

from production import ADDRESSES, follow, renew_certificate
from support import Host, Programs, eventually

BASE, PACKAGE = Path(os.environ["SYSTEMD_ROOT"]), Path(os.environ["PACKAGE"])
CONFIGURATION = "/etc/discovery/discovery.toml"
# The reader is an ordinary user, who has sudo and SSH without a password on all machines.
ACCOUNT = """
useradd --create-home --shell /bin/bash ann
echo 'ann ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ann
su ann -c 'ssh-keygen -q -N "" -f ~/.ssh/id_rsa && cp ~/.ssh/id_rsa.pub ~/.ssh/authorized_keys'
printf 'StrictHostKeyChecking no\nLogLevel error\n' >>/etc/ssh/ssh_config
"""


def children(pid):
    return Path(f"/proc/{pid}/task/{pid}/children").read_text().split()


class Machine:
    def __init__(self, programs, folder, name, cgroup):
        self.name, self.address, self.exports = name, ADDRESSES[name], ""
        self.root = folder / name
        subprocess.run(["cp", "-a", BASE, self.root], check=True)
        shutil.copy(PACKAGE, self.root / "home/ann")
        (self.root / "etc/hostname").write_text(name)
        (self.root / "etc/hosts").write_text(f"127.0.0.1 localhost\n{self.address} {name}\n")
        network = f"/proc/{Host(programs, folder).holder.pid}/ns/net"
        (cgroup / name).mkdir()
        # Each systemd gets a cgroup of its own as its root, whichever versions the machine mounts.
        self.container = programs.start("sh", "-ec", f"""
            echo $$ >{cgroup / name}/cgroup.procs
            exec nsenter --net={network} unshare --cgroup --pid --mount-proc --kill-child sh -ec '
                ip address add {self.address}/24 dev eth0
                mount -t cgroup2 cgroup2 /sys/fs/cgroup
                mount -t tmpfs run /run
                exec systemd-nspawn --quiet --boot --register=no --keep-unit --link-journal=no \
                    --console=passive --resolv-conf=off --directory {self.root}'
            """)
        eventually(lambda: self.type("systemctl is-active ssh")[0] == 0, seconds=120)
        self.run(f"sudo apt install -y ./{PACKAGE.name}")
        assert self.is_running

    def type(self, commands):
        """The exit status and the output. Variables stay exported for later commands."""
        init = [each for nspawn in children(self.container.pid) for each in children(nspawn)]
        if not init:
            return 1, "the container has not started"
        script = self.exports + commands
        self.exports += "".join(re.findall(r"(?m)^export .*\n", commands))
        result = subprocess.run(
            ["nsenter", "--target", init[-1], "--all", "--root", "--wd", "/usr/sbin/runuser",
             "--login", "ann", "--command", f"bash -ec {shlex.quote(script)}"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=60)
        return result.returncode, result.stdout

    def run(self, commands):
        status, printed = self.type(commands)
        assert status == 0, f"{commands}\nprints:\n{printed}"
        return printed

    def configure(self, text):
        (self.root / CONFIGURATION[1:]).write_text(text)

    def restart(self):
        self.run("sudo systemctl restart discovery")

    @property
    def is_running(self):
        return self.type("systemctl is-active discovery")[0] == 0

    @property
    def journal(self):
        return self.run("sudo journalctl -u discovery")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Three machines at the end of the guide."""
    subprocess.run(["chroot", BASE, "sh", "-ec", ACCOUNT], check=True)
    mount = subprocess.check_output(["findmnt", "-nft", "cgroup2", "-o", "TARGET"], text=True)
    own = re.search(r"(?m)^0::/(.*)", Path("/proc/self/cgroup").read_text())[1]
    cgroup = Path(mount.strip(), own, f"discovery-test-{os.getpid()}")
    cgroup.mkdir()
    programs, folder, machines = Programs(), tmp_path_factory.mktemp("machines"), []
    try:
        for name in ADDRESSES:
            machines.append(Machine(programs, folder, name, cgroup))
        follow(machines)
        yield machines
    finally:
        programs.close()
        eventually(lambda: "populated 0" in (cgroup / "cgroup.events").read_text())
        subprocess.run(["find", cgroup, "-depth", "-type", "d", "-delete"])
        shutil.rmtree(folder)


def settle(cluster):
    eventually(lambda: cluster[0].type("discovery status --count 3")[0] == 0, seconds=90)


def test_every_node_starts_again_with_a_renewed_key(cluster):
    renew_certificate(cluster)
    settle(cluster)
    for machine in cluster:
        machine.restart()
        settle(cluster)


def test_a_key_that_only_root_may_read_is_named_as_the_cause(cluster):
    cluster[1].run("sudo chmod 600 /etc/discovery/node.key")
    eventually(lambda: "lacks the permission" in cluster[0].type("discovery status")[1])
    assert "only root may read" in cluster[1].run(f"sudo discovery check-config {CONFIGURATION}")
    cluster[1].run("sudo chmod 640 /etc/discovery/node.key")
    settle(cluster)


def test_a_reload_fails_for_a_mistake_and_the_node_goes_on(cluster):
    machine = cluster[1]
    text = (machine.root / CONFIGURATION[1:]).read_text()
    machine.configure(text + "lease_second = 30\n")
    assert machine.type("sudo systemctl reload discovery")[0] != 0
    assert machine.is_running and "lease_second" in machine.journal
    machine.configure(text)
    machine.run("sudo systemctl reload discovery")
    settle(cluster)


def test_an_audit_file_outside_the_sandbox_is_a_problem(cluster):
    machine = cluster[1]
    text = (machine.root / CONFIGURATION[1:]).read_text()
    machine.configure(text.replace("/var/lib/discovery/audit.log", "/var/log/audit.log"))
    assert "only root may write" in machine.run(f"sudo discovery check-config {CONFIGURATION}")
    machine.restart()
    eventually(lambda: "cannot write audit.file" in cluster[0].type("discovery status")[1], 30)
    machine.configure(text)
    machine.restart()
    settle(cluster)


@pytest.mark.parametrize("name", ["SEGV", "ABRT"])
def test_a_crash_or_the_watchdog_leaves_a_backtrace(cluster, name):
    machine = cluster[2]
    before = len(machine.journal)
    machine.run(f"sudo systemctl kill --kill-whom main --signal {name} discovery")
    eventually(lambda: "Started" in machine.journal[before:], seconds=40)
    offsets = re.findall(r"discovery\(\+(0x\w+)\)", machine.journal[before:])
    program = machine.root / "usr/bin/discovery"
    assert b"EventLoop" in subprocess.check_output(["addr2line", "-fe", program, *offsets])
    settle(cluster)


def test_forward_is_off_until_it_is_enabled_and_keeps_its_lists(cluster):
    machine, nodes = cluster[1], "curl -si 127.0.0.1:7170/discovery/nodes"
    assert machine.type("systemctl is-enabled discovery-forward")[1] == "disabled\n"
    machine.run(f"""
        sudo cp /etc/discovery/environment /etc/discovery/forward
        printf '%s\\n' NODES=https://{machine.address}:7443 DISCOVERY_CA=/etc/discovery/ca.crt \\
            LISTEN=127.0.0.1:7170 | sudo tee -a /etc/discovery/forward""")
    machine.run("sudo systemctl enable --now discovery-forward")
    eventually(lambda: '"zone":"sh001"' in machine.type(nodes)[1])
    machine.run("sudo systemctl stop discovery && sudo systemctl restart discovery-forward")
    eventually(lambda: "Age:" in machine.type(nodes)[1])
    assert '"zone":"sh001"' in machine.run(nodes)
    machine.restart()
    settle(cluster)


def test_a_purge_names_what_it_keeps(cluster):
    machine = cluster[2]
    assert int(machine.run("dpkg-query -Wf '${Installed-Size}' discovery")) > 1000
    text = (machine.root / CONFIGURATION[1:]).read_text()
    machine.run("sudo apt remove -y discovery")
    assert "changed on disk" not in machine.type("systemctl status discovery")[1]
    printed = machine.run("sudo apt purge -y discovery")
    assert "/var/lib/private/discovery is kept" in printed and "/etc/discovery is kept" in printed
    machine.run(f"sudo apt install -y ./{PACKAGE.name}")
    machine.configure(text)
    machine.restart()
    settle(cluster)
