"""Database access of the control role: schemas, all tenants, the outbox.

The login `kilocam_migrate` can read the rows of all tenants. Other roles use `TenantDatabase`,
which cannot.
"""

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from functools import cache

from kilocam.database.credentials import MIGRATE, DatabaseSecrets, redact_url
from kilocam.database.errors import DatabaseError, IsolationError
from kilocam.database.migration_runner import MigrationPackage, migrate
from kilocam.database.named_queries import load_queries
from kilocam.database.outbox import Outbox
from kilocam.database.pool import PoolLimits, connect
from kilocam.database.tenant_database import DatabaseLogin
from kilocam.database.tenant_placement import (
    MAIN_SCHEMA,
    SEARCH_PATH,
    Placement,
    SchemaLocation,
    Shard,
    check_shard_name,
    explain_misplacement,
)
from kilocam.database.transaction import Transaction

_SQL = load_queries("kilocam.database")

DATABASE_MIGRATIONS = MigrationPackage("database")


@cache
def last_migrations(packages: tuple[MigrationPackage, ...]) -> tuple[tuple[str, int], ...]:
    """The recorded name and the last number of each package, for `Shard.migrations`."""
    last = [package.migrations()[-1] for package in (DATABASE_MIGRATIONS, *packages)]
    return tuple((each.room, each.number) for each in last)


class ControlDatabase(DatabaseLogin):
    """Access to all tenants for migrations, camera assignments, the outbox and rebuilding."""

    def __init__(
        self,
        shards: tuple[Shard, ...],
        secrets: DatabaseSecrets,
        packages: Sequence[MigrationPackage],
        *,
        limits: PoolLimits | None = None,
    ) -> None:
        super().__init__(shards, secrets, MIGRATE, limits)
        self._packages = tuple(packages)

    async def migrate(self, *shards: str) -> list[str]:
        """Run missing migrations on `shards`, by default on all, then check isolation.

        Returns the names of the files. Call `bootstrap` for each shard first.

        Raises:
            MigrationError: a file failed, or was changed after it had been applied.
            IsolationError: a table is open to other tenants.
            ConfigError: a database is that of another shard.
        """
        ran: list[str] = []
        for shard in shards or self.shard_names:
            url, location = self._shards.url(shard), SchemaLocation(shard=shard)
            ran += await migrate(url, location, DATABASE_MIGRATIONS.migrations())
            await self._install_name_and_key(shard)
            for package in self._packages:
                ran += await migrate(url, location, package.migrations())
            await self.check_isolation(shard)
        return ran

    async def schema_locations(self) -> list[SchemaLocation]:
        """The tables of each shard."""
        return [SchemaLocation(shard=shard) for shard in self.shard_names]

    async def misplaced_tenants(self) -> dict[str, str]:
        """A message for each tenant whose shard answers, but lacks the directory's epoch."""
        async with self.all_tenants() as transaction:
            placed = await transaction.fetch(_SQL["other_placements"])
        found = {}
        for location in await self.schema_locations():
            with suppress(DatabaseError):
                async with self.all_tenants(location) as transaction:
                    rows = await transaction.fetch(_SQL["fences"])
                epochs = {row["tenant"]: row["epoch"] * row["is_open"] for row in rows}
                for tenant, shard, epoch in (row.values() for row in placed):
                    if shard == location.shard and epochs.get(tenant, 1) != epoch:
                        found[tenant] = explain_misplacement(
                            tenant, Placement(shard=shard, epoch=epoch)
                        )
        return found

    @asynccontextmanager
    async def all_tenants(
        self, location: SchemaLocation | None = None
    ) -> AsyncIterator[Transaction]:
        """A transaction that sees the rows of all tenants; by default in the home shard."""
        location = location or SchemaLocation()
        context = {"search_path": SEARCH_PATH}
        async with self._shards.pool(location.shard).transaction(context) as transaction:
            yield transaction

    @asynccontextmanager
    async def session(
        self, location: SchemaLocation, *, statement_s: float
    ) -> AsyncIterator[Transaction]:
        """Run statements in `location` outside any transaction, with their own time limit.

        For long maintenance beside other users: `create index concurrently`, `vacuum`. The
        session's advisory locks end with it.

        Raises:
            DatabaseUnavailable: the connection failed.
        """
        url = self._shards.url(location.shard)
        connection = await connect(url, "kilocam-tidy", PoolLimits(statement_s=statement_s))
        try:
            transaction = Transaction(connection, redact_url(url), statement_s + 1)
            await transaction.execute(_SQL["look_in"], SEARCH_PATH)
            yield transaction
        finally:
            connection.terminate()

    async def sizes(self, location: SchemaLocation | None = None) -> dict[str, tuple[int, int]]:
        """Bytes on disk by table, including all partitions: rows, and indexes."""
        async with self.all_tenants(location) as transaction:
            rows = await transaction.fetch(_SQL["sizes"], MAIN_SCHEMA)
        return {row["name"]: (row["rows"], row["indexes"]) for row in rows}

    async def make_partition(self, location: SchemaLocation, table: str, day: str) -> str:
        """Create the partition of a UTC day (`2026-11-23`) if it is missing; returns its name."""
        async with self.all_tenants(location) as transaction:
            return str(await transaction.fetchval(_SQL["make_partition"], table, day))

    async def check_isolation(self, *shards: str) -> None:
        """Check every table that the app login can access, in `shards` or in all.

        Raises:
            IsolationError: a table lacks the policies of `kilocam.secure()`.
        """
        for shard in shards or self.shard_names:
            async with self.all_tenants(SchemaLocation(shard=shard)) as transaction:
                exposed = await transaction.fetch(_SQL["exposed"])
            if exposed:
                first = exposed[0]
                raise IsolationError(
                    f"table {first['name']} in database shard {shard!r} is open to other "
                    f"tenants: {first['why']}; close it with kilocam.secure()"
                )

    def outboxes(self) -> list[Outbox]:
        """The outbox of each shard."""
        return [
            Outbox(self._shards.pool(shard.name), self._shards.url(shard.name))
            for shard in self._shards.all
        ]

    async def _install_name_and_key(self, shard: str) -> None:
        async with self.all_tenants(SchemaLocation(shard=shard)) as transaction:
            await transaction.execute(_SQL["name_shard"], shard)
            check_shard_name(shard, await transaction.fetchval(_SQL["shard_name"]))
            key_id = self._signer.key_id
            await transaction.execute(_SQL["context_key"], key_id, *self._signer.pads())
            await transaction.execute(_SQL["forget_other_context_keys"], key_id)
