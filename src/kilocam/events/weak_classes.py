"""The scores from which the detector's class is told as a fact, in stories and in answers."""

import math

from kilocam.core.ids import EventSource
from kilocam.core.types.object_classes import ANIMAL, UNKNOWN, VEHICLE
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.types import Event

_COMMON_SCORE, _RARE_SCORE = 0.5, 0.7
SURE_SCORES = {
    **dict.fromkeys((UNKNOWN, CYCLIST), 0.0),  # a cyclist is two objects that moved together
    **dict.fromkeys(("person", "car", VEHICLE, "bicycle", "cycle"), _COMMON_SCORE),
    **dict.fromkeys(("truck", "motorcycle", "cat", "dog", ANIMAL), _RARE_SCORE),
}
"""By class or group. The others are so rare that no score is enough."""


def is_unsure(event: Event) -> bool:
    """Whether its class is no fact until somebody has checked its picture."""
    is_detected = event.source is EventSource.ANALYSIS and event.shows_object
    return is_detected and event.score < SURE_SCORES.get(event.label, math.inf)


def is_weak(event: Event) -> bool:
    """Whether it may be no object at all, but a part of another; such events count least."""
    is_rare = SURE_SCORES.get(event.label, _RARE_SCORE) > _COMMON_SCORE
    return event.shows_object and is_rare and event.score < _RARE_SCORE
