"""A node and `forward` before it, for tests of an outage."""
import signal
from collections.abc import Sequence
from pathlib import Path

from .nodes import Forward, Node
from .programs import Programs, free_address
from .stand_ins import backend
from .waiting import eventually


class Site:
    """The node has a store and the app pay. The agent is `forward`."""

    def __init__(self, programs: Programs, folder: Path) -> None:
        self.programs, self.folder, self.address = programs, folder, free_address()
        self.state, self.log = folder / "state", folder / "forward.log"
        settings = "consul.enabled = true\neureka.enabled = true"
        self.node = Node(programs, settings, "--store", folder / "store").start()
        self.node.register("pay", "p1", backend("p1").url)

    def start_agent(self, *flags: object, before: Sequence[object] = (), server: str = "") -> None:
        """Waits for the log, because `forward` would remember the response to a request."""
        with self.log.open("w") as log:
            self.agent = Forward(
                self.programs, server or self.node, *flags, address=self.address, before=before,
                stderr=log).launch()
        eventually(lambda: "forwarding" in self.log.read_text(), 30)

    def down(self, stop: int = signal.SIGKILL) -> None:
        """An orderly stop in the place of a kill, so that the store has every write."""
        if stop == signal.SIGSTOP:
            self.node.process.send_signal(stop)
        else:
            self.node.stop()

    def up(self) -> None:
        if self.node.process.poll() is None:
            self.node.process.send_signal(signal.SIGCONT)
        else:
            self.node.start()
        eventually(lambda: "no node" not in self.log.read_text().rpartition("after an outage")[2])

    def add(self, name: str) -> int:
        service = {"Name": name, "Port": 80}
        return self.agent.send("PUT", "/v1/agent/service/register", service).status

    def services(self) -> set[str]:
        return set(self.node.json("GET", "/v1/agent/services"))
