"""Does in a folder what recording will do there, so that a test finds what would fail later."""

import secrets
import shutil
from pathlib import Path

from kilocam.recording.log.disk import Disk, write_all

_CONTENT = b"kilocam"


def try_folder(path: Path) -> None:
    """Create, lock, write, sync, rename and delete a file, also out of a nested folder.

    Raises:
        OSError: footage cannot be stored there.
    """
    disk, folder = Disk(), path / f".kilocam-trial-{secrets.token_hex(8)}"
    nested, sealed = folder / "nested" / "open", folder / "sealed"
    try:
        nested.parent.mkdir(parents=True)
        fd = disk.create(nested)
        try:
            disk.truncate(fd, write_all(disk, fd, [_CONTENT], 0))
            disk.sync(fd)
            disk.rename(nested, sealed)  # while it is open, as a log file is
        finally:
            disk.close(fd)
        disk.unlink(sealed)
    finally:
        shutil.rmtree(folder, ignore_errors=True)
