"""The hosts of a round, and the faults of their links. The readers are in the router."""
from pathlib import Path

from cast import HOSTS, NODES, ZONES, ip_of, within, zone_of
from harness import Router, ip
from harness.slow_link import Quality, SlowLink, open_device


class Network(Router):
    def __init__(self, folder: Path) -> None:
        super().__init__({host: ip_of(host) for host in HOSTS}, folder)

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
            ip("\n".join([
                f"link set from-{zone} up",
                *(f"rule add iif {node} table {table}" for node in within(zone, NODES)),
                *(f"route add {ip_of(node)}/32 dev from-{zone} table {table}"
                  for node in NODES if zone_of(node) != zone)]))
        self.link = SlowLink([(device, device) for device in devices], quality)

    def lose_packets(self, node: str | None) -> None:
        """Drops three of eight packets from the node to its peers."""
        peers = ", ".join(map(ip_of, NODES))
        self.filter("losses", f"""
            ip saddr {ip_of(node)} ip daddr {{ {peers} }} iifname {node} ip id & 7 > 4 drop
            """ if node else "")
