"""Converts the driver's exceptions to those in `errors.py`."""

import logging
import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import lru_cache

import asyncpg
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
