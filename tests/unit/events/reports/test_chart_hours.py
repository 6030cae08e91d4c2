"""The hours of a chart and of its usual day."""

from datetime import date, timedelta
from zoneinfo import ZoneInfo

import numpy as np
import pytest

from kilocam.core.units import HOUR_US
from kilocam.events.reports.charts.hours import CountedDay, chart_hours, hour_bounds, window_shares

BERLIN, DAY, LATER_US = ZoneInfo("Europe/Berlin"), date(2026, 6, 10), 2**55


def counted(day, analysed=(1,)):
    """Each analysed camera has n events in the n-th hour."""
    bounds = hour_bounds(day, BERLIN)
    shares = np.outer(analysed, np.ones(len(bounds) - 1))
    events = shares * np.arange(len(bounds) - 1)
    parts = [{"person": int(each)} for each in events.sum(axis=0)]
    return CountedDay(bounds=bounds, events=events, recorded=shares, analysed=shares, parts=parts)


def chart(day, analysed, *earlier, now_us=LATER_US):
    days = [counted(day - timedelta(days=back), each) for back, each in enumerate(earlier, 1)]
    ever = np.zeros(len(analysed))
    return chart_hours(
        counted(day, analysed),
        days,
        recorded_since=ever,
        counted_since=ever,
        zone=BERLIN,
        now_us=now_us,
    )


@pytest.mark.parametrize(
    ("day", "night"), [(date(2026, 3, 29), [0, 1]), (date(2026, 10, 25), [0, 1, 2, 2])]
)
def test_days_of_23_and_25_hours_are_compared_by_the_clock(day, night):
    assert [each.usual for each in chart(day, [1], [1], [1], [1])] == [*night, *range(3, 24)]


def test_usual_day_needs_three_analysed_days_and_ignores_the_others():
    assert chart(DAY, [1], [1], [1], [0])[10].usual is None
    assert chart(DAY, [1], [1], [1], [0], [1])[10].usual == 10


def test_failed_camera_is_left_out_of_the_usual_count():
    hour = chart(DAY, [1, 0], *[[1, 1]] * 3)[10]
    assert (hour.state, hour.analysed, hour.count, hour.usual) == ("partial", 0.5, 10, 10)


def test_new_camera_does_not_make_a_day_unusual():
    assert chart(DAY, [1, 1], *[[1, 0]] * 3)[10].usual is None


def test_future_hour_has_only_a_usual_count():
    hour = chart(DAY, [0], [1], [1], [1], now_us=hour_bounds(DAY, BERLIN)[5])[10]
    assert (hour.state, hour.count, hour.usual) == ("future", None, 10)


def test_local_half_hours_share_the_windows_of_a_utc_hour():
    windows = np.array([[0, 1800, 1800] + [0] * 22])
    bounds = hour_bounds(DAY, ZoneInfo("Asia/Kolkata"))
    assert window_shares(windows, windows, bounds, LATER_US)[1][0, :4].tolist() == [0.5, 1, 0.5, 0]


def test_two_minutes_of_footage_are_no_full_hour():
    windows = np.array([[57] + [0] * 23])
    _, analysed = window_shares(windows, windows, hour_bounds(DAY, BERLIN), LATER_US)
    assert analysed[0, 0] == pytest.approx(114 / 3600)


def test_running_hour_is_no_gap():
    windows = np.array([[1800, 900, 450] + [0] * 21])
    bounds = hour_bounds(DAY, BERLIN)
    _, analysed = window_shares(windows, windows, bounds, bounds[2] + HOUR_US // 4)
    assert analysed[0, :4].tolist() == [1, 0.5, 1, 0]
