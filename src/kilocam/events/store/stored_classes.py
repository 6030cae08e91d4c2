"""Finds the classes that stored events have."""

from collections.abc import Sequence

from kilocam.core.database import TenantDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.events.transactions import event_transaction

_SQL = load_queries("kilocam.events.store", "stored_classes.sql")
MAX_CLASSES = 200


class StoredClasses:
    """Finds which classes have stored events; raises `EventsUnavailable` without the database."""

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def find(self, tenant: str, cameras: Sequence[str], labels: Sequence[str]) -> list[str]:
        """Those of `labels` with an event at one of `cameras`; an empty list means all."""
        async with event_transaction(self._database, tenant) as transaction:
            labels = labels or await transaction.fetchval(_SQL["classes"], tenant, MAX_CLASSES)
            rows = await transaction.fetch(_SQL["with_event"], tenant, labels, cameras or None)
        return [row["label"] for row in rows]
