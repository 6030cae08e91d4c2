"""Finds the index entries of a camera on the disks of this machine and in all sources."""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.core import CameraKey, Gap, Span, format_time, group_values, merge_spans, now_us
from kilocam.recording.log.errors import FootageAway
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.index import JITTER_TOLERANCE_US, IndexEntry
from kilocam.recording.log.read.coverage import footage_spans
from kilocam.recording.log.read.erased import without_erased, without_moved
from kilocam.recording.log.read.file_cache import FileCache
from kilocam.recording.log.read.file_listing import FileIdentity
from kilocam.recording.log.read.merge import PieceRef
from kilocam.recording.log.read.sources import CameraEntries, RecordSource, SourceEntries
from kilocam.recording.types.erasures import ErasureList

_BESIDE_HOLE_US = 8_000_000
"""The fallback is also read this far beside a hole, so that the change can be at a key frame."""
_NEWEST_US = 5_000_000
"""Footage that ends this recently is still being recorded, and the fallback has nothing newer."""
_COPIES_US = 60_000_000
"""Copies are searched for this much footage at once, as the next pieces are probably gone too."""


class EntryFinder:
    """Asks disks, sources and the fallback, in this order; can be used from several threads."""

    def __init__(
        self,
        files: FileCache,
        sources: Sequence[RecordSource],
        fallback: RecordSource | None,
        erasures: ErasureList,
    ) -> None:
        self.sources = [*sources, *([] if fallback is None else [fallback])]
        self._files = files
        self._erasures = erasures
        self._first = sources
        self._fallback = fallback

    def find(
        self, key: CameraKey, from_us: int, to_us: int, *, outline: bool = False
    ) -> SourceEntries:
        """The files with entries in [from_us, to_us); they may list further entries."""
        if self._fallback is None:
            return self.ask(self._first, key, from_us, to_us, outline=outline)
        # With this margin, the same pieces of the fallback count in every range.
        margin_us = _BESIDE_HOLE_US + JITTER_TOLERANCE_US
        low, high = from_us - margin_us, to_us + margin_us
        found = self.ask(self._first, key, low, high, outline=outline)
        holes = _widened_holes(merge_spans(footage_spans(found.files, low, high)), low, high)
        if not holes:
            return found
        start_us, end_us = max(from_us, holes[0].start_us), min(to_us, holes[-1].end_us)
        more = self._fallback.entries(key, start_us, end_us, outline=outline)
        files = [*found.files, *(_within(file, holes) for file in self._shown(more.files, outline))]
        away, unreported = [*found.away, *more.away], [*found.unreported, *more.unreported]
        return replace(found, files=files, away=away, unreported=unreported)

    def ask(
        self,
        sources: Sequence[RecordSource],
        key: CameraKey,
        from_us: int,
        to_us: int,
        *,
        outline: bool = False,
    ) -> SourceEntries:
        """The answers of the disks and of `sources` together."""
        files = list(self._files.camera_entries(key, from_us, to_us, outline=outline))
        away: list[Gap] = []
        unreported: list[Gap] = []
        for source in sources:
            found = source.entries(key, from_us, to_us, outline=outline)
            files += found.files
            away += found.away
            unreported += found.unreported
        return SourceEntries(files=self._shown(files, outline), away=away, unreported=unreported)

    def _shown(self, files: Sequence[CameraEntries], is_outline: bool) -> Sequence[CameraEntries]:
        """Without erased or moved pieces. An entry of an outline is never read."""
        times = self._erasures.current()
        if any(times.moves(file.key) for file in files):
            files = [without_moved(times, file, is_outline=is_outline) for file in files]
        return files if is_outline else [without_erased(times, file) for file in files]


class CopyFinder:
    """Finds other copies of pieces that could not be read; for one read in one thread."""

    def __init__(self, finder: EntryFinder) -> None:
        self._finder = finder
        self._searched = Span(start_us=0, end_us=0)
        self._copies: dict[tuple[int, int], list[tuple[CameraEntries, IndexEntry]]] = {}
        self._away: list[Gap] = []
        self._failed: set[FileIdentity] = set()

    def of(self, mark: PieceRef) -> list[tuple[CameraEntries, IndexEntry]]:
        """The other places of a piece, the nearest first; its file may have been replaced."""
        is_searched = self._searched.start_us <= mark.entry.wall_us < self._searched.end_us
        if not is_searched or mark.holding.identity not in self._failed:
            self._failed.add(mark.holding.identity)
            self._search(mark.holding.key, mark.entry.wall_us)
        return [
            (file, entry)
            for file, entry in self._copies.get((mark.epoch, mark.sequence), ())
            if (file.identity, entry.offset) != (mark.holding.identity, mark.entry.offset)
        ]

    def check_not_away(self, mark: PieceRef) -> None:
        """Call after `of` if no copy could be read.

        Raises:
            FootageAway: the piece was not deleted, and can be read again later.
        """
        at_us = mark.entry.wall_us
        for gap in self._away if mark.holding.source else ():
            if gap.start_us <= at_us < gap.end_us:
                raise FootageAway(
                    f"camera {mark.holding.key}: footage from {format_time(at_us)} on cannot be "
                    f"read now ({gap.detail or gap.cause}); try again later"
                )

    def _search(self, key: CameraKey, from_us: int) -> None:
        self._searched = Span(start_us=from_us, end_us=from_us + _COPIES_US)
        found = self._finder.ask(self._finder.sources, key, from_us, self._searched.end_us)
        self._away = [*found.away, *found.unreported]
        self._copies = group_values(
            ((file.epoch, entry.sequence), (file, entry))
            for file in found.files
            for entry in file.entries
            if entry.kind == RecordKind.PIECE
        )


def _widened_holes(footage: list[Span], low: int, high: int) -> list[Span]:
    ends = [low, *(span.end_us for span in footage)]
    is_recorded_now = bool(footage) and abs(now_us() - footage[-1].end_us) < _NEWEST_US
    starts = [*(span.start_us for span in footage), low if is_recorded_now else high]
    return merge_spans(
        Span(start_us=end - _BESIDE_HOLE_US, end_us=start + _BESIDE_HOLE_US)
        for end, start in zip(ends, starts, strict=True)
        if start - end > JITTER_TOLERANCE_US
    )


def _within(file: CameraEntries, holes: list[Span]) -> CameraEntries:
    first_us = min((entry.wall_us for entry in file.entries), default=0)
    last_us = max((entry.end_us for entry in file.entries), default=0)
    near = [hole for hole in holes if hole.start_us <= last_us and hole.end_us >= first_us]
    entries = [
        entry
        for entry in file.entries
        if any(entry.overlaps(hole.start_us, hole.end_us) for hole in near)
    ]
    return file if len(entries) == len(file.entries) else replace(file, entries=entries)
