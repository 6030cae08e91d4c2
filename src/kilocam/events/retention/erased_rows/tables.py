"""Erases the rows of a camera and a time, and finds the cases that forbid it."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from kilocam.core import CameraKey, Span
from kilocam.core.bus import Bus
from kilocam.core.database import TenantDatabase, Transaction, delete_in_batches
from kilocam.core.database.named_queries import load_queries
from kilocam.events.retention.erased_rows.events import (
    EventCursor,
    count_events,
    erase_events,
    scope_of,
)
from kilocam.events.retention.erased_rows.messages import erase_messages
from kilocam.events.transactions import event_transaction, fetch_event_rows, locked_transaction
from kilocam.fleet import FleetNotFound
from kilocam.fleet.people.store import PeopleStore
from kilocam.fleet.people.types import KnownPerson, SealedFacePhoto
from kilocam.recording.types.erasures import Erasure

_SQL = load_queries("kilocam.events.retention.erased_rows")
_BY_TIME = load_queries("kilocam.events.retention.erased_rows", "by_time.sql")


async def hold_writers(transaction: Transaction, tenant: str) -> None:
    """Wait for all transactions that have read the tenant's erasures in order to write."""
    await transaction.execute(_SQL["hold_writers"], tenant)


async def find_holding_cases(transaction: Transaction, erasure: Erasure) -> dict[str, str]:
    """The names of the cases that hold some of the time, by id."""
    rows = await transaction.fetch(_SQL["holding_cases"], *scope_of(erasure))
    return {row["id"]: row["name"] for row in rows}


async def was_erased_since(
    transaction: Transaction, tenant: str, cameras: Sequence[str], span: Span, since_us: int
) -> bool:
    """Whether footage that was read since a moment may have been erased meanwhile."""
    times = span.start_us, span.end_us - 1, since_us
    return bool(await transaction.fetchval(_SQL["was_erased_since"], tenant, [*cameras], *times))


@dataclass(frozen=True, slots=True)
class RowEraser:
    """Each method uses short transactions of its own, and can be repeated."""

    database: TenantDatabase
    people: PeopleStore
    bus: Bus | None

    async def holding_cases(self, erasure: Erasure) -> dict[str, str]:
        """See `find_holding_cases`."""
        async with event_transaction(self.database, erasure.tenant) as transaction:
            return await find_holding_cases(transaction, erasure)

    async def count_events(self, erasure: Erasure) -> dict[str, int]:
        """The events that touch the time, by class."""
        return await count_events(self.database, erasure)

    async def erase_events(self, erasure: Erasure, after: EventCursor) -> EventCursor | None:
        """One batch; returns where to go on, or None at the end."""
        return await erase_events(self.database, erasure, after)

    async def erase_by_time(self, erasure: Erasure) -> None:
        """Run all queries of `by_time.sql`."""
        tenant = erasure.tenant
        async with event_transaction(self.database, tenant) as transaction:
            await hold_writers(transaction, tenant)
        begin = partial(locked_transaction, self.database, CameraKey(tenant, erasure.camera))
        for sql in _BY_TIME.values():
            await delete_in_batches(begin, sql, *scope_of(erasure))

    async def erase_face_photos(self, erasure: Erasure) -> None:
        """Remove the photos and vectors that were enrolled from events of the time."""
        kinds = KnownPerson.KIND, SealedFacePhoto.KIND
        rows = await fetch_event_rows(
            self.database, _SQL["face_photos"], *scope_of(erasure), *kinds
        )
        for row in rows:
            with suppress(FleetNotFound):
                await self.people.remove_photo(erasure.tenant, row["person"], row["photo"])

    async def end_exports(self, erasure: Erasure) -> list[str]:
        """End the exports that may show the time; returns the ids of their files."""
        rows = await fetch_event_rows(self.database, _SQL["end_exports"], *scope_of(erasure))
        return [row["file"] for row in rows if row["file"]]

    async def erase_messages(self, erasure: Erasure) -> None:
        """From the outbox and the queue."""
        await erase_messages(self.database, self.bus, erasure)
