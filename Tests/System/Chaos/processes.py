"""The nodes, and the other processes of a round."""
import contextlib
import errno
import json
import shutil
import signal
import sqlite3
import subprocess
from pathlib import Path

from cast import (
    DNS_PORT, ENV, LEASE, NODE_PORT, NODES, TOMBSTONES_MAX, ZONES, ip_of, within, zone_of)
from network import Network, command


def addresses(zone: str) -> list[str]:
    return [f"{ip_of(node)}:{NODE_PORT}" for node in within(zone, NODES)]


class Launcher:
    """Starts the program under test. Only the main thread may: a process ends with its thread."""

    def __init__(self, program: str, network: Network, folder: Path) -> None:
        self.program, self.network, self.folder = program, network, folder
        self.started: list[subprocess.Popen[bytes]] = []

    def start(self, host: str, name: str, *words: str,
              program: str = "") -> subprocess.Popen[bytes]:
        with self.network.on(host), (self.folder / f"{name}.log").open("ab") as log:
            self.started.append(subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", program or self.program, *words],
                stdin=subprocess.PIPE, stdout=log, stderr=log, start_new_session=True))
        return self.started[-1]

    def close(self) -> None:
        for process in self.started:
            process.kill()
        for process in self.started:
            process.communicate()


class Node:
    def __init__(self, name: str, launcher: Launcher, program: str,
                 has_own_clock: bool = False) -> None:
        """The node runs from the first call of `set`."""
        self.name, self.launcher, self.program = name, launcher, program
        self.disk = launcher.folder / name
        self.disk.mkdir()
        command("mount", "-t", "tmpfs", "-o", "size=16m", "chaos", str(self.disk))
        self.store = self.disk / "store"
        self.outdated = self.store / "registry.outdated.db"
        self.settings = launcher.folder / f"{name}.toml"
        zone, ip = zone_of(name), ip_of(name)
        others = [f"zones.{each} = {json.dumps(addresses(each))}" for each in ZONES if each != zone]
        # One node of each zone has the other engine.
        engine = ', engine = "direct"' if name.endswith("2") else ""
        self.settings.write_text("\n".join([
            f"nodes = {json.dumps(addresses(zone))}",
            *others,
            f'env = {{ zone = "{zone}", host = "{name}", DeployEnv = "{ENV}" }}',
            f'httpServer = {{ addr = "0.0.0.0:{NODE_PORT}", loops = 1{engine} }}',
            f'cluster.advertise = "{ip}:{NODE_PORT}"',
            'cluster.name = "chaos"',
            f'store.folder = "{self.store}"',
            # A node evicts nothing in its first lease.
            f"registry.lease_seconds = {LEASE}",
            f"registry.tombstones_max = {TOMBSTONES_MAX}",
            f'dns = {{ listen = "{ip}:{DNS_PORT}", udp_bytes_max = 4096 }}',
            *(f"{protocol}.enabled = true" for protocol in ("consul", "envoy", "eureka"))]))
        self.clock = launcher.folder / f"{name}.clock" if has_own_clock else None
        self.set_clock(ahead=False)
        self.process: subprocess.Popen[bytes]
        self.is_killed = True
        self.has_lost_store = False

    def start_in_other_cluster(self) -> None:
        """The node runs alone, and leaves a store as a machine image would have it."""
        settings = self.settings.with_suffix(".staging.toml")
        lines = [line for line in self.settings.read_text().splitlines()
                 if not line.startswith(("nodes", "zones"))]
        settings.write_text("\n".join(lines).replace('"chaos"', '"staging"'))
        self.process, self.is_killed = self.launch(settings), False

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()
        self.is_killed = True

    def launch(self, settings: Path) -> subprocess.Popen[bytes]:
        words = [self.program, "serve", "--config", str(settings)]
        if self.clock:
            # libfaketime changes the environment of its first process, where Swift would then miss
            # its arguments. So that process is a second `env`.
            library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
            words = ["env", f"LD_PRELOAD={library}", f"FAKETIME_TIMESTAMP_FILE={self.clock}",
                     "FAKETIME_CACHE_DURATION=1", "FAKETIME_DONT_FAKE_MONOTONIC=1", "env", *words]
        return self.launcher.start(self.name, self.name, *words[1:], program=words[0])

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
            self.process.kill()
            self.process.wait()
        elif self.is_killed and not killed:
            self.process = self.launch(self.settings)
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


def kill_at_once(nodes: list[Node]) -> None:
    for node in nodes:
        node.process.kill()
    for node in nodes:
        node.stop()
