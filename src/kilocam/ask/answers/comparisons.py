"""Answers "more than yesterday?", "which was the busiest hour?" and "how many each day?"."""

from bisect import bisect_right
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta, tzinfo
from itertools import pairwise

from kilocam.alerts.absence.evidence import MAX_UNSEEN_US
from kilocam.alerts.active_times import active_parts
from kilocam.ask.answers.counts import count_events, total_count
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.occasions import divided_reply
from kilocam.ask.answers.pictures import describe_check, judge_pictures
from kilocam.ask.answers.unknown_things import add_unknown_things
from kilocam.ask.coverage import measure_recorded_us
from kilocam.ask.coverage_text import is_complete
from kilocam.ask.headline import Doubt, mark_doubt, split_sentences
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion
from kilocam.ask.plan_result import MAX_CITATIONS, PlanResult
from kilocam.ask.text_format import (
    format_camera,
    format_period,
    format_range,
    join_first,
    join_parts,
)
from kilocam.ask.types import Reply
from kilocam.ask.wording.answer_text import format_answer
from kilocam.ask.wording.event_text import describe_subject
from kilocam.ask.wording.match_text import describe_matches, describe_scope
from kilocam.core import DAY_US, HOUR_US, SECOND_US, Span
from kilocam.core.languages import capitalise, translate
from kilocam.events.search.clock_times import local_time_us

_MAX_PARTS = 32 * 24
_SHOWN = 4
_MAX_TIED = 20
"""Of more with the same count, the rest is given as a number."""
_MAX_LISTED = 31
_DEFAULT_DAYS = 7


async def compare_counts(finder: EventFinder, plan: QuestionPlan, limit_s: float) -> Reply:
    """Compare the number of events with that of `plan.versus`."""
    assert plan.versus is not None
    first, first_note = await _find_side(finder, plan, limit_s / 2)
    second, second_note = await _find_side(finder, plan.versus, limit_s / 2)
    sides = first, second
    counts = [await _count(finder, side, side.to_us) for side in sides]
    texts = {
        "first": describe_matches(first, counts[0]),
        "second": describe_matches(second, counts[1]),
    }
    missing = dict.fromkeys(
        translate("Missing {when}: {gaps}", when=side.when, gaps=side.missing_text)
        for side in sides
        if not side.is_complete
    )
    if missing or finder.unchecked_count:
        text = translate("Found: {first}, and {second}. The comparison is not proven.", **texts)
        mark_doubt(Doubt.UNCHECKED, split_sentences(text)[-1])
    elif counts[0] > counts[1]:
        text = translate("More: {first}, against {second}.", **texts)
    elif counts[0] < counts[1]:
        text = translate("Fewer: {first}, against {second}.", **texts)
    else:
        text = translate("As many: {first}, and {second}.", **texts)
    fair = await _compare_same_length(finder, first, second)
    text = join_parts(text, fair, *missing, first_note, second_note)
    cited = {e.id: e for side in sides for e in side.events[: MAX_CITATIONS // 2]}
    reply, other = (finder.make_reply(side, text, list(cited.values())) for side in sides)
    if other.cameras == reply.cameras:
        return reply
    return replace(
        reply, coverage=f"{reply.coverage} {other.coverage}", cameras=reply.cameras + other.cameras
    )


async def _count(finder: EventFinder, side: PlanResult, to_us: int) -> int:
    if side.has_all and not side.plan.further.rules:
        return sum(each.start_us < to_us for each in side.events)
    return total_count(await count_events(finder, side, (side.from_us or 0, to_us)))


async def _compare_same_length(finder: EventFinder, *sides: PlanResult) -> str:
    """Half of today is no match for all of yesterday: count yesterday up to the same time."""
    over, running = sorted(sides, key=lambda side: side.to_us)
    if over.from_us is None or running.from_us is None:
        return ""
    until_us = over.from_us + finder.now_us - running.from_us
    if running.to_us < finder.now_us - SECOND_US or not over.from_us < until_us < over.to_us:
        return ""
    if over.to_us > running.from_us:
        return ""
    part = replace(over, when=format_period(over.from_us, until_us, finder.now_us))
    matches = describe_matches(part, await _count(finder, over, until_us))
    return translate("In a time of the same length: {matches}.", matches=matches)


async def _find_side(
    finder: EventFinder, plan: QuestionPlan, limit_s: float
) -> tuple[PlanResult, str]:
    """Return the events to count, and a sentence about the model that has chosen them."""
    found = await finder.find(replace(plan, intent=Intent.COUNT))
    if (judged := await judge_pictures(finder, found, limit_s)) and judged.candidates.has_all:
        return judged.matches, describe_check(judged)
    if plan.description or plan.unseen or (plan.words and not plan.searches_text):
        raise UnsupportedQuestion(
            translate("I can't recognise that in all of these events, so I can't compare it.")
        )
    return await finder.with_coverage(found), ""


async def find_busiest(finder: EventFinder, plan: QuestionPlan, limit_s: float) -> Reply:
    """Name the hour, day or camera with the most events, or with the fewest."""
    plan, bounds = _divide_period(finder, plan)
    found, note = await _find_side(finder, plan, limit_s)
    counts = await count_events(finder, found, bounds)
    if not counts:
        text, cited = format_answer(found)
        reply = finder.make_reply(found, join_parts(text, note), cited)
        return await add_unknown_things(finder, found, reply)
    by_camera = plan.unit == "camera"
    totals = Counter(dict.fromkeys(_watched_parts(finder, found, bounds), 0))
    for each in counts:
        for part, count in each.by_part.items():
            key = (each.camera if by_camera else "", part)
            if key in totals or not plan.fewest:
                totals[key] += count
    if not totals:
        raise UnsupportedQuestion(translate("Too little was recorded to name the quietest."))
    names = {key: _name_part(key, bounds, plan, finder.now_us) for key in sorted(totals)}
    if plan.ever and plan.unit == "hour":  # a habit: the same hours of all days count together
        names = {key: _name_hour(bounds[key[1]], finder.zone) for key in names}
    sums = Counter[str]()
    for key, name in names.items():
        sums[name] += totals[key]
    sign = 1 if plan.fewest else -1
    ranked = sorted(names, key=lambda key: (sign * sums[names[key]], sign * totals[key]))
    order = [e for e in dict.fromkeys(names[key] for key in ranked) if sums[e] or plan.fewest]
    shown = [f"{name} ({sums[name]})" for name in order]
    tied = sum(sums[name] == sums[order[0]] for name in order)
    first, others = join_first(shown[:tied], _MAX_TIED), shown[tied:_SHOWN]
    camera, part = ranked[0]
    own = (each for each in found.events if each.camera == camera and found.has_all)
    hours = Counter(_name_hour(each.start_us, finder.zone) for each in own).most_common(1)
    text = join_parts(
        translate("Quietest: {first}.", first=first)
        if plan.fewest
        else translate("Busiest: {first}.", first=first),
        translate("Its busiest hour: {range}.", range=hours[0][0])
        if hours and tied == 1 and not plan.fewest
        else "",
        translate("Next: {others}.", others="; ".join(others)) if others else "",
        translate("In all: {matches}.", matches=describe_matches(found, total_count(counts))),
        found.missing_text,
        note,
    )
    best = replace(found, from_us=bounds[part], to_us=bounds[part + 1])
    if not found.has_all:
        narrowed = replace(plan, intent=Intent.FIND, cameras=(camera,) if camera else plan.cameras)
        best = await finder.find_again(best, narrowed)
    cited = [e for e in best.events if bounds[part] <= e.start_us < best.to_us]
    return finder.make_reply(found, text, [e for e in cited if camera in ("", e.camera)])


async def count_for_each(finder: EventFinder, plan: QuestionPlan, limit_s: float) -> Reply:
    """Give a number for each hour, day or camera, or name those without any event."""
    assert plan.per
    plan, bounds = _divide_period(finder, replace(plan, unit=plan.per, intent=Intent.COUNT))
    found, note = await _find_side(finder, plan, limit_s)
    totals = await _count_parts(finder, found, bounds)
    names = {key: _name_part(key, bounds, plan, finder.now_us) for key in totals}
    empty = [key for key, count in totals.items() if not count]
    unsure = [key for key in empty if finder.unchecked_count or not _is_covered(found, key, bounds)]
    doubt = found.missing_text
    if unsure:
        parts = join_first([names[key] for key in unsure], _SHOWN)
        doubt = translate("Footage or analysis is missing, so I can't tell: {parts}.", parts=parts)
    if plan.fewest:
        sure = join_first([names[key] for key in empty if key not in unsure], _MAX_LISTED)
        scope = {"things": describe_subject(found.plan, 2), **describe_scope(found)}
        if sure:
            headline = translate(
                "No {things} were found{where}{when}: {parts}.", parts=sure, **scope
            )
        elif unsure:
            headline = translate("I can't tell.")
        else:
            headline = translate("None: each of them had {things}{where}{when}.", **scope)
    else:
        listed = [f"{names[key]} ({count})" for key, count in totals.items() if key not in unsure]
        if len(listed) > _MAX_LISTED:
            listed = [f"{names[key]} ({count})" for key, count in totals.items() if count]
        matches = capitalise(describe_matches(found, sum(totals.values())))
        headline = f"{matches}: {join_first(listed, _MAX_LISTED)}." if listed else f"{matches}."
        if len(unsure) == len(totals):
            headline = translate("I can't tell.")
        elif plan.per != "camera":
            mean = f"{sum(totals.values()) / (len(totals) - len(unsure)):.1f}".split(".")
            average = translate(
                "On average {number} a day."
                if plan.per == "day"
                else "On average {number} an hour.",
                number=translate("{whole}.{tenths}", whole=mean[0], tenths=mean[1]),
            )
            headline = join_parts(headline, average)
    details = join_parts(found.missing_text if unsure else "", note)
    cited = () if plan.fewest and empty else found.events
    reply = divided_reply(finder, found, cited, headline=headline, doubt=doubt, details=details)
    if plan.fewest and empty:  # the answer denies something, whatever the other parts had
        cameras = tuple(camera for camera, _ in empty if camera) or plan.cameras
        found = replace(found, events=(), plan=replace(found.plan, cameras=cameras))
    return await add_unknown_things(finder, found, reply)


async def _count_parts(
    finder: EventFinder, found: PlanResult, bounds: Sequence[int]
) -> dict[tuple[str, int], int]:
    """Return the count of each part that is asked for: times in order, or cameras by count."""
    plan, by_camera = found.plan, found.plan.unit == "camera"
    spans = [Span(start_us=start_us, end_us=end_us) for start_us, end_us in pairwise(bounds)]
    totals = Counter(
        {
            (camera, part): 0
            for camera in ((plan.cameras or finder.names) if by_camera else [""])
            for part, span in enumerate(spans)
            if plan.hours is None or active_parts(plan.hours, span, finder.zone)
        }
    )
    # As in a plain count, what began earlier and was still there counts too.
    for each in await count_events(finder, found, [0, *bounds[1:]] if found.has_all else bounds):
        totals.update({(each.camera * by_camera, part): n for part, n in each.by_part.items()})
    if plan.fewest and not plan.further.rules:  # an hour in which somebody stayed is not empty
        for event in found.events:
            first, last = (bisect_right(bounds, at) - 1 for at in (event.start_us, event.end_us))
            keys = ((event.camera * by_camera, part) for part in range(first, last + 1))
            totals.update(key for key in keys if key in totals)
    return dict(totals.most_common() if by_camera else sorted(totals.items()))


def _is_covered(found: PlanResult, key: tuple[str, int], bounds: Sequence[int]) -> bool:
    """Whether an event in this part would have been noticed."""
    camera, part = key
    start_us, end_us = bounds[part : part + 2]
    is_alone = camera and not found.plan.related
    recorded = [
        replace(each, gaps=())
        for each in found.coverage
        if (each.camera == camera or not is_alone)
        and measure_recorded_us(start_us, end_us, each.gaps)
        > max(0, end_us - start_us - MAX_UNSEEN_US)
    ]
    return not found.is_partial and is_complete(recorded, 1 if is_alone else found.cameras)


def _divide_period(finder: EventFinder, plan: QuestionPlan) -> tuple[QuestionPlan, list[int]]:
    """Return the plan with a period that suits its unit, and the bounds of the parts."""
    if plan.from_us is None and (plan.unit == "day" or plan.ever):
        # Footage is checked for 168 hours, and a count for each day needs that of all of them.
        back = _DEFAULT_DAYS - bool(plan.per)
        day = _local(finder.now_us, finder.zone).date() - timedelta(days=back)
        plan = replace(plan, from_us=local_time_us(day, 0, finder.zone), to_us=finder.now_us)
    from_us, to_us = finder.search_range(plan)
    return plan, split_time(from_us or 0, min(to_us, finder.now_us), plan.unit, finder.zone)


def _watched_parts(
    finder: EventFinder, found: PlanResult, bounds: Sequence[int]
) -> list[tuple[str, int]]:
    """Return the cameras or times that can be the quietest: no footage is not the same as quiet."""
    plan = found.plan

    def is_recorded(camera: str, start_us: int, end_us: int) -> bool:
        recorded_us = [
            measure_recorded_us(max(start_us, each.start_us), end_us, each.gaps)
            for each in found.coverage
            if camera in ("", each.camera) and each.recorded
        ]
        length_us = {"hour": HOUR_US, "day": DAY_US}.get(plan.unit, end_us - start_us)
        return bool(recorded_us) and min(recorded_us) >= 0.9 * length_us

    cameras = [each.camera for each in found.coverage] if plan.unit == "camera" else [""]
    hours = plan.hours if plan.unit == "hour" else None
    return [
        (camera, part)
        for camera in cameras
        for part in range(len(bounds) - 1)
        if is_recorded(camera, bounds[part], bounds[part + 1])
        and (hours is None or hours.include(bounds[part], finder.zone))
    ]


def _name_part(key: tuple[str, int], bounds: Sequence[int], plan: QuestionPlan, now_us: int) -> str:
    camera, part = key
    if camera:
        return format_camera(camera)
    span = bounds[part], bounds[part + 1]
    return format_period(*span, now_us) if plan.unit == "day" else format_range(*span)


def _name_hour(at_us: int, zone: tzinfo) -> str:
    hour = _local(at_us, zone).hour
    return translate("{start} to {end}", start=f"{hour:02}:00", end=f"{hour + 1:02}:00")


def split_time(from_us: int, to_us: int, unit: str, zone: tzinfo) -> list[int]:
    """Return the start, the starts of the local hours or days after it, and the end."""
    if unit == "camera":
        return [from_us, to_us]
    count = (to_us - from_us) // (HOUR_US if unit == "hour" else DAY_US) + 2
    if count > _MAX_PARTS:
        raise UnsupportedQuestion(translate("That time is too long. Name a shorter one."))
    first = _local(from_us, zone)
    if unit == "hour":
        hour_us = int(first.replace(minute=0, second=0).timestamp()) * SECOND_US
        starts = [hour_us + number * HOUR_US for number in range(1, count)]
    else:
        starts = [local_time_us(first.date() + timedelta(n), 0, zone) for n in range(1, count + 1)]
    return [from_us, *(each for each in starts if each < to_us), to_us]


def _local(at_us: int, zone: tzinfo) -> datetime:
    return datetime.fromtimestamp(at_us // SECOND_US, zone)
