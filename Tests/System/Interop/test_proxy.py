"""docs/guides/proxy.md, with a real nginx before three nodes. Its network 10.1 becomes 127.1."""
import http.client
import json
import re
import subprocess
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest

from support import DISCOVERY, GATEWAY, ROOT, eventually, get, instances, needs

pytestmark = needs("nginx")

PAGE = (ROOT / "docs/guides/proxy.md").read_text().replace("10.1.", "127.1.")
NGINX, SETTINGS = (re.search(f"```{kind}\n(.*?)```", PAGE, re.S)[1] for kind in ["nginx", "toml"])
NODES = re.findall(r"server ([\d.]+):7171\b", NGINX)
PROXY = re.search(r"listen (\S+);", NGINX)[1]
# A forwarded loopback address would stand for the machine of the proxy.
CLIENT = GATEWAY


def start_nginx(programs, folder):
    kinds = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    paths = "".join(f"{kind}_temp_path {folder / kind};" for kind in kinds)
    (folder / "nginx.conf").write_text(f"""
        daemon off; master_process off; pid {folder}/pid; user root;
        events {{}}
        http {{ access_log off; {paths} {NGINX} }}""")
    programs.start("nginx", "-c", folder / "nginx.conf", "-e", "stderr")
    eventually(lambda: get(f"http://{PROXY}/discovery/nodes"))


def start_node(programs, folder, host):
    return programs.start(
        DISCOVERY, "serve", "--config", folder / "node.toml", "--listen", f"{host}:7171", "--admin",
        f"{host}:7172", "--host", host, "--zone", "sh001", "--env", "dev", "--store", folder / host)


@pytest.fixture
def nodes(programs, tmp_path):
    """The processes by their hosts."""
    file = tmp_path / "node.toml"
    file.write_text(f"nodes = {[f'{host}:7171' for host in NODES]}\n{SETTINGS}")
    processes = {host: start_node(programs, tmp_path, host) for host in NODES}
    status = [DISCOVERY, "status", "--count", "3", "--server", f"{NODES[0]}:7171"]
    eventually(lambda: subprocess.run(status).returncode == 0, 60)
    start_nginx(programs, tmp_path)
    return processes


def call(method, route, headers=None, **parameters):
    """Calls the proxy from the client's address, for the app `shop`."""
    connection = http.client.HTTPConnection(PROXY, timeout=50, source_address=(CLIENT, 0))
    query = urllib.parse.urlencode({"appid": "shop", "env": "dev", **parameters})
    connection.request(method, f"/discovery/{route}?{query}", headers=headers or {})
    with connection.getresponse() as response:
        return json.load(response)


def register(name, headers=None):
    fields = {"hostname": name, "zone": "sh001", "status": 1, "addrs": "http://127.1.1.2:80"}
    assert call("POST", "register", headers, **fields)["code"] == 0


def first_list():
    """The timestamp of a list with one instance, which all nodes have."""
    register("first")
    eventually(lambda: all(instances(f"{host}:7171", "shop", "dev") for host in NODES))
    return call("GET", "fetch", status=1)["data"]["latest_timestamp"]


def poll(timestamp):
    return call("GET", "polls", hostname="consumer", latest_timestamp=timestamp)


def holder():
    """The host of the node that holds a poll."""
    return eventually(lambda: next((
        host for host in NODES
        if re.search(r"(?m)^discovery_pollers 1$", get(f"http://{host}:7172/metrics"))), None))


def test_a_long_poll_lasts_until_the_node_ends_it_or_the_list_changes(nodes):
    timestamp = first_list()
    assert poll(timestamp)["code"] == -304
    with ThreadPoolExecutor() as pool:
        held = pool.submit(poll, timestamp)
        holder()
        register("second")
        assert '"second"' in json.dumps(held.result(10)["data"])


def test_the_nodes_see_the_address_of_the_client_whatever_header_it_sends(nodes):
    register("first", {"X-Forwarded-For": "10.77.0.99"})

    def clients():
        return "".join(get(f"http://{host}:7172/clients") for host in NODES)

    eventually(lambda: CLIENT in clients())
    assert "10.77.0.99" not in clients()


def test_clients_go_on_when_a_node_stops(nodes):
    timestamp = first_list()
    with ThreadPoolExecutor() as pool:
        held = pool.submit(poll, timestamp)
        stopping = nodes[holder()]
        stopping.terminate()
        assert held.result(10)["code"] == -503
        assert stopping.wait(20) == 0
        held = pool.submit(poll, timestamp)
        # One write for each turn of the round robin.
        for number in range(len(NODES)):
            register(f"later-{number}")
        assert '"later-0"' in json.dumps(held.result(10)["data"])


def test_no_request_fails_while_all_nodes_restart_in_quick_turns(programs, tmp_path, nodes):
    first_list()
    check = [DISCOVERY, "upgrade-check", "--count", "3", "--server", f"{NODES[0]}:7171"]

    def use_every_node():
        for _ in NODES:
            register("first")
            assert '"first"' in json.dumps(call("GET", "fetch", status=1))

    for host in NODES:
        nodes[host].terminate()
        while nodes[host].poll() is None:
            use_every_node()
        use_every_node()
        start_node(programs, tmp_path, host)
        deadline = time.monotonic() + 60
        while subprocess.run(check).returncode != 0:
            assert time.monotonic() < deadline
            use_every_node()


def test_the_route_nodes_names_the_nodes_and_readyz_is_on_the_admin_port(nodes):
    listed = call("GET", "nodes")["data"]
    assert sorted(each["addr"] for each in listed) == [f"{host}:7171" for host in NODES]
    assert get(f"http://{NODES[0]}:7172/readyz") == "ok\n"
    with pytest.raises(OSError, match="404"):
        get(f"http://{PROXY}/readyz")
