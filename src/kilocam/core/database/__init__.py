"""Access to Postgres: logins, tenant isolation, placement of tenants, migrations and the outbox.

Owns: the directory of tenants and the fence, connection pools, the proof of the tenant,
roles, the migration runner, SQL functions for row security and partitions, the outbox.
Never does: interpret rows; each package has its own `.sql` files and queries.
Start reading at: `tenant_database.py`, then `migrations/0001_base.sql`.
"""

from kilocam.core.database.batches import BATCH_BLOBS, BATCH_ROWS, delete_in_batches
from kilocam.core.database.bootstrap import bootstrap, has_other_keys
from kilocam.core.database.control_database import (
    ControlDatabase,
    last_migrations,
    load_fenced_tenants,
)
from kilocam.core.database.credentials import (
    ADMIN,
    DatabaseSecrets,
    check_url,
    redact_url,
    scram_verifier,
    socket_url,
)
from kilocam.core.database.error_mapping import map_database_errors
from kilocam.core.database.errors import (
    DatabaseConflict,
    DatabaseError,
    DatabaseUnavailable,
    IsolationError,
    LoginRefused,
    NoPartition,
    RowRejected,
    StatementTimeout,
    TenantUnavailable,
    UnknownShard,
    UnknownTenant,
)
from kilocam.core.database.last_known import LastKnownRows, load_last_known
from kilocam.core.database.long_transactions import LongTransactionCheck
from kilocam.core.database.migration_runner import MigrationPackage
from kilocam.core.database.outbox import Outbox, OutboxMessage
from kilocam.core.database.pool import PoolLimits, ping
from kilocam.core.database.tenant_database import TenantDatabase, repeat_on_primary
from kilocam.core.database.tenant_placement import HOME, SYSTEM, SchemaLocation, Shard
from kilocam.core.database.transaction import Row, Transaction, integer_array, text_array

__all__ = [
    "ADMIN",
    "BATCH_BLOBS",
    "BATCH_ROWS",
    "HOME",
    "SYSTEM",
    "ControlDatabase",
    "DatabaseConflict",
    "DatabaseError",
    "DatabaseSecrets",
    "DatabaseUnavailable",
    "IsolationError",
    "LastKnownRows",
    "LoginRefused",
    "LongTransactionCheck",
    "MigrationPackage",
    "NoPartition",
    "Outbox",
    "OutboxMessage",
    "PoolLimits",
    "Row",
    "RowRejected",
    "SchemaLocation",
    "Shard",
    "StatementTimeout",
    "TenantDatabase",
    "TenantUnavailable",
    "Transaction",
    "UnknownShard",
    "UnknownTenant",
    "bootstrap",
    "check_url",
    "delete_in_batches",
    "has_other_keys",
    "integer_array",
    "last_migrations",
    "load_fenced_tenants",
    "load_last_known",
    "map_database_errors",
    "ping",
    "redact_url",
    "repeat_on_primary",
    "scram_verifier",
    "socket_url",
    "text_array",
]
