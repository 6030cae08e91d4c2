"""Tracks: an event with all its positions, as rules use them.

The position of an object is its foot, the middle of the box's lower edge. Boxes jitter, so a rule
changes its state only when the foot has moved by `BORDER_TOLERANCE`. Otherwise an object on a line
or a zone's border would be counted many times.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from kilocam.core.types.geometry import Box, Point
from kilocam.core.types.object_classes import final_label

BORDER_TOLERANCE = 0.1
"""Share of the box's width and height. Boxes of still objects vary by less."""


@dataclass(frozen=True, slots=True)
class TrackPoint:
    """An object at one time."""

    at_us: int
    box: Box
    label: str

    @property
    def foot(self) -> Point:
        """The middle of the lower edge, limited to the picture."""
        x, y, w, h = self.box
        return _inside(x + w / 2), _inside(y + h)

    def foot_tolerance(self) -> tuple[Point, ...]:
        """The corners of the area in which the foot may really be."""
        (x, y), (_, _, w, h) = self.foot, self.box
        return tuple(
            (x + i * BORDER_TOLERANCE * w, y + j * BORDER_TOLERANCE * h)
            for i in (-1, 1)
            for j in (-1, 1)
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class ObjectTrack:
    """An event with its positions, sorted by time."""

    event: str
    label: str
    points: tuple[TrackPoint, ...]


def build_track(event: str, label: str, points: Iterable[TrackPoint]) -> ObjectTrack:
    """Build a track from positions in any order; of two at the same time one is used."""
    by_time: dict[int, TrackPoint] = {}
    for each in sorted(points, key=lambda seen: (seen.at_us, seen.box)):
        by_time.setdefault(each.at_us, each)
    return ObjectTrack(event=event, label=label, points=tuple(by_time.values()))


def join_tracks(parts: Sequence[ObjectTrack]) -> ObjectTrack:
    """Join the tracks of an object's successive events into one, with the first event's id."""
    label = final_label([part.label for part in parts])
    return build_track(parts[0].event, label, (seen for part in parts for seen in part.points))


def _inside(share: float) -> float:
    return min(max(share, 0.0), 1.0)
