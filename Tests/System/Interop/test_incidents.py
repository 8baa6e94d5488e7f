"""One fault gives one problem in `status`, the same in another node's dashboard, and one alert."""
import json
import re
import signal
import subprocess

import pytest
import yaml

from harness import ROOT, Refused, eventually
from locked_down import LockedDownCluster
from servers import Prometheus

pytestmark = [pytest.mark.needs("prometheus", "chromium"), pytest.mark.long(60)]


def fill_disk(cluster):
    cluster.attempt(f"cat /dev/zero >cluster/{cluster.addresses[3]}/state/fill", cluster.hosts[3])


def freeze(cluster):
    cluster.nodes[3].send_signal(signal.SIGSTOP)


def partition(cluster):
    for host in cluster.hosts[:2]:
        host.ip("\n".join(f"route add blackhole {other}" for other in cluster.addresses[2:]))


def leave_acls_stale(cluster):
    cluster.run("discovery token new pay --write dev/pay --file cluster/auth.toml")
    for address in cluster.addresses[:3]:
        cluster.run(f"cp cluster/auth.toml new; mv new cluster/{address}/auth.toml")


def send_wrong_token(cluster):
    def is_reported():
        with pytest.raises(Refused):
            cluster.client("0" * 64, 3).register("shop.cart", "h", "http://10.0.0.1:80")
        return "writes_refused" in cluster.client(cluster.token, 3).get("/discovery/status")

    eventually(is_reported, 60)
    why = ". cluster/operator.env; discovery why shop.cart"
    eventually(lambda: "keep refusing the writes" in cluster.attempt(why).stdout, 60)


def start_prometheus(programs, cluster):
    """With the jobs of `init`, and the shipped rules without their delays."""
    folder = cluster.folder / "cluster"
    jobs = re.sub(r"(?<=_file: )", f"{folder}/", (folder / "prometheus.yml").read_text())
    rules = re.sub(r" +for: .*\n", "", (ROOT / "config/monitoring/alerts.yml").read_text())
    return Prometheus(programs, yaml.safe_load(jobs) | {
        "global": {"scrape_interval": "3s", "evaluation_interval": "3s"},
        "rule_files": [str(programs.save("alerts.yml", rules))]})


def dashboard(cluster):
    """The problems that a browser shows at the first node."""
    page = subprocess.run(
        ["chromium", "--headless", "--no-sandbox", "--no-proxy-server", "--disable-gpu",
         "--disable-background-networking", "--ignore-certificate-errors", "--timeout=20000",
         f"--user-data-dir={cluster.folder}/browser", "--virtual-time-budget=3000", "--dump-dom",
         f"https://{cluster.addresses[0]}:7172/"],
        capture_output=True, text=True, timeout=90).stdout
    items = re.findall(r'<ul class="problems">(.*?)</ul>', page)
    return [re.sub(r"<[^>]*>", "", item) for each in items for item in each.split("</li>")[:-1]]


@pytest.mark.parametrize("fault, kind, seen, shown", [
    (fill_disk, "store_failing", r"^{3} .* (has no room|disk is full)", None),
    (freeze, "peer_unreachable", r"^{3} \({3}:7443\) is unreachable \(seen by {0}, {1}, {2}\)",
     None),
    (partition, "peer_unreachable", r"^the network is partitioned: "
     r"(?=.*each of {2} \S+ and {3} \S+ is unreachable \(seen by {0}, {1}\))"
     r"(?=.*each of {0} \S+ and {1} \S+ is unreachable \(seen by {2}, {3}\))",
     r"^each of {2} .* and {3} .* is unreachable \(seen by {0}, {1}\)"),
    (leave_acls_stale, "settings_differ", r"^{3} differs from {0}, {1} and {2} in the ACLs", None),
    (send_wrong_token, "writes_refused", r"such as dev/shop.cart \(seen by {3}\)", None)],
    ids=["full disk", "frozen node", "partition", "stale ACL file", "wrong token"])
def test_one_fault_is_one_problem_and_one_alert(programs, tmp_path, fault, kind, seen, shown):
    cluster = LockedDownCluster(programs, tmp_path)
    state = f"cluster/{cluster.addresses[3]}/state"
    cluster.run(f"mkdir {state}; mount -t tmpfs -o size=16m state {state}", cluster.hosts[3])
    # The browser has no token.
    cluster.run("sed -i 's/^auth = true/auth = false/' cluster/discovery.toml")
    prometheus = start_prometheus(programs, cluster.start())
    fault(cluster)

    def has_one(texts, pattern):
        print(texts)
        return len(texts) == 1 and re.search(pattern.format(*cluster.addresses), texts[0])

    def problems():
        status = cluster.attempt(". cluster/operator.env; discovery status --json").stdout
        return [each["text"] for each in json.loads(status)["problems"]]

    def alerts():
        found = prometheus.json("GET", "/api/v1/alerts")["data"]["alerts"]
        names = [(each["labels"]["alertname"], each["labels"].get("kind")) for each in found]
        print(names)
        # Nodes do stall on a machine that runs many tests at once.
        return [each for each in names if each[0] != "DiscoveryLoopStalls"]

    eventually(lambda: has_one(problems(), seen), 90)
    eventually(lambda: alerts() == [("DiscoveryProblem", kind)], 60)
    eventually(lambda: has_one(dashboard(cluster), f"{(shown or seen).lstrip('^')}.*Since "), 90)
