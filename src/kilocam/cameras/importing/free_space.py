"""How much an import may store before retention (P10) would delete other footage for it."""

import contextlib
import errno
import math
import time
from collections.abc import Callable, Sequence
from itertools import chain
from pathlib import Path

from kilocam.cameras.importing.errors import ImportingError, ImportUnavailable, NoRoomForImport
from kilocam.core.units import format_size
from kilocam.recording.log import DiskIdentities
from kilocam.recording.log.copy_marks import list_marks
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.file_names import (
    DISK_FULL_ERRNOS,
    OPEN_SUFFIX,
    SEALED_SUFFIX,
    read_directory,
)
from kilocam.recording.log.late_writer import IMPORT_FILES, spare_bytes, unfinished_files
from kilocam.recording.log.maintain.storage_usage import default_size_limit

_MAX_SIZE_SHARE = 0.95
"""The rest is left to the cameras, and to other imports that run meanwhile."""
_MEASURING_SHARE = 0.05
"""Of the time at most, as a log may have a million files."""
_DISK_REMEDY = "free space there, or add a disk to storage.path"


class ImportSpace:
    """The room on the disks of a machine. Calls block, and may raise `OSError`.

    `max_size` gives the size limit; None if that follows the disks.
    """

    def __init__(
        self,
        paths: Sequence[Path],
        max_size: Callable[[], int | None],
        marks: DiskIdentities | None = None,
        disk: Disk | None = None,
    ) -> None:
        self._paths, self._max_size, self._marks = paths, max_size, marks
        self._disk = disk or Disk()
        self._used_bytes, self._measure_at_s = 0, -math.inf
        self._default_bytes = 0
        """Without a size limit, the log may grow to this size on the disk with the most room."""

    def largest_upload(self) -> int:
        """The size of the largest file; upload and footage exist together for a while."""
        return min(max(self._spare().values()) // 2, self._below_max_size())

    def path_for_upload(self, name: str, size: int) -> Path:
        """The storage path with the most space; raises `NoRoomForImport`."""
        self.check(name, size, copies=2)
        spare = self._spare()
        return max(spare, key=spare.__getitem__)

    def check(self, name: str, size: int, *, copies: int = 1) -> None:
        """Raise `NoRoomForImport` unless a disk has room for `copies` times `size` bytes."""
        if copies * size > (room := max(self._spare().values())):
            raise NoRoomForImport(
                f"{name} needs {format_size(copies * size)}, but the disk has only "
                f"{format_size(room)} beside its reserve for recording: {_DISK_REMEDY}"
            )
        if size > (room := self._below_max_size()):
            raise NoRoomForImport(
                f"{name} needs {format_size(size)}, but storage.max_size leaves only "
                f"{format_size(room)}, and no footage is deleted for an import: raise the limit"
            )

    def add_written(self, size: int) -> None:
        """Count bytes until the next measurement finds them."""
        self._used_bytes += size

    def _spare(self) -> dict[Path, int]:
        found = {e: spare_bytes(e, IMPORT_FILES, self._disk, self._marks) for e in self._paths}
        if mounted := {path: size for path, size in found.items() if size is not None}:
            return mounted
        raise OSError(errno.ENODEV, "no storage path is mounted and prepared by a recorder")

    def _below_max_size(self) -> int:
        if (begun_s := time.monotonic()) >= self._measure_at_s:
            sizes = [(_uncopied_bytes(path), spare) for path, spare in self._spare().items()]
            self._used_bytes = sum(used for used, _ in sizes)
            self._default_bytes = self._used_bytes + max(
                int(default_size_limit(used + spare) * _MAX_SIZE_SHARE) - used
                for used, spare in sizes
            )
            self._measure_at_s = begun_s + (time.monotonic() - begun_s) / _MEASURING_SHARE
        limit = self._max_size()
        allowed = self._default_bytes if limit is None else int(limit * _MAX_SIZE_SHARE)
        return max(0, allowed - self._used_bytes)


def storage_error(error: OSError) -> ImportingError:
    """The error for a failed disk call; it names no path, as any tenant may read it."""
    if error.errno in DISK_FULL_ERRNOS:
        return NoRoomForImport(f"the disk has no room for the import: {_DISK_REMEDY}")
    return ImportUnavailable(f"the import cannot be stored: {error.strerror}; check storage.path")


def _uncopied_bytes(path: Path) -> int:
    """A file that the object store has may leave the disk without a loss."""
    copied, total = list_marks(path), 0
    names = (e for e in read_directory(path) if e.endswith((SEALED_SUFFIX, OPEN_SUFFIX)))
    for file in chain(unfinished_files(path), (path / e for e in names if e not in copied)):
        with contextlib.suppress(FileNotFoundError):
            total += file.stat().st_size
    return total
