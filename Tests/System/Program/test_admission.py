"""Who gets in: machines that act as nodes, callers of the admin port, and foreign heartbeats."""
import http.server
import json
import socket
import subprocess
import threading
import urllib.error
import urllib.parse
import urllib.request

import pytest

from support import DISCOVERY, GATEWAY, HTTP, Host, eventually, get, instances, register

OLD, NEW = "old-0123456789abcdef", "new-0123456789abcdef"


class Node:
    def __init__(self, host, folder, seeds=(), settings="", tokens=()):
        self.host, self.address = host, f"{host.address}:7171"
        self.admin = f"http://{host.address}:7172"
        self.file, self.token_file = (folder / f"{host.address}.{end}" for end in ("toml", "txt"))
        if tokens:
            self.set_tokens(*tokens)
            settings += f'\ncluster.token_file = "{self.token_file}"'
        self.settings = settings + "\ncluster.join_seconds = 1\n"
        self.set_seeds(*seeds)
        self.process = host.start(
            DISCOVERY, "serve", "--config", self.file, "--listen", "0.0.0.0:7171", "--admin",
            "0.0.0.0:7172", "--zone", "z", "--env", "dev", "--host", host.address)
        eventually(lambda: instances(self.address, "infra.discovery", "dev"), 30)

    def set_seeds(self, *seeds):
        self.file.write_text(f"nodes = {json.dumps([f'{each}:7171' for each in seeds])}\n"
                             + self.settings)

    def set_tokens(self, *tokens):
        draft = self.token_file.with_suffix(".new")
        draft.write_text("".join(f"{token}\r\n" for token in tokens))
        draft.replace(self.token_file)

    def reload(self):
        assert self.host.start(DISCOVERY, "reload").wait() == 0

    def problems(self):
        status = json.loads(get(f"http://{self.address}/discovery/status"))["data"]
        return {each["kind"]: json.dumps(each) for each in status["problems"]}

    def members(self):
        return set(instances(self.address, "infra.discovery", "dev"))


def code(node, route, headers=None, **form):
    form = {"appid": "shop", "hostname": "one", "env": "dev", "zone": "z"} | form
    request = urllib.request.Request(
        f"http://{node.address}/discovery/{route}", urllib.parse.urlencode(form).encode(),
        headers or {})
    with HTTP.open(request, timeout=5) as response:
        return json.load(response)["code"]


def read_code(node):
    return json.loads(get(f"http://{node.address}/discovery/fetch?appid=shop&env=dev&status=1"))[
        "code"]


def page(url, method="GET", **headers):
    try:
        with HTTP.open(urllib.request.Request(url, None, headers, method=method), timeout=9):
            return 200
    except urllib.error.HTTPError as error:
        return error.code


def curl(host, *words):
    """Whether a request from the host succeeds."""
    return host.start("/usr/bin/curl", "-fso", "/dev/null", *words).wait() == 0


def test_a_machine_joins_only_once_it_is_a_seed(programs, tmp_path):
    first = Node(Host(programs, tmp_path), tmp_path)
    register(first.address, "shop", "one", "http://10.0.0.1:80", "dev", "z")
    laptop = Node(Host(programs, tmp_path), tmp_path, [first.host.address])
    assert laptop.host.address in eventually(lambda: first.problems().get("peer_refused"), 30)
    assert laptop.host.address in eventually(lambda: laptop.problems().get("peer_refusing"), 30)
    assert first.members() == {first.host.address}
    assert read_code(laptop) == -500

    first.set_seeds(laptop.host.address)
    first.reload()
    eventually(lambda: list(instances(laptop.address, "shop", "dev")) == ["one"], 20)
    eventually(lambda: len(first.members()) == 2)


def test_a_node_calls_from_its_address_among_the_seeds(programs, tmp_path):
    one, other = Host(programs, tmp_path), Host(programs, tmp_path)
    second = "10.77.0.254"
    assert other.start("/usr/sbin/ip", "address", "add", f"{second}/24", "dev", "eth0").wait() == 0
    other.address = second
    seeds = [one.address, second]
    nodes = [Node(one, tmp_path, seeds),
             Node(other, tmp_path, seeds, f'cluster.advertise = "{second}:7171"')]
    register(nodes[1].address, "shop", "one", "http://10.0.0.1:80", "dev", "z")
    eventually(lambda: list(instances(nodes[0].address, "shop", "dev")) == ["one"])
    assert "peer_refused" not in nodes[0].problems()


def test_a_seed_may_replicate_and_nothing_else(programs, tmp_path):
    node = Node(Host(programs, tmp_path), tmp_path, [GATEWAY])
    write = {"status": 1, "addrs": "http://10.0.0.1:80", "replication": "true"}
    assert code(node, "register", {"X-Forwarded-For": "192.0.2.1"}, **write) == -403
    assert code(node, "register", **write) == 0
    assert code(node, "drain", seconds=60, reason="none", force="true") == -403


def test_a_seed_s_name_is_resolved_again_before_a_refusal(programs, dns, tmp_path):
    node = Node(Host(programs, tmp_path), tmp_path, ["seeds"])
    write = {"status": 1, "addrs": "http://10.0.0.1:80", "replication": "true"}
    assert code(node, "register", **write) == -403
    dns.names["seeds"] = [GATEWAY]
    assert code(node, "register", **write) == 0


def accepts(node, token):
    return page(f"{node.admin}/clients", **{"Discovery-Token": token}) == 200


def test_nodes_with_one_common_seed_change_their_token(programs, tmp_path):
    seed = Node(Host(programs, tmp_path), tmp_path, tokens=[OLD])
    others = [
        Node(Host(programs, tmp_path), tmp_path, [seed.host.address], tokens=[OLD])
        for _ in range(2)]
    nodes = [seed, *others]
    eventually(lambda: all(len(node.members()) == 3 for node in nodes))
    for step, tokens in enumerate([(OLD, NEW, "third-0123456789abcdef"), (NEW, OLD), (NEW,)]):
        for node in nodes:
            node.set_tokens(*tokens)
            eventually(lambda: [accepts(node, each) for each in (OLD, "third-0123456789abcdef")]
                       == [OLD in tokens, step == 0], 20)
    seed.process.kill()
    for index, node in enumerate(others):
        register(node.address, "shop", f"at-{index}", "http://10.0.0.1:80", "dev", "z")
    eventually(lambda: all(len(instances(node.address, "shop", "dev")) == 2 for node in others))


def test_a_token_file_that_is_cut_off_is_not_taken(programs, tmp_path):
    node = Node(Host(programs, tmp_path), tmp_path, tokens=[OLD])
    node.set_tokens(OLD[:-2])
    eventually(lambda: "file_ignored" in node.problems(), 20)
    assert accepts(node, OLD) and not accepts(node, OLD[:-2])


def test_a_member_that_is_no_seed_learns_no_token(programs, tmp_path):
    seen = []

    class Member(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            seen.append(self.headers["Discovery-Token"])
            self.send_error(503)

    node = Node(Host(programs, tmp_path), tmp_path, tokens=[NEW, OLD])
    with http.server.ThreadingHTTPServer((GATEWAY, 0), Member) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        address = f"http://{GATEWAY}:{server.server_port}"
        assert code(node, "register", {"Discovery-Token": OLD}, appid="infra.discovery",
                    status=1, addrs=address) == 0
        proof = eventually(lambda: seen)[0]
        server.shutdown()
    assert proof.startswith("sha256:") and not accepts(node, proof)
    write = {"status": 1, "addrs": address, "replication": "true"}
    assert code(node, "register", {"Discovery-Token": proof}, **write) == -403


@pytest.mark.parametrize("tokens", [(), (OLD,)])
def test_the_pages_for_operators(programs, tmp_path, tokens):
    audit = tmp_path / "audit.log"
    node = Node(Host(programs, tmp_path), tmp_path, [], f'audit.file = "{audit}"', tokens)
    for path, method in ("backup", "GET"), ("clients", "GET"), ("reload", "POST"):
        assert page(f"{node.admin}/{path}", method) == 401
        with_token = page(f"{node.admin}/{path}", method, Authorization=f"Bearer {OLD}")
        assert with_token == (200 if tokens else 401)
        local = ["-X", method, f"http://127.0.0.1:7172/{path}"]
        assert curl(node.host, *local) == (path != "backup" or not tokens)
        assert not curl(node.host, "-H", "X-Forwarded-For: 192.0.2.1", *local)
    assert page(f"{node.admin}/metrics") == 200
    eventually(lambda: audit.read_text().count('"message":"backup"') == 1)


def with_acls(programs, tmp_path):
    file, tokens = tmp_path / "acl.toml", {}
    for name, *rights in ("team", "--write", "dev/shop", "--read", "dev/shop"), (
            "ops", "--operator", "--read", "*"):
        made = subprocess.run(
            [DISCOVERY, "token", "new", name, *rights, "--file", file, "--json"],
            capture_output=True, check=True)
        tokens[name] = {"Discovery-Token": json.loads(made.stdout)["token"]}
    settings = f'auth.mode = "enforce"\nauth.file = "{file}"'
    return Node(Host(programs, tmp_path), tmp_path, [], settings, [OLD]), tokens


def test_a_heartbeat_needs_the_address_or_the_right(programs, tmp_path):
    node, tokens = with_acls(programs, tmp_path)
    stranger = Host(programs, tmp_path)
    with socket.create_server((GATEWAY, 0)) as port:
        assert code(node, "register", tokens["team"], status=1,
                    addrs=f"tcp://{GATEWAY}:{port.getsockname()[1]}",
                    metadata='{"discovery.check":"ttl=60s"}') == 0
        assert code(node, "renew") == 0
        for token, expected in ("", -404), (tokens["team"]["Discovery-Token"], 0):
            result = tmp_path / "result"
            stranger.start(
                "/usr/bin/curl", "-so", result, "-H", f"Discovery-Token: {token}", "-d",
                "appid=shop&hostname=one&env=dev&zone=z", f"{node.address}/discovery/renew").wait()
            assert json.loads(result.read_text())["code"] == expected


def test_operators_and_teams_under_enforced_acls(programs, tmp_path):
    node, tokens = with_acls(programs, tmp_path)
    assert code(node, "register", tokens["team"], status=1, addrs="http://10.0.0.1:80") == 0
    drain = ["drain", "shop", "one", "--env", "dev", "--for", "1m", "--reason", "none", "--force"]
    assert node.host.start(DISCOVERY, *drain).wait() == 2

    for name, expected in ("team", 3), ("ops", 0):
        variables = {"DISCOVERY_TOKEN": tokens[name]["Discovery-Token"], "DEPLOY_ENV": "dev"}
        assert node.host.start(DISCOVERY, "status", env=variables).wait() == expected

    dead = {"appid": "infra.discovery", "hostname": "dead"}
    assert code(node, "register", {"Discovery-Token": OLD}, status=1,
                addrs=f"http://{GATEWAY}:1", **dead) == 0
    assert code(node, "register", tokens["ops"], status=1, addrs="http://10.0.0.1:1",
                **dead) == -403
    assert [code(node, "cancel", tokens[name], **dead) for name in ("team", "ops")] == [-403, 0]
