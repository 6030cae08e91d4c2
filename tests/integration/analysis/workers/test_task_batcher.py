"""Batches of tasks in real worker processes."""

import asyncio
from pathlib import Path

import pytest
from tests.integration.analysis.workers.test_worker_pool import _pool, _task

from kilocam.analysis.errors import FootageError, WorkerError
from kilocam.analysis.workers.task_batcher import TaskBatcher

pytestmark = pytest.mark.asyncio


async def _run_together(tmp_path: Path, cameras: list[str]) -> tuple[list[object], int]:
    """The camera of each outcome or the type of its error, and the number of crashes."""
    async with _pool(tmp_path) as pool:
        batcher = TaskBatcher(pool)
        running = asyncio.create_task(batcher.run())
        tasks = [batcher.do(_task(each)) for each in cameras]
        outcomes = await asyncio.gather(*tasks, return_exceptions=True)
        running.cancel()
        await asyncio.wait([running])
    return [
        type(each) if isinstance(each, BaseException) else each.findings.window.camera
        for each in outcomes
    ], pool.counts.crashed


async def test_each_task_of_a_batch_gets_its_own_answer(tmp_path: Path) -> None:
    found = await _run_together(tmp_path, ["gate", "unreadable", "yard"])
    assert found == (["gate", FootageError, "yard"], 0)


async def test_crash_in_a_batch_costs_one_task(tmp_path: Path) -> None:
    found = await _run_together(tmp_path, ["gate", "crash", "yard"])
    assert found == (["gate", WorkerError, "yard"], 2)
