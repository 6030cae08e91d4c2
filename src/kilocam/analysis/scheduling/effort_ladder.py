"""Chooses the step of effort by the free time of the workers. Pure: callers pass the time in.

The load is the share of the workers' wall time that live analysis takes, so it also rises when
other programs take the cores. The ladder steps down within seconds, and climbs slowly. It ends at
`LOW`; `load_control.py` goes on to `MINIMAL` when windows wait.
"""

import math

from kilocam.cameras.types.analysis_effort import Effort

MAX_CAMERAS_PER_WORKER = {Effort.FULL: 16, Effort.HIGH: 50, Effort.MEDIUM: 150}
"""More cameras do not fit, however small their pictures are. So a large fleet never tries."""
FULL_LOAD, HIGH_LOAD, LOW_LOAD = 0.9, 0.75, 0.5
"""The ladder steps down above the first for a moment or the second for long. It climbs below the
third."""
CLIMB_AFTER_US, MAX_CLIMB_AFTER_US = 15_000_000, 900_000_000
"""The wait before a climb grows fourfold each time the higher step did not hold ..."""
_MUCH_LESS = 0.6
"""... unless the load has fallen to this share of that before the failed climb."""
_HOLD_US = 120_000_000
"""A step has held if it lasted so long."""
_MOMENT_US, _LONG_US = 1_500_000, 10_000_000
_SETTLE_US = 3_000_000
"""After a change, the load of the earlier step takes so long to pass."""
_STEPS = tuple(Effort)


class EffortLadder:
    """The step of all cameras of an analysis process; it begins at the highest one that is allowed.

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
        """Set from a climb until the step has held, or the next climb."""
        self._has_climbed = False

    def record_cameras(self, count: int) -> None:
        """Step down at once if the cameras cannot fit."""
        self._allowed = self._highest
        while count > MAX_CAMERAS_PER_WORKER.get(self._allowed, math.inf) * self._workers:
            self._allowed = _STEPS[self._allowed.rank - 1]
        if not self._allowed.reaches(self.step):
            self.step = self._allowed

    def record_load(self, load: float, now_us: int, *, may_climb: bool = True) -> None:
        """Take the load since the last call, about once a second; the time is monotonic."""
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
