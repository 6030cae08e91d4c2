"""Batches of tasks in real worker processes."""

import asyncio
from collections import Counter
from pathlib import Path

import pytest
from tests.integration.analysis.workers.test_worker_pool import _pool, _task

from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask
from kilocam.analysis.errors import FootageError, WorkerError
from kilocam.analysis.workers import task_batcher
from kilocam.analysis.workers.task_batcher import TaskBatcher
from kilocam.analysis.workers.worker_pool import PoolOptions

pytestmark = pytest.mark.asyncio


async def _run_together(
    batcher: TaskBatcher[AnalysisTask, AnalysisOutcome], *cameras: str
) -> list[object]:
    """The camera of each outcome, or the type of its error."""
    tasks = [batcher.do(_task(each)) for each in cameras]
    return [
        type(each) if isinstance(each, BaseException) else each.findings.window.camera
        for each in await asyncio.gather(*tasks, return_exceptions=True)
    ]


async def test_failure_in_a_batch_costs_one_task(tmp_path: Path) -> None:
    async with _pool(tmp_path) as pool:
        batcher = TaskBatcher(pool)
        running = asyncio.create_task(batcher.run())
        try:
            found = await _run_together(batcher, "gate", "unreadable", "yard")
            assert (found, pool.counts.crashed) == (["gate", FootageError, "yard"], 0)
            found = await _run_together(batcher, "gate", "yard", "crash")
            assert (found, pool.counts.crashed) == (["gate", "yard", WorkerError], 2)
        finally:
            running.cancel()
            await asyncio.wait([running])


@pytest.mark.parametrize("first", ["slow", "crash", "hang"])
async def test_second_batch_waits_in_a_busy_worker(tmp_path: Path, first: str) -> None:
    async with _pool(tmp_path, PoolOptions(workers=1, task_s=3)) as pool:
        cameras = first, "gate", "yard", "door"
        attempts = [pool.attempt([_task(each)], may_follow=True) for each in cameras]
        found = [
            None if isinstance(each, WorkerError) else each[0].outcome.findings.window.camera
            for each in await asyncio.gather(*attempts, return_exceptions=True)
        ]
        has_failed = first != "slow"
        assert found == ([None, None, "yard", "door"] if has_failed else list(cameras))
        assert pool.counts.crashed + pool.counts.overdue == has_failed
        assert pool.counts.started == 1 + has_failed


async def test_camera_stays_with_its_worker_unless_that_hangs(tmp_path: Path) -> None:
    async with _pool(tmp_path, PoolOptions(workers=2, task_s=600)) as pool:
        batcher = TaskBatcher(pool, lambda task: task.key.camera.replace("hang", "gate"))

        async def worker_of(camera: str) -> int:
            return (await batcher.do(_task(camera))).state.detected_us

        running = [asyncio.create_task(batcher.run())]
        try:
            gate, yard = await asyncio.gather(worker_of("gate"), worker_of("yard"))
            assert gate != yard
            assert [await worker_of(each) for each in ("gate", "yard") * 2] == [gate, yard] * 2
            running.append(asyncio.create_task(worker_of("hang")))
            while pool.is_idle(gate):
                await asyncio.sleep(0.01)
            assert await worker_of("gate") == yard
        finally:
            for each in running:
                each.cancel()
            await asyncio.wait(running)


@pytest.mark.parametrize("has_lost_worker", [False, True])
async def test_cameras_with_a_worker_do_not_starve_another_one(
    tmp_path: Path, monkeypatch, has_lost_worker: bool
) -> None:
    monkeypatch.setattr(task_batcher, "_MAX_PASSED_S", 0.2)
    async with _pool(tmp_path) as pool:
        batcher = TaskBatcher(pool, lambda task: task.key.camera)
        running = [asyncio.create_task(batcher.run())]
        looks = Counter[str]()

        async def follow(camera: str) -> None:
            while True:
                await batcher.do(_task(camera))
                looks[camera] += 1

        try:
            if has_lost_worker:
                await batcher.do(_task("gate"))
                await pool.stop_idle()
            running += [asyncio.create_task(follow(f"yard{number}")) for number in range(8)]
            async with asyncio.timeout(60):
                while len(looks) < 8:
                    await asyncio.sleep(0.01)
                assert (await batcher.do(_task("gate"))).findings.window.camera == "gate"
        finally:
            for each in running:
                each.cancel()
            await asyncio.wait(running)
