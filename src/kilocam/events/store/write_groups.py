"""Lets callers that write windows of one tenant at the same time share a transaction.

A transaction has about ten statements, whether it writes one window or twenty.
"""

import asyncio
import math
from collections import defaultdict
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field

from kilocam.core.database import DatabaseError
from kilocam.events.kinds.analysis_results import WindowResult

GATHER_S = 0.25
"""Mean time between the starts of transactions while callers compete. A lone caller never waits."""
BURST = 4
"""Number of transactions that may start sooner than `GATHER_S` apart, so that the events of a small
installation do not wait."""


@dataclass(slots=True, eq=False)
class _Call:
    results: Sequence[WindowResult]
    outcome: bool | DatabaseError | None = None
    """Whether this call's transaction stored its windows, or its error; None until it was tried."""


@dataclass(slots=True)
class _TenantCalls:
    calls: list[_Call] = field(default_factory=list)
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    even_start_s: float = -math.inf
    """When the next transaction would start if all were exactly `gather_s` apart."""


class WriteGroups:
    """Joins concurrent writes of one tenant into one transaction, which the first caller runs.

    Tenants do not wait for each other.

    Args:
        write: stores results of one tenant in one transaction, and returns whether it did.
        gather_s: see `GATHER_S`.
    """

    def __init__(
        self, write: Callable[[Sequence[WindowResult]], Awaitable[bool]], gather_s: float = GATHER_S
    ) -> None:
        self._write = write
        self._gather_s = gather_s
        self._tenants: defaultdict[str, _TenantCalls] = defaultdict(_TenantCalls)

    async def write(self, results: Sequence[WindowResult]) -> bool:
        """Write one tenant's results with those of other callers; return whether that worked."""
        tenant, call = self._tenants[results[0].window.tenant], _Call(results)
        tenant.calls.append(call)
        try:
            async with tenant.lock:
                if call.outcome is None:
                    await self._write_group(tenant)
        finally:
            tenant.calls.remove(call)
        if isinstance(call.outcome, DatabaseError):
            raise call.outcome
        return bool(call.outcome)

    async def _write_group(self, tenant: _TenantCalls) -> None:
        clock = asyncio.get_running_loop().time
        await asyncio.sleep(max(0.0, tenant.even_start_s - BURST * self._gather_s - clock()))
        started_s, group = clock(), [call for call in tenant.calls if call.outcome is None]
        outcome: bool | DatabaseError
        try:
            outcome = await self._write([each for call in group for each in call.results])
        except DatabaseError as error:
            outcome = error
        for call in group:
            call.outcome = outcome
        if len(tenant.calls) > 1:
            tenant.even_start_s = max(tenant.even_start_s, started_s) + self._gather_s
