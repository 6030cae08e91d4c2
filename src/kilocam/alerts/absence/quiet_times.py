"""Computes the absences of a condition from the times of its matching events. Does no I/O."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from datetime import tzinfo

from kilocam.alerts.active_times import active_parts
from kilocam.alerts.condition import Condition
from kilocam.core import DAY_US, SECOND_US, Span, merge_spans, uncovered_parts
from kilocam.core.schedules.weekly import daily_periods
from kilocam.core.types.active_hours import ActiveHours


@dataclass(frozen=True, slots=True)
class Timetable:
    """Works out when a condition's absence applies and falls due, in the time zone `zone`."""

    condition: Condition
    zone: tzinfo

    @property
    def pause_us(self) -> int:
        """How long no event may match for an absence; 0 if the absence has a deadline instead."""
        absence = self.condition.absence
        return (absence.for_s or 0) * SECOND_US if absence else 0

    def periods(self, searched: Span) -> list[Span]:
        """The periods in which matching events count.

        With a deadline, these are the whole periods that end in `searched`. With a pause, they are
        the parts of `searched` within the condition's hours.
        """
        absence, hours = self.condition.absence, self.condition.times
        if absence and absence.by:
            # The days are those of the deadline, also if the period begins on the evening before.
            days = tuple((day - (absence.by <= absence.since)) % 7 for day in hours.days)
            daily = ActiveHours(start=absence.since, end=absence.by, days=days)
            periods = daily_periods(daily, searched, self.zone)
            return [each for each in periods if searched.start_us < each.end_us <= searched.end_us]
        return active_parts(hours, searched, self.zone)

    def quiet_times(self, busy: Iterable[Span], searched: Span) -> list[Span]:
        """The absences that fall due in `searched`; each ends when its notification is due.

        `busy` has the times of the matching events. A long pause is one absence.
        """
        found = self.whole_absences(busy, searched)
        if not self.pause_us:
            return found
        return [replace(each, end_us=each.start_us + self.pause_us) for each in found]

    def whole_absences(self, busy: Iterable[Span], searched: Span) -> list[Span]:
        """Like `quiet_times`, but each absence lasts until the event that ended it."""
        periods, busy = self.periods(searched), merge_spans(busy)
        if not self.pause_us:
            return [period for period in periods if uncovered_parts(period, busy) == [period]]
        return [
            pause
            for period in periods
            for pause in uncovered_parts(period, busy)
            if pause.end_us - pause.start_us >= self.pause_us
        ]

    def next_due_us(self, busy: Iterable[Span], searched: Span) -> int:
        """The earliest time after `searched` at which an absence can fall due."""
        limit_us = searched.end_us + (self.pause_us or DAY_US)
        coming = self.quiet_times(busy, replace(searched, end_us=limit_us))
        return min((e.end_us for e in coming if e.end_us > searched.end_us), default=limit_us)
