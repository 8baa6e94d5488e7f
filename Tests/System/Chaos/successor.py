"""A client of Eureka that sets the override DOWN for itself and dies, and its successor.

The successor has the same ID, and registers at each node that lacks the instance.
"""
import contextlib
import itertools

from cast import LEASE, NODES
from clock import Clock
from web import Connection, Refused

PATH = "/eureka/apps/SUCCEEDED"
FIRST_PORT, SECOND_PORT = 81, 82


def register(node: str, port: int, lease: int) -> None:
    Connection(node, 1).json("POST", PATH, {"instance": {
        "instanceId": "one", "app": "SUCCEEDED", "hostName": "one.invalid", "status": "UP",
        "ipAddr": "one.invalid", "port": {"$": port, "@enabled": "true"},
        "dataCenterInfo": {"name": "MyOwn"}, "leaseInfo": {"durationInSecs": lease}}})


def held(node: str) -> tuple[int, str] | None:
    """The port and the override."""
    try:
        instance = Connection(node, 1).json("GET", f"{PATH}/one")["instance"]
    except Refused as error:
        if ": 404 " in str(error):
            return None
        raise
    return instance["port"]["$"], instance["overriddenStatus"]


def set_up() -> list[str]:
    """The lease ends among the faults."""
    register(NODES[0], FIRST_PORT, 3 * LEASE)
    Connection(NODES[0], 5).json("PUT", f"{PATH}/one/status?value=DOWN&lastDirtyTimestamp=1")
    return [f"{node} lacks an override" for node in NODES if held(node) != (FIRST_PORT, "DOWN")]


def play(clock: Clock) -> None:
    for node in itertools.cycle(NODES):
        if not clock.sleep(1):
            return
        with contextlib.suppress(OSError, Refused):
            if held(node) is None:
                register(node, SECOND_PORT, 3600)


def overridden() -> list[str]:
    return [f"{node} gives a successor the override of its predecessor" for node in NODES
            if held(node) == (SECOND_PORT, "DOWN")]
