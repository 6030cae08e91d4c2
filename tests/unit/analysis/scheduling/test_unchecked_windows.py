"""Windows of a time without analysis are not quiet until an analysis near them says so."""

from collections.abc import Container
from itertools import pairwise

import pytest
from tests.unit.analysis.scheduling.test_scheduler import T0, S, SchedulerWithClock

from kilocam.analysis.scheduling import unchecked_windows
from kilocam.events.kinds.analysis_results import SkipReason


def _pass_time(harness: SchedulerWithClock, until: int) -> None:
    while harness.now < until:
        harness.now += 2
        harness.offer("a", harness.now, complexity=100.0)


def _stall(until: int = 120) -> SchedulerWithClock:
    """A quiet camera whose analysis of second 60 is stored only at `until`."""
    harness = SchedulerWithClock()
    harness.learn_quiet_scene("a", 60)
    harness.offer("a", 60, complexity=100.0)
    harness.now = 61
    harness.drain()
    _pass_time(harness, 67)
    job = harness.must_take()
    harness.skipped()
    harness.now = 68
    _pass_time(harness, until)
    assert {reason for _, reason in harness.skipped()} <= {SkipReason.OVERLOAD}
    harness.complete(job)
    return harness


def _catch_up(harness: SchedulerWithClock, motion: Container[float] = ()) -> list[float]:
    starts = []
    while job := harness.take():
        starts.append((job.pending.start_us - T0) / S)
        harness.complete(job, found=starts[-1] in motion)
    assert harness.scheduler.pending == 0
    return sorted(starts)


def test_stall_of_a_quiet_camera_is_checked_every_six_seconds() -> None:
    harness = _stall()
    assert _catch_up(harness) == [74, 80, 86, 90, 96, 100, 106, 110, 120]
    assert {reason for _, reason in harness.skipped()} == {SkipReason.QUIET}


def test_catch_up_follows_motion_that_the_packets_did_not_show() -> None:
    analysed = _catch_up(_stall(), motion=range(84, 100))
    assert {*range(86, 102, 2)} <= {*analysed}
    assert 102 not in analysed


def test_unchecked_windows_follow_the_live_one_from_the_newest_group() -> None:
    harness = _stall()
    assert [harness.analyse_next() for _ in range(4)] == [("a", at) for at in (120, 110, 100, 106)]


def test_newest_footage_of_a_camera_is_completed_before_its_older_activity() -> None:
    harness = _stall()
    harness.offer("a", 75, complexity=900.0)
    assert [harness.analyse_next() for _ in range(3)] == [("a", at) for at in (120, 110, 100)]


def test_camera_that_waits_for_a_worker_is_checked_later() -> None:
    harness = SchedulerWithClock()
    harness.learn_quiet_scene("a", 60)
    harness.now = 58
    _pass_time(harness, 200)
    assert all(start < 70 for start, _ in harness.skipped())
    assert max(b - a for a, b in pairwise([60, *_catch_up(harness)])) <= 10


def test_windows_with_activity_go_before_unchecked_ones() -> None:
    harness = _stall()
    harness.offer("b", 100)
    harness.offer("b", 102)
    order = [harness.analyse_next() for _ in range(4)]
    assert {*order[:3]} >= {("b", 102)}
    assert ("b", 100) in order
    assert ("a", 100) not in order


def test_unchecked_windows_beyond_the_limit_count_as_overload(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(unchecked_windows, "MAX_UNCHECKED", 10)
    harness = _stall()
    assert harness.scheduler.pending == 11
    assert harness.scheduler.totals["skipped_overload"] == 15


def test_unchecked_windows_expire_as_too_old() -> None:
    harness = _stall()
    harness.skipped()
    harness.now += 4000
    assert _catch_up(harness) == [120]
    assert {reason for _, reason in harness.skipped()} == {SkipReason.TOO_OLD}


def test_unchecked_windows_near_a_failure_share_its_reason() -> None:
    harness = _stall()
    harness.skipped()
    attempts = 0
    while job := harness.take():
        attempts += 1
        harness.scheduler.give_up(job, cost_us=0, reason=SkipReason.AWAY)
    assert {reason for _, reason in harness.skipped()} == {SkipReason.AWAY}
    assert (attempts, harness.scheduler.pending) == (6, 0)


def test_due_camera_uses_its_turn_in_the_catch_up_for_its_check() -> None:
    harness = _stall()
    harness.offer("b", 120)
    assert harness.analyse_next() == ("a", 120)
    _pass_time(harness, 126)
    assert harness.analyse_next() == ("a", 126)
