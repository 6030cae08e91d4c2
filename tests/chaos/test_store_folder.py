"""A whole Kilocam whose store is a mounted folder that hangs, goes away, and fills up."""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import psutil
import pytest
from testlib.clock import FakeClock
from testlib.recorder_harness import compare_with_ledger, wait_until
from testlib.running_kilocam import RunningKilocam, between, running_kilocam
from testlib.s3 import DIE_WITH_PARENT
from tests.fakes.pieces import GATE, START_US, YARD
from tests.fakes.stored_site import DAY, CopyingMachine, damages, objects, payloads, stored_archive

from kilocam.cameras.simulate import CameraGroup
from kilocam.core.settings import StorageSettings
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.recording.log import RetentionPolicy, list_names

pytestmark = [pytest.mark.full, pytest.mark.needs("bindfs", "ffmpeg"), pytest.mark.timeout(1200)]
OUTAGE_S = 120
FPS = 15


@contextmanager
def mounted(share: Path, point: Path) -> Iterator[int]:
    """Yields the process that serves the mount."""
    uncached = "attr_timeout=0,entry_timeout=0"
    argv = [sys.executable, "-c", DIE_WITH_PARENT, "bindfs", "-f", "-o", uncached, share, point]
    with subprocess.Popen(argv) as server:
        try:
            wait_until(point.is_mount, 60, "the mount")
            yield server.pid
        finally:
            server.kill()
            subprocess.run(["umount", "--lazy", "--no-canonicalize", point], check=False)


@contextmanager
def frozen(pid: int) -> Iterator[None]:
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def picture_hashes(file: Path) -> list[str]:
    argv = ["ffmpeg", "-v", "error", "-i", file, "-an", "-vsync", "0", "-f", "framemd5", "-"]
    lines = subprocess.check_output(argv, text=True).splitlines()
    return [line.rpartition(" ")[2] for line in lines if not line.startswith("#")]


def problems(it: RunningKilocam) -> str:
    found = it.get_json("/v1/health")["problems"]
    return " ".join(each["detail"] for each in found if each["kind"] == "not_copied")


def live_through_outage(it: RunningKilocam, cause: str) -> None:
    """Health names the cause, local footage plays, and no threads pile up."""
    until_s, threads = time.monotonic() + OUTAGE_S, []
    wait_until(lambda: cause in problems(it), OUTAGE_S, cause, every_s=1)
    family = psutil.Process(it.supervisor_pid).children()
    while time.monotonic() < until_s or len(threads) < 2:
        assert it.answers("/readyz")
        assert it.plays(0, 10)
        assert it.footage(1, 3600)["ranges"]
        threads.append(sum(each.num_threads() for each in family))
        time.sleep(2)
    assert threads[-1] < threads[0] + 20
    assert cause in problems(it)


def command(it: RunningKilocam, name: str) -> subprocess.CompletedProcess[str]:
    argv = [sys.executable, "-m", "kilocam", name, "--config", it.config, "--data", it.data]
    return subprocess.run(argv, capture_output=True, text=True, timeout=300, check=False)


def test_frozen_and_missing_share_costs_no_picture(tmp_path: Path) -> None:
    share, point, film = tmp_path / "share", tmp_path / "my nas", tmp_path / "film.mp4"
    share.mkdir()
    point.mkdir()
    pictures = ["-f", "lavfi", "-i", f"testsrc2=s=640x360:r={FPS}:d=10"]
    encoding = ["-c:v", "libx264", "-bf", "0", "-g", "30", "-pix_fmt", "yuv420p"]
    subprocess.run(["ffmpeg", "-v", "error", *pictures, *encoding, film], check=True)
    storage = StorageSettings(cold=f"file://{point}")
    extra = f'[storage]\ncold = "{storage.cold}"\ncopy_every = "2s"\nmax_size = "1KB"\n'
    groups, roles = [CameraGroup(count=2, source=film)], "recorder,control,api"
    with ExitStack() as stack:
        with mounted(share, point) as server:
            it = stack.enter_context(running_kilocam(groups=groups, extra=extra, roles=roles))
            it.wait_ready()
            it.wait_footage(10)
            wait_until(lambda: list(share.glob("footage/*/*")), 60, "the first copy")
            with frozen(server):
                live_through_outage(it, "does not answer")
        live_through_outage(it, "mounted")
        assert "mounted" in command(it, "verify").stderr
        assert not list(point.iterdir())

        server = stack.enter_context(mounted(share, point))
        wait_until(lambda: not problems(it), 120, "no problem", every_s=1)
        assert it.stop() == 0
        recorded = it.recorded()
        assert (recorded.connections, recorded.differences, recorded.gaps) == (2, [], [])

        local = set(list_names(it.data / "footage"))
        (it.data / "run/address").unlink(missing_ok=True)
        it.start(extra=extra, roles=roles)
        it.wait_ready()
        wait_until(lambda: local.isdisjoint(list_names(it.data / "footage")), 180, "files gone")
        copied = compare_with_ledger(stored_archive(storage), it.ledger, [0, 1])
        assert (copied.packets, copied.differences) == (recorded.packets, [])
        source = picture_hashes(film)
        for camera in ("cam0", "cam1"):
            [span] = it.get_json(f"/v1/cameras/{camera}/footage?{between(3600, 0)}")["ranges"]
            clip = it.get(f"/v1/cameras/{camera}/clip.mp4?from={span['start']}&to={span['end']}")
            (tmp_path / "clip.mp4").write_bytes(clip)
            hashes = picture_hashes(tmp_path / "clip.mp4")
            first = source.index(hashes[0])
            assert len(hashes) > 2 * OUTAGE_S * FPS
            assert hashes == [source[(first + n) % len(source)] for n in range(len(hashes))]
        assert command(it, "verify").returncode == 0

        with frozen(server):
            wait_until(lambda: "does not answer" in problems(it), 120, "the hang", every_s=1)
            assert it.stop(waits_for_footage=False) == 0
        assert "Traceback" not in it.log.read_text()


def test_full_share_is_named_and_expiry_makes_room(tmp_path: Path) -> None:
    (point := tmp_path / "nas").mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256k", "tmpfs", point], check=True)
    try:
        storage = StorageSettings(cold=str(point))
        machine = CopyingMachine(tmp_path / "m1", storage, FakeClock(START_US))
        rule = RetentionRule(keep_us=DAY)
        machine.policy = RetentionPolicy({GATE: rule, YARD: rule})
        machine.record()
        machine.expire()
        machine.copy_and_mark()
        [old] = objects(storage)
        with pytest.raises(OSError, match="space"):
            (point / "filler").write_bytes(bytes(1 << 20))
        machine.clock.advance(2 * DAY)
        machine.record(2)
        assert machine.service.attempt(machine.service.copy) is None
        assert "is full" in machine.service.health.problem
        assert not list(point.glob("*.new"))

        machine.service.attempt(machine.service.expire)
        assert old not in objects(storage)
        machine.expire()
        (point / "filler").unlink()
        machine.copy()
        assert (len(payloads(stored_archive(storage))), damages(storage)) == (2, [])
    finally:
        subprocess.run(["umount", "--lazy", point], check=True)
