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


def uncovered_parts(whole: Span, spans: Iterable[Span]) -> list[Span]:
    """The parts of a span that lie in none of the others, in order of time."""
    parts, start_us = [], whole.start_us
    for span in sorted([*spans, Span(start_us=whole.end_us, end_us=whole.end_us)]):
        if start_us < span.start_us <= whole.end_us:
            parts.append(Span(start_us=start_us, end_us=span.start_us))
        start_us = max(start_us, span.end_us)
    return parts
