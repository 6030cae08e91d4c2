"""A whole Kilocam with encrypted footage and an object store that fails."""

import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import RunningKilocam, between, running_kilocam
from testlib.s3 import S3Server
from testlib.s3_proxy import s3_proxy
from tests.fakes.stored_site import objects

from kilocam.recording.log import list_names

pytestmark = pytest.mark.full


def command(it: RunningKilocam, *words: str) -> subprocess.CompletedProcess[str]:
    argv = [sys.executable, "-m", "kilocam", *words, "--config", it.config, "--data", it.data]
    return subprocess.run(argv, capture_output=True, text=True, timeout=300, check=False)


def test_footage_moves_to_the_store_and_survives_its_outage(
    s3_server: S3Server, tmp_path: Path
) -> None:
    with s3_proxy(s3_server.port) as proxy, ExitStack() as stack:
        storage = s3_server.settings(cold=s3_server.url(port=proxy.port))
        proxy.refuse = lambda _method, _path: 503
        extra = (
            f'[storage]\ncold = "{storage.cold}"\ncopy_every = "2s"\nmax_size = "1KB"\n'
            f'encrypt = true\ncold_access_key = "{storage.cold_access_key}"\n'
            f'cold_secret_key = "{storage.cold_secret_key}"\n'
        )
        it = stack.enter_context(running_kilocam(2, extra=extra))
        it.wait_ready()
        it.wait_recording()

        def problems() -> list[str]:
            return list(it.get_json("/v1/retention")["object_store_problems"])

        assert "503" in wait_until(problems, 60, "the problem")[0]
        assert it.answers("/readyz")
        assert b'kilocam_store_up{process="store-0",role="store"} 0' in it.get("/metrics")
        assert it.log.read_text().count("(503); if this lasts, check the store. Recording") == 1

        proxy.refuse = lambda _method, _path: 0
        wait_until(lambda: len(objects(storage)) > 2, 60, "tails")
        [first] = list_names(it.data / "footage")
        for name in ("store-0", "recorder-0"):
            it.wait_replaced(name, it.kill(name))

        def has_moved() -> bool:
            return all(name.identity != first.identity for name in list_names(it.data / "footage"))

        wait_until(has_moved, 120, "the first file deleted for size")
        assert sum(str(first.created_us) in key for key in objects(storage)) == 1
        wait_until(lambda: not problems(), 60, "no problem")
        timeline = it.get_json(f"/v1/cameras/cam0/footage?{between(3600, 0)}")
        start, end = timeline["ranges"][0]["start"], timeline["ranges"][0]["end"]
        assert len(it.get(f"/v1/cameras/cam0/clip.mp4?from={start}&to={end}")) > 10_000
        assert [gap["cause"] for gap in timeline["gaps"] if gap["start"] == end] == [
            "recorder_died"
        ]
        file = str(tmp_path / "old.mp4")
        exported = command(
            it, "export", "--camera", "cam1", "--from", start, "--to", end, "-o", file
        )
        assert exported.returncode == 0, exported.stderr
        assert it.stop() == 0

        verified = command(it, "verify")
        assert verified.returncode == 0, verified.stdout + verified.stderr
        assert s3_server.secret_key not in it.log.read_text()
        assert "Traceback" not in it.log.read_text()
