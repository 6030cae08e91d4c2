"""Reads the sample tables of an MP4's track bit by bit (ISO 14496-12 sections 8.6 and 8.7)."""

import math
import struct
from collections.abc import Iterator
from itertools import chain, islice, repeat

from kilocam.media.codecs.video_file.mp4_fragments import Mp4Box, Peek, SampleRow, read_boxes

_PARENTS = (b"edts", b"mdia", b"minf", b"stbl")
_BLOCK_ROWS = 4096
_PCM_PACKET_SAMPLES = 1024


class TrackTables:
    """A `trak`; if it is damaged, `KeyError` is raised."""

    def __init__(self, peek: Peek, trak: Mp4Box, movie_scale: int) -> None:
        self._peek = peek
        self.boxes = {box.kind: box for box in read_boxes(peek, trak.body, trak.end)}
        for parent in filter(None, map(self.boxes.get, _PARENTS)):
            self.boxes |= {
                b.kind: b for b in read_boxes(peek, parent.body, min(parent.end, trak.end))
            }
        self.scale = read_scale(peek, self.boxes[b"mdhd"])
        self.id = self._field(b"tkhd", 20 if self._field(b"tkhd", 0) >> 24 else 12)
        self.is_video = b"vmhd" in self.boxes
        is_wide = self._field(b"elst", 0) >> 24
        edits = list(islice(self._rows(b"elst", ">QqI" if is_wide else ">IiI"), 3))
        empty = edits.pop(0)[0] if edits and edits[0][1] < 0 else 0
        length, skipped, _ = edits[0] if edits else (0, 0, 0)
        self._edit_count = len(edits)
        self.start = empty * self.scale // movie_scale
        """Players show the times from `start` to `end`, after `shift` was added."""
        self.end = self.start + round(length * self.scale / movie_scale) if length else math.inf
        self.shift = self.start - skipped
        self._is_pcm = b"smhd" in self.boxes and next(self._runs(b"stts"), 0) == 1

    def is_usual(self) -> bool:
        """Whether it is unused, or has one edit, one format, and samples of a known size."""
        if not self.is_video and b"smhd" not in self.boxes:
            return True
        is_single = self._edit_count <= 1 and self._field(b"stsd", 4) == 1
        return is_single and b"stsz" in self.boxes and (not self._is_pcm or self.pcm_bytes() > 0)

    def rows(self) -> Iterator[SampleRow]:
        """The samples in decoding order; those of uncompressed sound are joined to packets."""
        return self._pcm_rows() if self._is_pcm else self._coded_rows()

    def _coded_rows(self) -> Iterator[SampleRow]:
        keys = (row[0] for row in self._rows(b"stss", ">I"))
        dts, next_key = 0, next(keys, None)
        delays = chain(self._runs(b"ctts"), repeat(0))
        rows = zip(self._places(), self._runs(b"stts"), delays, strict=False)
        for number, (place, duration, delay) in enumerate(rows, 1):
            key = next_key in (None, number)
            if next_key == number:
                next_key = next(keys, 0)
            yield SampleRow(dts, delay, duration, key, *place)
            dts += duration

    def _pcm_rows(self) -> Iterator[SampleRow]:
        dts, size = 0, self.pcm_bytes()
        for start, count in self._chunks():
            for done in range(0, count, _PCM_PACKET_SAMPLES):
                length, at = min(count - done, _PCM_PACKET_SAMPLES), start + done * size
                yield SampleRow(dts + done, 0, length, key=True, position=at, size=length * size)
            dts += count

    def pcm_bytes(self) -> int:
        """The size of an uncompressed sample, or 0. QuickTime's table may say 1 for any size."""
        codec, stated = self._field(b"stsd", 12).to_bytes(4), self._field(b"stsz", 4)
        channels, bits = divmod(self._field(b"stsd", 32), 1 << 16)
        if codec in (b"alaw", b"ulaw"):
            return channels
        if codec in (b"sowt", b"twos", b"raw "):
            return channels * bits // 8
        return stated if stated > 1 and codec in (b"lpcm", b"ipcm", b"in24", b"in32") else 0

    def _places(self) -> Iterator[tuple[int, int]]:
        sizes: Iterator[int] = (row[0] for row in self._rows(b"stsz", ">I", count_at=8))
        if common_size := self._field(b"stsz", 4):
            sizes = repeat(common_size, self._field(b"stsz", 8))
        for start, count in self._chunks():
            position = start
            for size in islice(sizes, count):
                yield position, size
                position += size

    def _chunks(self) -> Iterator[tuple[int, int]]:
        """The position of each chunk, and the number of its samples."""
        runs = self._rows(b"stsc", ">III")
        count, run = 0, next(runs, None)
        chunks = chain(self._rows(b"stco", ">I"), self._rows(b"co64", ">Q"))
        for number, chunk in enumerate(chunks, 1):
            if run is not None and run[0] <= number:
                count, run = run[1], next(runs, None)
            yield chunk[0], count

    def _runs(self, kind: bytes) -> Iterator[int]:
        return chain.from_iterable(repeat(value, n) for n, value in self._rows(kind, ">Ii"))

    def _rows(self, kind: bytes, layout: str, count_at: int = 4) -> Iterator[tuple[int, ...]]:
        if (box := self.boxes.get(kind)) is None:
            return
        size, start = struct.calcsize(layout), box.body + count_at + 4
        end = min(box.end, start + size * self._field(kind, count_at))
        while start < end and (data := self._peek(start, min(end - start, size * _BLOCK_ROWS))):
            yield from struct.iter_unpack(layout, data[: len(data) // size * size])
            start += len(data)

    def _field(self, kind: bytes, offset: int) -> int:
        box = self.boxes.get(kind)
        return int.from_bytes(self._peek(box.body + offset, 4), "big") if box else 0


def read_scale(peek: Peek, header: Mp4Box) -> int:
    """The ticks a second of `mvhd` or `mdhd`."""
    data = peek(header.body, 24)
    return max(1, int.from_bytes(data[20:] if data[:1] == b"\x01" else data[12:16]))
