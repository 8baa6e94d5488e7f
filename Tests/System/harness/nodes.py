"""Nodes and other servers. Each is a process that keeps its address, and the client of it."""
import os
import signal
import subprocess
from collections.abc import Sequence
from typing import Any, Self

from .client import ENV, ZONE, Client
from .programs import DISCOVERY, Process, Programs, attempt, free_address, run
from .waiting import eventually


class Server(Client):
    """The process runs from the call of `start` or `launch`. `options` go to `Programs.start`."""

    def __init__(self, programs: Programs, address: str, *words: object, **options: Any) -> None:
        super().__init__(address)
        self.programs, self.words, self.options = programs, words, options
        self.process: Process

    def launch(self, *flags: object) -> Self:
        self.process = self.programs.start(*self.words, *flags, **self.options)
        return self

    def is_ready(self) -> object:
        return self.get("/discovery/nodes")

    def wait(self) -> Self:
        eventually(self.is_ready, 90)
        return self

    def start(self) -> Self:
        return self.launch().wait()

    def stop(self, number: int = signal.SIGTERM) -> int:
        self.process.send_signal(number)
        return self.process.wait(30)

    def kill(self) -> None:
        self.stop(signal.SIGKILL)


class Node(Server):
    """`discovery serve` in ZONE and ENV, without an admin port. `flags` override each of these.

    `before` has the words of a program that starts the node, such as `env` or `strace`.
    """

    def __init__(self, programs: Programs, settings: str = "", *flags: object, address: str = "",
                 program: str = DISCOVERY, before: Sequence[object] = (), **options: Any) -> None:
        address = address or programs.node_address()
        self.file = programs.save("node.toml", settings)
        super().__init__(
            programs, address, *before, program, "serve", "--config", self.file, "--listen",
            address, "--admin", "", "--zone", ZONE, "--env", ENV, *flags, **options)

    def attempt(self, *words: object, **variables: str) -> subprocess.CompletedProcess[str]:
        """Runs a command against this node."""
        return attempt(DISCOVERY, *words, "--server", self, env=os.environ | variables)

    def run(self, *words: object, code: int = 0, **variables: str) -> str:
        """As `attempt`, but another exit code raises Refused."""
        return run(DISCOVERY, *words, "--server", self, code=code, env=os.environ | variables)


class Forward(Server):
    def __init__(self, programs: Programs, servers: object, *flags: object, address: str = "",
                 program: str = DISCOVERY, before: Sequence[object] = (), **options: Any) -> None:
        address = address or free_address()
        super().__init__(
            programs, address, *before, program, "forward", "--server", servers, "--listen",
            address, *flags, **options)


def are_one_cluster(nodes: Sequence[Client]) -> bool:
    return all(len(node.instances("infra.discovery")) == len(nodes) for node in nodes)


def enforcing(acl: object) -> str:
    """The settings of a node that enforces this ACL file."""
    return f'''
        cluster.token = "the-token-of-the-nodes"
        auth = {{ mode = "enforce", file = "{acl}" }}\n'''
