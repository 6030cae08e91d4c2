"""Turns the objects that the strong detector finds in motion into contributions. Pure.

They continue the events of live analysis. A new event needs more, because the detector also finds
what only stands in the motion: a post under a lamp, or a parked car behind leaves.
"""

import math
from collections.abc import Sequence

from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.tiling import is_same_object
from kilocam.analysis.detection.tracking.object_tracker import Tracker
from kilocam.analysis.enrichments.second_detector.neighbours import events_beside
from kilocam.analysis.pictures import TOLERANCE_US
from kilocam.core import Detection, Window
from kilocam.core.types.geometry import intersection
from kilocam.core.types.object_classes import DETECTOR_LABELS, THING_KINDS, kind_of_label
from kilocam.events.kinds.analysis_results import Contribution

CLEAR_SCORE = 0.9
"""One look with this score opens an event. Below it, two looks must show that the object walks."""
MAX_GAP_US = 12_000_000
MAX_HEIGHT_RATIO = 1.4
MAX_SPEED = 1.5
"""In heights of the object, each second."""
_MARGIN = 0.25
_EVENT_KIND = "strong"


def track_missed(
    found: Sequence[Detection], known: Sequence[Contribution], window: Window, aspect: float
) -> list[Contribution]:
    """Give the objects of one picture the events that they continue, or new ones if they may.

    A vehicle or another thing gets no new one: it may be parked. If it travels, it is an unknown
    thing, and gets its class from a second opinion.
    """
    if not found:
        return []
    at_us = found[0].at_us
    named = [each for each in known if each.label in DETECTOR_LABELS]
    unnamed = [each for each in known if each.label not in DETECTOR_LABELS]
    # A doubtful box of the first detector may have continued an event in this very picture.
    seen = {
        each.event_id: Detection(label=each.label, score=box.score, box=box.box, at_us=at_us)
        for each in named
        for box in each.boxes
        if abs(box.at_us - at_us) <= TOLERANCE_US
    }
    missed = [
        each
        for each in found
        if not any(is_same_object(each, other) for other in seen.values())
        and not events_beside(unnamed, each.box, at_us, _MARGIN)
    ]
    tracker = Tracker(window.key, _EVENT_KIND, confident_score=THRESHOLD)
    tracker.begin_window(window.start_us)
    tracker.adopt((each for each in named if each.event_id not in seen), at_us)
    tracker.update(missed, at_us, aspect)
    living = [each for each in named if not _is_thing(each)]
    return [
        each
        for each in tracker.findings()
        if not each.opens
        or not (_is_thing(each) or events_beside(living, each.best.box, at_us, _MARGIN))
    ]


def is_confirmed(new: Contribution, doubtful: Sequence[Contribution], aspect: float) -> bool:
    """Whether a new object is clear, or has come from the place of an earlier, doubtful one."""
    return new.score >= CLEAR_SCORE or any(_has_walked(each, new, aspect) for each in doubtful)


def _is_thing(event: Contribution) -> bool:
    return kind_of_label(event.label) in THING_KINDS


def _has_walked(earlier: Contribution, later: Contribution, aspect: float) -> bool:
    one, other, gap_us = earlier.best.box, later.best.box, later.last_us - earlier.last_us
    low, high = sorted((one[3], other[3]))
    distance = math.hypot((other[0] - one[0]) * aspect, other[1] - one[1])
    return (
        kind_of_label(earlier.label) == kind_of_label(later.label)
        and 0 < gap_us <= MAX_GAP_US
        and high <= MAX_HEIGHT_RATIO * low
        and not intersection(one, other)
        and distance <= MAX_SPEED * high * gap_us / 1e6
    )
