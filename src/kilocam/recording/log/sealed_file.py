"""Reads stored files: single records, and the index by its footer or else by a scan."""

import errno
import json
import logging
import os
from dataclasses import dataclass
from pathlib import Path

from kilocam.core import CameraKey
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.format import (
    HEADER_MAX,
    RecordHeader,
    RecordKind,
    payload_matches,
    unpack_header,
)
from kilocam.recording.log.index import (
    FOOTER_LENGTH,
    ROW_HAS_NO_GAP,
    CameraRow,
    FileFooter,
    IndexBuilder,
    IndexEntry,
    IndexHead,
    footer_of,
    summarise_entries,
    unpack_entries,
)
from kilocam.recording.log.scan import ScannedRecord, scan

_REMEMBERED_ROWS = 32
_log = logging.getLogger(__name__)


def read_at(fd: int, length: int, offset: int) -> bytes:
    """Read bytes of a file; a bad sector affects only the records on it.

    Raises:
        FormatError: the disk cannot read these bytes.
    """
    try:
        return os.pread(fd, length, offset)
    except OSError as error:
        if error.errno != errno.EIO:
            raise
        raise FormatError("the disk cannot read it: bad sector") from None


def read_record(fd: int, offset: int, length: int, file: Path) -> tuple[RecordHeader, bytes]:
    """Read the header and payload of the record of `length` bytes at `offset`, in one read.

    Raises:
        FormatError: there is no such record.
    """
    header, data = read_raw_record(fd, offset, length, file)
    return header, data[header.header_length :]


def read_raw_record(fd: int, offset: int, length: int, file: Path) -> tuple[RecordHeader, bytes]:
    """Like `read_record`, but returns the whole stored record in place of its payload."""
    try:
        data = read_at(fd, length, offset)
        header = unpack_header(data)
    except FormatError as error:
        raise FormatError(str(error), file, offset) from None
    if header.length != length or len(data) != length:
        raise FormatError("the record's length does not match the index", file, offset)
    return header, data


@dataclass(frozen=True, slots=True, kw_only=True)
class FirstRecord:
    """The first record of a file (I4)."""

    recorder: str
    epoch: int
    last: dict[CameraKey, int]
    """The last moment of each camera that was stored before this file."""


def read_first_payload(fd: int) -> bytes:
    """Read the payload of the first record of a file.

    Raises:
        FormatError: the record is damaged or missing.
    """
    header = unpack_header(read_at(fd, HEADER_MAX, 0))
    if header.kind != RecordKind.FILE or header.length > os.fstat(fd).st_size:
        raise FormatError("the file does not begin with a file record")
    payload = read_at(fd, header.payload_length, header.header_length)
    if not payload_matches(header, payload):
        raise FormatError("the file's first record is damaged")
    return payload


def read_first_record(fd: int) -> FirstRecord:
    """Read the first record of a file.

    Raises:
        FormatError: the record is damaged or missing.
    """
    payload = read_first_payload(fd)
    try:
        values = json.loads(payload)
        last = {CameraKey(*name.split("/", 1)): moment for name, moment in values["last"].items()}
        return FirstRecord(recorder=values["recorder"], epoch=values["epoch"], last=last)
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise FormatError(f"the file's first record cannot be read: {error!r}") from None


class SealedFile:
    """The footer and index of a sealed file; entries are read on request.

    No length that exceeds the file is used, so damaged files cost no memory.
    """

    __slots__ = ("_entries_at", "_index", "_whole", "epoch", "footer", "index_head", "path")

    def __init__(self, fd: int, path: Path, *, check: bool = True) -> None:
        """Read the footer and the head of the index; the caller closes `fd`.

        Args:
            fd: the open file.
            path: its path, for errors.
            check: also compare the index with its hash, which reads all of it.

        Raises:
            FormatError: footer or index are damaged.
        """
        self.path = path
        self._whole: tuple[CameraRow, ...] = ()
        size = os.fstat(fd).st_size
        if size < FOOTER_LENGTH:
            raise FormatError("the file is too short to be sealed", path, 0)
        end = size - FOOTER_LENGTH
        header, payload = read_record(fd, end, FOOTER_LENGTH, path)
        if header.kind != RecordKind.FOOTER or not payload_matches(header, payload):
            raise FormatError("the footer is damaged", path, end)
        self.footer: FileFooter = footer_of(payload)
        self.epoch = header.epoch
        self._index = self._index_header(fd, end)
        start = self.footer.index_offset + self._index.header_length
        self.index_head = self._read_index_head(fd, start)
        self._entries_at = start + self.index_head.entries_at
        if check:
            self.check(fd)

    def _index_header(self, fd: int, end: int) -> RecordHeader:
        at = self.footer.index_offset
        try:
            header = unpack_header(read_at(fd, HEADER_MAX, at) if at < end else b"")
        except FormatError as error:
            raise self._damaged(str(error)) from None
        if header.kind != RecordKind.INDEX or at + header.length != end:
            raise self._damaged("it is not directly before the footer")
        return header

    def _read_index_head(self, fd: int, start: int) -> IndexHead:
        room = self._index.payload_length
        try:
            head = read_at(fd, min(room, IndexHead.HEAD_LENGTH), start)
            length = IndexHead.length_of(head, room)
            return IndexHead(read_at(fd, length, start))
        except FormatError as error:
            raise self._damaged(str(error)) from None

    def check(self, fd: int) -> None:
        """Compare the index with its hash (I3).

        Raises:
            FormatError: the index is damaged.
        """
        start = self.footer.index_offset + self._index.header_length
        try:
            payload = read_at(fd, self._index.payload_length, start)
        except FormatError as error:
            raise self._damaged(str(error)) from None
        if not payload_matches(self._index, payload):
            raise self._damaged("its bytes were changed")

    def row(self, key: CameraKey) -> CameraRow | None:
        """The summary of a camera in this file; None if it has no records."""
        return self.index_head.row(key)

    def entries(self, fd: int, row: CameraRow) -> list[IndexEntry]:
        """All entries of a row, in the order written.

        Raises:
            FormatError: the row or an entry points outside of the records.
        """
        entries = unpack_entries(self._entry_bytes(fd, row))
        end = self.footer.index_offset
        if any(entry.offset + entry.length > end for entry in entries):
            raise self._damaged("an entry points beyond the records")
        return entries

    def is_whole(self, row: CameraRow) -> bool:
        """Whether a camera's footage in this file has no gap, by both index row and entries.

        One changed bit cannot make both agree, so the rest of the index need not be read.

        Raises:
            FormatError: the row points outside of the index.
            FileNotFoundError: the file was deleted.
        """
        if row.flags != ROW_HAS_NO_GAP or not row.entries:
            return False
        if row not in self._whole:
            with self.path.open("rb") as opened:
                data = self._entry_bytes(opened.fileno(), row)
            if summarise_entries(data) != (row.first_us, row.last_us, True):
                return False
            self._whole = (row, *self._whole[:_REMEMBERED_ROWS])
        return True

    def _entry_bytes(self, fd: int, row: CameraRow) -> bytes:
        if row.first_entry + row.entries > self.index_head.entries:
            raise self._damaged("a row has more entries than the index")
        at = self._entries_at + row.first_entry * IndexHead.ENTRY_LENGTH
        data = read_at(fd, row.entries * IndexHead.ENTRY_LENGTH, at)
        if len(data) < row.entries * IndexHead.ENTRY_LENGTH:
            raise self._damaged("it is incomplete")
        return data

    def _damaged(self, reason: str) -> FormatError:
        return FormatError(f"the index is damaged: {reason}", self.path, self.footer.index_offset)


class ScannedIndex:
    """The index and the epoch of a file, made from its records."""

    def __init__(self) -> None:
        self.epoch = 0
        self.index = IndexBuilder()

    def add_records(self, fd: int, end: int) -> None:
        """Scan all headers before `end` and skip invalid bytes."""
        for found in scan(fd, 0, end, resync=True):
            if isinstance(found, ScannedRecord):
                self._add(found)

    def _add(self, found: ScannedRecord) -> None:
        self.index.add_header(found.offset, found.header, found.header_bytes)
        self.epoch = max(self.epoch, found.header.epoch)


class DamagedFile(ScannedIndex):
    """The index of a sealed file with a damaged footer or index, made from its records (P6)."""

    def __init__(self, fd: int, path: Path) -> None:
        super().__init__()
        try:
            self.add_records(fd, os.fstat(fd).st_size)
        except OSError as error:
            # A bad sector in the index is behind all records.
            _log.warning("log file %s: only a part can be read: %s", path, error.strerror)


class ActiveFileScan(ScannedIndex):
    """The index of an active file. Each refresh scans only new records (P6)."""

    def __init__(self) -> None:
        super().__init__()
        self._end = 0

    def refresh(self, fd: int) -> None:
        """Add new records; an incomplete one is read next time."""
        for found in scan(fd, self._end, os.fstat(fd).st_size, resync=False):
            assert isinstance(found, ScannedRecord)
            if found.header.kind in (RecordKind.INDEX, RecordKind.FOOTER):
                return
            self._add(found)
            self._end = found.end
