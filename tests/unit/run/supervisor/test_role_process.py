"""Heartbeats of a role, and metrics that cannot be written."""

import asyncio
import errno
import json
import os
from pathlib import Path

import pytest
from testlib.clock import FakeClock

from kilocam.core import failures
from kilocam.core.metrics import MetricsPage
from kilocam.run.supervisor import role_process as children
from kilocam.run.supervisor.role_process import RoleProcess


def start_message(run_dir: Path, beat_fd: int) -> children._StartMessage:
    return children._StartMessage(
        name="recorder-0",
        role="recorder",
        entry="",
        parent=0,
        beat_fd=beat_fd,
        nice=0,
        run_dir=str(run_dir),
        froze=False,
        go_fd=-1,
        config={},
    )


def test_readiness_is_sent_at_once(tmp_path: Path) -> None:
    reading, writing = os.pipe()
    child = RoleProcess(start_message(tmp_path, writing))
    child.report("waits", ready=False)
    child.report("works", ready=True)
    child.report("works on", ready=True)
    os.close(writing)
    with os.fdopen(reading) as beats:
        assert [json.loads(line)["state"] for line in beats] == ["works"]


def test_a_full_disk_is_logged_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    tries: list[Path] = []

    def full(_: MetricsPage, folder: Path, __: str) -> None:
        tries.append(folder)
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    reading, writing = os.pipe()
    monkeypatch.setattr(MetricsPage, "write", full)
    monkeypatch.setattr(children, "_BEAT_S", 0.001)
    envelope = start_message(tmp_path, writing)

    async def beat() -> None:
        beating = asyncio.create_task(RoleProcess(envelope).beat_forever())
        while len(tries) < 5:
            await asyncio.sleep(0.001)
        beating.cancel()

    asyncio.run(beat())
    assert caplog.text.count("No space left") == 1
    for fd in (reading, writing):
        os.close(fd)


@pytest.mark.asyncio
async def test_metrics_that_cannot_be_written_show_in_health(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    clock, (reading, writing) = FakeClock(0), os.pipe()
    monkeypatch.setattr(failures, "_episodes", {})
    monkeypatch.setattr(failures, "SystemClock", lambda: clock)
    child = RoleProcess(start_message(tmp_path, writing))
    (tmp_path / "metrics").touch()
    for _ in range(2):
        await child._write_metrics()
        clock.advance(61_000_000)
    assert [each.subject for each in failures.current_failures()] == ["writing metrics"]
    (tmp_path / "metrics").unlink()
    (tmp_path / "metrics").mkdir()
    await child._write_metrics()
    assert failures.current_failures() == []
    for fd in (reading, writing):
        os.close(fd)
