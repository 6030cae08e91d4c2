"""Makes one event of an object that two analyses have seen."""

from collections.abc import Mapping
from dataclasses import replace

from kilocam.analysis.detection.pipeline import WindowFindings
from kilocam.core.types.geometry import iou
from kilocam.core.types.object_classes import kind_of_label
from kilocam.events.kinds.analysis_results import Contribution

_SAME_PICTURE_US, _SAME_OVERLAP = 250_000, 0.5


def is_same_object(one: Contribution, other: Contribution) -> bool:
    """Whether two contributions have the same kind, and nearly the same box at one time."""
    return kind_of_label(one.label) == kind_of_label(other.label) and any(
        abs(a.at_us - b.at_us) < _SAME_PICTURE_US and iou(a.box, b.box) > _SAME_OVERLAP
        for a in one.boxes
        for b in other.boxes
    )


def rename_events(findings: WindowFindings, ids: Mapping[str, str]) -> WindowFindings:
    """Replace event ids by `ids`, so that objects continue those events and open none."""
    by_id = {ids.get(each.event_id, each.event_id): each for each in findings.objects}
    objects = tuple(
        replace(each, event_id=id_, opens=each.opens and id_ == each.event_id)
        for id_, each in by_id.items()
    )
    pictures = tuple(
        picture._replace(
            boxes=tuple(
                box._replace(event_id=ids.get(box.event_id, box.event_id)) for box in picture.boxes
            )
        )
        for picture in findings.pictures
    )
    return replace(findings, objects=objects, pictures=pictures)
