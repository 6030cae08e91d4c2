"""An event opens only when its object has the least score and size of its class."""

from dataclasses import replace

import pytest
from tests.unit.analysis.detection.test_picture_analysis import BLOB, CAR, WALKER, camera_with, move

from kilocam.core.types.object_filters import ObjectFilters
from kilocam.events.kinds.analysed_pictures import Verdict


@pytest.mark.parametrize(
    ("patch", "filters", "classes"),
    [
        (WALKER, ObjectFilters(min_score={"person": 0.9}), []),
        (WALKER, ObjectFilters(min_score={"person": 0.8, "vehicle": 0.9}), ["person"]),
        (CAR, ObjectFilters(min_area={"vehicle": 0.1}), []),
        (CAR, ObjectFilters(min_area={"vehicle": 0.1, "car": 0.01}), ["car"]),
        (BLOB, ObjectFilters(min_area={"unknown": 0.1}), []),
        (BLOB, ObjectFilters(min_area={"person": 0.1}), ["unknown"]),
    ],
)
def test_object_below_its_limit_is_no_event_and_no_unknown_thing(patch, filters, classes):
    camera = camera_with(filters=filters)
    move(camera, patch, range(5, 70, 3))
    assert camera.classes == classes
    assert (Verdict.FILTERED in camera.verdicts) == (not classes)


def test_one_good_picture_opens_one_event_that_weaker_ones_continue():
    camera = camera_with(filters=ObjectFilters(min_score={"person": 0.9}))
    move(camera, WALKER, range(10, 40, 2))
    move(camera, replace(WALKER, score=0.95), [39, 40])
    [opened] = camera.events.values()
    move(camera, WALKER, range(42, 80, 2))
    [last] = camera.events.values()
    assert (opened.opens, last.opens) == (True, False)
    assert last.last_us > opened.last_us + 4_000_000


def test_unknown_thing_gets_no_class_whose_limit_it_misses():
    camera = camera_with(filters=ObjectFilters(min_score={"dog": 0.9}))
    move(camera, BLOB, range(5, 50, 3))
    move(camera, replace(BLOB, label="dog", score=0.8), range(50, 80, 3))
    assert camera.classes == ["unknown"]
    move(camera, replace(BLOB, label="dog", score=0.9), [80, 82])
    assert camera.classes == ["dog"]


def test_motorcycle_takes_the_limit_of_its_kind_before_that_of_vehicles():
    filters = ObjectFilters({"vehicle": 0.5, "cycle": 0.7}, {"vehicle": 0.1})
    assert filters.limits_of("motorcycle") == (0.7, 0.1)
    assert filters.limits_of("vehicle") == (0.5, 0.1)
