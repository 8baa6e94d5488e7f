"""The nodes of a round, and the faults of their processes, disks and clocks."""
import contextlib
import errno
import shutil
import signal
import sqlite3

from cast import DNS_PORT, LEASE, NODES, TOMBSTONES_MAX, ZONES, ip_of, within, zone_of
from harness import NODE_PORT, Node, command, faked_time
from network import Network


def addresses(zone: str) -> list[str]:
    return [f"{ip_of(node)}:{NODE_PORT}" for node in within(zone, NODES)]


class Member(Node):
    def __init__(self, name: str, network: Network, program: str,
                 has_own_clock: bool = False) -> None:
        """The node runs from the first call of `set`."""
        self.name, programs = name, network.at(name, name)
        self.disk = programs.new_folder()
        command("mount", "-t", "tmpfs", "-o", "size=16m", "chaos", str(self.disk))
        self.store = self.disk / "store"
        self.outdated = self.store / "registry.outdated.db"
        self.clock = programs.folder / f"{name}.clock" if has_own_clock else None
        self.set_clock(ahead=False)
        self.is_killed, self.has_lost_store = True, False
        zone, ip = zone_of(name), ip_of(name)
        # One node of each zone has the other engine.
        engine = ', engine = "direct"' if name.endswith("2") else ""
        settings = "\n".join([
            *(f"{'nodes' if each == zone else f'zones.{each}'} = {addresses(each)}"
              for each in ZONES),
            f"httpServer = {{ loops = 1{engine} }}",
            'cluster.name = "chaos"',
            # A node evicts nothing in its first lease.
            f"registry.lease_seconds = {LEASE}",
            f"registry.tombstones_max = {TOMBSTONES_MAX}",
            f'dns = {{ listen = "{ip}:{DNS_PORT}", udp_bytes_max = 4096 }}',
            *(f"{protocol}.enabled = true" for protocol in ("consul", "envoy", "eureka"))])
        clock = faked_time(
            FAKETIME_TIMESTAMP_FILE=self.clock, FAKETIME_CACHE_DURATION=1) if self.clock else []
        super().__init__(
            programs, settings, "--listen", f"0.0.0.0:{NODE_PORT}", "--advertise",
            f"{ip}:{NODE_PORT}", "--zone", zone, "--host", name, "--store", self.store,
            address=f"{ip}:{NODE_PORT}", program=program, before=clock)

    def start_in_other_cluster(self) -> None:
        """The node runs alone, and leaves a store as a machine image would have it."""
        lines = [line for line in self.file.read_text().splitlines()
                 if not line.startswith(("nodes", "zones"))]
        settings = "\n".join(lines).replace('"chaos"', '"staging"')
        self.launch("--config", self.programs.save("staging.toml", settings))
        self.is_killed = False

    def stop(self, number: int = signal.SIGTERM) -> int:
        self.is_killed = True
        return super().stop(number)

    def set_clock(self, ahead: bool) -> None:
        if self.clock:
            draft = self.clock.with_suffix(".draft")
            draft.write_text("+1h\n" if ahead else "+0\n")
            draft.replace(self.clock)

    def require_alive(self) -> None:
        if not self.is_killed and self.process.poll() is not None:
            raise RuntimeError(f"{self.name} has ended by itself, with {self.process.returncode}")

    def set(self, killed: bool, paused: bool, full: bool) -> None:
        self.require_alive()
        self.set_disk(full)
        if killed and not self.is_killed:
            self.kill()
        elif self.is_killed and not killed:
            self.launch()
        self.is_killed = killed
        self.process.send_signal(signal.SIGSTOP if paused else signal.SIGCONT)

    def lose_store(self) -> None:
        if not self.has_lost_store:
            self.delete_store()
        self.has_lost_store = True

    def delete_store(self) -> None:
        # A running node may already be making its new files.
        shutil.rmtree(self.store, ignore_errors=True)

    def age_store(self, hours: float) -> None:
        """Dates back the last write of a node that does not run."""
        with contextlib.closing(sqlite3.connect(self.store / "registry.db")) as file, file:
            for table in ("last_write", "label"):
                file.execute(f"UPDATE {table} SET time = time - {int(hours * 3600) * 10**9}")
        (self.store / "last-write").unlink(missing_ok=True)

    def set_disk(self, full: bool) -> None:
        ballast = self.disk / "ballast"
        if not full:
            ballast.unlink(missing_ok=True)
            return
        with ballast.open("ab", buffering=0) as file:
            try:
                while True:
                    file.write(bytes(1 << 20))
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise


def kill_at_once(nodes: list[Member]) -> None:
    for node in nodes:
        node.process.kill()
    for node in nodes:
        node.stop()
