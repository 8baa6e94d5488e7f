"""A node that joins the running cluster with the store of another cluster.

If it starts while it is cut off from its peers, it serves from that store and acknowledges a write.
Once the cut ends, it has to drop the store and keep the write.
"""
import contextlib
from collections.abc import Sequence

from cast import NODES, zone_of
from clock import Clock
from web import Connection, Refused

APP = "of-staging"
KEPT_APP = "written-while-cut-off"


def register(node: str, app: str) -> list[str]:
    Connection(node, 5).native(
        "POST", "register", appid=app, zone=zone_of(node), hostname="db", status=1,
        addrs="tcp://db.invalid:5432", metadata='{"discovery.lease": "permanent"}')
    return []


def lists(node: str, app: str) -> bool:
    apps = Connection(node, 5).native("GET", "fetchs", appid=app, status=1)
    return any(apps.get(app, {}).get("instances", {}).values())


def lacking(app: str, nodes: Sequence[str] = NODES) -> list[str]:
    return [f"{node} does not list the instance {app}" for node in nodes if not lists(node, app)]


def listing(nodes: Sequence[str] = NODES) -> list[str]:
    return [f"{node} lists the instance of a foreign store" for node in nodes
            if APP in str(Connection(node, 5).native("GET", "fetch/all"))]


def require_unlisted(clock: Clock, node: str) -> None:
    while clock.sleep(0.5):
        with contextlib.suppress(OSError, Refused):
            if lists(node, APP):
                raise RuntimeError(f"{node} has taken the instance of a foreign store from a peer")
