"""Chooses the pictures of a person's event in which the face is searched. Does no I/O."""

from collections.abc import Iterable, Sequence

from kilocam.analysis.enrichments.faces.types import (
    MIN_FACE_PIXELS,
    MIN_SPACING_US,
    PICTURES_PER_TASK,
    PersonPicture,
)
from kilocam.core.types.geometry import Box
from kilocam.core.units import SECOND_US
from kilocam.events.kinds.analysis_results import Contribution, TimedBox

PERSON = "person"
STILL_US = 35 * SECOND_US
"""Somebody who stands still has one box in this time."""
FOLLOWING_US = SECOND_US
"""The footage of a task goes on for so long after its last box."""


def may_show_face(person: Box, picture_size: tuple[int, int]) -> bool:
    """Whether a face could be wide enough. A slim box is a whole body, perhaps of a child."""
    width, height = person[2] * picture_size[0], person[3] * picture_size[1]
    return (height / 7 if height > 2 * width else min(width, height) / 2) >= MIN_FACE_PIXELS


def is_apart(at_us: int, others_us: Iterable[int]) -> bool:
    """Whether a picture counts beside others."""
    return all(abs(at_us - each) >= MIN_SPACING_US for each in others_us)


def best_boxes(boxes: Iterable[TimedBox], limit: int) -> list[TimedBox]:
    """The best ones that are apart, the best first."""
    chosen: list[TimedBox] = []
    for box in sorted(boxes, key=lambda each: (each.quality, each.score), reverse=True):
        if len(chosen) < limit and is_apart(box.at_us, (each.at_us for each in chosen)):
            chosen.append(box)
    return chosen


def boxes_of_task(boxes: Sequence[TimedBox]) -> list[TimedBox]:
    """The first box and those around it, in order of time: decoding costs more than the search."""
    near = [each for each in boxes if abs(each.at_us - boxes[0].at_us) <= SECOND_US]
    return sorted(near[:PICTURES_PER_TASK], key=lambda each: each.at_us)


def with_neighbours(event_id: str, box: TimedBox, objects: Sequence[Contribution]) -> PersonPicture:
    """Add where the other people are, from the camera's objects around that time."""
    others = sorted(
        (abs(other.at_us - box.at_us), each.event_id, each.still, other.box)
        for each in objects
        if each.label == PERSON and each.event_id != event_id
        for other in each.boxes
    )
    nearest = {id_: (gap_us, still, place) for gap_us, id_, still, place in reversed(others)}
    neighbours = [
        place
        for gap_us, still, place in nearest.values()
        if gap_us <= (STILL_US if still else SECOND_US)
    ]
    return PersonPicture(at_us=box.at_us, box=box.box, neighbours=neighbours)
