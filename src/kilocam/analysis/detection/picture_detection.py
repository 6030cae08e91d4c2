"""Finds the objects in one picture: in the whole picture first, then in its enlarged motion.

For the enlarged search, a detector with a fixed input size gets tiles. One that takes any size gets
the whole picture again at a larger size, and only if some motion has no object yet.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from kilocam.analysis.detection.appearance import measure_appearance, measure_quality
from kilocam.analysis.detection.colours import Pixels, is_monochrome, measure_colours
from kilocam.analysis.detection.detector import MAX_OVERLAP, THRESHOLD
from kilocam.analysis.detection.motion.motion_detection import MIN_CELLS, Mask, share_under
from kilocam.analysis.detection.plugins import (
    Detector,
    GuessingDetector,
    detector_pixels,
    has_fixed_size,
)
from kilocam.analysis.detection.tiling import (
    MIN_PICTURE_HEIGHT,
    cut_tiles,
    is_same_object,
    merge_detections,
    to_picture_boxes,
)
from kilocam.analysis.detection.unexplained_motion import unexplained_cells
from kilocam.analysis.pictures import Picture
from kilocam.core import Detection
from kilocam.core.types.geometry import intersection, iou
from kilocam.core.types.object_classes import KIND_OF, VEHICLE

MOVING_SCORE = 0.3
"""A person with at least this score counts as found if the box lies in motion (`MOVING_SHARE`).
False alarms with low scores are mostly things that stand still."""
MOVING_SHARE = 0.5
"""A box lies in motion if at least this share of its cells has changed."""
MAX_GUESS_SCORE = 0.55
"""The score of a guessed car is capped at this, so that it must travel before it gets an event."""
DETAIL_ZOOM = 5 / 3
"""Enlargement of the input for distant objects."""
DISTANT_HEIGHT = 0.15
"""Share of the picture's height below which an object needs the larger input. Vehicles of any
size count, because the usual input misses some that are cut off."""
MIN_DISTANT_MOTION = 0.25
"""Share of a distant object's box that must have changed."""


def detect_whole(
    detector: Detector, picture: Picture, changed: Mask | None
) -> tuple[list[Detection], Pixels]:
    """The objects in a picture, best first, and the pixels that the detector got.

    `changed` are the cells that differ from the background; None if that is not known.
    """
    pixels = detector_pixels(detector, picture)
    aspect = picture.width / picture.height
    if changed is not None and isinstance(detector, GuessingDetector):
        found = _check_guesses(detector.detect_with_guesses(pixels, aspect, picture.at_us), changed)
    else:
        found = detector.detect(pixels, aspect, picture.at_us)
    if changed is not None and not has_fixed_size(detector):
        found = [_confirm_by_motion(each, changed) for each in found]
        found.sort(key=lambda each: -each.score)
    return add_colours(found, pixels), pixels


def closer_stage(detector: Detector) -> str:
    """The name under which the runs of `detect_closer` are counted."""
    return "tiles" if has_fixed_size(detector) else "detail"


def detect_closer(
    detector: Detector, picture: Picture, changed: Mask, found: Sequence[Detection]
) -> Iterator[list[Detection]]:
    """Search the motion of a large picture for small objects; yields those of each run.

    `found` are the objects of `detect_whole`. Join both with `add_closer`.
    """
    if picture.height < MIN_PICTURE_HEIGHT:
        return
    aspect = picture.width / picture.height
    if has_fixed_size(detector):
        for pixels, tile in cut_tiles(picture, changed, detector.width, detector.height):
            inside = detector.detect(pixels, aspect * tile[2] / tile[3], picture.at_us)
            yield to_picture_boxes(add_colours(inside, pixels), tile)
        return
    remaining = unexplained_cells(changed, (e.box for e in found if e.score >= THRESHOLD))
    if np.count_nonzero(remaining) >= MIN_CELLS:
        pixels = detector_pixels(detector, picture, DETAIL_ZOOM)
        distant = [
            each
            for each in detector.detect(pixels, aspect, picture.at_us)
            if (each.box[3] < DISTANT_HEIGHT or KIND_OF[each.label] == VEHICLE)
            and share_under(changed, each.box) >= MIN_DISTANT_MOTION
        ]
        yield add_colours(distant, pixels)


def add_closer(
    detector: Detector, found: Sequence[Detection], closer: Sequence[Detection]
) -> list[Detection]:
    """Merge the objects of the whole picture and of `detect_closer`; no duplicates, best first."""
    if closer and has_fixed_size(detector):
        return merge_detections([*found, *closer])
    return add_new_objects(found, closer)


def add_new_objects(found: Sequence[Detection], more: Sequence[Detection]) -> list[Detection]:
    """Add the objects of a second run that the first one missed or doubted, best first."""
    certain = [each for each in found if each.score >= THRESHOLD]
    new = [each for each in more if not any(is_same_object(each, other) for other in certain)]
    doubtful = merge_detections([*new, *(each for each in found if each.score < THRESHOLD)])
    return sorted([*certain, *doubtful], key=lambda each: -each.score) if new else list(found)


def add_colours(found: list[Detection], pixels: Pixels) -> list[Detection]:
    """Add colours to certain detections, except in infra-red pictures."""
    if not any(each.score >= THRESHOLD for each in found) or is_monochrome(pixels):
        return found
    return [
        replace(each, colours=measure_colours(pixels, each.box))
        if each.score >= THRESHOLD
        else each
        for each in found
    ]


def add_appearances(found: Sequence[Detection], pixels: Pixels) -> list[Detection]:
    """Add what the tracker needs of each object's pixels: its appearance and their quality."""
    certain = [each.box for each in found if each.score >= THRESHOLD]
    return [
        replace(
            each,
            appearance=measure_appearance(pixels, each.box),
            quality=measure_quality(pixels, each, certain),
        )
        for each in found
    ]


def _check_guesses(found: list[Detection], changed: Mask) -> list[Detection]:
    """Filter the guessed cars: keep those that lie in motion and touch no person.

    Near a person, the object is probably the phone that the detector took it for. A guess that is
    kept replaces weaker boxes at its place.
    """
    kept = [each for each in found if not each.is_guess]
    people = [each.box for each in kept if each.label == "person" and each.score >= MOVING_SCORE]
    for guess in (each for each in found if each.is_guess):
        same = [each for each in kept if iou(each.box, guess.box) > MAX_OVERLAP]
        if (
            share_under(changed, guess.box) >= MOVING_SHARE
            and not any(intersection(guess.box, person) for person in people)
            and all(each.score < guess.score for each in same)
        ):
            kept = [each for each in kept if each not in same]
            kept.append(replace(guess, score=min(guess.score, MAX_GUESS_SCORE)))
    return kept


def _confirm_by_motion(found: Detection, changed: Mask) -> Detection:
    is_doubtful = found.label == "person" and MOVING_SCORE <= found.score < THRESHOLD
    if is_doubtful and share_under(changed, found.box) >= MOVING_SHARE:
        return replace(found, score=THRESHOLD)
    return found
