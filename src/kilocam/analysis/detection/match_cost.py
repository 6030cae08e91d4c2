"""The costs of continuing a track with a detection. Below 0 it is possible; the lower, the better.

Distances are in heights of the object, which takes the perspective out. A track may be one of a
later window, so elapsed times can be negative.
"""

import math

from kilocam.analysis.detection.appearance import touches_edge
from kilocam.analysis.detection.tracked_object import (
    LOST_US,
    MATCH_HORIZON_US,
    REJOIN_US,
    TrackedObject,
    middle_of,
)
from kilocam.core import Detection
from kilocam.core.types.appearances import SAME_APPEARANCE, appearance_distance
from kilocam.core.types.geometry import iou
from kilocam.core.types.object_classes import THING_KINDS

MIN_OVERLAP = 0.2
MIN_OVERLAP_WEAK = 0.4
"""Weak detections need a larger overlap to continue a track."""

JITTER = 0.2
"""Standard deviation of a person's position ..."""
DRIFT_PER_S, UNKNOWN_SPEED = 0.35, 0.7
"""... and its growth in a second, for a track with a velocity and for one without."""
MAX_SPEED = 2.5
"""The largest difference between a person's speed and the predicted one."""
VELOCITY_S = 3.0
"""Time constant with which a velocity fades, because people turn and stop."""
DEPTH_FACTOR = 2.0
"""A camera looks down at a slant, so a step away from it is shorter in the picture."""
SIZE_JITTER, SIZE_DRIFT_PER_S, MAX_SIZE_COST = 0.15, 0.04, 4.0
APPEARANCE_WEIGHT = 6.0
MIN_APPEARANCE_COST, MAX_APPEARANCE_COST = -2.0, 4.0
CUT_WEIGHT = 0.5
"""Size and appearance count less if the picture's edge cuts a box."""
NEW_OBJECT_COST, NEW_AT_EDGE_COST = 9.0, 7.0
"""Objects come into view at the picture's edge far more often than in its middle."""
ENTERING_SPEED, MAX_ENTERING_S = 0.4, 2.0
MISS_COST = 0.5
"""For each second, up to `VELOCITY_S`, in which the detector ran and did not find the object."""
USUAL_HEIGHT = 0.2
"""As a share of the picture. The costs of a new object are those for people up to this size."""
LEFT_COST = 4.0
"""For a track that should have left the picture by now."""

MIN_REACH, REACH_PER_S, HIDDEN_REACH_PER_S = 0.5, 1.0, 0.25
"""Distance of a thing from its predicted place: after a moment, and after it was hidden."""
MAX_SIZE_RATIO = 1.6
_MATCH = -1000.0
"""So that as many pairs as possible are made, and distances only choose among them."""


def overlap_cost(track: TrackedObject, found: Detection, least: float) -> float:
    """By the overlap with the predicted box, unless a moving object was lost in between."""
    gap_us = abs(found.at_us - track.at_us) if track.is_adopted else track.missed_us
    if gap_us > LOST_US and not (track.still or track.is_at_rest):
        return 0.0
    overlap = iou(track.predicted(found.at_us), found.box)
    return _MATCH - overlap if overlap >= least else 0.0


def walk_cost(track: TrackedObject, found: Detection, aspect: float) -> float:
    """For people and animals: the negative log-likelihood ratio against a new object.

    Its parts add up, so a similar appearance can make up for an unexpected turn, and the other way
    round.
    """
    elapsed_us = abs(found.at_us - track.at_us)
    if track.kind in THING_KINDS or elapsed_us > (REJOIN_US if track.appearance else LOST_US):
        return 0.0
    elapsed = elapsed_us / 1e6
    is_cut = touches_edge(track.box) or touches_edge(found.box)
    size_spread = SIZE_JITTER + SIZE_DRIFT_PER_S * elapsed
    size = min(MAX_SIZE_COST, (math.log(found.box[3] / track.box[3]) / size_spread) ** 2 / 2)
    return (
        _motion_cost(track, found, aspect)
        + (size + _appearance_cost(track, found)) * (CUT_WEIGHT if is_cut else 1.0)
        + _miss_cost(track, found)
        - (NEW_AT_EDGE_COST if _may_be_entering(found, elapsed, aspect) else NEW_OBJECT_COST)
    )


def thing_cost(track: TrackedObject, found: Detection, aspect: float) -> float:
    """For vehicles and other things whose boxes no longer overlap.

    Many cars look alike and take the same way. So one that was hidden must be where its velocity
    has taken it, and look the same.
    """
    heights = track.box[3], found.box[3]
    if track.kind not in THING_KINDS or track.still or max(heights) > MAX_SIZE_RATIO * min(heights):
        return 0.0
    elapsed_us = found.at_us - track.at_us
    if abs(elapsed_us) <= MATCH_HORIZON_US:
        reach = MIN_REACH + REACH_PER_S * abs(elapsed_us) / 1e6
    elif track.hits > 1 and not track.is_at_rest and _appearance_cost(track, found) < 0:
        reach = MIN_REACH + HIDDEN_REACH_PER_S * abs(elapsed_us) / 1e6
    else:
        return 0.0
    across, down = _offset(_moved(track, elapsed_us / 1e6), found, aspect)
    distance = math.hypot(across, down) / max(heights)
    return _MATCH + distance if distance <= reach else 0.0


def _motion_cost(track: TrackedObject, found: Detection, aspect: float) -> float:
    elapsed_us = found.at_us - track.at_us
    elapsed = abs(elapsed_us) / 1e6
    lead = VELOCITY_S * (1 - math.exp(-elapsed / VELOCITY_S))
    x, y = _moved(track, math.copysign(lead, elapsed_us))
    height = (track.box[3] + found.box[3]) / 2
    across, down = (side / height for side in _offset((x, y), found, aspect))
    if math.hypot(across, down) > MIN_REACH + MAX_SPEED * lead:
        return math.inf
    spread = JITTER + elapsed * (DRIFT_PER_S if track.hits > 1 else UNKNOWN_SPEED)
    depth_spread = JITTER + (spread - JITTER) / DEPTH_FACTOR
    # A Student's t distribution, because a few people turn around or begin to run.
    cost = 4 * math.log1p(((across / spread) ** 2 + (down / depth_spread) ** 2) / 6)
    cost += math.log(spread * depth_spread / JITTER**2)
    return cost if 0 < x < 1 and 0 < y < 1 else cost + LEFT_COST


def _miss_cost(track: TrackedObject, found: Detection) -> float:
    """A picture has few places for a large person, so the next one is near the last by chance."""
    few_places = 2 * math.log(max(1.0, found.box[3] / USUAL_HEIGHT))
    return (MISS_COST + few_places / VELOCITY_S) * min(track.missed_us / 1e6, VELOCITY_S)


def _moved(track: TrackedObject, seconds: float) -> tuple[float, float]:
    x, y = middle_of(track.box)
    return x + track.velocity[0] * seconds, y + track.velocity[1] * seconds


def _offset(point: tuple[float, float], found: Detection, aspect: float) -> tuple[float, float]:
    """From a point to the middle of a detection, in heights of the picture."""
    x, y = middle_of(found.box)
    return (x - point[0]) * aspect, y - point[1]


def _appearance_cost(track: TrackedObject, found: Detection) -> float:
    if not track.appearance or not found.appearance:
        return 0.0
    distance = appearance_distance(track.appearance, found.appearance)
    cost = APPEARANCE_WEIGHT * (distance - SAME_APPEARANCE)
    return min(max(cost, MIN_APPEARANCE_COST), MAX_APPEARANCE_COST)


def _may_be_entering(found: Detection, elapsed: float, aspect: float) -> bool:
    """Whether an object is so near an edge that it can have walked in since the last picture."""
    x, y, w, h = found.box
    reach = ENTERING_SPEED * h * min(elapsed, MAX_ENTERING_S) / aspect
    return touches_edge((x - reach, y, w + 2 * reach, h))
