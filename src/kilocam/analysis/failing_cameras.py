"""Finds the cameras whose windows fail again and again, for Health.

Failures need not follow each other: a fault may hit only the windows with motion, which are those
that matter.
"""

from collections import deque
from dataclasses import dataclass, replace
from itertools import islice

from kilocam.analysis.errors import MAX_ERROR_LENGTH
from kilocam.cameras.types.analysis_effort import FailingCamera
from kilocam.core import MINUTE_US, SECOND_US, CameraKey, Clock
from kilocam.events.kinds.analysis_results import SkipReason

MIN_FAILURES = 5
"""A camera is reported after this number of failed windows within `WITHIN_US`."""
WITHIN_US = 5 * MINUTE_US
"""Failures older than this are forgotten."""
MIN_DURATION_US = 20 * SECOND_US
"""Failures must span this time to be reported. A restart or one damaged GOP is over sooner."""
SUCCESSES_TO_END = 15
"""A camera is no longer reported after this number of successful windows in a row. Its earlier
failures still count, so the next failure is reported at once."""
_MAX_REPORTED = 2000
"""The most cameras in a report, which must fit into one message. Health finds further ones later,
in the database."""
_MAX_DETAILS = 100
"""Only this number of cameras in a report carry the text of their error."""


@dataclass(slots=True)
class _Failures:
    latest: FailingCamera
    first_us: int
    times_us: deque[int]
    success_count: int = 0


class FailingCameras:
    """The recent failures of each camera."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._failures: dict[CameraKey, _Failures] = {}

    def record_failure(self, key: CameraKey, reason: SkipReason, error: Exception) -> None:
        """Record that a window of a camera could not be analysed or stored."""
        now_us, known = self._clock.monotonic_us(), self._failures.get(key)
        since_us = known.latest.since_us if known else self._clock.wall_us()
        latest = FailingCamera(key, reason.value, since_us, str(error)[:MAX_ERROR_LENGTH])
        known = self._failures[key] = known or _Failures(latest, now_us, deque(maxlen=MIN_FAILURES))
        known.latest, known.success_count = latest, 0
        known.times_us.append(now_us)

    def record_success(self, key: CameraKey) -> None:
        """Record that a window of a camera was analysed and stored."""
        if known := self._failures.get(key):
            known.success_count += 1

    def drop(self, partition: int) -> None:
        """Forget the cameras of a partition whose lease has ended."""
        self._failures = {k: v for k, v in self._failures.items() if not k.is_in(partition)}

    def report(self) -> tuple[FailingCamera, ...]:
        """The cameras that fail now. Call it regularly: it also forgets old failures."""
        recent_us = self._clock.monotonic_us() - WITHIN_US
        self._failures = {k: v for k, v in self._failures.items() if v.times_us[-1] > recent_us}
        failing = (
            each.latest
            for each in self._failures.values()
            if len(each.times_us) == MIN_FAILURES
            and each.times_us[0] > recent_us
            and each.times_us[-1] - each.first_us >= MIN_DURATION_US
            and each.success_count < SUCCESSES_TO_END
        )
        return tuple(
            each if number < _MAX_DETAILS else replace(each, detail="")
            for number, each in enumerate(islice(failing, _MAX_REPORTED))
        )
