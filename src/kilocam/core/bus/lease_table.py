"""What one holder knows of a bucket of leases: who is alive, and who has which partition."""

import time
from collections import Counter
from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from dataclasses import dataclass

from kilocam.core.bus.errors import RevisionConflict
from kilocam.core.bus.key_value import KeyValueChange, KeyValueStore

NOBODY = ""
DIVIDED = "divided"
"""The holder of a partition whose subpartitions are leased instead (`partition_division.py`)."""
_WEIGHT = " weight="


@dataclass(frozen=True, slots=True)
class LeaseValue:
    """The value of both kinds of keys: a holder and a growing number.

    In a holder's own key, `holder` has the weight after the name: `NAME weight=4`.
    """

    holder: str
    epoch: int


@dataclass(frozen=True, slots=True)
class LeaseEntry:
    """The holder and epoch of one partition, as stored at one revision of its key."""

    partition: int
    holder: str = NOBODY
    epoch: int = 0
    revision: int = 0


@dataclass(slots=True)
class _Seen:
    revision: int
    at: float
    weight: int


class LeaseTable:
    """This holder's copy of the lease bucket, kept current by a watch and by its own writes.

    Args:
        bucket: the bucket with the leases.
        me: unique name of this holder.
        predecessor: the name of a holder that has certainly ended.
        ttl_s: a holder that does not renew for this long counts as dead.
        on_lease: gets each new state of a partition.
    """

    def __init__(
        self,
        bucket: KeyValueStore[LeaseValue],
        *,
        me: str,
        predecessor: str,
        ttl_s: float,
        on_lease: Callable[[LeaseEntry], None],
    ) -> None:
        self._bucket = bucket
        self._me = me
        self._predecessor = predecessor
        self._ttl_s = ttl_s
        self._on_lease = on_lease
        self._leases: dict[int, LeaseEntry] = {}
        self._epochs: dict[int, int] = {}
        """The highest epoch seen for each partition. It is kept when the bucket is created again,
        so that epochs never fall."""
        self._holders: dict[str, _Seen] = {}
        self._renewals = 0

    # Changes that the watch reports

    def apply(self, change: KeyValueChange[LeaseValue]) -> None:
        """Take note of a changed key."""
        kind, _, name = change.key.partition(".")
        if kind == "holder":
            if change.value is None:
                self._holders.pop(name, None)
            elif name != DIVIDED:
                self._note_holder(name, change.value, change.revision)
        elif change.value is not None and name.isdecimal():
            self._note_lease(int(name), change.value, change.revision)

    def clear(self) -> None:
        """Forget all keys, because the bucket was made again."""
        self._leases.clear()
        self._holders.clear()

    def restart_timers(self) -> None:
        """Give each holder a whole lease time: no renewal could arrive during an outage."""
        for seen in self._holders.values():
            seen.at = time.monotonic()

    def _note_holder(self, holder: str, value: LeaseValue, revision: int) -> None:
        seen = self._holders.get(holder)
        if seen is None or seen.revision < revision:
            text = value.holder.partition(_WEIGHT)[2]
            weight = int(text) if text.isdecimal() else 1
            self._holders[holder] = _Seen(revision, time.monotonic(), weight)

    def _note_lease(self, partition: int, value: LeaseValue, revision: int) -> None:
        if self.entry(partition).revision < revision:
            entry = LeaseEntry(partition, value.holder, value.epoch, revision)
            self._leases[partition] = entry
            self._epochs[partition] = max(value.epoch, self._epochs.get(partition, 0))
            self._on_lease(entry)

    # Holders

    async def renew(self, holder: str, weight: int) -> None:
        """Show the others that a holder is alive."""
        self._renewals += 1
        value = LeaseValue(f"{holder}{_WEIGHT}{weight}", self._renewals)
        await self._bucket.put(f"holder.{holder}", value)

    def live_weights(self) -> dict[str, int]:
        """The weight of each holder that has renewed in time."""
        since = time.monotonic() - self._ttl_s
        return {name: seen.weight for name, seen in self._holders.items() if seen.at > since}

    async def remove_predecessor(self) -> None:
        """Delete the predecessor's key, or other holders would reserve its share of partitions."""
        if self._predecessor in self._holders:
            await self._bucket.delete(f"holder.{self._predecessor}")
            self._holders.pop(self._predecessor, None)

    async def forget_dead(self, needed: Collection[str]) -> None:
        """Delete the keys of dead holders, except those that are still needed."""
        for name in self._holders.keys() - needed:
            # During the last deletion the watch may have removed this holder, or seen it renew.
            seen = self._holders.get(name)
            if seen is None or time.monotonic() - seen.at < self._ttl_s:
                continue
            del self._holders[name]
            with suppress(RevisionConflict):
                await self._bucket.delete(f"holder.{name}", seen.revision)

    async def _is_surely_dead(self, holder: str) -> bool:
        """Read the holder's key again: this process may have been frozen and missed renewals."""
        if holder == self._predecessor:
            return True
        entry = await self._bucket.get(f"holder.{holder}")
        seen = self._holders.get(holder)
        if entry is None:
            return True
        if seen is not None and seen.revision == entry.revision:
            return time.monotonic() - seen.at >= self._ttl_s
        self._note_holder(holder, entry.value, entry.revision)
        return False

    # Partitions

    def entry(self, partition: int) -> LeaseEntry:
        """The last known state of a partition."""
        return self._leases.get(partition) or LeaseEntry(partition)

    def entries_of(self, holder: str) -> list[LeaseEntry]:
        """The leases that name a holder as their owner."""
        return [entry for entry in self._leases.values() if entry.holder == holder]

    def count_by_holder(self, partitions: Iterable[int]) -> Counter[str]:
        """How many of these partitions each holder has."""
        return Counter(self.entry(partition).holder for partition in partitions)

    async def without_live_holder(self, entries: Collection[LeaseEntry]) -> list[LeaseEntry]:
        """Those entries whose holder is nobody, this process, or confirmed to be dead."""
        holders = {entry.holder for entry in entries} - {NOBODY, self._me}
        alive = {holder for holder in holders if not await self._is_surely_dead(holder)}
        return [entry for entry in entries if entry.holder not in alive]

    async def assign(self, entry: LeaseEntry, holder: str) -> LeaseEntry | None:
        """Give a partition to a holder by compare-and-set, and return its new entry.

        Returns None if another process changed the key before this write, or right after it.
        """
        epoch = max(entry.epoch, self._epochs.get(entry.partition, 0)) + (holder == self._me)
        value = LeaseValue(holder, epoch)
        try:
            revision = await self._bucket.update(
                f"partition.{entry.partition}", value, entry.revision
            )
        except RevisionConflict:
            return None  # Another holder was faster; the watch will report it.
        self._note_lease(entry.partition, value, revision)
        written = self.entry(entry.partition)
        return written if written.revision == revision else None
