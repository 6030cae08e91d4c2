"""Decides whether a new track is a new object, a duplicate, somebody who was hidden, or glare."""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import chain

from kilocam.analysis.detection.appearance import touches_edge
from kilocam.analysis.detection.tracking.evidence import MAX_JUMP_US, MIN_VOTES
from kilocam.analysis.detection.tracking.match_cost import is_beside
from kilocam.analysis.detection.tracking.places import Scene
from kilocam.analysis.detection.tracking.tracked_object import LOST_US, TrackedObject
from kilocam.core import Detection
from kilocam.core.types.geometry import covered_share, distance_of_middles, iou
from kilocam.core.types.object_classes import KIND_OF, THING_KINDS, UNKNOWN

SAME_BOX = 0.7
"""Boxes that overlap more (intersection over union) show one thing, whatever their labels."""
SHARED_BOX = 0.4
"""A new box may be a duplicate of a better one if they share more than this of the smaller box."""
SEPARATE_US = 1_000_000
"""A track that may be a duplicate must last this long to count as an object of its own."""
CROWDED_SHARE = 0.3
"""People whose boxes share more than this of the smaller one are often detected as one."""
GROUP_REACH = 1.5
"""Somebody who steps out of a group may be a person lost within this distance, in body heights."""


@dataclass(frozen=True, slots=True)
class DetectedPicture:
    """The detections and the scene of the picture that the tracker is processing."""

    found: Sequence[Detection]
    with_event: Sequence[Detection]
    aspect: float
    is_sparse: bool
    scene: Scene | None


def is_thing(found: Detection) -> bool:
    """Whether a detection is of a kind that can be parked, such as a vehicle."""
    return KIND_OF[found.label] in THING_KINDS


def find_crowded(
    tracks: Sequence[TrackedObject], found: Sequence[Detection], at_us: int
) -> list[Detection]:
    """The detections that overlap the predicted boxes of two or more tracked people."""
    people = (t for t in tracks if t.kind == "person" and t.event_id and at_us - t.at_us < LOST_US)
    boxes = [track.predicted(at_us) for track in people]
    return [e for e in found if sum(covered_share(e.box, b) > CROWDED_SHARE for b in boxes) > 1]


def find_predecessor(
    tracks: Sequence[TrackedObject], new: TrackedObject, picture: DetectedPicture
) -> TrackedObject | None:
    """Find an older track that followed the same object as `new`, which then takes its event."""
    unnamed = (each for each in tracks if new.may_replace(each))
    beside = (each for each in tracks if _has_lost_its_person(each, new, picture.aspect))
    return next(chain(unnamed, beside, _hidden_in_group(tracks, new, picture)), None)


def _has_lost_its_person(old: TrackedObject, new: TrackedObject, aspect: float) -> bool:
    """Whether an old track lost its person just as a new track began beside it.

    That happens when the old one held on to a part of the person, or to a post that hid them.
    """
    return (
        bool(old.event_id and old.missed_us and not old.has_left)
        and old.kind == new.kind == "person"
        and old.at_us >= new.first_us - MAX_JUMP_US
        and is_beside(old.box, new.evidence.first_box, aspect)
    )


def is_glare(found: Detection, picture: DetectedPicture) -> bool:
    """Whether a detection may be a flash, or something on the lens.

    Unknown things are exempt. So are vehicles if only key frames are analysed: they bring their own
    light, and may be in one picture only.
    """
    is_exempt = found.label == UNKNOWN or (picture.is_sparse and is_thing(found))
    return picture.scene is not None and not is_exempt and picture.scene.is_glare(found.box)


def _hidden_in_group(
    tracks: Sequence[TrackedObject], new: TrackedObject, picture: DetectedPicture
) -> list[TrackedObject]:
    """The tracks lost in the group from which a new person steps out, the nearest first."""
    people = (each.box for each in picture.with_event if each.label == "person" == new.kind)
    if all(covered_share(new.box, box) <= CROWDED_SHARE for box in people):
        return []

    def distance(track: TrackedObject) -> float:
        return distance_of_middles(track.box, new.box, picture.aspect) / new.box[3]

    near = (each for each in tracks if each.is_hidden(new.at_us) and distance(each) < GROUP_REACH)
    return sorted(near, key=distance)


def may_be_duplicate(track: TrackedObject, found: Detection, picture: DetectedPicture) -> bool:
    """Whether a box may be a part of an object with a better box, or lie around two."""
    others = [
        other
        for other in picture.found
        if other.label != UNKNOWN and (other.score > found.score or other in picture.with_event)
    ]
    if is_thing(found):
        return any(iou(found.box, other.box) > SAME_BOX for other in others)
    wait_us = SEPARATE_US if track.evidence.votes > MIN_VOTES else SEPARATE_US * 3 // 2
    if found.at_us - track.first_us >= wait_us:
        return False
    people = [each for each in picture.with_event if each.label == found.label == "person"]
    has_emerged = not (picture.is_sparse or touches_edge(track.evidence.first_box))
    if has_emerged and any(is_beside(each.box, found.box, picture.aspect) for each in people):
        return True
    return any(not is_thing(e) and covered_share(found.box, e.box) > SHARED_BOX for e in others)
