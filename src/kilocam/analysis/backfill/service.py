"""Analyses stored footage again for object classes that were disabled.

One worker of its own processes ranges of footage: the windows in which live analysis ran the
detector. It has the lowest priority and a limited share of one core. The result of a range is
stored as a whole, so a range that was interrupted starts again.
"""

import asyncio
import logging
from collections import Counter
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask, DetectionState
from kilocam.analysis.errors import FootageAwayError, FootageError, ModelError, WorkerError
from kilocam.analysis.interfaces import TaskWorkers
from kilocam.analysis.retry import FAILED, Retry
from kilocam.analysis.throttling import throttle
from kilocam.core import (
    PARTITIONS,
    SUBPARTITIONS,
    CameraKey,
    Clock,
    SystemClock,
    Window,
    whole_partition,
)
from kilocam.core.failures import task_failure
from kilocam.events.kinds.analysis_results import (
    BackfillRange,
    BackfillResult,
    Contribution,
    ResultRejected,
)

_log = logging.getLogger(__name__)
_LOADING, _STORING = "loading a back-fill range", "storing a back-fill result"
_FAILURE_VALID_S = 3600.0
"""How long Health shows a problem of back-fill. Only the next range shows whether it is over, and
ranges may be rare."""
_MAX_FAILURES_IN_A_ROW = 3
_MAX_ATTEMPTS = 3
"""Attempts at a range while `_MAX_FAILURES_IN_A_ROW` windows in a row fail. In the last
attempt, failed windows are skipped."""


class BackfillStorage(Protocol):
    """Back-fill requests and their results (`events.BackfillQueue`)."""

    async def next(self, partitions: Collection[int]) -> BackfillRange | None:
        """Return the next range of a camera in these partitions, or None if there is none."""

    async def save_result(
        self, backfill_range: BackfillRange, result: BackfillResult
    ) -> Sequence[tuple[Window, Contribution]] | None:
        """Store the objects of a range and mark it as done, in one transaction.

        Returns:
            The new objects, or None if another process has stored the range.

        Raises:
            ResultRejected: The result cannot be stored.
        """


@dataclass(frozen=True, slots=True, kw_only=True)
class BackfillOptions:
    """CPU share and delays of back-fill."""

    core_share: float = 0.5
    """Share of one core that back-fill may use."""
    poll_interval_s: float = 3.0
    """Interval between two checks for new ranges."""
    retry_delay_s: float = 15.0
    """Wait while the model is missing, workers fail repeatedly, or footage is away."""
    write_timeout_s: float = 30.0
    """Longest time to store the result of a range."""


@dataclass(slots=True)
class BackfillService:
    """Runs back-fill for the cameras of this process.

    Args:
        workers: Analysis workers that read footage themselves.
        sink: Source of the ranges and storage of the results.
        partitions: Returns the partitions that this process owns.
        on_saved: Called with each window whose objects are stored.
    """

    workers: TaskWorkers[AnalysisTask, AnalysisOutcome]
    sink: BackfillStorage
    partitions: Callable[[], Collection[int]]
    on_saved: Callable[[Window, Sequence[Contribution]], None] = lambda *_: None
    options: BackfillOptions = field(default_factory=BackfillOptions)
    clock: Clock = field(default_factory=SystemClock)
    counts: Counter[str] = field(default_factory=Counter)
    """Ranges (`stretches`); windows by result (`looked`, `unreadable`, `failed`); `cost_us`."""
    problem: str = ""
    """Why back-fill does not run; empty if it does."""
    _last_state: dict[tuple[CameraKey, frozenset[str], int], DetectionState] = field(
        init=False, default_factory=dict
    )
    """The detection state after the previous range, by its camera, labels and end. A range that
    begins there continues with it, so that objects keep their events."""
    _retry: Retry = field(init=False)
    _turn: asyncio.Lock = field(init=False, default_factory=asyncio.Lock)
    _failed: tuple[CameraKey, int, int] | None = field(init=False, default=None)
    """Range that last had too many failures in a row: camera, start and number of attempts."""

    def __post_init__(self) -> None:
        self._retry = Retry(self.options.write_timeout_s)

    @property
    def problem_report(self) -> str:
        """The problem with the name of the service; empty without one."""
        return f"back-fill stopped: {self.problem}" if self.problem else ""

    async def run(self) -> None:
        """Analyse and store one range after the other, until cancelled."""
        while True:
            if (target := await self._next_range()) is None:
                await asyncio.sleep(self.options.poll_interval_s)
                continue
            try:
                result = await self._analyse_range(target)
            except (ModelError, WorkerError, FootageAwayError) as error:
                if not isinstance(error, ModelError):
                    self._failed = target.key, target.start_us, self._failed_attempts(target) + 1
                await self._pause(error)
            else:
                self.problem = ""
                await self._store(target, result)
                task_failure("back-fill", "models").clear()
            await asyncio.sleep(0)

    async def analyse(self, task: AnalysisTask) -> AnalysisOutcome:
        """Run a task in the worker; all callers together keep to the share of a core."""
        async with self._turn:
            outcome = await self.workers.do(task)
            await throttle(outcome.cost_us, self.options.core_share)
        return outcome

    async def _next_range(self) -> BackfillRange | None:
        # Ranges are stored by whole partition, so the holder of its first subpartition does all.
        owned = [whole_partition(p) for p in self.partitions() if p < SUBPARTITIONS + PARTITIONS]
        target = await self._retry.attempt(_LOADING, self.sink.next(owned)) if owned else None
        return None if target is FAILED else target

    async def _pause(self, error: Exception) -> None:
        """Report a problem that affects all ranges, and wait. Repetitions are not logged."""
        delay_s = self.options.retry_delay_s
        if str(error) != self.problem:
            _log.warning("back-fill stopped, trying again every %g s: %s", delay_s, error)
        self.problem = str(error)
        task_failure("back-fill", "models").report(self.problem, valid_s=_FAILURE_VALID_S)
        await asyncio.sleep(delay_s)

    async def _analyse_range(self, target: BackfillRange) -> BackfillResult:
        """Detect objects in a range.

        Raises:
            ModelError, WorkerError: No worker can run, or too many windows in a row failed.
            FootageAwayError: The footage may be back at the next attempt.
        """
        counts, failures = Counter[str](), 0
        objects: list[tuple[Window, Contribution]] = []
        state = self._last_state.get((target.key, target.labels, target.start_us), DetectionState())
        for window in target.windows:
            try:
                outcome = await self.analyse(_task(target, window, state))
            except FootageError as error:
                may_return = isinstance(error, FootageAwayError)
                if may_return and self._failed_attempts(target) < _MAX_ATTEMPTS:
                    raise
                counts["unreadable"] += 1
                continue
            except WorkerError:
                failures += 1
                if (
                    failures == _MAX_FAILURES_IN_A_ROW
                    and self._failed_attempts(target) < _MAX_ATTEMPTS
                ):
                    raise
                counts["failed"] += 1
                continue
            failures, state = 0, outcome.state
            objects += [(window, each) for each in outcome.findings.objects]
            counts["looked"] += 1
            counts["cost_us"] += outcome.cost_us
        self._last_state = {(target.key, target.labels, target.end_us): state}
        self.counts += counts
        return BackfillResult(
            objects=tuple(objects),
            looked=counts["looked"],
            unreadable=counts["unreadable"] + counts["failed"],
            cost_us=counts["cost_us"],
        )

    def _failed_attempts(self, target: BackfillRange) -> int:
        """Return how many attempts at a range had too many failures in a row."""
        key, start_us, attempts = self._failed or (None, 0, 0)
        return attempts if (key, start_us) == (target.key, target.start_us) else 0

    async def _store(self, target: BackfillRange, result: BackfillResult) -> None:
        try:
            saved = await self._retry.attempt_repeatedly(
                _STORING, lambda: self.sink.save_result(target, result)
            )
        except ResultRejected as error:
            _log.warning("camera %s: a back-fill result was not stored: %s", target.key, error)
            if result.objects:  # mark the range as done without objects, or it would come again
                skipped = result.looked + result.unreadable
                await self._store(
                    target, BackfillResult(objects=(), looked=0, unreadable=skipped, cost_us=0)
                )
            else:
                await asyncio.sleep(self.options.retry_delay_s)
        else:
            if saved is FAILED:  # the range stays open, and other tenants have their turn
                return
            self.counts["stretches"] += 1
            for window, contribution in saved or ():
                self.on_saved(window, (contribution,))


def _task(target: BackfillRange, window: Window, state: DetectionState) -> AnalysisTask:
    return AnalysisTask(
        key=target.key,
        window=window,
        previous=None,
        is_complete=True,
        labels=target.labels,
        is_backfill=True,
        footage_range=(window.start_us, window.end_us),
        state=state,
    )
