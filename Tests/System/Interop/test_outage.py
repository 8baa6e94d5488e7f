"""Programs behind `discovery forward` while no node responds."""
import contextlib
import json
import re
import signal
import socket
import subprocess
import sys
import threading
import time

import consul
import pytest

from replies import send
from support import (
    DISCOVERY, eventually, free_port, get, instances, register, start_backend, start_node)
from test_recordings import names, recorded

SETTINGS = "consul.enabled = true\neureka.enabled = true\n"
REGISTER, PAY = "/v1/agent/service/register", "/v1/health/service/pay"
both_outages = pytest.mark.parametrize("stop", [signal.SIGKILL, signal.SIGSTOP])
EUREKA_PROGRAM = """
import sys
from py_eureka_client import eureka_client
errors = []
client = eureka_client.init(
    eureka_server=sys.argv[1], app_name=sys.argv[2], instance_id="one", instance_host="127.0.0.1",
    instance_ip="127.0.0.1", instance_port=81, renewal_interval_in_secs=int(sys.argv[3]),
    on_error=lambda kind, _: errors.append(kind))
print(errors, [each.instanceId for each in client.applications.get_application("pay").instances],
      flush=True)
sys.stdin.read()
eureka_client.stop()
"""


class Site:
    """A node with a store and the app pay, and `forward`."""

    def __init__(self, programs, folder):
        self.programs, self.folder = programs, folder
        self.node, self.agent = (f"127.0.0.1:{free_port()}" for _ in range(2))
        self.state, self.log = folder / "state", folder / "forward.log"
        self.start_node()
        register(self.node, "pay", "p1", start_backend("p1"), "dev", "sh001")

    def start_node(self):
        settings = SETTINGS + f'store.folder = "{self.folder}/store"'
        start_node(self.programs, self.folder, settings, self.node)
        self.process = self.programs.all[-1]

    def start_agent(self, *flags, before=(), server=None):
        self.forward = self.programs.start(
            *before, DISCOVERY, "forward", "--listen", self.agent, "--server", server or self.node,
            *flags, stderr=self.log.open("w"))
        eventually(lambda: "forwarding" in self.log.read_text())

    def stop_agent(self, number):
        self.forward.send_signal(number)
        self.forward.wait()

    def down(self, stop=signal.SIGKILL):
        """An orderly stop in the place of a kill, so that the store has every write."""
        self.stop = stop
        if stop == signal.SIGSTOP:
            return self.process.send_signal(stop)
        self.process.terminate()
        self.process.wait()

    def up(self):
        if self.stop == signal.SIGSTOP:
            self.process.send_signal(signal.SIGCONT)
        else:
            self.start_node()
        eventually(lambda: "no node" not in self.log.read_text().rpartition("after an outage")[2])

    def add(self, name):
        return send(self.agent, "PUT", REGISTER, {"Name": name, "Port": 80}).status

    def services(self):
        return set(send(self.node, "GET", "/v1/agent/services").body)


@pytest.fixture
def site(programs, tmp_path):
    return Site(programs, tmp_path)


@both_outages
def test_py_consul_starts_and_stops(site, stop):
    site.start_agent()
    client = consul.Consul(*site.agent.split(":"))

    def start(name):
        assert client.kv.get("config/", recurse=True)[1] is None and client.status.leader()
        assert client.agent.service.register(name, port=80, check=consul.Check.ttl("60s"))
        assert client.agent.check.ttl_pass(f"service:{name}")
        return [each["Node"]["Node"] for each in client.health.service("pay", passing=True)[1]]

    assert start("old") == ["p1"]
    site.down(stop)
    assert start("new") == ["p1"] and client.agent.service.deregister("old")
    with pytest.raises(consul.ConsulException):
        client.health.service("unseen")
    site.up()
    eventually(lambda: site.services() == {"new"})
    assert len(site.log.read_text().splitlines()) == 3


@both_outages
def test_py_eureka_client_starts_and_stops(site, stop):
    def start(name, interval):
        program = site.programs.start(
            sys.executable, "-c", EUREKA_PROGRAM, f"http://{site.agent}/eureka/", name, interval,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert program.stdout.readline() == "[] ['p1']\n"
        return program

    site.start_agent()
    # A heartbeat during the client's stop registers it again, or makes the client hang.
    old = start("old", 60)
    site.down(stop)
    start("new", 1)
    old.stdin.close()
    old.wait(20)
    site.up()
    eventually(lambda: instances(site.node, "new", "dev"))
    eventually(lambda: send(site.node, "GET", "/eureka/apps/OLD").status == 404, 70)


@both_outages
def test_run_and_watch_start_but_other_commands_cannot_tell(site, stop, dev_env):
    def start(name):
        port, log = free_port(), site.folder / f"{name}.log"
        program = site.programs.start(
            DISCOVERY, "run", name, "one", "--server", site.agent, "--lease", "9s", "--addr",
            f"http://127.0.0.1:{port}", "--", sys.executable, "-m", "http.server", port,
            "--bind", "127.0.0.1", stderr=log.open("w"))
        eventually(lambda: f"registered {name}" in log.read_text())
        return program

    def watch():
        program = site.programs.start(
            DISCOVERY, "watch", "pay", "--server", site.agent, stdout=subprocess.PIPE, text=True)
        assert "p1" in program.stdout.readline()

    def command(*words):
        return subprocess.run([DISCOVERY, *words, "--server", site.agent]).returncode

    site.start_agent()
    old = start("old")
    watch()
    assert command("fetch", "pay") == 0
    site.down(stop)
    watch()
    new = start("new")
    old.terminate()
    old.wait(20)
    assert [command("fetch", "pay"), command("cancel", "pay", "p1")] == [3, 3]
    site.up()
    eventually(lambda: instances(site.node, "new", "dev"))
    eventually(lambda: not instances(site.node, "old", "dev"))
    assert instances(site.node, "pay", "dev")
    new.terminate()
    new.wait(20)


@pytest.mark.parametrize(
    "api, client", [(api, name) for api in ("consul", "eureka") for name in names(api)])
def test_a_recorded_client_gets_what_it_got_from_a_node(site, api, client):
    """Except for what the guide leaves out, such as deltas and status overrides."""
    left_out = re.compile(
        r"/delta|/status\?|/status$|/metadata|/instances/|maintenance"
        r"|/v1/agent/(services|checks|members|host|health|service/(?!(de)?register))"
        r"|/v1/catalog/(de)?register|/actuator")
    requests = {}
    for method, target, body, headers in recorded(api, client):
        is_instance = method == "GET" and re.search(r"/apps/[^/?]+/[^/?]", target)
        if not left_out.search(target) and not is_instance:
            target = re.sub(r"(index|hash)=[^&]*", "index=0", target)
            requests[method, target, str(body)] = (method, target, body, headers)
    site.start_agent()
    # Reads go first. After a heartbeat of an unknown instance, a new node withholds lists.
    ordered = sorted(requests.values(), key=lambda each: each[0] != "GET")
    worked = [each for each in ordered if send(site.agent, *each).status < 300]
    site.down()
    assert worked and not [each[:2] for each in worked if send(site.agent, *each).status >= 500]


def test_a_write_is_carried_out_after_a_half_close(site):
    site.start_agent()
    body = json.dumps({"Name": "web"})
    with socket.create_connection(site.agent.split(":")) as link:
        link.sendall(f"PUT {REGISTER} HTTP/1.1\r\nHost: localhost\r\n"
                     f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
        link.shutdown(socket.SHUT_WR)
        assert link.makefile().readline().split()[1] == "200"
    assert site.services() == {"web"}


def test_a_refresh_is_no_consumer_even_in_the_dialect_of_a_client(site):
    target = f"http://{site.node}/discovery/polls?env=dev&appid=pay&latest_timestamp=0&hostname="
    get(target + "refresh", {"User-Agent": "blademaster discovery-command"})
    consumers = f"http://{site.node}/discovery/consumers?env=dev&appid=pay"
    assert "refresh" not in get(consumers)
    get(target + "program", {"User-Agent": "blademaster"})
    eventually(lambda: "program" in get(consumers))


def test_the_default_folder_keeps_writes_over_a_stop_that_names_them(site):
    home = ["env", "-u", "STATE_DIRECTORY", f"XDG_STATE_HOME={site.folder}/home"]
    site.start_agent(before=home)
    site.down()
    assert [site.add("a"), site.add("b")] == [200, 200]
    site.stop_agent(signal.SIGTERM)
    assert re.findall(r"registration of (\w) waits", site.log.read_text()) == ["a", "b"]
    folder = site.folder / "home/discovery" / f"forward-{site.agent.replace(':', '_')}"
    assert len(list(folder.iterdir())) == 2
    site.start_node()
    site.start_agent(before=home)
    eventually(lambda: site.services() == {"a", "b"})


def test_readers_of_one_list_share_its_memory(site):
    for number in range(600):
        service = {"Name": "big", "ID": f"i{number}", "Meta": {"k": "a" * 500}, "Tags": ["b" * 999]}
        assert send(site.node, "PUT", REGISTER, service).status == 200
    site.start_agent()

    def peak():
        return int(re.search(r"VmHWM:\s*(\d+)", open(f"/proc/{site.forward.pid}/status").read())[1])

    size = len(get(f"http://{site.agent}/v1/health/service/big"))
    before = peak()
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(socket.socket()) for _ in range(200)]
        for link in links:
            link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            link.connect(("127.0.0.1", int(site.agent.split(":")[1])))
            link.sendall(b"GET /v1/health/service/big HTTP/1.1\r\nHost: localhost\r\n\r\n")
        assert {link.recv(12) for link in links} == {b"HTTP/1.1 200"}
        # Each socket may keep a copy of the first 128 KiB.
        assert (peak() - before) * 1024 < len(links) * size / 4


def test_watch_run_and_forward_go_on_with_a_node_that_they_have_learnt(site, dev_env):
    other, port = f"127.0.0.1:{free_port()}", free_port()
    (site.folder / "other").mkdir()
    settings = f'nodes = ["{site.node}"]\nenv.host = "other"\n' + SETTINGS
    first = site.process
    start_node(site.programs, site.folder / "other", settings, other)
    eventually(lambda: len(instances(site.node, "infra.discovery", "dev")) == 2)
    site.start_agent()
    watch = site.programs.start(
        DISCOVERY, "watch", "pay", "--server", site.node, stdout=subprocess.PIPE, text=True)
    run = site.programs.start(
        DISCOVERY, "run", "job", "one", "--server", site.node, "--addr", f"http://127.0.0.1:{port}",
        "--", sys.executable, "-m", "http.server", port, "--bind", "127.0.0.1")
    assert "p1" in watch.stdout.readline()
    eventually(lambda: instances(other, "job", "dev"))
    first.kill()
    register(other, "pay", "p2", start_backend("p2"), "dev", "sh001")
    assert "p2" in watch.stdout.readline()
    eventually(lambda: "p2" in get(f"http://{site.agent}{PAY}"))
    run.terminate()
    eventually(lambda: "one" not in get(
        f"http://{other}/discovery/fetch?env=dev&appid=job&status=3"))


def test_a_kill_at_any_moment_loses_no_acknowledged_write(site):
    site.down()
    acknowledged = []

    def write(turn):
        try:
            for number in range(40):
                assert site.add(f"s{turn}-{number}") == 200
                acknowledged.append(f"s{turn}-{number}")
        except OSError:
            pass

    for turn in range(12):
        site.start_agent("--state", site.state)
        assert "warning" not in site.log.read_text()
        writer = threading.Thread(target=write, args=(turn,))
        writer.start()
        time.sleep(0.01 + 0.007 * turn)
        site.stop_agent(signal.SIGKILL)
        writer.join()
    site.start_agent("--state", site.state)
    site.up()
    eventually(lambda: site.services() >= set(acknowledged))
    eventually(lambda: not list(site.state.glob("write-*")))
    assert acknowledged


@pytest.mark.parametrize("host, token", [("localhost", "own-secret"), ("127.0.0.1", "narrower")])
def test_lists_survive_a_restart_unless_they_are_damaged_or_foreign(site, host, token):
    own_token = ["env", "DISCOVERY_TOKEN=own-secret"]
    site.start_agent("--state", site.state, before=own_token)
    before = send(site.agent, "GET", PAY)
    assert send(site.agent, "GET", "/v1/catalog/services").status == 200
    site.down()
    assert [site.add("a"), site.add("b")] == [200, 200]
    site.stop_agent(signal.SIGTERM)
    files = sorted(site.state.iterdir())
    assert {file.stat().st_mode & 0o777 for file in files} == {0o600} and len(files) == 4
    assert not any(b"own-secret" in file.read_bytes() for file in files)
    for file in files:
        if b"catalog" in file.read_bytes() or b'"Name": "a"' in file.read_bytes():
            file.write_bytes(file.read_bytes()[:-1])
    site.start_agent("--state", site.state, before=own_token)
    assert site.log.read_text().count("is unreadable") == 2
    assert send(site.agent, "GET", PAY) == before
    assert send(site.agent, "GET", "/v1/catalog/services").status == 503
    site.stop_agent(signal.SIGKILL)
    site.start_agent("--state", site.state, before=["env", f"DISCOVERY_TOKEN={token}"],
                     server=site.node.replace("127.0.0.1", host))
    assert send(site.agent, "GET", PAY).status == 503
    site.up()
    eventually(lambda: site.services() == {"b"})


def test_a_full_disk_refuses_writes_and_still_serves_lists(site):
    site.state.mkdir()
    script = 'mount -t tmpfs -o size=4k full "$0" && echo x >"$0/ballast" && exec "$@"'
    site.start_agent(
        "--state", site.state, before=["unshare", "--mount", "sh", "-c", script, site.state])
    assert site.add("a") == 200 and send(site.agent, "GET", PAY).status == 200
    site.down()
    assert site.add("b") == 503 and send(site.agent, "GET", PAY).status == 200
    assert "cannot be kept" in site.log.read_text()
    eventually(lambda: "lists cannot be saved" in site.log.read_text())


def test_a_folder_that_cannot_be_used_does_not_stop_the_start(site):
    site.state.write_text("a file")
    site.start_agent("--state", site.state)
    assert "cannot be used" in site.log.read_text() and site.add("a") == 200
    site.down()
    assert site.add("b") == 503
