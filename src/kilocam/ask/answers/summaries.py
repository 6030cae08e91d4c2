"""Summaries of a period, from stored facts only: no model writes a word of them."""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta, tzinfo
from itertools import pairwise

from kilocam.ask.answers.blind_times import BLINDING_FAULTS
from kilocam.ask.answers.camera_status import describe_fault
from kilocam.ask.answers.condition_checks import is_excluded, is_wanted
from kilocam.ask.answers.counts import count_events, describe_counts, total_count
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.unknown_things import add_unknown_things
from kilocam.ask.plan import QuestionPlan
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.reads.types import PAGE_SIZE
from kilocam.ask.text_format import (
    format_camera,
    format_clock,
    format_period,
    format_range,
    join_parts,
)
from kilocam.ask.types import Reply, SummarySection
from kilocam.ask.wording.answer_text import format_answer, sort_by_time
from kilocam.ask.wording.event_text import (
    describe_event,
    describe_object,
    name_class,
    quote,
)
from kilocam.core.languages import capitalise, translate, translate_count
from kilocam.core.types.object_classes import SPEECH, TEXT
from kilocam.core.units import SECOND_US
from kilocam.events.reports.digest.anomalies import MIN_DAYS, describe_anomaly
from kilocam.events.reports.digest.daily_digest import DigestAnomaly, EventCounts
from kilocam.events.reports.story.facts import NO_PATH, ObjectPath, StoryFacts
from kilocam.events.reports.story.sentences import StoryClause, join_clauses, tell_story
from kilocam.events.search.clock_times import local_time_us
from kilocam.events.search.incidents import QUIET_US, Incident, group_incidents
from kilocam.events.types import Event, EventFilter, SearchMatch
from kilocam.events.weak_classes import is_weak

_SHOWN = 5
"""Items of each section, at most."""
_CLASSES_OF_INCIDENT = 3
_DAWN_HOUR = 5
_MAX_DAYS = 8
"""Only the last days of a period are searched for the unusual: each takes up to a second."""


async def summarise(finder: EventFinder, plan: QuestionPlan) -> Reply:
    """Gaps first, then the unusual, alerts, speech, totals and the rarest incidents."""
    found = await finder.with_coverage(await finder.find(plan))
    wanted = EventFilter(
        cameras=plan.cameras,
        labels=plan.class_names,
        zones=plan.zones,
        from_us=found.from_us,
        to_us=found.to_us,
    )
    counts = await count_events(finder, found, (found.from_us or 0, found.to_us))
    totals = _describe_totals(found, counts)
    doubts = await add_unknown_things(finder, found, finder.make_reply(found, totals.text, ()))
    has_speech = not (plan.labels or plan.unusual or is_excluded(plan, SPEECH))
    parts = [
        await _find_gaps(finder, found, wanted),
        await _find_unusual(finder, found),
        await _find_alerts(finder, plan, wanted),
        await _find_speech(finder, wanted) if has_speech else None,
        replace(totals, text=doubts.answer),
        await _find_incidents(finder, found, wanted, counts),
    ]
    sections = tuple(each for each in parts if each is not None)
    cited = {event.id: event for each in sections for event in each.events}
    reply = finder.make_reply(found, "\n".join(each.text for each in sections), ())
    citations = finder.data.cite(sort_by_time(list(cited.values()), found.from_us or 0))
    return replace(
        reply,
        sections=sections,
        citations=(*citations, *doubts.citations),
        unknown_things=doubts.unknown_things,
    )


async def _find_gaps(
    finder: EventFinder, found: PlanResult, wanted: EventFilter
) -> SummarySection | None:
    """Faults also name the outages of cameras whose footage is not checked."""
    of_faults = replace(wanted, labels=(*BLINDING_FAULTS, "offline"), zones=())
    checked = {each.camera for each in found.coverage}
    faults = [
        each
        for each in (await finder.data.events(of_faults, newest_only=True))[0]
        if each.label in BLINDING_FAULTS or (each.label == "offline" and each.camera not in checked)
    ]
    faults.sort(key=lambda each: (not each.still, each.start_us - each.end_us))
    text = join_parts(found.missing_text, *map(describe_fault, faults[:_SHOWN]), _more(len(faults)))
    if not text:
        return None
    return SummarySection(kind="gaps", text=translate("Gaps: {gaps}", gaps=text))


async def _find_unusual(finder: EventFinder, found: PlanResult) -> SummarySection | None:
    first, last = (
        datetime.fromtimestamp(at_us // SECOND_US, finder.zone).date()
        for at_us in (found.from_us or 0, min(found.to_us - 1, finder.now_us))
    )
    day_count = (last - first).days + 1
    unusual: list[tuple[DigestAnomaly, str]] = []
    compared_count = 0
    for day in (last - timedelta(back) for back in range(min(day_count, _MAX_DAYS))):
        digest = await finder.data.digest(day, finder.zone, found.plan.cameras)
        if digest is not None and digest.compared >= MIN_DAYS:
            compared_count += 1
            when = format_period(digest.from_us, digest.to_us, finder.now_us)
            unusual += [(e, when) for e in digest.unusual if _concerns(found, e, day, finder.zone)]
    if not unusual and not found.plan.unusual:
        return None
    shown = sorted(unusual, key=lambda each: each[0].unusual.ordinary)[:_SHOWN]
    listed = "; ".join(
        f"{describe_anomaly(each.unusual, format_camera(each.unusual.series.camera))} ({when})"
        for each, when in shown
    )
    if shown:
        text = join_parts(translate("Unusual: {list}.", list=listed), _more(len(unusual)))
    elif finder.is_partial:
        text = translate("I can't tell whether anything was unusual.")
    elif compared_count:
        text = translate(
            "The numbers of events are as on the days before. I can't judge behaviour."
        )
    else:
        text = translate(
            "I can't tell what is unusual: that needs {days} days before.", days=MIN_DAYS
        )
    at_night = [
        each
        for each in found.events
        if found.plan.unusual
        and each.label == "person"
        and not is_weak(each)
        and datetime.fromtimestamp(each.start_us // SECOND_US, finder.zone).hour < _DAWN_HOUR
    ][:_SHOWN]
    if at_night:  # these need no days to compare with
        listed = "; ".join(map(describe_event, at_night))
        text = join_parts(translate("In the small hours: {list}.", list=listed), text)
    if 0 < compared_count < day_count:
        text += " " + translate(
            "Only {count} of {total} days could be compared.", count=compared_count, total=day_count
        )
    events = [*at_night, *(each.event for each, _ in shown if each.event)]
    return SummarySection(kind="unusual", text=text, events=events)


def _concerns(found: PlanResult, anomaly: DigestAnomaly, day: date, zone: tzinfo) -> bool:
    """Whether its class is asked for, and its event or half of its hours lie in the period."""
    series, from_us = anomaly.unusual.series, found.from_us or 0
    if not is_wanted(found.plan, series.label):
        return False
    if anomaly.event and from_us <= anomaly.event.start_us < found.to_us:
        return True
    start_us, end_us = (local_time_us(day, hour * 60, zone) for hour in series.part.hours)
    shared_us = min(end_us, found.to_us) - max(start_us, from_us)
    return 2 * shared_us >= end_us - start_us or any(
        (each.camera, each.label) == (series.camera, series.label)
        and start_us <= each.start_us < end_us
        for each in found.events
    )


async def _find_alerts(
    finder: EventFinder, plan: QuestionPlan, wanted: EventFilter
) -> SummarySection | None:
    alerts = await finder.data.alerts(wanted)
    by_name: dict[str, list[Event]] = {}
    for alert in alerts:
        is_in_zone = not wanted.zones or not set(wanted.zones).isdisjoint(alert.event.zones)
        if is_in_zone and is_wanted(plan, alert.event.label):
            by_name.setdefault(alert.search, []).append(alert.event)
    if not by_name:
        return None
    shown = list(by_name.items())[:_SHOWN]
    listed = "; ".join(
        translate_count(
            len(events),
            "{name}: {event}",
            "{name} {count} times, last: {event}",
            name=quote(name),
            event=describe_event(events[0]),
        )
        for name, events in shown
    )
    text = join_parts(
        translate("Alerts: {list}.", list=listed),
        _more(len(by_name)),
        translate("Older ones are not counted.") if len(alerts) >= PAGE_SIZE else "",
    )
    return SummarySection(kind="alerts", text=text, events=[events[0] for _, events in shown])


async def _find_speech(finder: EventFinder, wanted: EventFilter) -> SummarySection | None:
    events, has_all = await finder.data.events(replace(wanted, labels=(SPEECH,)), newest_only=True)
    spoken = [each for each in events if each.label == SPEECH]
    if not spoken:
        return None
    shown = spoken[:_SHOWN][::-1]
    listed = "; ".join(f"{format_clock(each.start_us)} {describe_object(each)}" for each in shown)
    text = join_parts(
        translate("Speech, which may be misheard: {list}.", list=listed),
        _more(len(spoken)),
        "" if has_all else translate("Older ones are not counted."),
    )
    return SummarySection(kind="speech", text=text, events=shown)


def _describe_totals(found: PlanResult, counts: Sequence[EventCounts]) -> SummarySection:
    if found.has_all:
        text, _ = format_answer(replace(found, has_said_missing=True))
        return SummarySection(kind="totals", text=text)
    return SummarySection(kind="totals", text=describe_counts(found, counts))


async def _find_incidents(
    finder: EventFinder, found: PlanResult, wanted: EventFilter, counts: Sequence[EventCounts]
) -> SummarySection | None:
    """An incident is as rare as its rarest class is at its camera in the period.

    A weak detection is rare because it is a mistake, so it counts least, as a sign does.
    """
    totals = {(e.camera, e.label): total_count([e]) for e in counts if e.label != SPEECH}
    events = {each.id: each for each in found.events}
    for camera, label in () if found.has_all else sorted(totals, key=totals.__getitem__)[:_SHOWN]:
        rare = replace(wanted, cameras=(camera,), labels=(label,))
        events |= {each.id: each for each in (await finder.data.events(rare, newest_only=True))[0]}
    matches = [
        SearchMatch(
            event=each,
            score=0 if is_weak(each) or each.label == TEXT else 1 / totals[each.camera, each.label],
            matched=frozenset(),
        )
        for each in events.values()
        if (each.camera, each.label) in totals and each.start_us >= (found.from_us or 0)
    ]
    matches.sort(key=lambda each: (-each.score, -each.event.score))
    incidents = _varied(group_incidents(matches))
    sure = [each for each in incidents if not is_weak(each.best)]
    shown = sorted((sure or incidents)[:_SHOWN], key=lambda each: each.start_us)
    if not shown:
        return None
    paths = await finder.data.paths([each.best for each in shown])
    stories = [_tell(finder, found, each, paths.get(each.best.id, NO_PATH)) for each in shown]
    return SummarySection(
        kind="incidents",
        text=join_parts(translate("The rarest incidents:"), *map(join_clauses, stories)),
        events=[event for each in shown for event in _examples(each)],
        stories=stories,
    )


def _examples(incident: Incident) -> list[Event]:
    """Return its rarest event, and the best ones of further classes."""
    by_label = {incident.best.label: incident.best}
    for event in sorted(incident.events, key=lambda each: (is_weak(each), -each.score)):
        by_label.setdefault(event.label, event)
    return list(by_label.values())[:_CLASSES_OF_INCIDENT]


def _tell(
    finder: EventFinder, found: PlanResult, incident: Incident, path: ObjectPath
) -> list[StoryClause]:
    """Return place and time, and then the story with the first words that were said."""
    best = incident.best
    spoken = [
        each
        for each in found.events
        if (each.label, each.camera) == (SPEECH, best.camera)
        and incident.start_us - QUIET_US <= each.start_us <= incident.end_us + QUIET_US
    ]
    pairs = pairwise(sorted(incident.events, key=lambda each: (each.label, each.start_us)))
    several = {a.label for a, b in pairs if a.label == b.label and b.start_us < a.end_us}
    facts = StoryFacts(events=(*_examples(incident), *spoken[-1:]), path=path, several=(*several,))
    head = f"{format_camera(best.camera)}, {format_range(incident.start_us, incident.end_us)}:"
    if not best.shows_object:  # such as a sign, or the report of another system
        head += f" {capitalise(name_class(best.label))}."
    return [StoryClause(head, best, incident.start_us), *tell_story(facts, finder.now_us)]


def _varied(incidents: Iterable[Incident]) -> list[Incident]:
    """Put the first incident of each camera and class before the second of any."""
    seen = Counter[tuple[str, str]]()

    def turn(incident: Incident) -> int:
        key = incident.best.camera, incident.best.label
        seen[key] += 1
        return seen[key]

    return sorted(incidents, key=turn)


def _more(count: int) -> str:
    return translate("And {count} more.", count=count - _SHOWN) if count > _SHOWN else ""
