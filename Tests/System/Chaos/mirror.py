"""A real mirror on a machine that the faults hit, behind a stand-in for Eureka.

Each second one instance comes and one goes, and the stand-in restarts empty from time to time.
Those of `STEADY` never change. The provider of one of them keeps moving to the nodes and back.
The providers of `BESIDE` stay registered at the nodes and out of traffic, while the stand-in calls
them healthy and keeps changing their metadata, so that the mirror rewrites their copies. The
copy `FOREIGN` is of a mirror with another URL, and must stay.
"""
import contextlib
import itertools
import json
from functools import partial

from cast import NODES, SHARED_MACHINES, ZONES, connect, ip_of
from harness import (
    DISCOVERY, ENV, Clock, Process, Refused, Request, Response, StandIn, eureka_instance)
from network import Network
from operators import Operators
from processes import addresses

APP = "mirrored"
MACHINE = SHARED_MACHINES[1]
# An instance is known by its port.
STEADY = [1, 2, 3]
MIGRANT = STEADY[0]
DRAINED, FAILING = BESIDE = [4, 5]
FOREIGN = 6
# At the start of each so many seconds, the stand-in refills with one instance a second.
RESTART_PERIOD = 25
KEEP_MISSING = "12s"


def host_of(port: int) -> str:
    """No node reaches 192.0.2.1, whereas the machine refuses the connection of a check."""
    return ip_of(MACHINE) if port == FAILING else "192.0.2.1"


def write(node: str, route: str, port: int) -> None:
    """Registers or deregisters the provider itself."""
    metadata = {"discovery.lease": "permanent"}
    if port == FAILING:
        metadata["discovery.check"] = "tcp interval=1s timeout=1s initial=critical"
    connect(node, 1).write(
        route, appid=APP, zone=ZONES[0], hostname=f"own-{port}", status=1,
        addrs=f"http://{host_of(port)}:{port}", metadata=json.dumps(metadata))


def register_beside(operators: Operators) -> list[str]:
    """Before the mirror starts: beside a copy that is up, a check would start as passing."""
    # A node checks only the address that a registration comes from.
    with operators.network.on(MACHINE):
        for port in BESIDE:
            write(NODES[0], "register", port)
    connect(NODES[0], 1).register(
        APP, f"i{FOREIGN}~mirror.eureka", f"http://{host_of(FOREIGN)}:{FOREIGN}", ZONES[0],
        {"discovery.lease": "permanent", "discovery.source": "mirror/eureka",
         "discovery.source_url": "http://other.invalid:80/eureka"})
    drain = {"env": ENV, "appid": APP, "zone": ZONES[0], "hostname": f"own-{DRAINED}",
             "seconds": "3600", "reason": "chaos"}
    operators.give("drain", drain, itertools.repeat(NODES[0]))
    return []


class Mirror:
    def __init__(self, network: Network, clock: Clock) -> None:
        self.network, self.clock = network, clock
        self.version, self.is_changing, self.steps = len(STEADY + BESIDE) + 2, False, 0
        self.kept_out = BESIDE
        with network.on(MACHINE):
            self.source = StandIn(self.respond)
        self.process = self.launch()

    def launch(self) -> Process:
        nodes = [address for zone in ZONES for address in addresses(zone)]
        first = self.steps % len(nodes)
        return self.network.at(MACHINE, "mirror").start(
            DISCOVERY, "mirror", "eureka", self.source.url, "--env", ENV, "--zone", ZONES[0],
            "--server", ",".join(nodes[first:] + nodes[:first]), "--keep-missing", KEEP_MISSING)

    def step(self) -> None:
        """Called at each moment of the plan."""
        if self.process.poll() is not None:
            raise RuntimeError(f"the mirror has ended by itself, with {self.process.returncode}")
        self.steps += 1
        if self.steps % 11 == 0:
            self.process.kill()
            self.process.wait()
            self.process = self.launch()

    def play(self) -> None:
        self.is_changing = True
        self.clock.spawn(self.change)
        self.clock.spawn(self.migrate)
        for node in NODES:
            self.clock.spawn(partial(self.require_steady, node))

    def change(self) -> None:
        while self.clock.sleep(1) and (self.is_changing or self.is_refilling()):
            self.version += 1

    def migrate(self) -> None:
        for node, route in zip(itertools.cycle(NODES), itertools.cycle(["register", "cancel"])):
            if not self.clock.sleep(1) or not self.is_changing:
                return
            with contextlib.suppress(OSError, Refused):
                write(node, route, MIGRANT)

    def deregister_beside(self) -> list[str]:
        """The copies must then be listed, which also shows that the nodes have held them."""
        self.kept_out = []
        for port in BESIDE:
            # An earlier try may have removed the provider.
            with contextlib.suppress(Refused):
                write(NODES[0], "cancel", port)
        return []

    def is_refilling(self) -> bool:
        return self.version % RESTART_PERIOD <= len(STEADY + BESIDE)

    def ports(self, version: int) -> list[int]:
        return [*STEADY, *BESIDE, 100 + version][:version % RESTART_PERIOD]

    def respond(self, request: Request) -> Response:
        """A delta has the removals since the last restart."""
        version, is_delta = self.version, "/delta" in request.path
        removed = range(100 + version - version % RESTART_PERIOD, 100 + version)
        instances = [eureka_instance(
            APP, f"i{port}", host_of(port), port, actionType="DELETED" if is_delta else "ADDED",
            metadata={"revision": str(version)} if port in BESIDE else {})
            for port in (removed if is_delta else self.ports(version))]
        return Response(200, json.dumps({"applications": {
            "apps__hashcode": str(version),
            "application": [{"name": APP, "instance": instances}]}}))

    def listed(self, node: str) -> list[int]:
        zones = connect(node, 1).read("fetchs", appid=APP, status=1).get(APP, {})
        return sorted(int(each["addrs"][0].rsplit(":", 1)[1])
                      for each in itertools.chain(*zones.get("instances", {}).values()))

    def require_steady(self, node: str) -> None:
        while self.clock.sleep(0.5):
            with contextlib.suppress(OSError, Refused):
                wanted = [*STEADY, FOREIGN]
                ports = [port for port in self.listed(node) if port in wanted + self.kept_out]
                if ports != wanted:
                    raise RuntimeError(f"{node} lists the mirrored ports {ports}, and not "
                                       f"{wanted}, at {self.clock.now():.1f} s")

    def unsettled(self) -> list[str]:
        """Stops the changes. The nodes that list other instances than the stand-in."""
        self.is_changing = False
        wanted = sorted({*self.ports(self.version), FOREIGN} - set(self.kept_out))
        return [f"{node} lists the mirrored ports {listed}, and not {wanted}" for node in NODES
                if (listed := self.listed(node)) != wanted]
