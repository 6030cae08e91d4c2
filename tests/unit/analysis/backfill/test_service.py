"""The back-fill service with typed fakes around it."""

import asyncio
from collections.abc import Callable, Collection, Sequence

import pytest

from kilocam.analysis.backfill.service import BackfillOptions, BackfillService
from kilocam.analysis.detection.pipeline import (
    AnalysisOutcome,
    AnalysisTask,
    DetectionState,
    WindowFindings,
)
from kilocam.analysis.errors import FootageError, WorkerError
from kilocam.core import CameraKey, Window
from kilocam.events.kinds.analysis_results import (
    BackfillRange,
    BackfillResult,
    Contribution,
    ResultRejected,
    StageCount,
    TimedBox,
)

Objects = Sequence[tuple[Window, Contribution]]
pytestmark = pytest.mark.asyncio
S = 1_000_000
GATE = CameraKey("default", "gate")


def _range(start_us: int, end_us: int) -> BackfillRange:
    windows = [
        Window(tenant="default", camera="gate", start_us=at, end_us=at + 2 * S)
        for at in range(start_us, end_us, 2 * S)
    ]
    return BackfillRange(
        backfill="1",
        key=GATE,
        start_us=start_us,
        end_us=end_us,
        labels=frozenset({"dog"}),
        windows=windows,
    )


class MemoryStorage:
    """Returns ranges one after the other and remembers the results."""

    def __init__(self, *ranges: BackfillRange) -> None:
        self._left = list(ranges)
        self.saved: list[tuple[BackfillRange, BackfillResult]] = []
        self.done = asyncio.Event()

    async def next(self, partitions: Collection[int]) -> BackfillRange | None:
        assert GATE.partition in partitions
        if not self._left:
            self.done.set()
            return None
        return self._left[0]

    async def save_result(self, target: BackfillRange, result: BackfillResult) -> Objects:
        self.saved.append((target, result))
        self._left.remove(target)
        return result.objects


class FakeWorkers:
    """Remembers the tracker state of each task, and raises the given errors first."""

    def __init__(self, *errors: Exception | None) -> None:
        self._errors = list(errors)
        self.trackers: list[bytes] = []
        self.objects: tuple[Contribution, ...] = ()
        """Detected in each window."""

    async def do(self, task: AnalysisTask) -> AnalysisOutcome:
        assert (task.is_backfill, task.labels) == (True, frozenset({"dog"}))
        if self._errors and (error := self._errors.pop(0)) is not None:
            raise error
        self.trackers.append(task.state.tracker)
        stages = {"detector": StageCount(seen=1, cost_us=10)}
        return AnalysisOutcome(
            previous_findings=None,
            findings=WindowFindings(
                window=task.window, objects=self.objects, changed=None, stages=stages
            ),
            state=DetectionState(tracker=str(task.window.start_us // S).encode()),
            stages=stages,
            changed=False,
            has_moving_object=False,
        )


async def _run(
    storage: MemoryStorage,
    workers: FakeWorkers,
    on_saved: Callable[[Window, Sequence[Contribution]], None] = lambda *_: None,
) -> BackfillService:
    service = BackfillService(
        workers=workers,
        sink=storage,
        partitions=lambda: [GATE.partition],
        on_saved=on_saved,
        options=BackfillOptions(poll_interval_s=0.01, retry_delay_s=0.0),
    )
    running = asyncio.create_task(service.run())
    await storage.done.wait()
    running.cancel()
    await asyncio.wait([running])
    return service


async def test_tracking_continues_in_the_following_range() -> None:
    storage, workers = (
        MemoryStorage(_range(0, 4 * S), _range(4 * S, 6 * S), _range(8 * S, 10 * S)),
        FakeWorkers(),
    )
    await _run(storage, workers)
    assert workers.trackers == [b"", b"0", b"2", b""]


async def test_range_that_crashes_workers_does_not_block_the_next() -> None:
    workers = FakeWorkers(*[WorkerError("it died")] * 11)
    storage = MemoryStorage(_range(0, 10 * S), _range(10 * S, 12 * S))
    service = await _run(storage, workers)
    assert [(result.looked, result.unreadable) for _, result in storage.saved] == [(3, 2), (1, 0)]
    assert service.problem == ""


async def test_rejected_result_is_stored_without_objects() -> None:
    class RejectingStorage(MemoryStorage):
        async def save_result(self, target: BackfillRange, result: BackfillResult) -> Objects:
            if result.objects:
                raise ResultRejected("no place for it")
            return await super().save_result(target, result)

    box = TimedBox(at_us=0, box=(0.1, 0.1, 0.2, 0.2), score=0.9)
    dog = Contribution(event_id="one", label="dog", opens=True, still=False, boxes=(box,))
    storage, workers = RejectingStorage(_range(0, 4 * S)), FakeWorkers()
    workers.objects = (dog,)
    await _run(storage, workers)
    assert [(result.looked, result.unreadable) for _, result in storage.saved] == [(0, 2)]


async def test_unreadable_windows_are_counted_and_crashes_discard_the_attempt() -> None:
    dead = [WorkerError("it died")] * 3
    workers, storage = FakeWorkers(FootageError("gone"), *dead), MemoryStorage(_range(0, 10 * S))
    service = await _run(storage, workers)
    [(_, result)] = storage.saved  # the second attempt, without failures
    assert (result.looked, result.unreadable, result.cost_us) == (5, 0, 50)
    assert (service.problem, service.counts["stretches"]) == ("", 1)
    workers, storage = (
        FakeWorkers(FootageError("gone"), dead[0]),
        MemoryStorage(_range(0, 10 * S)),
    )
    await _run(storage, workers)
    assert [(result.looked, result.unreadable) for _, result in storage.saved] == [(3, 2)]


async def test_stored_objects_are_passed_on() -> None:
    box = TimedBox(at_us=0, box=(0.1, 0.1, 0.2, 0.2), score=0.9)
    dog = Contribution(event_id="one", label="dog", opens=True, still=False, boxes=(box,))
    storage, workers = MemoryStorage(_range(0, 4 * S)), FakeWorkers()
    workers.objects = (dog,)
    saved: list[tuple[Window, Sequence[Contribution]]] = []
    await _run(storage, workers, lambda window, objects: saved.append((window, objects)))
    [(backfill_range, _)] = storage.saved
    assert saved == [(window, (dog,)) for window in backfill_range.windows]
