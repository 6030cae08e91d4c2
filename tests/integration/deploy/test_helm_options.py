"""Variables, network policy and warnings of the chart."""

import subprocess

import pytest
from kubernetes_validate import validate
from testlib.helm_chart import CHART, ChartRefused, render, workloads

from kilocam.core.data_dir import DataDir
from kilocam.core.settings import load_settings
from kilocam.run.installation.installation import Installation


def test_extra_variable_replaces_that_of_the_chart():
    own = {"name": "KILOCAM_STORAGE__MAX_SIZE", "value": "100GB"}
    for workload in workloads(render({"extraEnv": [own]})).values():
        [container] = workload["spec"]["template"]["spec"]["containers"]
        assert [each for each in container["env"] if each["name"] == own["name"]] == [own]


def test_claim_for_models_is_the_cache_of_the_pods_that_use_models():
    mounted = []
    for workload in workloads(render({"models": {"claim": "shared"}})).values():
        validate(workload, "1.33", strict=True)
        pod = workload["spec"]["template"]["spec"]
        if {"name": "models", "persistentVolumeClaim": {"claimName": "shared"}} in pod["volumes"]:
            [container] = pod["containers"]
            assert {"name": "models", "mountPath": "/data/cache"} in container["volumeMounts"]
            mounted.append(container["args"][1])
    assert sorted(mounted) == ["--roles=analyst", "--roles=api"]


def test_network_policy_closes_footage_and_metrics():
    prometheus = [{"namespaceSelector": {"matchLabels": {"name": "monitoring"}}}]
    found = render({"networkPolicy": {"enabled": True, "metricsFrom": prometheus}})
    [policy] = [each for each in found if each["kind"] == "NetworkPolicy"]
    validate(policy, "1.33", strict=True)
    peers = {each["ports"][0]["port"]: each.get("from") for each in policy["spec"]["ingress"]}
    own = [{"podSelector": policy["spec"]["podSelector"]}]
    assert peers == {8000: None, 8001: own, 9464: prometheus}
    with pytest.raises(ChartRefused, match="metricsFrom"):
        render({"networkPolicy": {"enabled": True}, "monitoring": {"serviceMonitor": True}})


@pytest.mark.parametrize(
    ("settings", "enabled", "warns"),
    [
        ("[[stream]]", "false", True),
        ("[[stream]]", "true", False),
        ("# [[stream]]", "false", False),
    ],
)
def test_notes_warn_of_an_output_without_a_pod(settings, enabled, warns):
    values = f"image.repository=kilocam,outputs.enabled={enabled},settings=[site]\n{settings}"
    argv = ["helm", "install", "kilocam", CHART, "--dry-run=client", "--set", values]
    assert ("no pod sends it" in subprocess.check_output(argv, text=True)) == warns


def test_shards_and_replicas_get_their_addresses_from_secrets(tmp_path, monkeypatch):
    a, b, c, d = ({"name": "databases", "key": key} for key in "abcd")
    secrets = {"database": a, "shards": {"far-1": c}, "readReplicas": {"home": b, "far-1": d}}
    workload = next(iter(workloads(render({"secrets": secrets})).values()))
    for each in workload["spec"]["template"]["spec"]["containers"][0]["env"]:
        if (secret := each.get("valueFrom", {}).get("secretKeyRef")) in (a, b, c, d):
            monkeypatch.setenv(each["name"], f"postgresql://u:p@host/{secret['key']}")
    (tmp_path / "k.toml").write_text('[[database.shard]]\nname = "far-1"')
    shards = Installation(DataDir(tmp_path), load_settings(tmp_path / "k.toml")).shards
    assert [each.url[-1] + each.read_url[-1] for each in shards] == ["ab", "cd"]
