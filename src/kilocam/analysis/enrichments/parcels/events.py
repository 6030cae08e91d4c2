"""Makes the event of a verdict, and links it to the person who was there."""

from collections.abc import Iterable

from kilocam.analysis.enrichments.lasting_changes.detector import LastingChange
from kilocam.analysis.enrichments.parcels.verdicts import ParcelVerdict
from kilocam.analysis.types import event_id
from kilocam.core import CameraKey
from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import PACKAGE
from kilocam.events.kinds.analysis_results import Contribution, TimedBox
from kilocam.events.kinds.event_attributes import DELIVERED
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL

PERSON_MARGIN_US = 5_000_000
"""The detector often misses somebody who bends down, so the time around a change counts too."""
MAX_REACH = 2.0
"""Between a person's box and the parcel, in heights of the person: parcels are also thrown."""
_ASPECT = 16 / 9


def parcel_contribution(
    key: CameraKey, verdict: ParcelVerdict, box: Box, person_event: str
) -> Contribution:
    """The whole event. Its best picture shows the parcel, also if that was taken."""
    place, is_delivered = verdict.place, verdict.state == DELIVERED
    shown_us = place.at_us if is_delivered else place.before_us
    boxes = [
        TimedBox(at_us=at_us, box=box, score=verdict.score, quality=float(at_us == shown_us))
        for at_us in sorted({shown_us, place.since_us})
    ]
    return Contribution(
        event_id=event_id(key, boxes[0].at_us, int(place.cells.argmax()), verdict.state),
        opens=True,
        label=PACKAGE,
        still=False,
        boxes=boxes,
        state=verdict.state,
        person_event=person_event,
        found_by=DESCRIPTION_MODEL,
    )


def find_person(place: LastingChange, objects: Iterable[Contribution]) -> str:
    """The event of the person who came nearest while a place changed; empty if nobody was near."""
    candidates = [
        (round(reach + apart_us / PERSON_MARGIN_US, 1), _foot_distance(seen.box, place.box), each)
        for each in objects
        if each.label == "person"
        for seen in each.boxes
        if (reach := _gap(seen.box, place.box) / max(seen.box[3], 1e-3)) <= MAX_REACH
        if (apart_us := max(0, place.before_us - seen.at_us, seen.at_us - place.since_us))
        <= PERSON_MARGIN_US
    ]
    return min(candidates, key=lambda each: each[:2])[2].event_id if candidates else ""


def _gap(a: Box, b: Box) -> float:
    """In heights of the picture; 0 if the boxes touch."""
    x, y = (max(0.0, a[n] - b[n] - b[n + 2], b[n] - a[n] - a[n + 2]) for n in (0, 1))
    return max(x * _ASPECT, y)


def _foot_distance(a: Box, b: Box) -> float:
    """Somebody who only passes in front of a parcel, or behind it, stands at another height."""
    return abs(a[1] + a[3] - b[1] - b[3])
