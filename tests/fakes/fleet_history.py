"""Reads the event store of the fleet."""

from kilocam.fleet import Fleet
from kilocam.fleet.types import FleetEvent


async def fleet_history(
    fleet: Fleet, tenant: str, aggregate: str | None = None
) -> list[FleetEvent]:
    """The events of a tenant, or of one of its objects; the newest first."""
    async with fleet._database.for_tenant(tenant) as transaction:
        rows = await transaction.fetch(
            "select id, tenant, aggregate, version, kind, data, actor, at as at_us from fleet_event"
            " where tenant = $1 order by id desc",
            tenant,
        )
    return [FleetEvent(**row) for row in rows if aggregate in (None, row["aggregate"])]
