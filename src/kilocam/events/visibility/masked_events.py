"""Decides what masks and blurs hide of one event. `masked_tables.sql` does the same in SQL."""

from dataclasses import replace
from itertools import product

from kilocam.core.types.camera_rules import Redactions, touches_mask
from kilocam.core.types.geometry import Box, contains
from kilocam.core.types.object_classes import KIND_OF, SOUND, SPEECH, TEXT
from kilocam.core.types.rotation import masks_at
from kilocam.core.types.turned_away import has_drawn_mask, masks_during
from kilocam.events.kinds.reported_events import EventSource
from kilocam.events.plates.disclosure import disclose_plate, is_masked
from kilocam.events.types import Event

GRID = (0.05, 0.35, 0.65, 0.95)
"""The positions of the 4 x 4 points at which a box is tested against masks, as shares of its sides.
They leave out its rim, because boxes are a little too large."""
UNSEEN_CLASSES = (SPEECH, SOUND, "doorbell", "input")
"""Classes of events that do not come from pictures, so that no mask hides them."""
_UNSEEN_SOURCES = (EventSource.HEALTH, EventSource.EXTERNAL)
_PLATE_BLURS = ("plates", "vehicles")


def is_covered(box: Box, at_us: int, hidden: Redactions) -> bool:
    """Whether a box is wholly behind masks: each crossing of `GRID` lies in one of them."""
    x, y, width, height = box
    polygons = [each for each in _masks_of_moment(hidden, at_us) if not isinstance(each, str)]
    points = product((_clamp(x + width * e) for e in GRID), (_clamp(y + height * e) for e in GRID))
    return all(any(contains(each, point) for each in polygons) for point in points)


def has_hidden_picture(event: Event, hidden: Redactions) -> bool:
    """Whether the object is wholly behind masks in its best picture. Others may show it."""
    return _is_seen(event) and is_covered(event.box, event.best_us, hidden)


def hides_object(event: Event, hidden: Redactions) -> bool:
    """Whether a mask touches the object in its best picture, or a blur covers all of its kind."""
    blur = (
        "people"
        if event.label == "person"
        else "vehicles"
        if KIND_OF.get(event.label) == "vehicle"
        else ""
    )
    return blur in hidden or touches_mask(event.box, _masks_of_moment(hidden, event.best_us))


def blurs_plates(hidden: Redactions) -> bool:
    """Whether a blur hides number plates.

    Texts with a digit are then hidden too, as possible plates.
    """
    return any(each in _PLATE_BLURS for each in hidden)


def mask_event(event: Event, hidden: Redactions) -> Event | None:
    """The event without what may have been seen behind a mask or a blur.

    Returns None for a hidden text or state, and for an event that was found by its hidden plate.
    The same holds for a camera's own detection: it has no place, so any mask may hide its object.
    Captions are removed, because their model may have seen the whole picture.
    """
    if not hidden:
        return event
    if event.source is EventSource.CAMERA and _is_seen(event) and has_drawn_mask(hidden):
        return None
    is_touched = is_masked(event, hidden)
    has_digits = event.plate or any(map(str.isdigit, "".join((event.text, *event.tags))))
    if event.description:
        event = replace(event, description="", described_by="")
    if not (is_touched or (has_digits and blurs_plates(hidden))):
        return event
    if _is_seen(event) and (event.label == TEXT or (event.state_box and is_touched)):
        return None
    if is_touched:
        event = replace(event, colours=(), face="", person_id="", name="")
    return disclose_plate(replace(event, tags=()), None)


def _masks_of_moment(hidden: Redactions, at_us: int) -> Redactions:
    return masks_at(masks_during(hidden, at_us), at_us)


def _is_seen(event: Event) -> bool:
    return event.label not in UNSEEN_CLASSES and event.source not in _UNSEEN_SOURCES


def _clamp(share: float) -> float:
    return min(max(share, 0.0), 1.0)
