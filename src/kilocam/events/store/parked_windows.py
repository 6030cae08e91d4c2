"""Parks a tenant's skipped windows in the home shard while the tenant's own shard is down.

So they neither fill the analyst's memory nor hold back the checkpoint that tenants share.
"""

from collections.abc import Awaitable, Callable, Sequence
from uuid import UUID

from kilocam.core import Window
from kilocam.core.bus import StreamPosition
from kilocam.core.database import SYSTEM, TenantDatabase, TenantUnavailable
from kilocam.core.database.named_queries import load_queries
from kilocam.events.kinds.analysis_results import SkippedWindow, SkipReason

_SQL = load_queries("kilocam.events.store", "parked_windows.sql")
_LAST_ID = UUID("f" * 32)


async def park_windows(
    database: TenantDatabase, tenant: str, skipped: Sequence[SkippedWindow]
) -> None:
    """Store a tenant's skipped windows in the home shard for later; raises `DatabaseError`."""
    values = [
        (
            each.window.camera,
            each.window.start_us,
            each.window.end_us,
            each.version,
            each.partition,
            each.position,
            each.reason,
        )
        for each in skipped
    ]
    async with database.for_tenant(SYSTEM) as transaction:
        await transaction.execute(_SQL["park"], tenant, values)


async def deliver_parked_windows(
    database: TenantDatabase,
    skip: Callable[[Sequence[SkippedWindow]], Awaitable[Sequence[SkippedWindow]]],
) -> None:
    """Pass parked windows to `skip`, which counts each once, and delete those that it stored."""
    after = "", _LAST_ID
    while True:
        async with database.for_tenant(SYSTEM) as transaction:
            if (row := await transaction.fetchrow(_SQL["next_parked"], *after)) is None:
                return
        tenant, _ = after = row["member"], row["id"]
        windows = [
            SkippedWindow(
                window=Window(tenant=tenant, camera=camera, start_us=start_us, end_us=end_us),
                version=version,
                partition=partition,
                position=StreamPosition(*position),
                reason=SkipReason(reason),
            )
            for camera, start_us, end_us, version, partition, position, reason in row["windows"]
        ]
        try:
            if not await skip(windows):
                async with database.for_tenant(SYSTEM) as transaction:
                    await transaction.execute(_SQL["drop_parked"], *after)
        except TenantUnavailable:
            after = tenant, _LAST_ID
