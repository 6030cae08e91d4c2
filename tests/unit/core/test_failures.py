"""When a failure counts as lasting, and when it ends."""

import asyncio
import json
import logging
import re
from dataclasses import asdict

import pytest
from testlib.clock import FakeClock
from testlib.source_files import source_files

from kilocam.core import KilocamError, RetryDelay, failures
from kilocam.core.failures import MAX_FAILURES, LastingFailure, current_failures
from kilocam.core.problem_kinds import PROBLEM_KINDS

S = 1_000_000
T0 = 1_800_000_000 * S


@pytest.fixture(autouse=True)
def no_earlier_failures(monkeypatch):
    monkeypatch.setattr(failures, "_episodes", {})


def test_failure_shows_once_it_repeats_after_its_patience():
    failure = LastingFailure("broken", "models", "a", clock=(clock := FakeClock(T0)))
    failure.report("first")
    clock.advance(61 * S)
    assert current_failures() == []
    failure.report("second")
    assert [(each.detail, each.since_us) for each in current_failures()] == [("second", T0)]
    failure.clear()
    failure.report("third")
    assert current_failures() == []


def test_failure_of_work_that_is_not_tried_again_ends():
    failure = LastingFailure("broken", "models", after_s=0, clock=(clock := FakeClock(T0)))
    failure.report("why", valid_s=10)
    assert len(current_failures()) == 1
    clock.advance(10 * S)
    assert current_failures() == []


def test_many_long_failures_fit_into_a_heartbeat_and_hide_no_other_kind():
    for number in range(100):
        failure = LastingFailure("many", "outputs", f"{number} " + "äää " * 99, after_s=0)
        failure.report("😀😀😀\0\ud800\n" * 999)
    LastingFailure("single", "disks", after_s=0).report("x " * 240 + "rtsp://user:" + "p" * 99)
    found = current_failures()
    assert len(found) == MAX_FAILURES
    assert len(json.dumps([asdict(each) for each in found])) < 50_000
    assert found[1].detail.endswith("x ...")


def test_retried_work_shows_from_a_minute_of_failures_until_it_ends(monkeypatch):
    monkeypatch.setattr(failures, "SystemClock", lambda: clock)
    clock, log = FakeClock(T0), logging.getLogger("test")
    retry = RetryDelay(log, "reading", first_s=9, longest_s=9, tenant="shop")
    silent = RetryDelay(log, "sending", first_s=9, longest_s=9, is_reported=False)

    def fail(seconds, error=KilocamError("no room")):  # noqa: B008
        for _ in range(seconds // 10):
            clock.advance(10 * S)
            retry.failed(error), silent.failed(error)
        return [(each.subject, each.tenant, each.detail) for each in current_failures()]

    assert fail(50) == []
    retry.succeeded()
    assert fail(50) == []
    assert fail(20) == [("reading", "shop", "no room")]
    RetryDelay(log, "reading", first_s=1, longest_s=1, tenant="shop").succeeded()
    assert len(current_failures()) == 1
    clock.advance(100 * S)  # an attempt that runs for ever
    assert current_failures() == []
    assert "private" not in str(fail(70, KeyError("private"))[0])
    with pytest.raises(TimeoutError):
        asyncio.run(asyncio.wait_for(retry.wait(OSError()), 0.01))
    assert current_failures() == []


def test_each_kind_that_the_source_reports_has_words():
    reported = re.compile(
        r'(?:LastingFailure\(\s*|(?:[fF]inding|FailureReport)[(,]\s*kind=)"(\w+)"'
    )
    files = source_files()
    texts = [
        text for each in files if re.search("HealthFinding|core.failures", text := each.read_text())
    ]
    kinds = {kind for text in texts for kind in reported.findall(text)}
    assert {"not_copied", "link_down"} <= kinds <= PROBLEM_KINDS.keys()
