"""Who gets in: machines that act as nodes, callers of the admin port, and foreign heartbeats."""
import json
import socket

import pytest

from harness import (
    DISCOVERY, GATEWAY, ZONE, Client, Host, Node, Response, StandIn, are_one_cluster, eventually,
    new_token, run)

OLD, NEW = "old-0123456789abcdef", "new-0123456789abcdef"
REPLICATED = {"status": 1, "addrs": "http://10.0.0.1:80", "replication": "true"}


class Machine(Node):
    """A node on a host of its own, with all ports open."""

    def __init__(self, programs, seeds=(), settings="", tokens=(), host=None):
        self.host = host = host or Host(programs)
        self.admin, self.token_file = Client(f"{host.address}:7172"), host.save("tokens", "")
        if tokens:
            self.set_tokens(*tokens)
            settings += f'\ncluster.token_file = "{self.token_file}"'
        self.settings = settings + "\ncluster.join_seconds = 1\n"
        super().__init__(
            host, "", "--listen", "0.0.0.0:7171", "--admin", "0.0.0.0:7172", "--host", host.address)
        self.set_seeds(*seeds)
        self.start()

    def is_ready(self):
        return self.instances("infra.discovery")

    def set_seeds(self, *seeds):
        self.file.write_text(f"nodes = {[f'{each}:7171' for each in seeds]}\n{self.settings}")

    def set_tokens(self, *tokens):
        draft = self.token_file.with_suffix(".new")
        draft.write_text("".join(f"{token}\r\n" for token in tokens))
        draft.replace(self.token_file)

    def problems(self):
        return {each["kind"]: json.dumps(each) for each in self.read("status")["problems"]}


def code(node, route, token="", proxy_for="", **form):
    client = Client(node.address, token=token, appid="shop", hostname="one", zone=ZONE)
    if proxy_for:
        client.headers["X-Forwarded-For"] = proxy_for
    return client.ask("POST", route, **form)["code"]


def curl(host, *words):
    """Whether a request from the host succeeds."""
    return host.start("/usr/bin/curl", "-fso", "/dev/null", *words).wait() == 0


def test_a_machine_joins_only_once_it_is_a_seed(programs):
    first = Machine(programs)
    first.register("shop", "one", "http://10.0.0.1:80")
    laptop = Machine(programs, [first.host.address])
    assert laptop.host.address in eventually(lambda: first.problems().get("peer_refused"), 30)
    assert laptop.host.address in eventually(lambda: laptop.problems().get("peer_refusing"), 30)
    assert list(first.instances("infra.discovery")) == [first.host.address]
    assert laptop.ask("GET", "fetch", appid="shop", status=1)["code"] == -500

    first.set_seeds(laptop.host.address)
    assert first.host.start(DISCOVERY, "reload").wait() == 0
    eventually(lambda: list(laptop.instances("shop")) == ["one"], 20)
    eventually(lambda: are_one_cluster([first, laptop]))


def test_a_node_that_is_no_seed_any_more_is_not_called(programs):
    hosts = [Host(programs), Host(programs)]
    kept, removed = (Machine(programs, [each.address for each in hosts], host=host)
                     for host in hosts)
    eventually(lambda: are_one_cluster([kept, removed]))
    kept.set_seeds(kept.host.address)
    assert kept.host.start(DISCOVERY, "reload").wait() == 0
    eventually(lambda: "peer_unreachable" in kept.problems(), 30)
    removed.register("shop", "one", "http://10.0.0.1:80")
    assert not kept.instances("shop")


def test_a_node_calls_from_its_address_among_the_seeds(programs):
    one, other = Host(programs), Host(programs)
    second = "10.77.0.254"
    other.ip(f"address add {second}/24 dev eth0")
    other.address = second
    seeds = [one.address, second]
    nodes = [Machine(programs, seeds, host=one),
             Machine(programs, seeds, f'cluster.advertise = "{second}:7171"', host=other)]
    nodes[1].register("shop", "one", "http://10.0.0.1:80")
    eventually(lambda: list(nodes[0].instances("shop")) == ["one"])
    assert "peer_refused" not in nodes[0].problems()


def test_a_seed_may_replicate_and_nothing_else(programs):
    node = Machine(programs, [GATEWAY])
    assert code(node, "register", proxy_for="192.0.2.1", **REPLICATED) == -403
    assert code(node, "register", **REPLICATED) == 0
    assert code(node, "drain", seconds=60, reason="none", force="true") == -403


def test_a_seed_s_name_is_resolved_again_before_a_refusal(programs, dns):
    node = Machine(programs, ["seeds"])
    assert code(node, "register", **REPLICATED) == -403
    dns.names["seeds"] = [GATEWAY]
    assert code(node, "register", **REPLICATED) == 0


def accepts(node, token):
    return node.admin.send("GET", "/clients", headers={"Discovery-Token": token}).status == 200


def test_nodes_with_one_common_seed_change_their_token(programs):
    seed = Machine(programs, tokens=[OLD])
    others = [Machine(programs, [seed.host.address], tokens=[OLD]) for _ in range(2)]
    nodes = [seed, *others]
    eventually(lambda: are_one_cluster(nodes))
    for step, tokens in enumerate([(OLD, NEW, "third-0123456789abcdef"), (NEW, OLD), (NEW,)]):
        for node in nodes:
            node.set_tokens(*tokens)
            eventually(lambda: [accepts(node, each) for each in (OLD, "third-0123456789abcdef")]
                       == [OLD in tokens, step == 0], 20)
    seed.process.kill()
    for index, node in enumerate(others):
        node.register("shop", f"at-{index}", "http://10.0.0.1:80")
    eventually(lambda: all(len(node.instances("shop")) == 2 for node in others))


def test_a_token_file_that_is_cut_off_is_not_taken(programs):
    node = Machine(programs, tokens=[OLD])
    node.set_tokens(OLD[:-2])
    eventually(lambda: "file_ignored" in node.problems(), 20)
    assert accepts(node, OLD) and not accepts(node, OLD[:-2])


def test_a_member_that_is_no_seed_learns_no_token(programs):
    node, seen = Machine(programs, tokens=[NEW, OLD]), []
    member = StandIn(lambda request: seen.append(request.headers) or Response(503), GATEWAY)
    assert code(node, "register", OLD, appid="infra.discovery", status=1, addrs=member.url) == 0
    proof = eventually(lambda: seen)[0]["Discovery-Token"]
    assert proof.startswith("sha256:") and not accepts(node, proof)
    assert code(node, "register", proof, **REPLICATED) == -403


@pytest.mark.parametrize("tokens", [(), (OLD,)])
def test_the_pages_for_operators(programs, tmp_path, tokens):
    audit = tmp_path / "audit.log"
    node = Machine(programs, [], f'audit.file = "{audit}"', tokens)
    for path, method in ("backup", "GET"), ("clients", "GET"), ("reload", "POST"):
        assert node.admin.send(method, f"/{path}").status == 401
        with_token = node.admin.send(method, f"/{path}", None, {"Authorization": f"Bearer {OLD}"})
        assert with_token.status == (200 if tokens else 401)
        local = ["-X", method, f"http://127.0.0.1:7172/{path}"]
        assert curl(node.host, *local) == (path != "backup" or not tokens)
        assert not curl(node.host, "-H", "X-Forwarded-For: 192.0.2.1", *local)
    assert node.admin.send("GET", "/metrics").status == 200
    eventually(lambda: audit.read_text().count('"message":"backup"') == 1)


def with_acls(programs, tmp_path):
    file = tmp_path / "acl.toml"
    tokens = {"team": new_token(file, "team", "--write", "dev/shop", "--read", "dev/shop"),
              "ops": new_token(file, "ops", "--operator", "--read", "*")}
    return Machine(programs, [], f'auth.mode = "enforce"\nauth.file = "{file}"', [OLD]), tokens


def test_a_heartbeat_needs_the_address_or_the_right(programs, tmp_path):
    node, tokens = with_acls(programs, tmp_path)
    stranger = Host(programs)
    with socket.create_server((GATEWAY, 0)) as port:
        assert code(node, "register", tokens["team"], status=1,
                    addrs=f"tcp://{GATEWAY}:{port.getsockname()[1]}",
                    metadata='{"discovery.check":"ttl=60s"}') == 0
        assert code(node, "renew") == 0
        for token, expected in ("", -404), (tokens["team"], 0):
            reply = run(*stranger.entry, "curl", "-s", "--noproxy", "*", "-H",
                        f"Discovery-Token: {token}", "-d", "appid=shop&hostname=one&env=dev",
                        "-d", "zone=sh001", f"{node}/discovery/renew")
            assert json.loads(reply)["code"] == expected


def test_operators_and_teams_under_enforced_acls(programs, tmp_path):
    node, tokens = with_acls(programs, tmp_path)
    assert code(node, "register", tokens["team"], status=1, addrs="http://10.0.0.1:80") == 0
    drain = ["drain", "shop", "one", "--env", "dev", "--for", "1m", "--reason", "none", "--force"]
    assert node.host.start(DISCOVERY, *drain).wait() == 2

    for name, expected in ("team", 3), ("ops", 0):
        variables = {"DISCOVERY_TOKEN": tokens[name], "DEPLOY_ENV": "dev"}
        assert node.host.start(DISCOVERY, "status", env=variables).wait() == expected

    dead = {"appid": "infra.discovery", "hostname": "dead"}
    assert code(node, "register", OLD, status=1, addrs=f"http://{GATEWAY}:1", **dead) == 0
    assert code(node, "register", tokens["ops"], status=1, addrs="http://10.0.0.1:1",
                **dead) == -403
    assert [code(node, "cancel", tokens[name], **dead) for name in ("team", "ops")] == [-403, 0]
