"""Creates, reads, follows and cancels the operations of a tenant."""

import asyncio
import uuid
from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from contextlib import AbstractContextManager, asynccontextmanager
from dataclasses import dataclass, fields

from kilocam.core.database import Row, TenantDatabase, Transaction, map_database_errors
from kilocam.core.database.named_queries import load_queries
from kilocam.core.operations.errors import (
    OperationConflict,
    OperationNotFound,
    OperationRefused,
    OperationsUnavailable,
)
from kilocam.core.operations.types import LEASE_S, NewOperation, OperationRecord, OperationState
from kilocam.core.tracing import current_traceparent

MAX_OPEN = 100
"""Of one tenant; a list has as many."""
POLL_S = 0.5


def _fragments() -> dict[str, str]:
    return {
        "record": "tenant, id::text as id, kind, title, fingerprint, actor, role, cameras, state, "
        "ending, is_final, progress, result, error, failures, created as created_us, "
        "updated as updated_us",
        "this_attempt": "tenant = $1 and id = $2::text::uuid and attempt = $3",
        # A worker that freezes before its commit must not lock the row beyond its lease.
        "briefly": "set_config('idle_in_transaction_session_timeout', '10s', true)",
    }


SQL = load_queries("kilocam.core.operations", fragments=_fragments)


@dataclass(eq=False)
class OperationStore:
    """All methods raise `OperationsUnavailable`, and `OperationNotFound` for an unknown tenant."""

    database: TenantDatabase

    @asynccontextmanager
    async def transaction(self, tenant: str) -> AsyncIterator[Transaction]:
        """A transaction of the tenant that raises this package's errors."""
        with map_operation_errors():
            async with self.database.for_tenant(tenant) as transaction:
                yield transaction

    async def create(self, tenant: str, new: NewOperation) -> OperationRecord:
        """`insert_operation` in a transaction of its own."""
        async with self.transaction(tenant) as transaction:
            return await insert_operation(transaction, tenant, new)

    async def find_repeated(
        self, tenant: str, key: str, fingerprint: str
    ) -> OperationRecord | None:
        """The operation with this key; raises `OperationRefused` if its request was another."""
        async with self.transaction(tenant) as transaction:
            row = await transaction.fetchrow(SQL["by_key"], tenant, key)
        return None if row is None else _same_request(row, fingerprint)

    async def get(self, tenant: str, id_: str) -> OperationRecord:
        """One operation."""
        try:
            checked = str(uuid.UUID(id_))
        except ValueError:
            raise missing_operation(id_) from None
        async with self.transaction(tenant) as transaction:
            row = await transaction.fetchrow(SQL["by_id"], tenant, checked)
        if row is None:
            raise missing_operation(id_)
        return read_record(row)

    async def newest(
        self, tenant: str, *, kind: str | None = None, actor: str | None = None
    ) -> list[OperationRecord]:
        """The open and the newest operations; `actor` leaves out those of other subjects."""
        async with self.transaction(tenant) as transaction:
            await transaction.execute(SQL["delete_old"], tenant)
            rows = await transaction.fetch(SQL["newest"], tenant, kind, actor, MAX_OPEN)
        return [read_record(row) for row in rows]

    async def cancel(self, tenant: str, id_: str) -> OperationRecord:
        """Order the undo; an operation that has ended stays unchanged.

        Raises:
            OperationConflict: it can no longer be undone.
        """
        id_ = (await self.get(tenant, id_)).id
        async with self.transaction(tenant) as transaction:
            await transaction.execute(SQL["cancel_unclaimed"], tenant, id_)
            await transaction.execute(SQL["cancel"], tenant, id_)
        record = await self.get(tenant, id_)
        if record.is_open and record.is_final:
            raise OperationConflict(f"operation {id_} can no longer be undone: wait for its end")
        return record

    async def follow(self, tenant: str, id_: str) -> AsyncGenerator[OperationRecord]:
        """The state twice a second, the last one at its end; it waits for a lost database."""
        record = await self.get(tenant, id_)
        while record.is_open:
            yield record
            await asyncio.sleep(POLL_S)
            try:
                record = await self.get(tenant, id_)
            except OperationsUnavailable:
                await asyncio.sleep(2)
        yield record

    async def due(self, shard: str, kinds: Sequence[str]) -> list[Row]:
        """A shard's operations that run or are due soon; raises `DatabaseError`."""
        async with self.database.for_system(shard) as transaction:
            return await transaction.fetch(SQL["due"], kinds, LEASE_S)


async def insert_operation(
    transaction: Transaction, tenant: str, new: NewOperation
) -> OperationRecord:
    """Store an order, or return the operation that has its key.

    Raises:
        OperationRefused: the key belongs to another request.
        OperationConflict: the tenant has too many open operations.
    """
    await transaction.execute(SQL["delete_old"], tenant)
    row = await transaction.fetchrow(
        SQL["insert"],
        tenant,
        new.kind,
        dict(new.input),
        new.title,
        list(new.cameras),
        new.role,
        new.delay_s,
        new.max_failures,
        dict(new.actor),
        new.key,
        new.fingerprint,
        current_traceparent(),
        new.is_final,
    )
    if row is None:
        [earlier] = await transaction.fetch(SQL["by_key"], tenant, new.key)
        return _same_request(earlier, new.fingerprint)
    if await transaction.fetchval(SQL["count_open"], tenant) > MAX_OPEN:
        raise OperationConflict(
            f"tenant {tenant!r} has {MAX_OPEN} open operations: wait for them, or cancel some"
        )
    return read_record(row)


def read_record(row: Row) -> OperationRecord:
    """The record in a row."""
    values = {each.name: row[each.name] for each in fields(OperationRecord)}
    return OperationRecord(**{**values, "state": OperationState(row["state"])})


def map_operation_errors() -> AbstractContextManager[None]:
    """Convert database errors to errors of this package."""
    return map_database_errors(OperationNotFound, OperationRefused, OperationsUnavailable)


def missing_operation(id_: str) -> OperationNotFound:
    """The error for an operation that does not exist, or that the caller may not see."""
    return OperationNotFound(
        f"operation {id_[:80]!r} does not exist: operations are deleted after 30 days"
    )


def _same_request(row: Row, fingerprint: str) -> OperationRecord:
    if row["fingerprint"] != fingerprint:
        raise OperationRefused(
            f"this Idempotency-Key belongs to operation {row['id']}, whose request was another: "
            "use a new key for a new request"
        )
    return read_record(row)
