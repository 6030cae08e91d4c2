"""Relabels a person as an unknown thing if the detector saw them only briefly and unsurely.

Live analysis must decide at once. A file shows that nothing followed, as with a deer that turns
away. The event stays, as an unknown thing.
"""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.analysis.detection.pipeline import WindowFindings
from kilocam.analysis.detection.tracking.tracked_object import LOST_US
from kilocam.analysis.imports.joined_parts import group_by_event
from kilocam.analysis.imports.types import ImportOutcome
from kilocam.core.types.geometry import iou
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.events.kinds.analysis_results import Contribution

_MOMENT_US, _SURE_SCORE = 1_500_000, 0.6


def relabel_glimpses(outcome: ImportOutcome, start_us: int, end_us: int) -> ImportOutcome:
    """Take the class from a person who was seen only for a moment, unsure and at one place.

    `outcome` covers `start_us` to `end_us`. A person near one of these ends keeps the class, as
    they may have been there for longer.
    """
    objects = [each for findings, _ in outcome.analysed for each in findings.objects]
    own = group_by_event(objects)
    objects += (each for each in outcome.shared if _adjoins(each, own.get(each.event_id, ())))
    glimpses = {
        id_
        for id_, seen in group_by_event(sorted(objects, key=lambda each: each.first_us)).items()
        if _is_glimpse(seen)
        and min(seen[0].first_us - start_us, end_us - seen[-1].last_us) > _MOMENT_US
    }

    def relabel(findings: WindowFindings) -> WindowFindings:
        named = (
            replace(e, label=UNKNOWN) if e.event_id in glimpses else e for e in findings.objects
        )
        return replace(findings, objects=tuple(named))

    return replace(outcome, analysed=[(relabel(each), rest) for each, rest in outcome.analysed])


def _adjoins(shared: Contribution, own: Sequence[Contribution]) -> bool:
    """Other sights in the overlap are for the neighbour to judge, which saw the object come."""
    return any(
        max(each.first_us - shared.last_us, shared.first_us - each.last_us) <= LOST_US
        for each in own
    )


def _is_glimpse(seen: Sequence[Contribution]) -> bool:
    first, last = seen[0].boxes[0], seen[-1].boxes[-1]
    return (
        last.at_us - first.at_us < _MOMENT_US
        and iou(first.box, last.box) > 0
        and all(each.score < _SURE_SCORE for each in seen)
        and any(each.label == "person" for each in seen)
    )
