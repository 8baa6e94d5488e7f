"""Reads the nodes' lists of problems, which must show each lasting fault of a node or a link."""
import contextlib
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

from cast import NODES, connect, ip_of
from harness import Client, Clock, Refused
from history import Effect, Fault, History
from rivals import STRANGER

LOST = ("peer_unreachable", "peer_unsteady")
# For each fault, the seconds within which it must appear, and the kinds that show it.
EXPECTED = {
    Effect.CUT: (10, LOST), Effect.PAUSE: (10, LOST), Effect.KILL: (10, LOST),
    Effect.STUTTER: (50, LOST), Effect.PACKET_LOSS: (50, ("packet_loss",)),
    Effect.FULL_DISK: (15, ("store_failing",)), Effect.WRONG_CLOCK: (30, ("wrong_clock",))}
# These may outlast a round, because its instances and rules do.
ABOUT_APPS = (
    "app_down", "app_degraded", "app_failing_open", "rule_ineffective", "evictions_paused",
    "mass_timeout", "maintenance_inherited")


@dataclass(frozen=True)
class Sighting:
    time: float
    kind: str
    subject: str


def culprits(fault: Fault) -> set[str]:
    """The nodes of which a problem must name one."""
    if fault.effect is not Effect.CUT:
        return {fault.subject}
    return {called for caller, called in fault.links if caller in NODES and called in NODES}


def unseen(history: History, sightings: Sequence[Sighting]) -> list[str]:
    missed = []
    for fault in history.faults:
        if fault.effect not in EXPECTED or not culprits(fault):
            continue
        seconds, kinds = EXPECTED[fault.effect]
        deadline = fault.begin + seconds
        stalls = [begin for begin, end in history.stalls if begin < deadline and fault.begin < end]
        is_blurred = bool(stalls) or (
            fault.effect not in (Effect.CUT, Effect.PAUSE, Effect.KILL) and any(
                each.begin < deadline and fault.begin < each.end
                for each in history.faults_of(fault.subject, Effect.PAUSE, Effect.KILL)))
        if fault.end > deadline and not is_blurred and not any(
                fault.begin < each.time < deadline and each.kind in kinds
                and any(f"{ip_of(node)}:" in each.subject for node in culprits(fault))
                for each in sightings):
            missed.append(f"no list of problems shows {fault.effect.name} of {fault.subject}")
    return missed


class Problems:
    def __init__(self, clock: Clock) -> None:
        self.clock = clock
        self.sightings: list[Sighting] = []

    def play(self) -> None:
        for node in NODES:
            self.clock.spawn(partial(self.read, connect(node, 1)))

    def read(self, connection: Client) -> None:
        while self.clock.sleep(1):
            with contextlib.suppress(OSError, Refused):
                for each in connection.read("status")["problems"]:
                    self.sightings.append(Sighting(self.clock.now(), each["kind"], each["subject"]))

    def remaining(self, excused: Sequence[str]) -> list[str]:
        """What the nodes still report of nodes, apart from the stranger."""
        return [f"{node}: {each['text']}" for node in NODES
                for each in connect(node, 1).read("status")["problems"]
                if each["kind"] not in (*ABOUT_APPS, *excused)
                and f"refuses {ip_of(STRANGER)} as a node" not in each["text"]]
