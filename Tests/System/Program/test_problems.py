"""The problems that a wrong clock, a disk, a rename or the rights of a file bring about."""
import json

import pytest

from harness import DISCOVERY, Node, backend, eventually, faked_time, free_address, free_port, run


def start_cluster(programs, folder, launchers):
    addresses = [free_address() for _ in launchers]
    nodes = [Node(programs, f"nodes = {addresses}", "--host", f"node{index}", "--store",
                  folder / str(index), address=addresses[index], before=launcher).launch()
             for index, launcher in enumerate(launchers)]
    eventually(lambda: ask(nodes[0], "upgrade-check", "--count", len(nodes))[0] == 0, 60)
    return nodes


def ask(node, *words):
    """The exit code, and the kind and the node of each problem."""
    ended = node.attempt(*words, "--json")
    problems = json.loads(ended.stdout or "{}").get("problems", [])
    return ended.returncode, [(each["kind"], each["subject"].split()[0]) for each in problems]


@pytest.mark.long(25)
def test_all_nodes_blame_the_one_wrong_clock(programs, tmp_path):
    # libfaketime delays each timer by the error of the clock, so the error is small.
    nodes = start_cluster(programs, tmp_path, [[], faked_time(FAKETIME=-15), []])
    for node in nodes:
        eventually(lambda: "wrong_clock" in node.get("/discovery/status"), 120)
    assert ask(nodes[0], "status") == (1, [("wrong_clock", "node1")])
    assert ask(nodes[0], "upgrade-check") == (0, [])


@pytest.mark.long(20)
@pytest.mark.needs("strace")
def test_a_hung_disk_forbids_a_restart(programs, tmp_path):
    nodes = start_cluster(programs, tmp_path, [[], []])
    files = [word for path in (tmp_path / "1").glob("registry.db*") for word in ("-P", path)]
    programs.start(
        "strace", "-qq", "-o", "/dev/null", "-f", "-p", nodes[1].process.pid, *files,
        "-e", "inject=pwrite64,fsync,fdatasync:delay_enter=100s")

    def is_forbidden():
        nodes[0].register("demo", str(free_port()), "http://127.0.0.1:9")
        return ask(nodes[0], "upgrade-check") == (1, [("store_failing", "node1")])

    eventually(is_forbidden, 60)


@pytest.mark.needs("strace")
def test_a_file_system_without_locks_blames_no_process(programs, tmp_path):
    strace = "strace -qq -o /dev/null -f -e inject=flock:error=ENOLCK setpriv --pdeathsig KILL"
    log, store = tmp_path / "log", tmp_path / "store"
    node = Node(programs, "", "--store", store, before=strace.split(), stderr=log.open("w")).start()
    eventually(lambda: "store_failing" in node.get("/discovery/status"), 60)
    assert "No locks available" in log.read_text() and "in use" not in log.read_text()


@pytest.mark.parametrize("zone, env", [("new", "dev"), ("old", "prod")])
def test_the_procedure_for_a_rename_strands_nothing(programs, zone, env):
    """The steps of "Rename a zone or an env" in docs/guides/clustering.md."""
    settings = 'cluster.name = "shop"\nconsul.enabled = true\n'
    ports = [backend().server_port for _ in range(2)]

    def start(zone, env, seeds, port):
        node = Node(programs, settings + seeds, "--zone", zone, "--env", env, "--host",
                    f"{zone}-{env}", "--store", programs.new_folder()).start()
        body = {"Name": "web", "ID": f"web-{port}", "Address": "127.0.0.1", "Port": port}
        eventually(lambda: node.call("PUT", "/v1/agent/service/register", body), 30)
        return node

    def listed(node):
        entries = node.json("GET", "/v1/health/service/web?passing")
        return [each["Service"]["Port"] for each in entries]

    old = start("old", "dev", "", ports[0])
    new = start(zone, env, f'{"nodes" if zone == "old" else "zones.old"} = ["{old}"]', ports[1])
    eventually(lambda: (listed(old), listed(new)) == (ports[:1], ports[1:]), 30)
    old.call("PUT", f"/v1/agent/service/deregister/web-{ports[0]}")
    assert [old.stop(), new.stop()] == [0, 0]
    new.file.write_text(settings)
    new.start()
    eventually(lambda: listed(new) == ports[1:] and ask(new, "status") == (0, []), 30)


def test_files_that_only_root_may_use_are_named(programs, tmp_path):
    acl = programs.save("acl", "[others]")
    # Without its capabilities, root obeys the mode of a file as any user does.
    node = Node(programs, f"""
        env = {{zone = "sh001", DeployEnv = "dev"}}
        auth = {{mode = "report", file = "{acl}"}}
        audit.file = "{tmp_path}/missing/audit.log"
        """, before=["setpriv", "--bounding-set=-all", "--inh-caps=-all"]).start()
    eventually(lambda: "audit_failing" in node.get("/discovery/status"), 30)
    acl.chmod(0)
    eventually(lambda: "permission for auth.file" in node.get("/discovery/status"), 30)
    checked = run(DISCOVERY, "check-config", node.file)
    assert f"# warning: only root may read {acl}" in checked
    assert "# warning: audit.file" in checked
