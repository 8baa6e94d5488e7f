"""Processes that end together, and the commands that a test waits for."""
import itertools
import json
import os
import ssl
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

from .client import Refused

ROOT = Path(__file__).resolve().parents[3]
DISCOVERY = os.environ.get("DISCOVERY_PROGRAM", "discovery")
PORTS, NUMBERS = itertools.count(23000), itertools.count()
Process = subprocess.Popen[Any]


def free_port() -> int:
    """Each process of a run has its own network, which gives no port below 32768 unasked."""
    return next(PORTS)


def free_address() -> str:
    return f"127.0.0.1:{free_port()}"


def attempt(*words: object, **options: Any) -> subprocess.CompletedProcess[str]:
    """Runs a command, and keeps its output."""
    return subprocess.run(
        [str(word) for word in words], capture_output=True, text=True, timeout=120, **options)


def run(*words: object, code: int = 0, **options: Any) -> str:
    """The standard output of a command. Another exit code raises Refused."""
    ended = attempt(*words, **options)
    if ended.returncode != code:
        raise Refused(f"{ended.args} exits with {ended.returncode}:\n{ended.stdout}{ended.stderr}")
    return ended.stdout


def children(pid: int) -> list[int]:
    return [int(each) for each in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def new_token(file: Path, name: str, *rights: str) -> str:
    """Adds a table to the ACL file."""
    made = run(DISCOVERY, "token", "new", name, *rights, "--file", file, "--json")
    return str(json.loads(made)["token"])


def faked_time(**settings: object) -> list[str]:
    """The words before a command that give it another wall clock.

    libfaketime changes the environment of its first process, where Swift would then miss its
    arguments. So that process is a second `env`.
    """
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
    return ["env", f"LD_PRELOAD={library}", "FAKETIME_DONT_FAKE_MONOTONIC=1",
            *(f"{name}={value}" for name, value in settings.items()), "env"]


class Certificate(NamedTuple):
    chain: Path
    key: Path

    def context(self) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.chain, self.key)
        return context

    def listener(self, address: str) -> str:
        """The settings of a node that serves TLS there."""
        return f'''
            tls.listen = "{address}"
            tls.certificate = "{self.chain}"
            tls.key = "{self.key}"\n'''


def new_certificate(folder: Path, names: str = "IP:127.0.0.1", rsa: bool = False) -> Certificate:
    """The certificate is its own CA."""
    subject = f"test-{next(NUMBERS)}"
    made = Certificate(folder / f"{subject}.pem", folder / f"{subject}.key")
    kind = ["rsa:2048"] if rsa else ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
    run("openssl", "req", "-x509", "-newkey", *kind, "-noenc", "-subj", f"/CN={subject}",
        "-addext", f"subjectAltName={names}", "-out", made.chain, "-keyout", made.key)
    return made


class Programs:
    """Processes that end at `close`, with those of the parent if there is one.

    Each has a new folder for its default store, so a node starts empty unless it names a store.
    """

    def __init__(self, folder: Path, parent: "Programs | None" = None) -> None:
        self.folder = folder
        self.all: list[Process] = parent.all if parent else []

    def node_address(self) -> str:
        return free_address()

    def new_folder(self) -> Path:
        folder = self.folder / str(next(NUMBERS))
        folder.mkdir()
        return folder

    def save(self, name: str, text: str) -> Path:
        """The file is alone in its folder, because a node reads schedules beside its settings."""
        file = self.new_folder() / name
        file.write_text(text)
        return file

    def start(self, *words: object, env: Mapping[str, Any] | None = None,
              **options: Any) -> Process:
        variables = {**(os.environ if env is None else env), "STATE_DIRECTORY": self.new_folder()}
        process = subprocess.Popen([str(word) for word in words], env=variables, **options)
        self.all.append(process)
        return process

    def close(self) -> None:
        for process in reversed(self.all):
            process.kill()
        for process in reversed(self.all):
            process.wait()
            if process.stdin:
                process.stdin.close()
