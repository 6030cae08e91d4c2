"""The cache for everything that `functools.lru_cache` cannot do.

That one stores every result of one function, for ever. Here the caller decides what is stored, and
values may have a size and a lifetime.
"""

import asyncio
import threading
from collections import OrderedDict
from collections.abc import Awaitable, Callable, Hashable
from weakref import WeakValueDictionary

from kilocam.core.clock import Clock, SystemClock


class Cache[Key: Hashable, Value]:
    """Keeps the values that were used last; safe for several threads.

    Args:
        max_size: limit for the sum of the values' sizes, which are 1 unless given. The newest value
            stays, even if it is larger.
        clock: its monotonic time ends lifetimes.
    """

    def __init__(self, max_size: int, clock: Clock | None = None) -> None:
        self._max_size = max_size
        self._clock = clock or SystemClock()
        self._size = 0
        self._entries: OrderedDict[Key, tuple[Value, int, int | None]] = OrderedDict()
        """Value, size and end of the lifetime; the entry used last is at the end."""
        self._lock = threading.Lock()

    def __contains__(self, key: Key) -> bool:
        return self._use(key) is not None

    def get(self, key: Key) -> Value | None:
        """The value; None if there is none, or its lifetime has ended."""
        entry = self._use(key)
        return None if entry is None else entry[0]

    def get_or_make(
        self,
        key: Key,
        make: Callable[[], Value],
        *,
        keep: Callable[[Value], bool] = lambda _: True,
    ) -> Value:
        """The value, which may be None; else a new one from `make`, stored if `keep` accepts it.

        No lock is held meanwhile, so two threads may both make it. Errors are not stored.
        """
        if (entry := self._use(key)) is not None:
            return entry[0]
        value = make()
        return self.put(key, value) if keep(value) else value

    def put(
        self, key: Key, value: Value, *, size: int = 1, lifetime_us: int | None = None
    ) -> Value:
        """Store or replace a value, and return it. Use does not extend its lifetime."""
        until_us = None if lifetime_us is None else self._clock.monotonic_us() + lifetime_us
        with self._lock:
            self._remove(key)
            self._entries[key] = value, size, until_us
            self._size += size
            while self._size > self._max_size and len(self._entries) > 1:
                self._size -= self._entries.popitem(last=False)[1][1]
        return value

    def drop(self, key: Key) -> None:
        """Remove a value, if there is one."""
        with self._lock:
            self._remove(key)

    def drop_where(self, matches: Callable[[Value], bool]) -> None:
        """Remove all values that match. `matches` must not use this cache."""
        with self._lock:
            for key in [key for key, entry in self._entries.items() if matches(entry[0])]:
                self._remove(key)

    def _use(self, key: Key) -> tuple[Value, int, int | None] | None:
        with self._lock:
            entry = self._entries.get(key)
            if entry is None:
                return None
            if entry[2] is not None and self._clock.monotonic_us() >= entry[2]:
                self._remove(key)
                return None
            self._entries.move_to_end(key)
            return entry

    def _remove(self, key: Key) -> None:
        if (entry := self._entries.pop(key, None)) is not None:
            self._size -= entry[1]


class SharedResults[Value]:
    """Of simultaneous callers with one key, one computes and the others wait for its result."""

    def __init__(self, max_count: int, clock: Clock | None = None) -> None:
        self._results = Cache[Hashable, Value](max_count, clock)
        self._locks = WeakValueDictionary[Hashable, asyncio.Lock]()

    async def get(
        self, key: Hashable, lifetime_us: int, make: Callable[[], Awaitable[Value]]
    ) -> Value:
        """The stored result, or a new one. Errors are not stored."""
        async with self._locks.setdefault(key, asyncio.Lock()):
            found = self._results.get(key)
            if found is None:
                found = self._results.put(key, await make(), lifetime_us=lifetime_us)
            return found
