"""Shows changed parts of large pictures to the detector at twice the size.

The detector gets pictures scaled to its own input size, in which distant people are a few pixels
wide. Motion detection gives the changed parts. The detections from these tiles are merged with
those from the whole picture.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from kilocam.analysis.detection.colours import Pixels
from kilocam.analysis.detection.detector import MAX_OVERLAP
from kilocam.analysis.detection.motion.motion_detection import MIN_CELLS, Mask
from kilocam.analysis.pictures import Picture
from kilocam.core import Detection
from kilocam.core.types.geometry import Box, Point, covered_share, iou
from kilocam.core.types.object_classes import KIND_OF

MIN_PICTURE_HEIGHT = 720
"""Smaller pictures gain too little from tiles for their cost (docs/design/analysis.md)."""
TILE_ZOOM = 2
"""Enlargement of a tile compared with the whole picture; a tile covers half of its height."""
MAX_TILES = 2
"""Largest number of tiles in a picture."""
MIN_CONTAINED_SHARE = 0.7
"""Two boxes of one kind show the same object if more than this share of one lies in the other. A
part of a person is often detected as a person."""
EDGE_MARGIN = 0.01
"""A box nearer to a tile's edge than this share is cut off, and dropped. The run on the whole
picture may find that object."""


def cut_tiles(
    picture: Picture, changed: Mask, width: int, height: int
) -> Iterator[tuple[Pixels, Box]]:
    """Cut tiles of height x width pixels around the changes, each with its place in the picture.

    Args:
        picture: a picture lower than `MIN_PICTURE_HEIGHT` gives no tiles.
        changed: changed cells from motion detection.
        width: width of the detector's input.
        height: height of the detector's input.
    """
    high = TILE_ZOOM * height
    wide = round(high * picture.width / picture.height)
    if picture.height < MIN_PICTURE_HEIGHT or wide < width:
        return
    enlarged = None
    for middle in _tile_centres(changed, width / wide, height / high):
        if enlarged is None:
            enlarged = picture.rgb(wide, high)
        part, tile = cut_around(enlarged, middle, width, height)
        yield np.ascontiguousarray(part), tile


def cut_around(pixels: Pixels, middle: Point, width: int, height: int) -> tuple[Pixels, Box]:
    """Cut up to height x width pixels around a point; returns them and their box in the picture."""
    rows, columns, _ = pixels.shape
    wide, high = min(columns, width), min(rows, height)
    left = min(max(round(middle[0] * columns - wide / 2), 0), columns - wide)
    top = min(max(round(middle[1] * rows - high / 2), 0), rows - high)
    place = (left / columns, top / rows, wide / columns, high / rows)
    return pixels[top : top + high, left : left + wide], place


def to_picture_boxes(found: Sequence[Detection], tile: Box) -> list[Detection]:
    """Convert detections in a tile to boxes in the picture.

    Objects that the tile's edge cuts off are dropped.
    """
    x, y, w, h = tile
    whole: list[Detection] = []
    for each in found:
        left, top, wide, high = each.box
        at = (x + left * w, y + top * h, wide * w, high * h)
        cut = (
            (left < EDGE_MARGIN and x > 0)
            or (top < EDGE_MARGIN and y > 0)
            or (left + wide > 1 - EDGE_MARGIN and x + w < 1 - EDGE_MARGIN)
            or (top + high > 1 - EDGE_MARGIN and y + h < 1 - EDGE_MARGIN)
        )
        if not cut:
            whole.append(replace(each, box=at))
    return whole


def merge_detections(found: Sequence[Detection]) -> list[Detection]:
    """Merge detections of one picture from several runs, without duplicates, best first."""
    merged: list[Detection] = []
    for each in sorted(found, key=lambda one: -one.score):
        if not any(is_same_object(each, other) for other in merged):
            merged.append(each)
    return merged


def is_same_object(one: Detection, other: Detection) -> bool:
    """Whether two runs of a detector on one picture have found the same object."""
    if KIND_OF[one.label] != KIND_OF[other.label]:
        return False
    return (
        iou(one.box, other.box) > MAX_OVERLAP
        or covered_share(one.box, other.box) > MIN_CONTAINED_SHARE
    )


def _tile_centres(changed: Mask, width: float, height: float) -> Iterator[tuple[float, float]]:
    """Centres of the tiles that cover most of the changes, the largest first."""
    remaining = changed.copy()
    down, across = remaining.shape
    rows, columns = max(1, int(height * down)), max(1, int(width * across))
    for _ in range(MAX_TILES):
        if np.count_nonzero(remaining) < MIN_CELLS:
            return
        sums = np.pad(remaining, ((1, 0), (1, 0))).cumsum(axis=0, dtype=np.int32).cumsum(axis=1)
        tile_sums = (
            sums[rows:, columns:]
            - sums[:-rows, columns:]
            - sums[rows:, :-columns]
            + sums[:-rows, :-columns]
        )
        best = np.flatnonzero(tile_sums == tile_sums.max())
        top, first = divmod(int(best[len(best) // 2]), tile_sums.shape[1])
        inside = remaining[top : top + rows, first : first + columns]
        changed_at = np.nonzero(inside)
        y, x = (
            start + (int(at.min()) + int(at.max()) + 1) / 2
            for start, at in zip((top, first), changed_at, strict=True)
        )
        yield x / across, y / down
        inside[:] = False
