"""Finds the windows in stored footage that analysis has no record of."""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import pairwise

from kilocam.core import CameraKey, GapCause, Span
from kilocam.recording.log import Archive
from kilocam.recording.log.gop_tracker import WINDOW_US, GopTracker

MAX_DISTANCE_US = 3_000_000
"""If two stored windows begin further apart than this, windows between them may be missing."""


def find_holes(starts_us: Sequence[int], from_us: int, to_us: int) -> list[Span]:
    """The parts of [from, to) in which no window is known.

    `starts_us` are the starts of the known windows, up to `MAX_DISTANCE_US` beyond both ends.
    """
    bounds = [from_us - MAX_DISTANCE_US, *starts_us, to_us + MAX_DISTANCE_US]
    return [
        Span(start_us=max(before + 1, from_us), end_us=min(after, to_us))
        for before, after in pairwise(bounds)
        if after - before > MAX_DISTANCE_US and max(before + 1, from_us) < min(after, to_us)
    ]


def find_window_starts(archive: Archive, key: CameraKey, hole: Span) -> Iterator[int]:
    """Find the starts of the windows in a time range, by reading its footage; blocking."""
    tracker = GopTracker()
    for session, piece in archive.pieces(key, hole.start_us, hole.end_us + WINDOW_US):
        if (ref := tracker.feed(session, piece, 0)) and hole.start_us <= ref.start_us < hole.end_us:
            yield ref.start_us


def count_missing_footage(archive: Archive, key: CameraKey, hole: Span) -> Counter[str]:
    """Count the windows of a time range whose footage is unreachable (`away`) or absent."""
    spans, gaps = archive.coverage(key, hole.start_us, hole.end_us)
    away_us = sum(gap.end_us - gap.start_us for gap in gaps if gap.cause is GapCause.AWAY)
    rest_us = hole.end_us - hole.start_us - away_us - sum(s.end_us - s.start_us for s in spans)
    return Counter(away=away_us // WINDOW_US, no_footage=rest_us // WINDOW_US)
