"""Erases a tenant: its keys and cameras at once, its other rows a little later.

Other processes remember the place of a tenant for 10 s and may write rows until then.
"""

from collections.abc import Mapping, Sequence

from kilocam.core import check_id
from kilocam.database import (
    BATCH_BLOBS,
    BATCH_ROWS,
    SYSTEM,
    ControlDatabase,
    Row,
    SchemaLocation,
    Transaction,
)
from kilocam.database.named_queries import load_queries
from kilocam.fleet.errors import FleetConflict, FleetNotFound, map_fleet_errors
from kilocam.fleet.types import DEFAULT_TENANT

_SQL = load_queries("kilocam.fleet", "erasure.sql")
_FLEET_SQL = load_queries("kilocam.fleet")
_SETTLE_S = 20.0
_SEARCH_S = 3600.0
_REWRITE_S = 5.0


class TenantErasure:
    """The steps of an erasure; all are safe to repeat."""

    def __init__(self, control: ControlDatabase) -> None:
        self._control = control

    async def erase(self, tenant: str) -> None:
        """Destroy the keys of a tenant, stop its cameras and lock it out.

        Raises:
            FleetNotFound: there is no such tenant.
            FleetConflict: it is the default tenant, or the settings file declares cameras for it.
            FleetUnavailable: the database does not answer.
        """
        with map_fleet_errors():
            if check_id("tenant", tenant) == DEFAULT_TENANT:
                raise FleetConflict(
                    f"tenant {tenant!r} cannot be erased: remove its cameras, or the whole "
                    "installation with its key file"
                )
            locations = await self._control.schema_locations()
            cameras = [each for at in locations for each in await self._cameras(tenant, at)]
            async with self._control.all_tenants() as transaction:
                if not await transaction.fetchval(_SQL["is_known"], tenant):
                    raise FleetNotFound(f"tenant {tenant!r} does not exist: check the name")
                await transaction.execute(_SQL["mark_erased"], tenant, cameras, SYSTEM)
            for location in locations:
                async with self._control.all_tenants(location) as transaction:
                    await transaction.execute(_SQL["stop_cameras"], tenant)

    async def _cameras(self, tenant: str, location: SchemaLocation) -> list[str]:
        async with self._control.all_tenants(location) as transaction:
            if declared := await transaction.fetch(_FLEET_SQL["declared_cameras"], tenant):
                raise FleetConflict(
                    f"tenant {tenant!r} has camera {declared[0]['id']!r} in the settings file: "
                    "remove its cameras there, restart Kilocam, and erase it then"
                )
            return [row["id"] for row in await transaction.fetch(_SQL["camera_ids"], tenant)]

    async def erased_tenants(self) -> Mapping[str, Sequence[str]]:
        """Erased tenants, and the cameras that they had."""
        with map_fleet_errors():
            async with self._control.all_tenants() as transaction:
                rows = await transaction.fetch(_SQL["erased_tenants"])
        return {row["tenant"]: row["cameras"] for row in rows}

    async def undeleted_tenants(self, settle_s: float = _SETTLE_S) -> list[str]:
        """Tenants for `delete_rows`, which were erased at least `settle_s` ago."""
        async with self._control.all_tenants() as transaction:
            rows = await transaction.fetch(_SQL["undeleted_tenants"], settle_s)
        return [row["tenant"] for row in rows]

    async def delete_rows(self, tenant: str) -> None:
        """Delete the rows of an erased tenant from every table; raises `DatabaseError`."""
        for shard in {location.shard for location in await self._control.schema_locations()}:
            await self._delete_in(SchemaLocation(shard=shard), tenant)

    async def finish(self, tenant: str) -> None:
        """Note that all data of an erased tenant is deleted; raises `DatabaseError`."""
        async with self._control.session(SchemaLocation(), statement_s=_REWRITE_S) as session:
            await session.execute(_SQL["wait_briefly"])
            await session.execute(_SQL["rewrite_keys"])
            await session.execute(_SQL["mark_deleted"], tenant)

    async def _delete_in(self, shard: SchemaLocation, tenant: str) -> None:
        async with self._control.session(shard, statement_s=_SEARCH_S) as session:
            for table in await session.fetch(_SQL["tenant_tables"]):
                while await _delete_found_rows(session, table, tenant):
                    pass  # a row that was changed meanwhile has another address


async def _delete_found_rows(session: Transaction, table: Row, tenant: str) -> int:
    """Find the rows once, and delete them in short transactions; returns their number.

    A long transaction would hold up the live events of all tenants. A new search for each batch
    would read the deleted rows again.
    """
    name, count = table["name"], 0
    fetch = f"fetch {BATCH_BLOBS if table['has_blobs'] else BATCH_ROWS} from erased"
    await session.execute(_SQL["find_rows"].format(table=name), tenant)
    while addresses := [row["address"] for row in await session.fetch(fetch)]:
        await session.execute("begin")
        if table["is_audit_log"]:  # its trigger spares recent entries
            await session.execute(f"alter table {name} disable trigger only_old")
        count += await session.execute(_SQL["delete_rows"].format(table=name), tenant, addresses)
        if table["is_audit_log"]:
            await session.execute(f"alter table {name} enable trigger only_old")
        await session.execute("commit")
    await session.execute("close erased")
    return count
