"""Examines the stored footage of a camera's streams for the API."""

import asyncio
from collections.abc import Sequence
from dataclasses import asdict, replace

from kilocam.analysis import StoredPieces
from kilocam.analysis.picture_reader import PictureReader
from kilocam.analysis.streams.alignment import StreamAlignment
from kilocam.analysis.streams.comparison import StreamComparison, StreamFormat, compare_streams
from kilocam.core import SECOND_US, CameraKey
from kilocam.core.cache import Cache
from kilocam.events.visibility.stream_choice import StreamFigures, StreamReport
from kilocam.recording.log import Archive, PieceRef
from kilocam.recording.types.sub_streams import sub_stream_key

_RATE_US = 600_000_000
_FPS_US = 8_000_000
"""Only pieces tell their number of frames, and reading them costs more than their index."""
_CACHE_US, _UNKNOWN_CACHE_US = 900 * SECOND_US, 20 * SECOND_US
"""How long a comparison holds: one with a result, and one without."""
_MAX_CACHED = 4096

_Sessions = tuple[CameraKey, int, int]


class StreamReports:
    """A `StreamReportSource`. Pictures are decoded for one camera at a time, and seldom."""

    def __init__(self, archive: Archive) -> None:
        self._archive = archive
        self._decoding = asyncio.Lock()
        self._cache = Cache[_Sessions, StreamComparison](_MAX_CACHED)

    async def report(self, key: CameraKey, at_us: int) -> StreamReport:
        """The streams of a camera at a moment."""
        main, sub = [
            await asyncio.to_thread(self._archive.marks, each, at_us - _RATE_US, at_us)
            for each in (key, sub_stream_key(key))
        ]
        sessions = key, _session(main), _session(sub)
        if (found := self._cache.get(sessions)) is None:
            async with self._decoding:
                found = self._cache.get(sessions) or await self._compare(sessions, at_us)
        fit = None
        if found.main and found.sub and found.area:
            alignment = StreamAlignment(main_aspect=found.main.aspect, area=found.area)
            fit = alignment.fit(found.sub.aspect)
        return StreamReport(
            main=await asyncio.to_thread(self._figures, found.main, main),
            sub=await asyncio.to_thread(self._figures, found.sub, sub),
            fit=fit,
            area=found.area,
        )

    def _figures(self, found: StreamFormat | None, marks: Sequence[PieceRef]) -> StreamFigures:
        """The figures of the newest session."""
        marks = [mark for mark in marks if mark.entry.session == _session(marks)]
        duration_us = sum(mark.entry.duration_us for mark in marks)
        if not duration_us:
            return StreamFigures()
        newest = [mark for mark in marks if mark.moment > marks[-1].moment - _FPS_US]
        frames = sum(piece.frames for _, piece in self._archive.read(newest[:-1]))
        elapsed_us = newest[-1].moment - newest[0].moment
        figures = StreamFigures(
            fps=frames * 1e6 / elapsed_us if elapsed_us else 0.0,
            bytes_per_s=sum(mark.entry.length for mark in marks) * 1e6 / duration_us,
        )
        return replace(figures, **asdict(found)) if found else figures

    async def _compare(self, sessions: _Sessions, at_us: int) -> StreamComparison:
        key, main, sub = sessions
        found = await asyncio.to_thread(compare_streams, self._read, PictureReader(), key, at_us)
        if (main and not found.main) or (sub and not found.sub):  # such as before a key frame
            valid_us = SECOND_US
        else:
            valid_us = _CACHE_US if found.area or not sub else _UNKNOWN_CACHE_US
        return self._cache.put(sessions, found, lifetime_us=valid_us)

    def _read(self, key: CameraKey, from_us: int, to_us: int) -> StoredPieces:
        return tuple(self._archive.pieces(key, from_us, to_us))


def _session(marks: Sequence[PieceRef]) -> int:
    return marks[-1].entry.session if marks else 0
