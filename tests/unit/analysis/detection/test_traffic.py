"""Each vehicle on a busy road has its own event, at any rate of pictures."""

import random
from collections import defaultdict

import pytest

from kilocam.analysis.detection.tracking.course import Course, moved_box, step_between
from kilocam.analysis.detection.tracking.object_tracker import Tracker
from kilocam.core import CameraKey, Detection

GREY = bytes([120] * 18)


def on_road(distance_m, lane):
    """The box of a car as a camera on a bridge sees it; None out of its view."""
    if not 9 < distance_m < 70:
        return None
    w, h = 1.3 / distance_m, 2 / distance_m
    return (0.45 + (1 + 2.2 * lane) / distance_m - w / 2, 0.3 + 6 / distance_m - h, w, h)


def follow(cars, seconds, rate, is_missed=lambda _car, _at: False):
    """The cars that each event shows; all look the same. `cars` give a box for a time."""
    tracker, shown, chance = (
        Tracker(CameraKey("default", "road")),
        defaultdict(set),
        random.Random(1),
    )
    for step in range(seconds * rate):
        at, at_us, found = step / rate, step * 1_000_000 // rate, {}
        if step % (2 * rate) == 0:
            tracker.begin_window(at_us)
        for number, car in enumerate(cars):
            if (box := car(at)) and not is_missed(number, at):
                x, y, w, h = (each + chance.gauss(0, 0.02 * box[2]) for each in box)
                found[number] = Detection(
                    label="car", score=0.8, box=(x, y, w, h), at_us=at_us, appearance=GREY
                )
        for number, box in zip(
            found, tracker.update([*found.values()], at_us, 16 / 9), strict=True
        ):
            shown[box.event_id].add(number)
    return sorted(sorted(each) for event, each in shown.items() if event)


def driving(start_s, speed, lane=0):
    return lambda at: on_road((70 if speed > 0 else 9) - speed * (at - start_s), lane)


@pytest.mark.parametrize("rate", [2, 4, 8])
@pytest.mark.parametrize("speed", [15, -15])
def test_cars_that_follow_each_other_have_one_event_each(rate, speed):
    cars = [driving(1.1 * number, speed, number % 2) for number in range(12)]
    assert follow(cars, 18, rate) == [[number] for number in range(12)]


def test_lost_car_does_not_wait_in_the_lane_for_the_next_one():
    cars = [driving(0, 15), driving(3.5, 15)]

    def is_missed(car, at):  # the second is first found where the first was last found
        return at > 3 if car == 0 else at < 6.5

    assert follow(cars, 9, 4, is_missed) == [[0], [1]]


def test_cars_in_key_frames_that_are_seconds_apart_are_not_the_same():
    tracker, ids = Tracker(CameraKey("default", "road")), set()
    for number, distance_m in enumerate((20, 18)):
        at_us = number * 3_500_000
        found = Detection(label="car", score=0.8, box=on_road(distance_m, 0), at_us=at_us)
        tracker.begin_window(at_us)
        ids |= {tracker.update([found], at_us, 16 / 9)[0].event_id}
    assert len(ids) == 2


def test_car_that_is_hidden_for_a_moment_keeps_its_event():
    assert follow([driving(0, 10)], 7, 4, lambda _, at: 3 < at < 4.6) == [[0]]


@pytest.mark.parametrize("rate", [2, 4])
def test_cars_in_a_jam_keep_their_events(rate):
    def creeping(number):
        """It stands for 6 s and moves up by one place in 3 s, a second after the one before."""

        def car(at):
            rounds, rest = divmod(at - number + 9, 9)
            return on_road(22 + 7 * number - 7 * (rounds + min(1, rest / 3)), 0)

        return car

    assert follow([creeping(number) for number in range(6)], 60, rate) == [[n] for n in range(6)]


def test_course_predicts_a_car_that_comes_nearer():
    boxes = [on_road(distance_m, 1) for distance_m in (40, 35, 30, 25, 20, 15)]
    course = Course()
    for number in range(4):
        course = course.after(boxes[number], boxes[number + 1], 0.5, is_first=not number)
    assert moved_box(boxes[4], course.step(0.5)) == pytest.approx(boxes[5], rel=0.06)


def test_step_of_a_box_that_the_edge_cuts_is_that_of_its_free_side():
    assert step_between((0, 0.4, 0.1, 0.2), (0, 0.4, 0.25, 0.2)) == pytest.approx((0.15, 0, 1))
