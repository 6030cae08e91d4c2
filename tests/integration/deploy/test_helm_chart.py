"""The chart gives valid objects, whose commands and settings Kilocam accepts.

`python -m bench.helm_chart` also runs the commands.
"""

import re
import subprocess
import sys
from functools import cache

import pytest
import yaml
from kubernetes_validate import validate
from testlib.helm_chart import (
    CHART,
    DEPLOY,
    ChartRefused,
    prepare_pod,
    render,
    rendered_secrets,
    workloads,
)

from kilocam import __version__
from kilocam.cli.commands.up import parse_roles, up
from kilocam.cli.settings_check import check_settings
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import load_settings
from kilocam.fleet import Keyring, KeyUse
from kilocam.run.installation.installation import Installation

MANUAL = (DEPLOY.parent / "docs/how-to/kubernetes.md").read_text()
EXAMPLES = re.findall(r"```yaml\n(.*?)```", MANUAL, re.DOTALL)
CUSTOM_KINDS = {"ScaledObject", "ServiceMonitor", "PrometheusRule"}
"""Kubernetes has no schemas for these."""
EVERYTHING = {
    "image": {"repository": "registry.example.org/kilocam", "tag": "1", "pullSecrets": ["pull"]},
    "secrets": {"store": {"name": "s3"}, "settings": {"name": "own", "key": "all.toml"}},
    "serviceAccountName": "video",
    "extraEnv": [{"name": "KILOCAM_SITE__TIMEZONE", "value": "Europe/Berlin"}],
    "recorder": {
        "replicas": 12, "processes": 3, "labels": ["site=harbour"],
        "volume": {"size": "2Ti", "storageClass": "local"}, "nodeSelector": {"disks": "yes"},
        "tolerations": [{"operator": "Exists"}], "priorityClassName": "high",
        "podAnnotations": {"a": "b"},
    },
    "analyst": {"autoscaling": {"kind": "hpa"}},
    "api": {
        "trustedProxies": ["10.244.0.0/16"], "service": {"type": "NodePort", "port": 80},
        "restream": True,
    },
    "outputs": {
        "enabled": True,
        "extraVolumes": [{"name": "files", "persistentVolumeClaim": {"claimName": "files"}}],
        "extraVolumeMounts": [{"name": "files", "mountPath": "/files"}],
    },
    "ingress": {"enabled": True, "host": "cams.example.org", "annotations": {"a": "b"}},
    "monitoring": {"alertRules": (DEPLOY / "prometheus/alerts.yml").read_text()},
}  # fmt: skip
VALUES = {
    "defaults": {},
    "everything": EVERYTHING,
    "manual": yaml.safe_load("".join(each for each in EXAMPLES if "shards:" not in each)),
    "shards": yaml.safe_load("".join(each for each in EXAMPLES if "shards:" in each)),
}
LONG_RELEASE = "a.release-with-the-longest-name-that-helm-permits-53"
every_set = pytest.mark.parametrize("values", VALUES)


@cache
def manifests(values: str) -> list[dict]:
    return render(VALUES[values], LONG_RELEASE if values == "everything" else "kilocam")


@pytest.fixture
def secrets(tmp_path):
    Keyring.open(tmp_path / "keys.json")
    return {
        "kilocam": {
            "keys.json": (tmp_path / "keys.json").read_text(),
            "database-url": "postgresql://kilocam:secret@postgres/kilocam",
            "east-url": "postgresql://kilocam:secret@east/kilocam",
            "replica-url": "postgresql://replica/kilocam",
            "queue-url": "nats://kilocam:secret@nats:4222",
            "access-key": "id",
            "secret-key": "secret",
        },
        "s3": {"access-key": "id", "secret-key": "secret"},
        "own": {"all.toml": '[storage]\ncold = "s3://video?endpoint=https://s3.example.org"\n'},
    }


@pytest.mark.parametrize(
    ("values", "version"), [("defaults", "1.30"), ("everything", "1.33"), ("manual", "1.31")]
)
def test_objects_are_valid(values, version):
    for each in manifests(values):
        assert re.fullmatch(r"[a-z][a-z0-9-]{0,51}", each["metadata"]["name"])
        if each["kind"] not in CUSTOM_KINDS:
            validate(each, version, strict=True)


@every_set
def test_pods_have_commands_and_settings_that_kilocam_accepts(values, secrets, tmp_path):
    secrets |= rendered_secrets(manifests(values))
    for role, workload in workloads(manifests(values)).items():
        name = f"{workload['metadata']['name']}-7d9f8b6c5d-x2x9z"
        pod = prepare_pod(workload, name, secrets, tmp_path / role)
        assert pod.args[0] == "up"
        options = up.make_context("up", pod.args[1:]).params
        assert len(parse_roles(options["roles"])) == 1
        with pytest.MonkeyPatch.context() as patch:
            for variable, value in pod.env.items():
                patch.setenv(variable, value)
            settings = load_settings(options["config"])
            check_settings(settings)
        installation = Installation(DataDir(options["data"]), settings)
        assert installation.is_shared
        assert installation.machine_name == name
        keys = Keyring.open(tmp_path / "keys.json")
        assert installation.keyring.newest(KeyUse.CAMERA) == keys.newest(KeyUse.CAMERA)
        assert settings.metrics.listen.endswith(f":{pod.probe('livenessProbe')[0]}")
        ready = settings.http.listen if role == "api" else settings.metrics.listen
        assert ready.endswith(f":{pod.probe('readinessProbe')[0]}")
        if (values, role) == ("everything", "recorder"):
            assert settings.machine.recorders == 3
            assert settings.machine.labels == ("site=harbour",)
            assert settings.storage.max_size == pytest.approx(0.95 * 2 * 2**40)


@every_set
def test_selectors_find_their_pods(values):
    found = workloads(manifests(values))
    pods = {role: each["spec"]["template"]["metadata"]["labels"] for role, each in found.items()}
    for each in manifests(values):
        if selector := each.get("spec", {}).get("selector"):
            wanted = selector.get("matchLabels", selector).items()
            role = each["metadata"]["labels"].get("app.kubernetes.io/component")
            selected = {name for name, labels in pods.items() if wanted <= labels.items()}
            assert selected == ({role} if role else {*pods}), each["metadata"]["name"]


@pytest.mark.parametrize("values", ["everything", "manual"])
def test_autoscaler_owns_the_number_of_analysts(values):
    analysts = workloads(manifests(values))["analyst"]
    [scaler] = [each for each in manifests(values) if "scaleTargetRef" in each.get("spec", {})]
    assert scaler["spec"]["scaleTargetRef"]["name"] == analysts["metadata"]["name"]
    assert "replicas" not in analysts["spec"]


@pytest.mark.parametrize(
    ("values", "keyword"),
    [
        ({"image": {"repository": ""}}, "repository"),
        ({"recorder": {"replica": 3}}, "replica"),
        ({"recorder": {"volume": {"size": "500GB"}}}, "size"),
        ({"ingress": {"enabled": True, "host": "cams.example.org"}}, "trustedProxies"),
        ({"ingress": {"enabled": True}, "api": {"trustedProxies": ["10.0.0.1"]}}, "ingress.host"),
        ({"analyst": {"autoscaling": {"kind": "keda"}}}, "serviceMonitor"),
        ({"analyst": {"autoscaling": {"kind": "hpa", "minReplicas": 9}}}, "maxReplicas"),
        ({"settings": "[site]", "secrets": {"settings": {"name": "own"}}}, "both"),
    ],
)
def test_wrong_values_are_refused(values, keyword):
    with pytest.raises(ChartRefused, match=keyword):
        render(values)


def test_chart_matches_program_and_image():
    assert yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"] == __version__
    pod = workloads(manifests("defaults"))["api"]["spec"]["template"]["spec"]["securityContext"]
    assert f"USER {pod['runAsUser']}:{pod['fsGroup']}\n" in (DEPLOY / "Dockerfile").read_text()


@pytest.mark.full
@pytest.mark.timeout(900)
def test_pods_work_together():
    subprocess.run([sys.executable, "-m", "bench.helm_chart"], cwd=DEPLOY.parent, check=True)
