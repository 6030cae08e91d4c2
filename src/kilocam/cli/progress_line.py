"""Shows on standard error that a long command works, so that it is never silent for long.

A terminal gets one line that is redrawn, with a bar. A log gets a new line every few seconds.
"""

import shutil
import sys
import threading
import time
from typing import Self, TextIO

from kilocam.analysis.model_catalogue.progress import SetupProgress
from kilocam.core.units import format_size

TERMINAL_EVERY_S = 0.2
LOG_EVERY_S = 3.0
_BAR_LENGTH = 20
_ERASE = "\r\x1b[K"


class ProgressLine:
    """A context manager; its thread writes the progress, whatever the work is waiting for."""

    def __init__(self, stream: TextIO | None = None, log_every_s: float = LOG_EVERY_S) -> None:
        self._stream = stream or sys.stderr
        self._is_terminal = self._stream.isatty()
        self._every_s = TERMINAL_EVERY_S if self._is_terminal else log_every_s
        self._progress: SetupProgress | None = None
        self._share: float | None = None
        self._begun_s = time.monotonic()
        self._writing = threading.Lock()
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._repeat, name="progress", daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._ended.set()
        self._thread.join()
        self._write("")

    def show(self, progress: SetupProgress) -> None:
        """Set what is shown from now on."""
        last = self._progress
        if last is None or (last.subject, last.step) != (progress.subject, progress.step):
            self._begun_s = time.monotonic()
        self._progress, self._share = progress, None

    def show_share(self, subject: str, step: str, share: float) -> None:
        """The same for work that is not counted in bytes; `share` goes from 0 to 1."""
        self._progress, self._share = SetupProgress(subject, step), share

    def say(self, line: str) -> None:
        """Write a line that stays."""
        self._write(f"{line}\n")

    def _repeat(self) -> None:
        while not self._ended.wait(self._every_s):
            if self._progress is None:
                continue
            text = self._describe(self._progress)
            width = shutil.get_terminal_size().columns - 1  # a wrapped line cannot be redrawn
            self._write(text[:width] if self._is_terminal else f"{text}\n")

    def _describe(self, progress: SetupProgress) -> str:
        start = f"{progress.subject}: {progress.step}"
        start += f" ({progress.cause})" if progress.cause else ""
        total = progress.total_bytes
        share = progress.done_bytes / total if total else self._share
        if share is None:
            return f"{start} ({time.monotonic() - self._begun_s:.0f} s)"
        bar = f" [{'#' * int(share * _BAR_LENGTH):-<{_BAR_LENGTH}}]" if self._is_terminal else ""
        return f"{start}{bar} {int(share * 100)} %" + (f" of {format_size(total)}" if total else "")

    def _write(self, text: str) -> None:
        with self._writing:
            self._stream.write(_ERASE + text if self._is_terminal else text)
            self._stream.flush()
