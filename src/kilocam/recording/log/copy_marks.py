"""Marks for sealed files that have a verified copy in the object store.

A mark is an empty file `copied/NAME` in the storage path. The process that copies writes the marks.
Retention reads them, and so needs neither that process nor the store.
"""

from pathlib import Path

from kilocam.recording.log.file_names import FileName, read_directory

_FOLDER = "copied"


def is_copied(path: Path, name: FileName) -> bool:
    """Whether a file of a storage path may be deleted without losing footage."""
    return (path / _FOLDER / str(name)).exists()


def list_marks(path: Path) -> set[str]:
    """The names of the marked files of a storage path, including deleted ones."""
    return set(read_directory(path / _FOLDER))


def add_mark(path: Path, name: str) -> None:
    """Mark a file. A mark that a power cut loses is written again."""
    (path / _FOLDER).mkdir(exist_ok=True)
    (path / _FOLDER / name).touch()


def remove_mark(path: Path, name: str) -> None:
    """Remove the mark of a file, if it has one."""
    (path / _FOLDER / name).unlink(missing_ok=True)
