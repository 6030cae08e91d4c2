"""A sudden clock change deletes nothing; running time always counts (P10)."""

import time

from testlib.clock import FakeClock, SteppingClock
from tests.fakes.pieces import START_US

from kilocam.recording.log.maintain.retention_clock import (
    CLOCK_CONFIRMATION_US,
    CLOCK_TOLERANCE_US,
    BootTimeClock,
    RetentionClock,
)

S = 1_000_000
MINUTE, HOUR, DAY = 60 * S, 3600 * S, 86_400 * S


def run(age: RetentionClock, clock: FakeClock, for_us: int, every_us: int = HOUR) -> int:
    """Call `tick` like retention; returns the time at the end."""
    now = age.tick(None)
    for _ in range(for_us // every_us):
        clock.advance(every_us)
        now = age.tick(None)
    return now


def test_follows_a_correct_clock() -> None:
    clock = SteppingClock(START_US)
    time = RetentionClock(clock)
    assert run(time, clock, 10 * DAY) == START_US + 10 * DAY


def test_step_of_minutes_is_adopted_at_once() -> None:
    clock = SteppingClock(START_US)
    time = RetentionClock(clock)
    run(time, clock, HOUR)
    clock.off = CLOCK_TOLERANCE_US
    assert time.tick(None) == clock.wall_us()


def test_step_of_days_is_adopted_after_a_day() -> None:
    clock = SteppingClock(START_US)
    time = RetentionClock(clock)
    run(time, clock, HOUR)
    clock.off = 8 * DAY
    assert run(time, clock, CLOCK_CONFIRMATION_US - HOUR) == clock.now
    assert run(time, clock, HOUR) == clock.wall_us()


def test_corrected_step_has_no_effect() -> None:
    clock = SteppingClock(START_US)
    time = RetentionClock(clock)
    run(time, clock, HOUR)
    clock.off = 8 * DAY
    run(time, clock, 20 * HOUR)
    clock.off = 0
    assert time.tick(None) == clock.now
    clock.off = 8 * DAY
    assert run(time, clock, 20 * HOUR) == clock.now


def test_second_step_restarts_the_waiting_time() -> None:
    clock = SteppingClock(START_US)
    time = RetentionClock(clock)
    run(time, clock, HOUR)
    clock.off = DAY
    run(time, clock, 20 * HOUR)
    clock.off = 9 * DAY
    assert run(time, clock, 20 * HOUR) == clock.now


def test_clock_can_go_back_and_return() -> None:
    clock = SteppingClock(START_US)
    time = RetentionClock(clock)
    run(time, clock, HOUR)
    clock.off = -50 * 365 * DAY  # a machine without a clock battery, before NTP
    assert time.tick(None) == clock.wall_us()
    clock.advance(MINUTE)
    clock.off = 0
    assert time.tick(None) == clock.now


def test_clock_that_stays_behind_is_adopted_after_a_day() -> None:
    clock = SteppingClock(START_US)
    time = RetentionClock(clock)
    run(time, clock, HOUR)
    clock.off = -8 * DAY
    run(time, clock, CLOCK_CONFIRMATION_US)
    clock.off = 0
    assert time.tick(None) < clock.now - 7 * DAY


def test_footage_from_a_wrong_clock_does_not_confirm_it() -> None:
    clock = SteppingClock(START_US)
    time = RetentionClock(clock)
    run(time, clock, HOUR)
    clock.off = 8 * DAY
    run(time, clock, HOUR)
    again = RetentionClock(clock)
    again.restore(time.saved_state())
    assert again.tick(clock.wall_us()) == clock.now


def test_running_time_adds_up_over_restarts() -> None:
    clock = SteppingClock(START_US)
    time = RetentionClock(clock)
    run(time, clock, HOUR)
    clock.off = 30 * DAY  # powered off
    for _ in range(3):
        again = RetentionClock(clock)
        again.restore(time.saved_state())
        now, time = run(again, clock, 8 * HOUR), again
        assert now == clock.now or _ == 2
        clock.off += 14 * HOUR  # and switched off each night
    assert now == clock.wall_us() - 14 * HOUR


def test_newest_footage_replaces_a_missing_state() -> None:
    for memory in (b"", b"torn", b"1 2 3"):
        clock = SteppingClock(START_US)
        clock.off = 8 * DAY
        time = RetentionClock(clock)
        time.restore(memory)
        assert time.tick(START_US - HOUR) == START_US - HOUR


def test_saved_state_has_constant_length() -> None:
    clock = SteppingClock(START_US)
    time = RetentionClock(clock)
    empty = len(time.saved_state())
    run(time, clock, HOUR)
    clock.off = DAY
    run(time, clock, HOUR)
    assert len(time.saved_state()) == empty


def test_sleep_of_the_machine_counts_as_time() -> None:
    # Otherwise a machine that sleeps each night would have a clock difference each morning.
    before = time.clock_gettime_ns(time.CLOCK_BOOTTIME) // 1000
    measured = BootTimeClock().monotonic_us()
    assert before <= measured <= time.clock_gettime_ns(time.CLOCK_BOOTTIME) // 1000
    assert abs(BootTimeClock().wall_us() - time.time_ns() // 1000) < MINUTE
