"""Holds transactions back until the control role has migrated the database.

After an upgrade all roles start at once, and only control changes tables.
"""

import asyncio
from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager

from kilocam.core import Clock
from kilocam.core.database.errors import (
    DatabaseConflict,
    DatabaseError,
    DatabaseUnavailable,
    NoPartition,
    StatementTimeout,
    UnknownTenant,
)
from kilocam.core.database.named_queries import load_queries
from kilocam.core.database.pool import Pool

_SQL = load_queries("kilocam.core.database")
_WAIT_US = 10_000_000
_POLL_S = 0.1
_FENCE_MIGRATION = 6
_NOT_OF_THE_SCHEMA = (
    DatabaseUnavailable, StatementTimeout, DatabaseConflict, NoPartition, UnknownTenant,
)  # fmt: skip


class UpgradeWait:
    """Knows whether one database has the migrations `needed`: numbers by package."""

    def __init__(self, needed: Iterable[tuple[str, int]], clock: Clock) -> None:
        self._needed = dict(needed)
        self._clock = clock
        self._is_current = not self._needed
        self._until_us: int | None = None
        self.has_fence = True
        """False for a database from before shards, which no tenant can have left."""

    @asynccontextmanager
    async def guard(self, pool: Pool) -> AsyncIterator[None]:
        """Run the block when the database is migrated, or 10 s after it was first found behind.

        Control may run on a machine that is upgraded later, and most statements need nothing new.

        Raises:
            DatabaseUnavailable: the database does not answer, or is too old for a statement.
        """
        is_current = self._is_current or await self._wait(pool)
        try:
            yield
        except DatabaseError as error:
            if is_current or isinstance(error, _NOT_OF_THE_SCHEMA):
                raise
            raise DatabaseUnavailable(
                f"database {pool.where} is not upgraded yet ({error}): run this version of Kilocam "
                "with the role control"
            ) from error

    async def _wait(self, pool: Pool) -> bool:
        while not await self.has_migrations(pool):
            now_us = self._clock.monotonic_us()
            if self._until_us is None:
                self._until_us = now_us + _WAIT_US
            if now_us >= self._until_us:
                return False
            await asyncio.sleep(_POLL_S)
        self._is_current = True
        return True

    async def has_migrations(self, pool: Pool) -> bool:
        """Ask the database now."""
        try:
            async with pool.transaction({"search_path": "pg_catalog"}) as transaction:
                rows = await transaction.fetch(_SQL["applied_migrations"])
        except DatabaseUnavailable, StatementTimeout:
            raise
        except DatabaseError:  # it lacks even the function
            rows = []
        applied = {row["room"]: row["number"] for row in rows}
        self.has_fence = applied.get("database", 0) >= _FENCE_MIGRATION
        return all(applied.get(room, 0) >= number for room, number in self._needed.items())
