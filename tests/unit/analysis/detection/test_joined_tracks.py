"""Tracks that are joined by motion and appearance, and the quality of their pictures."""

import numpy as np
import pytest
from testlib.sample_windows import make_contribution, window_at

from kilocam.analysis.detection.appearance import measure_quality
from kilocam.analysis.detection.detector import select_detections
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.detection.tracking.object_tracker import Tracker
from kilocam.core import CameraKey, Detection
from kilocam.core.ids import MAX_BEFORE_ID_US
from kilocam.events.kinds.analysis_results import Contribution

KEY, S = CameraKey("default", "gate"), 1_000_000
RED, BLUE = bytes([200, 30, 30] * 6), bytes([30, 30, 200] * 6)


def _window(tracker: Tracker, at: int, *people: tuple[float, bytes]) -> tuple[Contribution, ...]:
    found = [
        Detection(label="person", score=0.8, box=(x, 0.4, 0.05, 0.2), at_us=at * S, appearance=look)
        for x, look in people
    ]
    tracker.begin_window(at * S)
    tracker.update(found, at * S, 16 / 9)
    return tracker.findings()


@pytest.mark.parametrize(("appearance", "is_same"), [(RED, True), (BLUE, False)])
def test_hidden_person_is_recognised_by_appearance(appearance: bytes, is_same: bool) -> None:
    tracker = Tracker(KEY)
    _window(tracker, 0, (0.2, RED))
    [before] = _window(tracker, 2, (0.3, RED))
    for at in (4, 6, 8):
        _window(tracker, at)
    [after] = _window(tracker, 10, (0.6, appearance))
    assert (after.event_id == before.event_id) == is_same


@pytest.mark.parametrize(
    ("appearance", "is_same"), [(RED, True), (bytes([150, 37, 37] * 6), False)]
)
def test_person_near_the_camera_is_rejoined_only_if_alike(appearance: bytes, is_same: bool) -> None:
    tracker, ids = Tracker(KEY), set()
    for at, x, look in ((0, 0.6, RED), (2, 0.56, RED), (8, 0, b""), (10, 0.16, appearance)):
        box = (x, 0.2, 0.15, 0.55)
        person = Detection(label="person", score=0.8, box=box, at_us=at * S, appearance=look)
        tracker.begin_window(at * S)
        tracker.update([person] if look else [], at * S, 16 / 9)
        ids |= {each.event_id for each in tracker.findings()}
    assert (len(ids) == 1) == is_same


def test_people_who_swap_places_between_key_frames_keep_their_events() -> None:
    tracker = Tracker(KEY)
    red, _ = _window(tracker, 0, (0.4, RED), (0.55, BLUE))
    later = {e.event_id: e.best.box[0] for e in _window(tracker, 2, (0.4, BLUE), (0.55, RED))}
    assert later[red.event_id] == 0.55


@pytest.mark.parametrize(
    ("at", "x", "is_same"), [(108, 0.7, True), (96, 0.2, True), (130, 0.5, False)]
)
def test_new_tracker_continues_a_stored_event(at: int, x: float, is_same: bool) -> None:
    old, states = Tracker(KEY), DetectionStateStore()
    stored = [*_window(old, 100, (0.4, RED)), *_window(old, 102, (0.5, RED))]
    states.add_objects(KEY, stored)
    tracker = Tracker(KEY)
    tracker.adopt(states.load(KEY, at * S).known, at * S)
    [found] = _window(tracker, at, (x, RED))
    assert (found.event_id == stored[0].event_id, found.opens) == (is_same, not is_same)


@pytest.mark.parametrize(
    ("heights", "best"),
    [([0.2, 0.2, 0.27, 0.27, 0.2], 0.2), ([0.2, 0.23, 0.26, 0.3, 0.35, 0.4], 0.4)],
    ids=["box around two people", "person who comes nearer"],
)
def test_best_picture_is_large_but_not_suddenly(heights: list[float], best: float) -> None:
    tracker = Tracker(KEY)
    tracker.begin_window(0)
    for number, height in enumerate(heights):
        at_us, box = number * S // 2, (0.4, 0.8 - height, height / 4, height)
        found = Detection(label="person", score=0.8, box=box, at_us=at_us, quality=height)
        tracker.update([found], at_us, 16 / 9)
    [person] = tracker.findings()
    assert person.best.box[3] == best


def test_quality_prefers_large_whole_and_sharp() -> None:
    sharp = np.repeat((np.indices((200, 200)) // 10).sum(0)[..., None] % 2 * 200, 3, 2)
    blurred = sum(np.roll(sharp, step, axis=1) for step in range(6)) // 6

    def quality(box: tuple, pixels: np.ndarray = sharp, others: tuple = ()) -> float:
        found = Detection(label="car", score=0.8, box=box, at_us=0)
        return measure_quality(pixels.astype(np.uint8), found, others)

    box = (0.3, 0.3, 0.3, 0.3)
    assert quality(box) > quality((0.3, 0.3, 0.15, 0.15)) > 0
    assert quality(box) > quality((0.0, 0.3, 0.5, 0.5))
    assert quality(box) > quality(box, blurred)
    assert quality(box) > quality(box, others=((0.4, 0.4, 0.2, 0.4),))


@pytest.mark.parametrize(("score", "count"), [(0.48, 0), (0.9, 1)])
def test_doubtful_person_that_fills_the_picture_is_dropped(score: float, count: int) -> None:
    boxes, scores = np.float32([[0.01, 0.02, 0.99, 0.98]]), np.float32([[score]])
    assert len(select_detections(boxes, scores, ["person"], 16 / 9, 0)) == count


@pytest.mark.parametrize(("later_us", "adopted"), [(0, 1), (2_000_000, 0)])
def test_event_is_continued_only_so_far_before_its_id(later_us: int, adopted: int) -> None:
    known = make_contribution((MAX_BEFORE_ID_US + later_us) // 2_000_000, 1)
    tracker = Tracker(window_at(0).key)
    tracker.begin_window(window_at(0).start_us)
    tracker.adopt([known], window_at(0).start_us)
    assert len(tracker.tracks) == adopted
