"""Removes older footage from the page cache, at the pace at which new footage is written.

Recent footage is read most. Other footage should not replace other data in memory. The next write
reuses the pages that were just freed. After freeing a whole file at once, a virtual machine returns
them to its host, and each one costs a fault.
"""

import contextlib
import math
import threading
from pathlib import Path

from kilocam.core import Clock
from kilocam.recording.log.disk import Disk

STEP_BYTES = 2 << 20
"""The largest unit of the page cache on x86-64; the kernel does not free a part of one."""
MIN_CACHED_US = 6_000_000
"""Analysis reads footage of this age. Files that fill faster stay for further files."""
_MAX_FILES = 8


class PageCacheLimit:
    """Keeps as much of a disk's footage in the page cache as one file has, or several fast ones.

    Only sealed files are touched. They are synced, so the kernel has nothing to write first.
    """

    def __init__(self, disk: Disk, clock: Clock) -> None:
        self._disk = disk
        self._clock = clock
        self._lock = threading.Lock()
        self._cached: list[Path] = []
        """The newest sealed files."""
        self._leaving: Path | None = None
        self._sealed_us = clock.monotonic_us()
        self._written_bytes = 0
        """Since the newest file was sealed."""

    def add_sealed(self, file: Path) -> None:
        """Note the newest sealed file, and remove what is left of old ones."""
        now_us = self._clock.monotonic_us()
        count = min(math.ceil(MIN_CACHED_US / max(1, now_us - self._sealed_us)), _MAX_FILES)
        files = [*self._cached, file]
        with self._lock:
            self._cached, self._sealed_us, self._written_bytes = files[-count:], now_us, 0
            self._leaving = files[-count] if len(files) >= count else None
        for old in files[:-count]:
            with contextlib.suppress(OSError):  # retention may have deleted the file
                self._disk.forget(old)

    def make_room(self, size: int) -> None:
        """Remove about `size` more bytes of the leaving file, after a write of this size."""
        with self._lock:
            file, before = self._leaving, self._written_bytes
            self._written_bytes += size
        steps = (before + size) // STEP_BYTES
        if file is not None and steps > before // STEP_BYTES:
            with contextlib.suppress(OSError):
                self._disk.forget(file, steps * STEP_BYTES)
