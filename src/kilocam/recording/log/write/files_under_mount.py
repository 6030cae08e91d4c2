"""Moves footage that a mount has hidden.

A disk may be mounted over a directory that is being written to. `OpenDirectory` detects this and
keeps the hidden directory accessible. `move_files_under_mount` moves its files to the new disk.
"""

import contextlib
import logging
import os
import shutil
import threading
from pathlib import Path

from kilocam.core import Clock
from kilocam.recording.log.disk import Disk, is_at_path
from kilocam.recording.log.disk_identity import HIDDEN_FILE, read_id
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.file_names import FileName, list_names
from kilocam.recording.log.write.recovery import MOVING_FILE, recover_file

_FIRST_WAIT_S = 1.0
_MAX_WAIT_S = 60.0
_log = logging.getLogger(__name__)


class PathReplaced(OSError):
    """The path no longer leads to the files that are being written."""

    def __init__(self) -> None:
        super().__init__("its files were removed, or another file system was mounted there")


class OpenDirectory:
    """The directory of a storage path, accessible even if a disk is mounted over it."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._fd = os.open(path, os.O_PATH | os.O_DIRECTORY | os.O_CLOEXEC)
        self._name = self.path.readlink()

    @property
    def path(self) -> Path:
        """A path to the directory that works while this object is open."""
        return Path(f"/proc/self/fd/{self._fd}")

    def in_place(self) -> bool:
        """Whether the storage path still leads to this directory."""
        return is_at_path(self._fd, self._path)

    def is_hidden(self) -> bool:
        """Whether a mount hides it. A directory that was renamed or deleted is not hidden."""
        return not self.in_place() and self.path.readlink() == self._name

    def close(self) -> None:
        """Release the directory, so that its disk can be unmounted."""
        os.close(self._fd)


def move_files_under_mount(
    hidden: OpenDirectory, path: Path, disk: Disk, clock: Clock, stopping: threading.Event
) -> None:
    """Move all files of a hidden directory to the disk at `path`, then close the directory.

    It waits for files that are still in use, and while the disk is full.
    """
    moved, wait_s = 0, _FIRST_WAIT_S
    with contextlib.closing(hidden):
        while names := _files_under_mount(hidden, path):
            try:
                for name in names:
                    moved += _move(hidden.path, path, name, disk, clock)
                    wait_s = _FIRST_WAIT_S
            except (OSError, FormatError) as error:
                _log.warning("storage path %s: hidden footage cannot be moved yet: %s", path, error)
                wait_s = min(2 * wait_s, _MAX_WAIT_S)
            if stopping.wait(wait_s):
                _log.warning(
                    "storage path %s: the mount hides %d files of footage; unmount it to read them",
                    path,
                    len(_files_under_mount(hidden, path)),
                )
                return
        if read_id(hidden.path) not in {None, read_id(path)}:
            with contextlib.suppress(OSError):
                (path / HIDDEN_FILE).unlink()
        if moved:
            _log.warning(
                "storage path %s: %d files hidden by the mount were moved to the disk", path, moved
            )


def _files_under_mount(hidden: OpenDirectory, path: Path) -> list[FileName]:
    """The log files in a hidden directory; none if the mount is the same disk again."""
    return [] if read_id(hidden.path) in {None, read_id(path)} else list_names(hidden.path)


def _move(hidden: Path, path: Path, name: FileName, disk: Disk, clock: Clock) -> int:
    file = hidden / str(name)
    if not name.sealed:
        sealed = recover_file(hidden, name, disk, clock.wall_us())
        if sealed is None:
            return 0
        file = sealed
    temporary = path / MOVING_FILE
    try:
        with file.open("rb") as source, temporary.open("wb") as out:
            shutil.copyfileobj(source, out, 1 << 20)
            out.flush()
            os.fsync(out.fileno())
        disk.rename(temporary, path / file.name)
    finally:
        temporary.unlink(missing_ok=True)
    disk.unlink(file)
    return 1
