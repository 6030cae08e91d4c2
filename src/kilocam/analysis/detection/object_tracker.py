"""The object tracker: finds out which boxes in successive pictures show the same object.

It assigns boxes by the Hungarian method over the overlap of predicted and detected boxes, with two
score thresholds, after SORT (Bewley et al. 2016) and ByteTrack (Zhang et al. 2022). An alpha-beta
filter predicts motion and accepts uneven intervals. The result depends only on the pictures and
their order. A tracker is small and is passed from analysis to analysis.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

import numpy as np

from kilocam.analysis.detection.assignment import assign_pairs
from kilocam.analysis.detection.colours import NEUTRAL_COLOURS, main_colours
from kilocam.analysis.detection.detector import MIN_SCORE, THRESHOLD
from kilocam.analysis.detection.movement import Movement
from kilocam.analysis.detection.places import Scene
from kilocam.analysis.types import event_id
from kilocam.core import CameraKey, Detection
from kilocam.core.types.analysis_results import Contribution, TimedBox
from kilocam.core.types.geometry import Box, iou
from kilocam.core.types.object_classes import KIND_OF, THING_KINDS, VEHICLE

CONFIDENT_SCORE = 0.5
"""One detection with this score opens an event (measured precision 1.00); below, it takes two."""
MIN_OVERLAP = 0.2
MIN_OVERLAP_WEAK = 0.4
"""Weak detections need a larger overlap to continue a track."""
MATCH_HORIZON_US = 3_000_000
"""After a longer time the velocity is not used."""
LOST_US = 4_000_000
LOST_STILL_US = 60_000_000
"""This detector often misses a parked car in several pictures."""
STILL_US = 10_000_000
STILL_OVERLAP = 0.6
MOVED_OVERLAP = 0.7
"""Boxes of a still object overlap more, even if the detector draws them differently."""
STILL_REPORT_US = 30_000_000
"""Interval between the contributions of a still object."""
POSITION_GAIN, VELOCITY_GAIN = 0.8, 0.4
MAX_TRACKS = 64
MIN_COLOUR_SIGHTINGS = 2
"""Confident detections that must show a hue before the object gets it. A single one may show the
background, or half of the box something else."""
MIN_REACH, REACH_PER_S = 0.5, 1.0
"""Distance, in heights of the object, that a person may have walked since the last detection."""
MAX_SIZE_RATIO = 1.6

Cost = Callable[["TrackedObject", Detection], float]
_NO_MATCH = 1e6


@dataclass(slots=True)
class TrackedObject:
    """One tracked object. Its event id is empty until the object is certain."""

    kind: str
    box: Box
    at_us: int
    anchor: Box
    anchor_us: int
    velocity: tuple[float, float] = (0.0, 0.0)
    hits: int = 1
    event_id: str = ""
    opened_us: int = 0
    """Start of the window that opened its event."""
    reported_us: int = 0
    """Time of the last contribution from an earlier window."""
    label_scores: dict[str, float] = field(default_factory=dict)
    colour_shares: dict[str, float] = field(default_factory=dict)
    """Sum of the share of each colour over the detections with colours."""
    colour_sightings: int = 0
    """Number of detections with colours."""
    hue_sightings: dict[str, int] = field(default_factory=dict)
    """Number of confident detections that showed each colour."""
    sightings: list[TimedBox] = field(default_factory=list)
    """Detections in the current window."""
    movement: Movement | None = None
    """Only of things, which can be parked."""
    last_found: Detection | None = None
    """Its detection in the picture that is being processed, until `judge_movement`."""
    has_left: bool = False
    """The picture showed that it is gone; the track ends with the window."""

    @property
    def label(self) -> str:
        """The label with the highest total score; the first by name if several are equal."""
        return min(self.label_scores, key=lambda label: (-self.label_scores[label], label))

    @property
    def colours(self) -> tuple[str, ...]:
        """The main colours over all detections so far."""
        return main_colours(
            {
                name: share / self.colour_sightings
                for name, share in self.colour_shares.items()
                if name in NEUTRAL_COLOURS
                or self.hue_sightings.get(name, 0) >= MIN_COLOUR_SIGHTINGS
            }
        )

    @property
    def still(self) -> bool:
        """Whether the object has stayed in place for a while."""
        return self.at_us - self.anchor_us >= STILL_US

    @property
    def is_at_rest(self) -> bool:
        """Whether it is reported as still: a thing is, except for a while after it has moved."""
        if self.movement is None:
            return self.still
        moved_us = self.movement.moved_us
        return moved_us is None or self.at_us - moved_us >= STILL_US

    def predicted(self, at_us: int) -> Box:
        """Predicted box at a time."""
        elapsed = (at_us - self.at_us) / 1e6
        if self.still or at_us - self.at_us > MATCH_HORIZON_US:
            elapsed = 0.0
        x, y, w, h = self.box
        return (x + self.velocity[0] * elapsed, y + self.velocity[1] * elapsed, w, h)

    def lost(self, at_us: int) -> bool:
        """Whether to drop the track if the object is not detected in the picture at `at_us`."""
        if not self.event_id:
            return True
        if self.has_left or (self.movement and self.movement.gone_count and self.is_at_rest):
            return False  # its last contribution is not made yet
        return at_us - self.at_us > (LOST_STILL_US if self.still else LOST_US)

    def update(self, found: Detection) -> None:
        """Continue the track with a detection."""
        elapsed = max((found.at_us - self.at_us) / 1e6, 1e-3)
        predicted_box = self.predicted(found.at_us)
        (x, y), (found_x, found_y) = _middle(predicted_box), _middle(found.box)
        offset = (found_x - x, found_y - y)
        gain = VELOCITY_GAIN / max(elapsed, 0.5) if self.hits > 1 else 1 / elapsed
        if found.at_us - self.at_us <= MATCH_HORIZON_US:
            self.velocity = (
                self.velocity[0] + gain * offset[0],
                self.velocity[1] + gain * offset[1],
            )
        else:
            self.velocity = (0.0, 0.0)
        self.box = _between(predicted_box, found.box, POSITION_GAIN)
        self.at_us = found.at_us
        self.hits += 1
        if iou(self.anchor, found.box) < STILL_OVERLAP:
            self.anchor, self.anchor_us = found.box, found.at_us
        self.add_sighting(found)

    def add_sighting(self, found: Detection) -> None:
        """Add a detection to the current window."""
        self.label_scores[found.label] = self.label_scores.get(found.label, 0.0) + found.score
        for name, share in found.colours.items():
            self.colour_shares[name] = self.colour_shares.get(name, 0.0) + share
        self.colour_sightings += bool(found.colours)
        if found.score >= CONFIDENT_SCORE:
            for name in main_colours(found.colours):
                self.hue_sightings[name] = self.hue_sightings.get(name, 0) + 1
        self.sightings.append(TimedBox(at_us=found.at_us, box=found.box, score=found.score))
        self.last_found = found

    def judge_movement(self, at_us: int, scene: Scene | None, covers: Sequence[Box]) -> None:
        """Find out from a picture whether a thing has come, moved or left."""
        found, self.last_found = self.last_found, None
        if self.kind not in THING_KINDS or self.has_left:
            return
        covers = covers if self.kind == VEHICLE else ()  # people ride and carry the others
        if self.movement is None:
            self.movement = Movement.begin(found, scene, covers) if found else None
        elif found:
            self.movement.see(found, scene, covers)
        elif scene and self.event_id and self.is_at_rest:
            self.has_left = self.movement.has_left(self.at_us, scene, covers)
            if self.has_left:
                # A contribution needs a box: the last one, with a score that is never the best.
                self.at_us = self.movement.moved_us = at_us
                self.sightings.append(TimedBox(at_us=at_us, box=self.box, score=MIN_SCORE))


@dataclass(slots=True)
class Tracker:
    """The tracked objects of one camera.

    Call `begin_window`, then `update` for each picture, then `findings`.
    """

    key: CameraKey
    kind: str = ""
    """Kind in the event ids (`event_id`)."""
    window_us: int = 0
    opened: int = 0
    """Events opened in the current window; the ordinal of the next one."""
    tracks: list[TrackedObject] = field(default_factory=list)

    def begin_window(self, window_us: int) -> None:
        """Start a window; the following detections are its contribution."""
        self.tracks = [track for track in self.tracks if not track.has_left]
        for track in self.tracks:
            if track.event_id and self._reported(track):
                track.reported_us = track.sightings[-1].at_us
            track.sightings = []
        self.window_us, self.opened = window_us, 0

    def update(
        self, found: Sequence[Detection], at_us: int, aspect: float, scene: Scene | None = None
    ) -> None:
        """Process one picture's detections, best first; `aspect` is its width by height."""
        strong = [each for each in found if each.score >= THRESHOLD]
        weak = [each for each in found if each.score < THRESHOLD]
        tracks = [track for track in self.tracks if not track.has_left]
        tracks, strong = self._assign(tracks, strong, _overlap_cost(at_us, MIN_OVERLAP))
        tracks, _ = self._assign(tracks, weak, _overlap_cost(at_us, MIN_OVERLAP_WEAK))
        tracks, strong = self._assign(tracks, strong, _distance_cost(at_us, aspect))
        covers = [e.box for e in found if e.score >= THRESHOLD and KIND_OF[e.label] != VEHICLE]
        for track in self.tracks:
            track.judge_movement(at_us, scene, covers)
        unseen = {id(track) for track in tracks}
        self.tracks = [t for t in self.tracks if id(t) not in unseen or not t.lost(at_us)]
        for each in strong[: MAX_TRACKS - len(self.tracks)]:
            self._start(each).judge_movement(at_us, scene, covers)
        for track in self.tracks:
            self._open(track)

    def update_unchanged(self, at_us: int, scene: Scene) -> None:
        """Process a picture without motion, on which the detector did not run.

        It is the usual scene again after a car has passed that one key frame showed.
        """
        for track in self.tracks:
            movement = track.movement
            if movement and (movement.gone_count or movement.may_be_passing(track.at_us)):
                track.judge_movement(at_us, scene, ())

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
            )
            for track in self.tracks
            if track.event_id and self._reported(track)
        )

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
            [
                [cost(t, each) if t.kind == KIND_OF[each.label] else _NO_MATCH for each in found]
                for t in tracks
            ]
        )
        pairs = [pair for pair in assign_pairs(costs) if costs[pair] < _NO_MATCH]
        for row, column in pairs:
            tracks[row].update(found[column])
        rows, columns = {row for row, _ in pairs}, {column for _, column in pairs}
        return (
            [track for row, track in enumerate(tracks) if row not in rows],
            [each for column, each in enumerate(found) if column not in columns],
        )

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
        if track.event_id or not (track.hits > 1 or track.sightings[-1].score >= CONFIDENT_SCORE):
            return
        track.event_id = event_id(self.key, self.window_us, self.opened, self.kind)
        track.opened_us = self.window_us
        self.opened += 1


def _overlap_cost(at_us: int, least: float) -> Cost:
    predicted: dict[int, Box] = {}

    def cost(track: TrackedObject, found: Detection) -> float:
        if id(track) not in predicted:
            predicted[id(track)] = track.predicted(at_us)
        overlap = iou(predicted[id(track)], found.box)
        return 1 - overlap if overlap >= least else _NO_MATCH

    return cost


def _distance_cost(at_us: int, aspect: float) -> Cost:
    """For walking people whose boxes no longer overlap at a few pictures a second."""

    def cost(track: TrackedObject, found: Detection) -> float:
        elapsed_us = at_us - track.at_us
        if track.still or elapsed_us > MATCH_HORIZON_US:
            return _NO_MATCH
        height = max(track.box[3], found.box[3])
        if height > MAX_SIZE_RATIO * min(track.box[3], found.box[3]):
            return _NO_MATCH
        (x, y), (found_x, found_y) = _middle(track.predicted(at_us)), _middle(found.box)
        distance = np.hypot((found_x - x) * aspect, found_y - y) / height
        max_distance = MIN_REACH + REACH_PER_S * elapsed_us / 1e6
        return float(distance) if distance <= max_distance else _NO_MATCH

    return cost


def _middle(box: Box) -> tuple[float, float]:
    return (box[0] + box[2] / 2, box[1] + box[3] / 2)


def _between(a: Box, b: Box, share: float) -> Box:
    x, y, w, h = (p + share * (q - p) for p, q in zip(a, b, strict=True))
    return (x, y, w, h)
