"""Keeps a copy of a tenant's rows on another shard, while the tenant changes them.

Once a table is copied, each of its rows is equal on both shards or has its key in the row log.
"""

import asyncio
from collections.abc import Sequence
from itertools import groupby
from operator import itemgetter

from kilocam.core.database.batches import BATCH_ROWS
from kilocam.core.database.errors import DatabaseError, StatementTimeout
from kilocam.core.database.moves.tenant_rows import (
    UNMOVED_TABLES,
    CountRows,
    batch_size,
    delete_rows,
    find_rows,
    list_tables,
)
from kilocam.core.database.named_queries import load_queries
from kilocam.core.database.transaction import Row, Transaction

_SQL = load_queries("kilocam.core.database.moves")
_DATABASE_SQL = load_queries("kilocam.core.database")

WAIT_BRIEFLY = "set local lock_timeout = '200ms';"
"""Other tenants wait behind a statement that waits for the lock of a table."""
RETRY_LOCK_S = 2.0


class TenantCopy:
    """The copy of one tenant, between two sessions of `row_session`."""

    def __init__(self, source: Transaction, target: Transaction, tenant: str) -> None:
        self._source, self._target, self._tenant = source, target, tenant
        self._tables: dict[str, Row] = {}

    async def copy_tables(self, count: CountRows) -> None:
        """Start the row log, and copy each table whose checksums differ."""
        for root in await self._source.fetch(_SQL["tables"], None, UNMOVED_TABLES):
            if root["parent"] is None:
                others = [name for name in root["columns"] if name not in root["key"]]
                arguments = root["name"], self._tenant, others
                statement = await self._source.fetchval(_SQL["add_trigger"], *arguments)
                await _alter(self._source, statement)
        names = [table["name"] for table in await list_tables(self._source)]
        stale = [table for table in await list_tables(self._target) if table["name"] not in names]
        await delete_rows(self._target, stale, self._tenant)
        for name in names:
            if table := await self._table(name):
                await self._copy_table(table, count)

    async def replay_log(self, until_below: int = BATCH_ROWS) -> None:
        """Copy changed rows again, until a round finds fewer entries than `until_below`."""
        while True:
            log = await self._source.fetch(_SQL["read_log"], self._tenant, BATCH_ROWS)
            for name, group in groupby(sorted(log, key=itemgetter("name")), itemgetter("name")):
                entries, table = list(group), await self._table(name)
                is_done = table is None or await self._replay(table, entries)
                sql = _SQL["delete_entries" if is_done else "postpone_entries"]
                await self._source.execute(sql, self._tenant, [each["id"] for each in entries])
            if len(log) < until_below:
                return

    async def raise_numbers(self) -> None:
        """Make the target's sequences and change numbers continue after those of the source."""
        for row in await self._source.fetch(_SQL["sequences"]):
            await self._target.execute(_SQL["raise_sequence"], row["name"], row["last_value"])
        present = await self._source.fetchval(_SQL["present_change"])
        await self._target.execute(WAIT_BRIEFLY + _SQL["raise_changes"].format(present=present))

    async def _copy_table(self, table: Row, count: CountRows) -> None:
        if (rows := await self._count_if_equal(table)) is not None:
            count(rows)
            return
        await delete_rows(self._target, [table], self._tenant)
        read, insert = _sql("read_found", table), _sql("insert_rows", table)
        async for addresses in find_rows(self._source, table, self._tenant):
            lines = await self._source.fetchval(read, self._tenant, addresses)
            count(await self._target.execute(insert, lines))
        if (rows := await self._count_if_equal(table)) is None:
            raise DatabaseError(
                f"tenant {self._tenant!r}: the copy of table {table['name']} has another "
                "checksum; check that no other program changes it"
            )
        if rows > BATCH_ROWS:
            await self._target.execute(f"analyze (skip_locked) {table['name']}")

    async def _count_if_equal(self, table: Row) -> int | None:
        await self.replay_log()
        sql = _sql("checksum", table)
        [original] = await self._source.fetch(sql, self._tenant, None)
        [copy] = await self._target.fetch(sql, self._tenant, original["keys"])
        return copy["rows"] if copy == original else None

    async def _replay(self, table: Row, entries: Sequence[Row]) -> bool:
        """False if an outdated row, which comes later in the log, still has a unique value."""
        keys, size, is_done = list({each["key"] for each in entries}), batch_size(table), True
        for first in range(0, len(keys), size):
            batch = f"[{','.join(keys[first : first + size])}]"
            lines = await self._source.fetchval(_sql("read_keys", table), batch) or []
            await self._target.execute(_sql("delete_keys", table), batch)
            is_done &= await self._target.execute(_sql("insert_rows", table), lines) == len(lines)
        return is_done

    async def _table(self, name: str) -> Row | None:
        """The target's table, which is created if need be; None if retention has dropped it."""
        if not await self._source.fetchval("select to_regclass($1) is not null", name):
            return None
        if name not in self._tables:
            [original] = await self._source.fetch(_SQL["tables"], name, [])
            if parent := original["parent"]:
                await self._target.execute(_DATABASE_SQL["make_partition"], parent, name[-8:])
            [table] = await self._target.fetch(_SQL["tables"], name, [])
            if lacking := set(original["columns"]) - set(table["columns"]):
                raise DatabaseError(f"the target shard lacks {name}.{min(lacking)}: add the column")
            self._tables[name] = {**table, "copied": original["stored"]}
        return self._tables[name]


async def end_row_log(source: Transaction, tenant: str) -> None:
    """Remove the triggers and the log of a tenant."""
    for row in await source.fetch(_SQL["drop_triggers"], tenant):
        await _alter(source, row["statement"])
    await delete_rows(source, [{"name": "row_log", "has_blobs": False}], tenant)


async def _alter(session: Transaction, statement: str) -> None:
    while True:
        try:
            await session.execute(WAIT_BRIEFLY + statement)
        except StatementTimeout:  # a backup, a vacuum or an index build has the table
            await asyncio.sleep(RETRY_LOCK_S)
        else:
            return


def _sql(query: str, table: Row) -> str:
    return _SQL[query].format(
        table=table["name"],
        row=", ".join(f'"{c}"' if c in table["copied"] else "null" for c in table["columns"]),
        stored=", ".join(f'"{c}"' for c in table["stored"]),
        key=", ".join(f'"{c}"' for c in table["key"]),
        same_key=" and ".join(f't."{c}" = k."{c}"' for c in table["key"]),
    )
