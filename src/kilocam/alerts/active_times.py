"""Turns the hours of a condition into spans of time."""

from collections.abc import Iterator
from datetime import datetime, time, timedelta, tzinfo

from kilocam.core import Span
from kilocam.core.spans import merge_spans
from kilocam.core.types.active_hours import ActiveHours
from kilocam.core.units import SECOND_US


def active_parts(hours: ActiveHours, span: Span, zone: tzinfo) -> list[Span]:
    """The parts of a time that lie within some hours, in order."""
    parts = (
        (max(each.start_us, span.start_us), min(each.end_us, span.end_us))
        for each in merge_spans(daily_periods(hours, span, zone))
    )
    return [Span(start_us=start, end_us=end) for start, end in parts if start < end]


def daily_periods(hours: ActiveHours, span: Span, zone: tzinfo) -> Iterator[Span]:
    """The whole period of the hours on each day of a time, and on the day before."""
    first, last = (
        datetime.fromtimestamp(each // SECOND_US, zone).date()
        for each in (span.start_us, span.end_us)
    )
    for number in range(-1, (last - first).days + 1):
        day = first + timedelta(days=number)
        end_day = day + timedelta(days=hours.end <= hours.start)
        start_us, end_us = (
            round(datetime.combine(on, time.fromisoformat(clock), zone).timestamp()) * SECOND_US
            for on, clock in ((day, hours.start), (end_day, hours.end))
        )
        if day.weekday() in hours.days and start_us < end_us:  # summer time can skip a period
            yield Span(start_us=start_us, end_us=end_us)
