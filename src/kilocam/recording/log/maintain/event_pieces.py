"""Chooses the pieces of one camera in one file that stay for its events (P11).

A stretch is an event with the time before and after it. It needs the pieces from the key frame
before its start up to its end. Files are thinned one by one, and a GOP may continue in the next
file. So the last GOP of a file is taken to last a minute, or twice its longest GOP.
"""

from bisect import bisect_right
from collections.abc import Sequence
from enum import Enum

from kilocam.core import Span, merge_spans
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.recording.log.gop_tracker import MAX_GOP_US, MAX_PLAYED_GOP_US
from kilocam.recording.log.index import IndexEntry
from kilocam.recording.log.maintain.retention_policy import EventTimes


class PieceUse(Enum):
    """What an event needs of a piece."""

    NOTHING = "nothing"
    FROM_KEY = "from its key frame on"
    WHOLE = "whole"


def choose_event_pieces(
    pieces: Sequence[IndexEntry], times: EventTimes, rule: RetentionRule
) -> list[PieceUse]:
    """The use of each piece; `pieces` are in the order of the file."""
    stretches = _SpanSet(
        [
            Span(start_us=span.start_us - rule.before_us, end_us=span.end_us + rule.after_us + 1)
            for span in (*times.events, *_not_analysed(pieces, times))
        ]
    )
    uses: list[PieceUse] = []
    for number, gop_end_us in enumerate(_gop_ends(pieces)):
        piece = pieces[number]
        follows_kept = bool(uses) and uses[-1] is not PieceUse.NOTHING
        if not piece.key_us:
            # A key frame may continue in the piece after its first one.
            ends_key = follows_kept and bool(pieces[number - 1].key_us)
            is_needed = ends_key or stretches.overlaps(piece.wall_us, gop_end_us)
            uses.append(PieceUse.WHOLE if is_needed else PieceUse.NOTHING)
        elif stretches.overlaps(piece.wall_us, piece.key_us):
            uses.append(PieceUse.WHOLE)
        elif stretches.overlaps(piece.key_us, gop_end_us):
            uses.append(PieceUse.WHOLE if follows_kept else PieceUse.FROM_KEY)
        else:
            uses.append(PieceUse.NOTHING)
    return uses


def _gop_ends(pieces: Sequence[IndexEntry]) -> list[int]:
    """For each piece the time of the next key frame after it, or the latest possible one."""
    begins: list[int] = []
    begin_us: int | None = None
    for number, piece in enumerate(pieces):
        if piece.key_us or begin_us is None or piece.session != pieces[number - 1].session:
            begin_us = piece.key_us or piece.wall_us
        begins.append(begin_us)
    seen_us = max((e.wall_us - at_us for e, at_us in zip(pieces, begins, strict=True)), default=0)
    longest_us = min(max(MAX_GOP_US, 2 * seen_us), MAX_PLAYED_GOP_US)
    ends: list[int] = []
    next_us: int | None = None
    for number in reversed(range(len(pieces))):
        piece = pieces[number]
        if number + 1 < len(pieces) and piece.session != pieces[number + 1].session:
            next_us = piece.end_us
        ends.append(max(piece.end_us, begins[number] + longest_us if next_us is None else next_us))
        next_us = piece.key_us or next_us
    return ends[::-1]


def _not_analysed(pieces: Sequence[IndexEntry], times: EventTimes) -> list[Span]:
    if times.analysed is None:
        return []
    analysed = _SpanSet(times.analysed)
    return [
        Span(start_us=piece.wall_us, end_us=piece.end_us)
        for piece in pieces
        if not analysed.overlaps(piece.wall_us, piece.end_us + 1)
    ]


class _SpanSet:
    def __init__(self, spans: Sequence[Span]) -> None:
        self._spans = merge_spans(spans)
        self._ends = [span.end_us for span in self._spans]

    def overlaps(self, from_us: int, to_us: int) -> bool:
        at = bisect_right(self._ends, from_us)
        return at < len(self._spans) and self._spans[at].start_us < to_us
