"""Database access of the control role: schemas, all tenants, the outbox.

The login `kilocam_migrate` can read the rows of all tenants. Other roles use `TenantDatabase`,
which cannot.
"""

import copy
import logging
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from functools import cache
from typing import Self
from urllib.parse import urlsplit

from kilocam.core.database.credentials import MIGRATE, DatabaseSecrets, redact_url
from kilocam.core.database.errors import DatabaseError, IsolationError, TenantUnavailable
from kilocam.core.database.migration_runner import MigrationPackage, migrate
from kilocam.core.database.named_queries import load_queries
from kilocam.core.database.outbox import LOCAL_POLL_S, ChangeSignal, Outbox
from kilocam.core.database.pool import PoolLimits, connect
from kilocam.core.database.tenant_database import DatabaseLogin
from kilocam.core.database.tenant_placement import (
    HOME,
    MAIN_SCHEMA,
    SEARCH_PATH,
    Placement,
    SchemaLocation,
    Shard,
    check_shard_name,
    explain_misplacement,
)
from kilocam.core.database.transaction import Row, Transaction

_SQL = load_queries("kilocam.core.database")
_log = logging.getLogger(__name__)

DATABASE_MIGRATIONS = MigrationPackage("core.database", recorded_as="database")


@cache
def last_migrations(packages: tuple[MigrationPackage, ...]) -> tuple[tuple[str, int], ...]:
    """The recorded name and the last number of each package, for `Shard.migrations`."""
    last = [package.migrations()[-1] for package in (DATABASE_MIGRATIONS, *packages)]
    return tuple((each.room, each.number) for each in last)


@dataclass(slots=True)
class TenantRows:
    """What `read_tenants` found."""

    rows: list[Row] = field(default_factory=list)
    placements: dict[str, Placement] = field(default_factory=dict)
    """Tenants that are not at home, or have a fence on any shard."""
    away: set[str] = field(default_factory=set)
    """Tenants whose rows could not be read."""
    answered: set[str] = field(default_factory=set)
    """The shards that could be read."""


class ControlDatabase(DatabaseLogin):
    """Access to all tenants for migrations, camera assignments and the outbox."""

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
        is_local = len(shards) == 1 and not urlsplit(shards[0].url).hostname
        self._signal = ChangeSignal() if is_local else None
        self._fingerprints: dict[str, tuple[object, TenantRows]] = {}

    def only(self, shard: str) -> Self:
        """A view with the same connections whose only and default shard is `shard`."""
        view = copy.copy(self)
        view.shard_names = (shard,)
        return view

    async def migrate(self) -> list[str]:
        """Run missing migrations on every shard, then check isolation.

        Returns the names of the files. Call `bootstrap` for each shard first.

        Raises:
            MigrationError: a file failed, or was changed after it had been applied.
            IsolationError: a table is open to other tenants.
            ConfigError: a database is that of another shard.
        """
        ran: list[str] = []
        for shard in self.shard_names:
            url, location = self._shards.url(shard), SchemaLocation(shard=shard)
            ran += await migrate(url, location, DATABASE_MIGRATIONS.migrations())
            await self._install_name_and_key(shard)
            for package in self._packages:
                ran += await migrate(url, location, package.migrations())
            await self.only(shard).check_isolation()
        return ran

    async def schema_locations(self) -> list[SchemaLocation]:
        """The tables of each shard."""
        return [SchemaLocation(shard=shard) for shard in self.shard_names]

    async def read_tenants(self, read: Callable[[Transaction], Awaitable[list[Row]]]) -> TenantRows:
        """Read all shards, and keep the rows with a `tenant` only from its valid copy.

        Raises:
            DatabaseError: the home shard failed. Other shards only make their tenants `away`.
        """
        found, rows, epochs = TenantRows(), {}, {}
        for shard in self.shard_names:
            with suppress(*(() if shard == HOME else (DatabaseError,))):
                async with self.all_tenants(SchemaLocation(shard=shard)) as transaction:
                    if shard == HOME:
                        found.placements = await _load_placements(transaction)
                    elif await transaction.fetchval(_SQL["shard_name"]) != shard:
                        continue
                    # The directory before the rows, the fences after: no move was in between.
                    some, fences = await read(transaction), await transaction.fetch(_SQL["fences"])
                rows[shard], epochs[shard] = some, {row["tenant"]: row["epoch"] for row in fences}
        if fenced := set[str]().union(*epochs.values()) - found.placements.keys():
            async with self.all_tenants() as home:
                listed = await home.fetch(_SQL["listed_tenants"], list(fenced))
            found.placements |= {row["tenant"]: Placement() for row in listed}
        owners: dict[str, str | None] = {}
        for tenant, placed in found.placements.items():
            copies = {shard: each.get(tenant, 1) for shard, each in epochs.items()}
            is_valid = copies.get(placed.shard) == placed.epoch == max(copies.values())
            owners[tenant] = placed.shard if is_valid else None
        found.away, found.answered = {each for each in owners if not owners[each]}, set(rows)
        for shard, some in rows.items():
            found.rows += [
                row
                for row in some
                if "tenant" not in row or owners.get(row["tenant"], HOME) == shard
            ]
        return found

    async def fetch_tenants(self, sql: str, *args: object) -> TenantRows:
        """`read_tenants` for one statement."""
        return await self.read_tenants(lambda transaction: transaction.fetch(sql, *args))

    async def fetch_fingerprint(self, sql: str, *args: object) -> TenantRows:
        """`fetch_tenants` for a statement that is asked often, on tables with `wake_outbox`.

        While the outbox of a local server listens, it is repeated only after a notification or
        `LOCAL_POLL_S`. So an answer may miss a change of the last moment.
        """
        state = self._signal.state if self._signal else None
        version = state, args, time.monotonic() // LOCAL_POLL_S
        known = self._fingerprints.get(sql)
        if state is None or known is None or known[0] != version:
            known = self._fingerprints[sql] = version, await self.fetch_tenants(sql, *args)
        return known[1]

    async def misplaced_tenants(self) -> dict[str, str]:
        """A message for each tenant whose shard is unknown, or lacks the directory's epoch."""
        found = await self.fetch_tenants("select")
        messages = {}
        for tenant in sorted(found.away):
            placed = found.placements[tenant]
            try:
                self._shards.url(placed.shard)
            except TenantUnavailable as error:
                messages[tenant] = f"tenant {tenant!r}: {error}"
            if placed.shard in found.answered:
                messages[tenant] = explain_misplacement(tenant, placed)
        return messages

    async def reconcile_fences(self, shard: str) -> None:
        """After a restore, make the newest open copy of each tenant its only one."""
        location = SchemaLocation(shard=shard)
        async with self.all_tenants(location) as transaction:
            epochs = {
                row["tenant"]: row["epoch"] for row in await transaction.fetch(_SQL["fences"])
            }
        async with self.all_tenants(SchemaLocation()) as home:
            for row in await home.fetch(
                _SQL["follow_fences"], shard, [*epochs], [*epochs.values()]
            ):
                _log.warning(
                    "the home database was restored to before tenant %r moved to shard %r: "
                    "the newer copy there stays in use",
                    row["tenant"],
                    shard,
                )
            placements = await _load_placements(home)
        for tenant, placed in placements.items():
            if placed.shard != shard and 0 < epochs.get(tenant, 1) < placed.epoch:
                async with self.all_tenants(location) as transaction:
                    await transaction.execute(_SQL["close_old_copy"], tenant, placed.epoch)

    @asynccontextmanager
    async def all_tenants(
        self, location: SchemaLocation | None = None
    ) -> AsyncIterator[Transaction]:
        """A transaction that sees the rows of all tenants; by default in the first shard."""
        location = location or SchemaLocation(shard=self.shard_names[0])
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

    async def check_isolation(self) -> None:
        """Check every table that the app login can access, in every shard.

        Raises:
            IsolationError: a table lacks the policies of `kilocam.secure()`.
        """
        for shard in self.shard_names:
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
            Outbox(self._shards.pool(shard), self._shards.url(shard), self._signal)
            for shard in self.shard_names
        ]

    async def _install_name_and_key(self, shard: str) -> None:
        async with self.all_tenants(SchemaLocation(shard=shard)) as transaction:
            await transaction.execute(_SQL["name_shard"], shard)
            check_shard_name(shard, await transaction.fetchval(_SQL["shard_name"]))
            key_id = self._signer.key_id
            await transaction.execute(_SQL["context_key"], key_id, *self._signer.pads())
            await transaction.execute(_SQL["forget_other_context_keys"], key_id)


async def load_fenced_tenants(transaction: Transaction) -> set[str]:
    """Tenants whose rows on this shard control must leave alone: they move, or have moved."""
    return set(await transaction.fetchval(_SQL["fenced_tenants"]))


async def _load_placements(home: Transaction) -> dict[str, Placement]:
    rows = await home.fetch(_SQL["other_placements"])
    return {row["tenant"]: Placement(shard=row["shard"], epoch=row["epoch"]) for row in rows}
