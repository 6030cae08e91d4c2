"""Recording while the standard error of `kilocam up` is not read."""

import fcntl
import os
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest
from testlib.recorder_harness import RecorderProcess, stop, wait_until


def _full_pipe() -> tuple[int, int]:
    """A full pipe."""
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    with suppress(BlockingIOError):
        while True:
            os.write(writer, b"x" * 4096)
    with suppress(BlockingIOError):
        while True:
            os.write(writer, b"x")
    os.set_blocking(writer, True)
    return reader, writer


@pytest.mark.timeout(120)
def test_recorder_is_restarted_while_standard_error_is_blocked(tmp_path: Path) -> None:
    reader, writer = _full_pipe()
    argv = [
        sys.executable,
        "-m",
        "kilocam",
        "up",
        "--roles",
        "recorder",
        "--data",
        str(tmp_path / "data"),
        "--http",
        "127.0.0.1:0",
    ]
    running = subprocess.Popen(argv, stdout=subprocess.DEVNULL, stderr=writer)
    os.close(writer)
    recording = RecorderProcess(running, tmp_path / "data")
    try:
        wait_until(lambda: recording.figure("cameras") == 0, 60, "a recorder at work")
        for _ in range(2):
            pid = recording.pid
            recording.signal(signal.SIGKILL)
            recording.wait_replaced(pid)
            wait_until(lambda: recording.figure("cameras") == 0, 60, "its successor at work")
    finally:
        # Somebody reads again, so that the last lines get out.
        fcntl.fcntl(reader, fcntl.F_SETFL, os.O_NONBLOCK)
        with suppress(BlockingIOError):
            while os.read(reader, 65536):
                pass
        stop(running)
        os.close(reader)
