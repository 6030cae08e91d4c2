"""A start with a clock that is behind the last run."""

import asyncio
import os
import subprocess
import sys
import time

import pytest

from kilocam.core import SystemClock, clock, now_us
from kilocam.core.background import in_background
from kilocam.core.clock import SHIFT_VARIABLE, ClockShift, set_clock_shift
from kilocam.core.failures import current_failures
from kilocam.core.machine.kernel_clock import synchronised_time_us
from kilocam.core.units import DAY_US, HOUR_US, MINUTE_US, SECOND_US
from kilocam.run.installation import last_time
from kilocam.run.installation.last_time import (
    EARLIEST_US,
    find_clock_shift,
    report_clock,
    store_time,
    store_time_regularly,
)

LAST_US = 1_800_000_000 * SECOND_US


class Machine:
    """The kernel's clocks, and a data directory in which Kilocam ran until `LAST_US`."""

    CLOCK_BOOTTIME = time.CLOCK_BOOTTIME

    def __init__(self, file):
        self.file, self.boot, self.is_synchronised = file, "first", False
        self.time_us, self.up_us = LAST_US, DAY_US

    def time_ns(self):
        return self.time_us * 1000

    def clock_gettime_ns(self, _clock):
        return self.up_us * 1000

    monotonic_ns = staticmethod(time.monotonic_ns)

    def run(self, duration_us):
        self.time_us += duration_us
        self.up_us += duration_us

    def start(self):
        set_clock_shift(find_clock_shift(self.file))

    def reboot(self, time_us, up_us=20 * SECOND_US):
        self.boot, self.time_us, self.up_us = self.boot + "+", time_us, up_us
        self.start()


@pytest.fixture
def machine(tmp_path, monkeypatch):
    made = Machine(tmp_path / "last-time.json")
    monkeypatch.setattr(clock, "time", made)
    monkeypatch.setattr(last_time, "boot_id", lambda: made.boot)
    monkeypatch.setattr(
        last_time, "synchronised_time_us", lambda: made.time_us if made.is_synchronised else None
    )
    store_time(made.file)
    yield made
    set_clock_shift(None)
    report_clock()


def clock_problems():
    report_clock()
    return [each.detail for each in current_failures() if each.kind == "machine_clock"]


@pytest.mark.parametrize("shown_us", [MINUTE_US, LAST_US - 9 * DAY_US, LAST_US - HOUR_US])
def test_time_continues_until_the_clock_is_set(machine, shown_us):
    machine.reboot(shown_us)
    machine.run(MINUTE_US)
    assert now_us() == SystemClock().wall_us() == LAST_US + 80 * SECOND_US
    assert "clock" in clock_problems()[0]
    machine.time_us = LAST_US + HOUR_US
    assert now_us() == LAST_US + HOUR_US
    assert not clock_problems()


def test_time_grows_over_boots_without_a_clock(machine):
    for _ in range(3):
        before_us = now_us()
        machine.reboot(MINUTE_US)
        assert now_us() > before_us
        machine.run(HOUR_US)
        store_time(machine.file)


def test_restart_without_a_boot_counts_the_time_between(machine):
    machine.run(HOUR_US)
    machine.time_us = MINUTE_US
    machine.start()
    assert now_us() == LAST_US + HOUR_US


def test_uptime_of_another_machine_does_not_count(machine):
    machine.reboot(LAST_US - HOUR_US, up_us=100 * DAY_US)
    assert now_us() == LAST_US + MINUTE_US


@pytest.mark.parametrize("shown_us", [LAST_US - SECOND_US, LAST_US + 30 * DAY_US])
def test_plausible_clock_is_used(machine, shown_us):
    machine.reboot(shown_us)
    assert now_us() == shown_us
    assert not clock_problems()


def test_clock_of_a_time_service_is_used(machine):
    machine.is_synchronised = True
    machine.reboot(LAST_US - DAY_US)
    assert now_us() == LAST_US - DAY_US


def test_clock_that_was_set_back_while_kilocam_ran_is_used(machine):
    machine.time_us -= DAY_US
    store_time(machine.file)
    machine.reboot(LAST_US - DAY_US + MINUTE_US)
    assert now_us() == machine.time_us


@pytest.mark.parametrize("content", [b"", b"[]", b'{"boot": "", "time_us": 1e999}', b"\xff"])
def test_1970_is_wrong_without_a_stored_time(machine, content):
    machine.file.write_bytes(content)
    machine.reboot(MINUTE_US)
    assert now_us() == EARLIEST_US


@pytest.mark.asyncio
async def test_log_names_the_error_of_the_times(machine, caplog):
    machine.reboot(MINUTE_US)
    async with in_background(store_time_regularly(machine.file)):
        await asyncio.sleep(0)
        machine.time_us = now_us() + 300 * SECOND_US
    assert "add 300 s" in caplog.text


def test_child_process_has_the_same_time():
    shift = ClockShift(clock.machine_time_us() - clock.uptime_us(), 400 * DAY_US)
    env = os.environ | {SHIFT_VARIABLE: f"{shift.booted_us} {shift.by_us}"}
    command = [sys.executable, "-c", "from kilocam.core import now_us; print(now_us())"]
    before_us = now_us()
    shown_us = int(subprocess.check_output(command, env=env))
    assert before_us <= shown_us - shift.by_us <= now_us()


def test_kernel_tells_the_time_of_a_time_service_or_none():
    before_us, found_us = now_us() - SECOND_US, synchronised_time_us()
    assert found_us is None or before_us <= found_us <= now_us()
