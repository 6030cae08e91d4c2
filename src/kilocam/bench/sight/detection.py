"""Recall and precision of object detection. A detection is right from an overlap (IoU) of 0.5.

For a fixed camera, the background of motion detection is the median of the set's pictures.
"""

import time
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from kilocam.analysis.detection.default_detector import make_default_detector
from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.motion_detection import HEIGHT, WIDTH, Mask, detect_motion
from kilocam.analysis.detection.picture_detection import add_closer, detect_closer, detect_whole
from kilocam.analysis.detection.plugins import Detector
from kilocam.analysis.pictures import Picture
from kilocam.bench.sight.picture_sets import Figures, PictureSet, SetPicture
from kilocam.core import Detection
from kilocam.core.types.geometry import intersection, iou
from kilocam.core.types.object_classes import KIND_OF

MIN_OVERLAP = 0.5


def score_detection(pictures: PictureSet, models: Path) -> Figures:
    """`recall` and `precision` over the labelled kinds, and `ms` for a decoded picture."""
    reference, detector = make_default_detector(models)
    motion = _find_motion(pictures)
    found: list[list[Detection]] = []
    cost_s = 0.0
    for each, changed in zip(pictures.pictures, motion, strict=True):
        picture = each.decode()
        if not found:
            _detect(detector, picture, changed)  # the first run at a size loads the network
        begun_s = time.process_time()
        found.append(_detect(detector, picture, changed))
        cost_s += time.process_time() - begun_s
    return {**_judge(pictures, found, cost_s), "detector": reference}


def _find_motion(pictures: PictureSet) -> list[Mask | None]:
    """The changed cells of each picture; None without a change, or if the camera moves."""
    if not pictures.fields.get("fixed_camera"):
        return [None] * len(pictures.pictures)
    greys = [each.decode().grey(WIDTH, HEIGHT) for each in pictures.pictures]
    _, background = detect_motion(None, np.median(greys, axis=0).astype(np.uint8), 0)
    changes = (detect_motion(background, grey, 0)[0] for grey in greys)
    return [change.changed_cells if change.changed else None for change in changes]


def _detect(detector: Detector, picture: Picture, changed: Mask | None) -> list[Detection]:
    found, _ = detect_whole(detector, picture, changed)
    runs = () if changed is None else detect_closer(detector, picture, changed, found)
    return add_closer(detector, found, [each for run in runs for each in run])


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
