"""The cost of continuing a track with a detection. Only costs below 0 match, and the lowest wins.

Distances are in heights of the object, which takes the perspective out. A track may be one of a
later window, so elapsed times can be negative.
"""

import cmath
import math
from collections.abc import Mapping

from kilocam.analysis.detection.appearance import touches_edge
from kilocam.analysis.detection.tracking.course import step_between
from kilocam.analysis.detection.tracking.tracked_object import (
    LOST_US,
    MATCH_HORIZON_US,
    REJOIN_US,
    SETTLED_US,
    STAY_US,
    TrackedObject,
)
from kilocam.core import Detection
from kilocam.core.types.geometry import Box, covered_share, distance_of_middles, iou, middle_of
from kilocam.core.types.object_classes import KIND_OF, THING_KINDS, UNKNOWN, VEHICLE
from kilocam.events.kinds.appearances import SAME_APPEARANCE, appearance_distance

MIN_OVERLAP = 0.2
MIN_OVERLAP_WEAK = 0.4
"""Weak detections need a larger overlap to continue a track."""
MIN_OVERLAP_RESTING, MIN_OVERLAP_PARKED = 0.5, 0.6
MIN_OVERLAP_OTHER_KIND = 0.3
STAYING_SCORE, STAYING_UNLIKENESS = 0.5, 1.0

JITTER = 0.2
"""Standard deviation of a person's detected position, in heights of the person."""
DRIFT_PER_S = 0.35
"""Added to `JITTER` for each second since the last detection, if the track has a velocity."""
UNKNOWN_SPEED = 0.7
"""Replaces `DRIFT_PER_S` for a track with a single detection, and so without a velocity."""
MAX_SPEED = 2.5
"""The most by which a person's speed may differ from the predicted one, in heights a second."""
VELOCITY_S = 3.0
"""Time constant with which a velocity fades, because people turn and stop."""
DEPTH_FACTOR = 2.0
"""Vertical drift is smaller by this factor: a camera looks down at a slant, so a step away from it
is short in the picture."""
SIZE_JITTER, SIZE_DRIFT_PER_S, MAX_SIZE_COST = 0.15, 0.04, 4.0
APPEARANCE_WEIGHT = 6.0
MIN_APPEARANCE_COST, MAX_APPEARANCE_COST = -2.0, 4.0
CUT_WEIGHT = 0.5
"""Weight of the costs of size and appearance if the picture's edge cuts a box."""
NEW_OBJECT_COST = 9.0
"""The cost of taking a detection for a new object; a match must cost less."""
NEW_AT_EDGE_COST = 7.0
"""Replaces `NEW_OBJECT_COST` near the picture's edge, where objects come into view far more
often."""
ENTERING_SPEED, MAX_ENTERING_S = 0.4, 2.0
MISS_COST = 0.5
"""Cost for each second, up to `VELOCITY_S`, in which the detector ran and missed the object."""
USUAL_HEIGHT = 0.2
"""The height of a person, as a share of the picture, up to which the usual cost of a miss
applies."""
LEFT_COST = 4.0
"""Added cost for a track whose predicted position is outside the picture."""
OUT_US = 1_500_000
"""A track that has been missing at the picture's edge for this long pays half of `LEFT_COST`."""
RETURN_COST = 4.0
"""Replaces a higher cost of motion for somebody who is found again at the same place."""
RETURN_US = 6_000_000
"""Somebody who was lost at the picture's edge counts as returning for this long."""
HIDDEN_APPEARANCE = 0.65
"""The largest difference in appearance for a person who was lost away from the edge. It is wide,
because whatever hid them was part of their last box."""
MAX_BESIDE = 0.8
"""The largest distance between two people who walk together, in heights of the taller one."""

MIN_REACH = 0.5
"""A person's box may jump by this distance, in heights, even if no time has passed."""

THING_JITTER = 0.12
"""Standard deviation of the detected position of a vehicle or other thing, in its own sizes."""
THING_SIZE_JITTER = 0.24
"""Standard deviation of the logarithm of a thing's detected size."""
ALONG_DRIFT = 0.25
"""Added to `THING_JITTER` along a thing's course, for each second and each size that it travels."""
SIDE_DRIFT = 0.1
"""Added to `THING_JITTER` across a thing's course, for each second and each size that it
travels."""
CUT_DRIFT = 0.5
"""Further drift along the course in the first second, if the picture's edge cuts the thing off."""
UNKNOWN_THING_SPEED = 2.0
"""Drift of the position in the first second, for a thing that was seen once and has no course."""
UNKNOWN_GROWTH = 0.4
"""Drift of the size in the first second, for a thing that was seen once and has no course."""
THING_MISS_COST = 1.5
"""Cost for each second in which the detector ran and missed a thing."""
GLIMPSE_MISS_COST = 4.5
"""Replaces `THING_MISS_COST` for a thing that was seen only once."""
OVERLAP_COST = 2.5
"""A thing's cost of motion is at most this, divided by the overlap with its predicted box."""
MAX_PARKED_GROWTH = 0.5
_MATCH = -1000.0
"""The base cost of a match by a fixed rule. It is so low that as many pairs as possible are made,
and overlaps only choose among them."""


def overlap_cost(track: TrackedObject, found: Detection, least: float) -> float:
    """Match if the detection overlaps the track's predicted box by at least `least`.

    A moving object that has been unseen for longer than `LOST_US` does not match.
    """
    gap_us = abs(found.at_us - track.at_us)
    if not _is_same_kind(track, found) or (
        gap_us > LOST_US and not (track.still or track.is_at_rest)
    ):
        return 0.0
    overlap = iou(track.predicted(found.at_us), found.box)
    return _MATCH - overlap if overlap >= least else 0.0


def resting_cost(track: TrackedObject, found: Detection) -> float:
    """The cost of matching a detection without motion to a track that stands at its place."""
    is_there = track.is_in_place or (track.is_adopted and track.still)
    overlap = iou(track.box, found.box) if is_there and _is_same_kind(track, found) else 0.0
    return _MATCH - overlap if overlap >= MIN_OVERLAP_RESTING else 0.0


def staying_cost(track: TrackedObject, found: Detection) -> float:
    """Match a detection that looks like the background with a person who has rested there.

    Somebody who rests becomes part of the background, and looks like it again after leaning back.
    """
    if not (track.has_stayed(SETTLED_US) and _is_same_kind(track, found)):
        return 0.0
    shared = covered_share(track.box, found.box)
    is_alike = found.score >= STAYING_SCORE and _appearance_cost(track, found) < STAYING_UNLIKENESS
    return _MATCH - shared if is_alike and shared >= MIN_OVERLAP_RESTING else 0.0


def in_place_cost(track: TrackedObject, found: Detection) -> float:
    """Match things and people that stand still, by overlap alone."""
    if track.is_parked:
        return overlap_cost(track, found, MIN_OVERLAP_RESTING)
    has_stopped = track.kind in THING_KINDS and not track.is_driving
    is_still = track.still and _appearance_cost(track, found) < MAX_APPEARANCE_COST
    is_usual = track.movement is not None and track.movement.is_usual and track.is_in_place
    is_in_place = is_usual or has_stopped or is_still or found.label == UNKNOWN
    return overlap_cost(track, found, MIN_OVERLAP) if is_in_place else 0.0


def weak_cost(track: TrackedObject, found: Detection) -> float:
    """Match a detection with a low score, by a larger overlap.

    A parked thing needs the largest, so that it takes no box of one that passes in front of it.
    """
    return overlap_cost(track, found, MIN_OVERLAP_PARKED if track.is_parked else MIN_OVERLAP_WEAK)


def trail_cost(track: TrackedObject, found: Detection) -> float:
    """Match an unknown thing with the track that follows the same trail of motion."""
    return _MATCH if found.label == UNKNOWN and found.track == track.trail else 0.0


def other_kind_cost(track: TrackedObject, found: Detection) -> float:
    """Match a detection of another kind by overlap, as when one picture makes a walker a dog.

    Its label then counts as one vote for the class of the track.
    """
    kinds = {track.kind, KIND_OF[found.label]}
    if len(kinds) < 2 or UNKNOWN in kinds or kinds == {VEHICLE, "person"} or track.is_parked:
        return 0.0
    if abs(found.at_us - track.at_us) > MATCH_HORIZON_US:
        return 0.0
    if track.event_id and (found.label == "person" or track.kind in THING_KINDS):
        return 0.0  # a person must notify, and the rider is not the bicycle
    overlap = iou(track.predicted(found.at_us), found.box)
    return _MATCH - overlap if overlap >= MIN_OVERLAP_OTHER_KIND else 0.0


def hidden_cost(
    track: TrackedObject, found: Detection, seen: Mapping[str, TrackedObject], aspect: float
) -> float:
    """Match a track that was lost behind a person with somebody who appears beside that person.

    `seen` are the tracks found in this picture, by event id.
    """
    other = seen.get(track.hidden_by)
    if other is None or not _is_same_kind(track, found):
        return 0.0
    overlap, unlikeness = iou(other.box, found.box), _appearance_cost(track, found)
    is_second = is_beside(other.box, found.box, aspect) and overlap < MIN_OVERLAP_RESTING
    return _MATCH + unlikeness if is_second and unlikeness < MAX_APPEARANCE_COST else 0.0


def is_beside(one: Box, other: Box, aspect: float) -> bool:
    """Whether two people are so near that their boxes get mixed up, away from the edge."""
    distance = distance_of_middles(one, other, aspect) / max(one[3], other[3])
    return distance <= MAX_BESIDE and not (touches_edge(one) or touches_edge(other))


def walk_cost(track: TrackedObject, found: Detection, aspect: float) -> float:
    """The cost for people and animals: the negative log-likelihood ratio against a new object.

    It is a sum over motion, size, appearance and misses. So a similar appearance can outweigh an
    unexpected turn, and the other way round.
    """
    elapsed_us = abs(found.at_us - track.at_us)
    if not _is_same_kind(track, found) or (track.kind in THING_KINDS and not track.is_unnamed):
        return 0.0
    is_missing = track.missed_us > RETURN_US and not track.hidden_by
    has_walked_out = is_missing and touches_edge(track.predicted(track.at_us + OUT_US))
    is_late = has_walked_out or elapsed_us > (REJOIN_US if track.appearance else LOST_US)
    if is_late and not track.has_stayed(STAY_US):
        return 0.0
    elapsed = elapsed_us / 1e6
    is_cut = touches_edge(track.box) or touches_edge(found.box)
    size_spread = SIZE_JITTER + SIZE_DRIFT_PER_S * elapsed
    heights = (track.box[3], track.usual_height or track.box[3])  # the last box may be a part
    growth = min(abs(math.log(found.box[3] / height)) for height in heights)
    size = min(MAX_SIZE_COST, (growth / size_spread) ** 2 / 2)
    return (
        min(_motion_cost(track, found, aspect), _return_cost(track, found, aspect))
        + (size + _appearance_cost(track, found)) * (CUT_WEIGHT if is_cut else 1.0)
        + _miss_cost(track, found)
        - (NEW_AT_EDGE_COST if _may_be_entering(found, elapsed, aspect) else NEW_OBJECT_COST)
    )


def thing_cost(track: TrackedObject, found: Detection, aspect: float) -> float:
    """The cost for vehicles and other things, on the scale of `walk_cost`.

    Many cars look alike and take the same way. So a car that was missed matches only where its
    course leads, and its track does not pass to the next car at the old place.
    """
    if track.kind not in THING_KINDS or not _is_same_kind(track, found):
        return 0.0
    unlikeness = _appearance_cost(track, found)
    if track.is_parked:  # it may be driving off, or be hidden by another one
        growth = abs(math.log(step_between(track.box, found.box).factor))
        is_other = track.is_in_place or unlikeness > 0 or growth > MAX_PARKED_GROWTH
        return 0.0 if is_other or iou(track.box, found.box) < MIN_OVERLAP else -1.0
    is_scenery = track.is_at_rest and track.movement is not None and track.movement.is_scenery
    if is_scenery and iou(track.box, found.box) < MIN_OVERLAP:
        return 0.0  # a car that passes it is another one
    is_known = track.hits > 1 and unlikeness < 0
    if abs(found.at_us - track.at_us) > MATCH_HORIZON_US and not is_known:
        return 0.0
    is_cut = touches_edge(track.box) or touches_edge(found.box)
    overlap = iou(track.predicted(found.at_us), found.box)  # a tree may hide a part of it
    return (
        min(_course_cost(track, found, aspect), OVERLAP_COST / overlap if overlap else math.inf)
        + unlikeness * (CUT_WEIGHT if is_cut else 1.0)
        + (THING_MISS_COST if track.hits > 1 else GLIMPSE_MISS_COST) * track.missed_us / 1e6
        - NEW_OBJECT_COST
    )


def _course_cost(track: TrackedObject, found: Detection, aspect: float) -> float:
    """The cost of a thing's deviation from its predicted position and size.

    A deviation along the course costs less, because a vehicle changes speed more than direction.
    """
    seconds = (found.at_us - track.at_us) / 1e6
    expected = track.course.step(seconds)
    seen, elapsed = step_between(track.box, found.box, expected.factor), abs(seconds)
    size = math.sqrt(aspect * max(track.box[2] * track.box[3], found.box[2] * found.box[3]))
    way = complex(expected.across * aspect, expected.down) / size
    error = complex(seen.across * aspect, seen.down) / size - way
    error *= cmath.rect(1, -cmath.phase(way))  # so the real part lies along the way
    along = THING_JITTER + ALONG_DRIFT * (abs(way) + elapsed)
    side = THING_JITTER + SIDE_DRIFT * (abs(way) + elapsed)
    size_spread = THING_SIZE_JITTER + SIZE_DRIFT_PER_S * elapsed
    if track.hits == 1:
        along = side = THING_JITTER + UNKNOWN_THING_SPEED * min(elapsed, 1.0)
        size_spread += UNKNOWN_GROWTH * min(elapsed, 1.0)
    elif track.is_at_edge:  # the visible part of a vehicle says little about its speed
        along += CUT_DRIFT * min(elapsed, 1.0)
    return (
        4 * math.log1p(((error.real / along) ** 2 + (error.imag / side) ** 2) / 4)
        + math.log(along * side / THING_JITTER**2)
        + (math.log(seen.factor / expected.factor) / size_spread) ** 2 / 2
    )


def _is_same_kind(track: TrackedObject, found: Detection) -> bool:
    """Whether a detection's kind may continue a track.

    An unknown thing continues only a track of such detections, even if the second detector has
    given that track a class.
    """
    if found.label == UNKNOWN or track.is_unnamed:
        return found.label == UNKNOWN and track.is_unnamed
    return track.kind == KIND_OF[found.label]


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
    if not (0 < x < 1 and 0 < y < 1):
        return cost + LEFT_COST
    was_out = track.missed_us > OUT_US and track.is_at_edge and touches_edge(found.box)
    return cost + LEFT_COST / 2 * was_out


def _return_cost(track: TrackedObject, found: Detection, aspect: float) -> float:
    """The cost if somebody who looks the same reappears where a slow track ended; else infinite."""
    if not (track.appearance and found.appearance and track.event_id):
        return math.inf
    is_hidden = not track.is_at_edge  # at the edge, the next person comes in
    limit = HIDDEN_APPEARANCE if is_hidden else SAME_APPEARANCE
    is_alike = appearance_distance(track.appearance, found.appearance) < limit
    distance = distance_of_middles(track.box, found.box, aspect) / found.box[3]
    is_soon = is_hidden or abs(found.at_us - track.at_us) <= RETURN_US
    speed = math.hypot(track.course.across * aspect, track.course.down) / found.box[3]
    is_back = is_alike and is_soon and distance <= MIN_REACH and speed <= ENTERING_SPEED
    return RETURN_COST if is_back else math.inf


def _miss_cost(track: TrackedObject, found: Detection) -> float:
    """The cost of the time for which a track was missed.

    It is higher for large people: few of them fit into a picture, so the next one is near the last
    one's place by chance.
    """
    few_places = 2 * math.log(max(1.0, found.box[3] / USUAL_HEIGHT))
    return (MISS_COST + few_places / VELOCITY_S) * min(track.missed_us / 1e6, VELOCITY_S)


def _moved(track: TrackedObject, seconds: float) -> tuple[float, float]:
    x, y = middle_of(track.box)
    return x + track.course.across * seconds, y + track.course.down * seconds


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
