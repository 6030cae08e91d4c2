"""Which changes of a picture count as lasting."""

from collections.abc import Iterable

import numpy as np
import pytest
from tests.fakes.drawn_porch import box_at, grey_of, porch, seen

from kilocam.analysis.enrichments.lasting_changes.detector import (
    LastingChange,
    LastingChangeDetector,
)
from kilocam.core.types.geometry import iou

S = 1_000_000
EMPTY, FULL, PLACE = grey_of(porch()), grey_of(porch(100)), box_at(100)


def changes_in(pictures: Iterable[np.ndarray], step_s: int = 2) -> list[LastingChange]:
    detector = LastingChangeDetector()
    return [
        change
        for number, each in enumerate(pictures, 1)
        for change in detector.update(each.clip(0, 255).astype(np.uint8), number * step_s * S)
    ]


def test_change_is_reported_once_with_its_place_and_times() -> None:
    (change,) = changes_in([EMPTY] * 3 + [FULL] * 20)
    assert iou(change.box, PLACE) > 0.75
    assert (change.before_us, change.since_us, change.at_us) == (6 * S, 8 * S, 12 * S)
    assert not change.is_light


def test_two_pictures_of_a_quiet_camera_are_enough() -> None:
    assert len(changes_in([EMPTY, FULL, FULL], step_s=20)) == 1


def test_passing_thing_is_no_change() -> None:
    assert not changes_in([EMPTY, FULL, FULL] + [EMPTY] * 5)


def test_exposure_noise_and_leaves_neither_count_nor_hide_a_change() -> None:
    dice, spread = np.random.default_rng(0), np.full(EMPTY.shape, 2.0)
    spread[:20, 70:] = 25
    pictures = [EMPTY] * 20 + [EMPTY * 0.6 + 10] * 20 + [FULL] * 5
    (change,) = changes_in(each + dice.normal(0, spread) for each in pictures)
    assert iou(change.box, PLACE) > 0.75


@pytest.mark.parametrize("wait_s", [10, 200])
def test_change_waits_until_the_person_has_left(wait_s: int) -> None:
    detector = LastingChangeDetector()
    detector.update(EMPTY, 2 * S)
    for at_s in range(4, wait_s, 2):
        reported = [seen(PLACE, at_s * S, still=True)] if at_s % 30 == 4 else []
        assert not detector.update(FULL, at_s * S, reported)
        assert detector.is_hidden(PLACE)
    detector.update(FULL, wait_s * S, [seen(box_at(500), wait_s * S)])
    assert not detector.is_settled(PLACE)
    (change,) = detector.update(FULL, (wait_s + 4) * S)
    assert change.before_us == 2 * S
    assert detector.is_settled(PLACE)


@pytest.mark.parametrize(
    ("label", "still", "hides"),
    [("car", False, True), ("car", True, False), ("cat", True, True), ("suitcase", False, False)],
)
def test_parked_vehicles_and_bags_hide_nothing(label: str, still: bool, hides: bool) -> None:
    detector = LastingChangeDetector()
    detector.update(EMPTY, S, [seen(PLACE, S, label, still=still)])
    assert detector.is_hidden(PLACE) == hides


def test_thing_behind_somebody_in_the_first_picture_is_no_change() -> None:
    detector = LastingChangeDetector()
    detector.update(EMPTY, S, [seen(PLACE, S)])
    assert not any(detector.update(FULL, at_s * S) for at_s in range(3, 30, 2))


def test_clock_that_is_set_back_begins_a_new_scene() -> None:
    detector = LastingChangeDetector()
    for picture, at_s in (EMPTY, 900), (FULL, 10), (FULL, 20), (EMPTY, 30):
        assert not detector.update(picture, at_s * S)
    assert [each.before_us for each in detector.update(EMPTY, 40 * S)] == [20 * S]
