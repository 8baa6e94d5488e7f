"""The problems that need a foreign program to bring them about."""
import json
import os
import subprocess
from pathlib import Path

from support import DISCOVERY, eventually, free_port, get, needs, register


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
