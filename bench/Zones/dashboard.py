"""What an operator waits for at a node with a million instances in 50,000 apps."""
import json
import statistics
import time
import urllib.parse
from collections.abc import Callable

from harness import run
from testbed import Testbed

COUNT = 1_000_000
APP_SIZE = 20
REQUESTS = 3
METADATA = urllib.parse.quote(json.dumps({"weight": "10", "team": "platform", "rack": "r7"}))


def address(number: int) -> str:
    return f"10.{128 + (number >> 16)}.{number >> 8 & 255}.{number & 255}:9000"


def registration(number: int) -> str:
    return (f"zone=a&env=prod&appid=platform.api-{number // APP_SIZE}&hostname=api-{number:07x}"
            f"&status=1&version=2.1.0&addrs=grpc://{address(number)}&metadata={METADATA}")


def milliseconds(ask: Callable[[int], str], expected: str) -> float:
    """The median, with a browser's pause before each request. Infinite after a time-out."""
    times = []
    for turn in range(REQUESTS):
        time.sleep(1)
        begin = time.monotonic()
        try:
            reply = ask(turn)
        except TimeoutError:
            return float("inf")
        times.append(1000 * (time.monotonic() - begin))
        if expected not in reply:
            raise RuntimeError(f"{expected} is not in {reply[:300]}")
    return statistics.median(times)


def dashboard(bed: Testbed) -> dict[str, float]:
    node, wanted = bed.near[0], COUNT // 2
    # The node is alone, and its leases outlast the scenario.
    node.file.write_text("registry.lease_seconds = 1800\nlimits.memory_megabytes = 4096")
    node.start()
    node.post_all("register", [registration(number) for number in range(COUNT)])
    apps, hostname = COUNT // APP_SIZE, f"api-{wanted:07x}"

    def page(target: str, expected: str) -> float:
        return milliseconds(lambda _: node.admin.get(f"/ui/{target}"), expected)

    def fetch(turn: int) -> str:
        """Asks for another address each time, because the node keeps the last response."""
        return run(bed.program, "fetch", "--address", address(wanted + turn), "--env", "prod",
                   "--server", node)

    return {
        "ms for the overview of a million instances": page("overview", f'"apps":{apps}'),
        "ms for their list of apps": page("apps", f'"total":{apps}'),
        "ms for the page of one app": page("apps?app=platform.api-7", f'"total":{APP_SIZE}'),
        "ms for the page of nodes": page("nodes", f'"instances":{COUNT + 1}'),
        "ms for `fetch --address`": milliseconds(fetch, f"platform.api-{wanted // APP_SIZE}"),
        "ms for the dashboard's search": page(f"apps?q={address(wanted)}", hostname),
    }
