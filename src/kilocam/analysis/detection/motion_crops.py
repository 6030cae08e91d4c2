"""Runs the detector again on an enlarged crop around motion that has no clear object.

A crop takes a third of the time of the whole picture. A dim one gets more contrast.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from kilocam.analysis.detection.colours import Pixels
from kilocam.analysis.detection.detector import MIN_SCORE
from kilocam.analysis.detection.plugins import ScalingDetector, detector_pixels
from kilocam.analysis.detection.tiling import cut_around, is_same_object, to_picture_boxes
from kilocam.analysis.pictures import Picture
from kilocam.core import Detection
from kilocam.core.types.geometry import Box, covered_share, middle_of

CROP_PIXELS = 160
"""Width and height of a crop."""
MAX_ZOOM = 3
MAX_FILLED = 0.6
"""A crop is zoomed until the motion fills this share of its side; detectors need the
surroundings."""
MAX_CROPS = 2
DIM_CONTRAST = 100
"""A crop whose brightness spans fewer levels than this gets more contrast."""
MAX_GAIN = 5.0
"""The largest factor by which the contrast of a dim crop is raised."""
SCORE_FACTOR = 0.85
"""Scores from crops are multiplied by this: without wider surroundings, posts look like people."""
MIN_SHARED = 0.5
"""An object in a crop counts only if it shares this much with a region of motion, measured on the
smaller of the two boxes."""


def detect_in_crops(
    detector: ScalingDetector, picture: Picture, regions: Sequence[Box]
) -> Iterator[list[Detection]]:
    """Run the detector on crops around up to `MAX_CROPS` regions; yields each run's objects.

    A region is left out if a crop would neither enlarge it nor add contrast.
    """
    width, height = detector.input_size(picture.width, picture.height)
    enlarged: dict[int, Pixels] = {}
    crops: list[Box] = []
    for region in regions:
        side = max(region[2] * width, region[3] * height)
        zoom = min(MAX_ZOOM, int(MAX_FILLED * CROP_PIXELS / side))
        if (
            len(crops) == MAX_CROPS
            or not zoom
            or any(covered_share(region, c) > 0.9 for c in crops)
        ):
            continue
        if zoom not in enlarged:
            enlarged[zoom] = detector_pixels(detector, picture, zoom)
        pixels, crop = cut_around(enlarged[zoom], middle_of(region), CROP_PIXELS, CROP_PIXELS)
        if (stretched := _stretch(pixels)) is pixels and zoom == 1:
            continue
        crops.append(crop)
        aspect = picture.width * crop[2] / (picture.height * crop[3])
        found = to_picture_boxes(detector.detect(stretched, aspect, picture.at_us), crop)
        yield [
            replace(each, score=max(MIN_SCORE, each.score * SCORE_FACTOR))
            for each in found
            if any(covered_share(each.box, other) >= MIN_SHARED for other in regions)
        ]


def add_crop_objects(found: Sequence[Detection], more: Sequence[Detection]) -> list[Detection]:
    """Add the objects of crops, best first. One that is known gets the higher of its scores."""
    merged = list(found)
    for each in more:
        at = next((at for at, other in enumerate(merged) if is_same_object(each, other)), None)
        if at is None:
            merged.append(each)
        elif each.score > merged[at].score:
            merged[at] = replace(merged[at], score=each.score, label=each.label)
    return sorted(merged, key=lambda each: -each.score)


def _stretch(pixels: Pixels) -> Pixels:
    """The crop with more contrast; the same array if it has enough."""
    levels = np.sort(pixels[::4, ::4, 1], axis=None)
    low, high = float(levels[levels.size // 100]), float(levels[-1 - levels.size // 200])
    if high - low >= DIM_CONTRAST:
        return pixels
    gain = min(MAX_GAIN, 255 / (high - low + 1))
    stretched: Pixels = ((np.arange(256) - low) * gain).clip(0, 255).astype(np.uint8)[pixels]
    return stretched
