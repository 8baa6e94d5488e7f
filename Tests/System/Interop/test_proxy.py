"""docs/guides/proxy.md, with a real nginx before three nodes. Its network 10.1 becomes 127.1."""
import json
import re
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import GATEWAY, ROOT, Client, Node, eventually, get

pytestmark = pytest.mark.needs("nginx")

PAGE = (ROOT / "docs/guides/proxy.md").read_text().replace("10.1.", "127.1.")
NGINX, SETTINGS = (re.search(f"```{kind}\n(.*?)```", PAGE, re.S)[1] for kind in ["nginx", "toml"])
NODES = re.findall(r"server ([\d.]+):7171\b", NGINX)
PROXY = re.search(r"listen (\S+);", NGINX)[1]
# A forwarded loopback address would stand for the machine of the proxy.
CLIENT = Client(PROXY, 50, source=GATEWAY)


def start_nginx(programs, folder):
    kinds = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    paths = "".join(f"{kind}_temp_path {folder / kind};" for kind in kinds)
    (folder / "nginx.conf").write_text(f"""
        daemon off; master_process off; pid {folder}/pid; user root;
        events {{}}
        http {{ access_log off; {paths} {NGINX} }}""")
    programs.start("nginx", "-c", folder / "nginx.conf", "-e", "stderr")
    eventually(lambda: get(f"http://{PROXY}/discovery/nodes"))


@pytest.fixture
def nodes(programs, tmp_path):
    """By their hosts."""
    settings = f"nodes = {[f'{host}:7171' for host in NODES]}\n{SETTINGS}"
    nodes = {
        host: Node(programs, settings, "--admin", f"{host}:7172", "--host", host, "--store",
                   tmp_path / host, address=f"{host}:7171").launch() for host in NODES}
    eventually(lambda: nodes[NODES[0]].run("status", "--count", 3), 60)
    start_nginx(programs, tmp_path)
    return nodes


def register(name, client=CLIENT):
    client.register("shop", name, "http://127.1.1.2:80")


def first_list(nodes):
    """The timestamp of a list with one instance, which all nodes have."""
    register("first")
    eventually(lambda: all(node.instances("shop") for node in nodes.values()))
    return CLIENT.read("fetch", appid="shop", status=1)["latest_timestamp"]


def poll(timestamp):
    return CLIENT.ask("GET", "polls", appid="shop", hostname="consumer", latest_timestamp=timestamp)


def holder():
    """The host of the node that holds a poll."""
    return eventually(lambda: next(
        (host for host in NODES if Client(f"{host}:7172").metric("discovery_pollers") == 1), None))


@pytest.mark.long(35)
def test_a_long_poll_lasts_until_the_node_ends_it_or_the_list_changes(nodes):
    timestamp = first_list(nodes)
    assert poll(timestamp)["code"] == -304
    with ThreadPoolExecutor() as pool:
        held = pool.submit(poll, timestamp)
        holder()
        register("second")
        assert '"second"' in json.dumps(held.result(10)["data"])


def test_the_nodes_see_the_address_of_the_client_whatever_header_it_sends(nodes):
    liar = Client(PROXY, source=GATEWAY)
    liar.headers["X-Forwarded-For"] = "10.77.0.99"
    register("first", liar)

    def clients():
        return "".join(get(f"http://{host}:7172/clients") for host in NODES)

    eventually(lambda: GATEWAY in clients())
    assert "10.77.0.99" not in clients()


def test_clients_go_on_when_a_node_stops(nodes):
    timestamp = first_list(nodes)
    with ThreadPoolExecutor() as pool:
        held = pool.submit(poll, timestamp)
        stopping = nodes[holder()].process
        stopping.terminate()
        assert held.result(10)["code"] == -503
        assert stopping.wait(20) == 0
        held = pool.submit(poll, timestamp)
        # One write for each turn of the round robin.
        for number in range(len(NODES)):
            register(f"later-{number}")
        assert '"later-0"' in json.dumps(held.result(10)["data"])


def test_no_request_fails_while_all_nodes_restart_in_quick_turns(nodes):
    first_list(nodes)

    def use_every_node():
        for _ in NODES:
            register("first")
            assert "first" in CLIENT.instances("shop")

    for node in nodes.values():
        node.process.terminate()
        while node.process.poll() is None:
            use_every_node()
        use_every_node()
        node.launch()
        deadline = time.monotonic() + 60
        while nodes[NODES[0]].attempt("upgrade-check", "--count", 3).returncode != 0:
            assert time.monotonic() < deadline
            use_every_node()


def test_the_route_nodes_names_the_nodes_and_readyz_is_on_both_ports(nodes):
    listed = CLIENT.read("nodes")
    assert sorted(each["addr"] for each in listed) == [f"{host}:7171" for host in NODES]
    assert get(f"http://{NODES[0]}:7172/readyz") == "ok\n"
    assert CLIENT.send("GET", "/readyz").text == "ok\n"
