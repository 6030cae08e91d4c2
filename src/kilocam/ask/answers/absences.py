"""Answers "was the desk unattended for 20 minutes?" and "had nobody come by 9?".

Events prove that there was no absence. To prove one, the cameras must have seen all of it.
"""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.alerts.absence.evidence import HIDING_FAULTS, MAX_UNSEEN_US
from kilocam.alerts.absence.quiet_times import Timetable
from kilocam.alerts.checks import is_parked
from kilocam.ask.answers.camera_status import describe_fault
from kilocam.ask.answers.condition_checks import select_objects
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.occasions import (
    TOO_MANY,
    Occasion,
    describe_occasions,
    divided_reply,
    name_times,
)
from kilocam.ask.coverage_text import is_complete, join_gaps
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion, is_present
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.text_format import format_length, join_parts
from kilocam.ask.types import Reply
from kilocam.ask.wording.event_text import describe_event, describe_subject
from kilocam.ask.wording.match_text import describe_scope
from kilocam.core import SECOND_US, GapCause, Span
from kilocam.core.languages import translate
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.core.types.plates import PLATE_LABELS
from kilocam.events.rules.stays import find_stays
from kilocam.events.types import Event, EventFilter

_SHOWN_CAUSES = 2
_MAX_CHECKED = 6
"""Absences whose analysis is checked one by one, times their cameras."""
_Busy = Sequence[tuple[Event, Span]]


async def answer_absence(finder: EventFinder, plan: QuestionPlan, _limit_s: float) -> Reply:
    """Name the times in which no event has fitted the rest of the plan.

    Raises:
        UnsupportedQuestion: no such absence fits into the period, or it has too many events.
    """
    timetable = Timetable(plan.with_further(hours=plan.hours).further, finder.zone)
    searched = _searched_time(finder, plan, timetable)
    found = await _find(finder, plan, timetable, searched)
    busy = await _find_busy(finder, found)
    spans = [span for _, span in busy]
    quiet = timetable.whole_absences(spans, searched)
    things, limit = describe_subject(plan, 2), _describe_limit(plan)
    is_yes_or_no = plan.intent is Intent.ANY
    if not quiet:
        text = translate(
            "{things!c} were never absent{where}{when} {limit}.",
            things=things,
            limit=limit,
            **describe_scope(found),
        )
        text = join_parts(translate("No.") if is_yes_or_no else "", text)
        return divided_reply(finder, found, found.events, headline=text, verdict="no")
    unclear = await _find_unclear(finder, found, quiet)
    seen = timetable.whole_absences([*spans, *_blind_times(found, unclear)], searched)
    seen = await _select_analysed(finder, found, seen)
    doubt = join_parts(found.missing_text, *map(_describe_unclear, unclear[:_SHOWN_CAUSES]))
    has_parked = not plan.further.rules and any(map(is_parked, found.events))
    details = translate("A parked thing counts only when it arrives.") if has_parked else ""
    if not seen:
        text = translate(
            "I can't tell: no {things} were found{where}, but not all was seen ({times}).",
            things=things,
            where=describe_scope(found)["where"],
            times=name_times([Occasion(each, ()) for each in quiet]),
        )
        return divided_reply(
            finder,
            found,
            unclear,
            headline=text,
            doubt=doubt,
            details=details,
            verdict="cannot tell",
        )
    what = translate("no {things} {limit}", things=things, limit=limit)
    text, cited = describe_occasions(found, what, [_with_bounds(each, busy) for each in seen])
    return divided_reply(
        finder,
        found,
        cited,
        headline=join_parts(translate("Yes.") if is_yes_or_no else "", text),
        doubt="" if seen == quiet else doubt,
        details=details,
        verdict="yes",
    )


def _searched_time(finder: EventFinder, plan: QuestionPlan, timetable: Timetable) -> Span:
    if plan.now or (plan.present and plan.intent is Intent.ANY):
        from_us = finder.now_us - timetable.pause_us if timetable.pause_us else None
        plan = replace(plan, from_us=from_us, to_us=None)
    from_us, to_us = finder.search_range(replace(plan, intent=Intent.ANY, newest=False))
    searched = Span(start_us=from_us or 0, end_us=min(to_us, finder.now_us))
    if timetable.whole_absences((), searched):
        return searched
    raise UnsupportedQuestion(
        translate(
            "No absence {limit} fits into that period so far. Name a longer or an earlier one.",
            limit=_describe_limit(plan),
        )
    )


async def _find(
    finder: EventFinder, plan: QuestionPlan, timetable: Timetable, searched: Span
) -> PlanResult:
    """The time before a deadline may begin on the day before."""
    from_us = min(searched.start_us, timetable.periods(searched)[0].start_us)
    whole = replace(plan, from_us=from_us, to_us=searched.end_us, hours=None, now=False)
    found = await finder.find(whole)
    if not found.has_all:
        raise UnsupportedQuestion(translate(TOO_MANY))
    return await finder.with_coverage(replace(found, events=select_objects(plan, found.events)))


async def _find_busy(finder: EventFinder, found: PlanResult) -> _Busy:
    if times := finder.conditions.times_of(found):
        return times
    zones = found.plan.zones
    visits = await finder.data.zone_visits(found.events) if zones and found.events else {}
    return [
        (each, Span(start_us=first_us, end_us=(first_us if is_parked(each) else last_us) + 1))
        for each in found.events
        for first_us, last_us in find_stays(each.id, (each.start_us, each.end_us), zones, visits)
    ]


async def _find_unclear(
    finder: EventFinder, found: PlanResult, quiet: Sequence[Span]
) -> list[Event]:
    """Faults, unknown things and unread plates within the absences: they may hide a match."""
    plan = found.plan
    events, has_all = await finder.data.events(
        EventFilter(
            cameras=plan.cameras,
            from_us=quiet[0].start_us,
            to_us=quiet[-1].end_us,
            labels=(*HIDING_FAULTS, UNKNOWN, *(sorted(PLATE_LABELS) if plan.plates else ())),
        )
    )
    if not has_all:
        raise UnsupportedQuestion(translate(TOO_MANY))
    return [
        each
        for each in events
        if not each.plate and (each.is_fault or not plan.zones or {*plan.zones} & {*each.zones})
        if any(each.start_us < e.end_us and _end_us(each, found) >= e.start_us for e in quiet)
    ]


def _end_us(event: Event, found: PlanResult) -> int:
    lasts = event.still and (event.is_fault or is_present(event, found.to_us))
    return found.to_us if lasts else event.end_us


def _blind_times(found: PlanResult, unclear: Sequence[Event]) -> list[Span]:
    gaps = (gap for each in found.coverage for gap in join_gaps(each.gaps))
    times = [
        (each.start_us, each.end_us)
        for each in gaps
        if each.end_us - each.start_us > MAX_UNSEEN_US or each.cause == GapCause.ERASED
    ]
    times += [(each.start_us, _end_us(each, found) + 1) for each in unclear]
    return [Span(start_us=start_us, end_us=end_us) for start_us, end_us in times]


async def _select_analysed(
    finder: EventFinder, found: PlanResult, quiet: Sequence[Span]
) -> list[Span]:
    """If analysis has missed something in the period, the longest absences are checked alone."""
    if _is_analysed(found):
        return list(quiet)
    count = max(1, _MAX_CHECKED // max(1, found.cameras))
    longest = sorted(quiet, key=lambda each: each.start_us - each.end_us)[:count]
    parts = ((e, replace(found, from_us=e.start_us, to_us=e.end_us)) for e in quiet if e in longest)
    return [span for span, part in parts if _is_analysed(await finder.with_coverage(part))]


def _is_analysed(found: PlanResult) -> bool:
    recorded = [replace(each, gaps=()) for each in found.coverage]
    return not found.is_partial and is_complete(recorded, found.cameras)


def _with_bounds(quiet: Span, busy: _Busy) -> Occasion:
    """The last event before an absence and the first one after it show it best."""
    before = sorted((e for e in busy if e[1].end_us <= quiet.start_us), key=lambda e: -e[1].end_us)
    after = sorted((e for e in busy if e[1].start_us >= quiet.end_us), key=lambda e: e[1].start_us)
    return Occasion(quiet, [event for event, _ in (*before[:1], *after[:1])])


def _describe_limit(plan: QuestionPlan) -> str:
    absence = plan.further.absence
    assert absence is not None
    if absence.for_s:
        length = format_length(absence.for_s * SECOND_US, zeros=False)
        return translate("for at least {length}", length=length)
    return translate("from {start} to {end}", start=absence.since, end=absence.by)


def _describe_unclear(event: Event) -> str:
    if event.is_fault:
        return describe_fault(event)
    shown = describe_event(event)
    return translate("Something moved that I could not identify: {events}.", events=shown)
