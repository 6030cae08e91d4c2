"""What the role `control` does for one shard. Each has its own tasks, so none waits for another."""

import asyncio
import logging
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from itertools import takewhile

from kilocam.core import DAY_US, RetryDelay, now_us
from kilocam.core.bus import Bus, BusError
from kilocam.core.database import (
    HOME,
    ControlDatabase,
    DatabaseError,
    DatabaseUnavailable,
    LongTransactionCheck,
    OutboxMessage,
    Shard,
    bootstrap,
)
from kilocam.core.failures import task_failure
from kilocam.core.tasks import Work, supervise
from kilocam.events import (
    EVENTS_TOPIC,
    EventChange,
    PartitionMaintenance,
    continue_change_numbers,
    create_partitions,
    create_requested_partitions,
)
from kilocam.events.retention.event_expiry import EventRetention
from kilocam.events.retention.rule_file import RetentionRuleCopy
from kilocam.events.retention.storage_reports import oldest_reported_footage
from kilocam.events.store.change_numbers import follow_failovers
from kilocam.run.installation.installation import Installation
from kilocam.run.installation.message_schemas import event_subject

_log = logging.getLogger(__name__)
_CHECK_EVERY_S = 5.0
_RETENTION_EVERY_S = 60.0
_MAINTAIN_EVERY_S = 600.0
_SOON_DELETED_US = 2 * DAY_US
"""Partitions that are deleted within this time get no maintenance."""
_SEND_S = 10.0


class ShardWork:
    """Migrates a shard, publishes its outbox, and maintains its partitions.

    `keep_us` gives the longest retention of all cameras. `is_acting` tells whether this process
    does the work that only one control process may do.
    """

    def __init__(
        self,
        shard: Shard,
        installation: Installation,
        control: ControlDatabase,
        bus: Bus,
        *,
        rules: RetentionRuleCopy,
        bootstrapping: asyncio.Lock,
        keep_us: Callable[[], int],
        is_acting: Callable[[], bool],
    ) -> None:
        self._shard = shard
        self._installation = installation
        self._all = control
        self._control = control.only(shard.name)
        self._bus = bus
        self._bootstrapping = bootstrapping
        self._keep_us = keep_us
        self._is_acting = is_acting
        self._long_transactions = LongTransactionCheck(self._control)
        self._events = EventRetention(
            self._control,
            installation.footage,
            keep_us,
            elsewhere=partial(oldest_reported_footage, control),
            rules=lambda: rules.cameras,
        )
        self._retry = RetryDelay(_log, f"checking shard {shard.name!r}", first_s=1, longest_s=5)
        self._prepared = asyncio.Event()
        self.tried = asyncio.Event()
        """Set after the first attempt to prepare the shard."""

    @property
    def problem(self) -> str:
        """Why the shard's events wait; empty if they do not."""
        problem = self._retry.problem or self._long_transactions.problem
        is_named = problem and len(self._all.shard_names) > 1
        return f"shard {self._shard.name!r}: {problem}" if is_named else problem

    async def migrate(self) -> None:
        """Create or update the roles and tables."""
        async with self._bootstrapping:  # shards on one server share their roles
            await bootstrap(self._shard.url, self._installation.database_secrets, self._shard.name)
        await self._control.migrate()

    async def open_for_events(self) -> None:
        """After `migrate`: create what analysts wait for."""
        await create_partitions(self._control, now_us(), 1)  # retention adds the later days
        await self._continue_change_numbers()
        self._prepared.set()

    async def run(self, rules_known: asyncio.Event) -> None:
        """Work until cancelled. Nothing is deleted before `rules_known` is set."""
        async with asyncio.TaskGroup() as group:

            def start(name: str, work: Work) -> None:
                group.create_task(supervise(f"{name} in shard {self._shard.name}", work))

            check = partial(self._retry.repeat, self._check, every_s=_CHECK_EVERY_S)
            start("checking the database", check)
            await self._prepared.wait()
            [outbox] = self._control.outboxes()
            start("publishing events", partial(outbox.run, self._publish, self._publish_together))
            if self._shard.name != HOME or self._installation.settings.database.url:
                start("watching for a failover", partial(follow_failovers, self._control))
            await rules_known.wait()
            start("deleting old events", self._apply_retention_regularly)
            start("indexing past days", self._maintain_partitions_regularly)

    async def _check(self) -> None:
        try:
            # A shard may come back from a backup of an older version, or after days.
            if self._shard.name != HOME and (self._retry.failures or not self._prepared.is_set()):
                await self.migrate()
                await self.open_for_events()
            await self._long_transactions.check()
            if len(self._all.shard_names) > 1:
                with suppress(DatabaseUnavailable):  # home has its own check
                    await self._all.reconcile_fences(self._shard.name)
        finally:
            self.tried.set()

    async def _continue_change_numbers(self) -> None:
        """Keep change numbers increasing after a failover or a restored backup."""
        marker = self._installation.data.restore_marker
        restored = self._shard.name == HOME and await asyncio.to_thread(marker.exists)
        await continue_change_numbers(self._control, restored=restored)
        if restored:
            await asyncio.to_thread(marker.unlink)

    async def _apply_retention_regularly(self) -> None:
        """Create partitions of events, and delete old events, also from the queue.

        This is a task of its own because a running `pg_dump` can block it for hours.
        """
        every_s = _RETENTION_EVERY_S
        retry = RetryDelay(_log, "updating event partitions", first_s=every_s, longest_s=every_s)
        while True:
            try:
                await self._continue_change_numbers()  # a failover can happen at any time
                if self._is_acting():
                    await self._events.run_once()
                    if self._shard.name == HOME:
                        await self._bus.limit_age(self._keep_us(), now_us())
            except (DatabaseError, BusError) as error:
                await retry.wait(error)
            else:
                retry.succeeded()
                await asyncio.sleep(every_s)

    async def _maintain_partitions_regularly(self) -> None:
        """Build the indexes of past days, and fold their windows."""
        maintenance = PartitionMaintenance(self._control)
        failure = task_failure(f"indexing past days in shard {self._shard.name}", "database")
        while True:
            await asyncio.sleep(_MAINTAIN_EVERY_S)
            if not self._is_acting():
                continue
            oldest_us = max(0, now_us() - self._keep_us() + _SOON_DELETED_US)
            try:
                count = await maintenance.run(now_us(), oldest_us)
            except DatabaseError as error:
                _log.warning("past days were not indexed or folded, retry in 10 min: %s", error)
                failure.report(str(error), valid_s=3 * _MAINTAIN_EVERY_S)
            else:
                failure.clear()
                if count:
                    _log.info("%d embedding indexes of past days were built", count)

    async def _publish(self, message: OutboxMessage) -> None:
        """Publish changes of events on the queue; other messages have no readers there."""
        if await create_requested_partitions(
            self._all, message.tenant, message.topic, message.body
        ):
            return
        if _is_change(message):
            subject, change, id_ = self._for_queue(message)
            await self._bus.send(subject, change, id=id_, deadline_s=_SEND_S)

    async def _publish_together(self, messages: Sequence[OutboxMessage]) -> int:
        return await self._bus.send_in_order(map(self._for_queue, takewhile(_is_change, messages)))

    def _for_queue(self, message: OutboxMessage) -> tuple[str, EventChange, str]:
        """Subject, value and id of the change of an event; outbox ids repeat between shards."""
        change = EventChange.from_body(message.body)
        shard = "" if self._shard.name == HOME else f"{self._shard.name}/"
        return event_subject(change), change, f"{message.tenant}/{shard}{message.id}"


def _is_change(message: OutboxMessage) -> bool:
    return message.topic.partition(".")[0] == EVENTS_TOPIC
