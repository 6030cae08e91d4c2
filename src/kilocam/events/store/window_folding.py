"""Packs ("folds") the windows of past days from `window_state` into `window_state_folded`.

A folded window keeps its times, its outcome, the counts of its stages, and whether the picture
changed. It loses its place in the queue, the time of its analysis and the box of the change.

Queries read both tables through the SQL function `camera_windows`. Writers only write
`window_state`: a window that is written again moves back first, and the next run folds it again.
"""

import asyncio
import logging
import time
from collections.abc import Sequence
from contextlib import suppress
from datetime import date

from kilocam.core.database import (
    ControlDatabase,
    SchemaLocation,
    StatementTimeout,
    Transaction,
    load_fenced_tenants,
)
from kilocam.core.database.named_queries import load_queries
from kilocam.core.units import HOUR_US
from kilocam.events.columns import load_event_queries
from kilocam.events.kinds.analysis_results import OfferedWindow
from kilocam.events.partitions import DROP_WAIT_MS

_SQL = load_queries("kilocam.events.store", "window_folding.sql")
_EVENT_SQL = load_event_queries()

_log = logging.getLogger(__name__)


async def fold_closed_days(
    control: ControlDatabase,
    location: SchemaLocation,
    session: Transaction,
    before: date,
    *,
    pausing: bool,
) -> None:
    """Fold the days before a day, and free the space of those that an earlier run has folded.

    Each hour of a camera is one transaction, because a long one would hold up live events.

    Args:
        control: runs the transactions.
        location: the schema.
        session: searches that schema, which may take long after many deletes.
        before: the first day that is not closed.
        pausing: pause after each transaction for as long as it took.
    """
    for row in await session.fetch(_SQL["closed_days"], f"{before:%Y%m%d}"):
        table = f"window_state_{row['day']}"
        next_hour = _SQL["next_hour"].format(table=table)
        position, hour_count = ("", "", 0), 0
        while hour := await session.fetchrow(next_hour, *position):
            tenant, camera, hour_us = hour["tenant"], hour["camera"], hour["hour_us"]
            started = time.monotonic()
            async with control.all_tenants(location) as transaction:
                if tenant not in await load_fenced_tenants(transaction):
                    await transaction.execute(_EVENT_SQL["hold"], tenant, [hour["partition"]])
                    await transaction.execute(_SQL["fold_hour"], tenant, camera, hour_us)
            position, hour_count = (tenant, camera, hour_us + HOUR_US), hour_count + 1
            if pausing:
                await asyncio.sleep(time.monotonic() - started)
        if hour_count:
            _log.debug("%s: %d hours of cameras were folded", table, hour_count)
        else:
            # Vacuum cuts off the empty pages, which would be read under the lock.
            await session.execute(f"vacuum {table}")
            await _free_space(control, location, table)


async def _free_space(control: ControlDatabase, location: SchemaLocation, table: str) -> None:
    """Truncate an empty partition; vacuum would not shrink its index.

    This waits for the run after the folding. A `pg_dump` takes its snapshot before its locks, and
    would otherwise find the last windows in neither table.
    """
    with suppress(StatementTimeout):  # it is being dumped or vacuumed; the next run tries again
        async with control.all_tenants(location) as transaction:
            await transaction.execute(_EVENT_SQL["wait_briefly"], f"{DROP_WAIT_MS}ms")
            await transaction.execute(f"lock table {table} in access exclusive mode")
            if not await transaction.fetchval(_SQL["has_windows"].format(table=table)):
                await transaction.execute(f"truncate {table}")


async def unfold_windows(
    transaction: Transaction, tenant: str, offered: Sequence[OfferedWindow]
) -> None:
    """Move these windows back to `window_state` if they are folded, so they can be rewritten.

    The caller holds the locks of their partitions.
    """
    starts = [each.window.start_us for each in offered]
    if await transaction.fetchval(_SQL["has_folds"], tenant, min(starts), max(starts)):
        cameras = [each.window.camera for each in offered]
        versions = [each.version for each in offered]
        await transaction.execute(_SQL["unfold_windows"], tenant, cameras, starts, versions)
