"""Write plain MP4 files. Samples go to disk at once; only their index stays in memory.

The media is spooled to an unnamed temporary file. The finished file has the index (`moov`) first,
so that players can start before they have the whole file.
"""

import secrets
import shutil
import struct
import sys
import tempfile
from array import array
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from fractions import Fraction
from itertools import groupby
from pathlib import Path
from typing import BinaryIO, Self

from kilocam.core.errors import undo_on_error
from kilocam.media.codecs.errors import MediaError
from kilocam.media.codecs.mp4_boxes import (
    LONGEST_SAMPLE,
    MOVIE_TIMESCALE,
    box,
    edit_list,
    file_type,
    full_box,
    movie_header,
    sample_description,
    track_box,
)
from kilocam.media.codecs.samples import MediaTrack, Mp4Format, PictureFormat, Sample

_CHUNK_BYTES = 1 << 20
_CHUNK_SAMPLES = 64
_COPY = 1 << 20


class _Table:
    """Index of one track, about 25 bytes per sample."""

    def __init__(self, track: MediaTrack) -> None:
        self.id = track.id
        self.timescale = track.timescale
        self.formats: list[Mp4Format] = list(track.formats)
        self.durations = array("I")
        self.offsets = array("i")
        self.sizes = array("I")
        self.keys = array("I")
        self.first: tuple[int, int] | None = None
        """Decoding and presentation time of the first sample."""
        self.last_dts = 0
        """Decoding time of the last sample."""
        self.repeatable: Sample | None = None
        """The last key frame."""
        self.chunks: list[tuple[int, int, int]] = []
        """Offset in the media, samples, format."""

    @property
    def duration(self) -> int:
        return 0 if self.first is None else self.last_dts + self.durations[-1] - self.first[0]

    def track(self) -> MediaTrack:
        return MediaTrack(id=self.id, timescale=self.timescale, formats=tuple(self.formats))


class Mp4Spool:
    """Writes the media of an MP4 to an unnamed temporary file, and its index in memory.

    Use it as a context manager, or close it.

    Args:
        folder: folder for the media; None: the default for temporary files.
        tracks: the tracks; formats may be added while writing.
        starts: by track id, the media time at which playback begins; by default the first sample.
            Playback may begin a little earlier, at the start of the picture shown then.
    """

    def __init__(
        self,
        folder: Path | None,
        tracks: Sequence[MediaTrack],
        *,
        starts: Mapping[int, int] | None = None,
    ) -> None:
        self._starts = starts
        self._tables = {track.id: _Table(track) for track in tracks}
        self._chunk: list[Sample] = []
        self._chunk_bytes = 0
        self.size = 0
        """Bytes of media written so far."""
        self.media: BinaryIO = tempfile.TemporaryFile(dir=folder)  # noqa: SIM115 - see `close`

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Delete the media."""
        self.media.close()

    def add_format(self, track: int, entry: Mp4Format) -> int:
        """The index of a format in a track; a new format gets its own sample entry."""
        formats = self._tables[track].formats
        if isinstance(entry, PictureFormat) and isinstance(formats[0], PictureFormat):
            entry = replace(entry, rotation=formats[0].rotation)  # a track has one matrix
        if entry not in formats:
            formats.append(entry)
        return formats.index(entry)

    def write(self, sample: Sample) -> None:
        """Append a sample; the samples of a track must be in decoding order.

        A sample lasts until the next one of its track; only the last one's own duration is used. If
        a gap is longer than a sample can last, the last key frame is repeated.

        Raises:
            MediaError: the sample's decoding time is before that of the one before.
            OSError: the disk is full.
        """
        table = self._tables[sample.track]
        if table.first is None:
            table.first = (sample.dts, sample.pts)
        elif sample.dts < table.last_dts:
            raise MediaError(
                f"sample at {sample.dts} of track {sample.track} comes too late: write samples in "
                "decoding order"
            )
        else:
            self._bridge(table, sample.dts)
            table.durations[-1] = sample.dts - table.last_dts
        self._append(table, sample)
        if sample.key or table.repeatable is None:
            table.repeatable = sample

    def _bridge(self, table: _Table, until: int) -> None:
        """Repeat a key frame until the next sample is near enough."""
        while until - table.last_dts > LONGEST_SAMPLE and table.repeatable is not None:
            table.durations[-1] = LONGEST_SAMPLE
            again, dts = table.repeatable, table.last_dts + LONGEST_SAMPLE
            self._append(table, replace(again, dts=dts, pts=dts + again.pts - again.dts))

    def _append(self, table: _Table, sample: Sample) -> None:
        table.durations.append(min(sample.duration, LONGEST_SAMPLE))
        table.last_dts = sample.dts
        table.offsets.append(sample.pts - sample.dts)
        table.sizes.append(len(sample.data))
        if sample.key:
            table.keys.append(len(table.sizes))
        self._to_chunk(sample)

    def _to_chunk(self, sample: Sample) -> None:
        chunk = self._chunk
        if chunk and (
            (chunk[0].track, chunk[0].format) != (sample.track, sample.format)
            or self._chunk_bytes >= _CHUNK_BYTES
            or len(chunk) == _CHUNK_SAMPLES
        ):
            self._flush()
        self._chunk.append(sample)
        self._chunk_bytes += len(sample.data)

    def _flush(self) -> None:
        if not self._chunk:
            return
        first = self._chunk[0]
        self._tables[first.track].chunks.append((self.size, len(self._chunk), first.format))
        self.media.write(b"".join(sample.data for sample in self._chunk))
        self.size += self._chunk_bytes
        self._chunk, self._chunk_bytes = [], 0

    def finish(self) -> bytes:
        """The bytes before the media; their number does not depend on the offsets in them.

        Raises:
            MediaError: no sample was written.
            OSError: the disk is full.
        """
        self._flush()
        self.media.flush()
        tables = [table for table in self._tables.values() if table.first is not None]
        if not tables:
            raise MediaError("there is no sample to write")
        start = file_type(b"isom", b"iso6", b"avc1", b"mp41")
        starts = _whole_picture(tables, self._starts) if self._starts else self._starts
        length = len(start) + len(_movie(tables, 0, starts)) + 16
        size = struct.pack(">I4sQ", 1, b"mdat", 16 + self.size)
        return start + _movie(tables, length, starts) + size


class Mp4Writer:
    """Writes one MP4 file. Use it as a context manager; after an error there is no file.

    Args:
        path: the file, which is replaced if it exists. The media is spooled to the same folder.
        tracks: see `Mp4Spool`.
        starts: see `Mp4Spool`.
    """

    def __init__(
        self, path: Path, tracks: Sequence[MediaTrack], *, starts: Mapping[int, int] | None = None
    ) -> None:
        self._path = path
        self._tracks, self._starts = tracks, starts

    def __enter__(self) -> Self:
        with self._written():
            self._spool = Mp4Spool(self._path.parent, self._tracks, starts=self._starts)
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        with self._spool, self._written():
            if kind is None:
                self._finish()

    def add_format(self, track: int, entry: Mp4Format) -> int:
        """See `Mp4Spool`."""
        return self._spool.add_format(track, entry)

    def write(self, sample: Sample) -> None:
        """See `Mp4Spool`; a disk error becomes a `MediaError`."""
        with self._written():
            self._spool.write(sample)

    def _finish(self) -> None:
        head = self._spool.finish()
        part = self._path.with_name(f".{self._path.name}.{secrets.token_hex(4)}.part")
        with undo_on_error(lambda: part.unlink(missing_ok=True)):
            with part.open("xb") as file:
                file.write(head)
                self._spool.media.seek(0)
                shutil.copyfileobj(self._spool.media, file, _COPY)
            part.replace(self._path)

    @contextmanager
    def _written(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            raise MediaError(
                f"file {self._path}: cannot be written ({error.strerror or error}); "
                "check the folder, its permissions and free space"
            ) from None


def _whole_picture(tables: list[_Table], starts: Mapping[int, int]) -> Mapping[int, int]:
    """Move starts to the beginning of a picture.

    FFmpeg and Chromium drop a picture that begins before its edit. They show the next one in its
    place, but do not move the sound.
    """
    for table in tables:
        start = starts.get(table.id)
        if start is None or not isinstance(table.formats[0], PictureFormat):
            continue
        dts, shown = _first(table)[0], -1
        for duration, offset in zip(table.durations, table.offsets, strict=True):
            if dts > start + table.timescale:
                break
            shown = max(shown, dts + offset) if dts + offset <= start else shown
            dts += duration
        if shown >= 0:
            early = Fraction(start - shown, table.timescale)
            scales = {each.id: each.timescale for each in tables}
            return {id_: at - round(early * scales.get(id_, 1)) for id_, at in starts.items()}
    return starts


def _movie(tables: list[_Table], media_at: int, edit_starts: Mapping[int, int] | None) -> bytes:
    """`moov`; a track that begins later is delayed by that time."""
    requested = edit_starts or {}
    starts = [
        _movie_ticks(_first(table)[1] - requested.get(table.id, 0), table) for table in tables
    ]
    zero = min(starts) if edit_starts is None else 0
    traks = []
    longest = 0
    for table, start in zip(tables, starts, strict=True):
        delay = max(0, start - zero)
        dts, pts = _first(table)
        skipped = 0 if edit_starts is None else max(0, requested.get(table.id, 0) - pts)
        shown = delay + _movie_ticks(max(0, table.duration - skipped), table)
        longest = max(longest, shown)
        media_time = pts - dts + skipped
        edit = edit_list(shown - delay, media_time, delay) if delay or media_time else b""
        traks.append(
            track_box(
                table.track(),
                _sample_table(table, media_at),
                shown=shown,
                duration=table.duration,
                edit=edit,
            )
        )
    return box(b"moov", movie_header(longest, max(t.id for t in tables) + 1), *traks)


def _first(table: _Table) -> tuple[int, int]:
    assert table.first is not None  # tables without a sample are left out
    return table.first


def _movie_ticks(ticks: int, table: _Table) -> int:
    return round(ticks * MOVIE_TIMESCALE / table.timescale)


def _sample_table(table: _Table, media_at: int) -> bytes:
    boxes = [
        sample_description(table.track()),
        full_box(b"stts", 0, 0, _runs(table.durations, "I")),
    ]
    if any(table.offsets):
        boxes.append(full_box(b"ctts", 1, 0, _runs(table.offsets, "i")))
    if len(table.keys) < len(table.sizes):
        boxes.append(full_box(b"stss", 0, 0, struct.pack(">I", len(table.keys)), _big(table.keys)))
    boxes.append(full_box(b"stsc", 0, 0, _chunk_runs(table.chunks)))
    boxes.append(
        full_box(b"stsz", 0, 0, struct.pack(">II", 0, len(table.sizes)), _big(table.sizes))
    )
    offsets = struct.pack(
        f">I{len(table.chunks)}Q", len(table.chunks), *(media_at + at for at, _, _ in table.chunks)
    )
    boxes.append(full_box(b"co64", 0, 0, offsets))
    return box(b"stbl", *boxes)


def _runs(values: array[int], kind: str) -> bytes:
    """Count of entries, then (count, value) for each run of equal values."""
    runs = [struct.pack(f">I{kind}", len(list(run)), value) for value, run in groupby(values)]
    return struct.pack(">I", len(runs)) + b"".join(runs)


def _chunk_runs(chunks: list[tuple[int, int, int]]) -> bytes:
    """`stsc`: an entry where samples per chunk or format change."""
    runs = groupby(enumerate(chunks, 1), key=lambda each: each[1][1:])
    entries = [
        struct.pack(">III", next(run)[0], samples, entry + 1) for (samples, entry), run in runs
    ]
    return struct.pack(">I", len(entries)) + b"".join(entries)


def _big(values: array[int]) -> bytes:
    """Big-endian bytes of an array; the array itself keeps the machine's order."""
    swapped = array(values.typecode, values)
    if sys.byteorder == "little":
        swapped.byteswap()
    return swapped.tobytes()
