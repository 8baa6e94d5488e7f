"""Clusters of the previous release, set up as its guides say, follow the changelog's checklist and
upgrade under load. `make test-upgrade` runs this file, with that program in DISCOVERY_RELEASED.
"""
import contextlib
import http.client
import itertools
import json
import os
import re
import ssl
import subprocess
import threading
import time
import tomllib
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from support import DISCOVERY, ROOT, Host, eventually

RELEASED = os.environ["DISCOVERY_RELEASED"]
FILES = next(path for path in (ROOT / "Tests/Released").iterdir() if path.is_dir())
TOKEN = "0123456789abcdef0123456789abcdef"
LIVING = {f"living-{number}" for number in range(10)}


def text_of(settings):
    """The TOML of a dictionary of tables."""
    lines = []
    for name, value in settings.items():
        if isinstance(value, dict):
            lines += [f"{name}.{key} = {json.dumps(each)}" for key, each in value.items()]
        else:
            lines.append(f"{name} = {json.dumps(value)}")
    return "\n".join(lines)


class Machine:
    """A node, with its own /var/lib and home folder."""

    def __init__(self, programs, folder, zone, settings):
        self.host, self.zone = Host(programs, folder), zone
        self.address = self.host.address
        self.seed = f"{self.address}:7171"
        self.file = folder / f"{self.address}.toml"
        self.variables = {"HOME": "/var/lib", "HOSTNAME": f"node-{Host.count}"}
        self.settings, self.node = tomllib.loads(settings), None
        self.settings["env"] |= {"zone": zone, "DeployEnv": "prod"}
        self.shell("mount -t tmpfs state /var/lib; mkdir /var/lib/discovery")

    def shell(self, script):
        return subprocess.run(
            ["nsenter", "-t", str(self.host.holder.pid), "-n", "-m", "sh", "-ec", script],
            env=self.variables | {"PATH": os.environ["PATH"]}, stdout=subprocess.PIPE, text=True,
            check=True).stdout

    def set(self, table, **keys):
        self.settings.setdefault(table, {}).update(keys)

    def start(self, program):
        if self.node:
            self.node.terminate()
            assert self.node.wait(20) == 0
        self.file.write_text(text_of(self.settings))
        self.node = self.host.start(
            "/usr/bin/env", "-u", "STATE_DIRECTORY", program, "serve", "--config", self.file,
            env=self.variables)

    def reload(self):
        self.file.write_text(text_of(self.settings))
        self.shell(f"{RELEASED} reload")

    def checked_settings(self):
        """The settings in effect, as the released `check-config` prints them."""
        printed = self.shell(f"{RELEASED} check-config {self.file}")
        return dict(re.findall(r"(?m)^(\S+) = (.*)$", printed))

    def callers(self):
        """The addresses from which the node's connections come."""
        return set(re.findall(r"(?m)([\d.]+):\d+\s*$", self.shell("ss -Htn sport = :7171")))


class Cluster:
    """Begins with the package's configuration, opened to other machines."""

    def __init__(self, programs, folder, zones, settings=None):
        self.programs, self.folder = programs, folder
        self.port, self.context, self.token, self.variables = 7171, None, "", {}
        settings = settings or (FILES / "package.toml").read_text().replace(
            'addr = "127.0.0.1', 'addr = "0.0.0.0')
        self.machines = [Machine(programs, folder, zone, settings) for zone in zones]
        self.entries = [machine.address for machine in self.machines]
        self.list_every_node_as_seed()

    def in_zone(self, zone):
        return [machine for machine in self.machines if machine.zone == zone]

    def list_every_node_as_seed(self):
        for machine in self.machines:
            zones = {
                other.zone: [each.seed for each in self.in_zone(other.zone)]
                for other in self.machines}
            machine.settings |= {"nodes": zones.pop(machine.zone), "zones": zones}

    def reload(self):
        for machine in self.machines:
            machine.reload()

    def complete_the_seeds(self):
        self.list_every_node_as_seed()
        self.reload()

    def set_first_token(self, addresses):
        """The token is in the environment, as with the package, so it needs a restart."""
        for machine in self.machines:
            machine.set("cluster", allow=addresses)
        self.reload()
        for machine in self.machines:
            machine.variables["DISCOVERY_TOKEN"] = TOKEN
        self.restart(RELEASED)
        for machine in self.machines:
            machine.set("cluster", allow=[])
        self.reload()

    def check(self):
        """What `upgrade-check` objects to, or nothing."""
        scheme = "https://" if self.context else ""
        servers = ",".join(f"{scheme}{machine.address}:{self.port}" for machine in self.machines)
        result = subprocess.run(
            [RELEASED, "upgrade-check", "--count", str(len(self.machines)), "--server", servers],
            env=self.variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        return result.stdout if result.returncode else ""

    def settle(self):
        def is_healthy():
            if objection := self.check():
                raise OSError(objection)
            return True

        eventually(is_healthy, seconds=100)

    def start(self):
        for machine in self.machines:
            machine.start(RELEASED)
        self.settle()

    def restart(self, program):
        for machine in self.machines:
            machine.start(program)
            self.settle()

    def call(self, address, route, **fields):
        """The response, over a new connection."""
        form = urllib.parse.urlencode({"appid": "shop.cart", "env": "prod", **fields})
        headers = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        connection = (
            http.client.HTTPSConnection(address, self.port, timeout=10, context=self.context)
            if self.context else http.client.HTTPConnection(address, self.port, timeout=10))
        with contextlib.closing(connection):
            method = "GET" if route in ("fetch", "polls") else "POST"
            connection.request(method, f"/discovery/{route}?{form}", headers=headers)
            return json.load(connection.getresponse())


class Load:
    """Clients that know all nodes, and try the next one only if a connection fails."""

    def __init__(self, cluster):
        self.cluster, self.turns, self.has_ended = cluster, itertools.count(), threading.Event()
        for name in LIVING:
            self.register(name)
        self.wait_for_all_nodes(lambda names: names == LIVING)

    def call(self, route, **fields):
        entries, turn = self.cluster.entries, next(self.turns)
        for attempt in range(len(entries)):
            with contextlib.suppress(ConnectionError, ssl.SSLEOFError):
                return self.cluster.call(entries[(turn + attempt) % len(entries)], route, **fields)
        raise AssertionError(f"no node has responded to {route}")

    def write(self, route, name, **fields):
        response = self.call(route, hostname=name, zone=self.cluster.machines[0].zone, **fields)
        assert response["code"] == 0, (route, name, response)

    def register(self, name):
        self.write("register", name, status=1, addrs="http://192.0.2.1:80")

    @staticmethod
    def names(listing):
        return {each["hostname"] for zone in listing["instances"].values() for each in zone}

    def wait_for_all_nodes(self, condition):
        def holds(address):
            try:
                response = self.cluster.call(address, "fetch", status=1)
            except (ConnectionError, ssl.SSLEOFError):
                return True
            if response["code"] != 0 or not condition(self.names(response["data"])):
                raise OSError(f"{address} gives {response}")
            return True

        for address in self.cluster.entries:
            eventually(lambda: holds(address), seconds=20)

    def renew_and_read(self):
        """Returns the number of rounds."""
        for number, name in enumerate(itertools.cycle(LIVING)):
            if self.has_ended.wait(0.02):
                return number
            self.write("renew", name)
            response = self.call("fetch", status=1)
            assert response["code"] == 0 and self.names(response["data"]) >= LIVING, response

    def replace(self):
        """Each change must reach every running node. Returns the number of changes."""
        for number in itertools.count():
            if self.has_ended.wait(0.1):
                return number
            name = f"passing-{number}"
            self.register(name)
            self.wait_for_all_nodes(lambda names: name in names)
            self.write("cancel", name)
            self.wait_for_all_nodes(lambda names: names == LIVING)


@contextlib.contextmanager
def under_load(cluster, *clients):
    load = Load(cluster)
    with ThreadPoolExecutor() as threads:
        runs = [threads.submit(client, load) for client in clients]
        try:
            yield
        finally:
            load.has_ended.set()
        assert all(run.result() > 0 for run in runs)
    # Each node's writes must reach all others, whichever nodes the load has met.
    for number in range(len(cluster.entries)):
        load.register(f"last-{number}")
        load.wait_for_all_nodes(lambda names: names >= LIVING | {f"last-{number}"})


def upgrade(cluster, prepare=lambda: None):
    with under_load(cluster, Load.renew_and_read, Load.replace):
        prepare()
        cluster.restart(DISCOVERY)


def test_the_file_of_the_package_with_seeds_and_no_token(programs, tmp_path):
    cluster = Cluster(programs, tmp_path, ["sh001"] * 3)
    cluster.start()
    upgrade(cluster)


def test_the_unchanged_file_of_the_package_behind_the_released_forward(programs, tmp_path):
    cluster = Cluster(programs, tmp_path, ["local"])
    (machine,) = cluster.machines

    def serve(program):
        node = machine.host.start(
            program, "serve", "--config", FILES / "package.toml", env=machine.variables)
        eventually(lambda: machine.host.start(program, "nodes").wait() == 0)
        return node

    old = serve(RELEASED)
    machine.host.start(RELEASED, "forward", "--listen", machine.seed, "--server", "127.0.0.1:7171")
    eventually(lambda: cluster.call(machine.address, "fetch", status=1))
    # A new instance cannot be listed while the only node is down.
    with under_load(cluster, Load.renew_and_read):
        old.terminate()
        assert old.wait(20) == 0
        serve(DISCOVERY)


def test_two_zones_with_a_token_and_without_stores(programs, tmp_path):
    cluster = Cluster(programs, tmp_path, ["sh001"] * 3 + ["sh002"] * 2)
    for machine in cluster.machines:
        del machine.settings["store"]
        machine.variables["DISCOVERY_TOKEN"] = TOKEN
    cluster.start()
    assert cluster.machines[0].checked_settings()["store.folder"] == '""'
    upgrade(cluster)
    for machine in cluster.machines:
        assert machine.shell("find /var/lib/.local/state/discovery -name registry.db")


def test_the_production_guide(programs, tmp_path):
    settings = (FILES / "production.toml").read_text().replace("/etc/discovery", str(tmp_path))
    cluster = Cluster(programs, tmp_path, ["sh001"] * 3, settings)
    for machine in cluster.machines:
        machine.set("env", host=machine.variables["HOSTNAME"])
        machine.set("cluster", advertise=machine.seed)
        machine.variables["DISCOVERY_TOKEN"] = TOKEN
    new_key = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 365"
    names = ",".join(f"IP:{address}" for address in cluster.entries)
    script = f"""
        {new_key} -subj /CN=discovery-ca -keyout ca.key -out ca.crt \\
            -addext keyUsage=critical,keyCertSign,cRLSign
        {new_key} -CA ca.crt -CAkey ca.key -subj /CN=node -keyout node.key -out node.crt \\
            -addext subjectAltName={names} -addext basicConstraints=CA:FALSE \\
            -addext extendedKeyUsage=serverAuth,clientAuth
        {RELEASED} token new shop-team --write 'prod/shop.*' --file auth.toml --json"""
    made = subprocess.run(["sh", "-ec", script], cwd=tmp_path, capture_output=True, check=True)
    cluster.port, cluster.token = 7443, json.loads(made.stdout)["token"]
    cluster.context = ssl.create_default_context(cafile=tmp_path / "ca.crt")
    cluster.variables = {"DISCOVERY_CA": tmp_path / "ca.crt"}
    cluster.start()
    # The start has taken 60 s. In the cluster's first 90 s, a restarted node would start empty.
    upgrade(cluster, lambda: time.sleep(35))


def with_one_common_seed(programs, folder, **variables):
    cluster = Cluster(programs, folder, ["sh001"] * 3)
    for machine in cluster.machines:
        machine.settings["nodes"] = [cluster.machines[0].seed]
        machine.variables |= variables
    cluster.start()
    return cluster


def test_one_common_seed(programs, tmp_path):
    cluster = with_one_common_seed(programs, tmp_path)
    shown = cluster.machines[1].checked_settings()
    assert (shown["cluster.token"], shown["cluster.allow"]) == ('""', "[]")
    assert cluster.machines[2].seed not in shown["nodes"]
    upgrade(cluster, cluster.complete_the_seeds)


def test_one_common_seed_needs_no_step_with_a_token(programs, tmp_path):
    upgrade(with_one_common_seed(programs, tmp_path, DISCOVERY_TOKEN=TOKEN))


def test_a_skipped_step_stops_the_upgrade_at_the_first_node(programs, tmp_path):
    cluster = with_one_common_seed(programs, tmp_path)
    cluster.machines[1].start(DISCOVERY)
    eventually(lambda: "cluster.token" in cluster.check(), seconds=60)


def test_nat_between_the_zones(programs, tmp_path):
    cluster = Cluster(programs, tmp_path, ["sh001", "sh001", "sh002", "sh002"])
    translated = [f"10.77.0.{250 + index}" for index in range(2)]
    for machine, address in zip(cluster.in_zone("sh002"), translated):
        targets = ",".join(each.address for each in cluster.in_zone("sh001"))
        machine.shell(f"""
            ip address add {address}/24 dev eth0
            nft 'add table nat; add chain nat out {{ type nat hook postrouting priority 100; }}'
            nft 'add rule nat out ip daddr {{ {targets} }} snat to {address}'""")
    cluster.start()
    eventually(lambda: set(translated) <= cluster.machines[0].callers(), seconds=30)
    upgrade(cluster, lambda: cluster.set_first_token(cluster.entries + translated))


def test_a_load_balancer_under_zones(programs, tmp_path):
    cluster = Cluster(programs, tmp_path, ["sh001", "sh001", "sh002", "sh002"])
    proxies = {zone: Host(programs, tmp_path) for zone in ("sh001", "sh002")}
    for zone, proxy in proxies.items():
        servers = "".join(f"server {machine.seed};" for machine in cluster.in_zone(zone))
        block = re.sub(r"(\s*server 10\S+;)+", servers, (FILES / "nginx.conf").read_text())
        file = tmp_path / f"{zone}.conf"
        file.write_text(
            f"daemon off; master_process off; pid {file}.pid; events {{}}\n"
            f"http {{ access_log off; {block.replace('10.1.0.5', proxy.address)} }}")
        proxy.start("/usr/sbin/nginx", "-c", file, "-e", "stderr")
    for machine in cluster.machines:
        machine.settings["zones"] = {
            zone: [f"{proxy.address}:7171"] for zone, proxy in proxies.items()
            if zone != machine.zone}
        machine.set("httpServer", trusted_proxies=[proxies[machine.zone].address])
    cluster.start()
    upgrade(cluster, cluster.complete_the_seeds)
