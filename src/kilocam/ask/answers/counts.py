"""Counts the events of a plan by camera, class and time, however many they are."""

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Sequence
from itertools import pairwise

from kilocam.ask.answers.condition_checks import is_excluded, needs_neighbours
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.plan import QuestionPlan, UnsupportedQuestion
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.text_format import join_parts
from kilocam.ask.wording.match_text import describe_matches, describe_shares
from kilocam.core.languages import capitalise, translate
from kilocam.core.types.object_classes import CAMERA_GROUPS, KIND_OF, TEXT
from kilocam.events.kinds.event_attributes import STATE
from kilocam.events.reports.digest.daily_digest import EventCounts
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.types import EventFilter

_MAX_HIT_READS = 40
_SEEN_AS = {**CAMERA_GROUPS, "motion": tuple(KIND_OF)}
"""Labels of a camera's own detections, and those that analysis gives the same objects."""


def is_countable(plan: QuestionPlan) -> bool:
    """Whether the database can count its events without reading them."""
    return not plan.further.rules and _needs_no_events(plan)


def are_hits_countable(plan: QuestionPlan) -> bool:
    """The same for the hits of its rules."""
    return bool(plan.further.rules) and not plan.zones and _needs_no_events(plan)


def _needs_no_events(plan: QuestionPlan) -> bool:
    return not (
        plan.filters_after_reading
        or plan.text
        or plan.plates
        or {TEXT, CYCLIST} & set(plan.labels)
        or plan.related
        or needs_neighbours(plan)
        or plan.is_recognised
    )


async def count_events(
    finder: EventFinder, found: PlanResult, bounds: Sequence[int]
) -> Sequence[EventCounts]:
    """Count the events that began between these times; with rules, their hits.

    Raises:
        UnsupportedQuestion: there are too many to read, and the database cannot count them.
    """
    plan, checks = found.plan, finder.conditions
    parts: dict[tuple[str, str], Counter[int]] = defaultdict(Counter)
    read_count = len(checks.rules_of(plan)) * (len(bounds) - 1)
    if found.has_all:
        moments = [(each.camera, each.label, each.start_us) for each in found.events]
        if plan.further.rules:
            moments = [(camera, hit.label, hit.at_us) for camera, hit in checks.hits_of(found)]
        for camera, label, at_us in moments:
            if bounds[0] <= at_us < bounds[-1]:
                parts[camera, label][bisect_right(bounds, at_us) - 1] += 1
    elif are_hits_countable(plan) and read_count <= _MAX_HIT_READS:
        for part, (from_us, to_us) in enumerate(pairwise(bounds)):
            for camera, count in await checks.count_hits(plan, from_us, to_us):
                parts[camera, count.label][part] += count.hits
    elif is_countable(plan):
        wanted = EventFilter(cameras=plan.cameras, labels=plan.class_names, zones=plan.zones)
        counts = _without_doubles(await finder.data.counts(wanted, bounds))
        return [
            each for each in counts if each.label != STATE and not is_excluded(plan, each.label)
        ]
    else:
        raise UnsupportedQuestion(
            translate("There are too many events to compare. Name a camera or a shorter time.")
        )
    return [EventCounts(camera=k[0], label=k[1], by_part=each) for k, each in parts.items()]


def total_count(counts: Sequence[EventCounts]) -> int:
    """Add up all cameras, classes and times."""
    return sum(sum(each.by_part.values()) for each in counts)


def describe_counts(found: PlanResult, counts: Sequence[EventCounts]) -> str:
    """Give the total, and its parts by class and by camera."""
    classes, cameras = Counter[str](), Counter[str]()
    for each in counts:
        classes[each.label] += total_count([each])
        cameras[each.camera] += total_count([each])
    matches = describe_matches(found, classes.total())
    return join_parts(f"{capitalise(matches)}.", *describe_shares(classes, cameras))


def _without_doubles(counts: Sequence[EventCounts]) -> list[EventCounts]:
    """Count a camera's own detections only as far as they exceed those of analysis."""
    by_key = {(each.camera, each.label): each.by_part for each in counts}
    for camera, label in list(by_key):
        for other in _SEEN_AS.get(label, ()):
            if seen := by_key.get((camera, other)):
                by_key[camera, label] = Counter(by_key[camera, label]) - Counter(seen)
    return [EventCounts(camera=k[0], label=k[1], by_part=own) for k, own in by_key.items() if own]
