"""A plate task in the worker that it shares with OCR."""

import sys

import pytest

from kilocam.analysis import PoolOptions, WorkerError, WorkerPool
from kilocam.analysis.enrichments.plates.types import PlateTask
from kilocam.core import CameraKey

FAILING_WORKER = """
from kilocam.analysis.workers.worker import prepare_process, serve_tasks
serve_tasks(lambda: lambda task: exit(1), *prepare_process("read"))
"""


@pytest.mark.asyncio
async def test_crash_of_the_worker_names_the_camera() -> None:
    key = CameraKey("default", "gate")
    task = PlateTask(key=key, at_us=7, box=(0, 0, 1, 1), masks=(), footage=())
    async with WorkerPool([sys.executable, "-c", FAILING_WORKER], PoolOptions(workers=1)) as pool:
        with pytest.raises(WorkerError, match="default/gate"):
            await pool.attempt([task])
