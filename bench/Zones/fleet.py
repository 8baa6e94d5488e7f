"""Instances with the names and the metadata of pods, so that they compress no better than those."""
import json
import random
import threading
import time
import urllib.parse
from collections.abc import Sequence

from testbed import Member

TEAMS = ("account", "billing", "catalog", "growth", "media", "platform", "search", "shipping")
ROLES = ("api", "cache", "gateway", "indexer", "ledger", "notifier", "scheduler", "worker")
APP_SIZE = 50
HEARTBEAT_SECONDS = 30


class Fleet:
    def __init__(self, nodes: Sequence[Member], count: int, seed: int = 0) -> None:
        draw = random.Random(seed)
        self.nodes = nodes
        pods: list[tuple[dict[str, str], dict[str, str]]] = []
        for number in range(count // APP_SIZE):
            team, name = draw.choice(TEAMS), f"{draw.choice(ROLES)}-{seed}{number}"
            replica_set, commit = draw.randbytes(5).hex(), draw.randbytes(4).hex()
            for suffix in draw.sample(range(16**5), APP_SIZE):
                ip = f"10.{draw.randrange(128, 144)}.{draw.randrange(256)}.{draw.randrange(256)}"
                metadata = {"weight": "10", "team": team, "commit": commit,
                            "node": f"worker-{draw.randrange(2000)}"}
                pods.append((
                    {"zone": nodes[0].zone, "env": "prod", "appid": f"{team}.{name}",
                     "hostname": f"{name}-{replica_set}-{suffix:05x}"},
                    {"status": "1", "version": f"2.{number % 40}.0", "addrs": f"grpc://{ip}:9000",
                     "metadata": json.dumps(metadata)}))
        draw.shuffle(pods)
        self.keys = [key for key, _ in pods]
        self.registrations = [urllib.parse.urlencode(key | rest) for key, rest in pods]
        self.heartbeats = [urllib.parse.urlencode(key) for key in self.keys]
        self.sent = 0

    def post(self, route: str, forms: Sequence[str]) -> None:
        for index, node in enumerate(self.nodes):
            node.post_all(route, forms[index::len(self.nodes)])

    def register(self) -> None:
        self.post("register", self.registrations)

    def run(self) -> None:
        """Registers the instances, and renews them evenly until the process ends."""
        self.register()
        threading.Thread(target=self.renew, daemon=True).start()

    def renew(self) -> None:
        begin, count = time.monotonic(), len(self.keys)
        while True:
            time.sleep(0.05)
            due = int((time.monotonic() - begin) / HEARTBEAT_SECONDS * count)
            self.post("renew", [self.heartbeats[each % count] for each in range(self.sent, due)])
            self.sent = due
