"""Corrected places and ignored areas, on drawn pictures."""

import pickle
from dataclasses import dataclass

import cv2
import numpy as np
import pytest

from kilocam.analysis.detection.corrections import MOVING_TRACK_US, CameraCorrections
from kilocam.analysis.detection.tracking.object_tracker import Tracker
from kilocam.analysis.pictures import box_slices
from kilocam.analysis.types import event_id
from kilocam.core import CameraKey, Detection
from kilocam.core.types.camera_rules import parse_schedule
from kilocam.events.kinds.analysed_pictures import Verdict
from kilocam.events.kinds.analysis_results import Contribution, TimedBox
from kilocam.events.kinds.corrections import EventCorrection, IgnoredArea
from kilocam.recording.types.place_pattern import PatternGrid, PlacePattern

KEY, NOW_US = CameraKey("default", "gate"), 1_800_000_000_000_000
EVENT = event_id(KEY, NOW_US, 0)
POSTER, BESIDE = (0.4, 0.2, 0.2, 0.6), (0.5, 0.25, 0.25, 0.6)


@dataclass
class Drawn:
    levels: np.ndarray

    def grey(self, width, height):
        levels = self.levels.clip(0, 255).astype(np.uint8)
        return cv2.resize(levels, (width, height), interpolation=cv2.INTER_AREA)


def texture(seed):
    return cv2.resize(np.random.default_rng(seed).uniform(40, 200, (27, 48)), (640, 360))


def covered(box):
    levels, part = texture(0), box_slices(box, 640, 360)
    levels[part] = texture(1)[part]
    return Drawn(levels)


def found(box, label="person"):
    return Detection(label=label, score=0.9, box=box, at_us=NOW_US)


def corrected(label=None, box=POSTER):
    pattern = None
    if box:
        grid = PatternGrid.under(box)
        cells = Drawn(texture(0)).grey(grid.width, grid.height)[grid.slices].tobytes()
        pattern = PlacePattern(box=box, grid=grid, cells=cells)
    event = EventCorrection(event_id=EVENT, label=label, made_us=NOW_US, pattern=pattern)
    return pickle.loads(pickle.dumps(CameraCorrections(events=(event,))))


@pytest.mark.parametrize(
    "light",
    [
        lambda levels: levels,
        lambda levels: levels * 0.25 + np.random.default_rng(2).normal(0, 3, levels.shape),
        lambda levels: levels * np.where(np.arange(360) < 170, 0.5, 1.2)[:, np.newaxis],
        lambda levels: np.roll(levels, 5, axis=1),
    ],
    ids=["same", "dusk", "shadow", "shaken"],
)
def test_dismissed_object_and_its_parts_stay_silent(light):
    boxes = [found(POSTER), found((0.41, 0.2, 0.18, 0.25), "dog")]
    kept, removed = corrected().apply(boxes, Drawn(light(texture(0))))
    assert (kept, removed) == ([], [(each, Verdict.DISMISSED) for each in boxes])


@pytest.mark.parametrize("box", [(0, 0, 1, 1), (0.99, 0.98, 0.01, 0.02), (0, 0, 0.02, 0.05)])
def test_place_may_touch_the_border(box):
    assert corrected(box=box).apply([found(box)], Drawn(texture(0)))[0] == []


@pytest.mark.parametrize(
    ("box", "hidden"),
    [(POSTER, (0.45, 0.25, 0.1, 0.55)), ((0.45, 0.5, 0.08, 0.3),) * 2, ((0.1, 0.2, 0.2, 0.6),) * 2],
    ids=["same box", "child", "elsewhere"],
)
def test_real_person_stays(box, hidden):
    assert corrected().apply([found(box)], covered(hidden)) == ([found(box)], [])


def test_half_hidden_poster_is_no_second_person():
    kept, _ = corrected().apply([found(BESIDE), found(POSTER)], covered(BESIDE))
    assert kept == [found(BESIDE)]


def test_place_gets_the_corrected_class_only_while_it_looks_the_same():
    assert corrected("dog").apply([found(POSTER)], Drawn(texture(0)))[0] == [found(POSTER, "dog")]
    assert corrected("dog").apply([found(POSTER)], covered(POSTER))[0] == [found(POSTER)]


def test_area_ignores_its_classes_by_their_feet_within_its_hours():
    lawn = ((0, 0.7), (1, 0.7), (1, 1), (0, 1))
    above, cut_off, car = (0.1, 0.1, 0.1, 0.59), (0.1, 0.5, 0.1, 0.51), found(POSTER, "car")
    boxes = [found(POSTER), found(cut_off), found(above), car]
    area = IgnoredArea(polygon=lawn, labels=frozenset({"person"}))
    kept, removed = CameraCorrections(areas=(area,)).apply(boxes, Drawn(texture(0)))
    assert (kept, {why for _, why in removed}) == ([found(above), car], {Verdict.IGNORED_AREA})
    sundays = parse_schedule({"hours": [{"days": ["sun"], "from": "00:00", "to": "24:00"}]})
    closed = CameraCorrections(areas=(IgnoredArea(polygon=lawn, schedule=sundays),))
    assert closed.apply(boxes, Drawn(texture(0))) == (boxes, [])


@pytest.mark.parametrize(
    ("corrections", "after_us", "labels"),
    [
        (corrected(), 0, []),
        (corrected("dog"), 0, ["dog"]),
        (corrected(box=None), 0, ["person"]),
        (corrected(box=None), MOVING_TRACK_US, []),
    ],
)
def test_no_real_person_can_continue_a_corrected_event(corrections, after_us, labels):
    tracker, boxes = Tracker(KEY), [TimedBox(at_us=NOW_US, box=POSTER, score=0.9)]
    tracker.begin_window(NOW_US)
    known = Contribution(event_id=EVENT, opens=False, label="person", still=True, boxes=boxes)
    tracker.adopt([known], NOW_US)
    corrections.correct_tracks(tracker, NOW_US + after_us)
    assert [(e.event_id, e.label) for e in tracker.tracks] == [(EVENT, each) for each in labels]
