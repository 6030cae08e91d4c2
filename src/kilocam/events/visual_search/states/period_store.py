"""Stores the periods of states as events.

Only the database knows the last state of a box, and it is compared under the camera's lock. So a
repeated call, a restart and a second analyst all give one event for one change.
"""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.core import HOUR_US, SECOND_US, CameraKey, Gap, Span, Window
from kilocam.core.database import TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.events.backfill.skipped_windows import load_objects
from kilocam.events.columns import load_event_queries
from kilocam.events.contributions import ContributionKind, add_contributions
from kilocam.events.kinds.analysis_results import Contribution, TimedBox
from kilocam.events.kinds.event_attributes import STATE
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.events.kinds.state_boxes import CAMERA_FAULT, PresentState, StateBox
from kilocam.events.state_boxes.store import report_state
from kilocam.events.transactions import locked_storage_transaction, storage_transaction
from kilocam.events.visual_search.states.periods import (
    StatePeriod,
    StateSpan,
    follow_periods,
    is_state_change,
    is_state_history,
)

_EVENT_SQL = load_event_queries()
_SQL = load_queries("kilocam.events.visual_search.states", "periods.sql")
_BLIND = ["frozen", "black", "covered", "moved"]
"""With these faults, a box does not show its place as it is."""
_CHANGE_US = 20 * SECOND_US
"""A change of state counts as movement for this time, for example for retention."""


class StatePeriodStore:
    """Calls can be repeated, and may raise `DatabaseError` or `ResultRejected`."""

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def periods(
        self, key: CameraKey, box: StateBox, from_us: int, to_us: int
    ) -> list[StatePeriod]:
        """Those that begin in a range, and the one before; the oldest first."""
        async with storage_transaction(self._database, key.tenant) as transaction:
            return await _load(transaction, key, box, from_us, to_us)

    async def record(
        self,
        key: CameraKey,
        box: StateBox,
        spans: Sequence[StateSpan],
        present: PresentState,
        gaps: Sequence[Gap],
    ) -> bool:
        """Store what live analysis has seen; False if the camera has a fault, so nothing counts."""
        async with locked_storage_transaction(self._database, key) as transaction:
            fault_us = await transaction.fetchval(_SQL["fault_start"], *key, _BLIND)
            later_us = present.seen_us + HOUR_US  # another analyst may be ahead
            old = await _load(transaction, key, box, fault_us or later_us, later_us)
            last = old[-1] if old else None
            new = old[:-1] + follow_periods(key, box.name, last, spans, gaps, is_history=False)
            if fault_us is not None:  # it is reported up to a minute after its start
                new = _before(new, fault_us)
                present = replace(present, state="", reason=CAMERA_FAULT, since_us=fault_us)
            elif new and present.state == new[-1].state:
                present = replace(present, since_us=min(present.since_us, new[-1].start_us))
            await _replace(transaction, key, box, old, new)
            await report_state(transaction, key.tenant, box.id, present)
        return fault_us is None

    async def faults(self, key: CameraKey, from_us: int, to_us: int) -> list[Span]:
        """The times in which a camera's pictures say nothing about its boxes."""
        async with storage_transaction(self._database, key.tenant) as transaction:
            rows = await transaction.fetch(_SQL["faults"], *key, _BLIND, from_us, to_us)
        return [Span(**row) for row in rows]

    async def quiet_steps(self, key: CameraKey, from_us: int, to_us: int, step_us: int) -> set[int]:
        """The starts of the steps in which analysis has seen no change."""
        async with storage_transaction(self._database, key.tenant) as transaction:
            rows = await transaction.fetch(_SQL["quiet_steps"], *key, from_us, to_us, step_us)
        return {row["start_us"] for row in rows}

    async def objects(self, key: CameraKey, from_us: int, to_us: int) -> list[Contribution]:
        """The stored detections in order of time."""
        async with storage_transaction(self._database, key.tenant) as transaction:
            return await load_objects(transaction, key, from_us, to_us)


async def rewrite_history(
    transaction: Transaction,
    key: CameraKey,
    box: StateBox,
    part: Span,
    spans: Sequence[StateSpan],
    *,
    gaps: Sequence[Gap],
) -> None:
    """Replace what was worked out for a part of the past. Events of live analysis stay."""
    await transaction.execute(_EVENT_SQL["hold"], key.tenant, [key.partition])
    old, end_us = await _load(transaction, key, box, part.start_us, part.end_us), part.end_us
    for each in old:
        if each.end_us > part.start_us and not is_state_history(each.id):  # stored meanwhile
            end_us = min(end_us, each.start_us - 1)
    if end_us <= part.start_us:
        return
    old = [each for each in old if each.start_us < end_us]
    rest = [replace(each, start_us=end_us) for each in old if each.end_us > end_us]
    last = next(iter(_before(old, part.start_us)), None)
    spans = [*_before(spans, end_us), *rest]
    new = follow_periods(key, box.name, last, spans, gaps, is_history=True)
    await _replace(transaction, key, box, old, new)


def _before[SpanT: StateSpan](spans: Sequence[SpanT], end_us: int) -> list[SpanT]:
    return [replace(e, end_us=min(e.end_us, end_us)) for e in spans if e.start_us < end_us]


async def _load(
    transaction: Transaction, key: CameraKey, box: StateBox, from_us: int, to_us: int
) -> list[StatePeriod]:
    rows = await transaction.fetch(_SQL["periods"], *key, box.name, from_us, to_us)
    return [StatePeriod(**row) for row in rows]


async def _replace(
    transaction: Transaction,
    key: CameraKey,
    box: StateBox,
    old: Sequence[StatePeriod],
    new: Sequence[StatePeriod],
) -> None:
    if lost := [each.id for each in old if each not in new]:
        await transaction.execute(_SQL["drop_contributions"], key.tenant, lost, old[0].start_us)
    added = [
        (Window(tenant=key.tenant, camera=key.camera, start_us=e.first_us, end_us=e.last_us), e)
        for period in new
        if period not in old
        for e in _contributions(box, period)
    ]
    await add_contributions(transaction, key.tenant, ContributionKind.STATE, added, lost)


def _contributions(box: StateBox, period: StatePeriod) -> list[Contribution]:
    """At most two however long it lasts, because an event is computed from all at each write."""

    def part(start_us: int, end_us: int, *, still: bool) -> Contribution:
        times_us = sorted({start_us, end_us})
        return Contribution(
            event_id=period.id,
            opens=start_us == period.start_us,
            label=STATE,
            still=still,
            boxes=[TimedBox(at_us=at, box=box.box, score=period.score) for at in times_us],
            state_box=box.name,
            state=period.state,
            found_by=DESCRIPTION_MODEL,
        )

    still_us = period.start_us + _CHANGE_US
    is_news = is_state_change(period.id) and not is_state_history(period.id)
    if not is_news or period.end_us <= still_us:
        return [part(period.start_us, period.end_us, still=not is_news)]
    return [part(period.start_us, still_us, still=False), part(still_us, period.end_us, still=True)]
