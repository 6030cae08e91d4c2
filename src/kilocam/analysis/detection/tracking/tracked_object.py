"""One object of the tracker: its position, velocity, appearance and event.

An alpha-beta filter predicts the motion of people, and `course.py` that of vehicles. Both accept
uneven intervals.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from kilocam.analysis.detection.appearance import blend_appearances, touches_edge
from kilocam.analysis.detection.colours import NEUTRAL_COLOURS, main_colours
from kilocam.analysis.detection.detector import MIN_SCORE, THRESHOLD
from kilocam.analysis.detection.tracking.course import Course, moved_box
from kilocam.analysis.detection.tracking.evidence import Evidence
from kilocam.analysis.detection.tracking.movement import PASSING_US, Movement
from kilocam.analysis.detection.tracking.places import Place, Scene
from kilocam.core import Detection
from kilocam.core.types.geometry import Box, covered_share, iou, middle_of
from kilocam.core.types.object_classes import (
    KIND_OF,
    THING_KINDS,
    UNKNOWN,
    VEHICLE,
    kind_of_label,
    label_precision,
)
from kilocam.events.kinds.analysis_results import Contribution, TimedBox

CONFIDENT_SCORE = 0.5
"""Only detections with at least this score count towards `MIN_COLOUR_SIGHTINGS`."""
PARKED_SCORE = 0.6
"""The score that a thing needs for an event if it has never moved. Misnamed furniture gets less."""
MATCH_HORIZON_US = 3_000_000
"""A track's box is predicted from its velocity for at most this time, except for driving
vehicles."""
DOUBTFUL_US = 2_500_000
"""A track without an event ends this long after its last detection."""
LOST_US = 4_000_000
"""A moving object with an event, but no known appearance, is lost after this time unseen."""
REJOIN_US = 12_000_000
"""A moving object with a known appearance can be found again for this long."""
HIDDEN_US = 30_000_000
"""A person who is hidden behind another one keeps the track for up to this time."""
HIDDEN_SHARE = 0.4
"""One object hides another if their boxes share at least this much of the smaller one."""
SETTLED_US = 3_000_000
"""Somebody who has been at one place for this long may have become part of the background."""
STAY_US = 8_000_000
"""A person who has been at about one place for this long is expected to remain there."""
COVERED_US = 60_000_000
"""A person who has remained for `STAY_US` keeps the track for up to this time while others hide the
place."""
LOST_STILL_US = 60_000_000
"""A parked thing is lost after this time unseen. Detectors often miss one in several pictures."""
UNCHANGED_US = 600_000_000
"""An object at rest is kept for this long without a detection while its place looks the same."""
STILL_US = 10_000_000
"""An object counts as still after this time at one place."""
STILL_OVERLAP = 0.6
"""An object has not left its place while its box overlaps the first box there at least this much
(intersection over union)."""
SAME_THING = 0.4
"""Two tracks follow the same object if their boxes share at least this much of the smaller one."""
POSITION_GAIN, VELOCITY_GAIN = 0.8, 0.5
"""How far each detection corrects the predicted position and velocity (alpha and beta)."""
APPEARANCE_GAIN = 0.3
"""Weight of each new detection in a track's appearance. Vehicles show other sides as they pass."""
SETTLED_APPEARANCE_GAIN = 0.1
"""For people and animals the weight falls to this, because clothes and fur stay the same."""
CROWDED_POSITION, CROWDED_VELOCITY, CROWDED_APPEARANCE = 0.5, 0.3, 0.2
"""Factors that lower the gains for a box that may show two people, or the wrong one."""
CROWDED_QUALITY = 0.5
HEIGHT_MEMORY_US = 3_000_000
"""Time constant of the average that gives a person's usual height."""
MIN_GROWN_FACTOR = 0.6
"""The lowest factor on the picture quality of a box that is higher than usual."""
MIN_COLOUR_SIGHTINGS = 2
"""Confident detections that must show a hue before the object gets it. A single one may show the
background, or half of the box something else."""


@dataclass(slots=True)
class TrackedObject:
    """One tracked object. Its event id is empty until the object is certain."""

    kind: str
    box: Box
    at_us: int
    first_us: int
    anchor: Box
    """The box at which the object came to its present place, at `anchor_us`; `still` counts from
    it."""
    anchor_us: int
    evidence: Evidence
    course: Course = field(default_factory=Course)
    hits: int = 1
    usual_height: float = 0.0
    """Average height of the object's recent boxes; 0 before the second one."""
    appearance: bytes = b""
    missed_us: int = 0
    """Time from its last detection to the last picture in which it was not found."""
    first_in_place: TimedBox | None = None
    """The object's first box at roughly its present place. Unlike `anchor`, it is kept when a
    person bends or turns."""
    covered_us: int = 0
    """Time of the last picture in which the object was missed, but may have been hidden at its
    place."""
    is_crowded: bool = False
    """The object's last box also overlapped the predicted box of another person."""
    hidden_by: str = ""
    """Event id of the person behind whom this one was lost, as when two walk together; else
    empty."""
    hidden_us: int = 0
    """When the person of `hidden_by` was last seen."""
    is_adopted: bool = False
    """The object is known only from another analysis, whose window may be a later one."""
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
    """Whether and when a vehicle or other thing has moved; None for people and animals."""
    last_found: Detection | None = None
    """Its detection in the picture that is being processed, until `judge_movement`."""
    place: Place | None = None
    """The cells in and around the object's box at its last detection."""
    is_in_place: bool = False
    """The present picture still shows the same at `place`."""
    is_unnamed: bool = False
    """The object's last box came from a region of motion, not from the detector."""
    trail: int = 0
    """The number of the motion trail that gave an unnamed object its last box."""
    is_named: bool = False
    """The detector has really recognised the object at least once, not just guessed it."""
    has_left: bool = False
    """The picture showed that it is gone; the track ends with the window."""

    @classmethod
    def begin(cls, found: Detection) -> TrackedObject:
        """The track of a new object."""
        track = cls(
            kind=KIND_OF[found.label],
            box=found.box,
            at_us=found.at_us,
            first_us=found.at_us,
            anchor=found.box,
            anchor_us=found.at_us,
            evidence=Evidence(found.box),
        )
        track.add_sighting(found)
        return track

    @classmethod
    def adopt(cls, known: Contribution, at_us: int) -> TrackedObject:
        """Make a track of an event from another analysis, at its box nearest to `at_us`."""
        nearest, *others = sorted(known.boxes, key=lambda each: abs(each.at_us - at_us))
        near = [each for each in others if abs(each.at_us - nearest.at_us) <= MATCH_HORIZON_US]
        track = cls(
            kind=kind_of_label(known.label),
            box=nearest.box,
            at_us=nearest.at_us,
            first_us=nearest.at_us,
            anchor=nearest.box,
            anchor_us=nearest.at_us - STILL_US * known.still,
            evidence=Evidence(nearest.box),
            course=_course(nearest, near[-1]) if near else Course(),
            hits=1 + bool(near),
            appearance=known.appearance,
            is_adopted=True,
            event_id=known.event_id,
            opened_us=-1,
            reported_us=min(nearest.at_us, at_us),
            label_scores={known.label: known.score},
            is_unnamed=known.label == UNKNOWN,
        )
        if track.kind in THING_KINDS and not known.still:
            place = Place(track.box, b"")
            track.movement = Movement(place, track.at_us, track.at_us, moved_us=track.at_us)
        return track

    @property
    def label(self) -> str:
        """The most precise label with the highest total score; of equal ones the first by name."""
        scores = self.label_scores
        return min(scores, key=lambda label: (-label_precision(label), -scores[label], label))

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

    def is_hidden(self, at_us: int) -> bool:
        """Whether it is a person who is missing while somebody else covers the place."""
        is_covered = at_us - max(self.covered_us, self.hidden_us) <= MATCH_HORIZON_US
        return (
            self.kind == "person"
            and bool(self.event_id and self.missed_us)
            and is_covered
            and not self.has_left
        )

    def has_stayed(self, duration_us: int) -> bool:
        """Whether this is a person or animal with an event, in place for `duration_us`."""
        is_long = (
            self.first_in_place is not None
            and self.at_us - self.first_in_place.at_us >= duration_us
        )
        return is_long and bool(self.event_id) and self.kind not in (*THING_KINDS, UNKNOWN)

    @property
    def is_at_rest(self) -> bool:
        """Whether the object is reported as still.

        A vehicle or other thing is, unless it has moved within `STILL_US`. Others must be `still`.
        """
        if self.movement is None:
            return self.still
        moved_us = self.movement.moved_us
        return moved_us is None or self.at_us - moved_us >= STILL_US

    @property
    def is_at_edge(self) -> bool:
        """Whether the picture's edge cut it off when it was last found; `box` lags behind."""
        return touches_edge(self.place.box if self.place else self.box)

    @property
    def is_resting_thing(self) -> bool:
        """Whether it is a thing that has not moved lately."""
        return self.kind in THING_KINDS and self.is_at_rest

    @property
    def is_in_background(self) -> bool:
        """Whether this is a thing that was there all along, and needs no further pictures."""
        return self.movement is not None and self.movement.is_calm and self.is_at_rest

    @property
    def is_parked(self) -> bool:
        """Whether this is a thing at rest that has stood for a while; a new one may be passing."""
        return self.is_resting_thing and (self.at_us - self.first_us >= PASSING_US or self.still)

    @property
    def is_driving(self) -> bool:
        """Whether it is a thing that is on its way, or may be."""
        has_stopped = self.at_us - self.anchor_us >= PASSING_US
        return self.kind in THING_KINDS and not (self.is_parked or self.is_unnamed or has_stopped)

    @property
    def deserves_event(self) -> bool:
        """Whether the object is certain enough for an event.

        A parked thing cannot gain evidence by travelling, so its score alone decides.
        """
        if self.movement and self.is_at_rest and self.is_named and not self.movement.is_new:
            return self.sightings[-1].score >= PARKED_SCORE
        return self.kind == UNKNOWN or self.evidence.is_enough(self.kind)

    def may_replace(self, other: TrackedObject) -> bool:
        """Whether `other` followed this object as an unknown thing, and can hand over its event."""
        return (
            other.is_unnamed
            and self.kind != UNKNOWN
            and not (self.movement and self.movement.is_usual)
            and bool(other.event_id)
            and not other.has_left
            and covered_share(other.predicted(self.at_us), self.box) >= SAME_THING
        )

    def is_doubtful_twin(self, other: TrackedObject) -> bool:
        """Whether this track has no event yet, and follows the same object as `other`."""
        is_same_kind = self.kind == other.kind and not self.event_id
        return is_same_kind and covered_share(other.predicted(self.at_us), self.box) >= SAME_THING

    def take_event(self, other: TrackedObject) -> None:
        """Continue the event of another track."""
        self.event_id, self.opened_us = other.event_id, other.opened_us
        if self.movement and other.is_unnamed:  # it has travelled before it had a name
            self.movement.moved_us = self.at_us
        first_us = self.sightings[0].at_us
        self.sightings[:0] = (each for each in other.sightings if each.at_us < first_us)

    def take_label(self, label: str, score: float) -> None:
        """Add a vote for a label."""
        self.label_scores[label] = self.label_scores.get(label, 0.0) + score
        self.kind = kind_of_label(self.label)

    def check_place(self, scene: Scene | None) -> None:
        """Set `is_in_place`: whether the picture shows the same as at the last detection.

        A parked car whose track was dragged away by a passing one gets its place back.
        """
        if scene is None or self.place is None or not self.event_id:
            self.is_in_place = False
            return
        self.is_in_place = not scene.compare(self.place).differs
        parked = self.movement.place if self.movement and self.movement.has_stood else None
        is_adrift = parked and parked.cells and iou(parked.box, self.box) < STILL_OVERLAP
        is_adrift = is_adrift and not self.is_in_place
        if parked and is_adrift and not scene.compare(parked).differs:  # a passing car took it
            self.place, self.box, self.course = parked, parked.box, Course()
            self.anchor, self.is_in_place = parked.box, True

    def predicted(self, at_us: int) -> Box:
        """Predicted box at a time."""
        elapsed = (at_us - self.at_us) / 1e6
        has_stood = self.is_resting_thing and self.at_us - self.first_us > MATCH_HORIZON_US
        is_late = abs(at_us - self.at_us) > MATCH_HORIZON_US and not self.is_driving
        if self.still or has_stood or is_late:
            return self.box
        return moved_box(self.box, self.course.step(elapsed))

    def lost(self, at_us: int) -> bool:
        """Whether the track ends because its last detection is too long ago.

        The limit is a time that depends on the object's state, not a number of pictures.
        """
        unseen_us = at_us - self.at_us
        if not self.event_id:
            return unseen_us > DOUBTFUL_US
        is_leaving = self.movement is not None and self.movement.gone_us is not None
        if self.has_left or (is_leaving and self.is_at_rest and unseen_us <= UNCHANGED_US):
            return False  # its last contribution is not made yet
        if self.hidden_by and at_us - self.hidden_us <= MATCH_HORIZON_US and unseen_us <= HIDDEN_US:
            return False
        may_stay = self.hidden_by or self.has_stayed(STAY_US)
        if may_stay and at_us - self.covered_us <= REJOIN_US and unseen_us <= COVERED_US:
            return False
        if self.is_in_place and self.is_at_rest:
            return unseen_us > UNCHANGED_US
        if self.is_parked or (self.is_at_rest and self.is_adopted):
            return unseen_us > LOST_STILL_US
        may_return = self.appearance or self.still or (self.is_resting_thing and self.place)
        return unseen_us > (REJOIN_US if may_return else LOST_US)

    def update(self, found: Detection) -> None:
        """Continue the track with a detection."""
        original = found
        if self.kind not in THING_KINDS:
            found = self._doubt_growth(found)
        if 0 <= found.at_us - self.at_us <= MATCH_HORIZON_US:
            self._filter_motion(found)
        else:  # the mean velocity over the gap, which may also lie ahead
            self.course = _course(self, found)
            self.box = found.box
        self.anchor_us -= max(0, self.at_us - found.at_us)  # it was adopted from a later window
        self.at_us = found.at_us
        self.hits += 1
        if iou(self.anchor, found.box) < STILL_OVERLAP:
            self.anchor, self.anchor_us = found.box, found.at_us
        self.add_sighting(found)
        self.last_found = original

    def miss(self, at_us: int, seen: Mapping[str, TrackedObject]) -> None:
        """Record a picture without this object; `seen` are the tracks found in it, by event id."""
        if not self.missed_us and self.event_id and self.kind not in THING_KINDS:
            box = self.predicted(at_us)
            near = (e for e in seen.values() if covered_share(e.box, box) >= HIDDEN_SHARE)
            self.hidden_by = next((e.event_id for e in near if e.kind == self.kind), "")
        if self.hidden_by in seen:
            self.hidden_us = at_us
        covers = (each for each in seen.values() if not each.is_resting_thing)
        is_behind = any(covered_share(e.box, self.box) >= HIDDEN_SHARE for e in covers)
        if is_behind or (self.is_in_place and self.has_stayed(STAY_US)):
            self.covered_us = at_us
        self.missed_us = max(0, at_us - self.at_us)

    def follow(self, newer: TrackedObject) -> None:
        """Take the position at which another analysis has seen this object since."""
        self.course = _course(self, newer)
        if iou(self.anchor, newer.box) < STILL_OVERLAP:
            self.anchor, self.anchor_us = newer.box, newer.at_us
        self.box, self.at_us, self.missed_us = newer.box, newer.at_us, 0
        self.hits += 1

    def _doubt_growth(self, found: Detection) -> Detection:
        """Lower the picture quality of a box that is crowded, or higher than usual.

        Such a box often holds two people, and must not become the event's best picture.
        """
        usual, height = self.usual_height or self.box[3], found.box[3]
        gain = min(1.0, abs(found.at_us - self.at_us) / HEIGHT_MEMORY_US)
        self.usual_height = usual + gain * (height - usual)
        factor = max(MIN_GROWN_FACTOR, min(1.0, self.usual_height / height) ** 3)
        factor *= CROWDED_QUALITY if self.is_crowded else 1
        return replace(found, quality=round(found.quality * factor, 4))

    def _filter_motion(self, found: Detection) -> None:
        elapsed = max((found.at_us - self.at_us) / 1e6, 1e-3)
        if self.is_driving:
            self.course = self.course.after(self.box, found.box, elapsed, is_first=self.hits == 1)
            self.box = found.box
            return
        predicted = self.predicted(found.at_us)
        (x, y), (found_x, found_y) = middle_of(predicted), middle_of(found.box)
        gain = VELOCITY_GAIN / max(elapsed, 0.5) if self.hits > 1 else 1 / elapsed
        if self.hits > 2 and self.kind not in THING_KINDS and touches_edge(found.box):
            gain /= 2  # the middle of a box that is cut moves at half the speed
        gain *= CROWDED_VELOCITY if self.is_crowded else 1
        speed_x, speed_y, _ = self.course
        self.course = Course(speed_x + gain * (found_x - x), speed_y + gain * (found_y - y))
        self.box = _between(
            predicted, found.box, POSITION_GAIN * (CROWDED_POSITION if self.is_crowded else 1)
        )

    def add_sighting(self, found: Detection) -> None:
        """Add a detection to the current window."""
        self.take_label(found.label, found.score)
        self.is_unnamed, self.trail = found.label == UNKNOWN, found.track
        self.is_named |= not (found.is_guess or self.is_unnamed)
        for name, share in found.colours.items():
            self.colour_shares[name] = self.colour_shares.get(name, 0.0) + share
        self.colour_sightings += bool(found.colours)
        if found.score >= CONFIDENT_SCORE:
            for name in main_colours(found.colours):
                self.hue_sightings[name] = self.hue_sightings.get(name, 0) + 1
        self.sightings.append(
            TimedBox(at_us=found.at_us, box=found.box, score=found.score, quality=found.quality)
        )
        if (
            self.first_in_place is None
            or covered_share(self.first_in_place.box, found.box) < HIDDEN_SHARE
        ):
            self.first_in_place = self.sightings[-1]
        gain = APPEARANCE_GAIN / 3 if touches_edge(found.box) and self.hits > 3 else APPEARANCE_GAIN
        if self.kind not in THING_KINDS:
            gain = min(gain, max(SETTLED_APPEARANCE_GAIN, 1 / self.hits))
            gain *= CROWDED_APPEARANCE if self.is_crowded else 1
        self.appearance = blend_appearances(self.appearance, found.appearance, gain)
        self.last_found, self.missed_us, self.is_adopted = found, 0, False
        self.hidden_by = ""

    def judge_movement(self, at_us: int, scene: Scene | None, others: Sequence[Detection]) -> None:
        """Find out from a picture and its objects whether a thing has come, moved or left."""
        found, self.last_found = self.last_found, None
        if found and scene:
            self.place = scene.place(found.box)
        if self.kind not in THING_KINDS or self.has_left or self.is_adopted or self.is_unnamed:
            return
        covers = [  # people ride and carry the things that are no vehicles
            each.box
            for each in others
            if self.kind == VEHICLE
            and each.score >= THRESHOLD
            and (found is None or each.box != found.box)
        ]
        if self.movement is None:
            self.movement = Movement.begin(found, scene, covers) if found else None
        elif found:
            self.movement.see(found, scene, covers)
        elif scene and self.event_id and self.is_at_rest:
            self.has_left = self.movement.has_left(self.at_us, at_us, scene, covers)
            if self.has_left:
                # A contribution needs a box: the last one, with a score that is never the best.
                self.at_us = self.movement.moved_us = at_us
                self.sightings.append(TimedBox(at_us=at_us, box=self.box, score=MIN_SCORE))


_Position = TimedBox | Detection | TrackedObject


def _course(one: _Position, other: _Position) -> Course:
    (x, y), (other_x, other_y) = middle_of(one.box), middle_of(other.box)
    elapsed = (other.at_us - one.at_us) / 1e6
    return Course((other_x - x) / elapsed, (other_y - y) / elapsed) if elapsed else Course()


def _between(a: Box, b: Box, share: float) -> Box:
    x, y, w, h = (p + share * (q - p) for p, q in zip(a, b, strict=True))
    return (x, y, w, h)
