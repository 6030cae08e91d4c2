"""Live feed of a tenant's event changes for any number of listeners, with one database reader.

A listener keeps only its cursor, so no queue can fill up. A slow listener reads the recent changes
from memory, or from the database if it is further behind. Notifications only wake the reader.
Events always come from the database in order, so a listener can continue after any interruption.
"""

import asyncio
import logging
from bisect import bisect_left, bisect_right
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing, suppress
from dataclasses import dataclass, field

from kilocam.core import RetryDelay
from kilocam.core.background import cancel_tasks, wait_for_event
from kilocam.core.database.transaction import reading_through
from kilocam.events.errors import EventsNotFound
from kilocam.events.search.event_queries import EventQueries
from kilocam.events.types import ChangeCursor, Event

_log = logging.getLogger(__name__)

MAX_KEPT_CHANGES = 1_000
"""Maximum number of recent changes of one tenant that are held in memory."""
BATCH = 200
POLL_S = 1.0
"""Poll interval without notifications."""
MIN_READ_INTERVAL_S = 0.2
"""Minimum mean time between two reads of the database, so that many changes cost few queries."""
_BURST_READS = 4
"""Number of reads that may come sooner than `MIN_READ_INTERVAL_S`, so that a few changes do not
wait."""
IDLE_READER_S = 30.0
"""A tenant's reader goes on for this time after its last listener left, so that a reloaded page
still finds it."""
_FIRST_RETRY_S, _LONGEST_RETRY_S = 2.0, 4.0

ChangeNotifications = Callable[[str], AsyncGenerator[object]]
"""Yields an item whenever events of a tenant change. Notifications may be lost."""


@dataclass(slots=True)
class _Channel:
    """A tenant's recent changes: all after `since`."""

    reader: asyncio.Task[None] | None = None
    since: ChangeCursor | None = None
    changes: list[Event] = field(default_factory=list)
    listeners: int = 0
    idle_since: float = 0.0
    news: asyncio.Event = field(default_factory=asyncio.Event)
    """Set when changes were added, and then replaced by a new `asyncio.Event` for the next ones."""

    def add(self, more: tuple[Event, ...]) -> None:
        self.changes.extend(more)
        surplus = len(self.changes) - MAX_KEPT_CHANGES
        if surplus > 0:
            self.since = self.changes[surplus - 1].changed
            del self.changes[:surplus]
        self.wake_listeners()

    def wake_listeners(self) -> None:
        """Wake all listeners."""
        self.news.set()
        self.news = asyncio.Event()


class ChangeFeed:
    """The live changes of one process; an async context manager that owns the readers."""

    def __init__(
        self, event_queries: EventQueries, notifications: ChangeNotifications | None = None
    ) -> None:
        self.queries = event_queries
        self._notifications = notifications
        self._channels: dict[str, _Channel] = {}
        self.stopped = False

    def stop(self) -> None:
        """End all waits: `next` returns at once from now on."""
        self.stopped = True
        for channel in self._channels.values():
            channel.news.set()

    async def __aenter__(self) -> ChangeFeed:
        return self

    async def __aexit__(self, *_: object) -> None:
        await cancel_tasks([c.reader for c in self._channels.values() if c.reader is not None])
        self._channels.clear()

    async def latest_cursor(self, tenant: str) -> ChangeCursor:
        """The cursor for a listener that wants new changes only."""
        return await self.queries.latest_cursor(tenant)

    async def next(self, tenant: str, after: ChangeCursor, wait_s: float) -> tuple[Event, ...]:
        """Return the changes after a cursor, or nothing if none arrive within `wait_s`.

        They end with the last change of a transaction.

        Raises:
            EventsError: the database is unavailable, or the tenant does not exist.
        """
        channel = self._listen(tenant)
        try:
            if wait_s < 1 and (found := await self._after(tenant, channel, after)):
                return found  # so short a timeout would end before the database has answered
            with suppress(TimeoutError):
                async with asyncio.timeout(wait_s):
                    while True:
                        news = channel.news
                        found = await self._after(tenant, channel, after)
                        if found or self.stopped:
                            return found
                        await news.wait()
            return ()
        finally:
            channel.listeners -= 1
            channel.idle_since = asyncio.get_running_loop().time()

    async def _after(
        self, tenant: str, channel: _Channel, after: ChangeCursor
    ) -> tuple[Event, ...]:
        if channel.since is None or after < channel.since:
            with reading_through(None):  # the listener's cursor must pass what it may not see
                return (await self._read_transactions(tenant, after))[0]
        at = bisect_right(channel.changes, after, key=lambda event: event.changed)
        end = at + BATCH
        if end < len(channel.changes):
            end = bisect_right(
                channel.changes, _transaction(channel.changes[end - 1]), key=_transaction
            )
        batch = channel.changes[at:end]
        newest = {event.id: event for event in batch}  # as the database has only the last version
        return tuple(event for event in batch if newest[event.id] is event)

    async def _read_transactions(
        self, tenant: str, after: ChangeCursor
    ) -> tuple[tuple[Event, ...], bool]:
        """The next changes up to the end of a transaction, and whether there are further ones."""
        found = page = await self.queries.changes(tenant, after, limit=BATCH)
        while len(page) == BATCH:
            if whole_count := bisect_left(found, _transaction(found[-1]), key=_transaction):
                return found[:whole_count], True
            page = await self.queries.changes(tenant, found[-1].changed, limit=BATCH)
            found += page
        return found, False

    def _listen(self, tenant: str) -> _Channel:
        channel = self._channels.setdefault(tenant, _Channel())
        channel.listeners += 1
        if channel.reader is None or channel.reader.done():
            with reading_through(None):  # it reads for all listeners, whoever is the first
                reading = self._read(tenant, channel)
                channel.reader = asyncio.create_task(reading, name=f"feed {tenant}")
        return channel

    async def _read(self, tenant: str, channel: _Channel) -> None:
        """Read changes while the tenant has listeners, and `IDLE_READER_S` longer."""
        notified = asyncio.Event()
        notifications = asyncio.create_task(self._wait_for_notifications(tenant, notified))
        delay = _retry_delay(tenant, "reading event changes")
        clock = asyncio.get_running_loop().time
        channel.idle_since = even_read_s = clock()
        try:
            while self._wanted(channel):
                was_notified, news = notified.is_set(), channel.news
                notified.clear()
                try:
                    await self._take(tenant, channel)
                except EventsNotFound:
                    return
                except Exception as error:  # noqa: BLE001 - the edge of a task
                    await delay.wait(error)
                else:
                    delay.succeeded()
                even_read_s = max(even_read_s, clock()) + MIN_READ_INTERVAL_S
                await asyncio.sleep(even_read_s - _BURST_READS * MIN_READ_INTERVAL_S - clock())
                # An older transaction may have hidden the change.
                wait_s = MIN_READ_INTERVAL_S if was_notified and not news.is_set() else POLL_S
                await wait_for_event(notified, wait_s)
        finally:
            notifications.cancel()
            self._channels.pop(tenant, None)

    def _wanted(self, channel: _Channel) -> bool:
        quiet_s = asyncio.get_running_loop().time() - channel.idle_since
        return channel.listeners > 0 or quiet_s < IDLE_READER_S

    async def _take(self, tenant: str, channel: _Channel) -> None:
        if channel.since is None:
            channel.since = await self.queries.latest_cursor(tenant)
            channel.wake_listeners()  # a listener may have missed changes before this cursor
        has_more = True
        while has_more:
            last = channel.changes[-1].changed if channel.changes else channel.since
            found, has_more = await self._read_transactions(tenant, last)
            if found:
                channel.add(found)

    async def _wait_for_notifications(self, tenant: str, notified: asyncio.Event) -> None:
        if self._notifications is None:
            return
        delay = _retry_delay(tenant, "receiving change notifications")
        while True:
            try:
                async with aclosing(self._notifications(tenant)) as items:
                    async for _ in items:
                        delay.succeeded()
                        notified.set()
                raise ConnectionError("the notifications ended")
            except Exception as error:  # noqa: BLE001 - the edge of a task; polling goes on
                await delay.wait(error)


def _retry_delay(tenant: str, operation: str) -> RetryDelay:
    name = f"tenant {tenant}: {operation}"
    return RetryDelay(_log, name, first_s=_FIRST_RETRY_S, longest_s=_LONGEST_RETRY_S, tenant=tenant)


def _transaction(event: Event) -> int:
    return event.changed.transaction
