"""Stores which events an output has sent, so that no withdrawal reveals a hidden event.

A withdrawn event has no place any more that could be compared with masks. Events of cameras without
a mask are stored too, because a mask may be drawn before they are withdrawn.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.core.database import TenantDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.events import Event, WithdrawnEvent
from kilocam.events.partitions import earliest_row_us

_SQL = load_queries("kilocam.alerts.outputs")


@dataclass(frozen=True, slots=True)
class SentEvents:
    """Records the events sent by the output with the cursor `stream`; may raise `DatabaseError`."""

    database: TenantDatabase
    tenant: str
    stream: str

    async def add(self, events: Sequence[Event]) -> None:
        """Store events before their delivery: a receiver may have one without acknowledging it."""
        if events:
            columns = zip(*((e.id, e.start_us, e.camera) for e in events), strict=True)
            async with self.database.for_tenant(self.tenant) as transaction:
                await transaction.execute(_SQL["add_sent"], self.tenant, self.stream, *columns)

    async def select_sent(self, withdrawn: Sequence[WithdrawnEvent]) -> set[str]:
        """The ids of the withdrawn events of which the receiver may have a copy."""
        if not withdrawn:
            return set()
        ids, starts_us = [e.id for e in withdrawn], [e.start_us for e in withdrawn]
        since_us = earliest_row_us(ids, *starts_us) or 0
        async with self.database.for_tenant(self.tenant) as transaction:
            rows = await transaction.fetch(
                _SQL["select_sent"], self.tenant, self.stream, ids, starts_us, since_us
            )
        return {row["id"] for row in rows}
