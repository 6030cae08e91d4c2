"""Reads footage, coverage and sessions from the files of the log (P6).

`Archive` is synchronous. It can be used from several threads and processes, without a recorder.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from kilocam.core import HOUR_US, CameraKey, CameraSession, Gap, Piece, PieceFlag, Span
from kilocam.recording.log.encryption import NO_KEYS, RecordCipher
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.gop_tracker import MAX_GOP_US
from kilocam.recording.log.index import JITTER_TOLERANCE_US, IndexEntry
from kilocam.recording.log.read.coverage import (
    build_coverage,
    decodable_spans,
    mark_stills,
    with_away,
    with_erased,
)
from kilocam.recording.log.read.entry_finder import CopyFinder, EntryFinder
from kilocam.recording.log.read.erased import is_erased
from kilocam.recording.log.read.file_cache import FileCache
from kilocam.recording.log.read.file_listing import LogFile
from kilocam.recording.log.read.merge import (
    SEAM_US,
    PieceRef,
    may_overlap,
    merge_epochs,
    pieces_by_epoch,
)
from kilocam.recording.log.read.piece_parts import PiecePart, piece_part, record_part
from kilocam.recording.log.read.record_reader import RecordReader
from kilocam.recording.log.read.sources import RecordSource
from kilocam.recording.log.unsealed_files import UnsealedFileLookup
from kilocam.recording.types.erasures import NO_ERASURES, ErasureList
from kilocam.recording.types.sub_streams import is_sub_stream

__all__ = ["Archive", "PieceRef"]

LISTED_US = HOUR_US
"""The pieces of a longer range are listed in parts of this length."""
_DISORDER_US = 10_000_000
"""With B-frames, a piece may begin before the pieces that precede it."""


class Archive:
    """Reads the footage of some storage paths by camera and time."""

    def __init__(
        self,
        paths: Sequence[Path],
        live: UnsealedFileLookup | None = None,
        sources: Sequence[RecordSource] = (),
        *,
        fallback: RecordSource | None = None,
        cipher: RecordCipher = NO_KEYS,
        erasures: ErasureList = NO_ERASURES,
    ) -> None:
        """Prepare an archive; a record that exists several times is read from the first place.

        Args:
            paths: the storage paths of this machine.
            live: lists the records of active files without a scan.
            sources: are asked for each request.
            fallback: is asked only for times of which the others have no footage.
            cipher: decrypts records.
            erasures: times that are not read, wherever they may still be stored.
        """
        self._files = FileCache(paths, live)
        self._finder = EntryFinder(self._files, sources, fallback, erasures)
        self.erasures = erasures
        self._cipher = cipher

    @property
    def has_sources(self) -> bool:
        """Whether footage may be outside this machine, and so may be away."""
        return bool(self._finder.sources)

    def keys(self) -> list[CameraKey]:
        """Cameras with stored footage; their sub streams are not listed."""
        found: set[CameraKey] = set()
        for log_file in self._newest():
            if record := self._files.first_record(log_file):
                found.update(record.last)
            found.update(self._files.cameras_in(log_file))
        for source in self._finder.sources:
            found.update(source.keys())
        return sorted(key for key in found if not is_sub_stream(key))

    def spans(self, key: CameraKey, from_us: int, to_us: int) -> list[Span]:
        """Time ranges with footage; adjacent ones are joined (record.md, "Coverage")."""
        return self.coverage(key, from_us, to_us)[0]

    def gaps(self, key: CameraKey, from_us: int, to_us: int) -> list[Gap]:
        """Gaps between the first and the last stored moment, with their causes."""
        return self.coverage(key, from_us, to_us)[1]

    def coverage(self, key: CameraKey, from_us: int, to_us: int) -> tuple[list[Span], list[Gap]]:
        """Spans and gaps together; they fill the time without overlap."""
        low, high = from_us - 2 * JITTER_TOLERANCE_US, to_us + 2 * JITTER_TOLERANCE_US
        found = self._finder.find(key, low, high, outline=True)
        with RecordReader(self._files, self._cipher) as reader:
            stored = [
                (camera_file.epoch, reader.gap(camera_file, entry))
                for camera_file in found.files
                for entry in camera_file.entries
                if entry.kind == RecordKind.GAP and entry.overlaps(low, high)
            ]
        footage = decodable_spans(found.files, stored, low, high)
        gaps = with_away([gap for _, gap in stored], footage, found)
        if erased := self.erasures.current().within(key, low, high):
            footage, gaps = with_erased(footage, gaps, erased)
        lower, upper = self._bounds(key, low, high, [*footage, *gaps])
        if lower >= upper:
            return [], []
        spans, gaps_between = build_coverage(footage, gaps, lower, upper)
        spans = mark_stills(_clipped(spans, from_us, to_us), found.files)
        return spans, _clipped(gaps_between, from_us, to_us)

    def sessions(self, key: CameraKey, from_us: int, to_us: int) -> list[CameraSession]:
        """Sessions with footage in [from_us, to_us), ordered by start time."""
        found: dict[tuple[int, int], CameraSession] = {}
        for camera_file in self._finder.find(key, from_us, to_us).files:
            wanted = {
                entry.session
                for entry in camera_file.entries
                if entry.kind == RecordKind.PIECE and entry.overlaps(from_us, to_us)
            }
            with RecordReader(self._files, self._cipher) as reader:
                for number in wanted:
                    if read := reader.session_record(camera_file, number):
                        found[read[0].epoch, read[0].session] = read[0]
        return sorted(found.values(), key=lambda session: (session.started_us, session.session))

    def pieces(
        self, key: CameraKey, from_us: int, to_us: int, *, exact: bool = False
    ) -> Iterator[tuple[CameraSession, Piece]]:
        """Pieces of [from_us, to_us) by wall time, each with its session.

        They begin at the last key frame before `from_us` without a hole in between, or with `exact`
        at the piece that contains `from_us`. Where recorders overlap, the higher epoch counts.
        Pieces with a changed payload have the flag DAMAGED. Records that are deleted during the
        read are skipped.
        """
        yield from self.read(self._piece_refs_from(key, from_us, to_us, exact=exact))

    def marks(self, key: CameraKey, from_us: int, to_us: int) -> list[PieceRef]:
        """Positions of the pieces in [from_us, to_us), in the order of `pieces`."""
        return self._piece_refs(key, from_us, to_us)

    def read(self, marks: Iterable[PieceRef]) -> Iterator[tuple[CameraSession, Piece]]:
        """Read the pieces at these positions, in order; deleted ones are skipped.

        Raises:
            FootageAway: the machine of a piece no longer answers, and there is no other copy.
        """
        copies = CopyFinder(self._finder)
        with RecordReader(self._files, self._cipher) as reader:
            for mark in filter(self._is_shown, reader.prefetched(marks)):
                read = reader.piece(mark.holding, mark.entry)
                if read is None or int(read[1].flags) & _DAMAGED & ~mark.entry.flags:
                    read = next(filter(None, (reader.piece(*c) for c in copies.of(mark))), read)
                if read is None:
                    copies.check_not_away(mark)
                else:
                    yield read[0], piece_part(*read, mark.part)

    def records(
        self, key: CameraKey, from_us: int, to_us: int, *, exact: bool = False
    ) -> Iterator[bytes]:
        """Like `pieces`, but as records of the log in plain; the session record comes first."""
        marks = self._piece_refs_from(key, from_us, to_us, exact=exact)
        sent_session: tuple[int, int] | None = None
        copies = CopyFinder(self._finder)
        with RecordReader(self._files, self._cipher) as reader:
            for mark in filter(self._is_shown, reader.prefetched(marks)):
                read = reader.raw(mark.holding, mark.entry) or next(
                    filter(None, (reader.raw(*copy) for copy in copies.of(mark))), None
                )
                if read is None:
                    copies.check_not_away(mark)
                    continue
                if (mark.epoch, mark.entry.session) != sent_session:
                    sent_session = mark.epoch, mark.entry.session
                    yield read[0]
                yield record_part(*read, mark.part)

    def _is_shown(self, mark: PieceRef) -> bool:
        """A long read may have begun before an erasure."""
        return not is_erased(self.erasures.current(), mark.holding.key, mark.entry)

    def _piece_refs_from(
        self, key: CameraKey, from_us: int, to_us: int, *, exact: bool
    ) -> Iterator[PieceRef]:
        """Positions for `pieces`, an hour at a time: those of a day would take 80 MB."""
        seam_us, step_us = from_us + LISTED_US, LISTED_US
        refs = self._first_refs(key, from_us, min(to_us, seam_us + _DISORDER_US), exact=exact)
        while seam_us < to_us:
            while refs and refs[-1].entry.wall_us >= seam_us:
                refs.pop()
            yield from refs
            given = {(each.epoch, each.sequence, each.part) for each in refs}
            step_us = LISTED_US if refs else 2 * step_us
            start_us, seam_us = seam_us, seam_us + step_us
            refs = [
                each
                for each in self._piece_refs(key, start_us, min(to_us, seam_us + _DISORDER_US))
                if each.entry.wall_us >= start_us
                and (each.epoch, each.sequence, each.part) not in given
            ]
        yield from refs

    def _first_refs(
        self, key: CameraKey, from_us: int, to_us: int, *, exact: bool
    ) -> list[PieceRef]:
        """Most requests begin at a key frame and need no search."""
        parts = self._piece_refs(key, from_us, to_us)
        first = _first_ending_after(parts, from_us)
        if exact or (first < len(parts) and 0 < parts[first].entry.key_us <= from_us):
            return parts[first:]
        parts = self._piece_refs(key, from_us - MAX_GOP_US, to_us)
        return parts[_last_key_piece(parts, from_us) :]

    def _piece_refs(self, key: CameraKey, from_us: int, to_us: int) -> list[PieceRef]:
        epochs = pieces_by_epoch(self._finder.find(key, from_us, to_us).files, from_us, to_us)
        if not may_overlap(epochs):
            return merge_epochs(epochs)
        # Playlists and their segments ask for different ranges, and must get the same pieces.
        low, high = from_us - SEAM_US, to_us + SEAM_US
        merged = merge_epochs(pieces_by_epoch(self._finder.find(key, low, high).files, low, high))
        return [
            mark
            for mark in merged
            if mark.entry.overlaps(from_us, to_us)
            # This part begins later than its entry.
            and not (mark.part is PiecePart.FROM_KEY and mark.entry.key_us >= to_us)
        ]

    def _newest(self) -> list[LogFile]:
        """The newest sealed file of each recorder and retention, and all active files."""
        files = self._files.files()
        newest = {(f.name.recorder, f.name.keep_s): f for f in files if f.name.sealed}
        return [*newest.values(), *(f for f in files if not f.name.sealed)]

    def _bounds(
        self, key: CameraKey, low: int, high: int, parts: Sequence[Span | Gap]
    ) -> tuple[int, int]:
        """The part of [low, high) between the first and the last stored moment of the camera."""
        lower = min((part.start_us for part in parts), default=high)
        if lower > low and self._known_before(key, low):
            lower = low
        upper = max((part.end_us for part in parts), default=low)
        if upper < high and self._known_after(key, high):
            upper = high
        for source in self._finder.sources:
            if (lower > low or upper < high) and (extent := source.extent(key)):
                lower = low if extent.start_us < low else lower
                upper = high if extent.end_us >= high else upper
        return max(low, lower), min(high, upper)

    def _known_before(self, key: CameraKey, moment: int) -> bool:
        """Whether footage or gaps of the camera were stored before `moment`.

        The first record of a file has the last moment of each camera before it. So for each
        recorder and retention, the last file created before `moment` and the first one after it are
        enough.
        """
        before: dict[tuple[str, int], LogFile] = {}
        after: dict[tuple[str, int], LogFile] = {}
        for log_file in self._files.files():
            group = log_file.name.recorder, log_file.name.keep_s
            if log_file.name.created_us <= moment:
                before[group] = log_file
            else:
                after.setdefault(group, log_file)
        near = [*before.values(), *after.values()]
        for log_file in near:
            record = self._files.first_record(log_file)
            if record is not None and record.last.get(key, moment) < moment:
                return True
            if log_file.name.sealed and self._spans_of(log_file, key)[0] < moment:
                return True
        return any(entry.wall_us < moment for entry in self._active(near, key, 0, moment))

    def _known_after(self, key: CameraKey, moment: int) -> bool:
        """Whether footage or gaps of the camera are stored at or after `moment`."""
        newest = self._newest()
        for log_file in newest:
            record = self._files.first_record(log_file)
            if record is not None and record.last.get(key, 0) >= moment:
                return True
            if log_file.name.sealed and self._spans_of(log_file, key)[1] >= moment:
                return True
        return any(
            each.end_us >= moment for each in self._active(newest, key, moment - 1, _FOREVER)
        )

    def _active(
        self, files: Sequence[LogFile], key: CameraKey, from_us: int, to_us: int
    ) -> Iterator[IndexEntry]:
        """Pieces and gaps in the active ones of some files; the recorder saves scanning them."""
        if active := [each for each in files if not each.name.sealed]:
            for found in self._files.active_entries(active, key, from_us, to_us):
                yield from (each for each in found.entries if each.kind != RecordKind.SESSION)

    def _spans_of(self, log_file: LogFile, key: CameraKey) -> tuple[int, int]:
        """First and last moment of a camera in a file; an empty range if it has no records."""
        _, entries = self._files.contents(log_file, key)
        timed = [entry for entry in entries if entry.kind != RecordKind.SESSION]
        return (
            min((entry.wall_us for entry in timed), default=_FOREVER),
            max((entry.end_us for entry in timed), default=0),
        )


_FOREVER = 1 << 62
_DAMAGED = int(PieceFlag.DAMAGED)


def _first_ending_after(parts: list[PieceRef], from_us: int) -> int:
    return next((i for i, p in enumerate(parts) if p.entry.end_us > from_us), len(parts))


def _last_key_piece(parts: list[PieceRef], from_us: int) -> int:
    """Index of the last key frame before `from_us` that has no hole after it."""
    first = _first_ending_after(parts, from_us)
    if first == len(parts):
        return first
    for at in range(first, -1, -1):
        entry = parts[at].entry
        if at < first and parts[at + 1].moment > entry.end_us + JITTER_TOLERANCE_US:
            break
        if entry.key_us and entry.key_us <= from_us:
            return at
    return first


def _clipped[Part: (Span, Gap)](parts: list[Part], from_us: int, to_us: int) -> list[Part]:
    clipped = (
        replace(part, start_us=max(part.start_us, from_us), end_us=min(part.end_us, to_us))
        for part in parts
    )
    return [part for part in clipped if part.start_us < part.end_us]
