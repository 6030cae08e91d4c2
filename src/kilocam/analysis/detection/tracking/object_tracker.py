"""The object tracker: finds out which boxes in successive pictures show the same object.

It assigns boxes by the Hungarian method, with two score thresholds, after SORT (Bewley et al. 2016)
and ByteTrack (Zhang et al. 2022); `match_cost.py` has the costs. A track gets an event when its
evidence is enough (`evidence.py`). It also adopts the events that other analyses have seen: those
before a restart, those of later windows and those of the second detector. The result depends only
on its input. A tracker is small and is passed from analysis to analysis.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial

import numpy as np

from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.tracking.assignment import assign_pairs
from kilocam.analysis.detection.tracking.fixtures import Fixture, is_fixture, learn_fixtures
from kilocam.analysis.detection.tracking.match_cost import (
    hidden_cost,
    in_place_cost,
    other_kind_cost,
    resting_cost,
    staying_cost,
    thing_cost,
    trail_cost,
    walk_cost,
    weak_cost,
)
from kilocam.analysis.detection.tracking.motion_trails import Trail
from kilocam.analysis.detection.tracking.new_objects import (
    DetectedPicture,
    find_crowded,
    find_predecessor,
    is_glare,
    is_thing,
    may_be_duplicate,
)
from kilocam.analysis.detection.tracking.places import Novelty, Scene
from kilocam.analysis.detection.tracking.tracked_object import (
    MATCH_HORIZON_US,
    TrackedObject,
)
from kilocam.analysis.types import event_id
from kilocam.core import MAX_BEFORE_ID_US, CameraKey, Detection, parse_timed_id
from kilocam.core.types.geometry import (
    Box,
    Segment,
    enclosing_box,
    intersection,
    iou,
    overlaps,
)
from kilocam.core.types.object_classes import label_precision
from kilocam.events.kinds.analysed_pictures import JudgedBox, Verdict
from kilocam.events.kinds.analysis_results import Contribution

MOVED_OVERLAP = 0.7
"""An object has moved if its first and last box in a window overlap less than this (intersection
over union). The boxes of a still object jitter, but overlap more."""
STILL_REPORT_US = 30_000_000
"""Interval between the contributions of a still object."""
MAX_TRACKS = 64
PRESENT_US = 1_000_000
"""For this long after its last detection, an object explains the motion at its place."""
BUSY_COUNT = 3
"""With this number of moving objects, the detector runs on every analysed picture."""
SOON_US = 500_000
"""How far ahead an object's way is predicted, to see whether it is fast or near a counting line."""
SCENERY_SCORE = 0.75
"""A person or animal that looks like the background starts a track only from this score on. It may
be somebody who sits still."""

Cost = Callable[[TrackedObject, Detection], float]
"""Gives the cost of continuing a track with a detection: only costs below 0 match, the lowest
best."""


@dataclass(slots=True)
class Tracker:
    """The tracked objects of one camera.

    Call `begin_window`, then `update` for each picture, then `findings`.
    """

    key: CameraKey
    kind: str = ""
    """Goes into the event ids (`event_id`), so that a back-fill's ids differ from the live ones."""
    confident_score: float = 1.0
    """One detection with this score opens an event, whatever its other evidence."""
    window_us: int = 0
    opened: int = 0
    """Events opened in the current window; the ordinal of the next one."""
    tracks: list[TrackedObject] = field(default_factory=list)
    fixtures: list[Fixture] = field(default_factory=list)
    trails: list[Trail] = field(default_factory=list)
    """The regions of motion followed over time; `object_search.py` updates them."""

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
                    self.tracks = [*(t for t in self.tracks if not t.is_doubtful_twin(new)), new]
                continue
            if label_precision(each.label) > label_precision(old.label):
                old.take_label(each.label, each.score)
            if old.is_adopted and abs(new.at_us - at_us) < abs(old.at_us - at_us):
                self.tracks[self.tracks.index(old)] = new
            elif old.at_us < new.at_us < at_us and not old.has_left:
                old.follow(new)

    def update(
        self, found: Sequence[Detection], at_us: int, aspect: float, scene: Scene | None = None
    ) -> list[JudgedBox]:
        """Process one picture's detections, best first; returns what became of each.

        `aspect` is the picture's width by height. A guessed car that somebody holds is left out.
        """
        self._age(at_us, scene)
        found = [each for each in found if not (each.is_guess and self._is_held(each))]
        novelty = {id(e): scene.novelty(e.box) if scene else Novelty.UNKNOWN for e in found}
        beings = [each for each in found if not is_thing(each)]
        scenery = [each for each in beings if novelty[id(each)] is Novelty.SCENERY]
        new, scenery = self._continue_tracks(found, scenery, at_us, aspect)
        self.fixtures = learn_fixtures(self.fixtures, scenery, at_us)
        fixed = [e for e in beings if e.score < SCENERY_SCORE and is_fixture(self.fixtures, e)]
        novelty |= dict.fromkeys(map(id, fixed), Novelty.SCENERY)
        new = [e for e in new if e not in fixed] + [e for e in scenery if e.score >= SCENERY_SCORE]
        self._make_room(len(new))
        self.tracks += map(TrackedObject.begin, new[: MAX_TRACKS - len(self.tracks)])
        owners = {id(track.last_found): track for track in self.tracks if track.last_found}
        for track in self.tracks:
            track.judge_movement(at_us, scene, found)
        known = [e for e in found if id(e) in owners and owners[id(e)].event_id]
        picture = DetectedPicture(found, known, aspect, scene is None or scene.is_sparse, scene)
        return [self._judge(e, owners.get(id(e)), novelty[id(e)], picture) for e in found]

    def update_unchanged(self, at_us: int, scene: Scene) -> None:
        """Process a picture on which the detector did not run.

        It can still show that a thing has gone, such as a passing car that only one key frame
        showed.
        """
        self._age(at_us, scene)
        for track in filter(_may_have_gone, self.tracks):
            track.judge_movement(at_us, scene, ())

    def needs_picture(self, *, detection: bool) -> bool:
        """Whether a key frame is needed even without motion, to follow objects at rest.

        `detection` says that the detector would run on it.
        """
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

    def moving_boxes(self, at_us: int) -> list[Box]:
        """The predicted boxes of the moving objects that have an event and were just seen."""
        return [track.predicted(at_us) for track in self._moving(at_us)]

    def is_urgent(self, at_us: int, lines: Sequence[Segment]) -> bool:
        """Whether within `SOON_US` a moving object will be clear of its box, or at a line."""
        ways = [(t.predicted(at_us), t.predicted(at_us + SOON_US)) for t in self._moving(at_us)]
        return any(
            not iou(now, soon) or any(overlaps(e, enclosing_box((now, soon))) for e in lines)
            for now, soon in ways
        )

    def is_busy(self, at_us: int, lines: Sequence[Segment]) -> bool:
        """Whether objects may get mixed up, or be miscounted, if the detector skips a picture."""
        return len(self._moving(at_us)) >= BUSY_COUNT or self.is_urgent(at_us, lines)

    def is_undecided(self, at_us: int) -> bool:
        """Whether an object has just appeared that has no event, or that may be arriving."""
        return any(
            0 <= at_us - track.first_us <= PRESENT_US
            and not track.is_in_background
            and (
                not track.event_id
                or (track.movement and track.movement.is_new and track.is_at_rest)
            )
            for track in self.tracks
        )

    def has_visitor(self, at_us: int) -> bool:
        """Whether an object is moving, or has just appeared."""
        return self.is_undecided(at_us) or bool(self._moving(at_us))

    def has_steady_trail(self, at_us: int) -> bool:
        """Whether the picture at this time has a region of motion that does more than flicker."""
        return any(each.at_us == at_us and each.is_steady for each in self.trails)

    def named_boxes(self, at_us: int) -> list[Box]:
        """The predicted boxes of the objects that were detected lately, except parked ones."""
        return [
            track.predicted(at_us)
            for track in self.tracks
            if track.event_id
            and not (track.is_unnamed or track.is_resting_thing)
            and abs(at_us - track.at_us) <= MATCH_HORIZON_US
        ]

    @property
    def is_empty(self) -> bool:
        """Whether the tracker holds no state, so that it need not be saved."""
        return not (self.tracks or self.trails or self.fixtures or self.opened)

    @property
    def moving(self) -> bool:
        """Whether an object in the current window may have moved by the next picture."""
        seen = (track for track in self.tracks if track.sightings)
        return any(not (t.still or t.has_left or t.is_in_background) for t in seen)

    @property
    def moved(self) -> bool:
        """Whether an object moved between its first and last detection in the current window.

        Unlike `moving`, this is false for a parked car that is new to the tracker.
        """
        sightings = (track.sightings for track in self.tracks if len(track.sightings) > 1)
        return any(iou(each[0].box, each[-1].box) < MOVED_OVERLAP for each in sightings)

    def _is_held(self, found: Detection) -> bool:
        """Whether a guessed car touches a person just seen, and so is probably their phone."""
        return any(
            track.kind == "person"
            and abs(found.at_us - track.at_us) <= MATCH_HORIZON_US
            and intersection(track.predicted(found.at_us), found.box)
            for track in self.tracks
        )

    def _moving(self, at_us: int) -> list[TrackedObject]:
        recent = (t for t in self.tracks if t.event_id and abs(at_us - t.at_us) <= PRESENT_US)
        return [track for track in recent if not track.is_at_rest]

    def _reported(self, track: TrackedObject) -> bool:
        if not track.sightings:
            return False
        is_due = track.sightings[-1].at_us - track.reported_us >= STILL_REPORT_US
        return is_due or not (track.still and track.is_at_rest)

    def _age(self, at_us: int, scene: Scene | None) -> None:
        """End the tracks that are lost. One that has a contribution stays until its window ends."""
        for track in self.tracks:
            track.check_place(scene)
            track.has_left |= track.lost(at_us)
        self.tracks = [t for t in self.tracks if not t.has_left or (t.event_id and t.sightings)]

    def _continue_tracks(
        self, found: Sequence[Detection], scenery: list[Detection], at_us: int, aspect: float
    ) -> tuple[list[Detection], list[Detection]]:
        """Continue tracks with detections, the safest matches first.

        Returns the unmatched detections in two lists: possible new objects, and those that look
        like the background.
        """
        new = [each for each in found if each.score >= THRESHOLD and each not in scenery]
        weak = [each for each in found if each.score < THRESHOLD and each not in scenery]
        tracks = [track for track in self.tracks if not track.has_left]
        assign = partial(_assign, crowded=find_crowded(tracks, found, at_us))
        tracks, new = assign(tracks, new, trail_cost)
        tracks, scenery = assign(tracks, scenery, resting_cost)
        tracks, new = assign(tracks, new, in_place_cost)
        tracks, new = assign(tracks, new, partial(walk_cost, aspect=aspect))
        tracks, new = assign(tracks, new, partial(thing_cost, aspect=aspect))
        tracks, scenery = assign(tracks, scenery, staying_cost)
        tracks, _ = assign(tracks, weak, weak_cost)
        tracks, new = assign(tracks, new, other_kind_cost)
        seen = {t.event_id: t for t in self.tracks if t.event_id and t.last_found}
        tracks, new = assign(tracks, new, partial(hidden_cost, seen=seen, aspect=aspect))
        for track in tracks:
            track.miss(at_us, seen)
        return new, scenery

    def _judge(
        self,
        found: Detection,
        track: TrackedObject | None,
        novelty: Novelty,
        picture: DetectedPicture,
    ) -> JudgedBox:
        """Add a detection to the evidence of its track, and open the event if that is enough."""
        verdict = Verdict.SCENERY if novelty is Novelty.SCENERY else Verdict.LOW_SCORE
        if track is not None and not track.event_id:
            if is_glare(found, picture):
                track.evidence.add_glare(found)
            else:
                track.evidence.add(found, novelty, picture.aspect, is_sparse=picture.is_sparse)
            is_sure = track.deserves_event or found.score >= self.confident_score
            if may_be_duplicate(track, found, picture):
                verdict = Verdict.DUPLICATE
            elif is_sure and found.score >= THRESHOLD:
                self._open(track, picture)
            elif verdict is Verdict.LOW_SCORE:
                verdict = Verdict.DOUBTFUL
        if track is None or not track.event_id:
            return JudgedBox(found.label, found.score, found.box, verdict)
        verdict = Verdict.PARKED if track.is_resting_thing else Verdict.EVENT
        return JudgedBox(found.label, found.score, found.box, verdict, track.event_id)

    def _make_room(self, count: int) -> None:
        """Drop the oldest tracks that only wait to be found again, if there would be too many."""
        if (excess := len(self.tracks) + count - MAX_TRACKS) > 0:
            waiting = [t for t in self.tracks if not (t.sightings or t.is_at_rest)]
            dropped = set(map(id, sorted(waiting, key=lambda track: track.at_us)[:excess]))
            self.tracks = [track for track in self.tracks if id(track) not in dropped]

    def _open(self, track: TrackedObject, picture: DetectedPicture) -> None:
        """Give a track a new event, or that of a track that has followed its object so far."""
        if (other := find_predecessor(self.tracks, track, picture)) is not None:
            track.take_event(other)
            self.tracks = [each for each in self.tracks if each is not other]
            return
        track.event_id = event_id(self.key, self.window_us, self.opened, self.kind)
        track.opened_us = self.window_us
        self.opened += 1


def _assign(
    tracks: list[TrackedObject], found: list[Detection], cost: Cost, crowded: list[Detection]
) -> tuple[list[TrackedObject], list[Detection]]:
    """Match tracks and detections; returns those left over."""
    if not tracks or not found:
        return tracks, found
    costs = np.array([[cost(track, each) for each in found] for track in tracks]).clip(max=0)
    if not costs.any():
        return tracks, found
    pairs = [pair for pair in assign_pairs(costs) if costs[pair] < 0]
    for row, column in pairs:
        tracks[row].is_crowded = tracks[row].hits > 2 and found[column] in crowded
        tracks[row].update(found[column])
    rows, columns = {row for row, _ in pairs}, {column for _, column in pairs}
    return (
        [track for row, track in enumerate(tracks) if row not in rows],
        [each for column, each in enumerate(found) if column not in columns],
    )


def _may_have_gone(track: TrackedObject) -> bool:
    movement = track.movement
    return bool(movement and (movement.gone_us is not None or movement.may_be_passing(track.at_us)))


def _may_continue(id_: str, window_us: int) -> bool:
    """Whether a window is not too early to add to an event.

    The store searches for an event's parts only from `MAX_BEFORE_ID_US` before the time in its id.
    """
    return (parse_timed_id(id_) or 0) - window_us <= MAX_BEFORE_ID_US
