"""What it costs when many checked instances stop responding."""
import ctypes
import json
import selectors
import signal
import socket
import time
import urllib.parse
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from fleet import Fleet
from harness import command, enter, ip
from harness.slow_link import FORK, SET_PARENT_DEATH_SIGNAL, Quality
from testbed import SERVICES, Member, Testbed, seconds_until

APP_SIZE = 20
PORTS = range(8000, 8020)
HANGING = "10.78.0.0/17"
# The address of the instance with the number 5.
REFUSING = "10.78.128.1"
RESPONSE = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"


def app(number: int) -> str:
    return f"shop.service-{number // APP_SIZE}"


def endpoint(number: int) -> str | None:
    """Every tenth instance will hang. Twice as many other checked machines stay healthy, so the
    outage is no mass time-out. The other instances have no check."""
    if number % 10 == 0:
        machine, port = divmod(number // 10, len(PORTS))
        return f"10.78.{machine // 250}.{1 + machine % 250}:{PORTS[port]}"
    if number % 100 == 5:
        machine = number // 100
        return f"10.78.{128 + machine // 250}.{1 + machine % 250}:{PORTS[0]}"
    return None


def registration(number: int) -> str:
    """The lease outlasts the scenario."""
    address = endpoint(number)
    metadata = {"discovery.lease": "15m"} | ({"discovery.check": "/health"} if address else {})
    return urllib.parse.urlencode({
        "zone": "a", "env": "prod", "appid": app(number), "hostname": f"pod-{number}",
        "status": "1", "addrs": f"http://{address or '10.200.0.1:80'}",
        "metadata": json.dumps(metadata)})


def serve() -> None:
    ctypes.CDLL(None).prctl(SET_PARENT_DEATH_SIGNAL, signal.SIGKILL)
    selector = selectors.DefaultSelector()
    listeners = [socket.create_server(("", port), backlog=4096) for port in PORTS]
    for listener in listeners:
        selector.register(listener, selectors.EVENT_READ, listener)
    while True:
        for key, _ in selector.select():
            if key.data in listeners:
                connection = key.data.accept()[0]
                selector.register(connection, selectors.EVENT_READ, connection)
                continue
            selector.unregister(key.data)
            with key.data as connection:
                try:
                    connection.recv(4096)
                    connection.send(RESPONSE)
                except ConnectionError:
                    pass


def set_up(bed: Testbed, nodes: Sequence[Member], count: int) -> None:
    """The services are in the namespace of the near zone."""
    enter(bed.near[0].namespace)
    ip(f"route add local {SERVICES} dev lo")
    FORK.Process(target=serve, daemon=True).start()
    bed.start(nodes)
    forms = [registration(number) for number in range(count)]
    for index, node in enumerate(bed.near):
        node.post_all("register", forms[index::len(bed.near)])
    time.sleep(15)


def begin_outage(bed: Testbed) -> None:
    enter(bed.near[0].namespace)
    command("nft", "-f", "-", script=f"""
        table ip outage {{
            chain faults {{
                type filter hook input priority 0
                ip daddr {HANGING} drop
                ip daddr {REFUSING} tcp dport {PORTS[0]} reject with tcp reset
            }}
        }}
        """)


def unlisted(node: Member, count: int) -> set[int]:
    """The numbers of the instances that consumers do not get. A healthy one is an error."""
    time.sleep(0.5)
    apps = [app(number) for number in range(0, count, APP_SIZE)]
    found: set[int] = set()
    for first in range(0, len(apps), 200):
        for one in node.read("fetchs", status=2, appid=apps[first:first + 200]).values():
            found.update(int(instance["hostname"].removeprefix("pod-"))
                         for zone in one["instances"].values() for instance in zone)
    if healthy := [number for number in found if number % 10 != 0 and number != 5]:
        raise RuntimeError(f"{len(healthy)} healthy instances are unlisted")
    return found


def outage(bed: Testbed) -> dict[str, float]:
    node = bed.near[0]
    set_up(bed, bed.near, 100_000)
    begin_outage(bed)
    with ThreadPoolExecutor(1) as pool:
        refusing = pool.submit(seconds_until, lambda: 5 in unlisted(node, APP_SIZE), 60)
        hanging = seconds_until(lambda: len(unlisted(node, 100_000) - {5}) >= 9_000, 90)
    return {"seconds until 90 % of 10,000 hanging instances are unlisted, 3 nodes": hanging,
            "seconds until an instance that refuses connections is unlisted": refusing.result()}


def outage_link(bed: Testbed) -> dict[str, float]:
    def kilobytes(seconds: int) -> float:
        first = bed.link.byte_count()
        time.sleep(seconds)
        return (bed.link.byte_count() - first) / seconds / 1000

    set_up(bed, bed.near + bed.far, 10_000)
    Fleet(bed.near, 10_000).run()
    bed.link.change(Quality(200, 0, 10))
    time.sleep(15)
    calm = kilobytes(20)
    begin_outage(bed)
    peak = max(kilobytes(10) for _ in range(5))
    return {"kB/s before 1,000 instances hang, 3 + 3 nodes, 200/0/10": calm,
            "kB/s in the busiest 10 s of that outage": peak,
            "kB/s after 50 s of that outage": kilobytes(20),
            "hanging instances that the other zone has unlisted by then":
            len(unlisted(bed.far[0], 10_000) - {5})}
