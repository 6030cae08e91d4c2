"""Geometry in pictures: points are (x, y) as fractions of the picture, y points down.

A mirrored figure gives the mirrored answer, also for points on a border.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

Point = tuple[float, float]
Segment = tuple[Point, Point]
Box = tuple[float, float, float, float]
"""x, y, width, height."""
WHOLE_PICTURE: Box = (0.0, 0.0, 1.0, 1.0)
_Matrix = tuple[float, ...]
"""3 x 3, row by row."""
_MARGIN = 1.0
"""Surroundings shown on each side of an object, as a multiple of its own size."""
MIN_SHOWN_SHARE = 0.35
"""Smallest part of the picture's sides that is shown: a face alone does not explain a scene."""


def iou(a: Box, b: Box) -> float:
    """Intersection over union of two boxes (x, y, w, h)."""
    common = intersection(a, b)
    return common / (a[2] * a[3] + b[2] * b[3] - common) if common else 0.0


def intersection(a: Box, b: Box) -> float:
    """The common area of two boxes; 0 if they do not overlap."""
    if a[0] + a[2] <= b[0] or b[0] + b[2] <= a[0]:  # most pairs; `min` and `max` are slow
        return 0.0
    width = min(a[0] + a[2], b[0] + b[2]) - max(a[0], b[0])
    height = min(a[1] + a[3], b[1] + b[3]) - max(a[1], b[1])
    return max(width, 0.0) * max(height, 0.0)


def covered_share(a: Box, b: Box) -> float:
    """The share of the smaller of two boxes that lies in the other one."""
    common = intersection(a, b)
    return common / min(a[2] * a[3], b[2] * b[3]) if common else 0.0


def middle_of(box: Box) -> Point:
    """The middle of a box."""
    return (box[0] + box[2] / 2, box[1] + box[3] / 2)


def distance_of_middles(a: Box, b: Box, aspect: float) -> float:
    """In heights of the picture; `aspect` is its width by height."""
    (x, y), (other_x, other_y) = middle_of(a), middle_of(b)
    return math.hypot((other_x - x) * aspect, other_y - y)


def enclosing_box(boxes: Sequence[Box]) -> Box:
    """The smallest box around one or more boxes."""
    left, top = (min(box[axis] for box in boxes) for axis in (0, 1))
    right, bottom = (max(box[axis] + box[axis + 2] for box in boxes) for axis in (0, 1))
    return left, top, right - left, bottom - top


def side_of_line(first: Point, second: Point, point: Point) -> float:
    """Positive on the right of the direction from `first` to `second`, negative on the left."""
    along = (second[0] - first[0], second[1] - first[1])
    return along[0] * (point[1] - first[1]) - along[1] * (point[0] - first[0])


def edges(polygon: Sequence[Point]) -> Iterator[tuple[Point, Point]]:
    """All edges, including the one from the last corner to the first."""
    return zip(polygon, [*polygon[1:], polygon[0]], strict=True)


def contains(polygon: Sequence[Point], point: Point) -> bool:
    """Whether the point lies in the polygon or on its border."""
    inside = False
    for a, b in edges(polygon):
        off = side_of_line(a, b, point)
        if off == 0 and _within(a, b, point):
            return True
        if (a[1] > point[1]) != (b[1] > point[1]) and (off > 0) == (a[1] > b[1]):
            inside = not inside
    return inside


def segments_touch(a: Point, b: Point, c: Point, d: Point) -> bool:
    """Whether the line segments ab and cd have a point in common."""
    c_side, d_side = side_of_line(a, b, c), side_of_line(a, b, d)
    a_side, b_side = side_of_line(c, d, a), side_of_line(c, d, b)
    if _opposite(c_side, d_side) and _opposite(a_side, b_side):
        return True
    ends = ((a, b, c, c_side), (a, b, d, d_side), (c, d, a, a_side), (c, d, b, b_side))
    return any(off == 0 and _within(p, q, r) for p, q, r, off in ends)


def overlaps(polygon: Sequence[Point], box: Box) -> bool:
    """Whether a polygon and a box have a point in common."""
    x, y, width, height = box
    corners = ((x, y), (x + width, y), (x + width, y + height), (x, y + height))
    return (
        contains(polygon, corners[0])
        or contains(corners, polygon[0])
        or any(segments_touch(*one, *other) for one in edges(polygon) for other in edges(corners))
    )


def area(polygon: Sequence[Point]) -> float:
    """The polygon's share of the picture."""
    return abs(sum(a[0] * b[1] - b[0] * a[1] for a, b in edges(polygon))) / 2


def is_convex(polygon: Sequence[Point]) -> bool:
    """Whether all corners turn the same way, none of them by 0 or 180 degrees."""
    count = len(polygon)
    turns = [
        side_of_line(polygon[i], polygon[(i + 1) % count], polygon[(i + 2) % count])
        for i in range(count)
    ]
    return all(turn > 0 for turn in turns) or all(turn < 0 for turn in turns)


def grow_box(box: Box, margin: float) -> Box:
    """A box with a margin, which is a share of its sides. It may leave the picture."""
    x, y, w, h = box
    return x - margin * w, y - margin * h, w * (1 + 2 * margin), h * (1 + 2 * margin)


def expand_box(box: Box) -> Box:
    """An object's box with its surroundings, for a picture of the object."""
    (x, width), (y, height) = _expand_side(box[0], box[2]), _expand_side(box[1], box[3])
    return (x, y, width, height)


@dataclass(frozen=True, slots=True)
class Homography:
    """Maps points of the picture to points on the ground."""

    matrix: _Matrix

    @classmethod
    def from_points(cls, image: Sequence[Point], ground: Sequence[Point]) -> Homography:
        """The mapping defined by four points; both quadrilaterals must be convex."""
        return cls(_product(_from_square(ground), _inverse(_from_square(image))))

    def at(self, point: Point) -> Point | None:
        """The point on the ground; None at or above the horizon."""
        a, b, c, d, e, f, g, h, i = self.matrix
        x, y = point
        depth = g * x + h * y + i
        if depth == 0:
            return None
        return ((a * x + b * y + c) / depth, (d * x + e * y + f) / depth)


def _expand_side(start: float, length: float) -> tuple[float, float]:
    """Start and length of one side, enlarged around its middle and moved into the picture."""
    wanted = min(1.0, max(MIN_SHOWN_SHARE, length * (1 + 2 * _MARGIN)))
    from_ = min(max(0.0, start + length / 2 - wanted / 2), 1.0 - wanted)
    return from_, wanted


def _from_square(quad: Sequence[Point]) -> _Matrix:
    """Maps the unit square to a quadrilateral (Heckbert 1989, section 2.2.3)."""
    (x0, y0), (x1, y1), (x2, y2), (x3, y3) = quad
    dx1, dx2, dx3 = x1 - x2, x3 - x2, x0 - x1 + x2 - x3
    dy1, dy2, dy3 = y1 - y2, y3 - y2, y0 - y1 + y2 - y3
    whole = dx1 * dy2 - dx2 * dy1
    g = (dx3 * dy2 - dx2 * dy3) / whole
    h = (dx1 * dy3 - dx3 * dy1) / whole
    return (
        x1 - x0 + g * x1,
        x3 - x0 + h * x3,
        x0,
        y1 - y0 + g * y1,
        y3 - y0 + h * y3,
        y0,
        g,
        h,
        1.0,
    )


def _inverse(m: _Matrix) -> _Matrix:
    """The inverse times a factor, which has no effect on a homography."""
    a, b, c, d, e, f, g, h, i = m
    return (
        e * i - f * h,
        c * h - b * i,
        b * f - c * e,
        f * g - d * i,
        a * i - c * g,
        c * d - a * f,
        d * h - e * g,
        b * g - a * h,
        a * e - b * d,
    )


def _product(m: _Matrix, n: _Matrix) -> _Matrix:
    return tuple(
        sum(m[3 * row + k] * n[3 * k + column] for k in range(3))
        for row in range(3)
        for column in range(3)
    )


def _within(a: Point, b: Point, point: Point) -> bool:
    """Whether a point on the line through a and b lies between them."""
    return min(a[0], b[0]) <= point[0] <= max(a[0], b[0]) and (
        min(a[1], b[1]) <= point[1] <= max(a[1], b[1])
    )


def _opposite(one: float, other: float) -> bool:
    return (one > 0 > other) or (one < 0 < other)
