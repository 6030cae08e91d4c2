"""Deletes the boxes of removed cameras, and lets states outlast the day on which they began."""

from contextlib import suppress

from kilocam.core.units import DAY_US
from kilocam.database import ControlDatabase, NoPartition, load_fenced_tenants
from kilocam.database.named_queries import load_queries

_SQL = load_queries("kilocam.events.state_boxes", "expiry.sql")


async def drop_abandoned_boxes(control: ControlDatabase, before_us: int) -> None:
    """Delete those whose camera was removed before a time, and has not been restored.

    They go because their examples are pictures.

    Raises:
        DatabaseError: try again later.
    """
    for location in await control.schema_locations():
        async with control.all_tenants(location) as transaction:
            fenced = await load_fenced_tenants(transaction)
            await transaction.execute(_SQL["delete_abandoned"], before_us, sorted(fenced))


async def cut_states(control: ControlDatabase, before_us: int) -> None:
    """Move the states that last beyond the days which end before a time to the day after.

    Raises:
        DatabaseError: try again later.
    """
    for location in await control.schema_locations():
        with suppress(NoPartition):  # the database was off on that day
            async with control.all_tenants(location) as transaction:
                fenced = sorted(await load_fenced_tenants(transaction))
                await transaction.execute(_SQL["cut_states"], before_us // DAY_US * DAY_US, fenced)
