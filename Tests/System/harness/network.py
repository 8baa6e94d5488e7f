"""Network namespaces without a way out. None has a name, so each ends with its last process."""
import contextlib
import ctypes
import itertools
import os
import subprocess
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

from .programs import Process, Programs

NEW_MOUNTS = 0x00020000
NEW_NETWORK = 0x40000000
NODE_PORT = 7171
# The test's own address on the bridge.
GATEWAY = "10.77.0.1"
# The network of the hosts around a router.
SUBNET = "10.78.0"
ROUTER = f"{SUBNET}.1"
# Servers listen below the ports that callers are given.
FIRST_CALLER_PORT = 32768
LIBC = ctypes.CDLL(None, use_errno=True)


def command(*words: str, script: str = "") -> None:
    result = subprocess.run(words, input=script, text=True, capture_output=True, timeout=60)
    if result.returncode != 0:
        raise RuntimeError(f"{' '.join(words)}: {result.stderr.strip()}")


def ip(script: str) -> None:
    command("ip", "-batch", "-", script=f"{script}\n")


def checked(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def own_namespace() -> int:
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


def new_namespace(flags: int = NEW_NETWORK) -> int:
    """Moves the calling thread into a network with only a loopback."""
    checked(LIBC.unshare(flags))
    ip("link set lo up")
    return own_namespace()


def enter(namespace: int) -> None:
    """Sockets, threads and processes that this thread makes from now on belong to the network."""
    checked(LIBC.setns(namespace, NEW_NETWORK))


@contextlib.contextmanager
def inside(namespace: int) -> Iterator[None]:
    before = own_namespace()
    try:
        enter(namespace)
        yield
    finally:
        enter(before)
        os.close(before)


def new_bridge() -> None:
    """Moves the calling thread into a network for `Host`s."""
    new_namespace()
    # Without an address of its own, a bridge takes a new one when a host leaves.
    ip(f"""link add bridge0 address 02:00:00:00:00:01 up type bridge
        address add {GATEWAY}/24 dev bridge0""")


class Host(Programs):
    """A machine on the bridge, with an address that no host has had before.

    `etc` has the texts of files in /etc, by their names. Its programs inherit no variables."""

    numbers = itertools.count(2)

    def __init__(self, programs: Programs, etc: Mapping[str, str] | None = None) -> None:
        super().__init__(programs.folder, programs)
        number, script = next(self.numbers), "echo && exec sleep infinity"
        self.address = f"10.77.0.{number}"
        resolver = f"nameserver {GATEWAY}\noptions timeout:10 attempts:1\n"
        for name, text in {"resolv.conf": resolver, **(etc or {})}.items():
            script = f"mount --bind {self.save(name, text)} /etc/{name} && {script}"
        self.holder = programs.start(
            "unshare", "--net", "--mount", "sh", "-ec", script, stdout=subprocess.PIPE)
        assert self.holder.stdout and self.holder.stdout.readline()
        # The words before a command that run it on this machine.
        self.entry = ["/usr/bin/nsenter", "-t", str(self.holder.pid), "-n", "-m"]
        ip(f"link add host{number} master bridge0 up type veth peer name eth0 "
           f"netns {self.holder.pid}")
        self.ip(f"link set lo up\nlink set eth0 up\naddress add {self.address}/24 dev eth0")

    def ip(self, script: str) -> None:
        command(*self.entry, "ip", "-batch", "-", script=f"{script}\n")

    def node_address(self) -> str:
        return f"{self.address}:{NODE_PORT}"

    def start(self, *words: object, env: Mapping[str, Any] | None = None,
              **options: Any) -> Process:
        return super().start(*self.entry, *words, env=env or {}, **options)

    def remove(self) -> None:
        self.holder.kill()


class Resident(Programs):
    """Programs in one network, with one log. Each also ends with the thread that has started it."""

    def __init__(self, programs: Programs, namespace: int, log: Path) -> None:
        super().__init__(programs.folder, programs)
        self.namespace, self.log = namespace, log

    def start(self, *words: object, env: Mapping[str, Any] | None = None,
              **options: Any) -> Process:
        with inside(self.namespace), self.log.open("ab") as log:
            return super().start(
                "setpriv", "--pdeathsig", "KILL", *words, env=env, stdin=subprocess.PIPE,
                stdout=log, stderr=log, start_new_session=True, **options)


class Router:
    """Hosts with these addresses in SUBNET, whose packets all pass the router.

    The calling thread moves into the router, and gets mounts of its own.
    """

    def __init__(self, addresses: Mapping[str, str], folder: Path) -> None:
        self.addresses, self.programs = addresses, Programs(folder)
        self.router = new_namespace(NEW_NETWORK | NEW_MOUNTS)
        Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        ip(f"address add {ROUTER}/32 dev lo")
        self.hosts = {host: self.add(host, address) for host, address in addresses.items()}

    def add(self, host: str, address: str) -> int:
        namespace = new_namespace()
        ip(f"""
            link add eth0 up type veth peer name {host} netns /proc/{os.getpid()}/fd/{self.router}
            address add {address}/32 dev eth0
            route add {SUBNET}.0/24 via {ROUTER} dev eth0 onlink""")
        enter(self.router)
        ip(f"link set dev {host} up\nroute add {address}/32 dev {host}")
        return namespace

    def on(self, host: str) -> contextlib.AbstractContextManager[None]:
        """Sockets that this thread makes meanwhile belong to the host."""
        return inside(self.hosts[host])

    def at(self, host: str, name: str) -> Resident:
        """The programs of a host whose log has this name."""
        return Resident(self.programs, self.hosts[host], self.programs.folder / f"{name}.log")

    def cut(self, links: Iterable[tuple[str, str]]) -> None:
        """Drops the packets of these calls and of their replies, and of no others."""
        pairs = ", ".join(" . ".join(self.addresses[host] for host in link) for link in links)
        rules = f"""
            ip saddr . ip daddr {{ {pairs} }} tcp dport < {FIRST_CALLER_PORT} drop
            ip daddr . ip saddr {{ {pairs} }} tcp sport < {FIRST_CALLER_PORT} drop"""
        self.filter("cuts", rules if pairs else "")

    def filter(self, table: str, rules: str) -> None:
        command("nft", "-f", "-", script=f"""
            table ip {table}
            delete table ip {table}
            table ip {table} {{
                chain faults {{
                    type filter hook forward priority 0
                    {rules}
                }}
            }}
            """)
