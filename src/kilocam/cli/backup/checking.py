"""Reads a backup back: before older ones are deleted, and before a restore changes anything."""

import filecmp
import os
from pathlib import Path

from kilocam.cli.backup.contents import Backup
from kilocam.cli.database_backup import dump_folder
from kilocam.core import KilocamError
from kilocam.core.database import HOME
from kilocam.core.database.dump import file_checksum, read_dump
from kilocam.recording.log import list_names
from kilocam.run.engines.postgres_backup import verify_database
from kilocam.run.installation.installation import Installation

_SUMMED = ("data/**/*", "evidence/*", "keys.json")
"""The settings file is not among them, because users correct it for another machine."""


def take_checksums(folder: Path) -> dict[str, str]:
    """The value of `Backup.checksums`; raises `OSError`."""
    files = sorted(each for pattern in _SUMMED for each in folder.glob(pattern) if each.is_file())
    return {str(each.relative_to(folder)): file_checksum(each) for each in files}


def verify_backup(backup: Backup) -> None:
    """Check the files and the embedded database; raises `KilocamError`."""
    for name, checksum in backup.checksums.items():
        try:
            problem = "" if file_checksum(backup.folder / name) == checksum else "it has changed"
        except OSError as error:
            problem = error.strerror or str(error)
        if problem:
            raise _damaged(backup.folder / name, problem)
    if backup.database:
        verify_database(backup.folder / "database")


def verify_new_backup(backup: Backup, installation: Installation) -> None:
    """Check all that was written and synced; raises `KilocamError` and `OSError`."""
    for file in (each for each in backup.folder.rglob("*") if each.is_file()):
        with file.open("rb") as opened:  # so that the disk answers, and not this machine's memory
            os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    verify_backup(backup)
    for shard in [*backup.shards, *([HOME] if backup.dump else [])]:
        read_dump(dump_folder(backup.folder, shard))
    _compare(installation.key_file, backup.folder / "keys.json")
    for clip in (backup.folder / "evidence").glob("*"):
        _compare(installation.data.evidence / clip.name, clip)
    for number, path in enumerate(installation.footage):
        copies = backup.folder / "footage" / str(number)
        for name in (each for each in list_names(copies) if each.sealed):
            _compare(path / str(name), copies / str(name))


def _compare(original: Path, copy: Path) -> None:
    """Retention may have deleted the original meanwhile."""
    try:
        is_same = original.samefile(copy) or filecmp.cmp(original, copy, shallow=False)
    except FileNotFoundError:
        is_same = copy.exists()
    if not is_same:
        raise _damaged(copy, f"it differs from {original}")


def _damaged(file: Path, problem: str) -> KilocamError:
    return KilocamError(f"{file} is damaged ({problem}): check its disk, and use another backup")
