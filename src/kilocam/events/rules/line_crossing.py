"""Line crossing: when an object crosses a line, and in which direction."""

from collections.abc import Iterator, Sequence
from itertools import pairwise

from kilocam.core.types.camera_rules import Line
from kilocam.core.types.geometry import segments_touch, side_of_line
from kilocam.events.rules.tracks import BORDER_TOLERANCE, TrackPoint

LEFT_TO_RIGHT, RIGHT_TO_LEFT = "left_to_right", "right_to_left"


def line_crossings(line: Line, points: Sequence[TrackPoint]) -> Iterator[tuple[int, str]]:
    """When an object crossed a line, and in which direction.

    A crossing counts once the object is clearly on the other side. Its time and place are those of
    the last step across the line. Steps beyond the ends of the line do not count.
    """
    before, path = 0, list[TrackPoint]()
    for seen in points:
        path.append(seen)
        now = _clear_side(line, seen)
        if now == 0:
            continue
        if before not in (0, now):
            at_us, one, other = _last_crossing(line, path, now)
            if segments_touch(line.first, line.second, one.foot, other.foot):
                yield at_us, LEFT_TO_RIGHT if now > 0 else RIGHT_TO_LEFT
        before, path = now, [seen]


def _clear_side(line: Line, seen: TrackPoint) -> int:
    """The side of the line an object is clearly on: 1 right, -1 left, 0 too close to tell."""
    (x0, y0), (x1, y1), (_, _, w, h) = line.first, line.second, seen.box
    off = side_of_line(line.first, line.second, seen.foot)
    may_differ = BORDER_TOLERANCE * (abs(x1 - x0) * h + abs(y1 - y0) * w)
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
