"""Counts the pictures and the CPU time of each stage of an analysis."""

from collections.abc import Callable, Mapping

from kilocam.events.kinds.analysis_results import StageCount

StageCounts = dict[str, StageCount]


class StageCounter:
    """Sums stage counts twice: for this analysis, and for the window that it is working on.

    Args:
        stopwatch_ns: gives the CPU time.
        earlier: counts of that window from earlier analyses.
    """

    def __init__(self, stopwatch_ns: Callable[[], int], earlier: Mapping[str, StageCount]) -> None:
        self.now_ns = stopwatch_ns
        self.spent: StageCounts = {}
        """The counts of this analysis alone, over all its windows."""
        self._of_window = dict(earlier)

    def count(self, stage: str, started_ns: int, *, passed: bool) -> None:
        """Count one picture for a stage, with the CPU time since `started_ns`."""
        cost_us = (self.now_ns() - started_ns) // 1000
        self.add(stage, StageCount(seen=1, passed=int(passed), cost_us=cost_us))

    def add(self, stage: str, more: StageCount) -> None:
        """Add to the counts of a stage."""
        for stages in (self._of_window, self.spent):  # a count that they share is pickled once
            stages[stage] = stages[stage] + more if stage in stages else more

    def end_window(self) -> StageCounts:
        """Return the counts of the window, and begin those of the next one."""
        counts, self._of_window = self._of_window, {}
        return counts
