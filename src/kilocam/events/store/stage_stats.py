"""Totals of the analysis stages, and the miss rate of activity detection.

A random sample of the windows skipped as quiet is analysed anyway. It shows how many of them had
moving objects.
"""

from collections.abc import Iterable
from dataclasses import dataclass

from kilocam.core import wilson_interval
from kilocam.events.kinds.analysis_results import SkipReason, StageCount
from kilocam.events.types import CameraWindowCounts

GATE, AUDIT = "gate", "audit"


@dataclass(frozen=True, slots=True, kw_only=True)
class MissRate:
    """How often the activity check is wrong: moving objects in windows that it called quiet."""

    audited: int
    """Number of quiet windows that were analysed anyway, as a sample."""
    moving: int
    """Number of audited windows with a moving object."""

    @property
    def bounds(self) -> tuple[float, float]:
        """The 95 % confidence interval of the share; 0 to 1 if nothing was audited."""
        return wilson_interval(self.audited, self.moving)


def estimate_miss_rate(counts: Iterable[CameraWindowCounts]) -> MissRate:
    """The miss rate over all given cameras."""
    sums = [each.stages.get(AUDIT, StageCount()) for each in counts]
    # Analysing a window again subtracts its old counts, which very old windows do not have.
    audited = max(0, sum(each.seen for each in sums))
    return MissRate(audited=audited, moving=min(audited, max(0, sum(each.passed for each in sums))))


def total_stages(counts: Iterable[CameraWindowCounts]) -> dict[str, StageCount]:
    """Stage totals over all given cameras, including the activity gate.

    The gate sees every window. It passes all but those skipped as quiet or audited. It runs in the
    recorder, so its cost is not included.
    """
    total: dict[str, StageCount] = {}
    seen = passed_over = 0
    for each in counts:
        for stage, count in each.stages.items():
            total[stage] = total.get(stage, StageCount()) + count
        seen += each.offered
        passed_over += (
            each.skipped.get(SkipReason.QUIET, 0) + each.stages.get(AUDIT, StageCount()).seen
        )
        passed_over += each.skipped.get(SkipReason.CAMERA, 0)
    return {GATE: StageCount(seen=seen, passed=seen - passed_over), **total}
