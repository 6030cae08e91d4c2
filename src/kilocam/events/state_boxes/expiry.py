"""Deletes the boxes of removed cameras, because their examples are pictures."""

from kilocam.core.database import ControlDatabase, load_fenced_tenants
from kilocam.core.database.named_queries import load_queries

_SQL = load_queries("kilocam.events.state_boxes", "expiry.sql")


async def drop_abandoned_boxes(control: ControlDatabase, before_us: int) -> None:
    """Delete those whose camera was removed before a time, and has not been restored.

    Raises:
        DatabaseError: try again later.
    """
    for location in await control.schema_locations():
        async with control.all_tenants(location) as transaction:
            fenced = await load_fenced_tenants(transaction)
            await transaction.execute(_SQL["delete_abandoned"], before_us, sorted(fenced))
