"""`discovery watch`, and the file that it keeps."""
import subprocess

import pytest

from harness import DISCOVERY, ZONE, Node, StandIn, eventually


def render(programs, server, folder, *flags, **options):
    """Starts a `watch` of the app demo. Returns a function that reads its file."""
    (folder / "in").write_text("{{each demo}}\n{{host}}:{{port}}\n{{end}}\n")
    output = folder / "out"
    programs.start(DISCOVERY, "watch", "demo", "--server", server, "--env", "dev",
                   "--template", folder / "in", "--output", output, *flags, **options)
    return lambda: output.read_text().split() if output.exists() else None


def test_a_file_that_is_a_mount_is_overwritten(node, programs, tmp_path):
    node.register("demo", "a", "http://10.0.0.2")
    source, mount = tmp_path / "source", tmp_path / "mount"
    source.write_text("a text that is longer than the new one\n")
    mount.touch()
    (tmp_path / "in").write_text("{{each demo}}\n{{host}}:{{port}}\n{{end}}\n")
    watch = programs.start(
        "unshare", "--mount", "sh", "-ec", f'mount --bind {source} {mount}; exec "$@"', "-",
        DISCOVERY, "watch", "demo", "--server", node, "--env", "dev",
        "--template", tmp_path / "in", "--output", mount, stderr=subprocess.PIPE, text=True)
    eventually(lambda: source.read_text() == "10.0.0.2:80\n")
    assert "so it is overwritten" in watch.stderr.readline()


def test_hostnames_that_only_look_alike_are_two_instances(node, programs, tmp_path):
    text = render(programs, node, tmp_path)
    for number, name in enumerate(["caf\u00e9", "cafe\u0301"], 1):
        node.register("demo", name, f"http://10.0.0.{number}")
        eventually(lambda count=number: len(text() or []) == count and "127.0.0.1:1" not in text())
    node.cancel("demo", "caf\u00e9")
    eventually(lambda: text() == ["10.0.0.2:80"])


def test_an_app_whose_instances_all_wait_gets_its_file(node, programs, tmp_path):
    node.write("register", appid="demo", hostname="a", zone=ZONE, addrs="http://10.0.0.2", status=2)
    text = render(programs, node, tmp_path)
    eventually(lambda: text() == ["127.0.0.1:1"])


def test_a_node_that_has_just_started_empty_leaves_the_file_alone(programs, tmp_path):
    node, routes = Node(programs).start(), []

    def respond(request):
        routes.append(request.path.partition("?")[0])
        return request.pass_on(node)

    (tmp_path / "out").write_text("10.0.0.2:80\n")
    log = tmp_path / "log"
    text = render(programs, StandIn(respond).address, tmp_path, "--exec",
                  f"cat {tmp_path / 'out'} >> {log}")
    eventually(lambda: "/discovery/polls" in routes)
    assert text() == ["10.0.0.2:80"]
    node.register("demo", "b", "http://10.0.0.3")
    eventually(lambda: log.exists() and "10.0.0.3" in log.read_text())
    assert "127.0.0.1:1" not in log.read_text()


def test_the_command_ends_with_watch(node, programs, tmp_path):
    node.register("demo", "a", "http://10.0.0.2")
    ended = tmp_path / "ended"
    render(programs, node, tmp_path, "--exec", f"trap 'touch {ended}' TERM; sleep 30 & wait",
           stderr=subprocess.PIPE, text=True)
    watch = programs.all[-1]
    assert any("still runs" in line for line in watch.stderr)
    watch.kill()
    eventually(ended.exists)


@pytest.mark.release
def test_a_command_that_hangs_is_ended_for_a_newer_list(node, programs, tmp_path):
    node.register("demo", "a", "http://10.0.0.2")
    text = render(programs, node, tmp_path, "--exec",
                  f"! mkdir {tmp_path / 'once'} || exec sleep 100")
    eventually((tmp_path / "once").exists)
    node.register("demo", "b", "http://10.0.0.3")
    eventually(lambda: len(text()) == 2, 80)
