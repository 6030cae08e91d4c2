"""Marks the parts of a coverage of which retention has left only key frames (P11)."""

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence

from kilocam.core import PieceFlag, Span, merge_spans
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.index import JITTER_TOLERANCE_US, IndexEntry
from kilocam.recording.log.read.sources import CameraEntries

_STILL = int(PieceFlag.STILL)


def mark_stills(spans: list[Span], files: Sequence[CameraEntries]) -> list[Span]:
    """Split spans where stills begin and end. Complete footage in another file takes precedence."""
    stills = _joined(entry for file in files for entry in file.entries if entry.flags & _STILL)
    if not stills:
        return spans
    complete = _joined(
        entry
        for file in files
        for entry in file.entries
        if entry.kind == RecordKind.PIECE and not entry.flags & _STILL
    )
    only = [part for part, is_complete in split_spans(stills, complete) if not is_complete]
    return [
        Span(start_us=part.start_us, end_us=part.end_us, key_frames_only=is_inside)
        for part, is_inside in split_spans(spans, only)
    ]


def _joined(entries: Iterable[IndexEntry]) -> list[Span]:
    """The time that pieces cover, with the holes between them that are jitter (C3)."""
    extended = (Span(start_us=e.wall_us, end_us=e.end_us + JITTER_TOLERANCE_US) for e in entries)
    return [
        Span(start_us=span.start_us, end_us=span.end_us - JITTER_TOLERANCE_US)
        for span in merge_spans(extended)
    ]


def split_spans(spans: list[Span], others: Sequence[Span]) -> Iterator[tuple[Span, bool]]:
    """The parts of `spans`, each with whether it lies in one of `others`; both are in order."""
    for span in spans:
        start_us = span.start_us
        at = bisect_right(others, start_us, key=lambda other: other.end_us)
        while start_us < span.end_us:
            other = others[at] if at < len(others) else None
            is_inside = other is not None and other.start_us <= start_us
            edge_us = (
                span.end_us if other is None else other.end_us if is_inside else other.start_us
            )
            end_us = min(span.end_us, edge_us)
            yield Span(start_us=start_us, end_us=end_us), is_inside
            start_us, at = end_us, at + is_inside
