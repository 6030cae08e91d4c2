"""One object of the tracker: its position, velocity, appearance and event.

An alpha-beta filter predicts motion and accepts uneven intervals.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from kilocam.analysis.detection.appearance import blend_appearances
from kilocam.analysis.detection.colours import NEUTRAL_COLOURS, main_colours
from kilocam.analysis.detection.detector import MIN_SCORE
from kilocam.analysis.detection.movement import Movement
from kilocam.analysis.detection.places import Place, Scene
from kilocam.core import Detection
from kilocam.core.types.analysis_results import Contribution, TimedBox
from kilocam.core.types.geometry import Box, iou
from kilocam.core.types.object_classes import KIND_OF, THING_KINDS, VEHICLE

CONFIDENT_SCORE = 0.5
"""One detection with this score opens an event (measured precision 1.00); below, it takes two."""
MATCH_HORIZON_US = 3_000_000
"""After a longer time, boxes are not compared by their overlap along the velocity."""
LOST_US = 4_000_000
REJOIN_US = 12_000_000
"""A moving object with a known appearance can be found again for so long."""
LOST_STILL_US = 60_000_000
"""Detectors often miss a parked car in several pictures."""
STILL_US = 10_000_000
STILL_OVERLAP = 0.6
POSITION_GAIN, VELOCITY_GAIN, APPEARANCE_GAIN = 0.8, 0.5, 0.3
HEIGHT_MEMORY_US, MIN_GROWN_FACTOR = 3_000_000, 0.6
"""Time constant of a person's usual height, and the least quality that a higher box keeps."""
MIN_COLOUR_SIGHTINGS = 2
"""Confident detections that must show a hue before the object gets it. A single one may show the
background, or half of the box something else."""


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
    usual_height: float = 0.0
    """Of its recent boxes; 0 before the second one."""
    appearance: bytes = b""
    missed_us: int = 0
    """Time from its last detection to the last picture in which it was not found."""
    is_adopted: bool = False
    """It is known only from another analysis, whose window may be a later one."""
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

    @classmethod
    def adopt(cls, known: Contribution, at_us: int) -> "TrackedObject":
        """The track of an event that another analysis saw, as it was nearest to a time."""
        nearest, *others = sorted(known.boxes, key=lambda each: abs(each.at_us - at_us))
        near = [each for each in others if abs(each.at_us - nearest.at_us) <= MATCH_HORIZON_US]
        track = cls(
            kind=KIND_OF[known.label],
            box=nearest.box,
            at_us=nearest.at_us,
            anchor=nearest.box,
            anchor_us=nearest.at_us - STILL_US * known.still,
            velocity=_velocity(nearest, near[-1]) if near else (0.0, 0.0),
            hits=1 + bool(near),
            appearance=known.appearance,
            is_adopted=True,
            event_id=known.event_id,
            opened_us=-1,
            reported_us=min(nearest.at_us, at_us),
            label_scores={known.label: known.score},
        )
        if track.kind in THING_KINDS and not known.still:
            track.movement = Movement(Place(track.box, b""), track.at_us, moved_us=track.at_us)
        return track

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
        if self.still or abs(at_us - self.at_us) > MATCH_HORIZON_US:
            elapsed = 0.0
        x, y, w, h = self.box
        return (x + self.velocity[0] * elapsed, y + self.velocity[1] * elapsed, w, h)

    def lost(self, at_us: int) -> bool:
        """Whether to drop the track if the object is not detected in the picture at `at_us`."""
        if not self.event_id:
            return True
        if self.has_left or (self.movement and self.movement.gone_count and self.is_at_rest):
            return False  # its last contribution is not made yet
        if self.still:
            return at_us - self.at_us > LOST_STILL_US
        may_rejoin = self.appearance and not self.is_at_rest
        return at_us - self.at_us > (REJOIN_US if may_rejoin else LOST_US)

    def update(self, found: Detection) -> None:
        """Continue the track with a detection."""
        if self.kind not in THING_KINDS:
            found = self._doubt_growth(found)
        if 0 <= found.at_us - self.at_us <= MATCH_HORIZON_US:
            self._filter_motion(found)
        else:  # the mean velocity over the gap, which may also lie ahead
            self.velocity = _velocity(self, found)
            self.box = found.box
        self.anchor_us -= max(0, self.at_us - found.at_us)  # it was adopted from a later window
        self.at_us = found.at_us
        self.hits += 1
        if iou(self.anchor, found.box) < STILL_OVERLAP:
            self.anchor, self.anchor_us = found.box, found.at_us
        self.add_sighting(found)

    def follow(self, newer: "TrackedObject") -> None:
        """Take the position at which another analysis has seen this object since."""
        self.velocity = _velocity(self, newer)
        if iou(self.anchor, newer.box) < STILL_OVERLAP:
            self.anchor, self.anchor_us = newer.box, newer.at_us
        self.box, self.at_us, self.missed_us = newer.box, newer.at_us, 0
        self.hits += 1

    def _doubt_growth(self, found: Detection) -> Detection:
        """A box that is suddenly higher often holds two people, and is no better picture."""
        usual, height = self.usual_height or self.box[3], found.box[3]
        gain = min(1.0, abs(found.at_us - self.at_us) / HEIGHT_MEMORY_US)
        self.usual_height = usual + gain * (height - usual)
        if height <= self.usual_height:
            return found
        factor = max(MIN_GROWN_FACTOR, (self.usual_height / height) ** 3)
        return replace(found, quality=round(found.quality * factor, 4))

    def _filter_motion(self, found: Detection) -> None:
        elapsed = max((found.at_us - self.at_us) / 1e6, 1e-3)
        predicted = self.predicted(found.at_us)
        (x, y), (found_x, found_y) = middle_of(predicted), middle_of(found.box)
        gain = VELOCITY_GAIN / max(elapsed, 0.5) if self.hits > 1 else 1 / elapsed
        speed_x, speed_y = self.velocity
        self.velocity = (speed_x + gain * (found_x - x), speed_y + gain * (found_y - y))
        self.box = _between(predicted, found.box, POSITION_GAIN)

    def add_sighting(self, found: Detection) -> None:
        """Add a detection to the current window."""
        self.label_scores[found.label] = self.label_scores.get(found.label, 0.0) + found.score
        for name, share in found.colours.items():
            self.colour_shares[name] = self.colour_shares.get(name, 0.0) + share
        self.colour_sightings += bool(found.colours)
        if found.score >= CONFIDENT_SCORE:
            for name in main_colours(found.colours):
                self.hue_sightings[name] = self.hue_sightings.get(name, 0) + 1
        self.sightings.append(
            TimedBox(at_us=found.at_us, box=found.box, score=found.score, quality=found.quality)
        )
        self.appearance = blend_appearances(self.appearance, found.appearance, APPEARANCE_GAIN)
        self.last_found, self.missed_us, self.is_adopted = found, 0, False

    def judge_movement(self, at_us: int, scene: Scene | None, covers: Sequence[Box]) -> None:
        """Find out from a picture whether a thing has come, moved or left."""
        found, self.last_found = self.last_found, None
        if self.kind not in THING_KINDS or self.has_left or self.is_adopted:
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


def middle_of(box: Box) -> tuple[float, float]:
    """The middle of a box."""
    return (box[0] + box[2] / 2, box[1] + box[3] / 2)


_Position = TimedBox | Detection | TrackedObject


def _velocity(one: _Position, other: _Position) -> tuple[float, float]:
    (x, y), (other_x, other_y) = middle_of(one.box), middle_of(other.box)
    elapsed = (other.at_us - one.at_us) / 1e6
    return ((other_x - x) / elapsed, (other_y - y) / elapsed) if elapsed else (0.0, 0.0)


def _between(a: Box, b: Box, share: float) -> Box:
    x, y, w, h = (p + share * (q - p) for p, q in zip(a, b, strict=True))
    return (x, y, w, h)
