"""Erases a tenant: its keys and cameras at once, its other rows a little later.

Other processes remember the place of a tenant for 10 s and may write rows and clips until then.
"""

import asyncio
import logging
from collections.abc import Callable, Mapping, Sequence
from functools import partial

from kilocam.core import check_id
from kilocam.core.database import HOME, SYSTEM, ControlDatabase, DatabaseError, SchemaLocation
from kilocam.core.database.moves.tenant_rows import (
    CountRows,
    delete_rows,
    estimate_sizes,
    list_tables,
    row_session,
)
from kilocam.core.database.named_queries import load_queries
from kilocam.core.operations import (
    Finished,
    NewOperation,
    NextStep,
    OperationKind,
    OperationRecord,
    OperationRun,
    insert_operation,
)
from kilocam.fleet.errors import FleetConflict, FleetNotFound
from kilocam.fleet.event_sourcing import map_fleet_errors
from kilocam.fleet.tenant_moves import lock_moves, moving_conflict, report_rows
from kilocam.fleet.types import DEFAULT_TENANT

_SQL = load_queries("kilocam.fleet", "erasure.sql")
_FLEET_SQL = load_queries("kilocam.fleet")
_SETTLE_S = 20.0
_REWRITE_S = 5.0
_KIND = "erase_tenant"
_log = logging.getLogger(__name__)


class TenantErasure:
    """The steps of an erasure; all are safe to repeat."""

    def __init__(self, control: ControlDatabase) -> None:
        self._control = control

    async def erase(self, tenant: str, settle_s: float = _SETTLE_S) -> OperationRecord:
        """Destroy the keys of a tenant, stop its cameras, lock it out, and order the rest.

        Raises:
            FleetNotFound: there is no such tenant.
            FleetConflict: it is the default tenant, is moving, or has cameras in the settings.
            FleetUnavailable: the database does not answer.
        """
        with map_fleet_errors():
            if check_id("tenant", tenant) == DEFAULT_TENANT:
                raise FleetConflict(
                    f"tenant {tenant!r} cannot be erased: remove its cameras, or the whole "
                    "installation with its key file"
                )
            async with self._control.all_tenants() as home:
                if move := (await lock_moves(home)).get(tenant):
                    raise moving_conflict(move)
                if not (shard := await home.fetchval(_SQL["shard_of"], tenant, HOME)):
                    raise FleetNotFound(f"tenant {tenant!r} does not exist: check the name")
                cameras = await self._cameras(tenant, SchemaLocation(shard=shard))
                await home.execute(_SQL["mark_erased"], tenant, cameras, SYSTEM)
                record = await insert_operation(home, SYSTEM, _order(tenant, shard, settle_s))
            async with self._control.all_tenants(SchemaLocation(shard=shard)) as transaction:
                await transaction.execute(_SQL["stop_cameras"], tenant)
        return record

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

    async def order_unfinished(self, settle_s: float = _SETTLE_S) -> None:
        """Order the operations of erasures that an earlier release began."""
        async with self._control.all_tenants() as home:
            rows = await home.fetch(_SQL["undeleted_tenants"])
        for row in rows:
            async with self._control.all_tenants() as home:
                await insert_operation(home, SYSTEM, _order(row["tenant"], HOME, settle_s))

    def kind(self, delete_files: Callable[[str], None]) -> OperationKind:
        """The operation; `delete_files` gets the tenant, and runs in a thread."""
        return OperationKind(_KIND, partial(self._step, delete_files))

    async def delete_rows(
        self, tenant: str, shard: str = HOME, count: CountRows = lambda _: None
    ) -> None:
        """Delete the rows of an erased tenant in one shard; raises `DatabaseError`."""
        async with row_session(self._control, shard) as session:
            await session.execute(_SQL["close_fence"], tenant)
            await session.execute(_SQL["wait_for_writers"], tenant)
            tables = await list_tables(session, but=["erased_tenant"])
            await delete_rows(session, tables, tenant, count)

    async def _step(self, delete_files: Callable[[str], None], run: OperationRun) -> Finished:
        tenant = run.input["tenant"]
        shards = sorted({run.input["shard"], *self._control.shard_names})  # settings may lack it
        done, failure = list(run.checkpoint.get("shards", ())), None
        for shard in [name for name in shards if name not in done]:
            first, last = len(done) / len(shards), (len(done) + 1) / len(shards)
            try:
                rows, _ = await estimate_sizes(self._control, shard)
                await self.delete_rows(tenant, shard, report_rows(run, rows[tenant], first, last))
            except DatabaseError as error:
                failure = error  # the other shards and the files do not wait for this one
            else:
                done.append(shard)
                await run.save(NextStep({"shards": done}, last))
        await asyncio.to_thread(delete_files, tenant)
        async with self._control.session(SchemaLocation(), statement_s=_REWRITE_S) as session:
            await session.execute(_SQL["wait_briefly"])
            await session.execute(_SQL["rewrite_keys"])
            if failure is not None:
                raise failure
            await session.execute(_SQL["mark_deleted"], tenant)
        _log.warning("tenant %s is erased: its events, users and clips are deleted", tenant)
        return Finished()


def _order(tenant: str, shard: str, settle_s: float) -> NewOperation:
    given = {"tenant": tenant, "shard": shard}
    return NewOperation(
        _KIND, given, tenant, delay_s=settle_s, is_final=True, key=f"erase/{tenant}"
    )
