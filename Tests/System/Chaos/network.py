"""Hosts as network namespaces around a router, which is where the harness and its readers are.

No namespace has a name, so each ends with its last process. The router has no way out.
"""
import contextlib
import ctypes
import os
import subprocess
from collections.abc import Iterable, Iterator
from pathlib import Path

from cast import HOSTS, NODES, SUBNET, ZONES, ip_of, within, zone_of
from history import Link
from slow_link import Quality, SlowLink, open_device

NEW_MOUNTS = 0x00020000
NEW_NETWORK = 0x40000000
ROUTER = f"{SUBNET}.1"
# Servers listen below the ports that callers are given.
FIRST_CALLER_PORT = 32768
LIBC = ctypes.CDLL(None, use_errno=True)


def command(*words: str, script: str = "") -> None:
    result = subprocess.run(words, input=script, text=True, capture_output=True, timeout=60)
    if result.returncode != 0:
        raise RuntimeError(f"{' '.join(words)}: {result.stderr.strip()}")


def checked(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def new_namespace(flags: int) -> int:
    checked(LIBC.unshare(flags))
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


class Network:
    """Moves the calling thread into the router, and gives it mounts of its own."""

    def __init__(self) -> None:
        self.router = new_namespace(NEW_NETWORK | NEW_MOUNTS)
        Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        command("ip", "-batch", "-", script=f"link set lo up\naddress add {ROUTER}/32 dev lo\n")
        self.hosts = {host: self.add(host) for host in HOSTS}

    def add(self, host: str) -> int:
        namespace = new_namespace(NEW_NETWORK)
        command("ip", "-batch", "-", script=f"""
            link set lo up
            link add eth0 up type veth peer name {host} netns /proc/{os.getpid()}/fd/{self.router}
            address add {ip_of(host)}/32 dev eth0
            route add {SUBNET}.0/24 via {ROUTER} dev eth0 onlink
            """)
        checked(LIBC.setns(self.router, NEW_NETWORK))
        command("ip", "-batch", "-", script=f"""
            link set dev {host} up
            route add {ip_of(host)}/32 dev {host}
            """)
        return namespace

    @contextlib.contextmanager
    def on(self, host: str) -> Iterator[None]:
        """Sockets and processes that this thread makes meanwhile belong to the host."""
        checked(LIBC.setns(self.hosts[host], NEW_NETWORK))
        try:
            yield
        finally:
            checked(LIBC.setns(self.router, NEW_NETWORK))

    def drop_abandoned_requests(self, host: str) -> None:
        """Else TCP would deliver a request after the partition, long after its client gave up."""
        with self.on(host):
            Path("/proc/sys/net/ipv4/tcp_orphan_retries").write_text("1")

    def slow_down(self, quality: Quality) -> None:
        """Routes the packets between the nodes of different zones over a slow link."""
        devices = [open_device(f"from-{zone}") for zone in ZONES]
        for setting in Path("/proc/sys/net/ipv4/conf").glob("*/rp_filter"):
            setting.write_text("0")
        for table, zone in enumerate(ZONES, start=1):
            command("ip", "-batch", "-", script="\n".join([
                f"link set from-{zone} up",
                *(f"rule add iif {node} table {table}" for node in within(zone, NODES)),
                *(f"route add {ip_of(node)}/32 dev from-{zone} table {table}"
                  for node in NODES if zone_of(node) != zone), ""]))
        self.link = SlowLink([(device, device) for device in devices], quality)

    def lose_packets(self, node: str | None) -> None:
        """Drops three of eight packets from the node to its peers."""
        peers = ", ".join(map(ip_of, NODES))
        self.filter("losses", f"""
            ip saddr {ip_of(node)} ip daddr {{ {peers} }} iifname {node} ip id & 7 > 4 drop
            """ if node else "")

    def cut(self, links: Iterable[Link]) -> None:
        """Drops the packets of these calls and of their replies, and of no others."""
        pairs = ", ".join(f"{ip_of(caller)} . {ip_of(called)}" for caller, called in links)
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
