"""The metrics, from the pages that two nodes, an importer and a mirror serve on loopback."""
import json
import re
import socket
import subprocess
import tempfile
import threading
import time
import urllib.request
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Iterator

from common import ROOT, Mistake, Program, described, spans, table

# The values of these labels depend on the installation.
OPEN_LABELS = {"app", "code", "env", "libevent", "loop", "peer", "route", "source", "zone"}
VALUES_MAX = 8
WAIT_SECONDS = 60


@dataclass
class Metric:
    help: str = ""
    type: str = ""
    labels: dict[str, set[str]] = field(default_factory=dict)

    def row(self, name: str) -> list[str]:
        text = described(f"the metric {name}", self.help)
        for label, values in self.labels.items():
            if label not in OPEN_LABELS and 1 < len(values) <= VALUES_MAX:
                text += f" `{label}`: {spans(sorted(values))}."
        labels = "{" + ",".join(self.labels) + "}" if self.labels else ""
        return [f"`{name}{labels}`", text]


def parse(page: str) -> dict[str, Metric]:
    metrics: dict[str, Metric] = {}
    current = Metric()
    for line in page.splitlines():
        if comment := re.fullmatch(r"# (HELP|TYPE) (\w+) ?(.*)", line):
            current = metrics.setdefault(comment[2], Metric())
            if comment[1] == "HELP":
                current.help = comment[3]
            else:
                current.type = comment[3]
        else:
            for label, value in re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', line):
                if label != "le":
                    current.labels.setdefault(label, set()).add(value)
    return metrics


def free_addresses(count: int) -> list[str]:
    with ExitStack() as stack:
        held = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        addresses = [f"127.0.0.1:{each.getsockname()[1]}" for each in held]
    return addresses


@contextmanager
def empty_source() -> Iterator[str]:
    """The URL of a server that has nothing. A mirror serves metrics once its source responds."""
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_error(404)

        def log_message(self, format: str, *args: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def scrape(url: str, log: Path, wanted: frozenset[str] = frozenset()) -> dict[str, Metric]:
    """Waits until the page is served, and has the wanted metrics."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    deadline = time.monotonic() + WAIT_SECONDS
    while True:
        try:
            with opener.open(url, timeout=WAIT_SECONDS) as response:
                metrics = parse(response.read().decode())
            if wanted <= metrics.keys():
                return metrics
            obstacle = f"lacks {', '.join(sorted(wanted - metrics.keys()))}"
        except OSError as error:
            obstacle = f"does not respond: {error}"
        if time.monotonic() > deadline:
            raise Mistake(f"{url} {obstacle}\n{log.read_text()}")
        time.sleep(0.2)


def node_file(folder: Path, listen: str, admin: str, tls: str, seeds: list[str]) -> str:
    """Some metrics need a peer, a certificate, or an ACL that expires."""
    path = folder / f"{listen}.toml"
    path.write_text(f"""
        nodes = {json.dumps(seeds)}
        env = {{ zone = "a", DeployEnv = "dev", host = "node-{seeds.index(listen)}" }}
        httpServer.addr = "{listen}"
        admin.listen = "{admin}"
        store.folder = "{folder}/{listen}"
        tls = {{ listen = "{tls}", certificate = "{folder}/crt", key = "{folder}/key" }}
        auth = {{ mode = "report", file = "{folder}/auth.toml" }}
        """)
    return str(path)


def declared() -> frozenset[str]:
    """The names in the code of /metrics, so that the reference cannot miss a rare metric."""
    texts = (path.read_text() for path in (ROOT / "Sources").rglob("MetricsPage*.swift"))
    return frozenset(re.findall(r'"((?:discovery|process)_\w+)"', "".join(texts)))


def collect(program: Program, folder: Path) -> dict[str, dict[str, Metric]]:
    """The metrics under each heading."""
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=node",
         "-keyout", "key", "-out", "crt"], cwd=folder, check=True, capture_output=True)
    program.output(
        "token", "new", "team", "--write", "dev/app", "--expires", "2999-01-01",
        "--file", str(folder / "auth.toml"))
    log = folder / "log"
    with ExitStack() as stack:
        source = stack.enter_context(empty_source())
        importer, mirror, *addresses = free_addresses(8)
        seeds, admins, tls = addresses[0:2], addresses[2:4], addresses[4:6]
        for ports in zip(seeds, admins, tls):
            file = node_file(folder, *ports, seeds)
            stack.enter_context(program.running("serve", "--config", file, log=log))
        node = scrape(f"http://{admins[0]}/metrics", log, declared())
        target = ["--server", seeds[0], "--env", "dev", "--zone", "a", "--metrics"]
        stack.enter_context(program.running(
            "kubernetes", "import", "--cluster", "a", "--api", source, *target, importer, log=log))
        stack.enter_context(program.running("mirror", "eureka", source, *target, mirror, log=log))
        pages = {
            "A node": node,
            "Each app, at `/metrics/apps`": scrape(f"http://{admins[0]}/metrics/apps", log),
            "The importer of pods": scrape(f"http://{importer}/metrics", log),
            "A mirror": scrape(f"http://{mirror}/metrics", log)}
    return pages


def blocks(program: Program) -> list[str]:
    with tempfile.TemporaryDirectory() as folder:
        pages = collect(program, Path(folder))
    result = []
    for heading, metrics in pages.items():
        result.append(f"## {heading}")
        for kind in sorted({each.type for each in metrics.values()}):
            rows = [each.row(name) for name, each in metrics.items() if each.type == kind]
            result.append(table([kind, "meaning"], rows))
    return result
