"""Computes the coverage of a camera: footage and gaps that fill the time without overlap.

docs/design/record.md, "Coverage", has the rules C1 to C7.
"""

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from operator import attrgetter

from kilocam.core import Gap, GapCause, PieceFlag, Span, group_values, merge_spans
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.index import JITTER_TOLERANCE_US, IndexEntry
from kilocam.recording.log.read.sources import CameraEntries, SourceEntries
from kilocam.recording.types.erasures import erased_gap

_MIN_GAP_REST_US = 100_000
"""The rest of a stored gap beside footage counts from this length."""
_MIN_AWAY_US = 500_000
_STILL = int(PieceFlag.STILL)


def footage_spans(files: Iterable[CameraEntries], from_us: int, to_us: int) -> list[Span]:
    """The time of the pieces that overlap [from_us, to_us); spans of different epochs may overlap.

    Jitter is closed within each epoch, so that another recorder's gap does not show through (C2).
    """
    epochs = group_values(
        (file.epoch, entry)
        for file in files
        for entry in file.entries
        if entry.overlaps(from_us, to_us)
    )
    return [
        Span(start_us=entry.wall_us, end_us=entry.end_us)
        for entries in epochs.values()
        for entry in joined_pieces(entries)
    ]


def decodable_spans(
    files: Sequence[CameraEntries], gaps: Iterable[tuple[int, Gap]], from_us: int, to_us: int
) -> list[Span]:
    """Like `footage_spans`, without pictures that lack a key frame (C7); gaps have their epoch."""
    keyless = group_values((epoch, gap) for epoch, gap in gaps if gap.lacks_key_frames)
    spans = footage_spans((file for file in files if file.epoch not in keyless), from_us, to_us)
    for epoch, its_gaps in keyless.items():
        stored = footage_spans((file for file in files if file.epoch == epoch), from_us, to_us)
        spans += (part for part, is_gap in split_spans(stored, _times(its_gaps)) if not is_gap)
    return spans


def joined_pieces(entries: Iterable[IndexEntry]) -> list[IndexEntry]:
    """One entry for pieces of an epoch that follow each other without a hole or a gap (C3).

    It has the flags of the first piece. Stills are not joined with other pieces.
    """
    joined: list[IndexEntry] = []
    first: IndexEntry | None = None
    end_us = gap_end_us = 0
    for entry in sorted(entries, key=attrgetter("wall_us")):
        if entry.kind == RecordKind.GAP:
            gap_end_us = max(gap_end_us, entry.end_us)
        elif entry.kind == RecordKind.PIECE:
            tolerance_us = 0 if gap_end_us > end_us else JITTER_TOLERANCE_US
            if (
                first is None
                or entry.wall_us - end_us > tolerance_us
                or (entry.flags ^ first.flags) & _STILL
            ):
                if first is not None:
                    joined.append(first._replace(duration_us=end_us - first.wall_us))
                first = entry
            end_us = max(end_us, entry.end_us)
    if first is not None:
        joined.append(first._replace(duration_us=end_us - first.wall_us))
    return joined


def with_away(stored: list[Gap], footage: Sequence[Span], found: SourceEntries) -> list[Gap]:
    """Add the times that are away to the stored gaps (C5)."""
    if not found.away and not found.unreported:
        return stored
    gaps = [*found.away, *_remaining(stored, _times(found.away))]
    gaps += _remaining(found.unreported, _times(gaps))
    # A copy in the object store may have jitter where the map of a machine has none.
    return [
        gap
        for gap in _remaining(gaps, merge_spans(footage))
        if gap.cause is not GapCause.AWAY or gap.end_us - gap.start_us >= _MIN_AWAY_US
    ]


def with_erased(
    footage: list[Span], gaps: list[Gap], erased: Sequence[Span]
) -> tuple[list[Span], list[Gap]]:
    """Put the erased times in the place of footage and of other gaps (C6)."""
    kept = [part for part, is_erased in split_spans(merge_spans(footage), erased) if not is_erased]
    own = (erased_gap(span.start_us, span.end_us) for span in erased)
    return kept, [*_remaining(gaps, list(erased)), *own]


def _times(gaps: Iterable[Gap]) -> list[Span]:
    return merge_spans(Span(start_us=gap.start_us, end_us=gap.end_us) for gap in gaps)


def build_coverage(
    footage: Iterable[Span], gaps: Iterable[Gap], lower_us: int, upper_us: int
) -> tuple[list[Span], list[Gap]]:
    """Compute spans and gaps that fill [lower_us, upper_us) without overlap."""
    merged = merge_spans(footage)
    parts: list[Span | Gap] = [*merged, *_remaining(gaps, merged)]
    parts.sort(key=lambda part: (part.start_us, part.end_us))
    spans: list[Span] = []
    holes: list[Gap] = []
    end = lower_us
    for part in _filled(parts, lower_us, upper_us):
        start, end_us = max(part.start_us, end), min(part.end_us, upper_us)
        if end_us <= start:
            continue
        end = end_us
        if isinstance(part, Gap):
            _add_gap(holes, replace(part, start_us=start, end_us=end_us))
        elif spans and spans[-1].end_us == start:
            spans[-1] = Span(start_us=spans[-1].start_us, end_us=end_us)
        else:
            spans.append(Span(start_us=start, end_us=end_us))
    return spans, holes


def _remaining(gaps: Iterable[Gap], footage: list[Span]) -> list[Gap]:
    """Stored gaps without the parts that have footage (C2)."""
    remaining: list[Gap] = []
    first = 0
    for gap in _without_overlap(gaps):
        while first < len(footage) and footage[first].end_us <= gap.start_us:
            first += 1
        start = gap.start_us
        for number in range(first, len(footage)):
            span = footage[number]
            if span.start_us >= gap.end_us:
                break
            if span.start_us - start >= _MIN_GAP_REST_US:
                remaining.append(replace(gap, start_us=start, end_us=span.start_us))
            start = max(start, span.end_us)
        if start == gap.start_us or gap.end_us - start >= _MIN_GAP_REST_US:
            remaining.append(replace(gap, start_us=start))
    return [gap for gap in remaining if gap.end_us > gap.start_us]


def _without_overlap(gaps: Iterable[Gap]) -> Iterator[Gap]:
    """Stored gaps without overlap: the one that began first counts.

    So footage is compared once, however many recorders stored the same outage.
    `AT_SITE` counts before all others, because a site may fill a gap that it has reported.
    """
    gaps = list(gaps)
    at_site = [gap for gap in gaps if gap.cause is GapCause.AT_SITE]
    if 0 < len(at_site) < len(gaps):
        others = (gap for gap in gaps if gap.cause is not GapCause.AT_SITE)
        gaps = [*at_site, *_remaining(others, _times(at_site))]
    end: int | None = None
    for gap in sorted(gaps, key=lambda gap: (gap.start_us, gap.end_us)):
        if end is None or gap.start_us >= end:
            yield gap
        elif gap.end_us > end:
            yield replace(gap, start_us=end)
        end = gap.end_us if end is None else max(end, gap.end_us)


def _filled(parts: list[Span | Gap], lower_us: int, upper_us: int) -> list[Span | Gap]:
    """Fill holes: short ones extend the part before (C3), others become UNKNOWN gaps (C4)."""
    filled: list[Span | Gap] = []
    end = lower_us
    for part in parts:
        if part.start_us > end:
            if filled and part.start_us - end <= JITTER_TOLERANCE_US:
                filled[-1] = replace(filled[-1], end_us=part.start_us)
            elif filled or part.start_us - end > JITTER_TOLERANCE_US:
                filled.append(Gap(start_us=end, end_us=part.start_us, cause=GapCause.UNKNOWN))
            else:
                part = replace(part, start_us=end)  # noqa: PLW2901
        if part.end_us > end:
            filled.append(part)
            end = part.end_us
    if upper_us - end > JITTER_TOLERANCE_US or (upper_us > end and not filled):
        filled.append(Gap(start_us=end, end_us=upper_us, cause=GapCause.UNKNOWN))
    elif upper_us > end:
        filled[-1] = replace(filled[-1], end_us=upper_us)
    return filled


def _add_gap(gaps: list[Gap], gap: Gap) -> None:
    last = gaps[-1] if gaps else None
    if last and (last.end_us, last.cause, last.detail) == (gap.start_us, gap.cause, gap.detail):
        gaps[-1] = replace(last, end_us=gap.end_us)
    else:
        gaps.append(gap)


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
