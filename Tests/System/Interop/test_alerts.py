"""config/monitoring/alerts.yml, judged by Prometheus's own rule engine."""
import json
import re
import subprocess
import urllib.parse

import pytest
import yaml

from harness import ROOT, Node, eventually, free_address
from servers import Prometheus

ALERTS = ROOT / "config/monitoring/alerts.yml"


@pytest.mark.parametrize("alert, series, values, fires", [
    ("DiscoveryZoneSpills", 'discovery_apps_spilling{zone="a"}', "1+0x20", True),
    ("DiscoveryZoneSpills", 'discovery_apps_spilling{zone="a"}', "0+0x20", False),
    ("DiscoveryProblem", 'discovery_problems{kind="mass_timeout"}', "0+0x9 2+0x10", True),
    ("DiscoveryProblem", 'discovery_problems{kind="mass_timeout"}', "0+0x14 2 0", False),
    ("DiscoveryNoTargets", 'up{job="discovery"}', "1+0x20", False),
    ("DiscoveryNoTargets", 'up{job="discovery"}', "1 1 stale", True),
    ("DiscoveryNoTargets", 'up{job="discovery",cluster="a"}', "1 1 stale", True),
    ("DiscoveryNoTargets", 'up{job="discovery-nodes"}', "1+0x20", True),
    ("DiscoveryImportStale", 'discovery_import_age_seconds{source="a"}', "60+0x20", False),
    ("DiscoveryImportStale", 'discovery_import_age_seconds{source="a"}', "0+60x20", True),
    ("DiscoveryImportStale", 'discovery_import_age_seconds{source="a"}', "30 30", True)])
def test_an_alert_after_a_quarter_of_an_hour(tmp_path, alert, series, values, fires):
    judge(tmp_path, alert, {series: values}, fires)


@pytest.mark.parametrize("spared, refused", [(0, 0), (3, 0), (0, 3)])
def test_exempt_or_refused_pods_make_an_import_incomplete(tmp_path, spared, refused):
    judge(tmp_path, "DiscoveryImportIncomplete", {
        'discovery_import_pods_spared{source="a"}': f"{spared}+0x20",
        'discovery_import_pods_refused{source="a"}': f"{refused}+0x20"}, spared + refused > 0)


@pytest.mark.parametrize("kept", [0, 3])
def test_kept_copies_make_a_mirror_incomplete(tmp_path, kept):
    judge(tmp_path, "DiscoveryMirrorIncomplete", {
        'discovery_import_instances_kept{source="a"}': f"{kept}+0x20",
        'discovery_import_instances_refused{source="a"}': "0+0x20"}, kept > 0)


def test_pods_that_are_exempt_on_one_side_of_a_partition_raise_the_alert(tmp_path):
    judge(tmp_path, "DiscoveryImportIncomplete", {
        'discovery_import_pods_spared{source="a"}': " ".join(["3 0"] * 10),
        'discovery_import_pods_refused{source="a"}': "0+0x20"}, True)


@pytest.mark.parametrize("serving, consumers, alert", [
    (("3 0+0x19", "3 0+0x19"), "2+0x20", "DiscoveryAppDown"),
    (("3 0+0x19", "3 0+0x19"), "0+0x20", "DiscoveryAppEmpty"),
    (("3 0+0x19", "3+0x20"), "2+0x20", None),
    (("3+0x13 0+0x6", "3+0x13 0+0x6"), "2+0x20", None)],
    ids=["down", "retired", "one node is cut off", "for a moment"])
def test_the_alerts_for_an_app(tmp_path, serving, consumers, alert):
    series = {f'discovery_app_instances{{env="e",app="a",state="serving",instance="{node}"}}': each
              for node, each in enumerate(serving)}
    series['discovery_app_consumers{env="e",app="a",instance="0"}'] = consumers
    for name in ["DiscoveryAppDown", "DiscoveryAppEmpty"]:
        judge(tmp_path, name, series, name == alert)


@pytest.mark.parametrize("env, serving, consumers, problem, alert", [
    ("e", 0, 1, "app_down", "DiscoveryAppDown"),
    ("e", 0, 0, "app_down", "DiscoveryAppDown"),
    ("e", 1, 1, "app_degraded", "DiscoveryAppDegraded"),
    ("e", 1, 1, "app_failing_open", "DiscoveryAppDegraded"),
    ("bench-1", 0, 1, "app_down", None)])
def test_one_broken_app_fires_one_alert_with_its_name(
        tmp_path, env, serving, consumers, problem, alert):
    series = {}
    for node in range(3):
        app = f'env="{env}",app="a",instance="{node}"'
        series |= {
            f'up{{job="discovery",instance="{node}"}}': 1,
            f'discovery_problems{{kind="{problem}",severity="critical",instance="{node}"}}': 1,
            f'discovery_apps_unlisted{{instance="{node}"}}': 0,
            f'discovery_instances_critical{{instance="{node}"}}': 4,
            f'discovery_app_instances{{{app},state="serving"}}': serving,
            f'discovery_app_instances{{{app},state="failing"}}': 4,
            f"discovery_app_consumers{{{app}}}": consumers}
    evaluate(
        tmp_path, {name: f"{value}+0x20" for name, value in series.items()},
        "count by (alertname, app) (ALERTS)", [f'{{alertname="{alert}",app="a"}}'] * bool(alert))


@pytest.mark.parametrize("env, fires", [("prod", True), ("bench-1", False)])
def test_the_end_of_a_load_test_is_no_loss_of_instances(tmp_path, env, fires):
    judge(tmp_path, "DiscoveryLostInstances", {
        'up{job="discovery",instance="1"}': "1+0x20",
        f'discovery_instances{{env="{env}",instance="1"}}': "500+0x9 0+0x10"}, fires)


@pytest.mark.parametrize("alert, series, sound, broken", [
    ("DiscoveryNoTargets", 'up{job="discovery",', "1+0x20", "1 1 stale"),
    ("DiscoveryAppEmpty", 'discovery_app_instances{state="serving",', "3+0x20", "0+0x20"),
    ("DiscoveryImportStale", "discovery_import_age_seconds{", "30+0x20", "0+60x20"),
    ("DiscoveryImportStale", "discovery_import_age_seconds{", "30+0x20", "30 30")])
def test_a_sound_cluster_hides_no_fault_of_another(tmp_path, alert, series, sound, broken):
    judge(tmp_path, alert, {series + 'cluster="a"}': sound, series + 'cluster="b"}': broken}, True)


@pytest.mark.parametrize("cluster, fires", [("a", False), ("b", True)])
def test_a_cluster_whose_apps_no_job_scrapes_raises_an_alert(tmp_path, cluster, fires):
    judge(tmp_path, "DiscoveryAppsNotScraped", {
        'up{job="discovery",cluster="a"}': "1+0x20",
        f'discovery_apps_unlisted{{cluster="{cluster}"}}': "0+0x20"}, fires)


@pytest.mark.parametrize("missed, fires", [(0, True), (1, False)])
def test_a_node_without_metrics_is_down_unless_its_peers_report_it(tmp_path, missed, fires):
    judge(tmp_path, "DiscoveryDown", {
        'up{job="discovery",instance="1"}': "0+0x20",
        'discovery_problems{kind="peer_unreachable",instance="2"}': f"{missed}+0x20"}, fires)


@pytest.mark.parametrize("cluster, fires", [("a", True), ("b", False)])
def test_only_the_nodes_of_one_cluster_are_compared(tmp_path, cluster, fires):
    judge(tmp_path, "DiscoveryNodesDisagree", {
        'discovery_instances{cluster="a",instance="1"}': "500+0x20",
        f'discovery_instances{{cluster="{cluster}",instance="2"}}': "20+0x20"}, fires)


def test_no_rule_aggregates_over_clusters():
    rules = yaml.safe_load(ALERTS.read_text())["groups"][0]["rules"]
    groupings = re.findall(
        r"\b(?:sum|min|max|avg|count|group)\b ?(by \(cluster)?", " ".join(x["expr"] for x in rules))
    assert groupings and all(groupings)


def jobs_of_manual(form):
    """A ServiceMonitor's endpoints become jobs whose targets have one label `job`."""
    page = (ROOT / "docs/guides/monitoring.md").read_text()
    plain, monitor = (yaml.safe_load(each.split("```")[0]) for each in page.split("```yaml")[1:3])
    if form == "jobs":
        return plain["scrape_configs"]
    return [{"job_name": each["path"], "metrics_path": each["path"],
             "honor_labels": each["honorLabels"],
             "relabel_configs": [{"target_label": "job", "replacement": "discovery"},
                                 {"target_label": "endpoint", "replacement": each["port"]}]}
            for each in monitor["spec"]["endpoints"]]


@pytest.mark.needs("prometheus")
@pytest.mark.parametrize("form", ["jobs", "ServiceMonitor"])
def test_prometheus_scrapes_the_apps_as_the_manual_says_and_alerts(programs, form):
    admin = free_address()
    node = Node(programs, "", "--admin", admin).start()
    settings = {"scrape_configs": jobs_of_manual(form)}
    for job in settings["scrape_configs"]:
        job["static_configs"] = [{"targets": [admin], "labels": {"env": "production"}}]
    settings["global"] = {"scrape_interval": "1s", "evaluation_interval": "1s"}
    settings["rule_files"] = [str(ALERTS)]
    server = Prometheus(programs, settings)

    def apps(expression):
        reply = server.json("GET", f"/api/v1/query?query={urllib.parse.quote(expression)}")
        return {each["metric"]["app"] for each in reply["data"]["result"]}

    called = 'shop"} 1 \\é'
    for app in [called, "retired", "well"]:
        node.register(app, "h1", "http://10.0.0.1:80")
    for app in [called, "well"]:
        assert node.instances(app)
    eventually(lambda: called in apps('discovery_app_instances{state="serving"} == 1'), 30)
    for app in [called, "retired"]:
        node.cancel(app, "h1")
    eventually(lambda: apps('ALERTS{alertname="DiscoveryAppDown",env="dev"}') == {called}, 30)
    eventually(lambda: apps('ALERTS{alertname="DiscoveryAppEmpty"}') == {"retired"}, 30)
    panel = json.loads((ROOT / "config/monitoring/grafana.json").read_text())["panels"][0]
    assert apps(panel["targets"][0]["expr"].replace("$cluster", ".*")) == {called, "retired"}


def judge(tmp_path, alert, series, fires):
    firing = f'count(ALERTS{{alertstate="firing", alertname="{alert}"}})'
    evaluate(tmp_path, series, firing, ["{}"] * fires)


def evaluate(tmp_path, series, expression, labels):
    """After a quarter of an hour, the expression must be 1 for exactly these sets of labels."""
    (tmp_path / "test.yml").write_text(yaml.safe_dump({
        "rule_files": [str(ALERTS)],
        "tests": [{
            "interval": "1m",
            "input_series": [{"series": name, "values": values} for name, values in series.items()],
            "promql_expr_test": [{
                "expr": expression, "eval_time": "15m",
                "exp_samples": [{"labels": each, "value": 1} for each in labels]}]}]}))
    subprocess.run(["promtool", "test", "rules", tmp_path / "test.yml"], check=True)
