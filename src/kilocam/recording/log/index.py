"""The index and footer of a file: locate the records of a camera without a scan (I7, I8).

`IndexBuilder` collects the index while a file grows, in a few bytearrays instead of an object for
each piece. `IndexHead` finds a camera in a stored index.
"""

import struct
from bisect import bisect_left
from collections.abc import Iterator
from functools import lru_cache
from typing import NamedTuple

from blake3 import blake3

from kilocam.core import CameraKey, PieceFlag
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.format import (
    HEADER_MIN,
    HeaderTemplate,
    RecordHeader,
    RecordKind,
    pack_record,
)

JITTER_TOLERANCE_US = 2_000_000
"""Up to this length, time without footage and without a stored gap is jitter (record.md, C3)."""

_ENTRY = struct.Struct("<QQqQqQIHBx")
_SPAN = struct.Struct("<16xqQ20xHBx")
"""Of an entry only start, duration, flags and kind."""
_PIECE, _SESSION = (
    int(RecordKind.PIECE),
    int(RecordKind.SESSION),
)  # enum members are slow to access
_STILL = int(PieceFlag.STILL)
_HEAD = struct.Struct("<III")
_ROW = struct.Struct("<8sqqIIIBBH")
_FOOTER = struct.Struct("<QQQ32sqqQQqI")
DURABLE_MARK = struct.Struct("<Q")
"""Payload of a mark: all bytes before this offset are on stable storage."""

FOOTER_LENGTH = HEADER_MIN + _FOOTER.size
ROW_HAS_NO_GAP = 1
"""Row flag: the camera has only pieces, without a hole above the tolerance and without stills."""
SEALED_BY_RECOVERY = 1
"""Footer flag: sealed by a recovery, not by the writer."""


class IndexEntry(NamedTuple):
    """A record of a camera in the index of a file."""

    offset: int
    sequence: int
    wall_us: int
    duration_us: int
    key_us: int
    session: int
    length: int
    flags: int
    kind: int

    @property
    def end_us(self) -> int:
        """End of the time that this record covers."""
        return self.wall_us + self.duration_us

    def overlaps(self, from_us: int, to_us: int) -> bool:
        """Whether the record overlaps [from_us, to_us); a session always does."""
        if self.kind == RecordKind.SESSION:
            return True
        return self.wall_us < to_us and (self.end_us > from_us or self.wall_us >= from_us)


class CameraRow(NamedTuple):
    """A camera in the index of a file: the location and time range of its entries."""

    digest: bytes
    first_us: int
    last_us: int
    first_entry: int
    entries: int
    name_at: int
    tenant_length: int
    camera_length: int
    flags: int


class FileFooter(NamedTuple):
    """The last record of a sealed file."""

    index_offset: int
    index_length: int
    records: int
    file_hash: bytes
    first_us: int
    last_us: int
    first_sequence: int
    last_sequence: int
    sealed_us: int
    flags: int


EntryFields = tuple[int, int, int, int, int, int, int, int, int]
"""An `IndexEntry` or a plain tuple: a writer creates 2000 a second and needs no names."""


def unpack_entries(data: bytes) -> list[IndexEntry]:
    """Unpack stored entries."""
    return [IndexEntry._make(fields) for fields in _ENTRY.iter_unpack(data)]


@lru_cache(maxsize=8192)  # each file has the same cameras
def digest_of(key: CameraKey) -> bytes:
    """The hash by which rows are sorted and found."""
    return blake3(str(key).encode()).digest(8)


class IndexBuilder:
    """The index of a file while it grows (P1), and its stored form (P3)."""

    def __init__(self) -> None:
        self.records = 0
        self.first_us = 0
        self.last_us = 0
        self.first_sequence = 0
        self.last_sequence = 0
        self._entries: dict[CameraKey, bytearray] = {}
        self._headers = blake3()

    def add(self, key: CameraKey, entry: EntryFields) -> int:
        """Add a record of a camera; returns its end time."""
        data = self._entries.get(key)
        if data is None:
            data = self._entries[key] = bytearray()
        data += _ENTRY.pack(*entry)
        _, sequence, wall_us, duration_us, _, _, _, _, kind = entry
        end = wall_us + duration_us
        if sequence > self.last_sequence:  # noqa: PLR1730 - cheaper than `max`, for every piece
            self.last_sequence = sequence
        if self.first_sequence == 0 or sequence < self.first_sequence:
            self.first_sequence = sequence
        if kind == _SESSION:
            return end  # a session may have begun days before this file
        if end > self.last_us:  # noqa: PLR1730
            self.last_us = end
        if self.first_us == 0 or wall_us < self.first_us:
            self.first_us = wall_us
        return end

    def hash_headers(self, headers: list[bytes]) -> None:
        """Add the headers of records, in file order, to the file hash (I8)."""
        self.records += len(headers)
        self._headers.update(b"".join(headers))

    def add_header(self, offset: int, header: RecordHeader, raw: bytes) -> None:
        """Add a record that a scan found."""
        self.hash_headers([raw])
        if header.kind in (RecordKind.PIECE, RecordKind.SESSION, RecordKind.GAP):
            self.add(header.key, entry_of(offset, header))

    def entries(self, key: CameraKey) -> list[IndexEntry]:
        """Entries of a camera so far; safe while another thread adds records."""
        data = bytes(self._entries.get(key, b""))
        return unpack_entries(data)

    def entries_between(self, key: CameraKey, from_us: int, to_us: int) -> list[IndexEntry]:
        """Entries of a camera that overlap [from_us, to_us); safe while another thread adds."""
        data = bytes(self._entries.get(key, b""))
        return [
            IndexEntry._make(e)
            for e in _ENTRY.iter_unpack(data)
            if e[8] == _SESSION or (e[2] < to_us and (e[2] + e[3] > from_us or e[2] >= from_us))
        ]

    def count(self, key: CameraKey) -> int:
        """Number of entries of a camera."""
        return len(self._entries.get(key, b"")) // _ENTRY.size

    def keys(self) -> list[CameraKey]:
        """Cameras so far; safe while another thread adds records."""
        return list(self._entries)

    def index_payload(self) -> bytes:
        """The payload of the index record."""
        rows, names, blocks = [], bytearray(), []
        position = 0
        for digest, key in sorted((digest_of(key), key) for key in self._entries):
            data = bytes(self._entries[key])
            count = len(data) // _ENTRY.size
            rows.append(_row(digest, key, position, len(names), data))
            names += key.tenant.encode() + key.camera.encode()
            blocks.append(data)
            position += count
        head = _HEAD.pack(len(rows), len(names), position)
        return b"".join((head, *rows, bytes(names), *blocks))

    def footer_payload(
        self, index_offset: int, index_header: bytes, index_length: int, sealed_us: int, flags: int
    ) -> bytes:
        """The payload of the footer. The builder stays as it is, as sealing may be retried."""
        headers = self._headers.copy()
        headers.update(index_header)
        return _FOOTER.pack(
            index_offset,
            index_length,
            self.records + 1,
            headers.digest(),
            self.first_us,
            self.last_us,
            self.first_sequence,
            self.last_sequence,
            sealed_us,
            flags,
        )


def entry_of(offset: int, header: RecordHeader) -> IndexEntry:
    """The index entry of a record."""
    return IndexEntry(
        offset,
        header.sequence,
        header.wall_us,
        header.duration_us,
        header.key_us,
        header.session,
        header.length,
        header.flags & 0xFFFF,
        header.kind,
    )


def _row(digest: bytes, key: CameraKey, start: int, name_at: int, data: bytes) -> bytes:
    """The row of a camera with the entries `data`."""
    first_us, last_us, is_whole = summarise_entries(data)
    return _ROW.pack(
        digest,
        first_us,
        last_us,
        start,
        len(data) // _ENTRY.size,
        name_at,
        len(key.tenant),
        len(key.camera),
        ROW_HAS_NO_GAP if is_whole else 0,
    )


def summarise_entries(data: bytes) -> tuple[int, int, bool]:
    """Start and end of stored entries, and whether they are only pieces without a gap."""
    # One pass over plain tuples: a file of 20,000 entries is sealed while others are written.
    spans = list(_SPAN.iter_unpack(data))
    timed = [span for span in spans if span[3] != _SESSION] or spans
    first = last = timed[0][0]
    is_whole = True
    for start, duration, flags, kind in timed:
        # Timelines need the entry of a still, like that of a gap.
        if kind != _PIECE or flags & _STILL or start - last > JITTER_TOLERANCE_US:
            is_whole = False
        if start < first:  # noqa: PLR1730 - cheaper than `min`
            first = start
        if start + duration > last:  # noqa: PLR1730
            last = start + duration
    return first, last, is_whole


def footer_of(payload: bytes) -> FileFooter:
    """Read the payload of a footer.

    Raises:
        FormatError: the payload is not a footer.
    """
    if len(payload) != _FOOTER.size:
        raise FormatError("the footer has the wrong length")
    return FileFooter._make(_FOOTER.unpack(payload))


def seal_tail(builder: IndexBuilder, size: int, epoch: int, now_us: int, flags: int) -> list[bytes]:
    """Index and footer records for a file of `size` bytes."""
    own = HeaderTemplate(None, epoch, 0)
    index = builder.index_payload()
    index_header = pack_record(own, RecordKind.INDEX, builder.last_sequence, index)
    length = len(index_header) + len(index)
    footer = builder.footer_payload(size, index_header, length, now_us, flags)
    footer_header = pack_record(own, RecordKind.FOOTER, builder.last_sequence, footer)
    return [index_header, index, footer_header, footer]


class IndexHead:
    """The rows of a stored index; finds a camera by bisection without parsing the rest.

    A file of 1000 cameras has 40 kB of rows, and a bisection reads ten of them.
    """

    __slots__ = ("_data", "_names", "count", "entries", "entries_at")

    HEAD_LENGTH = _HEAD.size
    ENTRY_LENGTH = _ENTRY.size

    def __init__(self, head: bytes) -> None:
        """Read the first `IndexHead.length_of` bytes of an index payload.

        Raises:
            FormatError: there are fewer bytes.
        """
        if len(head) < _HEAD.size:
            raise FormatError("it is incomplete")
        self.count, names, self.entries = _HEAD.unpack_from(head)
        self._data = head
        self._names = _HEAD.size + self.count * _ROW.size
        self.entries_at = self._names + names
        if len(head) < self.entries_at:
            raise FormatError("it is incomplete")

    @staticmethod
    def length_of(head: bytes, payload_length: int) -> int:
        """Size of head, rows and names, from the first `HEAD_LENGTH` bytes.

        Raises:
            FormatError: the sizes do not add up to `payload_length`.
        """
        if len(head) < _HEAD.size:
            raise FormatError("it is incomplete")
        count, names, entries = _HEAD.unpack_from(head)
        length = int(_HEAD.size + count * _ROW.size + names)
        if length + entries * _ENTRY.size != payload_length:
            raise FormatError("its length does not match its head")
        return length

    def row(self, key: CameraKey) -> CameraRow | None:
        """The row of a camera; None if the file has no records of it."""
        digest = digest_of(key)
        rows_at = range(_HEAD.size, self._names, _ROW.size)
        number = bisect_left(rows_at, digest, key=lambda at: self._data[at : at + 8])
        while number < self.count and (row := self._row_at(number)).digest == digest:
            if self.name(row) == key:
                return row
            number += 1
        return None

    def rows(self) -> Iterator[tuple[CameraKey, CameraRow]]:
        """All rows."""
        for number in range(self.count):
            row = self._row_at(number)
            yield self.name(row), row

    def name(self, row: CameraRow) -> CameraKey:
        """The camera of a row."""
        start = self._names + row.name_at
        middle = start + row.tenant_length
        tenant = self._data[start:middle].decode("ascii", "replace")
        camera = self._data[middle : middle + row.camera_length].decode("ascii", "replace")
        return CameraKey(tenant, camera)

    def _row_at(self, number: int) -> CameraRow:
        return CameraRow._make(_ROW.unpack_from(self._data, _HEAD.size + number * _ROW.size))
