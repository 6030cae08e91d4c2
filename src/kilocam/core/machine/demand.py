"""Decides how many processes of one kind the load needs. Pure: callers pass the time in."""

import math
from dataclasses import dataclass, field

HIGH_LOAD = 0.7
"""Above this mean load more processes start: as many as bring it to `_GOOD_LOAD`."""
_GOOD_LOAD = 0.5
_LOW_LOAD = 0.35
"""A process ends if the mean load of the others would stay below this."""


@dataclass(slots=True, kw_only=True)
class ProcessDemand:
    """Asks for more processes soon and for fewer late, because each change has a cost.

    Attributes:
        least: processes that always run.
        most: the limit.
        grow_after_s: for how long the load must be high.
        shrink_after_s: for how long it must be low.
    """

    least: int
    most: int
    grow_after_s: float
    shrink_after_s: float
    _running: int = field(init=False, default=0)
    _not_high_at_s: float = field(init=False, default=0.0)
    _not_low_at_s: float = field(init=False, default=0.0)

    def wanted(self, running: int, load: float, now_s: float) -> int:
        """The processes that should run; `load` is the sum of theirs, and 1 fills a process."""
        has_changed, self._running = running != self._running, running
        if has_changed or load <= HIGH_LOAD * running:
            self._not_high_at_s = now_s
        if has_changed or load >= _LOW_LOAD * (running - 1):
            self._not_low_at_s = now_s
        if now_s - self._not_high_at_s >= self.grow_after_s:
            return min(self.most, math.ceil(load / _GOOD_LOAD))
        if now_s - self._not_low_at_s >= self.shrink_after_s:
            return max(self.least, running - 1)
        return running
