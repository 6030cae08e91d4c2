"""Stores the pieces of several files in the free time of one camera.

It keeps no checkpoint: the log itself shows what an interrupted attempt has stored.
"""

import zlib
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import chain

from kilocam.cameras.importing.errors import VideoRefused
from kilocam.cameras.importing.free_space import ImportSpace
from kilocam.cameras.importing.messages import ImportReport, UploadedFile
from kilocam.cameras.importing.stored_times import SESSION_SPREAD_US, StoredTimes, TimeUse
from kilocam.core import CameraSession, Piece, PieceFlag, Span
from kilocam.recording.log import JITTER_TOLERANCE_US, LateFootageWriter

_MAX_SPANS = 10_000
_CHECK_EVERY_BYTES = 256 << 10
_RECORD_BYTES = 256
"""Header and index entry."""
_STORED = (TimeUse.WRITTEN, TimeUse.SAME)
_OWN = frozenset({TimeUse.FREE, *_STORED})
_NOTES = {
    TimeUse.LIVE: "the camera has recorded a part of this time itself, and that footage stays",
    TimeUse.AWAY: "footage of a part of this time is away, so nothing was stored there",
    TimeUse.ERASED: "a part of this time was erased, and stays erased",
    TimeUse.FUTURE: "a part of the video would lie in the future, and was left out",
}


class ImportBatch:
    """Takes files in the order of their starts; they share log files. Calls block."""

    def __init__(
        self,
        times: StoredTimes,
        writer: LateFootageWriter,
        space: ImportSpace,
        report: ImportReport,
    ) -> None:
        self.report = report
        self._times, self._writer, self._space = times, writer, space
        self._written: Piece | None = None
        self._granted_bytes = 0

    def add(self, file: UploadedFile, pieces: Iterable[tuple[CameraSession, Piece]]) -> None:
        """Store a file; raises `ImportingError` and `OSError`."""
        previous = TimeUse.FREE
        for session, moved in self._place(file, iter(pieces)):
            use, piece = self._times.judge(moved)
            if use is TimeUse.FREE and previous not in _OWN:
                use = use if piece.key_us else previous  # it cannot be decoded
                piece = piece._replace(flags=piece.flags | PieceFlag.DISCONTINUITY)
            if use is TimeUse.FREE:
                self._write(file, session, piece)
            self._count(file, use, piece)
            previous = use

    def add_copy(self, file: UploadedFile, session: CameraSession, piece: Piece) -> None:
        """Store a piece whose original will be deleted; it gives way only to an erasure."""
        if (use := self._times.judge(piece)[0]) not in (*_STORED, TimeUse.ERASED):
            self._write(file, session, piece)
        self._count(file, use if use is TimeUse.ERASED else TimeUse.FREE, piece)

    def close(self) -> None:
        """Make the footage readable and durable."""
        self._writer.close()
        self._times.forget()
        self._written = None

    def _place(
        self, file: UploadedFile, pieces: Iterator[tuple[CameraSession, Piece]]
    ) -> Iterator[tuple[CameraSession, Piece]]:
        if (first := next(pieces, None)) is None:
            return
        start_us = first[0].started_us
        # Two files with the same start must not share a session, as their tracks may differ.
        number = start_us + zlib.crc32(first[0].sdp + first[1].payload) % SESSION_SPREAD_US
        claimed = Span(start_us=start_us, end_us=start_us + max(1, file.duration_us))
        times = self._times.place(claimed, number, last := self._written)
        if last and times.given.start_us < last.wall_us + last.duration_us:
            self.close()
            times = self._times.place(claimed, number, None)
        session = replace(first[0], session=number, started_us=times.given.start_us)
        self.report.file_count += 1
        self.report.is_converted |= file.is_converted
        for _, piece in chain([first], pieces):
            yield session, times.move(piece, number)

    def _write(self, file: UploadedFile, session: CameraSession, piece: Piece) -> None:
        if (size := len(piece.payload) + _RECORD_BYTES) > self._granted_bytes:
            self._granted_bytes = max(size, _CHECK_EVERY_BYTES)
            self._space.check(f"the next part of {file.name}", self._granted_bytes)
            self._space.add_written(self._granted_bytes)
        self._granted_bytes -= size
        self._writer.append([(session, piece)])
        self._written = piece

    def _count(self, file: UploadedFile, use: TimeUse, piece: Piece) -> None:
        report, end_us = self.report, piece.wall_us + piece.duration_us
        if use in _NOTES:
            report.add_note(_NOTES[use])
        if use is TimeUse.FUTURE:
            return
        report.start_us = min(report.start_us or piece.wall_us, piece.wall_us)
        report.end_us = max(report.end_us, end_us)
        if use in (TimeUse.FREE, TimeUse.WRITTEN):
            report.stored_us += piece.duration_us
        elif use is TimeUse.ERASED:
            report.erased_us += piece.duration_us
        else:
            report.existing_us += piece.duration_us
        if use in _OWN or use is TimeUse.OTHER_IMPORT:
            self._extend(file, Span(start_us=piece.wall_us, end_us=end_us))

    def _extend(self, file: UploadedFile, new: Span) -> None:
        spans = self.report.imported
        if spans and spans[-1].start_us <= new.start_us <= spans[-1].end_us + JITTER_TOLERANCE_US:
            spans[-1] = Span(start_us=spans[-1].start_us, end_us=max(spans[-1].end_us, new.end_us))
        elif len(spans) < _MAX_SPANS:
            spans.append(new)
        else:
            raise VideoRefused(
                f"{file.name}: the import has over {_MAX_SPANS} gaps; import the rest in parts"
            )
