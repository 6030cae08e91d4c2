"""Waits between attempts grow up to a limit, and few failures are logged."""

import asyncio
import logging

import pytest

from kilocam.core import KilocamError, RetryDelay

_LOG = logging.getLogger("test")


def delay(longest_s: float = 8) -> RetryDelay:
    return RetryDelay(_LOG, "reading events", first_s=1, longest_s=longest_s)


def test_waits_double_up_to_the_longest() -> None:
    made = delay()
    waits = [made.next_s() for _ in range(2000)]
    for wait, full in zip(waits, [1, 2, 4, *[8] * 1997], strict=True):
        assert full / 2 <= wait <= full
    assert max(waits[3:]) - min(waits[3:]) > 3, "no jitter"


def test_success_starts_with_the_shortest_wait_again() -> None:
    made = delay()
    for _ in range(5):
        made.next_s()
    made.succeeded()
    assert made.next_s() <= 1


def test_repeated_failures_are_logged_less_and_less(caplog: pytest.LogCaptureFixture) -> None:
    made = delay()
    for _ in range(999):
        made.failed(TimeoutError())
    messages = [record.getMessage() for record in caplog.records]
    assert len(messages) == 3
    assert all("reading events" in text and "TimeoutError" in text for text in messages)


def test_new_reason_is_logged_and_success_clears_it(caplog: pytest.LogCaptureFixture) -> None:
    made = delay()
    for reason in ("no answer", "no answer", "refused"):
        made.failed(OSError(reason))
    assert len(caplog.records) == 2
    assert made.problem == "refused"
    made.succeeded()
    assert made.problem == ""


def test_only_unexpected_errors_have_a_traceback(caplog: pytest.LogCaptureFixture) -> None:
    made = delay()
    for error in (KilocamError("no answer"), KeyError("id")):
        made.failed(error)
    expected, unexpected = caplog.records
    assert expected.exc_info is None
    assert unexpected.exc_info is not None


def test_wait_sleeps_after_a_failure() -> None:
    made = delay(longest_s=0)
    asyncio.run(made.wait(OSError()))
    assert made.failures == 1
