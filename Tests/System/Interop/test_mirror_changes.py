"""`discovery mirror consul` while a real Consul changes, restarts and limits its rate."""
import random
import subprocess

import pytest

from harness import eventually, free_port
from mirrors import Mirror, Proxy, Reader, listed, once
from servers import Consul

pytestmark = pytest.mark.needs("consul")
SETTINGS = "consul.enabled = true"
SERVICES = ["web", "web-canary", "pay", "db"]


class Source(Consul):
    """A Consul without ACLs, which keeps its data over a restart unless it is told not to."""

    def __init__(self, programs, **more):
        super().__init__(
            programs, server=True, bootstrap=True, node_name="server",
            performance={"raft_multiplier": 1}, data_dir=str(programs.new_folder()), **more)

    def restart(self, is_empty):
        self.kill()
        if is_empty:
            self.configure(data_dir=str(self.programs.new_folder()))
        self.start()

    def limit(self, rate, burst):
        self.configure(limits={"rpc_rate": rate, "rpc_max_burst": burst})
        self.put("agent/reload")

    def put(self, path, body=None):
        eventually(lambda: self.call("PUT", f"/v1/{path}", body), 30)

    def add(self, key, name, status=None, **service):
        check = {"CheckID": key, "Name": "up", "ServiceID": key, "Status": status}
        self.put("catalog/register", {
            "Node": "m", "Address": "10.1.0.1", "Check": check if status else None,
            "Service": {"Service": name, "ID": key, "Port": 80, **service}})

    def remove(self, key):
        self.put("catalog/deregister", {"Node": "m", "ServiceID": key})


@pytest.fixture
def consul(programs):
    return Source(programs)


def copies(*keys):
    return sorted(f"{key}@m~mirror.sh001" for key in keys)


class Changes:
    """Changes Consul, and knows what it must list. Instances with an odd number have no check."""

    def __init__(self, consul, seed):
        self.consul, self.draw, self.held = consul, random.Random(seed), {}
        self.is_limited = False

    def put(self, key, name, status=None):
        status = status or self.draw.choice(["passing", "warning", "critical"])
        self.held[key] = (name, None if int(key) % 2 else status)
        self.consul.add(key, *self.held[key], Meta={"build": str(self.draw.randrange(100))})

    def registration(self):
        self.put(str(self.draw.randrange(10)), self.draw.choice(SERVICES))

    def deregistration(self):
        if len(self.held) < 2:
            return self.registration()
        key = self.draw.choice(sorted(self.held))
        del self.held[key]
        self.consul.remove(key)

    def rename(self):
        key = self.draw.choice(sorted(self.held))
        name, status = self.held[key]
        self.put(key, self.draw.choice([each for each in SERVICES if each != name]), status)

    def health(self):
        key = str(2 * self.draw.randrange(5))
        name, status = self.held.get(key, ("web", None))
        self.put(key, name, "passing" if status == "critical" else "critical")

    def restart(self):
        self.consul.restart(is_empty=False)

    def empty_restart(self):
        self.consul.restart(is_empty=True)
        self.held = {}
        for _ in range(4):
            self.registration()

    def rate_limit(self):
        self.is_limited = not self.is_limited
        self.consul.limit(*((15, 5) if self.is_limited else (-1, 1000)))

    def is_at(self, node):
        def keys(name, *left_out):
            return copies(*(key for key, (service, status) in self.held.items()
                            if service == name and status not in left_out))
        return all((listed(node, name), listed(node, name, status=1))
                   == (keys(name), keys(name, "critical")) for name in SERVICES)


@pytest.mark.long(70)
@pytest.mark.parametrize("seed", [1, pytest.param(2, marks=pytest.mark.release)])
def test_the_mirror_converges_after_each_random_change(programs, consul, node, seed):
    changes = Changes(consul, seed)
    for _ in range(5):
        changes.registration()
    Mirror(programs, "consul", consul.url, node, "--keep-missing", "2s")
    plan = 4 * [changes.registration, changes.deregistration, changes.rename, changes.health]
    plan += [changes.restart, changes.empty_restart, changes.rate_limit, changes.rate_limit]
    changes.draw.shuffle(plan)
    for change in plan:
        print(change.__name__, changes.held)
        change()
        eventually(lambda: changes.is_at(node), 60)
        eventually(lambda: once("consul", consul.url, node, "--dry-run").stdout.startswith(
            f"no differences in {len(changes.held)} instance"), 60)


def test_a_renamed_instance_leaves_its_old_service_at_once(programs, consul, node):
    # An extinct service gives its index to every service without instances.
    consul.add("old", "extinct")
    consul.remove("old")
    for key in "ab":
        consul.add(key, "web")
    mirror = Mirror(programs, "consul", consul.url, node)
    eventually(lambda: listed(node, "web") == copies("a", "b"))
    for key, rest in ("b", ["a"]), ("a", []):
        consul.add(key, "api")
        eventually(lambda: listed(node, "web") == copies(*rest))
    assert listed(node, "api") == copies("a", "b") and not mirror.mentions("gone back")


def test_more_services_than_the_rate_limit_has_room_for_are_copied(programs, consul, node):
    for number in range(200):
        consul.add(f"i{number}", f"s{number}")
    consul.limit(50, 20)
    proxy = Proxy(consul.address)
    mirror = Mirror(programs, "consul", proxy.url, node)
    eventually(lambda: mirror.gauge("instances") == 200, 60)
    assert mirror.mentions("slows down") == 1 and not mirror.mentions("trying again")
    assert 0 < proxy.statuses.count(429) < proxy.statuses.count(200) / 2
    mirror.kill()
    assert once("consul", consul.url, node, "--dry-run").returncode == 0


def test_a_service_that_cannot_be_read_holds_up_no_other(programs, consul, node):
    consul.add("a", "web")
    consul.add("b", "pay")
    proxy = Proxy(consul.address)
    mirror = Mirror(programs, "consul", proxy.url, node, "--keep-missing", "1s")
    eventually(lambda: listed(node, "web") and listed(node, "pay"))
    with Reader(lambda: listed(node, "pay"), copies("b")):
        proxy.failing = "/v1/health/service/pay"
        consul.add("c", "web")
        mirror.says("pay cannot be read")
        consul.remove("a")
        eventually(lambda: listed(node, "web") == copies("c"))
        assert once("consul", proxy.url, node, "--dry-run").returncode == 3


def test_a_list_ends_although_a_blocking_query_keeps_failing(programs, consul, node):
    consul.add("a", "web")
    proxy = Proxy(consul.address)
    # A failed query is repeated each second, so a failure falls into every list.
    proxy.failing, proxy.delay = "/v1/health/state", 1.5
    Mirror(programs, "consul", proxy.url, node).says("HTTP status 500", 30)
    eventually(lambda: listed(node, "web") == copies("a"), 30)


def test_a_source_that_becomes_a_node_is_not_copied(programs, consul, node):
    consul.add("a", "web")
    proxy = Proxy(consul.address)
    mirror = Mirror(programs, "consul", proxy.url, node, "--keep-missing", "1s")
    eventually(lambda: listed(node, "web"))
    node.send("PUT", "/v1/agent/service/register", {"Name": "moved", "Address": "10.1.0.2"})
    proxy.target = node
    consul.kill()
    # The node may hold a blocking query with Consul's index to its end.
    mirror.says("is a Discovery node", 60)
    node.send("PUT", "/v1/agent/service/deregister/moved")
    assert (listed(node, "moved"), listed(node, "web")) == ([], copies("a"))


def test_the_variables_of_the_consul_command_are_taken_or_named(programs, node, tmp_path):
    for words in ["ca", "create"], ["cert", "create", "-server", "-dc", "sh001"]:
        subprocess.run(["consul", "tls", *words], cwd=tmp_path, check=True)
    port, own = free_port(), tmp_path / "sh001-server-consul-0"
    consul = Source(
        programs, ports={"https": port}, addresses={"https": "127.0.0.2"},
        cert_file=f"{own}.pem", key_file=f"{own}-key.pem")
    consul.add("a", "web")

    def compare(url, **variables):
        env = {f"CONSUL_{name}": str(value) for name, value in variables.items()}
        return once("consul", url, node, "--dry-run", env=env)

    url, ca = f"https://127.0.0.2:{port}", tmp_path / "consul-agent-ca.pem"
    assert compare(url, CACERT=ca, TLS_SERVER_NAME="server.sh001.consul").returncode == 1
    assert compare(url, CACERT=ca, TLS_SERVER_NAME="server.other.consul").returncode == 3
    ignored = compare(url, CAPATH=tmp_path, HTTP_SSL_VERIFY="false")
    assert (ignored.returncode, ignored.stderr.count("is ignored")) == (3, 2)
    proxy = Proxy(consul.address)
    # Only Consul Enterprise has namespaces.
    refused = compare(proxy.url, HTTP_AUTH="ann:5%20", NAMESPACE="shop", PARTITION="east")
    assert refused.returncode == 3 and "Enterprise" in refused.stderr
    (target, headers), = [each for each in proxy.requests if "catalog/services" in each[0]]
    assert "ns=shop&partition=east" in target and headers["Authorization"] == "Basic YW5uOjUlMjA="
