"""Publishes committed messages at least once, in order within a tenant.

`drain` does this: 1. lock up to 16 tenants with messages, the oldest first, and skip tenants that
another process has locked; 2. read their oldest messages; 3. publish them, in order within a tenant
and in parallel between tenants; 4. delete the published ones in a transaction of their own; 5.
unlock the tenants. After a crash the remaining messages are published again.

The locks are advisory, and the transaction that holds them changes no row. So it gets no
transaction number and does not delay readers of changes, even if the queue is frozen.

Messages are ordered by id. Two open transactions may commit in the other order. A message written
after reading another one always follows it.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from itertools import groupby
from operator import attrgetter
from typing import Any

from kilocam.core import RetryDelay
from kilocam.core.background import wait_for_event
from kilocam.core.database.errors import DatabaseError
from kilocam.core.database.named_queries import load_queries
from kilocam.core.database.pool import Pool, PoolLimits, connect
from kilocam.core.database.tenant_placement import SEARCH_PATH
from kilocam.core.database.transaction import Transaction

_SQL = load_queries("kilocam.core.database")

_log = logging.getLogger(__name__)
_TENANTS = 16
_BATCH = 256
_PUBLISH_S = 20.0
"""Time limit for publishing a batch; it is below Postgres's idle_in_transaction_session_timeout."""
_POLL_S = 1.0
LOCAL_POLL_S = 10.0  # for a server on this machine, whose notifications are not lost unnoticed


@dataclass(frozen=True, slots=True, kw_only=True)
class OutboxMessage:
    """A message to be published.

    `id` is unique in its shard and grows: use it to drop duplicates.
    """

    id: int
    tenant: str
    topic: str
    body: dict[str, Any]
    """JSON, defined by the package that wrote it."""
    created_us: int


Publish = Callable[[OutboxMessage], Awaitable[None]]
PublishTogether = Callable[[Sequence[OutboxMessage]], Awaitable[int]]
"""Publishes a tenant's first messages in one call and returns their number. The rest go through
`Publish` one by one."""


@dataclass(slots=True)
class ChangeSignal:
    """Tells whether a table with the trigger `wake_outbox` may have changed."""

    state: object = None
    """A new object after each notification; None while no outbox listens."""


class Outbox:
    """Publishes the messages in one shard's outbox table.

    Pass `signal` only if the database server is on this machine; the outbox then polls less often.
    """

    def __init__(self, pool: Pool, url: str, signal: ChangeSignal | None = None) -> None:
        self._pool, self._url, self._signal = pool, url, signal
        self.failures = 0
        """Number of publishing rounds that failed since the start."""
        self._was_full = False
        """The last batch reached a limit, so more messages may wait."""

    async def drain(self, publish: Publish, together: PublishTogether | None = None) -> int:
        """Publish one batch; returns the number of messages, 0 if none wait.

        If `publish` raises, the messages published before are deleted first.
        """
        failed: list[Exception] = []
        context = {"search_path": SEARCH_PATH}
        async with self._pool.transaction(context) as holding:
            messages = await self._take(holding)
            done: list[int] = []
            tenants = groupby(messages, key=attrgetter("tenant"))
            by_tenant = [list(of_one) for _, of_one in tenants]
            await asyncio.gather(
                *(_publish_all(m, publish, together, done, failed) for m in by_tenant)
            )
            if done:
                # No wait for the disk: if a power cut undoes this, messages are published again.
                unsynced = {**context, "synchronous_commit": "off"}
                async with self._pool.transaction(unsynced) as transaction:
                    await transaction.execute(_SQL["outbox_done"], done)
        if failed:
            raise failed[0]
        return len(done)

    async def waiting(self) -> tuple[int, int | None]:
        """Number of waiting messages, and the time of the oldest one in microseconds."""
        async with self._pool.transaction({"search_path": SEARCH_PATH}) as transaction:
            row = await transaction.fetchrow(_SQL["outbox_waiting"])
        return (row["waiting"], row["oldest_us"]) if row else (0, None)

    async def run(self, publish: Publish, together: PublishTogether | None = None) -> None:
        """Publish messages until cancelled, on notification and at intervals.

        Errors are counted and logged, and the round is repeated after up to 5 s.
        """
        retry = RetryDelay(_log, "publishing from the outbox", first_s=0.25, longest_s=5.0)
        while True:
            try:
                await self._publish_while_connected(publish, together, retry)
            except Exception as error:  # noqa: BLE001 - the edge of a task; counted, repeated
                self.failures += 1
                await retry.wait(error)

    async def _publish_while_connected(
        self, publish: Publish, together: PublishTogether | None, retry: RetryDelay
    ) -> None:
        """Listen for notifications of new messages; raises when that connection ends."""
        signal, notified = self._signal or ChangeSignal(), asyncio.Event()
        connection = await connect(self._url, "kilocam-outbox", PoolLimits())

        def notify(*_: object) -> None:
            notified.set()
            signal.state = None if connection.is_closed() else object()

        connection.add_termination_listener(notify)
        try:
            await connection.add_listener("kilocam_outbox", notify)
            notify()
            while True:
                notified.clear()
                while await self.drain(publish, together) and self._was_full:
                    retry.succeeded()
                await wait_for_event(notified, LOCAL_POLL_S if self._signal else _POLL_S)
                if connection.is_closed():
                    raise DatabaseError(
                        "the database closed the connection for outbox notifications"
                    )
                retry.succeeded()
        finally:
            signal.state = None
            connection.terminate()

    async def _take(self, transaction: Transaction) -> list[OutboxMessage]:
        """Lock some tenants with waiting messages, and read their oldest messages.

        Reading is a later statement than locking, so it misses what the last lock holder has
        deleted.
        """
        waiting = [row["tenant"] for row in await transaction.fetch(_SQL["outbox_tenants"])]
        tenants: list[str] = []
        while waiting and len(tenants) < _TENANTS:
            some = waiting[: _TENANTS - len(tenants)]
            del waiting[: len(some)]
            owned = await transaction.fetch(_SQL["outbox_own"], some)
            tenants += [row["tenant"] for row in owned]
        if not tenants:
            return []
        rows = await transaction.fetch(_SQL["outbox_rows"], tenants, _BATCH)
        self._was_full = len(tenants) == _TENANTS or len(rows) == _BATCH
        messages = [OutboxMessage(**row) for row in rows]
        return sorted(messages, key=attrgetter("tenant", "id"))


async def _publish_all(
    messages: list[OutboxMessage],
    publish: Publish,
    together: PublishTogether | None,
    done: list[int],
    failed: list[Exception],
) -> None:
    try:
        async with asyncio.timeout(_PUBLISH_S):
            count = await together(messages) if together else 0
            done += [message.id for message in messages[:count]]
            for message in messages[count:]:
                await publish(message)
                done.append(message.id)
    except Exception as error:  # noqa: BLE001 - handed to the caller after the commit
        failed.append(error)
