"""Choosing the sightings of a route."""

from dataclasses import replace

import numpy as np
import pytest
from tests.unit.events.search.test_hybrid import made_event

from kilocam.events import Event, SimilarEvent
from kilocam.events.visual_search.embeddings.camera_means import MIN_LIKELY, likely_threshold
from kilocam.events.visual_search.embeddings.routes import choose_sightings


def _event(number: int, camera: str = "gate", plate: str = "", length: int = 1) -> Event:
    return replace(made_event(number), camera=camera, plate=plate, end_us=number + length)


def _route(start: Event, *similar: tuple[Event, float], plates=()) -> list[tuple[int, str]]:
    found = [SimilarEvent(event=event, likeness=value) for event, value in similar]
    return [(e.event.start_us, e.reason) for e in choose_sightings(start, found, 0.4, plates)]


def test_two_objects_in_one_picture_are_not_the_same() -> None:
    beside, elsewhere = _event(2), _event(3, "yard", length=3)
    with_the_better_one = _event(4, "yard")
    assert _route(
        _event(1, length=4), (beside, 0.9), (elsewhere, 0.8), (with_the_better_one, 0.7)
    ) == [(1, "start"), (3, "appearance")]


def test_plates_outweigh_the_appearance() -> None:
    start, same = _event(5, plate="AB 12 CDE"), _event(1, "yard", "AB12CDE")
    other, misread = _event(7, plate="XY 98 ZZZ"), _event(8, plate="AB 12 CDF")
    assert _route(start, (other, 0.99), (misread, 0.8), (same, 0.1), plates=[start, same]) == [
        (1, "plate"),
        (5, "start"),
        (8, "appearance"),
    ]


@pytest.mark.parametrize("count", [30, 300, 3000])
def test_few_strangers_are_likely_however_many_there_are(count: int) -> None:
    random = np.random.default_rng(1)
    rounds = [random.normal(0, 0.15, count) for _ in range(30)]
    thresholds = [likely_threshold([*each, *[0.8] * (count // 10)]) for each in rounds]
    assert np.mean([(e >= t).sum() for e, t in zip(rounds, thresholds, strict=True)]) < 1
    assert MIN_LIKELY <= min(thresholds) <= max(thresholds) < 0.8
