"""Adjusts the activity thresholds to a target: few windows with motion may be skipped as quiet.

An audit analyses a sample of the skipped windows and so bounds the share of windows with motion
that were missed. If the lower bound is above the target, the thresholds fall and more windows are
analysed. If the upper bound is below it, they rise. All cameras of an analysis process share one
level, because a single camera has too few audits.
"""

from dataclasses import dataclass
from zlib import crc32

from kilocam.analysis.scheduling.activity_threshold import MIN_LEVEL
from kilocam.core import CameraKey, wilson_interval

MAX_MISS_RATE = 0.05
"""The target: at most this share of the windows with motion may be skipped as quiet."""
MIN_CONTROLLED_LEVEL = 0.5
LEVEL_STEP = 0.05
MIN_AUDITS = 30
"""The level is changed only after this number of audits. The bounds are tested after every audit,
and those of a smaller sample would soon be wrong by chance."""
MAX_AUDITS = 2_000
"""Audits after which the counts restart, because old ones do not describe the cameras any more."""


@dataclass(slots=True)
class MissRateControl:
    """Moves the level towards the target miss rate, from counts since its last change."""

    level: float = MIN_LEVEL
    """Percentile of the quiet windows that the thresholds use when there is enough time."""
    _skipped: int = 0
    _audited: int = 0
    _moved: int = 0
    _found: int = 0

    def record_skipped(self) -> None:
        """Count a window that was judged quiet, even if it is then analysed as an audit."""
        self._skipped += 1

    def record_found(self) -> None:
        """Count a window in which a normal analysis, not an audit, found motion."""
        self._found += 1

    def record_audit(self, *, moved: bool) -> None:
        """Count an audit and adjust the level."""
        self._audited += 1
        self._moved += moved
        if self._audited < MIN_AUDITS:
            return
        low, high = self.miss_rate
        if low > MAX_MISS_RATE and self.level > MIN_CONTROLLED_LEVEL:
            self._set_level(max(MIN_CONTROLLED_LEVEL, self.level - LEVEL_STEP))
        elif high < MAX_MISS_RATE and self.level < MIN_LEVEL:
            self._set_level(min(MIN_LEVEL, self.level + LEVEL_STEP))
        elif self._audited >= MAX_AUDITS:
            self._set_level(self.level)

    @property
    def miss_rate(self) -> tuple[float, float]:
        """Bounds of the share of windows with motion that were skipped; 95 % confidence."""
        low, high = wilson_interval(self._audited, self._moved)
        return self._to_miss_rate(low), self._to_miss_rate(high)

    def _to_miss_rate(self, share: float) -> float:
        missed = share * self._skipped
        return missed / (missed + self._found) if missed else 0.0

    def _set_level(self, level: float) -> None:
        self.level = level
        self._skipped = self._audited = self._moved = self._found = 0


def is_sampled(key: CameraKey, start_us: int, every: int) -> bool:
    """Whether an audit analyses a quiet window: about one in `every`.

    The choice depends only on camera and start, so the sample represents all quiet windows.
    """
    return crc32(f"{key.tenant}/{key.camera}/{start_us}".encode()) % every == 0
