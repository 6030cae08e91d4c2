"""One analyst among those of its machine: its part of the shares, its load, and their baselines."""

import asyncio
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from kilocam.analysis import AnalysisService, WorkerPool
from kilocam.analysis.scheduling.learned_thresholds import own_thresholds, save_thresholds
from kilocam.core.machine.limits import CoreShares, MachineLimits
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.role_process import RoleProcess
from kilocam.run.supervisor.status import read_readiness

_EVERY_S = 2.0
_SAVE_THRESHOLDS_S = 60.0


async def follow_shares(
    run_dir: Path, limits: MachineLimits, apply: Callable[[CoreShares], None]
) -> None:
    """Divide the machine's shares among the analysts that run, until cancelled."""
    running = 1
    while True:
        apply(limits.shares.divide(running))
        if limits.analysts == 1:
            return
        await asyncio.sleep(_EVERY_S)
        with suppress(OSError, ValueError, KeyError):  # a full disk; the last number stays
            names = await asyncio.to_thread(read_readiness, run_dir)
            running = max(1, sum(name.startswith("analyst-") for name in names))


async def report_load(
    child: RoleProcess, pools: Sequence[tuple[WorkerPool[Any, Any], int]]
) -> None:
    """Report the load of the fullest pool, until cancelled; each comes with its workers.

    A service beside detection has one worker, so only a further analyst gives it a further core.
    """
    while True:
        before, began_s = [pool.busy_s for pool, _ in pools], time.monotonic()
        await asyncio.sleep(_EVERY_S)
        child.worker_load = max(
            (pool.busy_s - busy_s) / workers / (time.monotonic() - began_s)
            for (pool, workers), busy_s in zip(pools, before, strict=True)
        )


async def save_thresholds_regularly(
    installation: Installation, name: str, analyst: AnalysisService
) -> None:
    """Save the baselines until cancelled; among several analysts only those of its own cameras."""
    file = installation.data.learned_thresholds(name)
    while True:
        await asyncio.sleep(_SAVE_THRESHOLDS_S)
        learnt = analyst.learnt()
        if installation.limits.analysts > 1:
            learnt = own_thresholds(learnt, analyst.partitions)
        if learnt:
            await asyncio.to_thread(save_thresholds, file, learnt)
