"""What the tests with foreign programs share. `run.sh` gives them a network of their own."""
import http.server
import itertools
import json
import os
import shutil
import socketserver
import subprocess
import tempfile
import threading
import time
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

import dns.flags
import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset
import pytest

ROOT = Path(__file__).resolve().parents[3]
DISCOVERY = os.environ["DISCOVERY_PROGRAM"]
# This process's address on the bridge that all hosts are attached to.
GATEWAY = "10.77.0.1"
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
PORTS = itertools.count(23000)


def eventually(condition, seconds=10):
    """The first true result. A connection that fails counts as false."""
    end = time.monotonic() + seconds
    while True:
        try:
            result = condition()
        except OSError as error:
            result, failure = None, error
        else:
            failure = result
        if result:
            return result
        assert time.monotonic() < end, f"not within {seconds} s: {failure}"
        time.sleep(0.05)


def free_port():
    """Each run has its own network, where Linux gives no socket a port below 32768 unasked."""
    return next(PORTS)


def get(url, headers=None):
    request = urllib.request.Request(url, headers=headers) if headers else url
    with HTTP.open(request, timeout=5) as response:
        return response.read().decode()


def status_of(method, url, body=None):
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, method=method)
    try:
        with HTTP.open(request, timeout=5) as response:
            return response.status
    except urllib.error.HTTPError as error:
        return error.code


def dig(port, *words, server="127.0.0.1"):
    """The data of the records, sorted."""
    command = ["dig", f"@{server}", "-p", str(port), "+short", "+tries=1", *words]
    result = subprocess.run(command, capture_output=True, text=True)
    if result.returncode != 0 or ";;" in result.stdout:
        raise OSError(result.stdout)
    return sorted(result.stdout.splitlines())


def post(node, route, **form):
    body = urllib.parse.urlencode(form, doseq=True).encode()
    with HTTP.open(f"http://{node}/discovery/{route}", body, timeout=5) as response:
        assert json.load(response)["code"] == 0


def register(node, app, host, address, env, zone, metadata=None):
    post(node, "register", appid=app, hostname=host, addrs=address, env=env, zone=zone, status=1,
         metadata=json.dumps(metadata or {}))


def instances(node, app, env):
    """The first address of each instance that takes traffic, by hostname."""
    answer = json.loads(get(f"http://{node}/discovery/fetch?appid={app}&env={env}&status=1"))
    zones = (answer.get("data") or {}).get("instances", {})
    return {each["hostname"]: each["addrs"][0] for zone in zones.values() for each in zone}


def start_node(programs, folder, settings="", address=None):
    node = address or f"127.0.0.1:{free_port()}"
    (folder / "node.toml").write_text(settings)
    programs.start(
        DISCOVERY, "serve", "--config", folder / "node.toml", "--listen", node, "--admin", "",
        "--zone", "sh001", "--env", "dev")
    eventually(lambda: get(f"http://{node}/discovery/nodes"))
    return node


def start_backend(text):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()
            self.wfile.write(text.encode())

    server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://127.0.0.1:{server.server_port}"


def needs(*names):
    """Skips a test unless `install.sh` has found these programs."""
    return pytest.mark.skipif(not all(map(shutil.which, names)), reason=f"needs {names}")


class Programs:
    """Processes that end with the test. Their output goes where pytest shows it.

    Each has a new folder for its default store, so a node starts empty unless it names a store."""

    def __init__(self):
        self.all = []
        self.state = tempfile.TemporaryDirectory()

    def start(self, *words, env=None, **options):
        state = {"STATE_DIRECTORY": f"{self.state.name}/{len(self.all)}"}
        env = (os.environ if env is None else env) | state
        self.all.append(subprocess.Popen([str(word) for word in words], env=env, **options))
        return self.all[-1]

    def close(self):
        for process in reversed(self.all):
            process.kill()
            process.wait()
        self.state.cleanup()


class NameServer(socketserver.ThreadingUDPServer):
    """Answers with the addresses in `names`, after `delay` seconds. `bare` names have none."""

    daemon_threads = True

    def __init__(self):
        super().__init__((GATEWAY, 53), None)
        self.names, self.bare, self.delay, self.fails = {}, [], 0, False
        self.failing = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client):
        query = dns.message.from_wire(request[0])
        question, response = query.question[0], dns.message.make_response(query)
        time.sleep(self.delay)
        name = question.name.to_text(omit_final_dot=True)
        addresses = self.names.get(name)
        if name in self.bare:
            response.flags |= dns.flags.AA
        elif self.fails or name in self.failing:
            response.set_rcode(dns.rcode.SERVFAIL)
        elif not addresses:
            response.set_rcode(dns.rcode.NXDOMAIN)
        elif question.rdtype == dns.rdatatype.A:
            response.answer = [dns.rrset.from_text(question.name, 5, "IN", "A", *addresses)]
        request[1].sendto(response.to_wire(), client)


class Host:
    """A network namespace with an address that no host has had before.

    `etc` has the texts of files in /etc, by their names."""

    count = 1

    def __init__(self, programs, folder, etc=None):
        Host.count += 1
        self.address = f"10.77.0.{Host.count}"
        self.programs = programs
        script = "echo && exec sleep 600"
        resolver = {"resolv.conf": f"nameserver {GATEWAY}\noptions timeout:10 attempts:1\n"}
        for name, text in (resolver | (etc or {})).items():
            file = folder / f"{Host.count}-{name}"
            file.write_text(text)
            script = f"mount --bind {file} /etc/{name} && {script}"
        self.holder = programs.start(
            "unshare", "--net", "--mount", "sh", "-ec", script, stdout=subprocess.PIPE)
        self.holder.stdout.readline()
        link, pid = f"host{Host.count}", self.holder.pid
        subprocess.run(["sh", "-ec", f"""
            ip link add {link} master bridge0 up type veth peer name eth0 netns {pid}
            nsenter -t {pid} -n sh -ec 'ip link set lo up; ip link set eth0 up
                ip address add {self.address}/24 dev eth0'"""], check=True)

    def start(self, *words, env=None):
        return self.programs.start(
            "/usr/bin/nsenter", "-t", self.holder.pid, "-n", "-m", *words, env=env or {})

    def remove(self):
        self.holder.kill()
