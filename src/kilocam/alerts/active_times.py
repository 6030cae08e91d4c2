"""Turns the hours of a condition into spans of time."""

from datetime import tzinfo

from kilocam.core import Span, merge_spans
from kilocam.core.schedules.weekly import ActiveTimes, daily_periods


def active_parts(hours: ActiveTimes, span: Span, zone: tzinfo) -> list[Span]:
    """The parts of a time span that lie within the given hours, in order."""
    parts = (
        (max(each.start_us, span.start_us), min(each.end_us, span.end_us))
        for each in merge_spans(daily_periods(hours, span, zone))
    )
    return [Span(start_us=start, end_us=end) for start, end in parts if start < end]
