"""Line crossing: when an object crosses a line, and in which direction."""

from collections.abc import Sequence
from itertools import pairwise

from kilocam.core.types.camera_rules import Line
from kilocam.core.types.geometry import segments_touch, side_of_line
from kilocam.events.rules.tracks import BORDER_TOLERANCE, TrackPoint

LEFT_TO_RIGHT, RIGHT_TO_LEFT = "left_to_right", "right_to_left"
_FLICKER_US, _FLICKER_SIZES = 2_000_000, 0.75
"""A crossing that is reversed within this time, and within this share of the object's size from the
line, is not counted. In a group, a box may jump to a neighbour and back."""


def line_crossings(line: Line, points: Sequence[TrackPoint]) -> list[tuple[int, str]]:
    """When an object crossed a line, and in which direction.

    A crossing counts once the object is clearly on the other side. Its time and place are those of
    the last step across the line. Steps beyond the ends of the line do not count. Nor does a box
    that jumps across and back.
    """
    before, path, crossings = 0, list[TrackPoint](), list[tuple[int, str]]()
    is_near = False  # to the line, since the last crossing
    for seen in points:
        path.append(seen)
        now = _clear_side(line, seen, BORDER_TOLERANCE)
        if now == 0:
            continue
        if before not in (0, now):
            at_us, one, other = _last_crossing(line, path, now)
            if not segments_touch(line.first, line.second, one.foot, other.foot):
                is_near = False
            elif is_near and at_us - crossings[-1][0] < _FLICKER_US:
                del crossings[-1]
                is_near = False
            else:
                crossings.append((at_us, LEFT_TO_RIGHT if now > 0 else RIGHT_TO_LEFT))
                is_near = True
        is_near &= not _clear_side(line, seen, _FLICKER_SIZES)
        before, path = now, [seen]
    return crossings


def _clear_side(line: Line, seen: TrackPoint, sizes: float) -> int:
    """The object's side of the line: 1 right, -1 left, 0 if within `sizes` times its own size."""
    (x0, y0), (x1, y1), (_, _, w, h) = line.first, line.second, seen.box
    off = side_of_line(line.first, line.second, seen.foot)
    may_differ = sizes * (abs(x1 - x0) * h + abs(y1 - y0) * w)
    return 0 if abs(off) <= may_differ else 1 if off > 0 else -1


def _last_crossing(
    line: Line, path: Sequence[TrackPoint], to_side: int
) -> tuple[int, TrackPoint, TrackPoint]:
    """Time and positions of the last step across the line, for a path that ends on `to_side`."""
    for one, other in reversed(list(pairwise(path))):
        before = side_of_line(line.first, line.second, one.foot) * to_side
        after = side_of_line(line.first, line.second, other.foot) * to_side
        if before <= 0 < after:
            share = before / (before - after)
            return one.at_us + round(share * (other.at_us - one.at_us)), one, other
    raise AssertionError("a path from one side to the other crosses the line")
