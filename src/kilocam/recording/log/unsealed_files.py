"""The index of active files, exchanged between a log writer and readers in other processes."""

from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from kilocam.core import CameraKey
from kilocam.recording.log.index import IndexEntry


@dataclass(frozen=True, slots=True, kw_only=True)
class UnsealedFile:
    """An unsealed file with its index entries of the requested camera, in the order written."""

    path: Path
    epoch: int
    entries: tuple[IndexEntry, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class UnsealedFileList:
    """All unsealed files of a recorder, including those without the camera."""

    files: tuple[UnsealedFile, ...]


class UnsealedFileLookup(Protocol):
    """Finds index entries in unsealed files without reading the files."""

    def where(self, key: CameraKey, from_us: int, to_us: int) -> UnsealedFileList | None:
        """Entries that overlap [from_us, to_us), and all sessions; None if no recorder answers."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DiskStatus:
    """The state of one storage path."""

    path: str
    error: str
    ring_bytes: int
    dropped: int
    stored_bytes: int


@dataclass(frozen=True, slots=True, kw_only=True)
class LogStatus:
    """The state of a log writer, for operators and metrics."""

    recorder: str
    epoch: int
    cameras: int
    accepted: int
    """Sequence number of the newest accepted record."""
    durable: int
    """Sequence number up to which all records are on stable storage."""
    disks: tuple[DiskStatus, ...]
