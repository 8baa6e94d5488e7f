"""What the tests and benchmarks in Python share. README.md says where each part is."""
from .client import (
    ENV, JSON, ZONE, Client, Refused, Reply, eureka_instance, get, native_target, unframed)
from .clock import STALL, Clock
from .network import (
    GATEWAY, NODE_PORT, SUBNET, Host, Resident, Router, command, enter, ip, new_bridge,
    new_namespace)
from .nodes import Forward, Node, Server, are_one_cluster, enforcing
from .outage import Site
from .programs import (
    DISCOVERY, ROOT, Process, Programs, attempt, children, faked_time, free_address, free_port,
    new_certificate, new_token, run)
from .stand_ins import Request, Response, StandIn, backend, full_at
from .waiting import eventually

__all__ = [
    "DISCOVERY", "ENV", "GATEWAY", "JSON", "NODE_PORT", "ROOT", "STALL", "SUBNET", "ZONE", "Client",
    "Clock", "Forward", "Host", "Node", "Process", "Programs", "Refused", "Reply", "Request",
    "Resident", "Response", "Router", "Server", "Site", "StandIn", "are_one_cluster", "attempt",
    "backend", "children", "command", "enforcing", "enter", "eureka_instance", "eventually",
    "faked_time", "free_address", "free_port", "full_at", "get", "ip", "native_target",
    "new_bridge", "new_certificate", "new_namespace", "new_token", "run", "unframed"]
