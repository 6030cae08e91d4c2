"""People who stay or stand together, light, insects, furniture, and crowds that are not found."""

from dataclasses import replace
from itertools import chain, repeat
from types import SimpleNamespace

import numpy as np
import pytest
from tests.fakes.drawn_scene import Patch
from tests.unit.analysis.detection.test_picture_analysis import (
    BLUE,
    CAR,
    WALKER,
    camera_with,
    move,
)

from kilocam.analysis.detection.stage_counter import StageCounter
from kilocam.analysis.detection.window_pictures import PictureCursor

FLASH = Patch(0, y=0, w=55, h=54, light=2.3)
UPRIGHT = ((0.5, 1), (0.5, 0))


def test_sitter_who_leans_back_into_the_background_keeps_the_event():
    camera = camera_with(sitter := replace(WALKER, x=30, w=14, score=0.65))
    leaning = replace(sitter, w=20, seed=7, score=0.8)
    for pose, seconds in ((leaning, 5), (sitter, 15), (leaning, 5)):
        camera.show(pose, seconds=seconds)
    assert camera.classes == ["person"]


def test_person_who_stays_behind_another_for_long_keeps_the_event():
    camera, guest = camera_with(), replace(WALKER, x=40, w=8)
    other = replace(guest, colour=BLUE, seed=6, y=22)
    camera.show(guest, replace(other, x=60), seconds=12)
    move(camera, other, range(60, 40, -1), guest)
    for _ in range(25):
        camera.show(replace(other, x=40), seconds=1)
        camera.show(replace(other, x=41), seconds=1)
    move(camera, other, range(46, 60), guest)
    assert camera.classes == ["person", "person"]


def test_people_who_get_one_box_as_they_pass_keep_their_events():
    camera, other = camera_with(), replace(WALKER, seed=6)  # dressed alike
    shared = []
    for step in range(30):
        one, two = replace(WALKER, x=20 + 1.5 * step), replace(other, x=65 - 1.5 * step)
        if abs(one.x - two.x) > 7:
            camera.show(one, two)
            continue
        left, right = sorted((one.x, two.x))
        both = replace(one, x=left, w=round(right - left) + 5, is_drawn=False)
        camera.show(replace(one, label=""), replace(two, label=""), both)
        shared.append(max(camera.events.values(), key=lambda each: each.last_us).boxes[-1].quality)
    first, second = camera.events.values()
    assert shared[-1] < first.boxes[-1].quality  # so the best picture shows one of them alone
    assert first.boxes[-1].box[0] > 0.6 > 0.3 > second.boxes[-1].box[0]


def test_person_in_a_flash_is_no_event():
    camera = camera_with()
    for _ in range(3):
        camera.show(FLASH, replace(WALKER, x=40, score=0.75))  # a cloud, or the edge of a roof
        camera.show(seconds=3)
    assert camera.classes == []


def test_person_under_a_flashing_light_gets_an_event():
    camera = camera_with()
    for x in range(20, 36, 2):
        camera.show(*[FLASH] * (x % 8 < 4), replace(WALKER, x=x))
    assert camera.classes == ["person"]


@pytest.mark.parametrize(("label", "height"), [("person", 20), ("", 8)])
def test_box_that_only_grows_from_the_edge_is_no_event(label, height):
    camera = camera_with()
    for width in (2, 4, 7, 11, 17, 26, 40, 60):
        camera.show(Patch(0, label, 0.5, y=10, w=width, h=height))
    assert camera.classes == []


@pytest.mark.parametrize("label", ["person", ""])
@pytest.mark.parametrize(("blur", "event_count"), [(6, 0), (1, 1)])
def test_insect_on_the_lens_is_no_event_but_a_sharp_thing_is(label, blur, event_count):
    camera = camera_with(is_infra_red=True)
    move(camera, Patch(0, label, 0.6, w=12, h=12, blur=blur), range(10, 70, 2))
    assert len(camera.classes) == event_count


@pytest.mark.parametrize(("score", "is_listed"), [(0.47, False), (0.7, True)])
def test_furniture_is_no_parked_car(score, is_listed):
    camera = camera_with(table := replace(CAR, x=60, score=score))
    move(camera, WALKER, range(10, 40), table)
    boxes = (box for each in camera.pictures for box in each.boxes if box.label == "car")
    assert any(each.event_id for each in boxes) == is_listed


def detector_runs(*others, **options):
    camera = camera_with(**options)
    for x in np.arange(41, 48, 0.4):
        camera.show(replace(WALKER, x=x), *(replace(each, x=each.x + x) for each in others))
    return sum(each.has_detector_run for each in camera.pictures[-12:])


def test_detector_gets_each_picture_of_a_busy_view_and_near_a_line():
    assert detector_runs() == detector_runs(lines=(((0.9, 1), (0.9, 0)),)) < 9
    assert detector_runs(lines=(UPRIGHT,)) == 12
    assert detector_runs(replace(WALKER, x=-30), replace(WALKER, x=30)) == 12


def test_interval_of_pictures_changes_within_a_window():
    pictures = (SimpleNamespace(at_us=number * 50_000) for number in range(1, 20))
    intervals_us = chain([400_000] * 8, repeat(100_000))  # it is asked before each picture
    samples = PictureCursor(pictures, StageCounter(lambda: 0, {})).samples(
        0, 900_000, intervals_us.__next__
    )
    assert [each.at_us // 1000 for each in samples] == [400, 500, 600, 700, 800]


def missed_windows(thing, columns, *usual):
    camera = camera_with(*usual)
    move(camera, thing, columns)
    return sum(bool(each.missed) for each in camera.pictures)


def test_only_a_travelling_thing_that_is_not_found_is_missed():
    umbrella, way = Patch(0, y=18, w=12, h=12), np.arange(4, 80, 1.5)
    assert missed_windows(umbrella, way) >= 5
    assert missed_windows(replace(umbrella, label="person", score=0.8), way) == 0
    assert (
        missed_windows(umbrella, [40, 42, 44, 42, 40, 38, 36, 38] * 6, replace(umbrella, x=40)) == 0
    )
