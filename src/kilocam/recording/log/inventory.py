"""The inventory of a storage path: which log files it should have (P14).

An entry is an empty file in `inventory/`. It is made after its log file, and removed before it. So
an entry without a file means that something else than Kilocam has removed that file.
"""

import re
from contextlib import suppress
from pathlib import Path

from kilocam.recording.log.file_names import VERSION_FILE

INVENTORY_FOLDER = "inventory"
_FILE_SUFFIX = re.compile(r"\.kcw(\.open)?$")
_ENTRY_SUFFIX = re.compile(r"-kcw(-open)?$")
"""A command that deletes or moves `*.kcw*` leaves the entries alone."""


def add_entry(file: Path) -> None:
    """Enter a log file. A failure must not stop recording, and a later check makes up for it."""
    if entry := entry_of(file):
        with suppress(OSError):
            if (file.parent / VERSION_FILE).exists():  # otherwise it is a folder for scratch files
                entry.parent.mkdir(exist_ok=True)
                entry.touch(0o640)


def remove_entry(file: Path) -> None:
    """Remove the entry of a log file, if it has one."""
    if entry := entry_of(file):
        with suppress(OSError):  # then the disk fails for the file, too
            entry.unlink()


def entry_of(file: Path) -> Path | None:
    """The place of a file's entry; None if it is no log file."""
    name, count = _FILE_SUFFIX.subn(lambda found: found[0].replace(".", "-"), file.name)
    return file.parent / INVENTORY_FOLDER / name if count else None


def file_name_of(entry_name: str) -> str:
    """The name of the log file that an entry stands for."""
    return _ENTRY_SUFFIX.sub(lambda found: found[0].replace("-", "."), entry_name)
