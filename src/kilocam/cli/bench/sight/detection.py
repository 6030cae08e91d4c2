"""Recall and precision of object detection. A detection is right from an overlap (IoU) of 0.5.

For a fixed camera, the background of motion detection is the median of the set's pictures.
"""

import time
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from kilocam.analysis.detection.default_detector import make_default_detector
from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.motion.motion_detection import HEIGHT, WIDTH, Mask, detect_motion
from kilocam.analysis.detection.plugins import Detector
from kilocam.analysis.detection.unexplained_motion import UnexplainedMotion, find_unexplained_motion
from kilocam.analysis.enrichments.second_detector.engine import SecondDetectorEngine
from kilocam.analysis.errors import ModelError
from kilocam.analysis.models.manifest import STRONG_MODEL, is_installed
from kilocam.analysis.pictures import Picture
from kilocam.cli.bench.quality.detector_accuracy import detect_with_tiles
from kilocam.cli.bench.sight.picture_sets import Figures, PictureSet, SetPicture
from kilocam.core import Detection
from kilocam.core.types.geometry import intersection, iou
from kilocam.core.types.object_classes import KIND_OF

MIN_OVERLAP = 0.5


def score_detection(pictures: PictureSet, models: Path) -> Figures:
    """`recall` and `precision` over the labelled kinds, and `ms` for a decoded picture.

    If the strong detector is installed, they include its look at each picture with unexplained
    motion. The figures without it then end in `_without_strong`.
    """
    reference, detector = make_default_detector(models)
    found: list[list[Detection]] = []
    motions: list[UnexplainedMotion | None] = []
    cost_s = 0.0
    for each, changed in zip(pictures.pictures, _find_motion(pictures), strict=True):
        picture = each.decode()
        if not found:
            _detect(detector, picture, changed)  # the first run at a size loads the network
        begun_s = time.process_time()
        objects, motion = _detect(detector, picture, changed)
        cost_s += time.process_time() - begun_s
        found.append(objects)
        motions.append(motion)
    first = _judge(pictures, found, cost_s)
    if not is_installed(STRONG_MODEL, models) or not any(motions):
        return {**first, "detector": reference}
    try:
        engine = SecondDetectorEngine.load(models)
    except ModelError as error:
        return {**first, "detector": reference, "problem": f"no strong look: {error}"}
    for each, objects, motion in zip(pictures.pictures, found, motions, strict=True):
        if motion is not None:
            picture, begun_s = each.decode(), time.process_time()
            objects.extend(engine.find_missed(picture, motion))
            cost_s += time.process_time() - begun_s
    return {
        **_judge(pictures, found, cost_s),
        **{f"{name}_without_strong": value for name, value in first.items()},
        "strong_looks": sum(motion is not None for motion in motions),
        "detector": reference,
    }


def _find_motion(pictures: PictureSet) -> list[Mask | None]:
    """The changed cells of each picture; None without a change, or if the camera moves."""
    if not pictures.fields.get("fixed_camera"):
        return [None] * len(pictures.pictures)
    greys = [each.decode().grey(WIDTH, HEIGHT) for each in pictures.pictures]
    _, background = detect_motion(None, np.median(greys, axis=0).astype(np.uint8), 0)
    changes = (detect_motion(background, grey, 0)[0] for grey in greys)
    return [change.changed_cells if change.changed else None for change in changes]


def _detect(
    detector: Detector, picture: Picture, changed: Mask | None
) -> tuple[list[Detection], UnexplainedMotion | None]:
    found, pixels = detect_with_tiles(detector, picture, changed)
    if changed is None:
        return found, None
    return found, find_unexplained_motion(changed, found, pixels, picture.at_us)


def _judge(
    pictures: PictureSet, found: Sequence[Sequence[Detection]], cost_s: float
) -> dict[str, float]:
    counts = [
        count_matches(each, detections, kind)
        for each, detections in zip(pictures.pictures, found, strict=True)
        for kind in pictures.fields["kinds"]
    ]
    labelled, right, wrong = map(sum, zip(*counts, strict=True))
    return {
        "recall": right / max(1, labelled),
        "precision": right / max(1, right + wrong),
        "ms": round(1000 * cost_s / len(found), 1),
    }


def count_matches(
    picture: SetPicture, found: Sequence[Detection], kind: str
) -> tuple[int, int, int]:
    """The numbers of labelled objects of a kind, of right detections and of wrong ones.

    A detection that lies mostly in an object with `ignore` is neither right nor wrong.
    """
    objects = [each for each in picture.objects if KIND_OF.get(each["label"]) == kind]
    free = [picture.box_of(each) for each in objects if not each.get("ignore")]
    ignored = [picture.box_of(each) for each in objects if each.get("ignore")]
    labelled, wrong = len(free), 0
    certain = (each for each in found if KIND_OF[each.label] == kind and each.score >= THRESHOLD)
    for box in (each.box for each in sorted(certain, key=lambda each: -each.score)):
        overlap, best = max(((iou(other, box), other) for other in free), default=(0.0, box))
        if overlap >= MIN_OVERLAP:
            free.remove(best)
        else:
            wrong += all(intersection(other, box) <= box[2] * box[3] / 2 for other in ignored)
    return labelled, labelled - len(free), wrong
