"""Follows the app at a node over one stream of ADS. grpcio is optional, so it is imported by name.

gRPC's own xDS client does not tell its endpoints, so the few fields are coded here.
"""
import importlib
import importlib.util
import queue
from collections.abc import Iterator
from functools import partial

from cast import APP, ZONES, connect, ip_of
from harness import NODE_PORT, STALL, Refused
from history import Reading
from readers import HOLD, PATIENCE, Reader

PROTOCOL = "ads"
METHOD = "/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources"
ENDPOINTS = b"type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"
# Field numbers: resources, value, endpoints, lb_endpoints, endpoint, address, socket_address.
TO_SOCKETS = (2, 2, 2, 2, 1, 1, 1)
VERSION, NONCE, HOST, PORT = 1, 5, 2, 3


def is_available() -> bool:
    return importlib.util.find_spec("grpc") is not None


def field(number: int, content: bytes) -> bytes:
    """For content of less than 128 bytes."""
    return bytes([number << 3 | 2, len(content)]) + content


def request(version: bytes = b"", nonce: bytes = b"") -> bytes:
    node = field(1, b"chaos") + field(6, b"gRPC Python")
    return b"".join(field(number, content) for number, content in enumerate(
        (version, node, APP.encode(), ENDPOINTS, nonce), start=1))


def varint(data: bytes, at: int = 0) -> tuple[int, int]:
    """The number, and where it ends."""
    end = at + 1
    while data[end - 1] & 0x80:
        end += 1
    return sum((byte & 0x7F) << 7 * place for place, byte in enumerate(data[at:end])), end


def values(message: bytes, wanted: int, *path: int) -> Iterator[bytes]:
    """The bytes of each field at that path. A node sends no field of a fixed width."""
    at = 0
    while at < len(message):
        tag, begin = varint(message, at)
        number, at = varint(message, begin)
        if tag & 7 == 2:
            begin, at = at, at + number
        if tag >> 3 == wanted:
            yield from values(message[begin:at], *path) if path else [message[begin:at]]


def addresses_in(response: bytes) -> frozenset[str]:
    """Both priorities count, so the list has all zones."""
    return frozenset(f"{next(values(each, HOST)).decode()}:{varint(next(values(each, PORT)))[0]}"
                     for each in values(response, *TO_SOCKETS))


class StreamReader:
    def __init__(self, reader: Reader) -> None:
        self.reader, self.clock = reader, reader.clock
        self.grpc = importlib.import_module("grpc")
        self.connection = connect(reader.node, PATIENCE)

    def follow(self) -> None:
        """A new channel for each stream avoids gRPC's back-off."""
        while self.clock.sleep(0.3):
            requests: queue.Queue[bytes | None] = queue.Queue()
            responses: queue.Queue[bytes | None] = queue.Queue()
            with self.grpc.insecure_channel(
                    f"ipv4:{ip_of(self.reader.node)}:{NODE_PORT}",
                    [("grpc.use_local_subchannel_pool", 1)]) as channel:
                requests.put(request())
                stream = channel.stream_stream(METHOD)(iter(requests.get, None))
                self.clock.spawn(partial(self.receive, stream, requests, responses))
                self.record(responses)
                requests.put(None)

    def receive(self, stream: Iterator[bytes], requests: queue.Queue[bytes | None],
                responses: queue.Queue[bytes | None]) -> None:
        try:
            for response in stream:
                responses.put(response)
                requests.put(request(
                    next(values(response, VERSION)), next(values(response, NONCE))))
        except self.grpc.RpcError as error:
            self.reader.errors[PROTOCOL] = f"{error.code()} {error.details()}"
        finally:
            responses.put(None)

    def record(self, responses: queue.Queue[bytes | None]) -> None:
        """An idle stream confirms the last list, so a node that omits a change is found out."""
        addresses = None
        while not self.clock.ended.is_set():
            begin = self.clock.now()
            try:
                response = responses.get(timeout=HOLD)
            except queue.Empty:
                if addresses is None or not self.is_awake():
                    continue
                end = self.clock.now()
            else:
                if response is None:
                    return
                end, addresses = self.clock.now(), addresses_in(response)
                begin = max(0, end - STALL)
            self.reader.history.readings.append(
                Reading(self.reader.node, PROTOCOL, begin, end, ZONES, addresses))

    def is_awake(self) -> bool:
        """The stream of a paused node is silent too."""
        try:
            self.connection.read("nodes")
        except (OSError, Refused):
            return False
        return True
