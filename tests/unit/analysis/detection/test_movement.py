"""A vehicle counts as still until the picture shows that it has come, moved or left."""

from collections.abc import Sequence

import numpy as np
import pytest

from kilocam.analysis.detection.motion.motion_detection import HEIGHT, WIDTH, Grey, detect_motion
from kilocam.analysis.detection.motion.recent_motion import compare_motion
from kilocam.analysis.detection.tracking.object_tracker import Tracker
from kilocam.analysis.detection.tracking.places import Scene
from kilocam.core import CameraKey, Detection

S = 1_000_000
_RANDOM = np.random.default_rng(1)
YARD = _RANDOM.integers(80, 140, (HEIGHT, WIDTH)).astype(np.uint8)
CAR = _RANDOM.integers(20, 220, (10, 16)).astype(np.uint8)


def picture(*columns: int) -> Grey:
    grey = YARD.copy()
    for column in columns:
        grey[20:30, column : column + 16] = CAR
    return grey


def dark(grey: Grey) -> Grey:
    return grey // 200 + 16


def lamp(grey: Grey) -> Grey:
    """Dim but for a cone whose edge crosses the car at column 30."""
    lit = grey // 4
    lit[:, 38:60] = grey[:, 38:60]
    return lit


class Camera:
    """Key frames alone, 6 s apart."""

    def __init__(self, usual: Grey | None) -> None:
        self.tracker = Tracker(CameraKey("default", "drive"))
        self.background = None if usual is None else detect_motion(None, usual, 0)[1]
        self.at_us = 0
        self.moved = False

    def see(self, grey: Grey, cars: Sequence[int] | None, person: int | None = None) -> bool:
        """Whether a vehicle has counted so far; without `cars` the detector does not run."""
        self.at_us += 6 * S
        change, learnt = detect_motion(self.background, grey, self.at_us)
        motion = compare_motion(None, change, grey, self.at_us)
        scene = Scene(grey, self.background, motion, 16 / 9, is_sparse=True)
        self.tracker.begin_window(self.at_us)
        if cars is None:
            self.tracker.update_unchanged(self.at_us, scene)
        else:
            found = [self._found("car", column) for column in cars]
            found += [] if person is None else [self._found("person", person)]
            self.tracker.update(found, self.at_us, 16 / 9, scene)
        self.background = learnt
        self.moved |= any(e.label == "car" and not e.still for e in self.tracker.findings())
        return self.moved

    def _found(self, label: str, column: int) -> Detection:
        box = (column / WIDTH, 20 / HEIGHT, 16 / WIDTH, 10 / HEIGHT)
        return Detection(label=label, score=0.8, box=box, at_us=self.at_us)


PARKED = picture(30)


@pytest.mark.parametrize(
    "before",
    [None, PARKED, dark(PARKED), PARKED // 4, lamp(PARKED), 255 - PARKED],
    ids=["start", "missed", "dark", "dim", "lamp", "infra-red"],
)
def test_parked_car_that_is_found_anew_has_not_moved(before: Grey | None) -> None:
    camera = Camera(before)
    camera.see(PARKED, [30])
    camera.see(PARKED, None)
    for other_light in (dark(PARKED), dark(PARKED), lamp(PARKED), lamp(PARKED)):
        camera.see(other_light, [])
    assert not camera.see(PARKED, [30])


def test_other_box_of_a_parked_car_is_no_movement() -> None:
    camera = Camera(PARKED)
    assert not any(camera.see(PARKED, [column]) for column in (30, 30, 30, 37, 30, 24))


def test_person_in_front_of_a_parked_car_does_not_move_it() -> None:
    camera, hidden = Camera(PARKED), PARKED.copy()
    hidden[20:30, 30:46] = CAR[::-1]
    camera.see(PARKED, [30])
    assert not any(camera.see(hidden, [], person=30) for _ in range(3))


def test_car_that_arrives_counts_at_its_first_picture() -> None:
    assert Camera(YARD).see(PARKED, [30])


def test_car_that_drives_off_counts() -> None:
    camera = Camera(PARKED)
    assert not any(camera.see(PARKED, [30]) for _ in range(4))
    assert camera.see(picture(36), [36])


@pytest.mark.parametrize("sightings", [1, 4])
def test_car_that_is_gone_between_two_key_frames_counts(sightings: int) -> None:
    camera = Camera(PARKED)
    assert not any(camera.see(PARKED, [30]) for _ in range(sightings))
    camera.see(YARD, [])
    assert camera.see(YARD, [])
    camera.see(YARD, [])
    assert camera.tracker.tracks == []


def test_car_that_passes_at_night_in_one_key_frame_counts() -> None:
    camera = Camera(dark(YARD))
    assert not camera.see(PARKED, [30])
    assert camera.see(dark(YARD), None)
