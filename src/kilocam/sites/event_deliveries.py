"""The events that a site sends, and those of which it sends footage.

What a site has seen up to the end of `edge.events = "stay"` is never sent unasked.
"""

import logging
import random
from collections import deque
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, ClassVar, override

from kilocam.alerts.outputs import (
    ChangeSource,
    Delivery,
    OutgoingBatch,
    OutgoingEvent,
    OutputCursorStore,
)
from kilocam.alerts.outputs.sources import EventChangeSource
from kilocam.core import Clock, RetryDelay, SystemClock, now_us
from kilocam.core.database import TenantDatabase
from kilocam.events import ChangeCursor, EventQueries, thin_positions
from kilocam.events.plates.disclosure import LoadPeople, LoadPlates
from kilocam.events.public_event import site_event_body
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.fleet.people.directory import PeopleDirectory
from kilocam.fleet.plates.lists import PlateDirectory
from kilocam.sites.central_client import CentralClient
from kilocam.sites.uplink import CentralEventOutput, CentralFootageOutput

_SETTLED_US = 15_000_000
"""An event without a change for this time is finished, or its object stands still."""
_log = logging.getLogger(__name__)


class _StayPeriod(Document):
    KIND: ClassVar[str] = "stay period"

    id: str = "last"
    end_us: int | None = 0
    """None: it has not ended."""


class Residency:
    """Stores the end of `stay` in the database, so that it is restored with the events."""

    def __init__(self, documents: DocumentStore, tenant: str) -> None:
        self._documents = documents
        self.tenant = tenant
        self._end_us: int | None = None

    async def hold(self) -> None:
        """Note that events stay, until cancelled."""
        retry = RetryDelay(_log, "noting that events stay here", first_s=0.5, longest_s=2)
        period = _StayPeriod(end_us=None)
        await retry.repeat(lambda: self._documents.put(self.tenant, period), every_s=600)

    async def sends_from_us(self) -> int:
        """For a site that sends: the earliest time that it may send. Ends an open period."""
        if self._end_us is None:
            end_us = (await self._documents.get_or(self.tenant, _StayPeriod())).end_us
            if end_us is None:
                end_us = now_us()
                await self._documents.put(self.tenant, _StayPeriod(end_us=end_us))
            self._end_us = end_us
        return self._end_us


class SendableEventSource:
    """Leaves out the events that have to stay, also if they change or are found later."""

    def __init__(self, source: ChangeSource, residency: Residency) -> None:
        self._source = source
        self._residency = residency

    async def now_at(self) -> str:
        """The last cursor of the source."""
        return await self._source.now_at()

    async def read(self, after: str, limit: int) -> OutgoingBatch:
        """The next batch of the source, without those events."""
        from_us = await self._residency.sends_from_us()
        batch = await self._source.read(after, limit)
        return replace(batch, items=tuple(e for e in batch.items if e.start_us >= from_us))


class SiteEventSource(EventChangeSource):
    """Events in the short format of the central server, with the positions of each object."""

    def __init__(
        self, events: EventQueries, tenant: str, plates: LoadPlates, people: LoadPeople
    ) -> None:
        super().__init__(
            events,
            tenant,
            plates=plates,
            people=people,
            is_complete=True,
            with_imported=True,
            unmasked=True,  # the central server has operators too, and applies the masks itself
        )

    @override
    async def read(self, after: str, limit: int) -> OutgoingBatch:
        batch = await super().read(after, limit)
        items = [replace(item, body=await self._body(item)) for item in batch.items]
        return replace(batch, items=tuple(items))

    async def _body(self, item: OutgoingEvent) -> dict[str, Any]:
        if item.withdrawn:
            return {"id": item.id, "camera": item.camera, "class": item.label}
        positions = await self._events.object_positions(self._tenant, item.id)
        shown = {**item.body, "read_boxes": item.read_boxes}
        return site_event_body(shown, thin_positions(positions, best_us=item.best_us))


class FinishedEventSource(EventChangeSource):
    """Only finished events, so that each comes once."""

    def __init__(self, events: EventQueries, tenant: str, clock: Clock) -> None:
        super().__init__(events, tenant, is_complete=True, with_imported=True, unmasked=True)
        self._clock = clock
        self._cursors = deque[tuple[int, ChangeCursor]]()
        """Times and the last cursors at those times."""

    @override
    async def read(self, after: str, limit: int) -> OutgoingBatch:
        """Read up to the last cursor of 15 s ago."""
        now_us = self._clock.monotonic_us()
        self._cursors.append((now_us, ChangeCursor.parse(await self.now_at())))
        while len(self._cursors) > 1 and self._cursors[1][0] <= now_us - _SETTLED_US:
            self._cursors.popleft()
        since_us, bound = self._cursors[0]
        if since_us > now_us - _SETTLED_US:
            return OutgoingBatch(items=(), after=after, more=False)
        batch = await super().read(after, limit)
        items = tuple(item for item in batch.items if ChangeCursor.parse(item.cursor) <= bound)
        if len(items) == len(batch.items):
            return batch
        return OutgoingBatch(items=items, after=items[-1].cursor if items else after, more=False)


def make_deliveries(
    database: TenantDatabase,
    residency: Residency,
    central: CentralClient,
    events: CentralEventOutput,
    footage: CentralFootageOutput,
) -> Sequence[Delivery]:
    """The delivery of events, and that of their pictures and footage."""
    tenant, queries, clock = residency.tenant, EventQueries(database), SystemClock()
    rng = random.Random()  # noqa: S311 - jitter for retries
    documents = DocumentStore(database)
    plates, people = PlateDirectory(documents), PeopleDirectory(documents)
    changed = SiteEventSource(queries, tenant, plates.load, people.load_for_central)
    finished = FinishedEventSource(queries, tenant, clock)
    return (
        Delivery(
            "centre",
            SendableEventSource(changed, residency),
            OutputCursorStore(database, tenant, "centre.events"),
            events,
            begins="all",
            clock=clock,
            rng=rng,
            sleep=central.wait,
        ),
        Delivery(
            "centre.footage",
            SendableEventSource(finished, residency),
            OutputCursorStore(database, tenant, "centre.footage"),
            footage,
            begins="now",
            clock=clock,
            rng=rng,
            sleep=central.wait,
            hangs_s=None,
        ),
    )
