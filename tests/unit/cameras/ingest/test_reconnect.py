"""Delays and limits of connection attempts."""

import asyncio
from random import Random

import pytest

from kilocam.cameras.ingest.reconnect import (
    BASE_S,
    CAP_S,
    HANDSHAKES_PER_HOST,
    PROBE_US,
    ReconnectLimiter,
    backoff_s,
)
from kilocam.core import GapCause, SystemClock


def test_backoff_grows_with_jitter_up_to_a_limit() -> None:
    random = Random(1)
    first = [backoff_s(0, GapCause.REFUSED, random) for _ in range(200)]
    late = [backoff_s(9, GapCause.REFUSED, random) for _ in range(200)]
    assert max(first) <= 0.5
    assert len(set(late)) > 100
    assert 0.8 * CAP_S < max(late) <= CAP_S


def test_silent_camera_is_reconnected_soon() -> None:
    assert max(backoff_s(9, GapCause.SILENT, Random(n)) for n in range(50)) <= BASE_S


def test_wrong_password_has_a_long_backoff() -> None:
    assert min(backoff_s(0, GapCause.UNAUTHORIZED, Random(n)) for n in range(50)) >= 60


def test_one_camera_at_a_time_tests_a_failed_host() -> None:
    pacing = ReconnectLimiter(SystemClock())
    assert pacing.may_try("nvr:554")
    pacing.report("nvr:554", GapCause.REFUSED)
    assert pacing.may_try("nvr:554")
    assert not pacing.may_try("nvr:554")
    assert pacing.may_try("other:554")
    pacing.report("nvr:554", GapCause.REFUSED)
    assert pacing.may_try("nvr:554")
    pacing.report("nvr:554", None)
    assert pacing.may_try("nvr:554")
    assert pacing.may_try("nvr:554")


def test_another_camera_tests_the_host_after_a_timeout() -> None:
    class Clock(SystemClock):
        now_us = 1

        def monotonic_us(self) -> int:
            return self.now_us

    clock = Clock()
    pacing = ReconnectLimiter(clock)
    pacing.report("nvr:554", GapCause.REFUSED)
    assert pacing.may_try("nvr:554")
    clock.now_us += PROBE_US - 1
    assert not pacing.may_try("nvr:554")
    clock.now_us += 1
    assert pacing.may_try("nvr:554")


def test_wrong_password_does_not_block_the_host() -> None:
    pacing = ReconnectLimiter(SystemClock())
    pacing.report("nvr:554", GapCause.UNAUTHORIZED)
    assert pacing.may_try("nvr:554")
    assert pacing.may_try("nvr:554")


@pytest.mark.asyncio
async def test_host_has_at_most_fifty_handshakes_at_once() -> None:
    pacing = ReconnectLimiter(SystemClock())
    running = peak = 0
    full = asyncio.Event()

    async def shake() -> None:
        nonlocal running, peak
        async with pacing.permit("nvr:554"):
            running += 1
            peak = max(peak, running)
            if running == HANDSHAKES_PER_HOST:
                asyncio.get_running_loop().call_later(0.1, full.set)  # time for one too many
            await full.wait()
            running -= 1

    async with asyncio.TaskGroup() as group:
        for _ in range(HANDSHAKES_PER_HOST + 30):
            group.create_task(shake())
    assert peak == HANDSHAKES_PER_HOST
