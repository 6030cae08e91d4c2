"""Errors of the database package.

KilocamError
└── DatabaseError                a statement failed for an unexpected reason
    ├── DatabaseUnavailable      the database cannot be reached or does not answer
    │   ├── DatabaseBusy         all connections of this process are in use
    │   ├── TenantUnavailable    one of several shards is away, or lacks the tenant's copy
    │   │   └── UnknownShard     the tenant's shard is not configured
    │   └── LoginRefused         the server refuses the login
    ├── ReplicaFailed            a read replica failed during a read
    ├── StatementTimeout         the statement or its wait for a lock took too long
    ├── DatabaseConflict         another transaction was first: unique key, deadlock
    ├── RowRejected              a row violates a constraint of the table
    │   └── NoPartition          the table has no partition for the row's day
    ├── DatabaseAccessDenied     the role lacks a permission, or the tenant is not proven
    ├── UnknownTenant            the tenant does not exist
    ├── MigrationError           a migration failed, or was changed after it had been applied
    └── IsolationError           a table is open to other tenants
"""

from kilocam.core import KilocamError
from kilocam.core.errors import PartialOutage


class DatabaseError(KilocamError):
    """A statement failed."""


class DatabaseUnavailable(DatabaseError):
    """The database cannot be reached or did not answer in time.

    If a commit raises it, the outcome is unknown: repeat only idempotent work.
    """

    is_counted = False
    """The pool that it concerns has seen it; a transaction around it is not at fault."""


class TenantUnavailable(DatabaseUnavailable, PartialOutage):
    """One of several shards is away, or has no valid copy of the tenant just now."""

    is_counted = True


class DatabaseBusy(DatabaseUnavailable):
    """All connections of this process are in use."""


class LoginRefused(DatabaseUnavailable):
    """The server refuses the login."""


class ReplicaFailed(DatabaseError):
    """A read replica failed during a read; the primary serves the next one."""


class StatementTimeout(DatabaseError):
    """The statement or its wait for a lock took too long."""


class DatabaseConflict(DatabaseError):
    """Another transaction was first; read the data again and retry."""


class RowRejected(DatabaseError):
    """A value or a row violates a constraint of the table."""


class NoPartition(RowRejected):
    """The table has no partition for the row's day."""


class DatabaseAccessDenied(DatabaseError):
    """The role lacks a permission, or the tenant is not proven."""


class UnknownTenant(DatabaseError):
    """The tenant does not exist."""

    def __init__(self, tenant: str) -> None:
        super().__init__(
            f"tenant {tenant!r} does not exist: check its name; most belong to 'default', "
            "and others begin with their first camera"
        )
        self.tenant = tenant


class UnknownShard(TenantUnavailable):
    """The tenant's shard is not configured on this machine."""


class MigrationError(DatabaseError):
    """A migration failed, or was changed after it had been applied."""


class IsolationError(DatabaseError):
    """A table with rows of tenants is open to other tenants."""
