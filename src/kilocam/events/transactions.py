"""Transactions on the event tables, with database errors converted for their callers."""

from collections.abc import AsyncIterator, Iterable
from contextlib import AbstractContextManager, asynccontextmanager

from kilocam.core import CameraKey, ConfigError
from kilocam.core.database import (
    NoPartition,
    Row,
    RowRejected,
    TenantDatabase,
    Transaction,
    UnknownTenant,
    map_database_errors,
)
from kilocam.events.columns import load_event_queries
from kilocam.events.errors import EventsNotFound, EventsUnavailable, InvalidEventRequest
from kilocam.events.kinds.analysis_results import ResultRejected
from kilocam.events.partitions import request_partitions, valid_days

_SQL = load_event_queries()


async def use_custom_plans(transaction: Transaction, candidates: int = 100) -> None:
    """Plan the next queries for their own values, so that only the partitions they need are opened.

    `candidates` is how many entries the vector index of each day returns.
    """
    await transaction.execute(_SQL["plan_each_time"], str(candidates))


@asynccontextmanager
async def event_transaction(
    database: TenantDatabase, tenant: str, *, replica: bool = False
) -> AsyncIterator[Transaction]:
    """A tenant's transaction that raises `EventsError`. With `replica`, a replica may serve it."""
    begin = database.for_reading if replica else database.for_tenant
    with map_event_errors():
        async with begin(tenant) as transaction:
            yield transaction


async def fetch_event_rows(
    database: TenantDatabase, sql: str, tenant: str, *args: object
) -> list[Row]:
    """The rows of a statement whose `$1` is the tenant, in its own `event_transaction`."""
    async with event_transaction(database, tenant) as transaction:
        return await transaction.fetch(sql, tenant, *args)


@asynccontextmanager
async def custom_plan_transaction(
    database: TenantDatabase, tenant: str, *, replica: bool = False
) -> AsyncIterator[Transaction]:
    """An `event_transaction` whose queries open only the partitions that they need."""
    async with event_transaction(database, tenant, replica=replica) as transaction:
        await use_custom_plans(transaction)
        yield transaction


async def fetch_planned_rows(
    database: TenantDatabase, sql: str, tenant: str, *args: object
) -> list[Row]:
    """Like `fetch_event_rows`, in a `custom_plan_transaction`."""
    async with custom_plan_transaction(database, tenant) as transaction:
        return await transaction.fetch(sql, tenant, *args)


@asynccontextmanager
async def locked_transaction(
    database: TenantDatabase, key: CameraKey
) -> AsyncIterator[Transaction]:
    """An `event_transaction` that locks out writers of the camera's windows."""
    async with event_transaction(database, key.tenant) as transaction:
        await transaction.execute(_SQL["hold"], key.tenant, [key.partition])
        yield transaction


@asynccontextmanager
async def storage_transaction(
    database: TenantDatabase, tenant: str, times_us: Iterable[int] = ()
) -> AsyncIterator[Transaction]:
    """A transaction for analysis results: permanent database errors become `ResultRejected`.

    Raises:
        NoPartition: a day of `times_us` has none. It is requested, so try again in some seconds.
    """
    try:
        async with database.for_tenant(tenant) as transaction:
            yield transaction
    except (UnknownTenant, NoPartition, RowRejected, ConfigError) as error:
        days = valid_days(times_us)
        if not (days and isinstance(error, NoPartition)):
            raise ResultRejected(str(error)) from error
        for day in days:
            await request_partitions(database, day)
        raise


@asynccontextmanager
async def locked_storage_transaction(
    database: TenantDatabase, key: CameraKey
) -> AsyncIterator[Transaction]:
    """A `storage_transaction` that locks out writers of the camera's windows."""
    async with storage_transaction(database, key.tenant) as transaction:
        await transaction.execute(_SQL["hold"], key.tenant, [key.partition])
        yield transaction


def map_event_errors() -> AbstractContextManager[None]:
    """Convert database errors to errors of this package."""
    return map_database_errors(EventsNotFound, InvalidEventRequest, EventsUnavailable)
