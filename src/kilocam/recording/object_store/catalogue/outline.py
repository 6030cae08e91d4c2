"""The outline of a camera: its spans of footage and its gap records. A timeline needs no more."""

from collections.abc import Iterable

from kilocam.core import Span, merge_spans
from kilocam.recording.log.index import JITTER_TOLERANCE_US

Run = tuple[int, int, int, str]
"""Start, end, piece flags, and for a gap its stored record in base64; "" for footage."""


def merge_runs(runs: Iterable[Run]) -> list[Run]:
    """Join footage of the same kind across jitter, but not across a stored gap (C3)."""
    ordered = sorted(set(runs))
    gaps = [run for run in ordered if run[3]]
    blocked = merge_spans(Span(start_us=gap[0], end_us=gap[1]) for gap in gaps)
    merged: list[Run] = []
    at = 0
    for run in ordered:
        if run[3]:
            continue
        if merged and merged[-1][2] == run[2]:
            start, end, flags, _ = merged[-1]
            while at < len(blocked) and blocked[at].end_us <= end:
                at += 1
            has_gap = at < len(blocked) and blocked[at].start_us < run[0]
            if run[0] <= end or (run[0] - end <= JITTER_TOLERANCE_US and not has_gap):
                merged[-1] = start, max(end, run[1]), flags, ""
                continue
        merged.append(run)
    return sorted([*merged, *gaps])
