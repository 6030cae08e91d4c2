"""Reads the records that index entries point to, from a disk or from a `RecordSource`."""

import contextlib
import os
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor

from kilocam.core import CameraSession, Gap, GapCause, Piece, group_values
from kilocam.core.cache import Cache
from kilocam.recording.log.encryption import RecordCipher
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.format import (
    RecordHeader,
    RecordKind,
    checked_piece,
    gap_of,
    payload_matches,
    session_of,
    unpack_header,
)
from kilocam.recording.log.index import IndexEntry
from kilocam.recording.log.read.file_cache import FileCache
from kilocam.recording.log.read.file_listing import FileIdentity
from kilocam.recording.log.read.merge import PieceRef
from kilocam.recording.log.read.sources import CameraEntries
from kilocam.recording.log.sealed_file import read_raw_record

_FIRST_BATCH = 16
"""Pieces; a segment or a snapshot seldom needs more."""
_MAX_BATCH = 64
_MAX_SESSIONS = 256
_THREADS = 8
_MAX_BATCH_BYTES = 4 << 20


class RecordReader:
    """Reads records; keeps the last few files open and the sessions in memory."""

    _OPEN = 8

    def __init__(self, file_cache: FileCache, cipher: RecordCipher) -> None:
        self._files = file_cache
        self._cipher = cipher
        self._fetched: dict[tuple[FileIdentity, int], bytes | None] = {}
        """The current batch of records from sources, by file and offset."""
        self._fds: dict[FileIdentity, int] = {}
        self._sessions = Cache[tuple[FileIdentity, int], tuple[CameraSession, bytes] | None](
            _MAX_SESSIONS
        )

    def __enter__(self) -> RecordReader:
        return self

    def __exit__(self, *_: object) -> None:
        for fd in self._fds.values():
            os.close(fd)
        self._fds.clear()

    def prefetched(self, marks: Iterable[PieceRef]) -> Iterator[PieceRef]:
        """Yield `marks`; records of sources are fetched before, in batches that grow."""
        batch: list[PieceRef] = []
        limit, size = _FIRST_BATCH, 0
        for mark in marks:
            if mark.holding.source is None and not batch:
                yield mark
                continue
            batch.append(mark)
            size += mark.entry.length
            if len(batch) >= limit or size >= _MAX_BATCH_BYTES:
                self._fetch(batch)
                yield from batch
                batch, limit, size = [], min(2 * limit, _MAX_BATCH), 0
        self._fetch(batch)
        yield from batch

    def _fetch(self, batch: list[PieceRef]) -> None:
        """One request for each file, all at once; they include the sessions of the pieces."""
        files = group_values(
            (mark.holding.identity, mark) for mark in batch if mark.holding.source is not None
        )
        if len(files) > 1:
            with ThreadPoolExecutor(_THREADS, thread_name_prefix="log-fetch") as threads:
                fetched = list(threads.map(self._fetch_file, files.values()))
        else:
            fetched = list(map(self._fetch_file, files.values()))
        self._fetched = {name: record for file in fetched for name, record in file.items()}

    def _fetch_file(self, marks: list[PieceRef]) -> dict[tuple[FileIdentity, int], bytes | None]:
        file = marks[0].holding
        assert file.source is not None
        numbers = {mark.entry.session for mark in marks}
        numbers = {number for number in numbers if (file.identity, number) not in self._sessions}
        entries = [
            entry
            for entry in (file.entries if numbers else ())
            if entry.kind == RecordKind.SESSION and entry.session in numbers
        ] + [mark.entry for mark in marks]
        records = zip(entries, file.source.read(file, entries), strict=True)
        return {(file.identity, entry.offset): record for entry, record in records}

    def piece(
        self, camera_file: CameraEntries, entry: IndexEntry
    ) -> tuple[CameraSession, Piece] | None:
        """A piece with its session; None if it was deleted or its header is damaged."""
        session = self.session_record(camera_file, entry.session)
        read = self._record(camera_file, entry)
        if session is None or read is None:
            return None
        return session[0], checked_piece(*read)

    def gap(self, camera_file: CameraEntries, entry: IndexEntry) -> Gap:
        """A gap. If its record is damaged, the index has its times and the cause is unknown."""
        read = self._record(camera_file, entry)
        if read is not None and payload_matches(*read):
            with contextlib.suppress(FormatError):
                return gap_of(read[1])
        return Gap(
            start_us=entry.wall_us,
            end_us=entry.end_us,
            cause=GapCause.UNKNOWN,
            detail="the record of this gap is damaged",
        )

    def session_record(
        self, camera_file: CameraEntries, number: int
    ) -> tuple[CameraSession, bytes] | None:
        """A session and its record, from this file (I5) or, if damaged there, from a neighbour."""

        def read_any_copy() -> tuple[CameraSession, bytes] | None:
            return self._read_session(camera_file, number) or next(
                (
                    read
                    for neighbour in self._files.nearby_entries(camera_file)
                    if neighbour.epoch == camera_file.epoch
                    and (read := self._read_session(neighbour, number)) is not None
                ),
                None,
            )

        return self._sessions.get_or_make((camera_file.identity, number), read_any_copy)

    def _read_session(
        self, camera_file: CameraEntries, number: int
    ) -> tuple[CameraSession, bytes] | None:
        for entry in camera_file.entries:
            if entry.kind == RecordKind.SESSION and entry.session == number:
                read = self._read_raw(camera_file, entry)
                if read is None:
                    continue
                header, record = read
                payload = record[header.header_length :]
                if payload_matches(header, payload):
                    with contextlib.suppress(FormatError):
                        return session_of(payload), record
        return None

    def raw(self, camera_file: CameraEntries, entry: IndexEntry) -> tuple[bytes, bytes] | None:
        """The records of a piece's session and of the piece, in plain; None as for `piece`."""
        session = self.session_record(camera_file, entry.session)
        read = self._read_raw(camera_file, entry)
        return None if session is None or read is None else (session[1], read[1])

    def _record(
        self, camera_file: CameraEntries, entry: IndexEntry
    ) -> tuple[RecordHeader, bytes] | None:
        """Header and payload of a record; None if it was deleted or its header is damaged."""
        read = self._read_raw(camera_file, entry)
        return None if read is None else (read[0], read[1][read[0].header_length :])

    def _read_raw(
        self, camera_file: CameraEntries, entry: IndexEntry
    ) -> tuple[RecordHeader, bytes] | None:
        read = self.stored(camera_file, entry)
        return None if read is None else self._cipher.decrypt(*read)

    def stored(
        self, camera_file: CameraEntries, entry: IndexEntry
    ) -> tuple[RecordHeader, bytes] | None:
        """A record as stored, perhaps encrypted; None if it is gone or its header is damaged."""
        with contextlib.suppress(FileNotFoundError, FormatError):
            if camera_file.source is None:
                return read_raw_record(
                    self._fd(camera_file), entry.offset, entry.length, camera_file.path
                )
            name = camera_file.identity, entry.offset
            if name in self._fetched:
                record = self._fetched[name]
            else:
                [record] = camera_file.source.read(camera_file, [entry])
            if record is not None and (header := unpack_header(record)).length == len(record):
                return header, record
        return None

    def _fd(self, camera_file: CameraEntries) -> int:
        fd = self._fds.get(camera_file.identity)
        if fd is None:
            try:
                fd = os.open(camera_file.path, os.O_RDONLY | os.O_CLOEXEC)
            except FileNotFoundError:
                renamed = self._files.find(camera_file.identity)
                if renamed is None:
                    raise
                fd = os.open(renamed.path, os.O_RDONLY | os.O_CLOEXEC)
            if len(self._fds) >= self._OPEN:
                os.close(self._fds.pop(next(iter(self._fds))))
            self._fds[camera_file.identity] = fd
        return fd
