"""Before the other faults, nodes return from foreign, killed and old stores."""
import contextlib
import socket
import time
from collections.abc import Callable, Sequence
from functools import partial

from cast import CRASH_MACHINES, LEASE, NODES, connect, ip_of, zone_of
from harness import Clock, Refused
from network import Network
from plan import Plan, both_ways
from processes import Member, kill_at_once

# Its one instance is replaced right before each kill, so often that the stores are busy.
KEPT_APP = "acknowledged"
REPLACEMENTS = 30
FOREIGN_APP = "of-staging"
REPLACED_APP = "replaced"
# Its two instances have leases, so a store of half an hour leaves them out.
RETURNING_APP = "returning"
CRASHED_APP = "crashed"
# So many seconds after a start without a fresh store or a copy, a node may withhold lists.
REFILL = 35
# A node with an older store waits for its seeds without a limit.
WEEK_HOURS = 7 * 24

WaitFor = Callable[[Callable[[], list[str]]], None]


def write(node: str, route: str, app: str, host: str, lease: str = "permanent") -> list[str]:
    record = {"status": 1, "addrs": f"tcp://{host}.invalid:5432",
              "metadata": f'{{"discovery.lease": "{lease}"}}'} if route == "register" else {}
    data = connect(node, 5).write(route, appid=app, zone=zone_of(node), hostname=host, **record)
    return [] if (data or {}).get("stored", True) else [f"{node} cannot store a write of {app}"]


def hosts(node: str, app: str) -> list[str]:
    apps = connect(node, 5).read("fetchs", appid=app, status=1)
    zones = apps.get(app, {}).get("instances", {})
    return sorted(each["hostname"] for zone in zones.values() for each in zone)


def differing(app: str, wanted: list[str], nodes: Sequence[str] = NODES) -> list[str]:
    return [f"{node} lists {listed} of {app}, and not {wanted}" for node in nodes
            if (listed := hosts(node, app)) != wanted]


def unreported(node: str, kind: str) -> list[str]:
    problems = connect(node, 5).read("status")["problems"]
    return [] if any(each["kind"] == kind for each in problems) else [f"{node} lacks {kind}"]


def strangers() -> list[str]:
    return [f"{node} cannot reach a peer" for node in NODES if len(NODES) != sum(
        peer["status"] == 0
        for peer in connect(node, 5).read("nodes", all_zones="true"))]


class Stores:
    def __init__(self, plan: Plan, nodes: dict[str, Member], network: Network, clock: Clock,
                 wait_for: WaitFor) -> None:
        self.plan, self.nodes, self.network = plan, nodes, network
        self.clock, self.wait_for = clock, wait_for
        self.writer, self.absentee = NODES[0], nodes[NODES[-1]]
        self.generation, self.refill_end = 0, 0.0
        self.errors: list[str] = []

    def play(self) -> None:
        """Leaves all nodes running."""
        self.refuse_foreign_store()
        self.start(NODES)
        self.wait_for(partial(write, self.writer, "register", KEPT_APP, "db-0"))
        self.wait_for(self.unsettled)
        self.wait_for(self.crash)
        self.wait_for(partial(differing, CRASHED_APP, []))
        # A peer may have the only copy of the last write, in its memory.
        self.kill_after_writes([self.writer])
        for node in self.nodes.values():
            node.stop()
        self.start(NODES)
        self.wait_for(self.unsettled)
        self.wait_for(self.recall_crash)
        self.wait_for(partial(write, self.writer, "cancel", CRASHED_APP, "one"))
        self.return_without_leases()
        self.return_from_old_stores()
        self.return_with_replaced_instance()

    def unsettled(self) -> list[str]:
        return differing(KEPT_APP, [f"db-{self.generation}"]) + strangers()

    def start(self, names: Sequence[str]) -> None:
        for name in names:
            self.nodes[name].set(killed=False, paused=False, full=False)

    def refuse_foreign_store(self) -> None:
        node = self.absentee
        node.start_in_other_cluster()
        self.wait_for(partial(write, node.name, "register", FOREIGN_APP, "db"))
        node.stop()
        refused = node.launch().process
        self.wait_for(lambda: [] if refused.poll() == 1 else [f"{node.name} takes a foreign store"])
        node.delete_store()

    def crash(self) -> list[str]:
        """A provider registers, and crashes once a node has found its port open."""
        machine = CRASH_MACHINES[0]
        key = {"appid": CRASHED_APP, "zone": zone_of(self.writer), "hostname": "one"}
        connection = connect(self.writer, 5)
        assert connection.kept
        with (self.network.on(machine), contextlib.closing(connection.kept),
              socket.create_server(("", 0)) as listener):
            connection.write(
                "register", **key, status=1, metadata='{"discovery.lease": "1h"}',
                addrs=f"tcp://{ip_of(machine)}:{listener.getsockname()[1]}")
            listener.settimeout(5)
            with listener.accept()[0] as probe:
                probe.recv(1)
            self.wait_for(partial(differing, CRASHED_APP, ["one"]))
            connection.write("renew", **key)
        return []

    def recall_crash(self) -> list[str]:
        """Only a store can tell of the crash. The killed writer may not have stored it yet, and
        release 2.0 stores none."""
        if not self.plan.released:
            stopped = [name for name in NODES if name != self.writer]
            self.errors += [f"after a restart, {each}"
                            for each in differing(CRASHED_APP, [], stopped)]
        return []

    def kill_after_writes(self, names: Sequence[str]) -> None:
        for _ in range(REPLACEMENTS):
            old, self.generation = self.generation, self.generation + 1
            writes = [("register", f"db-{self.generation}"), ("cancel", f"db-{old}")]
            for route, host in reversed(writes) if self.plan.registers_last else writes:
                self.wait_for(partial(write, self.writer, route, KEPT_APP, host))
        kill_at_once([self.nodes[name] for name in names])

    def return_without_leases(self) -> None:
        register = partial(write, self.writer, "register", RETURNING_APP, lease="1h")
        for host in ("one", "two"):
            self.wait_for(partial(register, host))
        self.wait_for(partial(differing, RETURNING_APP, ["one", "two"]))
        for node in self.nodes.values():
            node.stop()
        for node in self.nodes.values():
            node.age_store(0.5)
        # Release 2.0 takes itself for complete after a lease.
        end = time.monotonic() + (LEASE if self.plan.released else REFILL)
        self.start(NODES)
        self.wait_for(self.unsettled)
        with contextlib.suppress(Refused):
            write(self.writer, "renew", RETURNING_APP, "one")
        self.wait_for(partial(register, "one"))
        self.wait_for(self.unsettled)
        for name in NODES:
            with contextlib.suppress(Refused):
                if (listed := hosts(name, RETURNING_APP)) and time.monotonic() < end:
                    raise RuntimeError(f"{name} gives {listed} as the whole list")
        self.wait_for(partial(write, self.writer, "cancel", RETURNING_APP, "one"))

    def return_from_old_stores(self) -> None:
        """One store has the only copy of the last writes."""
        self.network.cut(both_ways([self.writer], [name for name in NODES if name != self.writer]))
        self.kill_after_writes(NODES)
        self.network.cut([])
        for name in NODES:
            self.nodes[name].age_store(self.plan.store_hours)
        first, *others = self.plan.return_order
        self.start([first])
        if self.plan.store_hours > WEEK_HOURS:
            self.wait_for(partial(unreported, first, "store_waiting"))
            with contextlib.suppress(Refused):
                raise RuntimeError(f"{first} lists {hosts(first, KEPT_APP)} while it waits")
        for name in others:
            time.sleep(1)
            self.start([name])
        self.wait_for(self.unsettled)
        self.refill_end = time.monotonic() + REFILL
        if refused := [name for name in NODES if self.nodes[name].outdated.exists()]:
            raise RuntimeError(f"stores that have missed no removal are set aside: {refused}")

    def return_with_replaced_instance(self) -> None:
        node = self.absentee
        self.wait_for(partial(write, self.writer, "register", REPLACED_APP, "db"))
        self.wait_for(partial(differing, REPLACED_APP, ["db"]))
        node.stop()
        node.age_store(self.plan.store_hours)
        self.wait_for(partial(write, self.writer, "register", REPLACED_APP, "db", lease="1h"))
        self.wait_for(partial(write, self.writer, "cancel", REPLACED_APP, "db"))
        others = [name for name in NODES if name != node.name]
        self.wait_for(partial(differing, REPLACED_APP, [], others))
        for name in NODES:
            self.clock.spawn(partial(self.require_removed, name))
        self.start([node.name])
        self.wait_for(self.unsettled)
        # Release 2.0 takes the replacement for a forgotten removal.
        if node.outdated.exists() and not self.plan.released:
            raise RuntimeError(f"{node.name} sets its store aside for one replaced instance")
        node.outdated.unlink(missing_ok=True)

    def require_removed(self, node: str) -> None:
        while self.clock.sleep(0.5 if self.clock.has_started else 0.05):
            with contextlib.suppress(OSError, Refused):
                if hosts(node, REPLACED_APP):
                    raise RuntimeError(f"{node} lists a removed instance from an old store")
