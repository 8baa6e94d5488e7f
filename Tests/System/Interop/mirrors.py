"""What the tests of `discovery mirror` share."""
import subprocess
import threading
import time

from harness import DISCOVERY, Response, Server, StandIn, attempt, eventually, free_address

SETTINGS = 'consul.enabled = true\neureka.enabled = true\nchecks.allow = ["127.0.0.1"]\n'


def words(kind, url, node, *more):
    return [DISCOVERY, "mirror", kind, url, "--server", node, "--env", "dev", *more]


def once(kind, url, node, *more, env=None):
    """A mirror that ends by itself, as under --dry-run and --prune."""
    return attempt(*words(kind, url, node, *more), env=env or {})


class Mirror(Server):
    """A mirror that runs, with its log and its metrics."""

    def __init__(self, programs, kind, url, node, *more, env=None):
        self.lines, address = [], free_address()
        super().__init__(
            programs, address, *words(kind, url, node, "--metrics", address, *more), env=env or {},
            stderr=subprocess.PIPE, text=True)
        threading.Thread(target=self.launch().collect, daemon=True).start()

    def collect(self):
        for line in self.process.stderr:
            print("mirror:", line, end="")
            self.lines.append(line)

    def mentions(self, text):
        return sum(text in line for line in self.lines)

    def says(self, text, seconds=20):
        eventually(lambda: self.mentions(text), seconds)

    def gauge(self, name):
        return self.metric(f"discovery_import_{name}")


class Proxy(StandIn):
    """Passes reads on to `target`, except that paths which begin with `failing` get 500."""

    def __init__(self, target):
        self.target, self.failing, self.delay = target, "none", 0
        self.requests, self.statuses = [], []
        super().__init__(self.relay)

    def relay(self, request):
        self.requests.append((request.path, request.headers))
        if request.path.startswith(self.failing):
            return Response(500)
        time.sleep(self.delay)
        response = request.pass_on(self.target)
        self.statuses.append(response.status)
        return response


def listed(node, app, status=3):
    return sorted(node.records(app, status))


class Reader(threading.Thread):
    """Reads as fast as it can until the block ends, which fails if any result was not allowed."""

    def __init__(self, read, *allowed):
        super().__init__(daemon=True)
        self.read, self.allowed, self.seen, self.ended = read, allowed, [], threading.Event()

    def run(self):
        while not self.ended.wait(0.002):
            try:
                self.seen.append(self.read())
            except Exception as error:
                self.seen.append(error)

    def __enter__(self):
        self.start()
        eventually(lambda: self.seen)

    def __exit__(self, kind, *_):
        count = len(self.seen)
        eventually(lambda: len(self.seen) > count + 1)
        self.ended.set()
        self.join()
        assert kind or [each for each in self.seen if each not in self.allowed] == []
