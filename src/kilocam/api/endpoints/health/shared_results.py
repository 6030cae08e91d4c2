"""Results that all open tabs share, so that more tabs cost the server no more work."""

import asyncio
from collections.abc import Awaitable, Callable, Hashable
from typing import Generic, TypeVar
from weakref import WeakValueDictionary

from kilocam.core import Clock
from kilocam.core.cache import Cache

_T = TypeVar("_T")


class SharedResults(Generic[_T]):
    """Of simultaneous callers with one key, one computes and the others wait for its result."""

    def __init__(self, max_count: int, clock: Clock | None = None) -> None:
        self._results = Cache[Hashable, _T](max_count, clock)
        self._locks = WeakValueDictionary[Hashable, asyncio.Lock]()

    async def get(self, key: Hashable, lifetime_us: int, make: Callable[[], Awaitable[_T]]) -> _T:
        """The stored result, or a new one. Errors are not stored."""
        async with self._locks.setdefault(key, asyncio.Lock()):
            found = self._results.get(key)
            if found is None:
                found = self._results.put(key, await make(), lifetime_us=lifetime_us)
            return found
