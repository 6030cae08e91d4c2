"""The records of a camera in one log file, and the interface to files outside this machine."""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from kilocam.core import CameraKey, Gap, Span
from kilocam.recording.log.index import IndexEntry
from kilocam.recording.log.read.file_listing import FileIdentity


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraEntries:
    """The index entries of one camera in one file."""

    key: CameraKey
    path: Path
    identity: FileIdentity
    epoch: int
    entries: list[IndexEntry]
    source: RecordSource | None = None
    """Has the file; None if it is on a disk of this machine."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SourceEntries:
    """The files of a source for one camera and time range."""

    files: Sequence[CameraEntries] = ()
    away: Sequence[Gap] = ()
    """Recorded times that cannot be read now. Footage of another source takes precedence."""
    unreported: Sequence[Gap] = ()
    """Times in which a machine that is away may have recorded. Stored gaps take precedence too."""


class RecordSource(Protocol):
    """Log files on another machine or in the object store.

    Calls block, have a deadline and come from several threads. They do not raise if the source
    cannot be reached.
    """

    def entries(
        self, key: CameraKey, from_us: int, to_us: int, *, outline: bool = False
    ) -> SourceEntries:
        """Entries of a camera that overlap [from_us, to_us), with the sessions of their files.

        With `outline`, one entry may stand for pieces without a hole; it is never read.
        """

    def read(self, file: CameraEntries, entries: Sequence[IndexEntry]) -> list[bytes | None]:
        """The records as they are stored, one for each entry; None for one that is not there."""

    def extent(self, key: CameraKey) -> Span | None:
        """First and last stored moment of a camera; None if the source has nothing of it."""

    def keys(self) -> Sequence[CameraKey]:
        """Cameras with stored footage."""
