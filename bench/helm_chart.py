"""Runs the pods of the Helm chart as processes, and watches them with a real Prometheus.

    sudo python -m bench.helm_chart

Each pod gets a network namespace, and the command, variables and secrets that `helm template` gives
it. All probes must pass, and cameras must be recorded, analysed and copied to an object store. Each
query of the dashboard must have data, and no alert may be due. The autoscaler's query must show it
when analysis stalls. Then one recorder gets SIGTERM, as when its StatefulSet shrinks: it must hand
over its cameras. No Kubernetes is involved.
"""

import json
import os
import signal
import subprocess
import sys
import time
import urllib.parse
import urllib.request
from contextlib import ExitStack, suppress
from typing import Any

from testlib.cluster import Cluster, running_cluster
from testlib.helm_chart import Manifest, prepare_pod, render, rendered_secrets, workloads
from testlib.ledger_queries import find_sending_gaps
from testlib.monitoring_files import ALERTS, dashboard_queries
from testlib.ports import free_port
from testlib.process_tree import process_family, signal_processes, with_own_cpu_share
from testlib.recorder_harness import process, wait_until
from testlib.report import Check, at_most, parse_options, print_checks
from testlib.s3 import S3Server

from kilocam.core import now_us

CAMERAS = 6
PROBES = ("startupProbe", "livenessProbe", "readinessProbe")
ONLY_IN_TROUBLE = ("Replaced processes",)
"""Panels that are empty while all is well."""
SETTINGS = """[storage]
cold = "{cold}"
copy_every = "5s"
[[stream]]
name = "files"
kind = "parquet"
path = "{files}"
"""


class Pod:
    """The command of one pod, on a machine of the cluster."""

    def __init__(
        self, cluster: Cluster, workload: Manifest, number: int, secrets: dict[str, dict[str, str]]
    ) -> None:
        self.name = f"{workload['metadata']['name']}-{number}"
        self.grace_s = workload["spec"]["template"]["spec"]["terminationGracePeriodSeconds"]
        self.machine = machine = cluster.add(self.name, start=False)
        (machine.data / "keys.json").unlink()  # a pod has only the secret
        self.command = prepare_pod(workload, self.name, secrets, machine.folder)
        argv = [*machine.enter, sys.executable, "-m", "kilocam", *self.command.args]
        if "analyst" in self.name:  # a pod's request of CPU time holds at any priority
            argv = with_own_cpu_share(argv)
        with machine.log.open("ab") as log:
            env = os.environ | self.command.env
            self.running = subprocess.Popen(argv, env=env, stdout=log, stderr=log)

    def passes_probes(self) -> bool:
        addresses = [self.command.probe(name) for name in PROBES]
        return all(get(f"http://{self.machine.address}:{port}{path}") for port, path in addresses)

    def execute(self, *args: str) -> str:
        """`kubectl exec POD -- kilocam ARGS`; the image's working directory contains `data`."""
        argv = [*self.machine.enter, sys.executable, "-m", "kilocam", *args]
        env = os.environ | self.command.env
        return subprocess.check_output(argv, env=env, cwd=self.machine.folder, text=True)

    def delete(self) -> int:
        """End it as a kubelet does; the exit status."""
        self.running.terminate()
        with suppress(subprocess.TimeoutExpired):
            self.running.wait(self.grace_s)
        self.running.kill()
        return self.running.wait()


def get(url: str) -> bytes:
    """The answer; empty if there is none."""
    with suppress(OSError), urllib.request.urlopen(url, timeout=10) as answer:
        return answer.read()
    return b""


class Prometheus:
    """Scrapes all pods with the labels that the ServiceMonitor gives them."""

    def __init__(self, cluster: Cluster, pods: list[Pod], stack: ExitStack) -> None:
        common = {"namespace": "video", "service": "kilocam"}
        targets = [
            {"targets": [f"{pod.machine.address}:9464"], "labels": {"instance": pod.name, **common}}
            for pod in pods
        ]
        config = {
            "global": {"scrape_interval": "2s", "evaluation_interval": "2s"},
            "rule_files": [str(ALERTS)],
            "scrape_configs": [{"job_name": "kilocam", "static_configs": targets}],
        }
        file, self._address = cluster.folder / "prometheus.yml", f"127.0.0.1:{free_port()}"
        file.write_text(json.dumps(config))
        argv = [
            "prometheus",
            f"--config.file={file}",
            f"--web.listen-address={self._address}",
            f"--storage.tsdb.path={cluster.folder}/tsdb",
            "--log.level=error",
        ]
        stack.enter_context(process(argv))

    def query(self, text: str) -> list[Any]:
        answer = get(f"http://{self._address}/api/v1/query?query={urllib.parse.quote(text)}")
        return json.loads(answer)["data"]["result"] if answer else []


def start_pods(cluster: Cluster, stack: ExitStack) -> tuple[list[Manifest], list[Pod]]:
    store = S3Server(cluster.folder / "s3", cluster.engine_address)
    stack.callback(store.close)
    store.start()
    scaling = {"kind": "keda", "prometheusUrl": "http://prometheus:9090"}
    manifests = render(
        {
            "settings": SETTINGS.format(cold=store.url(), files=cluster.folder / "files"),
            "secrets": {"store": {"name": "kilocam"}},
            "recorder": {"volume": {"size": "20Gi"}},
            "api": {"replicas": 1},
            "outputs": {"enabled": True},
            "analyst": {"autoscaling": scaling},
            "monitoring": {"serviceMonitor": True},
        }
    )
    secrets = rendered_secrets(manifests)
    secrets["kilocam"] = {
        "keys.json": cluster.key_file.read_text(),
        "database-url": cluster.database_url,
        "queue-url": cluster.bus_url,
        "access-key": store.access_key,
        "secret-key": store.secret_key,
    }
    pods = []
    for workload in workloads(manifests).values():
        for number in range(workload["spec"].get("replicas", 1)):
            pods.append(Pod(cluster, workload, number, secrets))
            stack.callback(pods[-1].delete)
    return manifests, pods


def scaler_query(manifests: list[Manifest]) -> str:
    [scaler] = [each["spec"] for each in manifests if each["kind"] == "ScaledObject"]
    return scaler["triggers"][0]["metadata"]["query"]


def stall_analysis(prometheus: Prometheus, query: str, analyst: Pod) -> Check:
    """The value that the autoscaler reads must grow while the workers stand still, then fall."""

    def backlog() -> float:
        time.sleep(1)
        return float(prometheus.query(query)[0]["value"][1])

    # Workers that start after the signal would not stand still.
    wait_until(lambda: analyst.machine.figure("analyst-0", "looked") >= CAMERAS, 120, "analysis")
    before, pid = backlog(), analyst.machine.pid("analyst-0")
    workers = process_family(pid) - {pid}
    signal_processes(workers, signal.SIGSTOP)
    try:
        wait_until(lambda: backlog() >= before + 3 * CAMERAS, 60, "a growing backlog")
        highest = backlog()
    finally:
        signal_processes(workers, signal.SIGCONT)
    wait_until(lambda: backlog() <= before + CAMERAS, 180, "a shrinking backlog")
    return Check("backlog before, in, after a stall", [before, highest, backlog()])


def watch(prometheus: Prometheus) -> list[Check]:
    """What Prometheus shows of the healthy installation."""
    queries = {k: v for k, v in dashboard_queries().items() if not k.startswith(ONLY_IN_TROUBLE)}
    queries |= {
        "analysed windows": 'sum(kilocam_analyse_windows{outcome="looked"}) > 0',
        "copied footage": "sum(kilocam_store_copied_bytes_total) > 0",
    }

    def problems() -> tuple[list[str], list[str]]:
        empty = [name for name, query in queries.items() if not prometheus.query(query)]
        return empty, [each["metric"]["alertname"] for each in prometheus.query("ALERTS")]

    with suppress(TimeoutError):
        wait_until(lambda: time.sleep(2) or not any(problems()), 120, "all metrics")
    empty, alerts = problems()
    return [
        Check(f"of {len(queries)} queries, without data", empty, "[]", not empty),
        Check("alerts, pending ones too", alerts, "[]", not alerts),
    ]


def main() -> int:
    parse_options(__doc__)
    with running_cluster() as cluster, ExitStack() as stack:
        cameras = cluster.simulate(CAMERAS)
        manifests, pods = start_pods(cluster, stack)
        named = {pod.name.removeprefix("kilocam-"): pod for pod in pods}
        api, staying, leaving = named["api-0"], named["recorder-0"], named["recorder-1"]
        for pod in pods:
            wait_until(pod.passes_probes, 300, f"the probes of {pod.name}")
        wait_until((api.machine.data / "admin-token").exists, 60, "the token in the API's pod")
        for number in range(CAMERAS):
            api.execute("camera", "add", f"cam{number}", cameras.url(number))
        prometheus = Prometheus(cluster, pods, stack)

        def recording(pod: Pod) -> float:
            return pod.machine.figure("recorder-0", "recording")

        wait_until(lambda: recording(staying) == recording(leaving) == CAMERAS / 2, 120, "cameras")
        print(api.execute("machine", "list"))
        checks = [Check("pods that pass their probes", len(pods)), *watch(prometheus)]
        checks.append(stall_analysis(prometheus, scaler_query(manifests), named["analyst-0"]))
        begin_us, statuses = now_us(), [leaving.delete()]
        wait_until(lambda: recording(staying) == CAMERAS, 60, "the cameras of the removed pod")
        end_us, ledger = now_us(), cameras.stop()
        gaps = [
            gap for n in range(CAMERAS) for gap in find_sending_gaps(ledger, n, begin_us, end_us)
        ]
        pause_s = max((gap.end_us - gap.start_us for gap in gaps), default=0) / 1e6
        statuses += [pod.delete() for pod in pods if pod is not leaving]
        return print_checks(
            [
                *checks,
                at_most("longest time without a recorder, s", round(pause_s, 2), 3),
                at_most("pods that did not stop cleanly", sum(map(bool, statuses)), 0),
            ]
        )


if __name__ == "__main__":
    sys.exit(main())
