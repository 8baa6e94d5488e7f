"""config/monitoring/alerts.yml, judged by Prometheus's own rule engine."""
import subprocess

import pytest
import yaml

from support import ROOT


@pytest.mark.parametrize("alert, series, values, fires", [
    ("DiscoveryZoneSpills", 'discovery_apps_spilling{zone="a"}', "1+0x20", True),
    ("DiscoveryZoneSpills", 'discovery_apps_spilling{zone="a"}', "0+0x20", False),
    ("DiscoveryAppFailsOpen", "discovery_apps_failing_open", "0+0x9 2+0x10", True),
    ("DiscoveryAppFailsOpen", "discovery_apps_failing_open", "0+0x14 2 0", False),
    ("DiscoveryImportStale", 'discovery_import_age_seconds{source="a"}', "60+0x20", False),
    ("DiscoveryImportStale", 'discovery_import_age_seconds{source="a"}', "0+60x20", True),
    ("DiscoveryImportStale", 'discovery_import_age_seconds{source="a"}', "30 30", True)])
def test_an_alert_after_a_quarter_of_an_hour(tmp_path, alert, series, values, fires):
    judge(tmp_path, alert, {series: values}, fires)


@pytest.mark.parametrize("spared, refused", [(0, 0), (3, 0), (0, 3)])
def test_spared_or_refused_pods_make_an_import_incomplete(tmp_path, spared, refused):
    judge(tmp_path, "DiscoveryImportIncomplete", {
        'discovery_import_pods_spared{source="a"}': f"{spared}+0x20",
        'discovery_import_pods_refused{source="a"}': f"{refused}+0x20"}, spared + refused > 0)


def test_pods_that_are_spared_on_one_side_of_a_partition_raise_the_alert(tmp_path):
    judge(tmp_path, "DiscoveryImportIncomplete", {
        'discovery_import_pods_spared{source="a"}': " ".join(["3 0"] * 10),
        'discovery_import_pods_refused{source="a"}': "0+0x20"}, True)


def judge(tmp_path, alert, series, fires):
    (tmp_path / "test.yml").write_text(yaml.safe_dump({
        "rule_files": [str(ROOT / "config/monitoring/alerts.yml")],
        "tests": [{
            "interval": "1m",
            "input_series": [{"series": name, "values": values} for name, values in series.items()],
            "promql_expr_test": [{
                "expr": f'count(ALERTS{{alertstate="firing", alertname="{alert}"}})',
                "eval_time": "15m", "exp_samples": [{"labels": "{}", "value": 1}] * fires}]}]}))
    subprocess.run(["promtool", "test", "rules", tmp_path / "test.yml"], check=True)
