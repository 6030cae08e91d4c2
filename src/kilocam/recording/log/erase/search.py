"""Finds the files that an erasure changes, on disks or in the object store, by their indexes."""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from typing import Protocol

from kilocam.core import MAX_PAUSE_US, CameraKey
from kilocam.recording.log.erase.piece_cuts import PieceCuts, ends_just_before
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.gop_tracker import MAX_PLAYED_GOP_US
from kilocam.recording.log.index import IndexEntry
from kilocam.recording.types.erasures import Erasure

BorderEntries = Mapping[CameraKey, Sequence[IndexEntry]]
"""The entries of all files around both ends of an erasure: a GOP may continue in another file."""


class NamedFile(Hashable, Protocol):
    """A log file, on a disk or in the object store."""

    @property
    def name(self) -> FileName:
        """The parts of its name."""


class IndexedFiles[File: NamedFile](Protocol):
    """Sealed log files."""

    def between(self, keys: Sequence[CameraKey], from_us: int, to_us: int) -> Sequence[File]:
        """The files that may have records of these streams in a range, oldest first."""

    def entries(self, file: File, key: CameraKey) -> Sequence[IndexEntry] | None:
        """The entries of a stream; None if the index is damaged."""


def affected_range(erasure: Erasure) -> tuple[int, int]:
    """No piece outside of this range changes."""
    return erasure.start_us - MAX_PAUSE_US, erasure.end_us + MAX_PLAYED_GOP_US


def is_moved(erasure: Erasure, entry: IndexEntry) -> bool:
    """Whether a move takes a record out of a file to which it applies. It takes whole sessions."""
    return entry.kind == RecordKind.PIECE and erasure.start_us <= entry.wall_us <= erasure.end_us


class ErasureSearch[File: NamedFile]:
    """Remembers the files that one erasure leaves alone, so that only new files cost reads."""

    def __init__(self, erasure: Erasure) -> None:
        self.erasure = erasure
        self.borders: BorderEntries = {}
        """Valid during `affected`."""
        self._clean: set[File] = set()
        self._unchangeable: set[File] = set()

    def has_unchecked(self, files: IndexedFiles[File]) -> bool:
        """Whether there are files that `affected` has not found clean."""
        return not self._clean.issuperset(self._candidates(files))

    def accept(self, file: File) -> None:
        """Note that the packets of an affected file needed no change after all."""
        self._unchangeable.add(file)

    def affected(self, files: IndexedFiles[File]) -> Iterator[File]:
        """The files to rewrite, oldest first."""
        candidates = self._candidates(files)
        self._clean.intersection_update(candidates)
        if self._clean.issuperset(candidates):
            return
        self._clean -= set(self._near_borders(files))  # a new file may begin their GOP
        self.borders = self.read_borders(files)
        for file in candidates:
            if file in self._clean or file in self._unchangeable or self._is_clean(files, file):
                self._clean.add(file)
            else:
                yield file
        self.borders = {}

    def read_borders(self, files: IndexedFiles[File]) -> BorderEntries:
        """Read the entries around both ends."""
        near = self._near_borders(files)
        return {
            key: [entry for file in near for entry in files.entries(file, key) or ()]
            for key in self.erasure.streams
        }

    def changes(self, entries: Sequence[IndexEntry], borders: Sequence[IndexEntry]) -> bool:
        """Whether the erasure changes one of `entries`."""
        if not entries:
            return False
        if self.erasure.move:
            return any(is_moved(self.erasure, each) for each in entries)
        cuts = PieceCuts([*entries, *borders], self.erasure.start_us, self.erasure.end_us)
        return any(map(cuts.of, entries))

    def _is_clean(self, files: IndexedFiles[File], file: File) -> bool:
        found = {key: files.entries(file, key) for key in self.erasure.streams}
        if any(e and ends_just_before(e[-1], self.erasure.start_us) for e in found.values()):
            return False
        return not any(e is None or self.changes(e, self.borders[key]) for key, e in found.items())

    def _candidates(self, files: IndexedFiles[File]) -> Sequence[File]:
        erasure = self.erasure
        near = files.between(erasure.streams, *affected_range(erasure))
        return [e for e in near if erasure.takes_from(e.name.created_us, e.name.recorder)]

    def _near_borders(self, files: IndexedFiles[File]) -> list[File]:
        erasure, (from_us, to_us) = self.erasure, affected_range(self.erasure)
        first = files.between(erasure.streams, from_us, erasure.start_us + 1)
        last = files.between(erasure.streams, erasure.end_us - MAX_PAUSE_US, to_us)
        return list(dict.fromkeys((*first, *last)))
