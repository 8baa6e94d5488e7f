"""Delay, loss and limited bandwidth between TUN devices, because not every kernel has netem."""
import ctypes
import fcntl
import heapq
import itertools
import multiprocessing
import os
import random
import selectors
import signal
import struct
import time
from collections.abc import Sequence
from typing import NamedTuple

TUNSETIFF = 0x400454CA
TUN_WITHOUT_HEADER = 0x1001
SET_PARENT_DEATH_SIGNAL = 1
# A packet that would wait longer for its turn is dropped, as by a router.
BUFFER_SECONDS = 0.25
FORK = multiprocessing.get_context("fork")


class Quality(NamedTuple):
    round_trip_ms: float
    loss_percent: float
    megabits: float


def open_device(name: str) -> int:
    """Makes a TUN device in the network namespace of the calling thread."""
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), TUN_WITHOUT_HEADER))
    return device


class SlowLink:
    """Moves the packets of each way from its first device to its second, in a child process."""

    def __init__(self, ways: Sequence[tuple[int, int]], quality: Quality) -> None:
        self.ways = ways
        self.quality = FORK.RawArray(ctypes.c_double, quality)
        self.carried = FORK.RawArray(ctypes.c_double, len(ways))
        self.process = FORK.Process(target=self.carry, daemon=True)
        self.process.start()

    def change(self, quality: Quality) -> None:
        self.quality[:] = list(quality)

    def byte_count(self) -> int:
        return int(sum(self.carried))

    def carry(self) -> None:
        ctypes.CDLL(None).prctl(SET_PARENT_DEATH_SIGNAL, signal.SIGKILL)
        selector, numbers = selectors.DefaultSelector(), itertools.count()
        for way, (source, _) in enumerate(self.ways):
            selector.register(source, selectors.EVENT_READ, way)
        busy_until = [0.0 for _ in self.ways]
        arrivals: list[tuple[float, int, int, bytes]] = []
        while True:
            for key, _ in selector.select(arrivals[0][0] - time.monotonic() if arrivals else None):
                way, packet, now = key.data, os.read(key.fd, 65536), time.monotonic()
                quality, start = Quality(*self.quality), max(now, busy_until[way])
                if start > now + BUFFER_SECONDS or random.uniform(0, 100) < quality.loss_percent:
                    continue
                busy_until[way] = start + 8 * len(packet) / (quality.megabits * 1e6)
                self.carried[way] += len(packet)
                due = busy_until[way] + quality.round_trip_ms / 2000
                heapq.heappush(arrivals, (due, next(numbers), self.ways[way][1], packet))
            while arrivals and arrivals[0][0] <= time.monotonic():
                os.write(*heapq.heappop(arrivals)[2:])
