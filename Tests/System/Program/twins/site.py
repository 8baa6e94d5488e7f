"""Three nodes with stores, HAProxy and `forward`, and the faults that they are put under."""
import signal
import socket
import time

from harness import NODE_PORT, SUBNET, Forward, Node, Router

from .calls import ZONE, Failed, Failover, has_code
from .plan import BEHIND, DIRECT, HOSTS, MACHINES, NODES, PROXY, Faults, ip_of

FORWARD = f"127.0.0.1:{NODE_PORT}"
NODE_SETTINGS = """
nodes = {seeds}
httpServer = {{ loops = 1, trusted_proxies = ["{proxy}"] }}
cluster.token = "the-token-of-the-twins"
checks.allow = ["{subnet}.0/24"]
limits.address_percent = 100
consul.enabled = true
eureka.enabled = true
"""
PROXY_SETTINGS = """
global
    nbthread 1
    maxconn 500
    stats socket {socket} level admin
listen registry
    mode http
    bind {address}
    option forwardfor
    option httpchk GET /discovery/nodes
    option redispatch 1
    timeout connect 1s
    timeout check 1s
    timeout client 60s
    timeout server 60s
    http-request return status 404 content-type text/html string <p>unrouted</p> if {{ {is_404} }}
    http-request return status 500 content-type text/html string <p>broken</p> if {{ {is_500} }}
    default-server check inter 300ms fall 2 rise 1
{servers}
"""


def address_of(host):
    return f"{ip_of(host)}:{NODE_PORT}"


class Site:
    """Each site needs a process of its own, because it changes the process's namespaces."""

    def __init__(self, plan, logs, disk):
        self.plan, self.disk = plan, disk
        self.network = Router({host: ip_of(host) for host in HOSTS}, logs)
        self.proxy_socket, self.proxy_map = disk / "proxy.socket", disk / "proxy.map"
        self.addresses = [address_of(host) for host in plan.addresses]
        self.processes, self.faults, self.last_node_start = {}, Faults(), 0

    def start(self):
        self.apply(Faults())
        for node in NODES:
            self.start_node(node)
        if PROXY in self.plan.addresses:
            self.start_proxy()

    def start_node(self, name):
        settings = NODE_SETTINGS.format(
            seeds=[address_of(node) for node in NODES], proxy=ip_of(PROXY), subnet=SUBNET)
        self.last_node_start = time.time_ns()
        self.processes[name] = Node(
            self.network.at(name, name), settings, "--zone", ZONE, "--host", name, "--store",
            self.disk / name, address=address_of(name)).launch().process

    def start_proxy(self):
        self.proxy_map.write_text("status 0\n")
        status = f"str(status),map({self.proxy_map}) -m str"
        settings = self.disk / "proxy.cfg"
        settings.write_text(PROXY_SETTINGS.format(
            socket=self.proxy_socket, address=address_of(PROXY),
            is_404=f"{status} 404", is_500=f"{status} 500",
            servers="\n".join(f"    server {node} {address_of(node)}" for node in NODES)))
        self.processes[PROXY] = self.network.at(PROXY, "proxy").start(
            "haproxy", "-db", "-f", settings)

    def start_forward(self):
        self.processes["forward"] = Forward(
            self.network.at(BEHIND, "forward"), ",".join(self.addresses), "--state",
            self.disk / "state", address=FORWARD).launch().process

    def end(self, name, number):
        process = self.processes.pop(name)
        process.send_signal(number)
        process.wait(30)

    def require_running(self):
        for name, process in self.processes.items():
            if process.poll() is not None:
                raise RuntimeError(f"{name} has ended by itself, with {process.returncode}")

    def closed_forward(self):
        with self.network.on(BEHIND), socket.socket() as probe:
            return ["forward does not listen"] if probe.connect_ex(("127.0.0.1", NODE_PORT)) else []

    def closed_paths(self):
        """A node has returned when the direct machine gets its response."""
        client = Failover(self.addresses, patience=0.2 * len(self.addresses))
        try:
            with self.network.on(DIRECT):
                client.call("GET", "/discovery/nodes", has_code(0))
        except Failed as error:
            return [str(error)]
        return []

    def apply(self, faults):
        before, self.faults = self.faults, faults
        self.network.cut(self.cut_links())
        for node in faults.killed - before.killed:
            self.end(node, signal.SIGKILL)
        for node in before.killed - faults.killed:
            self.start_node(node)
        for node in faults.frozen ^ before.frozen:
            is_frozen = node in faults.frozen
            self.processes[node].send_signal(signal.SIGSTOP if is_frozen else signal.SIGCONT)
        if faults.status != before.status:
            self.set_status(faults.status)

    def cut_links(self):
        links = {(machine, host) for machine in MACHINES for host in self.faults.cut}
        links |= {(called, caller) for caller, called in links}
        links |= {(PROXY, node) for node in self.faults.unrouted}
        if self.plan.layout == "proxy":
            links |= {(machine, node) for machine in MACHINES for node in NODES}
        return links

    def set_status(self, status):
        with socket.socket(socket.AF_UNIX) as link:
            link.settimeout(30)
            link.connect(str(self.proxy_socket))
            link.sendall(f"set map {self.proxy_map} status {status}\n".encode())
            if complaint := link.makefile().read().strip():
                raise RuntimeError(f"HAProxy: {complaint}")
