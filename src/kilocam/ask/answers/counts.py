"""Counts the events of a plan by camera, class and time, however many they are."""

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Sequence

from kilocam.ask.caller_data import CallerData
from kilocam.ask.plan import QuestionPlan, UnsupportedQuestion
from kilocam.ask.plan_result import PlanResult
from kilocam.core.languages import translate
from kilocam.core.types.analysis_results import TEXT
from kilocam.core.types.object_classes import CAMERA_GROUPS, KIND_OF
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.types import EventFilter
from kilocam.reports.digest.daily_digest import EventCounts

_SEEN_AS = {**CAMERA_GROUPS, "motion": tuple(KIND_OF)}
"""Labels of a camera's own detections, and those that analysis gives the same objects."""


def is_countable(plan: QuestionPlan) -> bool:
    """Whether the database can count its events without reading them."""
    return not (
        plan.filters_after_reading or plan.text or plan.plates or {TEXT, CYCLIST} & set(plan.labels)
    )


async def count_events(
    data: CallerData, found: PlanResult, bounds: Sequence[int]
) -> Sequence[EventCounts]:
    """Count the events that began between these times.

    Raises:
        UnsupportedQuestion: there are too many to read, and the database cannot count them.
    """
    plan = found.plan
    if found.has_all:
        parts: dict[tuple[str, str], Counter[int]] = defaultdict(Counter)
        for event in found.events:
            if bounds[0] <= event.start_us < bounds[-1]:
                parts[event.camera, event.label][bisect_right(bounds, event.start_us) - 1] += 1
        return [EventCounts(camera=k[0], label=k[1], by_part=each) for k, each in parts.items()]
    if not is_countable(plan):
        raise UnsupportedQuestion(
            translate("There are too many events to compare. Name a camera or a shorter time.")
        )
    wanted = EventFilter(cameras=plan.cameras, labels=plan.class_names, zones=plan.zones)
    return _without_doubles(await data.counts(wanted, bounds))


def total_count(counts: Sequence[EventCounts]) -> int:
    """Add up all cameras, classes and times."""
    return sum(sum(each.by_part.values()) for each in counts)


def _without_doubles(counts: Sequence[EventCounts]) -> list[EventCounts]:
    """Count a camera's own detections only as far as they exceed those of analysis."""
    by_key = {(each.camera, each.label): Counter(each.by_part) for each in counts}
    for (camera, label), own in by_key.items():
        for other in _SEEN_AS.get(label, ()):
            own.subtract(by_key.get((camera, other), {}))
    return [EventCounts(camera=k[0], label=k[1], by_part=+own) for k, own in by_key.items() if +own]
