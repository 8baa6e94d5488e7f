"""The Debian package on containers that run systemd. Tests/System/package.sh runs this file.

SYSTEMD_ROOT is a Debian with the package's libraries, and PACKAGE is the package.
"""
import contextlib
import os
import re
import shlex
import shutil
import socket
import subprocess
from pathlib import Path

import pytest

import production
from harness import GATEWAY, Host, Node, Programs, Refused, children, eventually, free_port

BASE, PACKAGE = Path(os.environ["SYSTEMD_ROOT"]), Path(os.environ["PACKAGE"])
CONFIGURATION = "/etc/discovery/discovery.toml"
# The reader is an ordinary user, who has sudo and SSH without a password on all machines.
ACCOUNT = """
useradd --create-home --shell /bin/bash ann
echo 'ann ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ann
su ann -c 'ssh-keygen -q -N "" -f ~/.ssh/id_rsa && cp ~/.ssh/id_rsa.pub ~/.ssh/authorized_keys'
printf 'StrictHostKeyChecking no\nLogLevel error\n' >>/etc/ssh/ssh_config
"""
# The address that a network manager gives to a machine with `forward`.
MANAGED = "10.77.0.200"
# The file that configures each network manager, and its text.
NETWORKS = {
    "networking": (
        "/etc/network/interfaces", f"auto eth0\niface eth0 inet static\naddress {MANAGED}/24\n"),
    "systemd-networkd": (
        "/etc/systemd/network/eth0.network",
        f"[Match]\nName=eth0\n[Network]\nAddress={MANAGED}/24\n"),
    "NetworkManager": (
        "/etc/NetworkManager/system-connections/eth0.nmconnection",
        "[connection]\nid=eth0\ntype=ethernet\ninterface-name=eth0\n"
        f"[ipv4]\nmethod=manual\naddress1={MANAGED}/24\n"),
}
# A provider without any ordering, which tries each write once, and takes 3 s to stop.
SHOP = """
[Service]
Environment=API=127.0.0.1:7171/discovery "SHOP=appid=shop&hostname=shop-1&env=dev&zone=sh001"
ExecStartPre=curl -fsS ${API}/register -d ${SHOP} -d status=1 -d addrs=http://ADDRESS
ExecStart=sh -c 'while sleep 0.5; do curl -s ${API}/renew -d "${SHOP}" >/dev/null; done'
ExecStop=sleep 3
ExecStop=curl -fsS ${API}/cancel -d ${SHOP}
[Install]
WantedBy=multi-user.target
"""
# Like firewalld, an ordinary service that starts before the network and stops after it.
FIREWALL = """
[Unit]
Wants=network-pre.target
Before=network-pre.target
[Service]
RemainAfterExit=yes
ExecStart=true
[Install]
WantedBy=multi-user.target
"""


def remove_cgroup(cgroup):
    eventually(lambda: "populated 0" in (cgroup / "cgroup.events").read_text())
    subprocess.run(["find", cgroup, "-depth", "-type", "d", "-delete"])


class Machine(production.Shell):
    def __init__(self, programs, folder, name, address, cgroup):
        self.name, self.address = name, address
        self.programs, self.root, self.cgroup = programs, folder / name, cgroup / name
        subprocess.run(["cp", "-a", BASE, self.root], check=True)
        shutil.copy(PACKAGE, self.root / "home/ann")
        (self.root / "etc/hostname").write_text(name)
        (self.root / "etc/hosts").write_text(f"127.0.0.1 localhost\n{self.address} {name}\n")
        self.network = f"--net=/proc/{Host(programs).holder.pid}/ns/net"
        self.ip(f"address add {self.address}/{24 if address == MANAGED else 14} dev eth0")
        self.boot()
        self.run(f"sudo apt install -y ./{PACKAGE.name}")
        assert self.is_running

    def ip(self, words):
        subprocess.run(["nsenter", self.network, "ip", *words.split()], check=True)

    def boot(self):
        self.cgroup.mkdir()
        # Each systemd gets a cgroup of its own as its root, whichever versions the machine mounts.
        self.container = self.programs.start("sh", "-ec", f"""
            echo $$ >{self.cgroup}/cgroup.procs
            exec nsenter {self.network} unshare --cgroup --pid --mount-proc --kill-child sh -ec '
                mount -t cgroup2 cgroup2 /sys/fs/cgroup
                mount -t tmpfs run /run
                exec systemd-nspawn --quiet --boot --register=no --keep-unit --link-journal=no \
                    --console=passive --resolv-conf=off --capability=CAP_NET_ADMIN \
                    --directory {self.root}'
            """)
        eventually(lambda: self.type("systemctl is-active ssh")[0] == 0, seconds=120)

    def shut_down(self):
        # The shutdown may end the command before it returns.
        self.type("sudo systemctl poweroff")
        self.container.wait(timeout=30)
        remove_cgroup(self.cgroup)

    def words(self, script):
        init = [each for nspawn in children(self.container.pid) for each in children(nspawn)]
        if not init:
            raise Refused("the container has not started")
        return ["nsenter", "--target", str(init[-1]), "--all", "--root", "--wd",
                "/usr/sbin/runuser", "--login", "ann", "--command",
                f"bash -ec {shlex.quote(script)}"]

    def write(self, path, text, mode=0o644):
        (self.root / path[1:]).write_text(text)
        (self.root / path[1:]).chmod(mode)

    def show(self, unit, name):
        return self.run(f"systemctl show --value --property {name} {unit}").strip()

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


@pytest.fixture(scope="module", autouse=True)
def account():
    subprocess.run(["chroot", BASE, "sh", "-ec", ACCOUNT], check=True)


@contextlib.contextmanager
def machines(folder, addresses):
    mount = subprocess.check_output(["findmnt", "-nft", "cgroup2", "-o", "TARGET"], text=True)
    own = re.search(r"(?m)^0::/(.*)", Path("/proc/self/cgroup").read_text())[1]
    cgroup = Path(mount.strip(), own, f"discovery-test-{os.getpid()}-{folder.name}")
    cgroup.mkdir()
    programs = Programs(folder)
    try:
        yield [Machine(programs, folder, *each, cgroup) for each in addresses.items()]
    finally:
        programs.close()
        remove_cgroup(cgroup)
        shutil.rmtree(folder)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """The guide's six machines. The first is the workstation too."""
    addresses = {f"discovery-{n}": each for n, each in enumerate(production.ADDRESSES, 1)}
    with machines(tmp_path_factory.mktemp("machines"), addresses) as six:
        production.follow(six[0], "create")
        yield six


@pytest.fixture
def client(tmp_path_factory):
    """A machine without a node, on which `forward` is enabled but has not started yet."""
    with machines(tmp_path_factory.mktemp("client"), {"client": MANAGED}) as (machine,):
        machine.run("sudo systemctl disable --now discovery")
        machine.run("sudo systemctl enable discovery-forward")
        yield machine
        # pytest shows the output only after a failure.
        print(subprocess.getoutput(
            f"journalctl --root {machine.root} --unit 'discovery-forward*' --unit shop"))


@pytest.fixture
def node(client, programs):
    """A node outside the machine, which the machine's `forward` calls."""
    program = client.root / "usr/bin/discovery"
    node = Node(programs, address=f"{GATEWAY}:{free_port()}", program=program).start()
    client.write("/etc/discovery/forward", f"NODES={node}\n")
    return node


def settle(cluster):
    production.settle(cluster[0], len(cluster))


def test_every_node_starts_again_with_new_credentials(cluster):
    token = production.give_token(cluster[0])
    production.renew_certificates(cluster[0], cluster)
    production.rotate_token(cluster[0], cluster)
    cluster[0].run(f"DISCOVERY_TOKEN={token} discovery cancel shop.cart cart-1 --if-exists")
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
    # The first function of a loop's thread is the one that no build can inline.
    assert b"threadStarted" in subprocess.check_output(["addr2line", "-fe", program, *offsets])
    settle(cluster)


def test_forward_is_off_until_it_is_enabled_and_keeps_its_lists(cluster):
    machine, nodes = cluster[1], "curl -si 127.0.0.1:7170/discovery/nodes"
    assert machine.type("systemctl is-enabled discovery-forward")[1] == "disabled\n"
    machine.run(f"""
        scp {cluster[0].address}:cluster/client-sh001.env .
        sudo install -m 600 client-sh001.env /etc/discovery/forward
        echo LISTEN=127.0.0.1:7170 | sudo tee -a /etc/discovery/forward""")
    machine.run("sudo systemctl enable --now discovery-forward")
    eventually(lambda: '"zone":"sh001"' in machine.type(nodes)[1])
    machine.ip("link set eth0 down")
    machine.run("sudo systemctl stop discovery && sudo systemctl restart discovery-forward")
    eventually(lambda: "Age:" in machine.type(nodes)[1])
    assert '"zone":"sh001"' in machine.run(nodes)
    machine.ip("link set eth0 up")
    machine.restart()
    settle(cluster)


def test_a_purge_names_what_it_keeps(cluster):
    machine = cluster[2]
    assert int(machine.run("dpkg-query -Wf '${Installed-Size}' discovery")) > 1000
    machine.run("sudo apt remove -y discovery")
    assert "changed on disk" not in machine.type("systemctl status discovery")[1]
    printed = machine.run("sudo apt purge -y discovery")
    assert "/var/lib/private/discovery is kept" in printed and "/etc/discovery is kept" in printed
    machine.run(f"sudo apt install -y ./{PACKAGE.name}")
    cluster[0].run(f"sh cluster/deploy.sh {machine.address}")
    settle(cluster)


@pytest.mark.parametrize("network", NETWORKS)
def test_a_service_registers_at_the_boot_and_deregisters_at_the_shutdown(client, node, network):
    # The provider's port outlasts the machine, so only a deregistration can remove the instance.
    with socket.create_server((GATEWAY, 0)) as port:
        address = f"{GATEWAY}:{port.getsockname()[1]}"
        client.write("/etc/systemd/system/shop.service", SHOP.replace("ADDRESS", address))
        client.write("/etc/systemd/system/firewall.service", FIREWALL)
        client.write(*NETWORKS[network], mode=0o600 if network == "NetworkManager" else 0o644)
        client.run(f"sudo systemctl enable shop firewall {network}")
        assert "cycle" not in client.run("sudo systemd-analyze verify --man=no default.target")
        client.shut_down()
        client.ip("address flush dev eth0")

        client.boot()
        eventually(lambda: client.show("shop", "ActiveState") in ("active", "failed"))
        assert client.show("shop", "ActiveState") == "active", "the registration has failed"
        listens = client.show("discovery-forward", "ActiveEnterTimestampMonotonic")
        assert 0 < int(listens) <= int(client.show("shop", "InactiveExitTimestampMonotonic"))
        eventually(lambda: node.instances("shop"), seconds=30)

        client.shut_down()
        assert not node.instances("shop"), "the deregistration has not arrived"


@pytest.mark.parametrize("missing", ["token", "address", "settings"])
def test_forward_lets_the_boot_go_on_and_starts_when_it_can(client, node, missing):
    listen = "10.77.0.201:7171" if missing == "address" else "127.0.0.1:7171"
    cause, remedy = {
        "token": (
            "echo DISCOVERY_TOKEN_FILE=/run/token >>/etc/discovery/forward",
            "openssl rand -hex 16 >/run/token"),
        "address": (
            f"echo LISTEN={listen} >>/etc/discovery/forward",
            "ip address add 10.77.0.201/24 dev eth0"),
        "settings": ("mv /etc/discovery/forward /root", "mv /root/forward /etc/discovery"),
    }[missing]
    client.run(f"sudo sh -ec '{cause}'")
    client.shut_down()

    client.boot()
    before, after = (
        int(client.show(f"{target}.target", "ActiveEnterTimestampMonotonic"))
        for target in ("sysinit", "basic"))
    assert after - before < 2_000_000
    eventually(lambda: int(client.show("discovery-forward", "NRestarts")) > 6, seconds=30)
    assert int(client.show("multi-user.target", "ActiveEnterTimestampMonotonic")) > 0

    client.run(f"sudo sh -ec '{remedy}'")
    eventually(lambda: '"zone":"sh001"' in client.type(f"curl -s {listen}/discovery/nodes")[1])


def test_an_upgrade_starts_a_forward_that_has_given_up_and_warns_of_a_cycle(client, node):
    client.run("""
        sudo sed -i /^StartLimit/d /lib/systemd/system/discovery-forward.service
        sudo mv /etc/discovery/forward /root
        sudo systemctl daemon-reload
        sudo systemctl start --no-block discovery-forward""")
    eventually(lambda: client.show("discovery-forward", "ActiveState") == "failed", seconds=30)
    drop_in = "/etc/systemd/system/discovery-forward.service.d/order.conf"
    client.run(f"sudo mv /root/forward /etc/discovery && sudo mkdir {Path(drop_in).parent}")
    client.write(drop_in, "[Unit]\nAfter=token-agent.service\n")
    assert drop_in in client.run(f"sudo apt install -y --reinstall ./{PACKAGE.name}")
    assert client.show("discovery-forward", "ActiveState") == "active"
