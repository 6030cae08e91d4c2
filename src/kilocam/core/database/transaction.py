"""An open transaction, which runs statements."""

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Protocol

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


class TableViews(Protocol):
    """Views that take the place of some tables, whichever statement a task runs.

    They are common table expressions with the names of the tables. Unlike a policy of row security,
    they can change columns, and they leave the plans of all other readers as they are.
    """

    async def rewrite(
        self, transaction: Transaction, sql: str, args: tuple[object, ...]
    ) -> tuple[str, tuple[object, ...]]:
        """The statement and the arguments to run in place of these."""

    async def cache_key(self, transaction: Transaction) -> Hashable:
        """Equal for views that show the same; empty if they hide nothing."""


_views = ContextVar[TableViews | None]("table views", default=None)


@contextmanager
def reading_through(views: TableViews | None) -> Iterator[None]:
    """Use these views during the block, and in the tasks that it starts. None: the tables."""
    with _views.set(views):
        yield


async def views_key(transaction: Transaction) -> Hashable:
    """Belongs in the key of each cache of what was read through the present views."""
    views = _views.get()
    return () if views is None else await views.cache_key(transaction)


def current_views() -> TableViews | None:
    """The views of the surrounding `reading_through`."""
    return _views.get()


class Transaction:
    """Runs statements in one transaction, which ends with its `async with` block.

    Times (`timestamptz`) are `int` microseconds since 1970 UTC in both directions, `jsonb` is any
    JSON value. There is no COPY, which the server refuses on tables with row security. Insert many
    rows with one statement: `insert … select … from unnest($1::text[], …)`.
    """

    def __init__(self, connection: Connection[Any], where: str, timeout_s: float) -> None:
        self._connection = connection
        self._where = where
        self._timeout_s = timeout_s
        self.first_value: Any = None
        """The result of the statement with which the pool began it."""

    async def fetch(self, sql: str, *args: object) -> list[Row]:
        """All rows of a statement."""
        sql, args = await self._apply_views(sql, args)
        with map_driver_errors(self._where):
            rows = await self._connection.fetch(sql, *args, timeout=self._timeout_s)
        return [dict(row) for row in rows]

    async def fetchrow(self, sql: str, *args: object) -> Row | None:
        """The first row of a statement, or None."""
        sql, args = await self._apply_views(sql, args)
        with map_driver_errors(self._where):
            row = await self._connection.fetchrow(sql, *args, timeout=self._timeout_s)
        return None if row is None else dict(row)

    async def fetchval(self, sql: str, *args: object) -> Any:
        """The first column of the first row, or None. `Any`: as in `Row`."""
        sql, args = await self._apply_views(sql, args)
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

    async def _apply_views(
        self, sql: str, args: tuple[object, ...]
    ) -> tuple[str, tuple[object, ...]]:
        views = current_views()
        return await views.rewrite(self, sql, args) if views else (sql, args)
