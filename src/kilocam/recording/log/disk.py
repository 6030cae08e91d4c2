"""File operations of the log; tests replace them with a disk that fails."""

import ctypes
import fcntl
import os
from collections.abc import Sequence
from functools import cache
from pathlib import Path

from kilocam.core.files import sync_directory
from kilocam.recording.log.inventory import add_entry, remove_entry

_IOV_MAX = 1024
_ALLOCATED_BYTES = 2 << 20
"""For a write of at least this size, disk blocks are allocated in one call beforehand; ext4 would
reserve them one by one."""
_KEEP_SIZE = 1
"""FALLOC_FL_KEEP_SIZE: allocate blocks without growing the file. `os.posix_fallocate` would grow
it, so readers and recovery could find zeros at its end."""


@cache
def _libc() -> ctypes.CDLL:
    return ctypes.CDLL(None)


class Disk:
    """The local file system. It keeps the inventory of the log files that it makes and deletes."""

    def create(self, file: Path) -> int:
        """Create a file, locked by this process until it is closed (I10)."""
        fd = os.open(file, os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o640)
        try:
            fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:  # a recovery locked the file first and treats it as abandoned
            os.close(fd)
            raise
        add_entry(file)
        return fd

    def write(self, fd: int, buffers: Sequence[bytes], offset: int) -> int:
        """Write once; returns the number of bytes written."""
        if (length := sum(map(len, buffers))) >= _ALLOCATED_BYTES:
            # If this fails, the write allocates the blocks itself, or reports the error.
            _libc().fallocate(fd, _KEEP_SIZE, ctypes.c_int64(offset), ctypes.c_int64(length))
        return os.pwritev(fd, buffers, offset)

    def sync(self, fd: int) -> None:
        """Write all data of a file to stable storage."""
        os.fdatasync(fd)

    def truncate(self, fd: int, length: int) -> None:
        """Truncate a file."""
        os.ftruncate(fd, length)

    def close(self, fd: int) -> None:
        """Close a file and release its lock."""
        os.close(fd)

    def rename(self, old: Path, new: Path) -> None:
        """Rename a file durably."""
        old.rename(new)
        add_entry(new)
        remove_entry(old)
        self.sync_directory(new.parent)

    def sync_directory(self, directory: Path) -> None:
        """Write the names in a directory to stable storage."""
        sync_directory(directory)

    def forget(self, file: Path, length: int = 0) -> None:
        """Remove a file from the page cache, or only its first `length` bytes."""
        fd = os.open(file, os.O_RDONLY | os.O_CLOEXEC)
        try:
            os.posix_fadvise(fd, 0, length, os.POSIX_FADV_DONTNEED)
        finally:
            os.close(fd)

    def unlink(self, file: Path) -> None:
        """Delete a file."""
        remove_entry(file)
        file.unlink(missing_ok=True)
        remove_entry(file)  # a check may have entered it in between

    def free(self, directory: Path) -> tuple[int, int]:
        """Free bytes for this user, and total bytes."""
        info = os.statvfs(directory)
        return info.f_bavail * info.f_frsize, info.f_blocks * info.f_frsize


def lock_if_free(fd: int, file: Path) -> bool:
    """Lock a file; False if its writer is alive (P4) or has sealed it since it was opened."""
    try:
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return is_at_path(fd, file)


def is_at_path(fd: int, path: Path) -> bool:
    """Whether a path still leads to an open file; a rename or a mount ends that."""
    try:
        return os.path.samestat(os.fstat(fd), path.stat())
    except FileNotFoundError:
        return False


def write_all(disk: Disk, fd: int, buffers: list[bytes], offset: int) -> int:
    """Write all buffers at `offset`; returns the offset after them.

    Raises:
        OSError: the disk failed or is full.
    """
    for start in range(0, len(buffers), _IOV_MAX):
        chunk = buffers[start : start + _IOV_MAX]
        remaining = sum(map(len, chunk))
        while remaining:
            written = disk.write(fd, chunk, offset)
            offset += written
            remaining -= written
            if remaining:
                chunk = _after(chunk, written)
    return offset


def _after(chunk: list[bytes], written: int) -> list[bytes]:
    """The unwritten rest of `chunk` after a short write."""
    for number, buffer in enumerate(chunk):
        if written < len(buffer):
            return [buffer[written:], *chunk[number + 1 :]]
        written -= len(buffer)
    return []
