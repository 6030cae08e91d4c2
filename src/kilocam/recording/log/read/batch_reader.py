"""Reads the newest footage of many cameras at once, for analysis workers.

`Archive` lists files, asks the recorder and opens files for each request. That costs several times
as much as reading a key frame. Here a batch of requests shares these steps.
"""

import os
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from operator import itemgetter
from pathlib import Path
from typing import NamedTuple

from kilocam.core import CameraKey, CameraSession, Piece
from kilocam.core.cache import Cache
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.format import (
    RecordHeader,
    RecordKind,
    payload_matches,
    piece_of,
    session_of,
)
from kilocam.recording.log.index import IndexEntry
from kilocam.recording.log.read.file_cache import FileCache
from kilocam.recording.log.sealed_file import SealedFile, read_record
from kilocam.recording.types.late_footage import LATE_EPOCH

type CameraRange = tuple[CameraKey, int, int]
"""A camera and the times [from, to)."""
type _Footage = tuple[tuple[CameraSession, Piece], ...]
_MAX_SESSIONS = 8192
_PIECE, _SESSION = int(RecordKind.PIECE), int(RecordKind.SESSION)


class UnsealedEntries(NamedTuple):
    """The index entries of several ranges in one unsealed file."""

    epoch: int
    by_range: Sequence[Sequence[IndexEntry]]


type BatchLookup = Callable[[Sequence[CameraRange]], dict[str, UnsealedEntries]]
"""Asks the cameras' recorders; returns the unsealed files of those that answer, by their names."""


class _FileEntries(NamedTuple):
    """Entries of one camera in an open file."""

    path: Path
    fd: int
    epoch: int
    entries: Sequence[IndexEntry]


class _OpenFiles:
    """The files of one batch; each is opened once."""

    def __init__(self, cache: FileCache) -> None:
        self._cache = cache
        self._fds: dict[Path, int] = {}
        self._sealed: dict[Path, SealedFile] = {}

    def fd(self, path: Path) -> int:
        if (fd := self._fds.get(path)) is None:
            fd = self._fds[path] = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
        return fd

    def sealed_entries(self, path: Path, key: CameraKey) -> _FileEntries:
        if (sealed := self._sealed.get(path)) is None:
            checked = self._cache.checked_file(path)
            if not isinstance(checked, SealedFile):
                raise FormatError("the index is damaged", path, 0)
            sealed = self._sealed[path] = checked
        fd, row = self.fd(path), sealed.row(key)
        return _FileEntries(path, fd, sealed.epoch, sealed.entries(fd, row) if row else ())

    def close(self) -> None:
        for fd in self._fds.values():
            os.close(fd)


class BatchReader:
    """Reads the usual case of `Archive.pieces` for many ranges; for one thread.

    Usual footage begins with a key frame, is from one run of one recorder, and is stored once,
    intact and in plain.
    """

    def __init__(self, paths: Sequence[Path], lookup: BatchLookup) -> None:
        self._cache = FileCache(paths, None)
        self._lookup = lookup
        self._sessions = Cache[tuple[CameraKey, int, int], CameraSession](_MAX_SESSIONS)

    def read(self, ranges: Sequence[CameraRange]) -> list[_Footage | None]:
        """For each range its pieces from the key frame on, or None if `Archive` must read it."""
        found: list[_Footage | None] = [None] * len(ranges)
        if not ranges:
            return found
        listing = self._cache.current_listing(min(from_us for _, from_us, _ in ranges))
        answers = self._lookup(ranges) if listing.active else {}
        silent = {file.name.recorder for file in listing.active if file.path.name not in answers}
        active = [
            (file.path, answers[file.path.name])
            for file in listing.active
            if file.name.recorder not in silent
        ]
        with closing(_OpenFiles(self._cache)) as files:
            for number, (key, from_us, to_us) in enumerate(ranges):
                with suppress(OSError, FormatError):
                    entries = [
                        files.sealed_entries(file.path, key)
                        for file in listing.sealed(from_us, to_us)
                        if file.name.recorder not in silent
                    ]
                    for path, (epoch, by_range) in active:
                        if by_range[number]:
                            entries += [_FileEntries(path, files.fd(path), epoch, by_range[number])]
                    found[number] = self._footage(entries, key, from_us, to_us)
        return found

    def _footage(
        self, files: list[_FileEntries], key: CameraKey, from_us: int, to_us: int
    ) -> _Footage | None:
        pieces = [
            (entry.sequence, entry, file)
            for file in files
            for entry in file.entries
            if entry.kind == _PIECE and entry.overlaps(from_us, to_us)
        ]
        epochs = {file.epoch for _, _, file in pieces}
        has_copies = len({sequence for sequence, _, _ in pieces}) < len(pieces)
        if len(epochs) != 1 or LATE_EPOCH in epochs or has_copies:
            return None
        pieces.sort(key=itemgetter(0))
        footage: list[tuple[CameraSession, Piece]] = []
        for _, entry, file in pieces:
            # By jitter, the piece before the key frame may end a moment after it.
            if footage or 0 < entry.key_us <= from_us:
                session = self._session(key, file, entry.session)
                footage.append((session, piece_of(*_intact_record(file, entry))))
        return tuple(footage) or None

    def _session(self, key: CameraKey, file: _FileEntries, number: int) -> CameraSession:
        name = key, file.epoch, number
        if (session := self._sessions.get(name)) is not None:
            return session
        for entry in file.entries:
            if entry.kind == _SESSION and entry.session == number:
                return self._sessions.put(name, session_of(_intact_record(file, entry)[1]))
        raise FormatError("the session of a piece is missing", file.path, 0)


def _intact_record(file: _FileEntries, entry: IndexEntry) -> tuple[RecordHeader, bytes]:
    header, payload = read_record(file.fd, entry.offset, entry.length, file.path)
    if header.key_id or not payload_matches(header, payload):
        raise FormatError("the record is encrypted or damaged", file.path, entry.offset)
    return header, payload
