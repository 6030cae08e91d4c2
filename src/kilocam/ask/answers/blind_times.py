"""A camera that was frozen, black or covered has footage, but that proves no absence."""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.coverage import AUDIO_CLASSES, describe_ranges, measure_recorded_us
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.types import CameraCoverage
from kilocam.core import Span, merge_spans
from kilocam.core.languages import translate, translate_term
from kilocam.events.types import Event, EventFilter

BLINDING_FAULTS = ("frozen", "black", "covered")
"""Faults with which a camera is recorded, but shows nothing."""


async def with_blind_times(finder: EventFinder, found: PlanResult) -> PlanResult:
    """Count the times of these faults as not analysed, if no object of a class was found."""
    if found.events or not found.coverage or AUDIO_CLASSES.issuperset(found.plan.labels):
        return found
    from_us, to_us = found.checked_us
    wanted = EventFilter(
        cameras=tuple(each.camera for each in found.coverage),
        labels=BLINDING_FAULTS,
        from_us=from_us,
        to_us=to_us,
    )
    faults, _ = await finder.data.events(wanted)
    return replace(found, coverage=tuple(_add_faults(each, faults) for each in found.coverage))


def _add_faults(coverage: CameraCoverage, faults: Sequence[Event]) -> CameraCoverage:
    problems, blind = [coverage.problem], list[Span]()
    for label in BLINDING_FAULTS:
        own = [each for each in faults if (each.camera, each.label) == (coverage.camera, label)]
        if spans := _find_times(coverage, own):
            name, ranges = translate_term("fault", label), describe_ranges(spans)
            problems.append(translate("it was {fault} from {ranges}", fault=name, ranges=ranges))
            blind += spans
    blind_us = sum(
        measure_recorded_us(each.start_us, each.end_us, coverage.gaps)
        for each in merge_spans(blind)
    )
    return replace(
        coverage,
        problem="; ".join(filter(None, problems)),
        unanalysed_us=coverage.unanalysed_us + blind_us,
    )


def _find_times(coverage: CameraCoverage, faults: Sequence[Event]) -> list[Span]:
    spans = []
    for each in faults:
        start_us = max(each.start_us, coverage.start_us)
        end_us = coverage.end_us if each.still else min(each.end_us, coverage.end_us)
        if measure_recorded_us(start_us, end_us, coverage.gaps) > 0:
            spans.append(Span(start_us=start_us, end_us=end_us))
    return merge_spans(spans)
