"""What `discovery forward` keeps while no node responds, and over its own restarts."""
import contextlib
import json
import re
import signal
import socket
import subprocess
import sys
import threading
import time
from functools import partial
from pathlib import Path

import pytest

from harness import (
    DISCOVERY, Node, are_one_cluster, attempt, backend, eventually, free_port, native_target)

REGISTER, PAY = "/v1/agent/service/register", "/v1/health/service/pay"


@pytest.mark.parametrize("stop", [signal.SIGKILL, signal.SIGSTOP])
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
        return attempt(DISCOVERY, *words, "--server", site.agent).returncode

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
    eventually(lambda: site.node.instances("new"))
    eventually(lambda: not site.node.instances("old"))
    assert site.node.instances("pay")
    new.terminate()
    new.wait(20)


def test_a_write_is_carried_out_after_a_half_close(site):
    site.start_agent()
    body = json.dumps({"Name": "web"})
    with socket.create_connection(("127.0.0.1", site.agent.port)) as link:
        link.sendall(f"PUT {REGISTER} HTTP/1.1\r\nHost: localhost\r\n"
                     f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
        link.shutdown(socket.SHUT_WR)
        assert link.makefile().readline().split()[1] == "200"
    assert site.services() == {"web"}


def test_a_refresh_is_no_consumer_even_in_the_dialect_of_a_client(site):
    poll = partial(native_target, "polls", appid="pay", latest_timestamp=0)
    site.node.get(poll(hostname="refresh"), {"User-Agent": "blademaster discovery-command"})
    assert "refresh" not in str(site.node.read("consumers", appid="pay"))
    site.node.get(poll(hostname="program"), {"User-Agent": "blademaster"})
    eventually(lambda: "program" in str(site.node.read("consumers", appid="pay")))


def test_the_default_folder_keeps_writes_over_a_stop_that_names_them(site):
    home = ["env", "-u", "STATE_DIRECTORY", f"XDG_STATE_HOME={site.folder}/home"]
    site.start_agent(before=home)
    site.down()
    assert [site.add("a"), site.add("b")] == [200, 200]
    site.agent.stop(signal.SIGTERM)
    assert re.findall(r"registration of (\w) waits", site.log.read_text()) == ["a", "b"]
    folder = site.folder / "home/discovery" / f"forward-{site.agent.address.replace(':', '_')}"
    assert len(list(folder.iterdir())) == 2
    site.node.start()
    site.start_agent(before=home)
    eventually(lambda: site.services() == {"a", "b"})


@pytest.mark.long(20)
def test_readers_of_one_list_share_its_memory(site):
    for number in range(600):
        site.node.add_service(Name="big", ID=f"i{number}", Meta={"k": "a" * 500}, Tags=["b" * 999])
    site.start_agent()

    def peak():
        status = Path(f"/proc/{site.agent.process.pid}/status").read_text()
        return int(re.search(r"VmHWM:\s*(\d+)", status)[1])

    size = len(site.agent.get("/v1/health/service/big"))
    before = peak()
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(socket.socket()) for _ in range(200)]
        for link in links:
            link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            link.connect(("127.0.0.1", site.agent.port))
            link.sendall(b"GET /v1/health/service/big HTTP/1.1\r\nHost: localhost\r\n\r\n")
        assert {link.recv(12) for link in links} == {b"HTTP/1.1 200"}
        # Each socket may keep a copy of the first 128 KiB.
        assert (peak() - before) * 1024 < len(links) * size / 4


def test_watch_run_and_forward_go_on_with_a_node_that_they_have_learnt(site, dev_env):
    other = Node(site.programs, "consul.enabled = true", "--node", site.node, "--host", "other")
    port = free_port()
    other.start()
    eventually(lambda: are_one_cluster([site.node, other]))
    site.start_agent()
    watch = site.programs.start(
        DISCOVERY, "watch", "pay", "--server", site.node, stdout=subprocess.PIPE, text=True)
    job = site.programs.start(
        DISCOVERY, "run", "job", "one", "--server", site.node, "--addr", f"http://127.0.0.1:{port}",
        "--", sys.executable, "-m", "http.server", port, "--bind", "127.0.0.1")
    assert "p1" in watch.stdout.readline()
    eventually(lambda: other.instances("job"))
    site.node.kill()
    other.register("pay", "p2", backend("p2").url)
    assert "p2" in watch.stdout.readline()
    eventually(lambda: "p2" in site.agent.get(PAY))
    job.terminate()
    eventually(lambda: "one" not in other.records("job"))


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
        site.agent.stop(signal.SIGKILL)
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
    before = site.agent.send("GET", PAY)
    assert site.agent.send("GET", "/v1/catalog/services").status == 200
    site.down()
    assert [site.add("a"), site.add("b")] == [200, 200]
    site.agent.stop(signal.SIGTERM)
    files = sorted(site.state.iterdir())
    assert {file.stat().st_mode & 0o777 for file in files} == {0o600} and len(files) == 4
    assert not any(b"own-secret" in file.read_bytes() for file in files)
    for file in files:
        if b"catalog" in file.read_bytes() or b'"Name": "a"' in file.read_bytes():
            file.write_bytes(file.read_bytes()[:-1])
    site.start_agent("--state", site.state, before=own_token)
    assert site.log.read_text().count("is unreadable") == 2
    assert site.agent.send("GET", PAY) == before
    assert site.agent.send("GET", "/v1/catalog/services").status == 503
    site.agent.stop(signal.SIGKILL)
    site.start_agent("--state", site.state, before=["env", f"DISCOVERY_TOKEN={token}"],
                     server=site.node.address.replace("127.0.0.1", host))
    assert site.agent.send("GET", PAY).status == 503
    site.up()
    eventually(lambda: site.services() == {"b"})


def test_a_full_disk_refuses_writes_and_still_serves_lists(site):
    site.state.mkdir()
    script = 'mount -t tmpfs -o size=4k full "$0" && echo x >"$0/ballast" && exec "$@"'
    site.start_agent(
        "--state", site.state, before=["unshare", "--mount", "sh", "-c", script, site.state])
    assert site.add("a") == 200 and site.agent.send("GET", PAY).status == 200
    site.down()
    assert site.add("b") == 503 and site.agent.send("GET", PAY).status == 200
    assert "cannot be kept" in site.log.read_text()
    eventually(lambda: "lists cannot be saved" in site.log.read_text())


def test_a_folder_that_cannot_be_used_does_not_stop_the_start(site):
    site.state.write_text("a file")
    site.start_agent("--state", site.state)
    assert "cannot be used" in site.log.read_text() and site.add("a") == 200
    site.down()
    assert site.add("b") == 503
