"""An open transaction: runs statements, returns rows, raises our errors."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from asyncpg import Connection

from kilocam.core.database.error_mapping import map_driver_errors

Row = Mapping[str, Any]
"""A row by column name. `Any`: the type depends on the query."""


def integer_array(values: Iterable[int]) -> str:
    """An array as text, for `$1::text::bigint[]`.

    For hundreds of rows: the driver asks each element of a list whether it is another list, which
    costs five times as much.
    """
    return f"{{{','.join(map(str, values))}}}"


def text_array(values: Sequence[str]) -> str:
    """The same for `$1::text::text[]`."""
    joined = "".join(values)
    if "\\" in joined or '"' in joined:
        values = [each.replace("\\", "\\\\").replace('"', '\\"') for each in values]
    return '{"' + '","'.join(values) + '"}' if values else "{}"


class Transaction:
    """Runs statements in one transaction, which ends with its `async with` block.

    Times (`timestamptz`) are `int` microseconds since 1970 UTC in both directions, `jsonb` is any
    JSON value. There is no COPY, which the server refuses on tables with row security. Insert many
    rows with one statement: `insert … select … from unnest($1::text[], …)`.
    """

    def __init__(self, connection: "Connection[Any]", where: str, timeout_s: float) -> None:
        self._connection = connection
        self._where = where
        self._timeout_s = timeout_s
        self.first_value: Any = None
        """The result of the statement with which the pool began it."""

    async def fetch(self, sql: str, *args: object) -> list[Row]:
        """All rows of a statement."""
        with map_driver_errors(self._where):
            rows = await self._connection.fetch(sql, *args, timeout=self._timeout_s)
        return [dict(row) for row in rows]

    async def fetchrow(self, sql: str, *args: object) -> Row | None:
        """The first row of a statement, or None."""
        with map_driver_errors(self._where):
            row = await self._connection.fetchrow(sql, *args, timeout=self._timeout_s)
        return None if row is None else dict(row)

    async def fetchval(self, sql: str, *args: object) -> Any:
        """The first column of the first row, or None. `Any`: as in `Row`."""
        with map_driver_errors(self._where):
            return await self._connection.fetchval(sql, *args, timeout=self._timeout_s)

    async def execute(self, sql: str, *args: object) -> int:
        """Run a statement; returns the number of affected rows (0 if none are counted)."""
        with map_driver_errors(self._where):
            status = await self._connection.execute(sql, *args, timeout=self._timeout_s)
        last = status.rpartition(" ")[2]
        return int(last) if last.isdigit() else 0

    async def execute_many(self, sql: str, rows: Iterable[tuple[object, ...]]) -> None:
        """Run a statement for each of `rows`, sent together."""
        with map_driver_errors(self._where):
            await self._connection.executemany(sql, rows, timeout=self._timeout_s)

    async def fetch_many(self, sql: str, rows: Iterable[tuple[object, ...]]) -> list[Row]:
        """As `execute_many`; returns the rows of all runs."""
        with map_driver_errors(self._where):
            found = await self._connection.fetchmany(sql, rows, timeout=self._timeout_s)
        return [dict(row) for row in found]
