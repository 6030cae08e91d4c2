"""The tool `count`. Models are poor at arithmetic, so it gives every figure that they may want."""

from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from itertools import chain, pairwise
from statistics import fmean

from kilocam.alerts.active_times import active_parts
from kilocam.ask.answers.comparisons import split_time
from kilocam.ask.answers.counts import count_events, is_countable, total_count
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.coverage import measure_recorded_us
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.public_results import CountRow, Grouping
from kilocam.ask.reads.types import list_films
from kilocam.ask.text_format import format_camera, format_period, format_weekday, join_first
from kilocam.ask.tools.arguments import CountArguments
from kilocam.ask.tools.evidence import WEEKDAYS, Evidence, Outcome
from kilocam.ask.tools.filters import (
    describe_scope,
    describe_seen,
    find_matches,
    make_chips,
    make_plan,
)
from kilocam.ask.wording.event_text import name_class
from kilocam.ask.wording.match_text import describe_matches
from kilocam.core import DAY_US, Span
from kilocam.core.languages import capitalise
from kilocam.core.types.object_classes import TEXT
from kilocam.events.moves import is_parked_thing
from kilocam.events.search.clock_times import local_time_us

_DEFAULT_DAYS = 7
_MAX_GROUPS, _MAX_CAMERAS, _EXAMPLES = 62, 8, 3
_MIN_DAYS_FOR_TREND = 4
_STEADY = 0.1
"""A smaller change between the halves of a time is no trend."""


@dataclass(frozen=True, slots=True)
class _Part:
    """A time within one day or hour, and within the wanted hours or not."""

    span: Span
    is_wanted: bool
    recorded_us: int


@dataclass(slots=True)
class _Group:
    label: str
    """For the user."""
    count: int = 0
    length_us: int = 0
    recorded_us: int = 0

    @property
    def is_known(self) -> bool:
        """As for a denial, a zero needs footage of half of the time."""
        return bool(self.count) or 0 < self.length_us <= 2 * self.recorded_us


@dataclass(frozen=True, slots=True)
class _Tally:
    """The events within the wanted hours."""

    by_part: Sequence[int]
    by_camera: Counter[str]
    by_class: Counter[str]
    all_hours_count: int


async def count(evidence: Evidence, given: CountArguments, limit_s: float) -> Outcome:
    """Count the events of a filter that began in its time."""
    finder, by, plan = evidence.finder, given.by, await _make_plan(evidence, given)
    # The other hours give the share, unless their pictures would have to be checked.
    searched = plan if plan.may_need_pictures else replace(plan, hours=None)
    matches = await find_matches(finder, searched, limit_s, is_one_page=is_countable(searched))
    parts = _divide(finder, replace(matches.found, plan=plan), by)
    tally, starts = await _tally(finder, matches.found, parts), [e.span.start_us for e in parts[1:]]
    events = [e for e in matches.found.events if parts[bisect_right(starts, e.start_us)].is_wanted]
    found, total = replace(matches.found, plan=plan, events=events), sum(tally.by_part)
    if by == "camera":
        groups = _group_cameras(finder, found, tally.by_camera)
    elif by == "class":
        groups = {e: _Group(name_class(e, 2), many) for e, many in tally.by_class.most_common()}
    else:
        groups = _group_times(evidence, parts, tally.by_part, by) if by else {}
    lines = [
        *_describe_total(found, tally, by),
        *_describe_groups(groups, total, by),
        *_describe_days(evidence, _group_times(evidence, parts, tally.by_part, "day"), by),
        describe_seen(found),
    ]
    rows = tuple(
        CountRow(label=e.label, count=e.count if e.is_known else None) for e in groups.values()
    )
    examples = sorted(  # of the highest bar
        events,
        key=lambda e: (
            -tally.by_camera[e.camera]
            if by == "camera"
            else -tally.by_part[bisect_right(starts, e.start_us)]
        ),
    )[:_EXAMPLES]
    present = () if any(each.count == 0 for each in rows) else tally.by_class
    facts = replace(matches, found=found).make_facts(
        evidence, " ".join([given.when, ",", *lines]), present
    )
    return Outcome(
        lines=[f"{describe_scope(evidence, found)}.", *lines],
        notes=matches.notes,
        facts=replace(facts, is_empty=not total),
        text=(not total and found.blind_text) or _describe_table(found, total, rows),
        chips=make_chips(finder, plan),
        footage=tuple(evidence.add_event(each, matches.read_by) for each in examples),
        grouped_by=by,
        counts=rows[-_MAX_GROUPS:] if by == "day" else rows[:_MAX_GROUPS],
        plan=replace(plan, per=by) if by in ("day", "camera") else plan,
        found=found,
    )


async def _make_plan(evidence: Evidence, given: CountArguments) -> QuestionPlan:
    plan = await make_plan(evidence.finder, given, Intent.COUNT)
    if not (plan.labels or plan.text):  # a sign that hangs there is no activity
        plan = plan.with_further(excluded_classes=(*plan.further.excluded_classes, TEXT))
    if given.when:
        return plan
    first_day = evidence.local((plan.to_us or 0) - 1).date() - timedelta(_DEFAULT_DAYS - 1)
    from_us = local_time_us(first_day, 0, evidence.finder.zone)
    return replace(plan, from_us=max(plan.from_us or 0, from_us))


async def _tally(finder: EventFinder, found: PlanResult, parts: Sequence[_Part]) -> _Tally:
    # As in a list, what began earlier and was still there counts too.
    first_us = 0 if found.has_all else parts[0].span.start_us
    counts = await count_events(finder, found, [first_us, *(each.span.end_us for each in parts)])
    by_part, by_camera, by_class = [0] * len(parts), Counter[str](), Counter[str]()
    is_wanted = [each.is_wanted for each in parts]
    for each in counts:
        own = 0
        for at, many in each.by_part.items():
            if is_wanted[at]:
                by_part[at] += many
                own += many
        by_camera[each.camera] += own
        by_class[each.label] += own
    return _Tally(by_part, +by_camera, +by_class, total_count(counts))


def _describe_total(found: PlanResult, tally: _Tally, by: Grouping) -> Iterator[str]:
    total, at_all_hours = sum(tally.by_part), tally.all_hours_count
    yield f"Total: {total}."
    parked = sum(map(is_parked_thing, found.events))
    if parked and found.has_all:
        yield f"Parked: {parked} of these; others: {len(found.events) - parked}."
    if found.plan.hours and not found.plan.may_need_pictures and at_all_hours:
        yield f"That is {_percent(total, at_all_hours)} of the {at_all_hours} at all times."
    if by != "camera" and total:
        busiest = tally.by_camera.most_common(_MAX_CAMERAS)
        yield f"Busiest cameras: {', '.join(f'{camera} {many}' for camera, many in busiest)}."
        least = busiest[-1][1]
        if more := sum(many >= least for many in tally.by_camera.values()) - len(busiest):
            yield f"{more} more cameras have {least} too."


def _divide(finder: EventFinder, found: PlanResult, by: Grouping) -> list[_Part]:
    hours, whole = found.plan.hours, Span(start_us=found.from_us or 0, end_us=found.to_us)
    active = active_parts(hours, whole, finder.zone) if hours else [whole]
    edges = [*chain(*((each.start_us, each.end_us) for each in active))]
    unit = "hour" if by == "hour" else "day"
    bounds = sorted({*split_time(whole.start_us, whole.end_us, unit, finder.zone), *edges})
    spans = (Span(start_us=start_us, end_us=end_us) for start_us, end_us in pairwise(bounds))
    return [
        _Part(e, bisect_right(edges, e.start_us) % 2 == 1, _measure_recorded(finder, found, e))
        for e in spans
    ]


def _measure_recorded(finder: EventFinder, found: PlanResult, span: Span, camera: str = "") -> int:
    """Return for how long an average camera has recorded in a time.

    Only the last week is checked. Before it, a live camera is taken to record since it was added.
    """
    films, lengths = list_films(finder.cameras) if finder.imported else (), []
    for each in found.coverage:
        if camera in ("", each.camera):
            from_us, to_us = max(span.start_us, each.start_us), min(span.end_us, each.end_us)
            checked_us = measure_recorded_us(from_us, to_us, each.gaps) if from_us < to_us else 0
            first_us = max(span.start_us, finder.added_us[each.camera])
            earlier_us = max(0, min(span.end_us, each.start_us) - first_us) * (
                each.camera not in films
            )
            lengths.append(0 if each.recorded is None else checked_us + earlier_us)
    return sum(lengths) // max(1, len(lengths))


def _group_times(
    evidence: Evidence,
    parts: Sequence[_Part],
    counts: Sequence[int],
    by: Grouping,
) -> dict[str, _Group]:
    """Return the groups in order of time, by their names for the model."""
    finder = evidence.finder

    def name_day(at_us: int) -> tuple[int, str, str]:
        start_us = local_time_us(evidence.local(at_us).date(), 0, finder.zone)
        end_us = local_time_us(evidence.local(start_us + DAY_US * 3 // 2).date(), 0, finder.zone)
        label = format_period(start_us, end_us, finder.now_us)
        return start_us, evidence.name_day(at_us), label

    def name_hour(at_us: int) -> tuple[int, str, str]:
        hour = evidence.local(at_us).hour
        return hour, f"{hour:02}:00 to {hour + 1:02}:00", f"{hour:02}:00"

    def name_weekday(at_us: int) -> tuple[int, str, str]:
        day = evidence.local(at_us).weekday()
        return day, WEEKDAYS[day], format_weekday(day)

    namers: dict[str, Callable[[int], tuple[int, str, str]]] = {
        "day": name_day,
        "hour": name_hour,
        "weekday": name_weekday,
    }
    groups: dict[tuple[int, str], _Group] = {}
    for at, part in enumerate(parts):
        if part.is_wanted:
            rank, name, label = namers[by](part.span.start_us)
            group = groups.setdefault((rank, name), _Group(label))
            group.count += counts[at]
            group.length_us += part.span.end_us - part.span.start_us
            group.recorded_us += part.recorded_us
    return {name: groups[rank, name] for rank, name in sorted(groups)}


def _group_cameras(
    finder: EventFinder, found: PlanResult, counts: Counter[str]
) -> dict[str, _Group]:
    whole = Span(start_us=found.from_us or 0, end_us=found.to_us)
    groups = {
        each: _Group(format_camera(each), counts[each], whole.end_us - whole.start_us)
        for each in sorted(found.plan.cameras or finder.names, key=lambda each: -counts[each])
    }
    for each in found.coverage:
        if each.camera in groups:
            groups[each.camera].recorded_us = _measure_recorded(finder, found, whole, each.camera)
    return groups


def _describe_groups(groups: Mapping[str, _Group], total: int, by: Grouping) -> Iterator[str]:
    known = {name: each.count for name, each in groups.items() if each.is_known}
    if not known:
        return
    shown = [*known.items()][-_MAX_GROUPS:] if by == "day" else [*known.items()][:_MAX_GROUPS]
    yield from (f"{name}: {many} ({_percent(many, total)})" for name, many in shown)
    if missing := [name for name in groups if name not in known]:
        names = "the other hours" if by == "hour" else join_first(missing, _MAX_CAMERAS)
        yield f"Not known, for lack of footage: {names}."
    most, fewest = max(known.values()), min(known.values())
    for word, extreme in (("Most", most), ("Fewest", fewest)) if most > fewest else ():
        names = join_first([name for name, many in known.items() if many == extreme], _MAX_CAMERAS)
        yield f"{word}: {names}."
    if len(known) == 2:
        yield f"Difference: {most - fewest}."


def _describe_days(evidence: Evidence, days: Mapping[str, _Group], by: Grouping) -> Iterator[str]:
    counts = [each.count for each in days.values() if each.is_known]
    if len(days) > 1 and counts:
        yield f"Average: {fmean(counts):.1f} a day, on the {len(counts)} days with footage."
    today = days.get(evidence.name_day(evidence.finder.now_us))
    whole = counts[:-1] if today and today.is_known else counts
    if by == "day" and len(whole) >= _MIN_DAYS_FOR_TREND:
        half = len(whole) // 2
        early, late = fmean(whole[:half]), fmean(whole[-half:])
        trend = "up" if late > early else "down"
        trend = "steady" if abs(late - early) <= _STEADY * early else trend
        change = f" ({_percent(abs(late - early), early)})" if early else ""
        yield (
            f"Trend of whole days: {trend}{change}, from {early:.1f} a day in the first {half} "
            f"days to {late:.1f} in the last {half} days."
        )


def _percent(part: float, whole: float) -> str:
    return f"{100 * part / (whole or 1):.0f} %"


def _describe_table(found: PlanResult, total: int, rows: Sequence[CountRow]) -> str:
    listed = join_first([f"{e.label} ({e.count})" for e in rows if e.count], _MAX_GROUPS // 2)
    matches = capitalise(describe_matches(found, total))
    return f"{matches}: {listed}." if listed else f"{matches}."
