"""Takes erased time out of events. One that lies wholly in it is withdrawn; others are rebuilt."""

from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import replace
from uuid import UUID

from kilocam.core import CameraKey, Span, Window
from kilocam.core.database import BATCH_ROWS, Row, TenantDatabase, Transaction
from kilocam.events.columns import load_event_queries
from kilocam.events.contributions import (
    ContributionKind,
    add_contributions,
    contribution_from_row,
)
from kilocam.events.erased_times import Placed, cut_out, mark_erased_events
from kilocam.events.partitions import earliest_row_us
from kilocam.events.rules.hits import apply_rules
from kilocam.events.transactions import (
    fetch_planned_rows,
    locked_transaction,
    use_custom_plans,
)
from kilocam.events.types import decode_attributes
from kilocam.fleet import load_camera_rules
from kilocam.recording.types.erasures import Erasure

_SQL = load_event_queries("kilocam.events.retention.erased_rows", "events.sql")
_LASTING_SQL = load_event_queries("kilocam.events.store", "lasting_events.sql")
_CORRECTED_SQL = load_event_queries("kilocam.events", "corrected_events.sql")

BATCH_EVENTS = 100
"""Of one transaction, for which the writers of the camera's partition wait."""
EventCursor = tuple[int, str]
"""The start and the id of the last event that is done."""
FIRST_EVENT: EventCursor = (0, str(UUID(int=0)))


def scope_of(erasure: Erasure) -> tuple[str, str, int, int]:
    """The first four parameters of this package's queries."""
    return erasure.tenant, erasure.camera, erasure.start_us, erasure.end_us


async def count_events(database: TenantDatabase, erasure: Erasure) -> dict[str, int]:
    """The events that touch the time, by class."""
    rows = await fetch_planned_rows(database, _SQL["count_events"], *scope_of(erasure))
    return {row["class"]: row["count"] for row in rows}


async def erase_events(
    database: TenantDatabase, erasure: Erasure, after: EventCursor
) -> EventCursor | None:
    """Do one batch, which can be repeated; returns where to go on, or None at the end."""
    tenant, scope = erasure.tenant, scope_of(erasure)
    async with locked_transaction(database, CameraKey(tenant, erasure.camera)) as transaction:
        await use_custom_plans(transaction)
        # In each batch, because users dismiss and restore events meanwhile.
        if dismissed := await transaction.fetch(_SQL["drop_dismissed"], *scope, BATCH_ROWS):
            ids = {row["id"] for row in dismissed}
            await mark_erased_events(transaction, tenant, ids)
            await transaction.execute(
                _CORRECTED_SQL["clear_enrichments"], tenant, sorted(ids), earliest_row_us(ids)
            )
            await _run_for_events(transaction, "drop_references", tenant, ids)
            return after
        events = await transaction.fetch(_SQL["next_events"], *scope, *after, BATCH_EVENTS)
        if not events:
            return None
        is_done = await _cut_events(transaction, erasure, events)
    return (events[-1]["start_us"], events[-1]["id"]) if is_done else after


async def _cut_events(transaction: Transaction, erasure: Erasure, events: Sequence[Row]) -> bool:
    """False if they have more contributions than one transaction deletes."""
    tenant, ids = erasure.tenant, [row["id"] for row in events]
    scope = (*scope_of(erasure), ids, earliest_row_us(ids))
    inner = await transaction.fetch(_SQL["drop_inner_contributions"], *scope, BATCH_ROWS)
    edges = await transaction.fetch(_SQL["edge_contributions"], *scope)
    edges, rests = _cut_edges(erasure, edges)
    keys = [(tenant, erasure.camera, row["start"], row["id"]) for row in edges]
    await transaction.execute_many(_LASTING_SQL["drop_contribution"], keys)
    exposed = _find_exposed(erasure, events, [*inner, *edges])
    await mark_erased_events(transaction, tenant, exposed)
    await _run_for_events(transaction, "clear_enrichments", tenant, exposed)
    await _rebuild(transaction, erasure, {row["id"] for row in (*inner, *edges)} | exposed, rests)
    return len(inner) < BATCH_ROWS


def _cut_edges(erasure: Erasure, rows: Sequence[Row]) -> tuple[list[Row], dict[str, list[Placed]]]:
    """The contributions that change, and what is left of them by kind."""
    span = Span(start_us=erasure.start_us, end_us=erasure.end_us)
    changed, rests = [], defaultdict[str, list[Placed]](list)
    for row in rows:
        stored = _read_contribution(erasure, row)
        if (rest := cut_out(*stored, span)) != stored:
            changed.append(row)
            rests[row["sense"]] += [rest] if rest else []
    return changed, rests


def _read_contribution(erasure: Erasure, row: Row) -> Placed:
    plain = contribution_from_row(row)
    boxes = [
        replace(each, quality=row["quality"]) if each.at_us == row["best"] else each
        for each in plain.boxes
    ]
    window = Window(
        tenant=erasure.tenant, camera=erasure.camera, start_us=row["start"], end_us=plain.last_us
    )
    return window, replace(plain, boxes=boxes, text=row["text"], **decode_attributes(row))


def _find_exposed(erasure: Erasure, events: Sequence[Row], lost: Sequence[Row]) -> set[str]:
    """The events whose enrichments may come from the erased time.

    No row names their picture. Only a thing that stood still, after its best picture, is safe.
    """
    touched = {row["id"] for row in lost}
    return {row["id"] for row in lost if not row["still"]} | {
        row["id"]
        for row in events
        if erasure.start_us <= row["best_us"] < erasure.end_us
        or (row["id"] in touched and (row["best_us"] >= erasure.end_us or row["label"] == "person"))
    }


async def _rebuild(
    transaction: Transaction, erasure: Erasure, ids: set[str], rests: dict[str, list[Placed]]
) -> None:
    tenant, camera, start_us, _ = scope = scope_of(erasure)
    await transaction.execute(_SQL["drop_hits"], *scope, sorted(ids))
    others = set(ids)
    for kind, added in rests.items():
        others -= {*await add_contributions(transaction, tenant, ContributionKind(kind), added)}
    await add_contributions(transaction, tenant, ContributionKind.DETECTION, (), others)
    if objects := await transaction.fetch(_SQL["objects"], tenant, [*ids], earliest_row_us(ids)):
        edge = Window(tenant=tenant, camera=camera, start_us=start_us, end_us=start_us + 1)
        await apply_rules(transaction, load_camera_rules, edge, [row["id"] for row in objects])
    await _run_for_events(transaction, "drop_references", tenant, ids)


async def _run_for_events(
    transaction: Transaction, query: str, tenant: str, ids: Collection[str]
) -> None:
    if ids:
        await transaction.execute(_SQL[query], tenant, sorted(ids), earliest_row_us(ids))
