"""The cameras whose faults become events."""

from kilocam.database import TenantDatabase, load_queries
from kilocam.fleet.event_sourcing import tenant_transaction

_SQL = load_queries("kilocam.fleet", "watched_cameras.sql")


async def load_watched_cameras(database: TenantDatabase, tenant: str) -> frozenset[str]:
    """The enabled cameras without `health = false`. A site watches its cameras itself."""
    async with tenant_transaction(database, tenant) as transaction:
        return frozenset(row["id"] for row in await transaction.fetch(_SQL["watched"], tenant))
