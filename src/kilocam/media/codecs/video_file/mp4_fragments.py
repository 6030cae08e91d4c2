"""Finds the boxes of an MP4, and the samples of its fragments (ISO 14496-12 section 8.8)."""

import struct
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import NamedTuple

type Peek = Callable[[int, int], bytes]
"""A function that reads a number of bytes at a position; it gives fewer at the end of the file."""
_MAX_CHILDREN = 64
_MAX_BOXES = 6_000_000
"""Enough for a fragment in each second of 31 days."""
_HEADER_FIELDS = {"base": 1, "format": 2, "duration": 8, "size": 0x10, "flags": 0x20}
_RUN_FIELDS = {"offset": 1, "flags": 4}
_SAMPLE_FIELDS = {"duration": 0x100, "size": 0x200, "flags": 0x400, "delay": 0x800}
"""Optional fields in their order, with the flags that announce them."""
_BASE_IS_MOOF = 0x20000
_NOT_KEY = 0x1010000


class Mp4Box(NamedTuple):
    """The place of a box; `end` may be beyond the end of the file."""

    kind: bytes
    start: int
    body: int
    end: int


class SampleRow(NamedTuple):
    """A sample with the times of its track, before any edit; it is shown at `dts + delay`."""

    dts: int
    delay: int
    duration: int
    key: bool
    position: int
    size: int


def read_boxes(peek: Peek, start: int, end: int, limit: int = _MAX_CHILDREN) -> Iterator[Mp4Box]:
    """The first boxes that begin in a range."""
    for _ in range(limit):
        if start + 8 > end:
            return
        size, kind, large = struct.unpack(">I4sQ", peek(start, 16).ljust(16, b"\0"))
        size, head = (large, 16) if size == 1 else (size, 8)
        if size < head:
            return
        yield Mp4Box(kind, start, start + head, start + size)
        start += size


def find_fragments(peek: Peek, size_bytes: int) -> Iterator[Mp4Box]:
    """The `moof` boxes of a file."""
    return (box for box in read_boxes(peek, 0, size_bytes, _MAX_BOXES) if box.kind == b"moof")


class FragmentReader:
    """Reads the fragments of the track with an id; `mvex` has the defaults of its samples."""

    def __init__(self, peek: Peek, mvex: Mp4Box, track_id: int) -> None:
        self._peek, self._track_id = peek, track_id
        self._defaults = {"duration": 0, "size": 0, "flags": 0, "delay": 0}
        for trex in self._children(mvex, b"trex"):
            if self._number(trex.body + 4) == track_id:
                for name, offset in (("duration", 12), ("size", 16), ("flags", 20)):
                    self._defaults[name] = self._number(trex.body + offset)

    def is_usual(self, moof: Mp4Box) -> bool:
        """Whether each part of a fragment states its own time and place."""
        return all(
            self._children(traf, b"tfdt") and (not number or flags & (_BASE_IS_MOOF | 1))
            for number, traf in enumerate(self._children(moof, b"traf"))
            for flags in (self._number(tfhd.body) for tfhd in self._children(traf, b"tfhd"))
        )

    def rows(self, moofs: Iterable[Mp4Box]) -> Iterator[SampleRow]:
        """The samples in decoding order."""
        for moof in moofs:
            for traf in self._children(moof, b"traf"):
                heads = self._children(traf, b"tfhd"), self._children(traf, b"tfdt")
                if all(heads) and self._number(heads[0][0].body + 4) == self._track_id:
                    yield from self._part(moof, traf, heads[0][0], heads[1][0])

    def _part(self, moof: Mp4Box, traf: Mp4Box, tfhd: Mp4Box, tfdt: Mp4Box) -> Iterator[SampleRow]:
        header, _ = self._fields(tfhd.body + 8, self._number(tfhd.body), _HEADER_FIELDS)
        dts = self._number(tfdt.body + 4, 8 if self._number(tfdt.body, 1) else 4)
        position = base = header.get("base", moof.start)
        for trun in read_boxes(self._peek, traf.body, traf.end, _MAX_BOXES):
            if trun.kind != b"trun":
                continue
            flags = self._number(trun.body)
            first, at = self._fields(trun.body + 8, flags, _RUN_FIELDS)
            position = base + first["offset"] if "offset" in first else position
            for _ in range(self._number(trun.body + 4)):
                own, at = self._fields(at, flags, _SAMPLE_FIELDS)
                row, first = self._defaults | header | first | own, {}
                if at > trun.end or not (own or row["size"]):
                    break
                key = not row["flags"] & _NOT_KEY
                yield SampleRow(dts, row["delay"], row["duration"], key, position, row["size"])
                dts, position = dts + row["duration"], position + row["size"]

    def _fields(self, at: int, flags: int, known: Mapping[str, int]) -> tuple[dict[str, int], int]:
        """The fields that are present, and their end."""
        found = {}
        for name, flag in known.items():
            if flags & flag:
                size = 8 if name == "base" else 4
                data, at = self._peek(at, size), at + size
                found[name] = int.from_bytes(data, signed=name in ("offset", "delay"))
        return found, at

    def _children(self, parent: Mp4Box, kind: bytes) -> list[Mp4Box]:
        return [box for box in read_boxes(self._peek, parent.body, parent.end) if box.kind == kind]

    def _number(self, position: int, size: int = 4) -> int:
        return int.from_bytes(self._peek(position, size))
