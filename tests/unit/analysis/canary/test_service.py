"""The canary service with fakes for footage, workers and the trial store."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest
from testlib.clock import FakeClock
from tests.fakes import pieces as made

from kilocam.analysis.canary.comparison import ComparisonOutcome, ComparisonTask, DetectorOutput
from kilocam.analysis.canary.service import CanaryOptions, CanaryService
from kilocam.analysis.canary.store import CanaryTrial
from kilocam.analysis.canary.verdict import (
    CanaryCounts,
    CanaryLimits,
    CanaryVerdict,
    DetectorAgreement,
    decide_trial,
)
from kilocam.analysis.errors import FootageError, ModelError, WorkerError
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.analysis.pictures import StoredPieces
from kilocam.core import CameraKey, Detection, Window

S = 1_000_000
BOX = (0.3, 0.3, 0.2, 0.1)
GATE, YARD = CameraKey("default", "gate"), CameraKey("default", "yard")
PERSON = Detection(label="person", score=0.9, box=BOX, at_us=0)
OPTIONS = CanaryOptions(camera_share=1.0, save_interval_s=0.01, retry_delay_s=0.01)


class FakeFootage:
    failing = False

    async def read(self, key: CameraKey, from_us: int, to_us: int) -> StoredPieces:
        del to_us
        if self.failing:
            raise ConnectionRefusedError("the recorder is away")
        return ((made.session(key), made.piece(key, wall_us=from_us, keyed=True)),)


class FakeWorkers:
    def __init__(self) -> None:
        self.tasks: list[ComparisonTask] = []
        self.errors: list[Exception] = []
        self.candidate: tuple[Detection, ...] = (PERSON,)
        self.gate = asyncio.Event()
        self.gate.set()

    async def do(self, task: ComparisonTask) -> ComparisonOutcome:
        self.tasks.append(task)
        await self.gate.wait()
        if self.errors:
            raise self.errors.pop()
        return ComparisonOutcome(
            current=DetectorOutput(seen=(PERSON,), cost_us=10),
            candidate=DetectorOutput(seen=self.candidate, cost_us=20),
        )


class MemoryTrialStore:
    """A `BusTrialStore` in memory."""

    def __init__(self) -> None:
        self.limits = CanaryLimits()
        self.trial = CanaryTrial(current="eye@1", candidate="eye@2", begun_us=0)
        self.failures = 0
        self.add_calls = 0

    async def add(self, more: CanaryCounts, failure: str = "") -> CanaryTrial:
        self.add_calls += 1
        if self.failures:
            self.failures -= 1
            raise ConnectionRefusedError("the queue is away")
        tally = self.trial.tally + more
        verdict, why = decide_trial(tally, 0, self.limits, failure)
        self.trial = replace(self.trial, tally=tally, verdict=verdict, why=why)
        return self.trial


class RunningService:
    def __init__(self, options: CanaryOptions) -> None:
        self.footage, self.workers, self.store = FakeFootage(), FakeWorkers(), MemoryTrialStore()
        self.clock = FakeClock()
        self.decisions: list[CanaryTrial] = []
        self.service = CanaryService(
            footage=self.footage,
            workers=self.workers,
            trials=self.store,
            clock=self.clock,
            options=options,
            on_decision=self.decisions.append,
        )

    def on_analysed(self, key: CameraKey = GATE, *, busy: bool = True) -> None:
        start = self.clock.now
        window = Window(tenant=key.tenant, camera=key.camera, start_us=start, end_us=start + 2 * S)
        self.service.on_analysed(
            AnalysisSummary(
                key=key,
                window=window,
                gop_us=start,
                changed=BOX if busy else None,
                has_moving_object=False,
                grey=None,
                has_audio=False,
            )
        )

    def count(self, what: str) -> int:
        return self.service.counts[what]

    async def until(self, condition: Callable[[], bool]) -> None:
        async with asyncio.timeout(20):
            while not condition():
                await asyncio.sleep(0.002)


@asynccontextmanager
async def _running(options: CanaryOptions = OPTIONS) -> AsyncIterator[RunningService]:
    stage = RunningService(options)
    task = asyncio.create_task(stage.service.run())
    yield stage
    task.cancel()
    await asyncio.wait([task])
    if not task.cancelled() and (error := task.exception()) is not None:
        raise error


@pytest.mark.asyncio
async def test_detections_are_added_to_the_trial() -> None:
    async with _running() as stage:
        stage.workers.candidate = ()
        stage.on_analysed()
        await stage.until(lambda: stage.store.trial.tally.looks == 1)
        assert stage.store.trial.tally == CanaryCounts(
            looks=1,
            kinds={"person": DetectorAgreement(known=1, missed=1)},
            cost_us=10,
            candidate_cost_us=20,
        )
        stage.clock.advance(10 * S)
        stage.on_analysed()  # the same person stands there: counted once
        await stage.until(lambda: stage.store.trial.tally.looks == 2)
        assert stage.store.trial.tally.all_kinds == DetectorAgreement(known=1, missed=1)


@pytest.mark.asyncio
async def test_quiet_camera_is_compared_less_often() -> None:
    async with _running() as stage:
        for second in range(60):
            stage.on_analysed(GATE, busy=True)
            stage.on_analysed(YARD, busy=False)
            waiting = stage.count("wished")
            await stage.until(
                lambda waiting=waiting: stage.count("compared") == waiting  # type: ignore[misc] # bound now
            )
            assert second < 60
            stage.clock.advance(S)
        cameras = [task.key for task in stage.workers.tasks]
        assert (cameras.count(GATE), cameras.count(YARD)) == (12, 2)


@pytest.mark.asyncio
async def test_slow_candidate_skips_comparisons_and_each_is_counted_once() -> None:
    async with _running() as stage:
        stage.workers.gate.clear()
        stage.on_analysed(GATE)
        await stage.until(lambda: len(stage.workers.tasks) == 1)
        for _ in range(3):
            stage.clock.advance(10 * S)
            stage.on_analysed(GATE)
        stage.on_analysed(YARD)
        stage.clock.advance(50 * S)
        stage.on_analysed(YARD)
        stage.clock.advance(20 * S)  # the gate's is too old now
        stage.workers.gate.set()
        await stage.until(lambda: stage.count("compared") == 2)
        assert stage.service.counts == {
            "wished": 6,
            "replaced": 3,
            "expired": 1,
            "compared": 2,
        }


@pytest.mark.asyncio
async def test_share_without_cameras_is_reported() -> None:
    async with _running(replace(OPTIONS, camera_share=1e-9)) as stage:
        stage.on_analysed(GATE)
        stage.on_analysed(YARD)
        await stage.until(lambda: bool(stage.service.problem))
        assert "2 cameras" in stage.service.problem
        assert "analysis.canary_share" in stage.service.problem
        assert not stage.service.counts


@pytest.mark.asyncio
async def test_missing_footage_is_no_failure_of_the_candidate() -> None:
    async with _running() as stage:
        stage.workers.errors.append(FootageError("no picture"))
        stage.on_analysed()
        await stage.until(lambda: stage.count("unreadable") == 1)
        stage.footage.failing = True
        stage.on_analysed(YARD)
        await stage.until(lambda: stage.count("unreadable") == 2)
        add_calls = stage.store.add_calls
        await stage.until(lambda: stage.store.add_calls > add_calls + 1)
        assert stage.store.trial.tally == CanaryCounts()


@pytest.mark.asyncio
@pytest.mark.parametrize("error", [WorkerError("died"), ModelError("refused" * 99)])
async def test_failing_candidate_is_rolled_back(error: Exception) -> None:
    async with _running() as stage:
        stage.workers.errors += [error] * 9
        for number in range(9):
            if stage.decisions:
                break
            stage.on_analysed(CameraKey("default", f"cam{number}"))
            failed = number + 1
            await stage.until(
                lambda failed=failed: stage.store.trial.tally.failed == failed  # type: ignore[misc] # bound now
            )
        await stage.until(lambda: bool(stage.decisions))
        [trial] = stage.decisions
        assert trial.verdict is CanaryVerdict.ROLLED_BACK
        assert (trial.tally.looks, trial.tally.failed) == (0, 3)
        assert str(error)[:300] in trial.why
        assert len(trial.why) < 400
        assert stage.service.trial == trial
        stage.clock.advance(60 * S)
        stage.on_analysed()
        await asyncio.sleep(0.05)
        assert len(stage.workers.tasks) == 3


@pytest.mark.asyncio
async def test_verdict_of_another_process_ends_the_service() -> None:
    async with _running() as stage:
        await stage.until(lambda: stage.store.add_calls > 0)
        stage.store.trial = replace(
            stage.store.trial,
            tally=CanaryCounts(looks=0, failed=3),  # what the rule makes of it here too
        )
        await stage.until(lambda: bool(stage.decisions))
        assert stage.workers.tasks == []


@pytest.mark.asyncio
async def test_counts_are_kept_during_a_store_outage() -> None:
    async with _running() as stage:
        await stage.until(lambda: stage.store.add_calls > 0)
        stage.store.failures = 1
        stage.on_analysed()
        await stage.until(lambda: stage.store.failures == 0)
        await stage.until(lambda: stage.store.trial.tally.looks == 1)


@pytest.mark.asyncio
async def test_cameras_of_lost_partitions_are_not_compared() -> None:
    async with _running() as stage:
        stage.workers.gate.clear()
        stage.on_analysed(YARD)
        await stage.until(lambda: len(stage.workers.tasks) == 1)
        stage.on_analysed(GATE)
        stage.service.dropped(GATE.partition)
        stage.workers.gate.set()
        stage.clock.advance(10 * S)
        stage.on_analysed(YARD)
        await stage.until(lambda: stage.count("compared") == 2)
        assert {task.key for task in stage.workers.tasks} == {YARD}
