"""Anomalies are found, and ordinary days have few of them."""

from collections.abc import Iterator

import numpy as np
import pytest

from kilocam.events.reports.digest.anomalies import (
    AnomalyKind,
    EventCountSeries,
    PartOfDay,
    describe_anomaly,
    find_anomalies,
)

WEEK = (True,) * 7


def series(
    count: int,
    *earlier: int,
    camera: str = "gate",
    label: str = "car",
    part: PartOfDay = PartOfDay.MORNING,
    whole: bool = True,
    watched: tuple[bool, ...] = WEEK,
) -> EventCountSeries:
    return EventCountSeries(
        camera=camera,
        label=label,
        part=part,
        count=count,
        whole=whole,
        earlier=earlier,
        watched=watched,
    )


def fleet(cameras: int, days: int, seed: int) -> Iterator[list[EventCountSeries]]:
    """Days of a fleet that differ by chance and by 30 %, each with seven days before."""
    rng = np.random.default_rng(seed)
    means = np.exp(rng.normal(0, 2, (cameras, 3, 4)))  # from one a week to hundreds a morning
    daily = rng.gamma(1 / 0.09, 0.09, (days + 7, cameras, 3, 4))
    counts = rng.poisson(means * daily)
    for day in range(days):
        yield [
            series(int(of[7]), *map(int, of[:7]), camera=f"cam-{c}", label=f"class-{k}", part=part)
            for c in range(cameras)
            for k in range(3)
            for p, part in enumerate(PartOfDay)
            if (of := counts[day : day + 8, c, k, p]).any()
        ]


ORDINARY = next(fleet(1000, 1, seed=1))


@pytest.mark.parametrize("cameras", [4, 1000])
def test_ordinary_days_have_few_anomalies(cameras: int) -> None:
    days = 200 if cameras < 10 else 10
    found = [len(find_anomalies(day)) for day in fleet(cameras, days, seed=2)]
    assert sum(found) / days <= 0.5, found


def test_missing_events_are_found_among_thousands_of_counts() -> None:
    usual = (38, 44, 41, 29, 52, 40, 36)
    [found] = find_anomalies([*ORDINARY, series(0, *usual)])
    assert (found.series.camera, found.kind) == ("gate", AnomalyKind.LESS)
    assert describe_anomaly(found) == "No cars at gate in the morning, usually about 40"


def test_high_counts_are_sorted_by_surprise() -> None:
    found = find_anomalies(
        [
            series(30, 2, 1, 3, 2, 2, 1, 2, part=PartOfDay.NIGHT, label="person"),
            series(90, 2, 1, 3, 2, 2, 1, 2, camera="yard"),
            series(3, 2, 1, 3, 2, 2, 1, 2, camera="door"),
        ]
    )
    assert [describe_anomaly(each) for each in found] == [
        "90 cars at yard in the morning, usually about 1.9",
        "30 people at gate at night, usually about 1.9",
    ]


def test_count_of_last_sunday_is_usual() -> None:
    usual = (0, 41, 40, 44, 39, 42, 40)
    assert find_anomalies([series(0, *usual)]) == []
    assert find_anomalies([series(0, *usual[1:], 40)]) != []


def test_low_count_is_ignored_if_time_is_incomplete() -> None:
    assert find_anomalies([series(0, *[40] * 7, whole=False)]) == []
    assert len(find_anomalies([series(400, *[40] * 7, whole=False)])) == 1


def test_anomalies_need_three_analysed_days() -> None:
    few = (True, True, *[False] * 5)
    assert find_anomalies([series(400, 40, 40, 0, 0, 0, 0, 0, watched=few)]) == []
    three = (True, True, True, *[False] * 4)
    [found] = find_anomalies([series(400, 40, 41, 42, 0, 0, 0, 0, watched=three)])
    assert found.series.usual == 41


def test_first_sighting_is_reported_if_rare() -> None:
    bear = series(1, *[0] * 7, label="bear", part=PartOfDay.NIGHT)
    [found] = find_anomalies([series(40, *[40] * 7), bear])
    assert (
        describe_anomaly(found) == "1 bear at gate at night, none at that time on the 7 days before"
    )
    weekly = [
        series(0, *[int(day == n % 7) for day in range(7)], camera=f"c{n}", label=f"class-{n}")
        for n in range(8)
    ]
    assert find_anomalies([*weekly, bear]) == []  # each day has one


def test_first_sighting_of_all_cameras_is_reported() -> None:
    assert find_anomalies([*ORDINARY, series(1, *[0] * 7, label="class-1")]) == []
    [found] = find_anomalies([*ORDINARY, series(1, *[0] * 7, label="bear")])
    assert found.kind is AnomalyKind.NEW


def test_one_anomaly_per_class_and_camera() -> None:
    found = find_anomalies(
        [series(0, *[40 + 9 * n] * 7, part=part) for n, part in enumerate(PartOfDay)]
    )
    assert [each.series.part for each in found] == [PartOfDay.EVENING]
