"""What a site has seen up to the end of `edge.events = "stay"` is never sent unasked."""

import logging
from dataclasses import replace
from typing import ClassVar

from kilocam.alerts.outputs import ChangeSource, OutgoingBatch
from kilocam.core import RetryDelay, now_us
from kilocam.fleet.documents import Document, DocumentStore

_log = logging.getLogger(__name__)


class _StayPeriod(Document):
    KIND: ClassVar[str] = "stay period"

    id: str = "last"
    end_us: int | None = 0
    """None: it has not ended."""


class Residency:
    """Stores the end of that time in the database, so that it is restored with the events."""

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
