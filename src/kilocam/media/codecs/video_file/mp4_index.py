"""Lists the samples of a long MP4 in constant memory.

FFmpeg holds them all, some 10 MB for each hour. So it gets the file without its tables and later
fragments, and reads only the formats. Unusual files are left to FFmpeg as a whole, such as those
with several edits or formats in a track.
"""

from collections import deque
from collections.abc import Iterable, Iterator
from itertools import chain, islice
from typing import NamedTuple

from kilocam.media.codecs.video_file.mp4_fragments import (
    FragmentReader,
    Mp4Box,
    Peek,
    SampleRow,
    find_fragments,
    read_boxes,
)
from kilocam.media.codecs.video_file.mp4_track import TrackTables, read_scale

MIN_INDEX_BYTES = 1 << 20
_TABLES = (b"stts", b"ctts", b"stss", b"stsc", b"stsz", b"stco", b"co64", b"sdtp", b"sbgp", b"elst")
_OUTER_FRAGMENTS = 4
"""Number of fragments read at the file's start for its formats, and at its end for its length."""
_MAX_SEARCHED_SAMPLES = 1_000_000
_MAX_HIDDEN_SAMPLES = 32
"""After this number of pictures beyond the end of an edit, no picture that is shown can follow."""
_MAX_TICKS = 1 << 62


class IndexedSample(NamedTuple):
    """The place of a sample; `pts` and `duration` are in ticks of its track."""

    decoded_s: float
    track: int
    pts: int
    duration: int
    key: bool
    position: int
    size: int


class Mp4Index:
    """The samples of a file's tracks; if its `moov` is damaged, `KeyError` is raised."""

    def __init__(self, peek: Peek, moov: Mp4Box, size_bytes: int) -> None:
        self._peek, self._size_bytes = peek, size_bytes
        children = [box for box in read_boxes(peek, moov.body, moov.end) if box.end <= moov.end]
        by_kind = {box.kind: box for box in children}
        scale, mvex = read_scale(peek, by_kind[b"mvhd"]), by_kind.get(b"mvex")
        self.tracks = [TrackTables(peek, box, scale) for box in children if box.kind == b"trak"]
        self.tables = [box for t in self.tracks for box in t.boxes.values() if box.kind in _TABLES]
        """FFmpeg must not see these boxes, nor anything after `visible_bytes`."""
        self.tables += [box for box in read_boxes(peek, 0, size_bytes) if box.kind == b"sidx"]
        self.visible_bytes = size_bytes
        self.index_bytes = moov.end - moov.start
        self.is_torn = False
        """The file ends inside the table of a fragment."""
        self._readers = [FragmentReader(peek, mvex, t.id) for t in self.tracks] if mvex else []
        self._last: deque[Mp4Box] = deque(maxlen=_OUTER_FRAGMENTS)
        for number, moof in enumerate(self._fragments() if mvex else ()):
            self.index_bytes += moof.end - moof.start
            self._last.append(moof)
            if number == _OUTER_FRAGMENTS:
                self.visible_bytes = moof.start

    def is_usual(self) -> bool:
        """Whether `samples` can read the file."""
        fragments = (reader.is_usual(moof) for reader in self._readers[:1] for moof in self._last)
        if self._readers and any(track.pcm_bytes() for track in self.tracks):
            return False  # fragments list each sample of uncompressed sound
        return all(fragments) and all(track.is_usual() for track in self.tracks)

    def samples(self, number: int) -> Iterator[IndexedSample]:
        """Those of a track in decoding order; of pictures, only those that its edit needs."""
        track, samples = self.tracks[number], self._all_samples(number)
        if not track.is_video:
            return samples
        samples = islice(samples, self._first_needed(number), None)
        return samples if self._readers else _until(samples, track.end)

    def length(self, number: int, stated: int) -> float:
        """The ticks that players show of a track, whose header has a `stated` length."""
        track = self.tracks[number]
        if not self._last:
            first = next(self._all_samples(number), None)
            hidden = max(0, track.start - first.pts) if first else 0
            return min(track.end - track.start, stated - hidden)
        starts = [row.dts + row.delay for row in islice(self._rows(number), 1)]
        rows = islice(self._readers[number].rows(self._last), _MAX_SEARCHED_SAMPLES)
        end = max((row.dts + row.delay + row.duration for row in rows), default=0)
        return end - max([track.start - track.shift, *starts])

    def _first_needed(self, number: int) -> int:
        """The place of the last key frame that is not after the start of the edit."""
        found = 0
        for place, sample in enumerate(islice(self._all_samples(number), _MAX_SEARCHED_SAMPLES)):
            if sample.key and sample.pts > self.tracks[number].start:
                break
            found = place if sample.key else found
        return found

    def _all_samples(self, number: int) -> Iterator[IndexedSample]:
        """Damaged tables may name the same bytes without end, so the file's size is the limit."""
        track, left_bytes = self.tracks[number], self._size_bytes
        for row in self._rows(number):
            dts = row.dts + track.shift
            if left_bytes < 0 or row.position < 0 or abs(dts) > _MAX_TICKS:
                return
            left_bytes -= row.size or 1
            yield IndexedSample(dts / track.scale, number, dts + row.delay, *row[2:])

    def _rows(self, number: int) -> Iterator[SampleRow]:
        later = self._readers[number].rows(self._fragments()) if self._readers else ()
        return chain(self.tracks[number].rows(), later)

    def _fragments(self) -> Iterator[Mp4Box]:
        for moof in find_fragments(self._peek, self._size_bytes):
            if moof.end <= self._size_bytes:
                yield moof
            else:
                self.is_torn = True


def read_mp4_index(peek: Peek, size_bytes: int) -> Mp4Index | None:
    """The index of a long, usual MP4; None for any other file."""
    moov = next((box for box in read_boxes(peek, 0, size_bytes) if box.kind == b"moov"), None)
    if moov is None or moov.end > size_bytes:
        return None
    try:
        index = Mp4Index(peek, moov, size_bytes)
    except KeyError:
        return None
    return index if index.index_bytes >= MIN_INDEX_BYTES and index.is_usual() else None


def _until(samples: Iterable[IndexedSample], end: float) -> Iterator[IndexedSample]:
    """Up to the last sample that is shown before `end`."""
    waiting: list[IndexedSample] = []
    for sample in samples:
        waiting.append(sample)
        if sample.pts < end:
            yield from waiting
            waiting.clear()
        elif len(waiting) > _MAX_HIDDEN_SAMPLES:
            return
