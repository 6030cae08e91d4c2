"""Lets a request wait for its tenant's database while the requests of other tenants run."""

import asyncio
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from typing import override

from kilocam.analysis.retry import AttemptOutcome, Retry

SLOW_S = 0.05
"""A call of the database that takes longer no longer holds up other tenants."""
MAX_RUNNING = 32
"""Requests of one enrichment. Each may hold footage, and wait for a connection."""
AWAY_S = 1.0
"""The pause of a tenant whose database has failed."""
_report_wait: ContextVar[Callable[[], None]] = ContextVar("report_wait", default=lambda: None)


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
            _report_wait.set(may_go_on.set)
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


class ReportingRetry(Retry):
    """Tells `TenantTurns` of a slow call, and of the pause after a failed one."""

    @override
    async def attempt[T](self, operation: str, call: Awaitable[T]) -> T | AttemptOutcome:
        timer = asyncio.get_running_loop().call_later(SLOW_S, _report_wait.get())
        try:
            return await super().attempt(operation, call)
        finally:
            timer.cancel()

    @override
    async def wait_after_failure(self, operation: str, error: Exception) -> None:
        _report_wait.get()()
        await super().wait_after_failure(operation, error)
