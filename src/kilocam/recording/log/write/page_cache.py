"""Removes older footage from the page cache, at the pace at which new footage is written.

Recent footage is read most. Other footage should not replace other data in memory. The next write
reuses the pages that were just freed. If a whole file were freed at once, a virtual machine would
return its pages to the host, and each would cost a page fault later.
"""

import contextlib
import math
import threading
from pathlib import Path

from kilocam.core import Clock
from kilocam.recording.log.disk import Disk

STEP_BYTES = 2 << 20
"""Footage is evicted in steps of this size. It is the largest unit of the page cache on x86-64, and
the kernel does not free a part of one."""
MIN_CACHED_US = 6_000_000
"""Footage stays in the page cache at least this time, because analysis reads it that late. If files
fill faster, several of them stay."""
_MAX_FILES = 8


class PageCacheLimit:
    """Limits a disk's footage in the page cache to about one file, or several if they fill fast.

    Only sealed files are touched. They are synced, so the kernel has nothing to write first.
    """

    def __init__(self, disk: Disk, clock: Clock) -> None:
        self._disk = disk
        self._clock = clock
        self._lock = threading.Lock()
        self._cached: list[Path] = []
        """The newest sealed files, which are still in the page cache; oldest first."""
        self._evicting: Path | None = None
        self._sealed_us = clock.monotonic_us()
        self._written_bytes = 0
        """Bytes written to the disk since the newest file was sealed."""

    def add_sealed(self, file: Path) -> None:
        """Note a newly sealed file, and evict from the page cache the files that it replaces."""
        now_us = self._clock.monotonic_us()
        count = min(math.ceil(MIN_CACHED_US / max(1, now_us - self._sealed_us)), _MAX_FILES)
        files = [*self._cached, file]
        with self._lock:
            self._cached, self._sealed_us, self._written_bytes = files[-count:], now_us, 0
            self._evicting = files[-count] if len(files) >= count else None
        for old in files[:-count]:
            with contextlib.suppress(OSError):  # retention may have deleted the file
                self._disk.forget(old)

    def make_room(self, size: int) -> None:
        """After a write of `size` bytes, evict about as many bytes of the oldest cached file."""
        with self._lock:
            file, before = self._evicting, self._written_bytes
            self._written_bytes += size
        steps = (before + size) // STEP_BYTES
        if file is not None and steps > before // STEP_BYTES:
            with contextlib.suppress(OSError):
                self._disk.forget(file, steps * STEP_BYTES)
