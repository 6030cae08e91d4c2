"""Summaries of a period, from stored facts. A model's description is only quoted."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from datetime import date, tzinfo

from kilocam.ask.answers.blind_times import BLINDING_FAULTS
from kilocam.ask.answers.camera_status import describe_fault
from kilocam.ask.answers.condition_checks import is_excluded, is_wanted
from kilocam.ask.answers.counts import count_events, describe_counts
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.ranked_incidents import (
    choose_lead,
    describe_lead,
    list_days,
    load_digests,
    rank_incidents,
)
from kilocam.ask.answers.unknown_things import add_unknown_things
from kilocam.ask.coverage_text import list_missing
from kilocam.ask.headline import split_sentences
from kilocam.ask.plan import QuestionPlan
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.reads.types import PAGE_SIZE
from kilocam.ask.text_format import (
    format_camera,
    format_clock,
    format_day_and_time,
    format_period,
    format_range,
    join_first,
    join_parts,
)
from kilocam.ask.types import Reply, SectionKind, SummaryLine, SummarySection
from kilocam.ask.wording.answer_text import format_answer
from kilocam.ask.wording.event_text import (
    describe_event,
    describe_object,
    quote,
)
from kilocam.core import group_values
from kilocam.core.languages import capitalise, translate, translate_count
from kilocam.core.types.object_classes import SPEECH, TEXT
from kilocam.events.reports.digest.anomalies import MIN_DAYS, describe_anomaly
from kilocam.events.reports.digest.daily_digest import Digest, DigestAnomaly
from kilocam.events.reports.story.sentences import (
    StoryClause,
    join_clauses,
    split_description,
)
from kilocam.events.search.clock_times import local_time_us
from kilocam.events.types import EventFilter
from kilocam.events.weak_classes import sure_label

_SHOWN = 5
"""Items of each section, at most."""
_MAX_LINES = 12
_MIN_ROUTINE = 4
"""Fewer similar incidents of a camera each get their line."""


async def summarise(finder: EventFinder, plan: QuestionPlan) -> Reply:
    """What matters most, other incidents in order of time, routine, and at last the gaps."""
    found = await finder.with_coverage(await finder.find(plan))
    wanted = EventFilter(
        cameras=plan.cameras,
        labels=plan.class_names,
        zones=plan.zones,
        from_us=found.from_us,
        to_us=found.to_us,
    )
    digests = await load_digests(finder, found)
    ranked = await rank_incidents(finder, found, digests)
    lead = choose_lead(found, ranked)
    listed, routine = _fold_routine(plan, ranked, len(lead))
    counts = await count_events(finder, found, (found.from_us or 0, found.to_us))
    totals = describe_counts(found, counts)
    if found.has_all and not ranked:
        totals, _ = format_answer(replace(found, has_said_missing=True))
        if found.unknown_text:  # parked things and signs are still told
            totals = join_parts(found.unknown_text, totals if found.events else "")
    doubts = await add_unknown_things(finder, found, finder.make_reply(found, totals, ()))
    headline = describe_lead(found, ranked) if lead or plan.unusual else ""
    has_speech = not (plan.labels or plan.unusual or is_excluded(plan, SPEECH))
    parts = [
        _tell_incidents("important", headline, lead),
        _tell_incidents("incidents", "", sorted(listed, key=lambda each: each.event.start_us)),
        _describe_routine(found, routine),
        _find_unusual(finder, found, digests),
        await _find_alerts(finder, plan, wanted),
        await _find_speech(finder, wanted) if has_speech else None,
        SummarySection(kind="totals", text=doubts.answer),
        await _find_gaps(finder, found, wanted),
    ]
    sections = tuple(each for each in parts if each and each.text)
    cited = {(e.id, e.start_us): e for each in sections for e in each.events}
    untold = [each for each in found.events if each.is_unknown_thing or each.label == TEXT]
    cited |= {(each.id, each.start_us): each for each in untold[:_SHOWN]}
    reply = finder.make_reply(found, "\n".join(each.text for each in sections), ())
    if not lead and (
        unusual := next((e for e in sections if e.kind == "unusual" and e.events), None)
    ):
        headline = split_sentences(unusual.text)[0].strip() if plan.unusual else ""
    return replace(
        reply,
        headline=headline,
        sections=sections,
        citations=(*finder.data.cite([*cited.values()]), *doubts.citations),
        unknown_things=doubts.unknown_things,
    )


def _fold_routine(
    plan: QuestionPlan, ranked: Sequence[SummaryLine], lead_count: int
) -> tuple[list[SummaryLine], list[SummaryLine]]:
    """Divide the rest into lines and routine. Routine often repeats camera, class and title."""
    listed, routine, seen = list[SummaryLine](), list[SummaryLine](), set[tuple[str, str, str]]()
    keys = [
        (event.camera, sure_label(event), split_description(event.description)[0])
        for event in (each.event for each in ranked)
    ]
    counts = Counter(keys)
    for at, (each, key) in enumerate(zip(ranked, keys, strict=True)):
        label, is_repeated = key[1], key in seen and counts[key] >= _MIN_ROUTINE
        is_news = label and label != SPEECH and not is_repeated and not plan.unusual
        is_listed = (each.importance.is_important or is_news) and len(listed) < _MAX_LINES
        seen.add(key)
        if at >= lead_count:
            (listed if is_listed else routine).append(each)
    return listed, routine


def _tell_incidents(kind: SectionKind, lead: str, lines: Sequence[SummaryLine]) -> SummarySection:
    """Each has its time and place, its story, a model's reading, and reasons that `lead` lacks."""
    stories = []
    for line in lines:
        event, reasons = line.event, "; ".join(() if lead else line.importance.describe())
        head = f"{format_camera(event.camera)}, {format_day_and_time(event.start_us)}:"
        reading = split_description(event.description)[1]
        after = (
            "" if line.story else f"{capitalise(describe_object(event))}.",  # another system's
            reading and translate("A model's reading: {text}.", text=quote(reading.rstrip("."))),
            reasons and translate("Why it matters: {reasons}.", reasons=reasons),
        )
        first, *others = (StoryClause(e, event, event.start_us) for e in (head, *after) if e)
        stories.append([first, *line.story, *others])
    return SummarySection(
        kind=kind,
        text="\n".join(filter(None, [lead, *map(join_clauses, stories)])),
        events=[each.event for each in lines],
        stories=stories,
        lines=lines,
    )


def _describe_routine(found: PlanResult, routine: Sequence[SummaryLine]) -> SummarySection:
    """Important incidents for which there was no room are no routine."""
    left_out = sum(each.importance.is_important for each in routine)
    by_camera = Counter(each.event.camera for each in routine[left_out:])
    places = [f"{format_camera(camera)} ({count})" for camera, count in by_camera.most_common()]
    text = join_parts(
        translate("Further important incidents: {count}.", count=left_out) if left_out else "",
        translate("Routine: {places}.", places=join_first(places, _SHOWN)) if places else "",
        translate("Older ones are not counted.") if routine and not found.has_all else "",
    )
    return SummarySection(kind="routine", text=text)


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
    listed = *map(describe_fault, faults[:_SHOWN]), _more(len(faults))
    text = join_parts(found.missing_text, _describe_largest_gap(found), *listed)
    if not text:
        return None
    return SummarySection(kind="gaps", text=translate("Gaps: {gaps}", gaps=text))


def _describe_largest_gap(found: PlanResult) -> str:
    """Only if the sentence on gaps has no room for their times."""
    gaps = [(each.camera, gap) for each in found.coverage for gap in each.gaps]
    if not (gaps and found.missing_text) or found.missing_text == list_missing(
        found.coverage, found.cameras
    ):
        return ""
    camera, gap = max(gaps, key=lambda each: each[1].end_us - each[1].start_us)
    times = format_range(gap.start_us, gap.end_us)
    return translate(
        "The largest gap: {camera}, {times}.", camera=format_camera(camera), times=times
    )


def _find_unusual(
    finder: EventFinder, found: PlanResult, digests: Sequence[Digest]
) -> SummarySection | None:
    """Numbers of events that differ from those of the days before."""
    compared = [each for each in digests if each.compared >= MIN_DAYS]
    unusual = [
        (each, format_period(digest.from_us, digest.to_us, finder.now_us))
        for digest in compared
        for each in digest.unusual
        if _concerns(found, each, digest.day, finder.zone)
    ]
    if not unusual and (finder.is_partial or not found.plan.unusual):
        return None
    shown = sorted(unusual, key=lambda each: each[0].unusual.ordinary)[:_SHOWN]
    listed = "; ".join(
        f"{describe_anomaly(each.unusual, format_camera(each.unusual.series.camera))} ({when})"
        for each, when in shown
    )
    if shown:
        text = join_parts(translate("Unusual: {list}.", list=listed), _more(len(unusual)))
    elif compared:
        text = translate("The numbers of events are as on the days before.")
    else:
        text = translate("To compare numbers of events, I need {days} days before.", days=MIN_DAYS)
    if 0 < len(compared) < (day_count := len(list_days(finder, found))):
        text += " " + translate(
            "Only {count} of {total} days could be compared.", count=len(compared), total=day_count
        )
    return SummarySection(kind="unusual", text=text, events=[e.event for e, _ in shown if e.event])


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
    by_name = group_values(
        (alert.search, alert.event)
        for alert in alerts
        if not wanted.zones or not set(wanted.zones).isdisjoint(alert.event.zones)
        if is_wanted(plan, alert.event.label)
    )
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


def _more(count: int) -> str:
    return translate("And {count} more.", count=count - _SHOWN) if count > _SHOWN else ""
