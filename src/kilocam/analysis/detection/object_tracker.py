"""The object tracker: finds out which boxes in successive pictures show the same object.

It assigns boxes by the Hungarian method, with two score thresholds, after SORT (Bewley et al. 2016)
and ByteTrack (Zhang et al. 2022); `match_cost.py` has the costs. It also adopts the events that
other analyses have seen: those before a restart, those of later windows and those of the strong
look. The result depends only on its input. A tracker is small and is passed from analysis to
analysis.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial

import numpy as np

from kilocam.analysis.detection.assignment import assign_pairs
from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.match_cost import (
    MIN_OVERLAP,
    MIN_OVERLAP_WEAK,
    overlap_cost,
    thing_cost,
    walk_cost,
)
from kilocam.analysis.detection.places import Scene
from kilocam.analysis.detection.tracked_object import CONFIDENT_SCORE, TrackedObject
from kilocam.analysis.types import event_id
from kilocam.core import CameraKey, Detection
from kilocam.core.ids import MAX_BEFORE_ID_US, parse_timed_id
from kilocam.core.types.analysis_results import Contribution
from kilocam.core.types.geometry import intersection, iou
from kilocam.core.types.object_classes import KIND_OF, THING_KINDS, VEHICLE

MOVED_OVERLAP = 0.7
"""Boxes of a still object overlap more, even if the detector draws them differently."""
STILL_REPORT_US = 30_000_000
"""Interval between the contributions of a still object."""
MAX_TRACKS = 64
SHARED_BOX = 0.4
"""A new box that shares this much of the smaller one with a better box may show the same object."""

Cost = Callable[[TrackedObject, Detection], float]
"""Below 0 if the detection may continue the track; the lower, the better."""


@dataclass(slots=True)
class Tracker:
    """The tracked objects of one camera.

    Call `begin_window`, then `update` for each picture, then `findings`.
    """

    key: CameraKey
    kind: str = ""
    """Kind in the event ids (`event_id`)."""
    confident_score: float = CONFIDENT_SCORE
    """One detection with this score opens an event."""
    window_us: int = 0
    opened: int = 0
    """Events opened in the current window; the ordinal of the next one."""
    tracks: list[TrackedObject] = field(default_factory=list)

    def begin_window(self, window_us: int) -> None:
        """Start a window; the following detections are its contribution."""
        self.tracks = [
            t for t in self.tracks if not t.has_left and _may_continue(t.event_id, window_us)
        ]
        for track in self.tracks:
            if track.event_id and self._reported(track):
                track.reported_us = track.sightings[-1].at_us
            track.sightings = []
        self.window_us, self.opened = window_us, 0

    def adopt(self, known: Iterable[Contribution], at_us: int) -> None:
        """Add the events that other analyses have seen near a time, so that they can continue."""
        own = {track.event_id: track for track in self.tracks}
        for each in (e for e in known if _may_continue(e.event_id, self.window_us)):
            new, old = TrackedObject.adopt(each, at_us), own.get(each.event_id)
            if old is None:
                if len(self.tracks) < MAX_TRACKS and not new.lost(at_us):
                    self.tracks.append(new)
            elif old.is_adopted and abs(new.at_us - at_us) < abs(old.at_us - at_us):
                self.tracks[self.tracks.index(old)] = new
            elif old.at_us < new.at_us < at_us and not old.has_left:
                old.follow(new)

    def update(
        self, found: Sequence[Detection], at_us: int, aspect: float, scene: Scene | None = None
    ) -> None:
        """Process one picture's detections, best first; `aspect` is its width by height."""
        certain = [each for each in found if each.score >= THRESHOLD]
        weak = [each for each in found if each.score < THRESHOLD]
        tracks = [track for track in self.tracks if not track.has_left]
        tracks, new = self._assign(tracks, certain, _in_place_cost)
        tracks, new = self._assign(tracks, new, partial(walk_cost, aspect=aspect))
        tracks, _ = self._assign(tracks, weak, partial(overlap_cost, least=MIN_OVERLAP_WEAK))
        tracks, new = self._assign(tracks, new, partial(thing_cost, aspect=aspect))
        covers = [each.box for each in certain if KIND_OF[each.label] != VEHICLE]
        for track in self.tracks:
            track.judge_movement(at_us, scene, covers)
        for track in tracks:
            track.missed_us = max(0, at_us - track.at_us)
        new = [each for each in new if not _is_scenery(each, scene)]
        self._drop_lost(tracks, at_us, room=len(new))
        for track in self.tracks:
            if track.hits > 1:
                self._open(track)
        for each in new[: MAX_TRACKS - len(self.tracks)]:
            track = self._start(each)
            track.judge_movement(at_us, scene, covers)
            if each.score >= self.confident_score and not _may_be_duplicate(each, certain):
                self._open(track)

    def update_unchanged(self, at_us: int, scene: Scene) -> None:
        """Process a picture without motion, on which the detector did not run.

        It is the usual scene again after a car has passed that one key frame showed.
        """
        for track in filter(_may_have_gone, self.tracks):
            track.judge_movement(at_us, scene, ())

    def needs_picture(self, *, detection: bool) -> bool:
        """Whether a picture without motion matters; `detection`: the detector would run on it."""
        resting = (track for track in self.tracks if track.event_id and track.is_at_rest)
        return any(detection or _may_have_gone(track) for track in resting if not track.has_left)

    def findings(self) -> tuple[Contribution, ...]:
        """Contributions of the current window so far, in order of opening."""
        return tuple(
            Contribution(
                event_id=track.event_id,
                opens=track.opened_us == self.window_us,
                label=track.label,
                colours=track.colours,
                still=track.is_at_rest,
                boxes=tuple(track.sightings),
                appearance=track.appearance,
            )
            for track in self.tracks
            if track.event_id and self._reported(track)
        )

    @property
    def is_empty(self) -> bool:
        """Whether a new tracker would do as well."""
        return not self.tracks

    @property
    def moving(self) -> bool:
        """Whether an object in the current window may have moved by the next picture."""
        return any(t.sightings and not (t.still or t.has_left) for t in self.tracks)

    @property
    def moved(self) -> bool:
        """Whether an object moved between its first and last detection in the current window.

        Unlike `moving`, this is false for a parked car that is new to the tracker.
        """
        sightings = (track.sightings for track in self.tracks if len(track.sightings) > 1)
        return any(iou(each[0].box, each[-1].box) < MOVED_OVERLAP for each in sightings)

    def _reported(self, track: TrackedObject) -> bool:
        if not track.sightings:
            return False
        is_due = track.sightings[-1].at_us - track.reported_us >= STILL_REPORT_US
        return is_due or not (track.still and track.is_at_rest)

    def _assign(
        self, tracks: list[TrackedObject], found: list[Detection], cost: Cost
    ) -> tuple[list[TrackedObject], list[Detection]]:
        """Match tracks and detections; returns those left over."""
        if not tracks or not found:
            return tracks, found
        costs = np.array(
            [[cost(t, e) if t.kind == KIND_OF[e.label] else 0.0 for e in found] for t in tracks]
        ).clip(max=0)
        if not costs.any():
            return tracks, found
        pairs = [pair for pair in assign_pairs(costs) if costs[pair] < 0]
        for row, column in pairs:
            tracks[row].update(found[column])
        rows, columns = {row for row, _ in pairs}, {column for _, column in pairs}
        return (
            [track for row, track in enumerate(tracks) if row not in rows],
            [each for column, each in enumerate(found) if column not in columns],
        )

    def _drop_lost(self, unseen: Sequence[TrackedObject], at_us: int, *, room: int) -> None:
        """Drop lost tracks, and to make room also those that only wait to be found again."""
        lost = {id(track) for track in unseen if track.lost(at_us)}
        waiting = [t for t in unseen if id(t) not in lost and not (t.sightings or t.is_at_rest)]
        excess = len(self.tracks) - len(lost) + room - MAX_TRACKS
        lost.update(map(id, sorted(waiting, key=lambda track: track.at_us)[: max(0, excess)]))
        self.tracks = [track for track in self.tracks if id(track) not in lost]

    def _start(self, found: Detection) -> TrackedObject:
        track = TrackedObject(
            kind=KIND_OF[found.label],
            box=found.box,
            at_us=found.at_us,
            anchor=found.box,
            anchor_us=found.at_us,
        )
        track.add_sighting(found)
        self.tracks.append(track)
        return track

    def _open(self, track: TrackedObject) -> None:
        if track.event_id:
            return
        track.event_id = event_id(self.key, self.window_us, self.opened, self.kind)
        track.opened_us = self.window_us
        self.opened += 1


def _may_have_gone(track: TrackedObject) -> bool:
    movement = track.movement
    return bool(movement and (movement.gone_count or movement.may_be_passing(track.at_us)))


def _may_continue(id_: str, window_us: int) -> bool:
    """Whether a window may add to an event: the store looks for no earlier part of it."""
    return (parse_timed_id(id_) or 0) - window_us <= MAX_BEFORE_ID_US


def _in_place_cost(track: TrackedObject, found: Detection) -> float:
    """Things, and people who stand still, are first matched by overlap alone."""
    is_in_place = track.kind in THING_KINDS or track.still
    return overlap_cost(track, found, MIN_OVERLAP) if is_in_place else 0.0


def _is_scenery(found: Detection, scene: Scene | None) -> bool:
    """Whether a doubtful person or animal is a part of the background, such as a post."""
    if scene is None or found.score >= CONFIDENT_SCORE or KIND_OF[found.label] in THING_KINDS:
        return False
    usual = scene.usual_place(found.box)
    return usual is not None and not scene.compare(usual).differs


def _may_be_duplicate(found: Detection, certain: Sequence[Detection]) -> bool:
    """Whether a box may be a part of a person with a better box, or lie around two."""
    return KIND_OF[found.label] not in THING_KINDS and any(
        other.score > found.score
        and other.label == found.label
        and intersection(found.box, other.box)
        > SHARED_BOX * min(found.box[2] * found.box[3], other.box[2] * other.box[3])
        for other in certain
    )
