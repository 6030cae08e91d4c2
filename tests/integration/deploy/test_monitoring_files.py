"""Alert rules and dashboard name real metrics, and Prometheus understands them."""

import json
import re
import subprocess
from pathlib import Path

import yaml
from testlib.helm_chart import CHART, DEPLOY
from testlib.monitoring_files import ALERTS, alert_rules, dashboard_queries

REFERENCE = (DEPLOY.parent / "docs/reference/metrics.md").read_text()
OF_ALL_METRICS = {"job", "namespace", "instance", "process", "role"}
HEALTHY = {
    "up": "1", "recorder_cameras": "10", "recorder_cameras_recording": "10",
    "recorder_disk_failed": "0", "recorder_dropped_pieces_total": "5",
    "recorder_lag_seconds": "0.01", "retention_short": "0", "machine_away": "0",
    "machine_unplaced_cameras": "0", "machine_problems": "0", "supervisor_ready": "1",
    "supervisor_restarts_total": "9", "bus_connected": "1", "store_up": "1",
    "store_lag_seconds": "30", "store_lost_files_total": "2", "analyse_backlog_windows": "3",
    "analyse_lag_seconds": "4", "streams_behind_seconds": "0", "footage_unreachable_machines": "0",
    'api_requests_total,status="200"': "0+100", 'api_requests_total,status="503"': "0+1",
    "shard_up": "1", "shard_size_bytes": "80", "shard_max_bytes": "100",
}  # fmt: skip
"""The first value of each series, and what it grows by in a minute."""
TROUBLES = [
    ({}, set()),
    ({"recorder_cameras": "", "recorder_cameras_recording": ""}, {"NoRecorder"}),
    ({"recorder_cameras_recording": "9"}, {"CamerasDown"}),
    ({"recorder_cameras_recording": "4"}, {"CamerasDown", "MostCamerasDown"}),
    ({"recorder_cameras": "0", "recorder_cameras_recording": "0"}, set()),
    ({"recorder_disk_failed": "1"}, {"DiskFailed"}),
    ({"recorder_dropped_pieces_total": "5+1"}, {"FootageDropped"}),
    ({"recorder_lag_seconds": "0.4"}, {"RecorderOverloaded"}),
    ({"retention_short": "1"}, {"RetentionShort"}),
    ({"machine_away": "1", "footage_unreachable_machines": "1"}, {"MachineAway"}),
    ({"footage_unreachable_machines": "1"}, {"FootageUnreachable"}),
    ({"machine_unplaced_cameras": "2"}, {"CamerasWithoutMachine"}),
    ({"machine_problems": "1"}, {"MachineProblem"}),
    ({"up": "0"}, {"TargetDown"}),
    ({"supervisor_ready": "0"}, {"ProcessNotReady"}),
    ({"supervisor_restarts_total": "0+1"}, {"ProcessRestarts"}),
    ({"bus_connected": "0"}, {"QueueDown"}),
    ({"shard_up": "0"}, {"ShardDown"}),
    ({"shard_size_bytes": "91"}, {"ShardFull"}),
    ({"store_up": "0"}, {"StoreDown"}),
    ({"store_lag_seconds": "3600+60"}, {"CopiesLate"}),
    ({"store_lost_files_total": "2+1"}, {"FootageLostWithoutCopy"}),
    ({"analyse_backlog_windows": "", "analyse_lag_seconds": ""}, {"NoAnalysis"}),
    ({"analyse_lag_seconds": "0+60"}, {"AnalysisLate"}),
    ({"streams_behind_seconds": "0+60"}, {"OutputLate"}),
    ({'api_requests_total,status="503"': "0+10"}, {"ApiErrors"}),
]


def promtool(*arguments: str | Path) -> None:
    done = subprocess.run(["promtool", *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def labels_by_metric() -> dict[str, set[str]]:
    """The metrics of the reference, which a test compares with the source."""
    found = {}
    for name, kind, labels in re.findall(r"\| `(kilocam_\w+)` \| (\w+) \|(.*?)\|", REFERENCE):
        found[name] = {*re.findall(r"\w+", labels), *OF_ALL_METRICS}
        if kind == "histogram":
            found[f"{name}_bucket"] = {*found[name], "le"}
    return found


def test_all_named_metrics_and_labels_exist():
    known = labels_by_metric()
    files = [*(CHART / "templates").iterdir(), *DEPLOY.glob("*/*.*")]
    named = {name for file in files for name in re.findall(r"\bkilocam_\w+", file.read_text())}
    assert named - known.keys() == set()
    for query in [*(rule["expr"] for rule in alert_rules()), *dashboard_queries().values()]:
        labels = OF_ALL_METRICS.union(*(known[name] for name in re.findall(r"kilocam_\w+", query)))
        grouped = ",".join(re.findall(r"by \((.*?)\)", query))
        assert {*re.findall(r"\w+", grouped), *re.findall(r'(\w+)=~?"', query)} <= labels, query


def test_prometheus_parses_rules_and_dashboard(tmp_path):
    queries = enumerate(dashboard_queries().values())
    rules = [{"record": f"panel:{number}", "expr": query} for number, query in queries]
    (tmp_path / "panels.yml").write_text(json.dumps({"groups": [{"name": "a", "rules": rules}]}))
    promtool("check", "rules", ALERTS, tmp_path / "panels.yml")


def test_each_trouble_fires_its_alerts_and_no_others(tmp_path):
    def series(name: str, values: str) -> dict[str, str]:
        metric, comma, labels = (name if name == "up" else f"kilocam_{name}").partition(",")
        return {
            "series": f'{metric}{{job="kilocam",instance="a"{comma}{labels}}}',
            "values": f"{values if '+' in values else values + '+0'}x40",
        }

    def case(changes: dict[str, str], alerts: set[str]) -> dict[str, object]:
        firing = 'count by (alertname) (ALERTS{alertstate="firing"})'
        samples = [{"labels": f'{{alertname="Kilocam{each}"}}', "value": 1} for each in alerts]
        return {
            "interval": "1m",
            "input_series": [series(*each) for each in (HEALTHY | changes).items() if each[1]],
            "promql_expr_test": [{"expr": firing, "eval_time": "35m", "exp_samples": samples}],
        }

    tests = {"rule_files": [str(ALERTS)], "tests": [case(*each) for each in TROUBLES]}
    (tmp_path / "tests.yml").write_text(yaml.safe_dump(tests))
    promtool("test", "rules", tmp_path / "tests.yml")
    tested = {f"Kilocam{name}" for _, alerts in TROUBLES for name in alerts}
    assert tested == {rule["alert"] for rule in alert_rules()}


def test_manual_explains_each_alert():
    manual = (DEPLOY.parent / "docs/how-to/monitoring.md").read_text()
    assert {*re.findall(r"`(Kilocam\w+)`", manual)} == {rule["alert"] for rule in alert_rules()}
