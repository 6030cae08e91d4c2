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
"""

import asyncio
import math
import random
import secrets
import time
from collections import Counter
from collections.abc import Mapping
from contextlib import aclosing, suppress
from dataclasses import dataclass

from kilocam.bus.errors import BusConflict, BusUnavailable, RevisionConflict
from kilocam.bus.fair_shares import ShareClaim, divide_partitions
from kilocam.bus.key_value import KeyValueChange, KeyValueStore, KeyValueSynced
from kilocam.bus.task_restarter import TaskRestarter

_EXIT_TIMEOUT_S = 3.0
_NOBODY = ""
_WEIGHT = " weight="
_NOT_CONNECTED = (BusUnavailable, BusConflict)
"""There is no connection; `BusConnection` has logged the reason."""


@dataclass(frozen=True, slots=True)
class LeaseValue:
    """The value of both kinds of keys: a holder and a growing number.

    Release 0.2.0 refuses further fields. So a holder's own key has its weight after the name.
    """

    holder: str
    epoch: int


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
    epoch: int
    revision: int
    give_back_by: float = math.inf


@dataclass(slots=True)
class _Seen:
    revision: int
    at: float
    weight: int | None = None


class LeaseSet:
    """The leases of one holder; use it as an async context.

    Args:
        bucket: the bucket with the leases.
        holder: name of this holder; `name` adds a unique suffix.
        predecessor: the `name` of a holder that has certainly ended; its partitions are free at
            once.
        ttl_s: a holder that does not renew for this long counts as dead.
        partitions: number of partitions.
        weight: how much this holder can work, compared with the others.
        restarter: restarts failed tasks.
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
        restarter: TaskRestarter,
    ) -> None:
        self._bucket = bucket
        self._me = f"{holder}-{secrets.token_hex(4)}"
        self._predecessor = predecessor
        self._ttl_s = ttl_s
        self._partitions = partitions
        self._weight = weight
        self._names = {str(partition) for partition in range(partitions)}
        self._restarter = restarter
        self._held: dict[int, _Held] = {}
        self._leases: dict[int, tuple[LeaseValue, int]] = {}
        self._epochs: dict[int, int] = {}
        self._holders: dict[str, _Seen] = {}
        self._synced = False
        self._valid_until = -math.inf
        self._renewals = 0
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
        return {partition: held.epoch for partition, held in self._held.items()}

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
            with suppress(*_NOT_CONNECTED, RevisionConflict):
                await self._write(partition, LeaseValue(_NOBODY, held.epoch), held.revision)

    async def __aenter__(self) -> "LeaseSet":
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
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._restarter.run_forever("watching leases", self._watch))
            tasks.create_task(self._restarter.run_forever("renewing leases", self._renew))
            tasks.create_task(self._restarter.run_forever("deciding on leases", self._decide_often))

    # Changes by other holders

    async def _watch(self) -> None:
        async with aclosing(self._bucket.watch()) as changes:
            async for change in changes:
                match change:
                    case KeyValueSynced():
                        self._on_synced(anew=change.anew)
                    case KeyValueChange():
                        self._on_change(change)

    def _on_synced(self, *, anew: bool) -> None:
        if anew:
            self._leases.clear()
            self._holders.clear()
            self._revoke_all()
        for seen in self._holders.values():  # No renewal could arrive during an outage.
            seen.at = time.monotonic()
        self._synced = True

    def _on_change(self, change: KeyValueChange[LeaseValue]) -> None:
        kind, _, name = change.key.partition(".")
        if kind == "holder":
            if change.value is None:
                self._holders.pop(name, None)
            else:
                self._saw(name, change.value, change.revision)
        elif change.value is not None and name in self._names:
            self._on_lease(int(name), change.value, change.revision)

    def _saw(self, holder: str, value: LeaseValue, revision: int) -> None:
        seen = self._holders.get(holder)
        if seen is None or seen.revision < revision:
            text = value.holder.partition(_WEIGHT)[2]
            weight = int(text) if text.isdecimal() else None
            self._holders[holder] = _Seen(revision, time.monotonic(), weight)

    def _on_lease(self, partition: int, mark: LeaseValue, revision: int) -> None:
        known = self._leases.get(partition)
        if known is not None and known[1] >= revision:
            return
        self._leases[partition] = (mark, revision)
        self._epochs[partition] = max(mark.epoch, self._epochs.get(partition, 0))
        held = self._held.get(partition)
        if held is not None and revision > held.revision:
            self._revoke(partition)

    # Own decisions

    async def _renew(self) -> None:
        while True:
            sent = time.monotonic()
            self._renewals += 1
            value = LeaseValue(f"{self._me}{_WEIGHT}{self._weight}", self._renewals)
            with suppress(*_NOT_CONNECTED):
                await self._bucket.put(f"holder.{self._me}", value)
                self._valid_until = sent + self._ttl_s
            await asyncio.sleep(self._ttl_s / 4)

    async def _decide_often(self) -> None:
        while True:
            if time.monotonic() >= self._valid_until:
                self._revoke_all()
            elif self._synced:
                with suppress(*_NOT_CONNECTED):
                    await self._decide()
            await asyncio.sleep(self._ttl_s / 20)

    async def _decide(self) -> None:
        await self._remove_predecessor()
        now = time.monotonic()
        live = {name for name, seen in self._holders.items() if now - seen.at < self._ttl_s}
        live.add(self._me)
        fair = self._fair_share(live)
        self._request_return(len(self._held) - fair, now)
        for partition in [p for p, held in self._held.items() if held.give_back_by <= now]:
            if (
                held := self._held.get(partition)
            ) is not None:  # it may have been released meanwhile
                self._queue_change(LeaseRevoked(partition, held.epoch))
                await self.release(partition)
        wanted = fair - len(self._held)
        if wanted > 0:
            await self._take(live, wanted)
        await self._give_up_strays()
        await self._forget_dead(live)

    def _fair_share(self, live: set[str]) -> int:
        counts = Counter(mark.holder for mark, _ in self._leases.values())
        names = sorted(live)
        if len(names) > self._partitions:  # a standby does not wait for one that may have died
            names.sort(key=lambda name: name != self._me)
        claims = {
            name: ShareClaim(self._weight, len(self._held))
            if name == self._me
            else ShareClaim(self._holders[name].weight, counts[name])
            for name in names
        }
        return divide_partitions(self._partitions, claims)[self._me]

    async def _remove_predecessor(self) -> None:
        """Delete the predecessor's key, or other holders would reserve its share of partitions."""
        if self._predecessor in self._holders:
            await self._bucket.delete(f"holder.{self._predecessor}")
            self._holders.pop(self._predecessor, None)

    def _request_return(self, surplus: int, now: float) -> None:
        asked = sum(1 for held in self._held.values() if held.give_back_by < math.inf)
        for partition, held in reversed(list(self._held.items())):
            if asked >= surplus:
                return
            if held.give_back_by == math.inf:
                held.give_back_by = now + self._ttl_s
                self._queue_change(LeaseReturnRequested(partition, held.epoch))
                asked += 1

    async def _take(self, live: set[str], wanted: int) -> None:
        others = live - {self._me}
        free = [
            partition
            for partition in range(self._partitions)
            if partition not in self._held and self._holder(partition) not in others
        ]
        chosen = random.sample(free, min(wanted, len(free)))
        holders = {self._holder(partition) for partition in chosen} - {_NOBODY, self._me}
        alive = {holder for holder in holders if not await self._surely_dead(holder)}
        await asyncio.gather(*(self._acquire(p) for p in chosen if self._holder(p) not in alive))

    def _holder(self, partition: int) -> str:
        return self._leases[partition][0].holder if partition in self._leases else _NOBODY

    async def _surely_dead(self, holder: str) -> bool:
        """Read the holder's key again: this process may have been frozen and missed renewals."""
        if holder == self._predecessor:
            return True
        entry = await self._bucket.get(f"holder.{holder}")
        seen = self._holders.get(holder)
        if entry is None or (seen is not None and seen.revision == entry.revision):
            return True
        self._saw(holder, entry.value, entry.revision)
        return False

    async def _acquire(self, partition: int) -> None:
        mark, revision = self._leases.get(partition, (LeaseValue(_NOBODY, 0), 0))
        epoch = max(mark.epoch, self._epochs.get(partition, 0)) + 1
        try:
            revision = await self._write(partition, LeaseValue(self._me, epoch), revision)
        except RevisionConflict:
            return  # Another holder was faster; the watch will report it.
        self._held[partition] = _Held(epoch, revision)
        self._queue_change(LeaseGranted(partition, epoch))

    async def _write(self, partition: int, mark: LeaseValue, revision: int) -> int:
        revision = await self._bucket.update(f"partition.{partition}", mark, revision)
        self._on_lease(partition, mark, revision)
        return revision

    async def _give_up_strays(self) -> None:
        """Release partitions in our name that we do not hold, after a release without an answer."""
        for partition, (mark, revision) in list(self._leases.items()):
            if mark.holder == self._me and partition not in self._held:
                with suppress(RevisionConflict):
                    await self._write(partition, LeaseValue(_NOBODY, mark.epoch), revision)

    async def _forget_dead(self, live: set[str]) -> None:
        named = {mark.holder for mark, _ in self._leases.values()}
        for name in self._holders.keys() - live - named:
            # During the last deletion the watch may have removed this holder, or seen it renew.
            seen = self._holders.get(name)
            if seen is None or time.monotonic() - seen.at < self._ttl_s:
                continue
            del self._holders[name]
            with suppress(RevisionConflict):
                await self._bucket.delete(f"holder.{name}", seen.revision)

    def _revoke_all(self) -> None:
        for partition in list(self._held):
            self._revoke(partition)

    def _revoke(self, partition: int) -> None:
        self._queue_change(LeaseRevoked(partition, self._held.pop(partition).epoch))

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
