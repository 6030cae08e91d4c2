"""Chooses the step of effort from the workers' load. It reads no clock: callers pass the time in.

The load is the share of the workers' wall time that live analysis takes, so it also rises when
other programs take the cores. The ladder steps down within seconds, and climbs slowly. It ends at
`LOW`; `load_control.py` goes on to `MINIMAL` when windows wait.
"""

import math

from kilocam.cameras.types.analysis_effort import Effort

MAX_CAMERAS_PER_WORKER = {Effort.FULL: 16, Effort.HIGH: 50, Effort.MEDIUM: 150}
"""The most cameras for each worker at which a step is tried at all. More would overload the
workers, however small their pictures are."""
FULL_LOAD = 0.9
"""The ladder steps down as soon as the momentary load is above this."""
HIGH_LOAD = 0.75
"""The ladder steps down if both the momentary and the lasting load are above this."""
LOW_LOAD = 0.5
"""The ladder climbs after the load has stayed below this for a while."""
CLIMB_AFTER_US = 15_000_000
"""How long the load must stay low before the ladder climbs a step."""
MAX_CLIMB_AFTER_US = 900_000_000
"""The wait before a climb grows fourfold after each climb that had to be undone, up to this."""
_MUCH_LESS = 0.6
"""The longer wait is dropped if the load falls below this share of that before the failed climb."""
_HOLD_US = 120_000_000
"""A climb has succeeded if the higher step lasts this long."""
_MOMENT_US = 1_500_000
"""Time constant of the average that gives the momentary load."""
_LONG_US = 10_000_000
"""Time constant of the average that gives the lasting load."""
_SETTLE_US = 3_000_000
"""After a change of step, no further one is made for this long: the load still shows the old
step."""
_STEPS = tuple(Effort)


class EffortLadder:
    """The step of effort for all cameras of an analysis process; it begins as high as allowed.

    Args:
        highest: the setting `analysis.effort`.
        workers: number of worker processes.
    """

    def __init__(self, highest: Effort, workers: int) -> None:
        self.step = self._allowed = self._highest = highest
        self._workers = workers
        self._momentary = self._lasting = 0.0
        self._measured_us: int | None = None
        self._changed_us = self._not_low_us = 0
        self._climb_after_us = CLIMB_AFTER_US
        self._load_before_climb: float | None = None
        """The lasting load just before the last climb; None once that climb has succeeded."""
        self._has_climbed = False

    def record_cameras(self, count: int) -> None:
        """Record the number of cameras, and step down at once if they are too many for the step."""
        self._allowed = self._highest
        while count > MAX_CAMERAS_PER_WORKER.get(self._allowed, math.inf) * self._workers:
            self._allowed = _STEPS[self._allowed.rank - 1]
        if not self._allowed.reaches(self.step):
            self.step = self._allowed

    def record_load(self, load: float, now_us: int, *, may_climb: bool = True) -> None:
        """Record the load since the last call, and change the step if needed.

        Call it about once a second, with a monotonic time.
        """
        if self._measured_us is None:
            self._measured_us = self._changed_us = self._not_low_us = now_us
        elapsed_us, self._measured_us = now_us - self._measured_us, now_us
        self._momentary += (load - self._momentary) * min(1.0, elapsed_us / _MOMENT_US)
        self._lasting += (load - self._lasting) * min(1.0, elapsed_us / _LONG_US)
        if max(self._momentary, self._lasting) > LOW_LOAD or not may_climb:
            self._not_low_us = now_us
        if self._has_climbed and now_us - self._changed_us >= _HOLD_US:
            self._has_climbed, self._load_before_climb = False, None
            self._climb_after_us = CLIMB_AFTER_US
        if now_us - self._changed_us < _SETTLE_US:
            return
        if self._momentary > FULL_LOAD or min(self._momentary, self._lasting) > HIGH_LOAD:
            self._step_down(now_us)
        elif self.step is not self._allowed and now_us - self._not_low_us >= self._wait_us:
            self._load_before_climb, self._has_climbed = self._lasting, True
            self._change(+1, now_us)

    @property
    def _wait_us(self) -> int:
        before = self._load_before_climb
        is_lighter = before is not None and self._lasting < _MUCH_LESS * before
        return CLIMB_AFTER_US if is_lighter or self._has_climbed else self._climb_after_us

    def _step_down(self, now_us: int) -> None:
        if not self.step.reaches(Effort.MEDIUM):
            return
        if self._has_climbed:
            self._climb_after_us = min(4 * self._climb_after_us, MAX_CLIMB_AFTER_US)
        self._has_climbed = False
        self._change(-1, now_us)

    def _change(self, by: int, now_us: int) -> None:
        self.step = _STEPS[self.step.rank + by]
        self._changed_us = self._not_low_us = now_us
