"""Leases: each partition has at most one holder, and partitions of a dead holder are taken over.

L1  A holder renews one key of its own. The key of a partition contains its holder and an epoch. So
    a renewal costs one write per holder, not one per partition.
L2  A holder is dead if its key has not changed for `ttl_s` by the watcher's monotonic clock, and
    reading the key again confirms it. Clocks of machines are never compared. A predecessor is dead
    at once: the process that started us has seen it end. Its successor deletes its key, so that
    all others know.
L3  A holder that could not renew for `ttl_s` has lost all leases. The time counts from when it sent
    its last acknowledged renewal. Watchers count from when they saw that renewal, which is later.
    So the holder stops before another one takes over.
L4  Every change of a partition's key is a compare-and-set on its revision. The epoch grows by one
    at each grant and never falls.
L5  Each holder takes up to its share, which follows its weight (`fair_shares.py`). A holder with
    more is asked to return the surplus, and releases it within `ttl_s`.
L6  Many holders lease subpartitions instead (`partition_division.py`). A holder is asked to return
    all that it has of the other kind.
"""

import asyncio
import math
import random
import secrets
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import aclosing, suppress
from dataclasses import dataclass
from functools import partial

from kilocam.core.background import align_pause, run_together
from kilocam.core.bus.errors import BusConflict, BusUnavailable, RevisionConflict
from kilocam.core.bus.fair_shares import ShareClaim, divide_partitions
from kilocam.core.bus.key_value import KeyValueChange, KeyValueStore, KeyValueSynced
from kilocam.core.bus.lease_table import NOBODY, LeaseEntry, LeaseTable, LeaseValue
from kilocam.core.bus.partition_division import DIVIDE_ABOVE, PartitionDivision
from kilocam.core.ids import subpartitions_of
from kilocam.core.tasks import supervise

_NOT_CONNECTED = (BusUnavailable, BusConflict)
"""There is no connection; `BusConnection` has logged the reason."""
_EXIT_TIMEOUT_S = 3.0
"""Time limit for returning all leases at the end; those that remain expire."""


@dataclass(frozen=True, slots=True)
class LeaseGranted:
    """This process holds the partition from now on."""

    partition: int
    epoch: int


@dataclass(frozen=True, slots=True)
class LeaseReturnRequested:
    """Another holder needs the partition: finish the work, then call `release`."""

    partition: int
    epoch: int


@dataclass(frozen=True, slots=True)
class LeaseRevoked:
    """The lease has ended: stop at once."""

    partition: int
    epoch: int


LeaseChange = LeaseGranted | LeaseReturnRequested | LeaseRevoked


@dataclass(slots=True)
class _Held:
    entry: LeaseEntry
    give_back_by: float = math.inf


class LeaseSet:
    """The leases of one holder; use it as an async context.

    Args:
        bucket: the bucket with the leases.
        holder: name of this holder; `name` adds a unique suffix.
        predecessor: the `name` of a holder that has certainly ended; its partitions are free at
            once.
        ttl_s: a holder that does not renew for this long counts as dead.
        partitions: number of partitions.
        weight: this holder's capacity, relative to that of the others.
        divide_above: with more holders than this, subpartitions are leased.
        on_restart: called when a failed task is started again.
    """

    def __init__(
        self,
        bucket: KeyValueStore[LeaseValue],
        *,
        holder: str,
        predecessor: str = "",
        ttl_s: float,
        partitions: int,
        weight: int = 1,
        divide_above: int = DIVIDE_ABOVE,
        on_restart: Callable[[], None],
    ) -> None:
        self._bucket = bucket
        self._me = f"{holder}-{secrets.token_hex(4)}"
        self._ttl_s = ttl_s
        self._weight = weight
        self._supervise = partial(supervise, is_endless=True, on_restart=on_restart)
        self._table = LeaseTable(
            bucket, me=self._me, predecessor=predecessor, ttl_s=ttl_s, on_lease=self._on_lease
        )
        self._division = PartitionDivision(
            self._table, me=self._me, partitions=partitions, divide_above=divide_above
        )
        self._held: dict[int, _Held] = {}
        self._synced = False
        self._valid_until = -math.inf
        self._changes: list[LeaseChange] = []
        self._changed = asyncio.Event()
        self._tasks: asyncio.Task[None] | None = None

    @property
    def name(self) -> str:
        """Unique name of this holder; its successor passes it as `predecessor`."""
        return self._me

    @property
    def held(self) -> Mapping[int, int]:
        """The partitions held at this moment, with their epochs."""
        if time.monotonic() >= self._valid_until:
            return {}
        return {partition: held.entry.epoch for partition, held in self._held.items()}

    async def next(self) -> LeaseChange:
        """Wait for the next change; grants that were revoked before they were read are left out."""
        while not self._changes:
            self._changed.clear()
            await self._changed.wait()
        return self._changes.pop(0)

    async def release(self, partition: int) -> None:
        """Return a partition after finishing its work."""
        held = self._held.pop(partition, None)
        if held is not None:
            with suppress(*_NOT_CONNECTED):
                await self._table.assign(held.entry, NOBODY)

    async def __aenter__(self) -> LeaseSet:
        self._tasks = asyncio.create_task(self._run())
        return self

    async def __aexit__(self, *_: object) -> None:
        if self._tasks is not None:
            self._tasks.cancel()
            await asyncio.wait([self._tasks])
        with suppress(TimeoutError, *_NOT_CONNECTED, RevisionConflict):
            async with asyncio.timeout(_EXIT_TIMEOUT_S):
                await asyncio.gather(*(self.release(partition) for partition in list(self._held)))
                await self._bucket.delete(f"holder.{self._me}")

    async def _run(self) -> None:
        await run_together(
            self._supervise("watching leases", self._watch),
            self._supervise("renewing leases", self._renew_often),
            self._supervise("deciding on leases", self._decide_often),
        )

    # Changes by other holders

    async def _watch(self) -> None:
        async with aclosing(self._bucket.watch()) as changes:
            async for change in changes:
                match change:
                    case KeyValueSynced():
                        self._on_synced(anew=change.anew)
                    case KeyValueChange():
                        self._table.apply(change)

    def _on_synced(self, *, anew: bool) -> None:
        if anew:
            self._table.clear()
            self._revoke_all()
        self._table.restart_timers()
        self._synced = True

    def _on_lease(self, entry: LeaseEntry) -> None:
        held = self._held.get(entry.partition)
        if held is not None and entry.revision > held.entry.revision:
            self._revoke(entry.partition)
        for partition in subpartitions_of(entry.partition):
            if partition in self._held and not self._division.can_lease(partition):
                self._revoke(partition)

    # Own decisions

    async def _renew_often(self) -> None:
        while True:
            with suppress(*_NOT_CONNECTED):
                await self._renew()
            await asyncio.sleep(self._ttl_s / 4)

    async def _renew(self) -> None:
        sent = time.monotonic()
        await self._table.renew(self._me, self._weight)
        self._valid_until = sent + self._ttl_s

    async def _decide_often(self) -> None:
        while True:
            if time.monotonic() >= self._valid_until:
                self._revoke_all()
            elif self._synced:
                with suppress(*_NOT_CONNECTED):
                    await self._decide()
            await asyncio.sleep(align_pause(self._ttl_s / 20))

    async def _decide(self) -> None:
        table, division = self._table, self._division
        await table.remove_predecessor()
        weights = table.live_weights() | {self._me: self._weight}
        division.decide(weights)
        held = [partition for partition in self._held if partition in division.partitions]
        fair = (
            self._fair_share(weights, len(held)) if len(weights) > 1 else len(division.partitions)
        )
        self._request_return(held, fair)
        await self._release_overdue()
        await division.change_free_partitions(weights)
        if fair > len(held):
            await self._take(weights, fair - len(held))
        await self._give_up_strays()
        await table.forget_dead({*weights, *table.count_by_holder(division.partitions)})

    def _fair_share(self, weights: Mapping[str, int], held_count: int) -> int:
        partitions = self._division.partitions
        counts = {**self._table.count_by_holder(partitions), self._me: held_count}
        names = sorted(weights)
        if len(names) > len(partitions):  # a standby does not wait for one that may have died
            names.sort(key=lambda name: name != self._me)
        claims = {name: ShareClaim(weights[name], counts.get(name, 0)) for name in names}
        return divide_partitions(len(partitions), claims)[self._me]

    def _request_return(self, wanted: Sequence[int], fair: int) -> None:
        """Ask this process to return its surplus: all leases but the `fair` oldest in `wanted`."""
        unasked = [each for each, held in self._held.items() if held.give_back_by == math.inf]
        kept = [partition for partition in unasked if partition in wanted][:fair]
        for partition in reversed(unasked):
            if partition not in kept:
                held = self._held[partition]
                held.give_back_by = time.monotonic() + self._ttl_s
                self._queue_change(LeaseReturnRequested(partition, held.entry.epoch))

    async def _release_overdue(self) -> None:
        now = time.monotonic()
        for partition in [each for each, held in self._held.items() if held.give_back_by <= now]:
            if held := self._held.get(partition):  # it may have been released meanwhile
                self._queue_change(LeaseRevoked(partition, held.entry.epoch))
                await self.release(partition)

    async def _take(self, live: Collection[str], count: int) -> None:
        entries = map(
            self._table.entry, filter(self._division.can_lease, self._division.partitions)
        )
        free = [entry for entry in entries if entry.holder not in live]
        chosen = await self._table.without_live_holder(random.sample(free, min(count, len(free))))
        await asyncio.gather(*map(self._acquire, chosen))

    async def _acquire(self, free: LeaseEntry) -> None:
        entry = await self._table.assign(free, self._me)
        if entry is not None and self._division.can_lease(entry.partition):
            self._held[entry.partition] = _Held(entry)
            self._queue_change(LeaseGranted(entry.partition, entry.epoch))

    async def _give_up_strays(self) -> None:
        """Free partitions that name this holder although it does not hold them.

        That happens when a write was stored but its acknowledgement was lost.
        """
        for entry in self._table.entries_of(self._me):
            if entry.partition not in self._held:
                await self._table.assign(entry, NOBODY)

    def _revoke_all(self) -> None:
        for partition in list(self._held):
            self._revoke(partition)

    def _revoke(self, partition: int) -> None:
        self._queue_change(LeaseRevoked(partition, self._held.pop(partition).entry.epoch))

    def _queue_change(self, change: LeaseChange) -> None:
        """Queue a change; at most three per partition are unread."""
        if isinstance(change, LeaseRevoked):
            same = (
                LeaseGranted(change.partition, change.epoch),
                LeaseReturnRequested(change.partition, change.epoch),
            )
            unseen = same[0] in self._changes
            self._changes = [kept for kept in self._changes if kept not in same]
            if unseen:
                return
        self._changes.append(change)
        self._changed.set()
