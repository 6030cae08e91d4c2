"""Stores what a vision-language model has answered about the pictures of events."""

import hashlib
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from kilocam.core.database import NoPartition, TenantDatabase
from kilocam.events.columns import load_event_queries
from kilocam.events.transactions import fetch_planned_rows, map_event_errors
from kilocam.events.types import Event

_SQL = load_event_queries("kilocam.events.visual_search.picture_checks")


@dataclass(frozen=True, slots=True)
class StoredAnswers:
    """The answers of one model to one list of questions. Methods raise `EventsUnavailable`.

    Each answer is the probability of "yes". A picture that is too small or too dark has none.
    """

    database: TenantDatabase
    tenant: str
    model: str
    questions: Sequence[str]

    async def load(
        self, events: Sequence[Event], masks: Mapping[str, str]
    ) -> dict[str, Sequence[float]]:
        """By id, for the present best pictures; `masks` names what covers a picture, by id."""
        wanted = {event.id: (event.best_us, masks.get(event.id, "")) for event in events}
        times_us = [event.best_us for event in events]
        rows = await fetch_planned_rows(
            self.database,
            _SQL["answers"],
            self.tenant,
            [*wanted],
            self.model,
            self._digest(),
            min(times_us, default=0),
            max(times_us, default=0),
        )
        return {r["id"]: r["yes"] for r in rows if wanted[r["id"]] == (r["at_us"], r["masks"])}

    async def save(self, event: Event, masks: str, answers: Sequence[float]) -> None:
        """Store the answers, unless the event's day has been dropped meanwhile."""
        with map_event_errors(), suppress(NoPartition):
            async with self.database.for_tenant(self.tenant) as transaction:
                await transaction.execute(
                    _SQL["save"],
                    self.tenant,
                    event.camera,
                    event.id,
                    event.best_us,
                    self.model,
                    masks,
                    self._digest(),
                    list(answers),
                )

    def _digest(self) -> bytes:
        return hashlib.sha256("\n".join(self.questions).encode()).digest()
