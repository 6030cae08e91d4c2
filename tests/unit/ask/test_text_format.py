"""Formatting of times, ranges and missing footage in answers."""

from dataclasses import replace
from zoneinfo import ZoneInfo

from kilocam.ask.coverage_text import describe_missing
from kilocam.ask.text_format import (
    format_clock,
    format_clock_with_zone,
    format_period,
    format_range,
    format_range_with_zone,
    use_timezone,
)
from kilocam.ask.types import CameraCoverage, CoverageGap
from kilocam.core import MINUTE_US, parse_time

NIGHT = parse_time("2026-11-28T22:59:50.5Z")


def test_times_use_the_time_zone_of_the_question() -> None:
    with use_timezone(ZoneInfo("Europe/Berlin")):
        assert format_clock(NIGHT) == "2026-11-28 23:59:50"
        assert format_clock_with_zone(NIGHT) == "2026-11-28 23:59:50 CET"
        assert (
            format_clock_with_zone(parse_time("2026-07-01T12:00:00Z")) == "2026-07-01 14:00:00 CEST"
        )
    assert format_clock_with_zone(NIGHT) == "2026-11-28 22:59:50 UTC"


def test_range_has_one_date_unless_it_covers_two_days() -> None:
    later = parse_time("2026-11-28T23:00:10Z")
    assert format_range(NIGHT, later) == "2026-11-28 22:59:50 to 23:00:10"
    with use_timezone(ZoneInfo("Europe/Berlin")):
        assert (
            format_range_with_zone(NIGHT, later) == "2026-11-28 23:59:50 to 2026-11-29 00:00:10 CET"
        )


def test_yesterday_is_named_and_a_repeated_hour_has_its_zone() -> None:
    berlin = ZoneInfo("Europe/Berlin")
    with use_timezone(berlin, parse_time("2026-10-25T12:00:00Z")):
        assert format_clock(parse_time("2026-10-25T00:30:00Z")) == "02:30:00 CEST"
        assert format_clock(parse_time("2026-10-25T01:30:00Z")) == "02:30:00 CET"
        assert format_clock(parse_time("2026-10-24T12:00:00Z"), seconds=False) == "yesterday 14:00"
        assert format_clock(parse_time("2026-10-23T12:00:00Z")) == "2026-10-23 14:00:00"


def test_period_is_formatted_in_words() -> None:
    now = parse_time("2026-11-28T12:00:00Z")
    day, minute = 86_400_000_000, 60_000_000
    with use_timezone(ZoneInfo("UTC"), now):
        assert format_period(now - day // 2, now, now) == "today"
        assert format_period(now - day * 3 // 2, now - day // 2, now) == "yesterday"
        assert format_period(now - day, now, now) == "in the last 24 hours"
        assert format_period(now - 30 * minute, now, now) == "since 11:30"
        assert format_period(now - 30 * minute, now - 10 * minute, now) == "between 11:30 and 11:50"


def test_long_range_has_no_seconds() -> None:
    start, end = parse_time("2026-11-28T10:00:05Z"), parse_time("2026-11-28T12:30:10Z")
    assert format_range(start, end) == "2026-11-28 10:00 to 12:30"


def test_cameras_with_the_same_gap_share_a_sentence() -> None:
    def dark(camera: str, ended: str) -> CameraCoverage:
        day_us, at_10_us, ended_us, now_us = (
            parse_time(f"2026-11-28T{clock}Z")
            for clock in ("00:00:00", "10:00:00", ended, "11:00:00")
        )
        gaps = (
            CoverageGap(start_us=day_us, end_us=at_10_us, cause="unknown"),
            CoverageGap(start_us=at_10_us, end_us=ended_us, cause="not_connected"),
        )
        return CameraCoverage(
            camera=camera, start_us=day_us, end_us=now_us, recorded=0.1, gaps=gaps, looked=9
        )

    found = [dark("gate", "10:00:01"), dark("dock", "10:00:02"), dark("yard", "10:03:00")]
    more = [*found, dark("till", "10:09:00")]
    assert describe_missing(more, 4).endswith("10:00. Footage or analysis is missing at 4 cameras.")
    assert describe_missing(found, 3) == (
        "Recording at gate and dock began 2026-11-28 at 10:00. "
        "Recording at yard began 2026-11-28 at 10:03."
    )


def test_largest_hole_comes_first() -> None:
    def gap(first: int, last: int, cause: str) -> CoverageGap:
        return CoverageGap(start_us=first * MINUTE_US, end_us=last * MINUTE_US, cause=cause)

    late = CameraCoverage(
        camera="door", start_us=0, end_us=660 * MINUTE_US, recorded=0.1, looked=9,
        gaps=(gap(0, 600, "unknown"),), skipped={"overload": 420, "quiet": 5},
    )  # fmt: skip
    for changes, start in (
        ({}, "Up to 14 minutes of the footage of door were not analysed."),
        ({"skipped": {"overload": 3}}, "Recording at door began"),
        ({"skipped": {"camera": 420}}, "Recording at door began"),
        ({"gaps": (*late.gaps, gap(610, 612, "refused"))}, "Up to 14 minutes"),
        ({"gaps": (*late.gaps, gap(610, 630, "refused"))}, "Nothing was recorded at door"),
    ):
        assert describe_missing([replace(late, **changes)], 1).startswith(start)
