"""Lets a vision-language model judge the events that wait in the queue of checks."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection
from dataclasses import dataclass, field
from functools import partial

from kilocam.alerts.check_queue import MAX_CHECK_S, CheckQueue
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.core import KilocamError, RetryDelay
from kilocam.events.errors import EventsNotFound
from kilocam.events.search.event_queries import EventQueries
from kilocam.events.store.change_feed import ChangeFeed
from kilocam.events.types import Event
from kilocam.events.visibility.audience import for_outside
from kilocam.events.visibility.picture_checks import PictureChecks

_POLL_S = 1.0
_IDLE_POLL_S = 5.0
"""Interval at which the checker looks for new tenants, and for a tenant's first condition with a
description."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class AlertChecker:
    """Runs the queued picture checks one at a time; tenants take turns, and so do their cameras.

    Any number of processes may run it. If none does, matches are reported as "not checked".
    """

    queue: CheckQueue
    searches: SavedSearchStore
    events: EventQueries
    feed: ChangeFeed
    judge: PictureChecks
    tenants: Callable[[], Awaitable[Collection[str]]]
    on_alert: Callable[[str], None]
    """Called with the tenant when the model has confirmed a match, so that it is sent at once."""
    _turn: asyncio.Lock = field(default_factory=asyncio.Lock, init=False)
    """Held during a check. The lock serves its waiters in order, so tenants take turns."""
    _served: dict[str, list[str]] = field(default_factory=dict, init=False)

    async def run(self) -> None:
        """Work until cancelled, with a task for each tenant."""
        started: dict[str, asyncio.Task[None]] = {}

        async def follow_tenants() -> None:
            tenants = set(await self.tenants())
            for tenant in started.keys() - tenants:
                started.pop(tenant).cancel()
                self._served.pop(tenant, None)
            for tenant in tenants - started.keys():
                name = f"tenant {tenant}: checking alerts"
                work = _repeat(name, partial(self._watch, tenant), tenant)
                started[tenant] = tasks.create_task(work)

        async with asyncio.TaskGroup() as tasks:
            await _repeat("listing tenants for alerts", follow_tenants)

    async def check_next(self, tenant: str) -> bool:
        """Make the tenant's next check; return whether there was one."""
        await self.searches.catch_up(tenant)
        if not await self.queue.has_waiting(tenant):
            return False
        async with self._turn:
            served = self._served.get(tenant, [])
            if (check := await self.queue.claim(tenant, served)) is None:
                return False
            self._served[tenant] = [*(e for e in served if e != check.camera), check.camera]
            try:
                with for_outside(tenant):
                    event = await self.events.event(tenant, check.event)
            except EventsNotFound:  # withdrawn or hidden: alerts without an event are left out
                return True
            fits = await self._judge(tenant, event, check.description)
        await self.queue.settle(tenant, check, event, fits=fits)
        if fits:
            self.on_alert(tenant)
        return True

    async def _watch(self, tenant: str) -> None:
        """Run a tenant's checks, as long as it has descriptions and this machine a vision model."""
        while (await self.judge.models()).vision and not self.feed.stopped:
            if not await self.searches.has_descriptions(tenant):
                return
            await self.judge.keep_loaded()
            cursor = await self.feed.latest_cursor(tenant)
            if not await self.check_next(tenant):
                await self.feed.next(tenant, cursor, _POLL_S)

    async def _judge(self, tenant: str, event: Event, description: str) -> bool | None:
        try:
            async with asyncio.timeout(MAX_CHECK_S + 1):
                return await self.judge.check_event(tenant, event, description, MAX_CHECK_S)
        except (KilocamError, TimeoutError) as error:
            _log.warning("tenant %s: event %s was not checked: %r", tenant, event.id, error)
            return None


async def _repeat(name: str, step: Callable[[], Awaitable[None]], tenant: str = "") -> None:
    retry = RetryDelay(_log, name, first_s=1, longest_s=10, tenant=tenant)
    await retry.repeat(step, every_s=_IDLE_POLL_S)
