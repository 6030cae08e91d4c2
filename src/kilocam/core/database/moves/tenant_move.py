"""The steps that move a tenant to another shard; see `docs/design/database.md`."""

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass

from kilocam.core.database.control_database import ControlDatabase
from kilocam.core.database.errors import DatabaseError, StatementTimeout
from kilocam.core.database.moves.tenant_copy import RETRY_LOCK_S, TenantCopy, end_row_log
from kilocam.core.database.moves.tenant_rows import CountRows, delete_rows, list_tables, row_session
from kilocam.core.database.named_queries import load_queries
from kilocam.core.database.tenant_placement import HOME
from kilocam.core.database.transaction import Transaction

_SQL = load_queries("kilocam.core.database.moves")


@dataclass(frozen=True, slots=True)
class TenantMove:
    """Run `copy`, then either `undo`, or `switch` and `delete_source`. All can be repeated."""

    control: ControlDatabase
    confirm: Callable[[], Awaitable[object]]
    """Raises if another process has taken over this move."""
    tenant: str
    source: str
    target: str
    epoch: int
    """Of the tenant on the source."""

    async def copy(self, count: CountRows) -> float:
        """Leave two equal copies, both closed; returns the `monotonic` start of the pause."""
        async with self._take_over(self.source) as source:
            await self._set_fence(source, "mark_source", self.source)
            async with self._take_over(self.target) as target:
                await self._set_fence(target, "close_fence", self.target)
                copy = TenantCopy(source, target, self.tenant)
                await copy.copy_tables(count)
                while True:
                    with suppress(StatementTimeout):  # a transaction is long, or its process frozen
                        return await self._close_source(source, copy)
                    await asyncio.sleep(RETRY_LOCK_S)

    async def switch(self) -> None:
        """Name the target in the directory, and open it."""
        async with row_session(self.control, HOME) as home:
            await home.execute(_SQL["switch_directory"], self.tenant, self.epoch, self.target)
        async with row_session(self.control, self.target) as target:
            if not await target.fetchval(_SQL["open_target"], self.tenant, self.epoch):
                raise self._contradiction(self.target)

    async def delete_source(self, count: CountRows) -> None:
        """Delete the old rows."""
        await self._delete_copy(self.source, count)

    async def undo(self) -> None:
        """Open the source, also if the target is down, and delete the copy."""
        async with self._take_over(self.source) as source:
            is_valid = await source.execute(_SQL["mark_source"], self.tenant, self.epoch, False)
            await end_row_log(source, self.tenant)
        if is_valid:
            await self._delete_copy(self.target, lambda _: None)

    async def _close_source(self, source: Transaction, copy: TenantCopy) -> float:
        await copy.raise_numbers()  # with a gap, so that the pause needs no lock on the target
        await copy.replay_log()
        lock = await source.fetchval("select fence_lock($1)", self.tenant)
        paused = time.monotonic()
        await source.execute(_SQL["pause"].format(lock=lock))
        try:
            await copy.replay_log(until_below=1)
            await copy.raise_numbers()
            await self._set_fence(source, "close_fence", self.source)
        except StatementTimeout:  # in all other cases, the lock ends with the session
            await source.execute(_SQL["resume"].format(lock=lock))
            raise
        return paused

    async def _delete_copy(self, shard: str, count: CountRows) -> None:
        async with self._take_over(shard) as session:
            if await session.execute(_SQL["close_fence"], self.tenant, self.epoch, False):
                await end_row_log(session, self.tenant)
                await delete_rows(session, await list_tables(session), self.tenant, count)

    @asynccontextmanager
    async def _take_over(self, shard: str) -> AsyncIterator[Transaction]:
        """A session that has ended that of an earlier mover, which may wake at any time."""
        async with row_session(self.control, shard) as session:
            await session.execute(_SQL["end_other_mover"], self.tenant)
            await session.execute(_SQL["lock_mover"], self.tenant)
            await self.confirm()
            yield session

    async def _set_fence(self, session: Transaction, query: str, shard: str) -> None:
        if not await session.execute(_SQL[query], self.tenant, self.epoch, True):
            raise self._contradiction(shard)

    def _contradiction(self, shard: str) -> DatabaseError:
        return DatabaseError(
            f"tenant {self.tenant!r}: shard {shard!r} contradicts the directory, as after a "
            "restore; run `kilocam doctor`"
        )
