"""The problems that need a foreign program to bring them about."""
import json
import os
import subprocess
from pathlib import Path

import pytest

from support import (
    DISCOVERY, eventually, free_port, get, needs, register, start_backend, status_of)


def start_cluster(programs, folder, launchers):
    addresses = [f"127.0.0.1:{free_port()}" for _ in launchers]
    processes = [
        programs.start(
            *launcher, DISCOVERY, "serve", "--listen", address, "--admin", "", "--zone", "sh001",
            "--env", "dev", "--host", f"node{index}", "--store", folder / str(index),
            env=os.environ | {"DISCOVERY_NODES": ",".join(addresses)})
        for index, (address, launcher) in enumerate(zip(addresses, launchers))]
    count = str(len(addresses))
    eventually(lambda: ask(addresses[0], "upgrade-check", "--count", count)[0] == 0, 60)
    return addresses, processes


def ask(node, *words):
    """The exit code, and the kind and the node of each problem."""
    ended = subprocess.run([DISCOVERY, *words, "--json", "--server", node], capture_output=True)
    problems = json.loads(ended.stdout or "{}").get("problems", [])
    return ended.returncode, [(each["kind"], each["subject"].split()[0]) for each in problems]


def test_all_nodes_blame_the_one_wrong_clock(programs, tmp_path):
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
    # libfaketime changes the environment of its first process, so that is a second `env`.
    # It also delays each timer by the error of the clock, so the error is small.
    late = [
        "env", f"LD_PRELOAD={library}", "FAKETIME=-15", "FAKETIME_DONT_FAKE_MONOTONIC=1", "env"]
    nodes, _ = start_cluster(programs, tmp_path, [[], late, []])
    for node in nodes:
        eventually(lambda: "wrong_clock" in get(f"http://{node}/discovery/status"), 120)
    assert ask(nodes[0], "status") == (1, [("wrong_clock", "node1")])
    assert ask(nodes[0], "upgrade-check") == (0, [])


@needs("strace")
def test_a_hung_disk_forbids_a_restart(programs, tmp_path):
    nodes, processes = start_cluster(programs, tmp_path, [[], []])
    files = [word for path in (tmp_path / "1").glob("registry.db*") for word in ("-P", path)]
    programs.start(
        "strace", "-qq", "-o", "/dev/null", "-f", "-p", processes[1].pid, *files,
        "-e", "inject=pwrite64,fsync,fdatasync:delay_enter=100s")

    def is_forbidden():
        register(nodes[0], "demo", str(free_port()), "http://127.0.0.1:9", "dev", "sh001")
        return ask(nodes[0], "upgrade-check") == (1, [("store_failing", "node1")])

    eventually(is_forbidden, 60)


@needs("strace")
def test_a_file_system_without_locks_blames_no_process(programs, tmp_path):
    node, log = f"127.0.0.1:{free_port()}", tmp_path / "log"
    programs.start(
        "strace", "-qq", "-o", "/dev/null", "-f", "-e", "inject=flock:error=ENOLCK",
        "setpriv", "--pdeathsig", "KILL", DISCOVERY, "serve", "--listen", node, "--admin", "",
        "--store", tmp_path / "store", stderr=log.open("w"))
    eventually(lambda: "store_failing" in get(f"http://{node}/discovery/status"), 60)
    assert "No locks available" in log.read_text() and "in use" not in log.read_text()


@pytest.mark.parametrize("zone, env", [("new", "dev"), ("old", "prod")])
def test_the_procedure_for_a_rename_strands_nothing(programs, tmp_path, zone, env):
    """The steps of "Rename a zone or an env" in docs/guides/clustering.md."""
    old, new = (f"127.0.0.1:{free_port()}" for _ in range(2))
    ports = [int(start_backend("").rpartition(":")[2]) for _ in range(2)]

    def start(address, zone, env, seeds):
        file = tmp_path / f"{zone}-{env}.toml"
        file.write_text(f'cluster.name = "shop"\nconsul.enabled = true\n{seeds}')
        return programs.start(
            DISCOVERY, "serve", "--config", file, "--listen", address, "--admin", "", "--zone",
            zone, "--env", env, "--host", file.stem, "--store", tmp_path / file.stem)

    def provide(node, port):
        body = {"Name": "web", "ID": f"web-{port}", "Address": "127.0.0.1", "Port": port}
        url = f"http://{node}/v1/agent/service/register"
        eventually(lambda: status_of("PUT", url, body) == 200, 30)

    def listed(node):
        entries = json.loads(get(f"http://{node}/v1/health/service/web?passing"))
        return [each["Service"]["Port"] for each in entries]

    first = start(old, "old", "dev", "")
    provide(old, ports[0])
    seeds = f'nodes = ["{old}"]' if zone == "old" else f'zones.old = ["{old}"]'
    second = start(new, zone, env, seeds)
    provide(new, ports[1])
    eventually(lambda: (listed(old), listed(new)) == (ports[:1], ports[1:]), 30)
    assert status_of("PUT", f"http://{old}/v1/agent/service/deregister/web-{ports[0]}") == 200
    for process in (first, second):
        process.terminate()
        assert process.wait(30) == 0
    start(new, zone, env, "")
    eventually(lambda: listed(new) == ports[1:] and ask(new, "status") == (0, []), 30)


def test_files_that_only_root_may_use_are_named(programs, tmp_path):
    acl, settings, node = tmp_path / "acl", tmp_path / "node.toml", f"127.0.0.1:{free_port()}"
    acl.write_text("[others]")
    settings.write_text(f"""
        env = {{zone = "sh001", DeployEnv = "dev"}}
        auth = {{mode = "report", file = "{acl}"}}
        audit.file = "{tmp_path}/missing/audit.log"
        """)
    # Without its capabilities, root obeys the mode of a file as any user does.
    programs.start(
        "setpriv", "--bounding-set=-all", "--inh-caps=-all", DISCOVERY, "serve", "--config",
        settings, "--listen", node, "--admin", "")
    eventually(lambda: "audit_failing" in get(f"http://{node}/discovery/status"), 30)
    acl.chmod(0)
    eventually(lambda: "permission for auth.file" in get(f"http://{node}/discovery/status"), 30)
    checked = subprocess.check_output([DISCOVERY, "check-config", settings], text=True)
    assert f"# warning: only root may read {acl}" in checked
    assert "# warning: audit.file" in checked
