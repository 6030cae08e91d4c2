"""Continues from the time of the last run if the machine's clock is behind it at the start.

A machine without a clock battery boots in 1970, or at a time that it saved hours ago. Footage with
such times would hide older footage, and retention would delete it as soon as the clock is set.
"""

import asyncio
import json
import logging
from contextlib import suppress
from pathlib import Path

from kilocam.core import MINUTE_US, SECOND_US, RetryDelay, format_time, now_us
from kilocam.core.clock import ClockShift, clock_shift_us, machine_time_us, uptime_us
from kilocam.core.failures import LastingFailure
from kilocam.core.files import write_atomic
from kilocam.core.machine.kernel_clock import boot_id, synchronised_time_us

EARLIEST_US = 1_767_225_600 * SECOND_US
"""The start of 2026, for a first run: this code did not exist before."""
_TOLERANCE_US = 10 * SECOND_US
_STORE_EVERY_S = 10.0
_MAX_UPTIME_US = MINUTE_US
"""Of a longer uptime only this counts: the data may come from another machine."""
_LAST_STORE_S = 2.0
"""Time limit for storing the time once more at a stop."""
_log = logging.getLogger(__name__)


def find_clock_shift(file: Path) -> ClockShift | None:
    """What to add to the machine's clock; None if nothing shows that it is behind."""
    machine_us, up_us = machine_time_us(), uptime_us()
    # The last run may have had a clock that was ahead, so a time service knows better.
    last_us, passed_us = synchronised_time_us(), 0
    if last_us is None:
        last_us, passed_us = _load_time(file, up_us)
    if machine_us >= last_us - _TOLERANCE_US:
        return None
    return ClockShift(booted_us=machine_us - up_us, by_us=last_us + passed_us - machine_us)


def _load_time(file: Path, up_us: int) -> tuple[int, int]:
    """The stored time, and how much has passed since then at least."""
    try:
        stored = json.loads(file.read_bytes())
        if stored["boot"] == boot_id():
            return int(stored["time_us"]), max(0, up_us - int(stored["uptime_us"]))
        return int(stored["time_us"]), min(up_us, _MAX_UPTIME_US)
    except OSError, ValueError, KeyError, TypeError, OverflowError:
        return EARLIEST_US, 0


def store_time(file: Path) -> None:
    """Store the present time; it follows a clock that was set back. Raises `OSError`."""
    values = {"time_us": max(now_us(), EARLIEST_US), "boot": boot_id(), "uptime_us": uptime_us()}
    write_atomic(file, json.dumps(values))


async def store_time_regularly(file: Path) -> None:
    """Store the time until cancelled, and once more then. Log when a shift begins and ends."""
    shift_us, started_us, started_up_us = clock_shift_us(), now_us(), uptime_us()
    if shift_us:
        _log.warning("%s", _describe_shift())

    async def store() -> None:
        nonlocal shift_us
        if shift_us and not clock_shift_us():
            shift_us, error_us = 0, now_us() - started_us - (uptime_us() - started_up_us)
            _log.warning(
                "the clock was set; add %d s to the times of footage and events from %s to this "
                "step",
                round(error_us / SECOND_US),
                format_time(started_us),
            )
        await asyncio.to_thread(store_time, file)

    retry = RetryDelay(_log, "storing the time", first_s=_STORE_EVERY_S, longest_s=_STORE_EVERY_S)
    try:
        await retry.repeat(store, every_s=_STORE_EVERY_S)
    finally:
        with suppress(OSError):  # a timeout is one, too
            async with asyncio.timeout(_LAST_STORE_S):
                await store()


def report_clock() -> None:
    """Show in Health whether the clock is behind; call it regularly."""
    failure = LastingFailure("machine_clock", "machines", after_s=0)
    failure.update(_describe_shift() if clock_shift_us() else "")


def _describe_shift() -> str:
    return (
        f"the clock of this machine shows {format_time(machine_time_us())[:16]}Z, which is before "
        "the last recording; Kilocam continues from the last known time, so times may be too "
        "early; set the clock, or install a time service"
    )
