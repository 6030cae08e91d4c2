"""A whole Kilocam that encrypts and traces, from the first start to the erasure of a tenant."""

import subprocess
import sys
import urllib.error
from datetime import UTC, datetime, timedelta

import pytest
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import PASSWORD, RunningKilocam, running_kilocam
from tests.fakes.trace_collector import TraceCollector, trace_collector

from kilocam.core import CameraKey, now_us
from kilocam.recording.log import Archive, FootageLocked

pytestmark = pytest.mark.full


def kilocam(it: RunningKilocam, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "kilocam", *arguments, "--data", str(it.data)]
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


def export(it: RunningKilocam, camera: str, name: str) -> subprocess.CompletedProcess[str]:
    now = datetime.now(UTC)
    times = ["--from", (now - timedelta(minutes=10)).isoformat(), "--to", now.isoformat()]
    return kilocam(it, "export", "--camera", camera, *times, "-o", str(it.folder / name))


def has_whole_trace(collector: TraceCollector) -> bool:
    for root in collector.named("record window"):
        names = {span.name for span in collector.spans if span.parent == root.id}
        if {"receive window", "analyse window", "store result"} <= names:
            return True
    return False


def test_encrypted_footage_is_analysed_played_and_erased() -> None:
    with trace_collector() as collector:
        extra = f'[storage]\nencrypt = true\n[tracing]\nendpoint = "{collector.url}"\nsample = 1\n'
        with running_kilocam(cameras=1, extra=extra) as it:
            it.wait_ready(seconds=240)
            url = it.get_json("/v1/cameras/cam0")["url"]
            it.post_json("/v1/cameras?tenant=acme", {"id": "door", "url": url})
            wait_until(lambda: has_whole_trace(collector), 180, "a trace of an analysed window")
            wait_until(lambda: export(it, "acme/door", "a.mp4").returncode == 0, 90, "an export")
            assert it.plays(0, 60)
            assert it.live(0)
            with pytest.raises(FootageLocked):
                list(Archive([it.data / "footage"]).pieces(CameraKey("acme", "door"), 0, now_us()))

            assert kilocam(it, "tenant", "erase", "acme", "--yes").returncode == 0
            assert kilocam(it, "tenant", "list").stdout == "default\nacme (erased)\n"
            assert "erased" in export(it, "acme/door", "b.mp4").stderr
            wait_until(lambda: "clips are deleted" in it.log.read_text(), 120, "deleted rows")
            with pytest.raises(urllib.error.HTTPError, match="404"):
                it.get("/v1/cameras?tenant=acme")
            assert it.figure("recorder-0", "cameras") == 1
            assert export(it, "default/cam0", "c.mp4").returncode == 0
            assert collector.named("GET /v1/cameras/{id}")
            assert PASSWORD.encode() not in collector.received
            assert it.token.encode() not in collector.received
            assert "Traceback" not in it.log.read_text()
