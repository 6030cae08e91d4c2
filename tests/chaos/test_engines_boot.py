"""Start of recording while queue and database cannot start."""

import stat
from functools import partial
from pathlib import Path

import pytest
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import KEY_FRAMES_ONLY, NO_OCR, running_kilocam


def _occupy(data: Path) -> None:
    for engine in ("nats", "postgres"):
        (data / engine).write_text("somebody's file\n")


@pytest.mark.timeout(600)
def test_recording_starts_without_queue_and_database() -> None:
    with running_kilocam(
        cameras=6, prepare=_occupy, extra=KEY_FRAMES_ONLY, each_camera=NO_OCR
    ) as it:
        it.wait_recording()
        assert not it.child("nats").get("ready")
        assert not it.child("postgres").get("ready")
        for problem in ("nats is a file", "postgres is not a directory"):
            wait_until(partial(it.lines, f"{it.data}/{problem}"), 60, problem)
        for engine in ("nats", "postgres"):
            (it.data / engine).unlink()
        it.wait_ready()
        it.wait_announced()
        assert stat.S_IMODE((it.data / "admin-token").stat().st_mode) == 0o600
        it.wait_footage(5)
        assert it.footage(0, 5)["gaps"] == []
        assert it.stop() == 0
        truth = it.recorded()
    assert truth.differences == []
    assert truth.gaps == []
    assert truth.connections == 6
