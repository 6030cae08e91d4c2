"""What retention knows of one storage path, and the lock of the recorder that deletes there."""

import fcntl
import os
from pathlib import Path

from kilocam.core import Clock
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.disk_timeout import TimeoutExecutor
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.maintain.compaction import Compactor
from kilocam.recording.log.maintain.expiry_queue import ExpiryQueue
from kilocam.recording.log.maintain.freed_space import FreedSpace

LOCK_FILE = "retention.lock"


class PathRetention:
    """The state of one storage path; only the retention thread uses it."""

    def __init__(self, path: Path, hang_s: float, disk: Disk, clock: Clock) -> None:
        self.path = path
        self.files = ExpiryQueue(path)
        self.compactor = Compactor(path, disk, clock, self._is_taken)
        self.executor = TimeoutExecutor(hang_s, "log-retention-disk")
        self.freed = FreedSpace(path, clock)
        self.lock = -1
        self.requested_bytes = 0
        """Free bytes that a writer with a full disk requested; 0 without a request."""
        self.has_hit_quota = False
        self.quota_bytes = self.quota_until_us = 0
        """The footage that fitted into a quota, and the monotonic time until which that counts."""
        self.error = ""
        """Why the rest of this pass skips the path."""
        self.reported_error = ""
        self.saved_clock = b""
        """Stored state of the retention clock, not restored yet."""

    def _is_taken(self, name: FileName) -> bool:
        return self.files.is_taken(name)


def unlock_path(storage: PathRetention) -> None:
    """Leave the path to another recorder, and forget its files."""
    if storage.lock >= 0:
        os.close(storage.lock)
        storage.lock = -1
        storage.files.close()
        storage.files = ExpiryQueue(storage.path)


def lock_path(storage: PathRetention) -> bool:
    """Become the recorder that deletes in the path; False if another one is."""
    fd = os.open(storage.path / LOCK_FILE, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o640)
    try:
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        os.close(fd)
        return False
    storage.lock = fd
    return True
