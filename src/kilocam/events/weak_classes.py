"""The scores from which stories and answers state a detected class as a fact."""

import math

from kilocam.core.ids import EventSource
from kilocam.core.types.object_classes import (
    ANIMAL,
    CAMERA_GROUPS,
    TEXT,
    UNKNOWN,
    VEHICLE,
    kind_of_label,
)
from kilocam.core.units import SECOND_US
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.types import Event

_COMMON_SCORE, _RARE_SCORE = 0.5, 0.7
_GLIMPSE_SCORE = 0.8
"""A person seen for under a second needs this score: leaves and lightning can look like one."""
SURE_SCORES = {
    **dict.fromkeys((UNKNOWN, CYCLIST), 0.0),  # a cyclist is two objects that moved together
    **dict.fromkeys(("person", "car", VEHICLE, "bicycle", "cycle"), _COMMON_SCORE),
    **dict.fromkeys(("truck", "motorcycle", "cat", "dog", ANIMAL), _RARE_SCORE),
}
"""The score from which a class or group counts as certain. Classes that are not listed are so rare
that no score is enough."""


def is_unsure(event: Event) -> bool:
    """Whether a detected object's score is too low to state its class without a picture check."""
    is_detected = event.source is EventSource.ANALYSIS and event.shows_object
    return is_detected and event.score < SURE_SCORES.get(event.label, math.inf)


def sure_label(event: Event) -> str:
    """The name that a story may use for an event: its class, a group such as `vehicle`, or none."""
    if event.source is not EventSource.ANALYSIS or not event.shows_object:
        return "" if event.label == TEXT else event.label
    is_glimpse = event.end_us - event.start_us < SECOND_US and event.score < _GLIMPSE_SCORE
    if event.label == UNKNOWN or (is_glimpse and event.label == "person" and not event.face):
        return ""
    if not is_unsure(event):
        return event.label
    kind = kind_of_label(event.label)
    return kind if kind in CAMERA_GROUPS and event.score >= SURE_SCORES[kind] else ""


def is_weak(event: Event) -> bool:
    """Whether an event has a rare class and a low score, so may be part of another object."""
    is_rare = SURE_SCORES.get(event.label, _RARE_SCORE) > _COMMON_SCORE
    return event.shows_object and is_rare and event.score < _RARE_SCORE
