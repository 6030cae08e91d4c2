"""Real worker processes that crash, hang and use too much memory."""

import asyncio
import os
import signal
import subprocess
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from subprocess import PIPE

import pytest
import uvloop
from tests.fakes.encoded_footage import T0, Recording

from kilocam.analysis.detection.pipeline import AnalysisTask, DetectionState
from kilocam.analysis.enrichments.worker import enrichment_command
from kilocam.analysis.errors import FootageError, ModelError, WorkerError, WorkerStartError
from kilocam.analysis.models.manifest import models_directory
from kilocam.analysis.workers.worker_pool import AnalysisPool, PoolOptions, worker_command
from kilocam.core import CameraKey, Window
from kilocam.core.background import in_background
from kilocam.run.roles.analyst.worker import installation_worker_command

FAULTY = Path(__file__).with_name("faulty_worker.py")


def _task(camera: str) -> AnalysisTask:
    return AnalysisTask(
        key=CameraKey("default", camera),
        window=Window(tenant="default", camera=camera, start_us=T0, end_us=T0 + 2_000_000),
        previous=None,
        is_complete=False,
        footage=(),
        state=DetectionState(),
    )


@asynccontextmanager
async def _pool(tmp_path: Path, options: PoolOptions | None = None) -> AsyncIterator[AnalysisPool]:
    command = (sys.executable, str(FAULTY), str(tmp_path / "once"))
    async with AnalysisPool(command, options or PoolOptions(workers=1)) as pool:
        yield pool


async def _pid(pool: AnalysisPool, camera: str = "fine") -> int:
    return (await pool.do(_task(camera))).state.detected_us


async def _pause() -> None:
    """Leave the CPU to a worker that starts; its priority is low."""
    await asyncio.sleep(0.02)


def _gone(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return True
    return False


def test_worker_that_exited_while_idle_is_replaced(tmp_path: Path) -> None:
    async def story() -> None:
        async with _pool(tmp_path) as pool:
            first = await _pid(pool)
            os.kill(first, signal.SIGKILL)
            async with asyncio.timeout(20):
                while not _gone(first):
                    await asyncio.sleep(0.01)
            await asyncio.sleep(0.1)  # its pipe is seen to be closed
            assert await _pid(pool) != first
            assert pool.counts.crashed == 1

    uvloop.run(story())  # the product's loop, which is stricter about closed pipes


@pytest.mark.asyncio
async def test_worker_is_reused_and_stopped_with_the_pool(
    tmp_path: Path,
) -> None:
    async with _pool(tmp_path) as pool:
        first = await _pid(pool)
        assert await _pid(pool) == first
        assert pool.counts.started == 1
    assert _gone(first)


@pytest.mark.asyncio
async def test_tasks_run_in_the_configured_number_of_processes(tmp_path: Path) -> None:
    async with _pool(tmp_path, PoolOptions(workers=2)) as pool:
        pids = await asyncio.gather(*(_pid(pool) for _ in range(6)))
    assert len(set(pids)) == 2


@pytest.mark.asyncio
async def test_waiting_tasks_get_workers_in_order(tmp_path: Path) -> None:
    looks = [0, 0, 0, 0]

    async with _pool(tmp_path) as pool:

        async def look_on(number: int) -> None:
            while sum(looks) < 80:
                await _pid(pool)
                looks[number] += 1

        await asyncio.gather(*(look_on(number) for number in range(4)))
    assert max(looks) - min(looks) <= 1


@pytest.mark.asyncio
async def test_task_is_repeated_after_a_crash(tmp_path: Path) -> None:
    async with _pool(tmp_path) as pool:
        assert await _pid(pool, "crash-once") > 0
        assert (pool.counts.crashed, pool.counts.started) == (1, 2)


@pytest.mark.asyncio
async def test_task_fails_after_two_crashes(
    tmp_path: Path,
) -> None:
    async with _pool(tmp_path) as pool:
        with pytest.raises(WorkerError, match=r"default/crash.*exited"):
            await _pid(pool, "crash")
        assert await _pid(pool) > 0
        assert pool.counts.crashed == 2


@pytest.mark.asyncio
async def test_worker_reports_the_error_that_ends_it(tmp_path: Path) -> None:
    async with _pool(tmp_path) as pool:
        with pytest.raises(WorkerError, match=r"default/raise.*IndexError: column 99999"):
            await _pid(pool, "raise")
        assert await _pid(pool) > 0
        assert pool.counts.crashed == 2


@pytest.mark.asyncio
async def test_start_without_progress_raises_worker_start_error() -> None:
    with pytest.raises(WorkerStartError, match="not ready"):
        async with AnalysisPool(("/bin/sleep", "600"), PoolOptions(workers=1, start_s=0.1)):
            raise AssertionError


@pytest.mark.asyncio
async def test_worker_that_computes_may_start_slowly(tmp_path: Path) -> None:
    async with _pool(tmp_path, PoolOptions(workers=1, start_s=0.4)) as pool:
        assert await _pid(pool) > 0


@pytest.mark.parametrize("how", ["freeze", "hang"])
@pytest.mark.asyncio
async def test_missed_deadline_kills_the_worker(tmp_path: Path, how: str) -> None:
    async with _pool(tmp_path, PoolOptions(workers=1, task_s=1)) as pool:
        before = await _pid(pool)
        with pytest.raises(WorkerError, match="no answer"):
            await _pid(pool, how)
        assert _gone(before)
        assert pool.counts.overdue == 2


@pytest.mark.asyncio
async def test_unreadable_footage_keeps_the_worker(tmp_path: Path) -> None:
    async with _pool(tmp_path) as pool:
        before = await _pid(pool)
        with pytest.raises(FootageError, match="no picture"):
            await _pid(pool, "unreadable")
        assert await _pid(pool) == before


@pytest.mark.asyncio
async def test_worker_works_until_its_successor_is_ready(tmp_path: Path) -> None:
    async with _pool(tmp_path, PoolOptions(workers=1, max_tasks=2)) as pool:
        first = await _pid(pool)
        pids = {first}
        while len(pids) < 3:  # each task runs at once, in any idle worker
            pids.add(await _pid(pool))
            await _pause()
        assert _gone(first)
        assert 2 <= pool.counts.recycled <= 3
        assert pool.counts.crashed == 0


@pytest.mark.asyncio
async def test_pool_waits_for_a_worker_that_is_being_replaced(tmp_path: Path) -> None:
    async with _pool(tmp_path, PoolOptions(workers=1, max_tasks=1, stop_s=1)) as pool:
        first = await _pid(pool)
        os.kill(first, signal.SIGSTOP)  # so it does not end by itself
        async with asyncio.timeout(60):
            while not pool.counts.recycled:
                await asyncio.sleep(0.01)
    assert _gone(first)


@pytest.mark.asyncio
async def test_workers_are_replaced_one_at_a_time(tmp_path: Path) -> None:
    async with _pool(tmp_path, PoolOptions(workers=2, max_tasks=1)) as pool:
        before = set(await asyncio.gather(_pid(pool), _pid(pool)))
        most = 0
        async with asyncio.timeout(60):
            while not all(map(_gone, before)):
                await asyncio.gather(_pid(pool), _pid(pool))
                most = max(most, len(pool._all))
                await _pause()
        assert most == 3  # those that work, and one successor
    assert pool.counts.crashed == 0


@pytest.mark.asyncio
async def test_worker_without_a_successor_is_kept(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    async with _pool(tmp_path, PoolOptions(workers=1, max_tasks=5)) as pool:
        first = await _pid(pool)
        pool._command = (sys.executable, str(FAULTY), "no-model")
        pool._idle[0].command = pool._command
        async with asyncio.timeout(60):
            while "model eye" not in caplog.text:
                assert await _pid(pool) == first
                await _pause()
        assert await _pid(pool) == first


@pytest.mark.asyncio
async def test_worker_with_too_much_memory_is_replaced(tmp_path: Path) -> None:
    async with _pool(tmp_path, PoolOptions(workers=1, max_rss_bytes=1)) as pool:
        first = await _pid(pool)
        assert await _pid(pool) != first
        assert _gone(first)


@pytest.mark.asyncio
async def test_workers_with_an_old_command_finish_their_task(tmp_path: Path) -> None:
    async with _pool(tmp_path, PoolOptions(workers=2)) as pool:
        first = await _pid(pool)
        looks = [asyncio.create_task(_pid(pool)) for _ in range(2)]
        await asyncio.sleep(0)  # both have started, one of them in the existing worker
        pool.change_command((sys.executable, str(FAULTY), str(tmp_path / "other")))
        before = await asyncio.gather(*looks)
        assert first in before
        after = await asyncio.gather(_pid(pool), _pid(pool))
        assert first not in after
        assert _gone(first)


@pytest.mark.asyncio
async def test_cancelled_task_frees_its_slot(tmp_path: Path) -> None:
    async with _pool(tmp_path) as pool:
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0.1):
                await _pid(pool, "hang")
        assert await _pid(pool) > 0


@pytest.mark.asyncio
async def test_cancelled_task_leaves_no_process(tmp_path: Path) -> None:
    async with _pool(tmp_path) as pool:
        pid = await _pid(pool)
        looking = asyncio.create_task(_pid(pool, "hang"))
        await asyncio.sleep(0.1)
        looking.cancel()
        await asyncio.wait([looking])
        assert looking.cancelled()
        assert _gone(pid)


@pytest.mark.parametrize("reads_settings", [False, True])
def test_starting_worker_exits_silently_with_its_parent(tmp_path: Path, reads_settings) -> None:
    command = enrichment_command(tmp_path, "grey")
    if reads_settings:  # they are in the parent's memory
        command = installation_worker_command(tmp_path, tmp_path / "gone", "detector")
    with subprocess.Popen(command, stdin=PIPE, stdout=PIPE, stderr=PIPE) as worker:
        assert worker.stdout is not None
        assert worker.stderr is not None
        worker.stdout.close()
        assert worker.stderr.read() == b""


@pytest.mark.asyncio
async def test_missing_model_is_reported_at_the_start() -> None:
    command = (sys.executable, str(FAULTY), "no-model")
    with pytest.raises(ModelError, match="model eye"):
        async with AnalysisPool(command, PoolOptions(workers=1)):
            raise AssertionError


@pytest.mark.asyncio
async def test_real_worker_analyses_a_street(busy: Recording) -> None:
    window = Window(tenant="default", camera="street", start_us=T0, end_us=T0 + 2_000_000)
    task = AnalysisTask(
        key=busy.key,
        window=window,
        previous=None,
        is_complete=True,
        footage=busy.between(T0, T0 + 2_000_000),
        state=DetectionState(),
    )
    command = worker_command(models_directory())
    async with AnalysisPool(command, PoolOptions(workers=1)) as pool:
        outcome = await pool.do(task)
    assert sum(each.label == "person" for each in outcome.findings.objects) >= 3


@pytest.mark.asyncio
async def test_real_worker_reports_a_missing_model(tmp_path: Path) -> None:
    with pytest.raises(ModelError, match="kilocam setup"):
        async with AnalysisPool(worker_command(tmp_path), PoolOptions(workers=1)):
            raise AssertionError


@pytest.mark.asyncio
async def test_further_worker_runs_only_while_the_load_needs_it(tmp_path: Path) -> None:
    options = PoolOptions(workers=2, min_workers=1, grow_after_s=0.05, shrink_after_s=0.2)
    pids: set[int] = set()

    async def keep_busy() -> None:
        while len(pids) < 2:
            pids.add(await _pid(pool, "slow"))

    async with _pool(tmp_path, options) as pool, asyncio.timeout(120):
        assert len(set(await asyncio.gather(*(_pid(pool) for _ in range(4))))) == 1
        async with in_background(pool.follow_load()):
            await asyncio.gather(*(keep_busy() for _ in range(3)))
            while not any(map(_gone, pids)):
                await _pause()
            assert pool.size == 1
            assert await _pid(pool) in pids
        assert (pool.counts.started, pool.counts.crashed) == (2, 0)


@pytest.mark.asyncio
async def test_short_peak_starts_no_worker(tmp_path: Path) -> None:
    async with _pool(tmp_path, PoolOptions(workers=2, min_workers=1, grow_after_s=0.01)) as pool:
        pool.grow_after_s = lambda: 600.0
        async with in_background(pool.follow_load()):
            await asyncio.gather(*(_pid(pool, "slow") for _ in range(3)))
        assert pool.counts.started == 1
