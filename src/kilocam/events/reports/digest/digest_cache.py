"""The digests that callers have asked for lately."""

import asyncio
from collections.abc import Hashable
from datetime import date, tzinfo
from functools import partial

from kilocam.core import Clock
from kilocam.core.cache import Cache
from kilocam.events.reports.digest.daily_digest import (
    Digest,
    DigestService,
)
from kilocam.events.visibility.audience import masks_key
from kilocam.fleet import Fleet
from kilocam.fleet.access import Problem
from kilocam.fleet.access.rate_limit import ConcurrencyLimit

_MAX_REQUESTS = 8
"""Largest number of requests of a tenant at once."""
_CACHE_US = 60_000_000
"""A digest is cached for this time."""
_MAX_CACHED = 50


class DigestCache:
    """One digest is built at a time: a large one takes over a second."""

    def __init__(self, service: DigestService, fleet: Fleet, clock: Clock | None = None) -> None:
        self.service, self._fleet = service, fleet
        self._build_lock = asyncio.Lock()
        busy = f"{_MAX_REQUESTS} digests are requested already; try again soon"
        self._requests = ConcurrencyLimit(_MAX_REQUESTS, partial(Problem, 503, "busy", busy))
        self._cache = Cache[tuple[object, ...], Digest](_MAX_CACHED, clock)

    async def version(self, tenant: str) -> Hashable:
        """Digests are valid while this stays: it has the erasures, and the masks that apply."""
        return await self.service.erasure_version(tenant), await masks_key(self.service.database)

    async def load(self, tenant: str, zone: tzinfo, day: date, cameras: tuple[str, ...]) -> Digest:
        """The digest of some cameras of this Kilocam, or of all."""
        with self._requests.hold(tenant):
            async with self._build_lock:
                key = (tenant, zone, day, cameras, await self.version(tenant))
                if (digest := self._cache.get(key)) is None:
                    expected = await self._fleet.enabled_cameras(tenant)
                    digest = await self.service.in_zone(zone).build(tenant, day, expected, cameras)
                    self._cache.put(key, digest, lifetime_us=_CACHE_US)
                return digest
