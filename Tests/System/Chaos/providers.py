"""The program behind an instance: its port, and its client."""
import contextlib
import socket
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

import clients
import libraries
from cast import APP, INTERVAL, NODES, Instance, State, within
from harness import DISCOVERY, ENV, Clock, Refused
from history import Beat, Effect, History, Order, Reply, Write
from network import Network
from processes import addresses

Clients = dict[str, Callable[[Instance, str], clients.Client]]
OWN_CLIENTS: Clients = {
    "native": clients.Native, "consul": clients.Consul, "eureka": clients.Eureka}
LIBRARY_CLIENTS: Clients = {**OWN_CLIENTS, "consul": libraries.Consul, "eureka": libraries.Eureka}


def http_response(is_healthy: bool) -> bytes:
    status = b"200 OK" if is_healthy else b"503 Unavailable"
    return b"HTTP/1.1 %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n" % status


def grpc_response(is_healthy: bool) -> bytes:
    """The frames of HTTP/2 for SERVING or NOT_SERVING: settings, head, message and trailers."""
    frames = [
        (4, 0, 0, b""), (1, 4, 1, b"\x88"), (0, 0, 1, bytes([0, 0, 0, 0, 2, 8, 2 - is_healthy])),
        (1, 5, 1, b"\x00\x0bgrpc-status\x010")]
    return b"".join(
        bytes([0, 0, len(payload), kind, flags, 0, 0, 0, stream]) + payload
        for kind, flags, stream, payload in frames)


@dataclass(frozen=True)
class Request:
    """A write that is still to be acknowledged."""

    ordered: float
    port: int
    effect: Effect = Effect.REGISTER
    # False for the end of the effect.
    begins: bool = True

    def send(self, client: clients.Client) -> None:
        if self.effect is Effect.HOLD:
            client.hold(self.begins)
        elif self.effect is Effect.DEREGISTER and self.begins:
            client.deregister()
        elif self.effect is Effect.INHERIT and isinstance(client, clients.Consul):
            client.leave_check()
            client.register(self.port)
        else:
            client.register(self.port)


class Provider:
    def __init__(self, instance: Instance, network: Network, clock: Clock) -> None:
        self.instance, self.network, self.clock = instance, network, clock
        self.state, self.port, self.is_dead = instance.born, instance.port, False
        self.listeners: list[socket.socket] = []
        self.orders = deque([Request(clock.now(), self.port)])
        self.refusal = ""
        self.clients: list[clients.Client] = []
        if self.state is not State.REFUSING:
            self.listen()

    def set(self, state: State, is_dead: bool) -> None:
        before, self.state, self.is_dead = self.state, state, is_dead
        if state is State.REFUSING:
            self.close()
            for client in self.clients if self.instance.kind.hangs_up else []:
                assert isinstance(client, clients.Native)
                client.hang_up()
        elif before is State.REFUSING:
            self.listen()

    def move(self, closing: bool) -> None:
        if closing:
            self.close()
        self.port += 1
        self.listen()
        self.register()

    def register(self) -> None:
        self.order(Effect.REGISTER)

    def order(self, effect: Effect, begins: bool = True) -> None:
        self.orders.append(Request(self.clock.now(), self.port, effect, begins))

    def listen(self) -> None:
        with self.network.on(self.instance.machine):
            self.listeners.append(socket.create_server(("", self.port)))
        self.clock.spawn(partial(self.accept, self.listeners[-1]))

    def close(self) -> None:
        while self.listeners:
            # Unlike close, this wakes the thread that accepts.
            self.listeners.pop().shutdown(socket.SHUT_RDWR)

    def accept(self, listener: socket.socket) -> None:
        with listener, contextlib.suppress(OSError):
            while True:
                self.clock.spawn(partial(self.answer, listener.accept()[0]))

    def answer(self, connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError):
            connection.settimeout(10)
            while connection.recv(4096):
                if self.state is not State.HANGING:
                    respond = grpc_response if self.instance.kind.check == "grpc" else http_response
                    connection.sendall(respond(self.state is State.HEALTHY))
                    return

    def start(self, makers: Clients, history: History) -> None:
        instance = self.instance
        if instance.kind.client == "run":
            # The port is the harness's. `cat` ends with the harness, which holds its input.
            self.network.at(instance.machine, instance.name).start(
                DISCOVERY, "run", APP, instance.name, "--env", ENV,
                "--zone", instance.zone, "--server", ",".join(addresses(instance.zone)),
                "--addr", f"http://{instance.address(self.port)}", "--shared-port", "--lease", "1h",
                "--check", clients.declared_check(instance, self.port), "--", "cat")
            self.orders.clear()
            return
        nodes = deque((node, makers[instance.kind.client](instance, node))
                      for node in within(instance.zone, NODES) or NODES)
        nodes.rotate(instance.port // 10)
        self.clients = [client for _, client in nodes]
        self.clock.spawn(partial(self.call, nodes, history))

    def call(self, nodes: deque[tuple[str, clients.Client]], history: History) -> None:
        """Stays with a node until a call fails, and then tries the next."""
        clock, name, pause = self.clock, self.instance.name, 0.0
        with self.network.on(self.instance.machine):
            while clock.sleep(pause):
                (node, client), begin, pause = nodes[0], clock.now(), 0.2
                if self.is_dead:
                    continue
                if self.orders:
                    self.write(node, client, history)
                    # Also after a success, so that both sides of a partition hear of the instance.
                    nodes.rotate()
                elif self.instance.kind.beats and self.state is State.HEALTHY:
                    reply = self.attempt(partial(client.beat, self.port))
                    if begin >= 0:
                        history.beats.append(Beat(name, node, begin, clock.now(), reply))
                    if reply is Reply.ACCEPTED:
                        pause = INTERVAL
                    else:
                        nodes.rotate()

    def write(self, node: str, client: clients.Client, history: History) -> None:
        request, name = self.orders[0], self.instance.name
        reply = self.attempt(partial(request.send, client))
        if reply is Reply.REFUSED and not self.instance.kind.permanent:
            # The node may have evicted the instance.
            self.attempt(partial(client.beat, self.port))
        if reply is not Reply.ACCEPTED or self.orders.popleft().ordered < 0:
            return
        times = request.ordered, self.clock.now()
        if request.effect in (Effect.REGISTER, Effect.INHERIT):
            history.writes.append(Write(name, node, request.port, *times))
        else:
            history.orders.append(Order(name, node, request.begins, *times))

    def attempt(self, request: Callable[[], None]) -> Reply:
        try:
            request()
        except Refused as error:
            self.refusal = str(error)
            return Reply.REFUSED
        except OSError:
            return Reply.NONE
        return Reply.ACCEPTED
