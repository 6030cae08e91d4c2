"""Stores how far each enrichment has come, and loads the analysis on which it must catch up."""

import json
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace

from kilocam.core import (
    PARTITIONS,
    SUBPARTITIONS,
    CameraKey,
    Window,
    group_values,
    subpartitions_of,
    whole_partition,
)
from kilocam.core.database import (
    SYSTEM,
    Row,
    TenantDatabase,
    TenantUnavailable,
    Transaction,
    UnknownTenant,
)
from kilocam.events.columns import load_event_queries
from kilocam.events.kinds.analysis_results import BackfillRange, Contribution, TimedBox
from kilocam.events.kinds.stored_analysis import (
    MAX_AGE_US,
    ChangedWindow,
    StoredAnalysis,
    StoredEvent,
)
from kilocam.events.store.window_writer import resume_position

_SQL = load_event_queries("kilocam.events.store", "enrichment_progress.sql")
_EVENT_SQL = load_event_queries()

MAX_ROWS = 2_000
"""Maximum number of windows, and of contributions, loaded for one tenant and partition. The newest
are loaded."""
_VERSION = "enrichments"
"""Marks the enrichments' rows in the table `checkpoint`, in the column for a pipeline's version."""
_BACKFILLED = "backfilled"
"""Marks a tenant's row in the table `checkpoint` that lists the ranges in which back-fill last
found objects."""
_MAX_RANGES = 100


class EnrichmentProgress:
    """Stores the checkpoints of enrichments.

    Calls may raise `DatabaseError` and can be repeated.
    """

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def save(self, checkpoints: Mapping[int, Mapping[str, int]]) -> None:
        """Save, for each partition, the time up to which each enrichment has done its work."""
        texts = {partition: json.dumps(each) for partition, each in checkpoints.items() if each}
        async with self._database.for_tenant(SYSTEM) as transaction:
            await transaction.execute(
                _EVENT_SQL["put_checkpoint"], SYSTEM, _VERSION, [*texts], [*texts.values()]
            )

    async def load(self, partition: int) -> dict[str, int]:
        """The saved times of a partition or subpartition, by enrichment."""
        whole = whole_partition(partition)
        related = [whole, *subpartitions_of(whole)]
        async with self._database.for_tenant(SYSTEM) as transaction:
            rows = await transaction.fetch(_EVENT_SQL["checkpoint"], SYSTEM, related, _VERSION)
        saved = defaultdict[str, dict[int, int]](dict)
        for row in rows:
            for name, at_us in json.loads(row["position"]).items():
                saved[name][row["partition"]] = at_us
        times = {name: resume_position(partition, each) for name, each in saved.items()}
        return {name: at_us for name, at_us in times.items() if at_us is not None}

    async def load_analysis(
        self, partition: int, looked_us: int, before_us: int, away: dict[str, int] | None = None
    ) -> list[StoredAnalysis]:
        """Load the results analysed since `looked_us`, for the hour of footage before `before_us`.

        `away` maps each tenant whose database did not answer to the time from which it must still
        be loaded. This call updates it.
        """
        away = {} if away is None else away
        whole, cameras = whole_partition(partition), list[StoredAnalysis]()
        async with self._database.for_tenant(SYSTEM) as transaction:
            members = await transaction.fetch(_EVENT_SQL["members"], SYSTEM, whole)
        for tenant in (row["member"] for row in members):
            since_us = away.pop(tenant, looked_us)
            at = (tenant, whole, before_us - MAX_AGE_US, before_us, since_us, MAX_ROWS)
            try:
                async with self._database.for_tenant(tenant) as transaction:
                    windows = await transaction.fetch(_SQL["changed_windows"], *at)
                    objects = await transaction.fetch(_SQL["objects"], *at)
                    late = await _load_backfilled(
                        transaction, tenant, partition, since_us, before_us
                    )
            except UnknownTenant:
                continue
            except TenantUnavailable:  # the other tenants do not wait for it
                away[tenant] = since_us
                continue
            live = _by_camera(tenant, windows[::-1], objects[::-1])
            cameras += [each for each in live if each.key.is_in(partition)]
            cameras += [replace(each, is_backfill=True) for each in _by_camera(tenant, (), late)]
        return cameras


async def note_backfilled(transaction: Transaction, done: BackfillRange, now_us: int) -> None:
    """Record a back-filled range whose objects still need enrichments.

    The caller holds the lock of the camera's partition.
    """
    tenant, partition = done.key.tenant, done.key.partition
    known = await _load_ranges(transaction, tenant, partition)
    ranges = [(done.key.camera, done.start_us, done.end_us, now_us), *known][:_MAX_RANGES]
    await transaction.execute(
        _EVENT_SQL["put_checkpoint"], tenant, _BACKFILLED, [partition], [json.dumps(ranges)]
    )


async def _load_ranges(
    transaction: Transaction, tenant: str, partition: int
) -> list[tuple[str, int, int, int]]:
    """The recently back-filled ranges, newest first: camera, start, end, and when it was stored."""
    rows = await transaction.fetch(_EVENT_SQL["checkpoint"], tenant, [partition], _BACKFILLED)
    return [each for row in rows for each in json.loads(row["position"])]


async def _load_backfilled(
    transaction: Transaction, tenant: str, partition: int, since_us: int, before_us: int
) -> list[Row]:
    rows: list[Row] = []
    if partition < SUBPARTITIONS + PARTITIONS:  # its holder back-fills the whole partition
        for each in await _load_ranges(transaction, tenant, whole_partition(partition)):
            if max(since_us, before_us - MAX_AGE_US) <= each[3] < before_us:
                left = MAX_ROWS - len(rows)
                rows[:0] = await transaction.fetch(_SQL["backfilled_objects"], tenant, *each, left)
    return rows


def _by_camera(tenant: str, windows: Sequence[Row], objects: Sequence[Row]) -> list[StoredAnalysis]:
    names = sorted({row["camera"] for row in (*windows, *objects)})
    cameras = {name: StoredAnalysis(CameraKey(tenant, name)) for name in names}
    for row in windows:
        window = window_from_row(tenant, row, row["start_us"])
        cameras[row["camera"]].windows.append(
            ChangedWindow(window=window, looked_us=row["looked_us"], changed=tuple(row["changed"]))
        )
    by_event = group_values((row["id"], row) for row in objects)
    last_start_us = {(row["camera"], row["end_us"]): row["start_us"] for row in objects}
    for rows in by_event.values():
        last = rows[-1]
        window = window_from_row(tenant, last, last_start_us[last["camera"], last["end_us"]])
        cameras[window.camera].events.append(event_from_rows(window, rows))
    return list(cameras.values())


def window_from_row(tenant: str, row: Row, start_us: int) -> Window:
    """The window of a row with `camera` and `end_us`."""
    return Window(tenant=tenant, camera=row["camera"], start_us=start_us, end_us=row["end_us"])


def event_from_rows(window: Window, rows: Sequence[Row]) -> StoredEvent:
    """An event from rows of its contributions, as the query `objects` gives them."""
    boxes = {
        at: TimedBox(at_us=at, box=tuple(box), score=s, quality=r["quality"] * (at == r["best_us"]))
        for r in rows
        for at, s, box in r["sights"]
    }
    last = rows[-1]
    return StoredEvent(
        window=window,
        looked_us=max(row["looked_us"] for row in rows),
        contribution=Contribution(
            event_id=last["id"],
            opens=True,
            label=last["label"],
            still=last["still"],
            boxes=[boxes[at] for at in sorted(boxes)],
        ),
        has_plate=last["has_plate"],
        embedded_by=last["models"],
    )
