"""Ended sessions, used links and used codes of all API servers.

Each server checks requests against its own copy. Two key-value buckets hold all entries, and decide
which server was first with a link or code. Without the queue the database decides and holds the
entries. A server adds them to the buckets afterwards.
"""

import asyncio
import hashlib
import logging
from collections.abc import Callable, Mapping
from contextlib import aclosing, suppress
from dataclasses import dataclass

from kilocam.core import HOUR_US, RetryDelay, now_us
from kilocam.core.background import run_together
from kilocam.core.bus import Bus, BusError, KeyValueChange, KeyValueStore, RevisionConflict
from kilocam.fleet import (
    SYSTEM,
    Document,
    DocumentStore,
    FleetConflict,
    FleetError,
    FleetUnavailable,
)
from kilocam.fleet.access.peers import ApiPeers
from kilocam.fleet.accounts.revocations import Revocations

_SHORT_S, _LONG_S = 2 * 3600, 32 * 86_400
"""How long the buckets keep entries: an hour and more beyond their end, for clocks that differ."""
_SHORT_US = HOUR_US
_CLAIM_S = 1.5
_READ_DATABASE_S = 5
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class _Entry:
    name: str
    until_us: int

    @property
    def key(self) -> str:
        return hashlib.sha256(self.name.encode()).hexdigest()[:32]


class _StoredEntry(Document):
    """An entry that was made while the queue was away."""

    KIND = "ended session"
    MAX_COUNT = 100_000

    name: str
    until_us: int


class SharedRevocations:
    """Connects the `Revocations` of this process with the others; make it before entering `bus`."""

    def __init__(self, bus: Bus) -> None:
        self._short = bus.key_value("used_once", _Entry, max_age_s=_SHORT_S)
        self._long = bus.key_value("ended_sessions", _Entry, max_age_s=_LONG_S)
        self._unstored: dict[str, int] = {}
        self._loaded = {self._short: asyncio.Event(), self._long: asyncio.Event()}

    def attach(
        self,
        local: Revocations,
        peers: ApiPeers,
        documents: DocumentStore,
        learned: Callable[[str], None],
    ) -> None:
        """Share `local` from now on; `learned` gets each name that another server has added."""
        loop = asyncio.get_running_loop()
        self._local, self._documents, self._learned = local, documents, learned
        self._topic = peers.topic("revocations", dict[str, int], self._merge)

        def claim(name: str, until_us: int) -> bool:
            claiming = asyncio.run_coroutine_threadsafe(self._claim(_Entry(name, until_us)), loop)
            with suppress(TimeoutError):  # the process is stopping
                return claiming.result(4 * _CLAIM_S)
            return True

        local.claim = claim

    async def wait_loaded(self) -> None:
        """Wait until all entries that existed at the start are known."""
        for loaded in self._loaded.values():
            await loaded.wait()

    async def run(self) -> None:
        """Follow and fill the buckets, until cancelled."""
        retry = RetryDelay(_log, "sharing ended sessions", first_s=1, longest_s=5)
        await run_together(
            self._follow(self._short),
            self._follow(self._long),
            retry.repeat(self._store_late, every_s=1),
        )

    def _bucket(self, entry: _Entry) -> KeyValueStore[_Entry]:
        return self._short if entry.until_us - now_us() < _SHORT_US else self._long

    async def _claim(self, entry: _Entry) -> bool:
        try:
            async with asyncio.timeout(_CLAIM_S):
                await self._bucket(entry).update(entry.key, entry, 0)
        except RevisionConflict:
            return False
        except BusError, TimeoutError:
            self._unstored[entry.name] = entry.until_us
            if not await self._claim_in_database(entry):
                return False
        await self._topic.ask({entry.name: entry.until_us})
        return True

    async def _claim_in_database(self, entry: _Entry) -> bool:
        stored = _StoredEntry(id=entry.key, name=entry.name, until_us=entry.until_us)
        with suppress(FleetError, TimeoutError):  # without both, a server decides alone
            try:
                async with asyncio.timeout(_CLAIM_S):
                    await self._documents.put(SYSTEM, stored, replace=False)
            except FleetConflict:
                return False
        return True

    async def follow_database(self) -> None:
        """Take over the entries of servers that have lost the queue, until cancelled."""
        retry = RetryDelay(_log, "reading ended sessions", first_s=1, longest_s=_READ_DATABASE_S)
        await retry.repeat(self._read_database, every_s=_READ_DATABASE_S)

    async def _read_database(self) -> None:
        with suppress(FleetUnavailable):  # Health shows that already
            stored = await self._documents.list(SYSTEM, _StoredEntry)
            await self._merge({e.name: e.until_us for e in stored if e.until_us > now_us()})
            for expired in (each for each in stored if each.until_us + _SHORT_US < now_us()):
                await self._documents.remove(SYSTEM, _StoredEntry, expired.id)

    async def _store_late(self) -> None:
        for name, until_us in list(self._unstored.items()):
            entry = _Entry(name, until_us)
            if until_us > now_us():
                await self._bucket(entry).put(entry.key, entry)
            del self._unstored[name]

    async def _follow(self, bucket: KeyValueStore[_Entry]) -> None:
        """Take over the entries of a bucket, and refill it if it lacks some of ours."""
        first: dict[str, int] = {}
        loaded = self._loaded[bucket]
        async with aclosing(bucket.watch()) as changes:
            async for change in changes:
                if isinstance(change, KeyValueChange):
                    if change.value is None:
                        continue
                    entry = {change.value.name: change.value.until_us}
                    if loaded.is_set():
                        await self._merge(entry)
                    else:
                        first |= entry
                elif change.anew or not loaded.is_set():
                    await self._merge(first)
                    self._unstored |= {
                        name: until_us
                        for name, until_us in self._local.entries.items()
                        if name not in first and self._bucket(_Entry(name, until_us)) is bucket
                    }
                    first = {}
                    loaded.set()

    async def _merge(self, entries: Mapping[str, int]) -> None:
        if new := {name: until for name, until in entries.items() if name not in self._local}:
            for name in new:
                self._learned(name)
            await asyncio.to_thread(self._local.merge, new)
