"""An open transaction: runs statements, and converts the driver's errors to ours."""

import logging
import time
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import lru_cache
from typing import Any, Protocol

import asyncpg
from asyncpg import Connection
from asyncpg import exceptions as pg

from kilocam.core import KilocamError
from kilocam.core.database.errors import (
    DatabaseAccessDenied,
    DatabaseConflict,
    DatabaseError,
    DatabaseUnavailable,
    LoginRefused,
    NoPartition,
    RowRejected,
    StatementTimeout,
    TenantUnavailable,
    UnknownTenant,
)

Row = Mapping[str, Any]
"""A row by column name. `Any`: the type depends on the query."""
_log = logging.getLogger(__name__)
CONNECTION_ERRORS = (
    OSError,
    TimeoutError,
    asyncpg.InterfaceError,
    asyncpg.InternalClientError,
    pg.PostgresConnectionError,
    pg.OperatorInterventionError,
    pg.InsufficientResourcesError,
    pg.InvalidAuthorizationSpecificationError,
    pg.InvalidCatalogNameError,
    pg.ReadOnlySQLTransactionError,
)
"""The connection failed or was lost."""
_CONFLICTS = (
    pg.UniqueViolationError,
    pg.ExclusionViolationError,
    pg.SerializationError,
    pg.DeadlockDetectedError,
)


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


def connection_error(where: str, error: BaseException) -> DatabaseUnavailable:
    """The error for a failed or lost connection to `where`."""
    if isinstance(error, pg.InvalidAuthorizationSpecificationError):
        return LoginRefused(
            f"database {where} refuses our login ({_first_line(error)}): run the control role once "
            "with the same key file, it renews the logins; a pooler must know them, too"
        )
    if isinstance(error, pg.InvalidCatalogNameError):
        return DatabaseUnavailable(f"database {where} does not exist yet: start the control role")
    if isinstance(error, pg.ReadOnlySQLTransactionError):
        return DatabaseUnavailable(
            f"database {where} is a standby or read-only: name all servers in database.url, "
            "separated by commas, so that Kilocam finds the primary"
        )
    reason = _first_line(error) or "no answer in time"
    return DatabaseUnavailable(
        f"database {where} is not available ({reason}): check that it runs; "
        "work that waits for it goes on by itself"
    )


def _first_line(error: BaseException) -> str:
    """The message of the server or driver without its detail and hint."""
    return str(error).partition("\n")[0]


@contextmanager
def map_driver_errors(where: str) -> Iterator[None]:
    """Convert errors of the driver to `DatabaseError` and its subclasses."""
    try:
        yield
    except _CONFLICTS as error:
        raise DatabaseConflict(
            f"another process changed the data first: {_first_line(error)}"
        ) from error
    except (pg.QueryCanceledError, pg.LockNotAvailableError) as error:
        raise StatementTimeout(
            f"the database {where} cancelled a statement ({_first_line(error)}): ask for less, or "
            f"try again"
        ) from error
    except (pg.IntegrityConstraintViolationError, pg.DataError) as error:
        kind = NoPartition if _is_partition_missing(error) else RowRejected
        raise kind(f"the database does not take this: {_first_line(error)}") from error
    except (pg.InvalidCachedStatementError, pg.OutdatedSchemaCacheError) as error:
        # The pool then closes its idle connections, whose prepared statements are as old.
        raise DatabaseUnavailable(
            f"a table of database {where} was changed by an upgrade: try again"
        ) from error
    except pg.InsufficientPrivilegeError as error:
        raise DatabaseAccessDenied(
            f"the database does not allow this: {_first_line(error)}"
        ) from error
    except asyncpg.InterfaceError as error:
        raise _misuse_or_loss(where, error) from error
    except CONNECTION_ERRORS as error:
        raise connection_error(where, error) from error
    except asyncpg.PostgresError as error:
        raise DatabaseError(
            f"a statement failed in the database {where}: {_first_line(error)}"
        ) from error


@contextmanager
def map_database_errors(
    missing: type[KilocamError], invalid: type[KilocamError], away: type[KilocamError]
) -> Iterator[None]:
    """Convert database errors to a package's own, with texts for API clients.

    The log has the details.
    """
    try:
        yield
    except UnknownTenant as error:
        raise missing(str(error)) from error
    except RowRejected as error:
        _log.warning("refused: %s", error)  # the details do not help API clients
        raise invalid(
            "a value cannot be stored: it is too large, or contains an invalid character"
        ) from error
    except DatabaseUnavailable as error:
        # The text has the server's address, which API clients must not see.
        if isinstance(error, TenantUnavailable):
            _warn_once(str(error), time.monotonic() // 60)
        else:
            _log.warning("%s", error)
        raise away(
            "the database is not available: try again later; the server's log says why"
        ) from error
    except StatementTimeout as error:
        _log.warning("%s", error)
        raise away("the database took too long: ask for less, or try again") from error


@lru_cache(1024)
def _warn_once(text: str, _minute: float) -> None:
    """Loops over tenants meet a dead shard again and again."""
    _log.warning("%s", text)


def _is_partition_missing(error: asyncpg.PostgresError) -> bool:
    """The server reports a missing partition as a check violation without a constraint name."""
    return isinstance(error, pg.CheckViolationError) and not getattr(error, "constraint_name", None)


def _misuse_or_loss(where: str, error: asyncpg.InterfaceError) -> DatabaseError:
    """The driver uses one class for unsupported values, misuse and closed connections."""
    if isinstance(error, ValueError):
        return RowRejected(f"the database does not take this: {_first_line(error)}")
    if any(word in str(error) for word in ("closed", "released", "closing", "cancelling")):
        return connection_error(where, error)
    return DatabaseError(
        f"a statement could not be sent to the database {where}: {_first_line(error)}"
    )
