"""What an operator waits for at a node with a million instances in 50,000 apps."""
import json
import statistics
import subprocess
import time
import urllib.parse
from collections.abc import Callable

from network import LIBC, NEW_NETWORK, checked
from testbed import ADMIN_PORT_OFFSET, Node, Testbed, seconds_until

COUNT = 1_000_000
APP_SIZE = 20
REQUESTS = 3
METADATA = urllib.parse.quote(json.dumps({"weight": "10", "team": "platform", "rack": "r7"}))


def address(number: int) -> str:
    return f"10.{128 + (number >> 16)}.{number >> 8 & 255}.{number & 255}:9000"


def registration(number: int) -> str:
    return (f"zone=a&env=prod&appid=platform.api-{number // APP_SIZE}&hostname=api-{number:07x}"
            f"&status=1&version=2.1.0&addrs=grpc://{address(number)}&metadata={METADATA}")


def launch(bed: Testbed, node: Node) -> None:
    """A lone node, whose leases outlast the scenario."""
    settings = bed.folder / "dashboard.toml"
    settings.write_text("\n".join([
        'env = { zone = "a", host = "a0", DeployEnv = "prod" }',
        f'httpServer = {{ addr = "127.0.0.1:{node.port}", loops = 1 }}',
        f'admin.listen = "127.0.0.1:{node.port + ADMIN_PORT_OFFSET}"',
        f'store.folder = "{bed.folder / node.name}"',
        "registry.lease_seconds = 1800",
        "limits.memory_megabytes = 4096",
    ]))
    checked(LIBC.setns(node.namespace, NEW_NETWORK))
    subprocess.Popen(
        ["setpriv", "--pdeathsig", "KILL", bed.program, "serve", "--config", str(settings)],
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    if seconds_until(lambda: node.metric("instances") == 1, 60) > 60:
        raise RuntimeError("the node has not started")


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
    launch(bed, node)
    node.post_all("register", [registration(number) for number in range(COUNT)])
    apps, hostname = COUNT // APP_SIZE, f"api-{wanted:07x}"

    def page(target: str, expected: str) -> float:
        return milliseconds(
            lambda _: node.request("GET", f"/ui/{target}", ADMIN_PORT_OFFSET), expected)

    def fetch(turn: int) -> str:
        """Asks for another address each time, because the node keeps the last response."""
        return subprocess.check_output(
            [bed.program, "fetch", "--address", address(wanted + turn), "--env", "prod",
             "--server", f"127.0.0.1:{node.port}"], text=True)

    return {
        "ms for the overview of a million instances": page("overview", f'"apps":{apps}'),
        "ms for their list of apps": page("apps", f'"total":{apps}'),
        "ms for the page of one app": page("apps?app=platform.api-7", f'"total":{APP_SIZE}'),
        "ms for the page of nodes": page("nodes", f'"instances":{COUNT + 1}'),
        "ms for `fetch --address`": milliseconds(fetch, f"platform.api-{wanted // APP_SIZE}"),
        "ms for the dashboard's search": page(f"apps?q={address(wanted)}", hostname),
    }
