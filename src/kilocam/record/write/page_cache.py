"""Removes older footage from the page cache, at the pace at which new footage is written.

Recent footage is read most. Other footage should not replace other data in memory. The next write
reuses the pages that were just freed. After freeing a whole file at once, a virtual machine returns
them to its host, and each one costs a fault.
"""

import contextlib
import threading
from pathlib import Path

from kilocam.record.disk import Disk

STEP_BYTES = 2 << 20
"""The largest unit of the page cache on x86-64; the kernel does not free a part of one."""


class PageCacheLimit:
    """Keeps the newest sealed file of a disk in the page cache, and a shrinking part of one more.

    Only sealed files are touched. They are synced, so the kernel has nothing to write first.
    """

    def __init__(self, disk: Disk) -> None:
        self._disk = disk
        self._lock = threading.Lock()
        self._newest: Path | None = None
        self._older: Path | None = None
        self._written_bytes = 0
        """Since the newest file was sealed."""

    def add_sealed(self, file: Path) -> None:
        """Note the newest sealed file, and remove what is left of the third newest one."""
        with self._lock:
            oldest, self._older, self._newest = self._older, self._newest, file
            self._written_bytes = 0
        if oldest is not None:
            with contextlib.suppress(OSError):  # retention may have deleted the file
                self._disk.forget(oldest)

    def make_room(self, size: int) -> None:
        """Remove about `size` more bytes of the older file, after a write of this size."""
        with self._lock:
            file, before = self._older, self._written_bytes
            self._written_bytes += size
        steps = (before + size) // STEP_BYTES
        if file is not None and steps > before // STEP_BYTES:
            with contextlib.suppress(OSError):
                self._disk.forget(file, steps * STEP_BYTES)
