"""Runs the recorder as a child process, for measurements and tests."""

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from kilocam.cli.bench.lost_packets import camera_id
from kilocam.recording.log import Archive

_STOP_S = 60.0


def wait_until[T](
    condition: Callable[[], T | None], seconds: float, what: str, *, every_s: float = 0.05
) -> T:
    """Poll until `condition` returns a true value."""
    deadline = time.monotonic() + seconds
    while not (found := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"{what}: not within {seconds:g} s")
        time.sleep(every_s)
    return found


@contextmanager
def process(argv: Sequence[str], **options: object) -> Iterator[subprocess.Popen[bytes]]:
    """Run a child process, and stop it afterwards in any case."""
    with subprocess.Popen(argv, **options) as running:  # type: ignore[call-overload]  # passed on
        try:
            yield running
        finally:
            stop(running)


def stop(running: subprocess.Popen[bytes], seconds: float = _STOP_S) -> int:
    """Terminate a process and wait; kill it after a timeout."""
    with suppress(ProcessLookupError):
        running.terminate()
    try:
        return running.wait(seconds)
    except subprocess.TimeoutExpired:
        running.kill()
        running.wait(10)
        raise


@dataclass(frozen=True, slots=True)
class RecorderProcess:
    """A running `kilocam up --roles recorder`."""

    process: subprocess.Popen[bytes]
    data: Path

    def child(self) -> dict[str, object]:
        """The supervisor's status of the recorder; empty if there is none yet."""
        with suppress(OSError, ValueError, KeyError):
            for child in json.loads((self.data / "run" / "status.json").read_text())["children"]:
                if child["role"] == "recorder":
                    return dict(child)
        return {}

    def figure(self, name: str) -> float:
        """A figure of the recorder's status; -1 if there is none yet."""
        figures = self.child().get("figures")
        return float(figures.get(name, -1)) if isinstance(figures, dict) else -1

    @property
    def pid(self) -> int:
        """Process ID of the recorder, not of the supervisor."""
        return int(str(self.child().get("pid") or 0))

    def wait_recording(self, count: int, seconds: float = 60) -> None:
        """Wait until `count` cameras are recorded.

        Raises:
            ChildProcessError: `kilocam up` has ended.
            TimeoutError: some cameras are not recorded yet.
        """

        def all_recorded() -> bool:
            if self.process.poll() is not None:
                raise ChildProcessError("kilocam up has ended")
            return self.figure("recording") >= count

        wait_until(all_recorded, seconds, f"{count} cameras recording")

    def signal(self, number: signal.Signals) -> int:
        """Send a signal to the recorder; returns the wall time before it in microseconds."""
        pid = self.pid
        at = time.time_ns() // 1000
        os.kill(pid, number)
        return at

    def wait_replaced(self, pid: int, seconds: float = 60) -> None:
        """Wait until another process is the recorder."""
        wait_until(lambda: self.pid not in (0, pid), seconds, "a new recorder")

    def wait_quiet(self, seconds: float = 60) -> None:
        """Wait until no camera is connected, so that all received data was read."""
        wait_until(lambda: self.figure("recording") == 0, seconds, "no camera recording")

    @property
    def footage(self) -> Path:
        """The default directory of the log."""
        return self.data / "footage"

    def archive(self) -> Archive:
        """The stored footage."""
        return Archive([self.footage])


@contextmanager
def recorder(
    folder: Path, urls: Sequence[str], *, extra: str = "", python: str = sys.executable
) -> Iterator[RecorderProcess]:
    """Record `urls`; messages are in `recorder.log`.

    Args:
        folder: for the settings, the data directory and the messages.
        urls: addresses of the cameras.
        extra: further lines for the settings file.
        python: runs Kilocam; that of another checkout runs its code.
    """
    config, data = folder / "kilocam.toml", folder / "data"
    entries = [f'[[camera]]\nid = "{camera_id(n)}"\nurl = "{u}"\n' for n, u in enumerate(urls)]
    config.write_text(extra + "".join(entries))
    argv = [python, "-m", "kilocam", "up", "--roles", "recorder",
            "--config", str(config), "--data", str(data), "--http", "127.0.0.1:0"]  # fmt: skip
    log = (folder / "recorder.log").open("ab")
    with log, process(argv, stdout=subprocess.DEVNULL, stderr=log) as running:
        yield RecorderProcess(running, data)
