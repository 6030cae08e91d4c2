"""Applies the corrections of users, and the ignored areas of a camera, to detections.

A box alone cannot tell a poster from a person who stands in front of it. So a correction has the
pattern of its place, and holds only while the picture shows that pattern. Patterns are compared by
the direction of their edges, which other light hardly changes. If in doubt, the detection stays.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.motion.motion_detection import Cells, cosine
from kilocam.analysis.detection.tracking.object_tracker import Tracker
from kilocam.analysis.detection.tracking.places import neighbour_steps
from kilocam.analysis.pictures import Picture, box_slices
from kilocam.core import Detection
from kilocam.core.types.geometry import Box, Segment, contains, intersection, iou
from kilocam.core.types.object_filters import NO_FILTERS, ObjectFilters
from kilocam.events.kinds.analysed_pictures import Verdict
from kilocam.events.kinds.analysis_results import Contribution, TimedBox
from kilocam.events.kinds.corrections import EventCorrection, IgnoredArea
from kilocam.recording.types.place_pattern import PlacePattern

SAME_EDGES = 0.8
"""Two pictures of a place show the same thing if their edges agree this well (cosine, up to 1)."""
SAME_LEVEL = 4.0
"""Two pictures of a place also show the same thing if nearly all cells differ by fewer grey levels
than this. That covers places without edges."""
MIN_SHARE_INSIDE = 0.55
"""Only a box with at least this share inside a corrected object's box can show that object."""
SAME_PLACE = 0.5
"""A box that overlaps the corrected object less (intersection over union) may be somebody in front
of it. It is not compared by the parts that others leave visible."""
MIN_VISIBLE_SHARE = 0.3
"""A corrected object behind others is recognised only if at least this share of it is visible."""
MOVING_TRACK_US = 60_000_000
"""For this long after a moving object was corrected, its track may continue the corrected event.
Later, the track may have passed to somebody else."""
_MIN_CELLS = 12
_NOISE_LEVELS = 1.5
_SHIFTS = sorted(((y, x) for y in (-1, 0, 1) for x in (-1, 0, 1)), key=any)
"""The offsets in cells at which a pattern is tried, because cameras shake; (0, 0) comes first."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraCorrections:
    """All that users have said about the detections of one camera."""

    areas: tuple[IgnoredArea, ...] = ()
    events: tuple[EventCorrection, ...] = ()
    """Events that users have dismissed or relabelled, newest first: the newest that fits
    decides."""
    filters: ObjectFilters = NO_FILTERS
    """Minimum scores and sizes. They remove no detection, but hold events back
    (`filtered_events.py`)."""
    lines: tuple[Segment, ...] = ()
    """The camera's counting lines; more pictures are analysed while an object is near one."""

    def __bool__(self) -> bool:
        return bool(self.areas or self.events or self.filters)

    def apply(
        self, found: Sequence[Detection], picture: Picture
    ) -> tuple[list[Detection], list[tuple[Detection, Verdict]]]:
        """Return the kept detections, with corrected labels, and the removed ones with why."""
        if not self or not found:
            return list(found), []
        places = [(e.label, _Place(e.pattern, picture)) for e in self.events if e.pattern]
        kept: list[Detection] = []
        removed: list[tuple[Detection, Verdict]] = []
        for each in found:
            # What hides a part of the object must be sure to get an event of its own.
            others = [e.box for e in found if e is not each and e.score >= THRESHOLD]
            fitting = (label for label, place in places if place.shows_object(each.box, others))
            label = next(fitting, each.label)
            if label is None:
                removed.append((each, Verdict.DISMISSED))
                continue
            corrected = each if label == each.label else replace(each, label=label)
            if self.ignores(corrected):
                removed.append((corrected, Verdict.IGNORED_AREA))
            else:
                kept.append(corrected)
        return kept, removed

    def ignores(self, found: Detection) -> bool:
        """Whether an object is in an area that is ignored for its class."""
        return any(_is_ignored(found, area) for area in self.areas)

    def correct_tracks(self, tracker: Tracker, at_us: int) -> None:
        """Keep real objects from continuing corrected events; call it before each update.

        The store applies a correction to all that is added to its event, so such an object would
        vanish. The track of a dismissed object ends, and that of another one gets its new class.
        """
        if not self.events or not tracker.tracks:
            return
        by_event = {each.event_id: each for each in self.events}
        for track in [track for track in tracker.tracks if track.event_id in by_event]:
            correction = by_event[track.event_id]
            is_followed = not correction.pattern and at_us < correction.made_us + MOVING_TRACK_US
            if is_followed or track.label == correction.label:
                continue
            tracker.tracks = [other for other in tracker.tracks if other is not track]
            if correction.pattern and correction.label:
                known = Contribution(
                    event_id=track.event_id,
                    opens=False,
                    label=correction.label,
                    still=True,
                    boxes=[TimedBox(at_us=track.at_us, box=track.box, score=1.0)],
                )
                tracker.adopt([known], at_us)


NO_CORRECTIONS = CameraCorrections()


def _is_ignored(found: Detection, area: IgnoredArea) -> bool:
    """Whether an area ignores a detection now. As for zones, its feet or wheels must be inside."""
    x, y, w, h = found.box
    foot = (min(max(x + w / 2, 0.0), 1.0), min(y + h, 1.0))
    return (
        (not area.labels or found.label in area.labels)
        and contains(area.polygon, foot)
        and area.schedule.holds(found.at_us)
    )


class _Place:
    """Compares the stored pattern of a corrected object with one picture.

    The picture is scaled down only if a detection lies at that place.
    """

    def __init__(self, pattern: PlacePattern, picture: Picture) -> None:
        self._pattern = pattern
        self._picture = picture

    def shows_object(self, box: Box, others: Sequence[Box]) -> bool:
        """Whether a box shows the corrected object, of which `others` may hide a part."""
        own = self._pattern.box
        if intersection(box, own) < MIN_SHARE_INSIDE * box[2] * box[3]:
            return False
        cells = self._cells_under([box])
        if self._is_same(cells):
            return True
        if iou(box, own) < SAME_PLACE:
            return False
        covers = [each for each in others if iou(each, own) < iou(box, own)]
        visible = cells & ~self._cells_under(covers)
        is_judged = MIN_VISIBLE_SHARE * cells.sum() <= visible.sum() < cells.sum()
        return bool(is_judged) and self._is_same(visible)

    def _cells_under(self, boxes: Sequence[Box]) -> NDArray[np.bool_]:
        grid = self._pattern.grid
        cells = np.zeros((grid.height, grid.width), np.bool_)
        for box in boxes:
            cells[box_slices(box, grid.width, grid.height)] = True
        return cells[grid.slices]

    @cached_property
    def _before(self) -> Cells:
        grid = self._pattern.grid
        cells = np.frombuffer(self._pattern.cells, np.uint8)
        return cells.reshape(grid.bottom - grid.top, -1).astype(np.float32)

    @cached_property
    def _now(self) -> Cells:
        """The cells of the place in this picture, with a border of one cell for `_SHIFTS`."""
        grid = self._pattern.grid
        padded = np.pad(self._picture.grey(grid.width, grid.height), 1, mode="edge")
        return padded[grid.top : grid.bottom + 2, grid.left : grid.right + 2].astype(np.float32)

    def _is_same(self, cells: NDArray[np.bool_]) -> bool:
        if cells.sum() < _MIN_CELLS:
            return False
        before, (rows, columns) = self._before, cells.shape
        if np.quantile(np.abs(self._now[1:-1, 1:-1] - before)[cells], 0.97) < SAME_LEVEL:
            return True
        edges = _edges(before, cells)
        shifted = (self._now[1 + y : 1 + y + rows, 1 + x : 1 + x + columns] for y, x in _SHIFTS)
        return any(cosine(edges, _edges(now, cells)) >= SAME_EDGES for now in shifted)


def _edges(picture: Cells, cells: NDArray[np.bool_]) -> Cells:
    """Brightness differences between neighbouring cells, capped so that shadows count little."""
    steps = neighbour_steps(picture, cells)
    usual = float(np.abs(steps).mean()) if steps.size else 0.0
    limited: Cells = np.tanh(steps / (usual + _NOISE_LEVELS))
    return limited
