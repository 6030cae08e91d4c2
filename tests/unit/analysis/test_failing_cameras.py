"""Which cameras count as failing."""

from testlib.clock import FakeClock

from kilocam.analysis.failing_cameras import FailingCameras
from kilocam.cameras.exchange.effort_exchange import _codec
from kilocam.cameras.types.analysis_effort import Effort, EffortReport, FailingCamera
from kilocam.core import CameraKey
from kilocam.events.kinds.analysis_results import SkipReason

S = 1_000_000
T0 = 1_700_000_000 * S
GATE = CameraKey("default", "gate")


def after(windows: str, every_s: float = 2) -> tuple[FailingCamera, ...]:
    """`x` is a window that fails, `.` one that is analysed, and a space is none."""
    failing = FailingCameras(clock := FakeClock(T0))
    for each in windows:
        if each == "x":
            failing.record_failure(GATE, SkipReason.FAILED, ValueError("no luck"))
        elif each == ".":
            failing.record_success(GATE)
        clock.advance(round(every_s * S))
        failing.report()
    return failing.report()


def test_repeated_failures_are_reported_with_their_cause() -> None:
    assert after("x" * 11) == (FailingCamera(GATE, "failed", T0, "no luck"),)
    assert after("x" * 5, every_s=40)


def test_failures_between_successes_are_reported() -> None:
    assert after("x...." * 5)
    assert after("xxx" + "." * 60 + "xx")


def test_bursts_and_rare_failures_are_not_reported() -> None:
    assert not after("x" * 50, every_s=0.1)
    assert not after(("x" + "." * 50) * 9 + "x")


def test_report_ends_with_successes_or_with_time() -> None:
    assert not after("x" * 11 + "." * 15)
    assert not after("x" * 11 + " " * 150)


def test_report_survives_the_queue() -> None:
    sent = EffortReport(
        effort=Effort.FULL, highest=Effort.FULL, partitions=(1,), failing=after("x" * 11)
    )
    assert sent.failing_by_key
    assert _codec().validate_json(_codec().dump_json(sent)).failing_by_key == sent.failing_by_key
