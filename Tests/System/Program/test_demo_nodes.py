"""The nodes of compose.yaml and of the image, without a container runtime."""
import os
import signal
import subprocess

import pytest
import yaml

from harness import DISCOVERY, ROOT, Client, Host, Node, are_one_cluster, children, eventually, get

SERVICES = yaml.safe_load((ROOT / "compose.yaml").read_text())["services"]


@pytest.fixture
def start(programs, dns, tmp_path):
    """As in Docker, a name exists only once its container runs."""
    def start(name):
        host, service = Host(programs), SERVICES[name]
        dns.names[name] = [host.address]
        words = [each.replace("/demo/", f"{ROOT}/config/demo/") for each in service["command"]]
        host.start(DISCOVERY, *words, "--host", name, "--store", tmp_path / name,
                   "--advertise", f"{host.address}:7171", env=service["environment"])
        eventually(lambda: get(f"http://{host.address}:7172/readyz"), 20)
        return Client(host.node_address())
    return start


def test_two_nodes_meet_without_node1_which_joins_later(start):
    nodes = [start("node2"), start("node3")]
    eventually(lambda: are_one_cluster(nodes), 20)
    nodes.append(start("node1"))
    eventually(lambda: are_one_cluster(nodes), 20)


def test_a_check_may_name_another_address_of_the_host(start):
    address = "10.77.0.254"
    check = {"HTTP": f"http://{address}/health", "Interval": "1s"}
    start("node1").add_service(Name="shop", Address=address, Port=80, Check=check)


def test_a_first_process_that_crashes_ends_although_nobody_reads_its_log(programs):
    unread, log = os.pipe()
    # The image's program has no shared Swift libraries, which bring their own handler.
    outer = Node(
        programs, before=["unshare", "--fork", "--kill-child", "--pid", "--mount-proc"],
        stderr=log, env=os.environ | {"SWIFT_BACKTRACE": "enable=no"}).start().process
    filler = os.open(f"/proc/self/fd/{log}", os.O_WRONLY | os.O_NONBLOCK)
    with pytest.raises(BlockingIOError):
        while True:
            os.write(filler, b"x")
    os.kill(*children(outer.pid), signal.SIGSEGV)
    assert outer.wait(30) == 128 + signal.SIGSEGV
    for descriptor in unread, log, filler:
        os.close(descriptor)


@pytest.mark.skipif(not (ROOT / ".git").exists(), reason="needs a clone")
def test_git_for_windows_checks_the_scripts_out_with_line_feeds():
    for path in ["config/oci/sources.sh", "config/deps.sh", "config/demo/provider.sh",
                 "Makefile"]:
        text = subprocess.run(
            ["git", "-c", "core.autocrlf=true", "-c", "safe.directory=*", "cat-file", "--filters",
             f"HEAD:{path}"], cwd=ROOT, check=True, capture_output=True).stdout
        assert b"\n" in text and b"\r" not in text
