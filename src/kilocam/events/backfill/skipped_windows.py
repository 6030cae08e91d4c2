"""Reads and writes the windows that live analysis has left out, folded or not."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from kilocam.core import CameraKey, Window
from kilocam.core.database import Row, TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.events.columns import load_event_queries
from kilocam.events.contributions import (
    ContributionKind,
    add_contributions,
    contribution_from_row,
)
from kilocam.events.kinds.analysis_results import (
    Contribution,
    OfferedWindow,
    ResultDeferred,
    SkippedWindow,
    WindowResult,
)
from kilocam.events.partitions import earliest_row_us
from kilocam.events.rules.hits import LoadRules, apply_rules
from kilocam.events.store.window_folding import unfold_windows
from kilocam.events.store.window_rows import replace_windows, save_skipped_windows

_SQL = {**load_event_queries(), **load_queries("kilocam.events.backfill")}


async def load_windows(
    transaction: Transaction, key: CameraKey, from_us: int, to_us: int
) -> list[Row]:
    """The stored windows in order of time: `start_us`, `end_us`, `version` and `is_due`."""
    return await transaction.fetch(_SQL["stored_windows"], *key, from_us, to_us)


async def load_objects(
    transaction: Transaction, key: CameraKey, from_us: int, to_us: int
) -> list[Contribution]:
    """The stored detections in order of time."""
    rows = await transaction.fetch(_SQL["stored_objects"], *key, from_us, to_us)
    return [contribution_from_row(row) for row in rows]


async def read_objects(
    database: TenantDatabase, key: CameraKey, from_us: int, to_us: int
) -> list[Contribution]:
    """`load_objects` in a transaction of its own."""
    async with database.for_tenant(key.tenant) as transaction:
        return await load_objects(transaction, key, from_us, to_us)


async def save_late_results(
    transaction: Transaction,
    results: Sequence[WindowResult],
    rules_of: LoadRules,
    skipped: Sequence[SkippedWindow] = (),
) -> None:
    """Store one camera's windows, at least one, as live analysis would have.

    Raises:
        ResultDeferred: another analysis has stored one of them meanwhile.
    """
    offered: list[OfferedWindow] = [*results, *skipped]
    offered.sort(key=lambda each: each.window.start_us)
    first, last = offered[0].window, offered[-1].window
    tenant, camera = key = first.key
    await transaction.execute(_SQL["hold"], tenant, [key.partition])
    stored = await load_windows(transaction, key, first.start_us, last.start_us + 1)
    done = {row["start_us"] for row in stored if not row["is_due"]}
    if any(each.window.start_us in done for each in results):
        raise ResultDeferred(f"camera {key}: another analysis has stored these windows")
    await unfold_windows(transaction, tenant, offered)
    await transaction.execute(_SQL["put_cameras"], tenant, [camera], [last.start_us])
    if skipped:
        await save_skipped_windows(transaction, skipped)
    lost = {id_ for _, ids in await replace_windows(transaction, results) for id_ in ids}
    added = [(result.window, each) for result in results for each in result.objects]
    touched = await add_contributions(transaction, tenant, ContributionKind.DETECTION, added, lost)
    whole = Window(tenant=tenant, camera=camera, start_us=first.start_us, end_us=last.end_us)
    await apply_rules(transaction, rules_of, whole, touched)


async def merge_events(
    transaction: Transaction, window: Window, merged: Mapping[str, str], rules_of: LoadRules
) -> None:
    """Add each event after a window to its earlier one. The caller holds the partition."""
    for pair in merged.items():
        tenant, since_us = window.tenant, earliest_row_us(pair)
        if end_us := await transaction.fetchval(_SQL["merge_event"], tenant, *pair, since_us):
            await add_contributions(transaction, tenant, ContributionKind.DETECTION, (), pair)
            await apply_rules(transaction, rules_of, replace(window, end_us=end_us), pair)
