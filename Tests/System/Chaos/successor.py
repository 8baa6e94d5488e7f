"""Two clients of Eureka that set the override DOWN for themselves and die, and their successors.

An operator has taken one of the two out of service before. A successor has the same ID, and
registers at each node that lacks the instance.
"""
import contextlib
import itertools

from cast import LEASE, NODES, connect
from harness import Clock, Refused, eureka_instance

FREE_APP, HELD_APP = "SUCCEEDED", "OUT-OF-SERVICE"
# The status that the successor must have, by its app.
WANTED = {FREE_APP: "UP", HELD_APP: "OUT_OF_SERVICE"}
FIRST_PORT, SECOND_PORT = 81, 82


def register(node: str, app: str, port: int, lease: int) -> None:
    connect(node, 1).add_eureka(
        eureka_instance(app, "one", "one.invalid", port, leaseInfo={"durationInSecs": lease}))


def override(app: str, query: str) -> None:
    connect(NODES[0], 5).json("PUT", f"/eureka/apps/{app}/one/status?{query}")


def status(node: str, app: str) -> dict[int, str]:
    """By the instance's port. Empty if the node lacks the instance."""
    try:
        instance = connect(node, 1).json("GET", f"/eureka/apps/{app}/one")["instance"]
    except Refused as error:
        if ": 404 " in str(error):
            return {}
        raise
    return {instance["port"]["$"]: instance["status"]}


def set_up() -> list[str]:
    """The leases end among the faults."""
    for app in WANTED:
        register(NODES[0], app, FIRST_PORT, 3 * LEASE)
        if app == HELD_APP:
            override(app, "value=OUT_OF_SERVICE")
        override(app, "value=DOWN&lastDirtyTimestamp=1")
    return [f"{node} lacks the override in {app}" for node in NODES for app in WANTED
            if status(node, app).get(FIRST_PORT, "UP") == "UP"]


def play(clock: Clock) -> None:
    for node in itertools.cycle(NODES):
        if not clock.sleep(1):
            return
        with contextlib.suppress(OSError, Refused):
            for app in WANTED:
                if not status(node, app):
                    register(node, app, SECOND_PORT, 3600)


def misjudged() -> list[str]:
    """Self-preservation may have kept a predecessor, and then there is no successor."""
    return [f"{node} gives the successor in {app} the status {found}, and not {wanted}"
            for node in NODES for app, wanted in WANTED.items()
            if (found := status(node, app).get(SECOND_PORT, wanted)) != wanted]
