"""Arithmetic with spans of time."""

from collections.abc import Iterable

from kilocam.core.types.footage import Span


def merge_spans(spans: Iterable[Span]) -> list[Span]:
    """Join spans that touch or overlap; the result is in order of time."""
    merged: list[Span] = []
    for span in sorted(spans):
        if merged and span.start_us <= merged[-1].end_us:
            end = max(span.end_us, merged[-1].end_us)
            merged[-1] = Span(start_us=merged[-1].start_us, end_us=end)
        else:
            merged.append(span)
    return merged
