"""What the tests of `discovery mirror` share."""
import http.client
import http.server
import json
import subprocess
import threading
import time

from support import DISCOVERY, eventually, free_port, get, start_node

SETTINGS = 'consul.enabled = true\neureka.enabled = true\nchecks.allow = ["127.0.0.1"]\n'


def start_target(programs, folder, more=""):
    return start_node(programs, folder, SETTINGS + more)


def words(kind, url, node, *more):
    return [DISCOVERY, "mirror", kind, url, "--server", node, "--env", "dev", *map(str, more)]


def run(kind, url, node, *more, env=None):
    return subprocess.run(
        words(kind, url, node, *more), capture_output=True, text=True, timeout=60, env=env or {})


class Mirror:
    """A mirror that runs, with its log and its metrics."""

    def __init__(self, programs, kind, url, node, *more, env=None):
        self.lines, self.port = [], free_port()
        self.process = programs.start(
            *words(kind, url, node, "--metrics", f"127.0.0.1:{self.port}", *more), env=env or {},
            stderr=subprocess.PIPE, text=True)
        threading.Thread(target=self.collect, daemon=True).start()

    def collect(self):
        for line in self.process.stderr:
            print("mirror:", line, end="")
            self.lines.append(line)

    def mentions(self, text):
        return sum(text in line for line in self.lines)

    def says(self, text, seconds=20):
        eventually(lambda: self.mentions(text), seconds)

    def gauge(self, name):
        page = get(f"http://127.0.0.1:{self.port}/metrics").splitlines()
        return next(int(line.split()[-1]) for line in page
                    if line.startswith(f"discovery_import_{name}{{"))


class Proxy(http.server.ThreadingHTTPServer):
    """Passes reads on to `target`, except that paths which begin with `failing` get 500."""

    daemon_threads, request_queue_size = True, 64

    def __init__(self, target):
        super().__init__(("127.0.0.1", 0), ProxyHandler)
        self.target, self.failing, self.requests, self.statuses = target, "none", [], []
        self.url, self.delay = f"http://127.0.0.1:{self.server_port}", 0
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_):
        """A source or a mirror that is killed leaves requests behind."""


class ProxyHandler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append((self.path, self.headers))
        if self.path.startswith(self.server.failing):
            return self.send_error(500)
        time.sleep(self.server.delay)
        link = http.client.HTTPConnection(self.server.target)
        link.request("GET", self.path, headers=dict(self.headers))
        reply = link.getresponse()
        body = reply.read()
        link.close()
        self.server.statuses.append(reply.status)
        self.send_response_only(reply.status)
        for name, value in reply.getheaders():
            if name.lower() not in ("transfer-encoding", "connection"):
                self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def listed(node, app, status=3):
    """The hostnames in the native API."""
    reply = json.loads(get(f"http://{node}/discovery/fetch?appid={app}&env=dev&status={status}"))
    zones = (reply.get("data") or {}).get("instances", {})
    return sorted(each["hostname"] for zone in zones.values() for each in zone)


class Reader(threading.Thread):
    """Reads as fast as it can until the block ends, which fails if any result was not allowed."""

    def __init__(self, read, *allowed):
        super().__init__(daemon=True)
        self.read, self.allowed, self.seen, self.ended = read, allowed, [], threading.Event()

    def run(self):
        while not self.ended.wait(0.002):
            try:
                self.seen.append(self.read())
            except OSError as error:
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
