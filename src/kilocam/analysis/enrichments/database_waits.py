"""Lets a request wait for its tenant's database while the requests of other tenants run."""

import asyncio
from collections.abc import Awaitable, Callable

from kilocam.analysis.retry import report_wait

MAX_RUNNING = 32
"""Requests of one enrichment. Each may hold footage, and wait for a connection."""
AWAY_S = 1.0
"""The pause of a tenant whose database has failed."""


class TenantTurns:
    """Runs one call at a time, but goes on when a call waits for the database."""

    def __init__(self, tasks: asyncio.TaskGroup) -> None:
        self.busy: set[str] = set()
        """Tenants that get no further call now."""
        self._tasks = tasks
        self._slots = asyncio.Semaphore(MAX_RUNNING)

    async def run(self, tenant: str, call: Callable[[], Awaitable[bool | None]]) -> None:
        """Return when the call has ended, or waits. Until its end, the tenant is `busy`.

        The call returns True if the database was away.
        """
        may_go_on = asyncio.Event()

        async def run_call() -> None:
            report_wait.set(may_go_on.set)
            try:
                was_away = await call()
            finally:
                self._slots.release()
                may_go_on.set()
            if was_away:
                await asyncio.sleep(AWAY_S)
            self.busy.discard(tenant)

        await self._slots.acquire()
        self.busy.add(tenant)
        self._tasks.create_task(run_call())
        await may_go_on.wait()
