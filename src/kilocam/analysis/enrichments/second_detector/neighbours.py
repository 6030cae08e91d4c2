"""Finds the events beside a box, so that the second detector gives no object two events."""

from collections.abc import Iterable

from kilocam.core.types.geometry import Box, grow_box, intersection
from kilocam.events.kinds.analysis_results import Contribution

MAX_APART_US = 3_000_000
"""An event that was not seen for longer says nothing about a picture, unless it stands still."""
MIN_SHARED = 0.2
"""Of the smaller box."""


def events_beside(
    known: Iterable[Contribution], box: Box, at_us: int, margin: float
) -> list[Contribution]:
    """The events in a box or its margin at a time; the margin is a share of the box's sides."""
    around, beside = grow_box(box, margin), []
    for each in known:
        nearest = min(each.boxes, key=lambda one: abs(one.at_us - at_us))
        smaller = min(box[2] * box[3], nearest.box[2] * nearest.box[3])
        is_present = each.still or abs(nearest.at_us - at_us) <= MAX_APART_US
        if is_present and intersection(around, nearest.box) >= MIN_SHARED * smaller:
            beside.append(each)
    return beside
