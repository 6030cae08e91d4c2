"""Decides what becomes of each piece of a file, by what the camera has at that time."""

from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum, auto
from operator import attrgetter

from kilocam.core import MINUTE_US, CameraKey, GapCause, Piece, Span, merge_spans, now_us
from kilocam.recording.log import JITTER_TOLERANCE_US, Archive, IndexEntry, parse_name
from kilocam.recording.types.late_footage import IMPORT_EPOCH

SESSION_SPREAD_US = 100_000
"""The number of a file's session is its start plus less than this."""
_READ_AHEAD_US = 10 * MINUTE_US
_CLEARANCE_US = 150_000
"""Nearer to live footage, readers could take two key frames for the same one, and drop pictures."""
_MAX_OVERLAP_US = 3_000_000
"""Neighbours that overlap by more show the same time twice."""
_MAX_DELAY_US = 1_500_000
"""Of a moved file's end, so that delays do not add up over a day."""
_END = attrgetter("end_us")


class TimeUse(Enum):
    """What the camera has at the time of a piece."""

    FREE = auto()
    WRITTEN = auto()
    """This piece, from an interrupted attempt at this import."""
    SAME = auto()
    """This piece, from an earlier import."""
    OTHER_IMPORT = auto()
    LIVE = auto()
    AWAY = auto()
    ERASED = auto()
    FUTURE = auto()


@dataclass(frozen=True, slots=True)
class FileTimes:
    """Moves a file from the time that it claims to the time that its neighbours leave."""

    claimed: Span
    given: Span

    def move(self, piece: Piece, session: int) -> Piece:
        """The piece with its times in the log; the packets stay as they are."""
        start_us, end_us = self._at(piece.wall_us), self._at(piece.wall_us + piece.duration_us)
        key_us = piece.key_us and self._at(piece.key_us)
        return piece._replace(
            session=session, wall_us=start_us, duration_us=end_us - start_us, key_us=key_us
        )

    def _at(self, wall_us: int) -> int:
        if wall_us > self.claimed.end_us:  # the length in a header may be an estimate
            return wall_us + self.given.end_us - self.claimed.end_us
        passed_us = wall_us - self.claimed.start_us
        return self.given.start_us + passed_us * _length(self.given) // _length(self.claimed)


class StoredTimes:
    """The footage of a camera, read ten minutes at a time.

    Log files that were created since `begun_us` belong to this import.
    """

    def __init__(self, archive: Archive, key: CameraKey, begun_us: int) -> None:
        self._archive, self._key, self._begun_us = archive, key, begun_us
        self._known: Span | None = None
        self._closed: dict[TimeUse, list[Span]] = {}
        self._imported: list[Span] = []
        self._pieces: dict[tuple[int, int, int], TimeUse] = {}

    def forget(self) -> None:
        """Read again, as files were sealed."""
        self._known = None

    def place(self, claimed: Span, session: int, written: Piece | None) -> FileTimes:
        """Fit a file between imported neighbours that overlap it a little.

        Names have whole seconds, so a file often begins before the previous one has ended. It then
        begins later. If its end cannot move too, its times are compressed. `written` is the last
        piece that this import has written, which readers may not see yet.
        """
        start_us = self._start(claimed.start_us, session, written)
        end_us = min(start_us + _length(claimed), claimed.end_us + _MAX_DELAY_US)
        later = (each.wall_us for each in self._near(end_us) if each.session > session)
        next_us = min(end_us, min(later, default=end_us))
        if end_us - next_us <= min(_MAX_OVERLAP_US, _length(claimed) // 4):
            end_us = next_us
        end_us = max(end_us, start_us + (3 * _length(claimed) + 3) // 4)
        return FileTimes(claimed, Span(start_us=start_us, end_us=end_us))

    def _start(self, claimed_us: int, session: int, written: Piece | None) -> int:
        near = self._near(claimed_us)
        for entry in (each for each in near if each.session == session):
            for each in self._archive.sessions(self._key, entry.wall_us, entry.end_us):
                if (each.epoch, each.session) == (IMPORT_EPOCH, session):
                    return each.started_us
        before: list[IndexEntry | Piece] = [*near, written] if written else [*near]
        ends = [(e.wall_us + e.duration_us, e.session) for e in before if e.session < session]
        end_us, its_start_us = max(ends, default=(0, 0))
        is_small = 0 < end_us - claimed_us <= min(_MAX_OVERLAP_US, claimed_us - its_start_us)
        return end_us if is_small else claimed_us

    def _near(self, at_us: int) -> list[IndexEntry]:
        reach_us = 2 * _MAX_OVERLAP_US
        marks = self._archive.marks(self._key, at_us - reach_us, at_us + reach_us)
        return [each.entry for each in marks if each.epoch == IMPORT_EPOCH]

    def judge[Timed: (Piece, IndexEntry)](self, piece: Timed) -> tuple[TimeUse, Timed]:
        """What is at the time of a piece, and the piece; it ends where another import begins."""
        span = Span(start_us=piece.wall_us, end_us=piece.wall_us + max(1, piece.duration_us))
        known = self._known
        if known is None or span.start_us < known.start_us or span.end_us > known.end_us:
            self._read(Span(start_us=span.start_us, end_us=span.end_us + _READ_AHEAD_US))
        for use, spans in self._closed.items():
            if _first_overlap(spans, span):
                return use, piece
        if same := self._pieces.get((piece.session, piece.wall_us, piece.duration_us)):
            return same, piece
        if (other := _first_overlap(self._imported, span)) is None:
            return TimeUse.FREE, piece
        if other.start_us <= span.start_us:
            return TimeUse.OTHER_IMPORT, piece
        return TimeUse.FREE, piece._replace(duration_us=other.start_us - span.start_us)

    def _read(self, wanted: Span) -> None:
        read_us, wider = now_us(), _widen(wanted, 2 * JITTER_TOLERANCE_US)
        live, imported, self._pieces = list[Span](), list[Span](), {}
        for mark in self._archive.marks(self._key, wider.start_us, wider.end_us):
            entry, is_import = mark.entry, mark.epoch == IMPORT_EPOCH
            span = Span(start_us=entry.wall_us, end_us=entry.end_us)
            (imported if is_import else live).append(span)
            if is_import:
                name = parse_name(mark.holding.path.name)
                is_new = name is not None and name.created_us >= self._begun_us
                identity = entry.session, entry.wall_us, entry.duration_us
                self._pieces[identity] = TimeUse.WRITTEN if is_new else TimeUse.SAME
        gaps = self._archive.gaps(self._key, wider.start_us, wider.end_us)
        erased, away = (
            [Span(start_us=e.start_us, end_us=e.end_us) for e in gaps if e.cause is cause]
            for cause in (GapCause.ERASED, GapCause.AWAY)
        )
        self._known, self._imported = wanted, merge_spans(imported)
        self._closed = {
            TimeUse.ERASED: erased,
            TimeUse.LIVE: _with_clearance(live),
            TimeUse.AWAY: _with_clearance(away),
            TimeUse.FUTURE: [Span(start_us=read_us, end_us=max(read_us, wider.end_us))],
        }


def find_stored(archive: Archive, key: CameraKey, claimed: Span) -> list[Span]:
    """The footage of the file that claims a time; it may be longer than its header says."""
    found, at_us, end_us = list[Span](), claimed.start_us, claimed.end_us
    while at_us < end_us + 2 * _MAX_OVERLAP_US:
        next_us = at_us + min(_READ_AHEAD_US, max(_length(claimed), 2 * _MAX_OVERLAP_US))
        found += merge_spans(
            Span(start_us=each.entry.wall_us, end_us=each.entry.end_us)
            for each in archive.marks(key, at_us, next_us)
            if each.epoch == IMPORT_EPOCH
            and 0 <= each.entry.session - claimed.start_us < SESSION_SPREAD_US
        )
        at_us, end_us = next_us, max(end_us, found[-1].end_us if found else 0)
    return merge_spans(found)


def _with_clearance(footage: Sequence[Span]) -> list[Span]:
    """Short pauses belong to the footage around them (C3)."""
    reach_us = JITTER_TOLERANCE_US // 2
    joined = merge_spans(_widen(each, reach_us) for each in footage)
    return [_widen(each, _CLEARANCE_US - reach_us) for each in joined]


def _first_overlap(spans: Sequence[Span], span: Span) -> Span | None:
    at = bisect_right(spans, span.start_us, key=_END)
    return spans[at] if at < len(spans) and spans[at].start_us < span.end_us else None


def _widen(span: Span, by_us: int) -> Span:
    return Span(start_us=span.start_us - by_us, end_us=span.end_us + by_us)


def _length(span: Span) -> int:
    return span.end_us - span.start_us
