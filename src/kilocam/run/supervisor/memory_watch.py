"""Tells Health when Kilocam needs more memory than its machine or its container has."""

import asyncio
import logging
import os
import re
from collections import deque
from contextlib import suppress
from pathlib import Path

from kilocam.core import RetryDelay
from kilocam.core.failures import LastingFailure
from kilocam.core.machine.process_progress import descendants

_MIB = 1 << 20
MIN_ANALYSIS_BYTES = 1024 * _MIB
"""With the workers of a small machine. They start on demand, so a measurement warns too late."""
_HEADROOM = 1.1
"""For peaks between two measurements, and for the kernel."""
_EVERY_S = 20.0
_MEASUREMENT_COUNT = 30
"""Workers come and go, so the highest of ten minutes counts."""
_STATUS_LINE = re.compile(rb"^Rss(Anon|Shmem):\s+(\d+) kB", re.MULTILINE)

_log = logging.getLogger(__name__)


def used_memory(root: int) -> int:
    """The bytes of a process and its descendants that the kernel cannot drop. It blocks."""
    private = shared = 0
    for pid in root, *descendants(root):
        with suppress(OSError):
            found = dict(_STATUS_LINE.findall(Path(f"/proc/{pid}/status").read_bytes()))
            private += int(found.get(b"Anon", 0))
            shared = max(shared, int(found.get(b"Shmem", 0)))  # all of Postgres share one cache
    return (private + shared) * 1024


class MemoryWatch:
    """Compares the need of all processes of this machine with `limit_bytes`."""

    def __init__(self, limit_bytes: int, *, analyses: bool) -> None:
        self._limit_bytes = limit_bytes
        self._analyses = analyses
        self._used = deque[int](maxlen=_MEASUREMENT_COUNT)
        self._failure = LastingFailure("short_of_memory", "machines", after_s=0)
        self._is_short = False

    async def run(self) -> None:
        """Watch until cancelled."""

        async def step() -> None:
            self.check(await asyncio.to_thread(used_memory, os.getpid()))

        retry = RetryDelay(_log, "measuring the memory", first_s=_EVERY_S, longest_s=_EVERY_S)
        await retry.repeat(step, every_s=_EVERY_S)

    def check(self, used_bytes: int) -> None:
        """Take a measurement, and report or clear the shortage."""
        self._used.append(used_bytes)
        needed = max(int(max(self._used) * _HEADROOM), MIN_ANALYSIS_BYTES if self._analyses else 0)
        problem = self._describe(needed) if needed > self._limit_bytes else ""
        if problem and not self._is_short:
            _log.warning("%s", problem)
        self._is_short = bool(problem)
        self._failure.update(problem)

    def _describe(self, needed_bytes: int) -> str:
        savings = "record fewer cameras here, or lower database.cache and http.processes"
        if self._analyses:
            savings = "only record: leave analyst out of --roles"
        if self._analyses and self._limit_bytes >= MIN_ANALYSIS_BYTES:
            savings = (
                'set analysis.workers = 1, analysis.strong_share = 0 and analysis.likeness = "", '
                f"switch ocr and speech off for cameras, or {savings}"
            )
        return (
            f"Kilocam needs {needed_bytes // _MIB} MiB of memory here and has "
            f"{self._limit_bytes // _MIB} MiB, so the system may kill its processes: add memory "
            f"(and raise machine.memory, if it is set), or {savings}"
        )
