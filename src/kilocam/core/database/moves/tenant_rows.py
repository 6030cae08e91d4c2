"""Finds, measures and deletes the rows of a tenant in all tables, also those of later releases."""

from collections import Counter
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager

from kilocam.core.database.batches import BATCH_BLOBS, BATCH_ROWS
from kilocam.core.database.control_database import ControlDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.core.database.tenant_placement import SchemaLocation
from kilocam.core.database.transaction import Row, Transaction

_SQL = load_queries("kilocam.core.database.moves")

UNMOVED_TABLES = ("directory", "erased_tenant", "footage_key", "outbox")
"""Three are only used at home. An outbox is published by the shard that has it."""
CountRows = Callable[[int], None]
"""Gets the number of rows of each batch."""
_STATEMENT_S = 3600.0
"""One statement may have to search all rows of a large tenant."""


@asynccontextmanager
async def row_session(control: ControlDatabase, shard: str) -> AsyncIterator[Transaction]:
    """A session for this package. Each statement commits, so a frozen process holds up nobody."""
    async with control.session(SchemaLocation(shard=shard), statement_s=_STATEMENT_S) as session:
        await session.execute(_SQL["set_up"])
        yield session


async def list_tables(session: Transaction, but: Sequence[str] = UNMOVED_TABLES) -> list[Row]:
    """The tables and partitions that hold rows of tenants."""
    return [row for row in await session.fetch(_SQL["tables"], None, but) if not row["is_parent"]]


async def estimate_sizes(control: ControlDatabase, shard: str) -> tuple[Counter[str], Counter[str]]:
    """Rows by tenant and bytes by tenant, from a sample of each table."""
    rows, size_bytes = Counter[str](), Counter[str]()
    async with row_session(control, shard) as session:
        for table in await list_tables(session):
            if percent := await session.fetchval(_SQL["sample_percent"], table["name"]):
                sql = _SQL["sizes"].format(table=table["name"])
                for row in await session.fetch(sql, min(100.0, percent)):
                    rows[row["tenant"]] += row["rows"]
                    size_bytes[row["tenant"]] += row["bytes"]
    return rows, size_bytes


def batch_size(table: Row) -> int:
    """Rows of one transaction. A long one would hold up the live events of all tenants."""
    return BATCH_BLOBS if table["has_blobs"] else BATCH_ROWS


async def find_rows(session: Transaction, table: Row, tenant: str) -> AsyncIterator[list[str]]:
    """Batches of row addresses. A new search for each batch would read deleted rows again."""
    await session.execute(_SQL["find_rows"].format(table=table["name"]), tenant)
    while rows := await session.fetch(f"fetch {batch_size(table)} from found"):
        yield [row["address"] for row in rows]
    await session.execute("close found")


async def delete_rows(
    session: Transaction, tables: Sequence[Row], tenant: str, count: CountRows = lambda _: None
) -> None:
    """Delete the rows of a tenant in short transactions."""
    for table in tables:
        sql, may_have_rows = _SQL["delete_found"].format(table=table["name"]), True
        while may_have_rows:  # a row that was changed meanwhile has another address
            may_have_rows = False
            async for addresses in find_rows(session, table, tenant):
                count(await session.execute(sql, tenant, addresses))
                may_have_rows = True
