"""Machines that leave their address to another machine, and their services in Consul's API."""
from cast import CRASH_MACHINES, NODES, SHARED_MACHINES, connect, ip_of
from network import Network

RETIRED, STRANGER = SHARED_MACHINES[2:4]
# No fault is drawn for these, so they can still register after the round.
VACATED, NEW_HOME = CRASH_MACHINES
PORT = 19998


class Machines:
    def __init__(self, network: Network, node: str) -> None:
        """`node` takes all requests, and must be of the program under test."""
        self.network, self.node = network, node

    def put(self, machine: str, path: str, body: object = None) -> int:
        with self.network.on(machine):
            return connect(self.node, 5).send("PUT", f"/v1/agent/{path}", body).status

    def register(self, machine: str, app: str, address: str = "") -> None:
        self.put(machine, "service/register", {
            "Name": app, "Address": address or ip_of(machine), "Port": PORT,
            "Check": {"TTL": "24h", "Status": "passing"}})

    def retire(self) -> None:
        self.register(RETIRED, "retired")
        self.put(RETIRED, "maintenance?enable=true")
        self.put(RETIRED, "service/deregister/retired")
        self.register(RETIRED, "heir", "heir.invalid")
        self.put(STRANGER, "service/maintenance/heir?enable=true")
        self.register(VACATED, "relocated")

    def heir_kept_out(self) -> list[str]:
        return unlike("heir", ["heir.invalid"])

    def clean_up(self) -> None:
        self.put(RETIRED, "service/deregister/heir")

    def mover_left_behind(self) -> list[str]:
        """A round lasts for the minute that the other app has to be newer by."""
        self.register(NEW_HOME, "relocated")
        self.register(VACATED, "newcomer")
        return unlike("relocated", [ip_of(NEW_HOME)])


def unlike(app: str, hosts: list[str]) -> list[str]:
    wanted = [f"http://{host}:{PORT}" for host in hosts]
    return [f"{node} lists {app} at {found}, and not at {wanted}" for node in NODES
            if (found := list(connect(node, 1).instances(app).values())) != wanted]
