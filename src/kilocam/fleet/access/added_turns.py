"""At a site: adds the times at which a camera was turned away from the central server's masks.

The site finds these times itself, because it knows of a turn seconds before the central server.
"""

import asyncio
import time
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from kilocam.core import CameraKey, KilocamError
from kilocam.core.database import Transaction
from kilocam.core.spans import merge_spans
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.footage import Span
from kilocam.core.types.turned_away import (
    OPEN_END_US,
    TimeRanges,
    TurnedAway,
    drawn_masks,
    turned_away_times,
)
from kilocam.fleet.access.added_masks import added_mask_times, added_masks
from kilocam.fleet.documents import list_documents
from kilocam.fleet.views.history import ViewHistory
from kilocam.fleet.views.store import ViewStore

_FRESH_S = 2.0
_TIMEOUT_S = 1.0
_FIRST_TIMEOUT_S = 5.0
_RETRY_S = 5.0


@dataclass(slots=True)
class _CachedHistory:
    history: ViewHistory | None = None
    until_s: float = 0.0
    times: dict[tuple[int, ...], TimeRanges] = field(default_factory=dict)
    """Results of `turned_away`: live view asks for each picture."""
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)


class AddedTurns:
    """Caches view histories, so that they apply while the database does not answer."""

    def __init__(self, store: ViewStore) -> None:
        self._store = store
        self._cached = defaultdict[CameraKey, _CachedHistory](_CachedHistory)

    async def times(self, key: CameraKey) -> TimeRanges:
        """When the added masks of a camera did not fit; always, if its history is unknown."""
        if not (masks_us := added_mask_times().get(key)):
            return ()
        cached = self._cached[key]
        async with cached.lock:
            if time.monotonic() >= cached.until_s:
                await self._read(key, cached)
        if cached.history is None:
            return ((0, OPEN_END_US),)
        if masks_us not in cached.times:
            cached.times[masks_us] = cached.history.turned_away(masks_us)
        return cached.times[masks_us]

    async def expire(self, key: CameraKey) -> None:
        """Read the history of a camera again before its next use."""
        if cached := self._cached.get(key):
            async with cached.lock:  # a running read may have come before the change
                cached.until_s = 0.0

    async def _read(self, key: CameraKey, cached: _CachedHistory) -> None:
        try:
            async with asyncio.timeout(_TIMEOUT_S if cached.history else _FIRST_TIMEOUT_S):
                cached.history, _ = await self._store.load(key)
        except KilocamError, TimeoutError:
            cached.until_s = time.monotonic() + _RETRY_S
        else:
            cached.times, cached.until_s = {}, time.monotonic() + _FRESH_S


def join_added_masks(key: CameraKey, own: Redactions, times: TimeRanges) -> Redactions:
    """The masks of a camera with the added ones, which did not fit at `times`."""
    joined = own + tuple(each for each in added_masks().get(key, ()) if each not in own)
    if not times:
        return joined
    return (*drawn_masks(joined), TurnedAway(_merge((*turned_away_times(own), *times))))


async def load_with_added_masks(
    transaction: Transaction, tenant: str, own: Mapping[str, Redactions]
) -> dict[str, Redactions]:
    """`join_added_masks` for all cameras of a tenant, in a transaction of that tenant."""
    masks_us = {key.camera: each for key, each in added_mask_times().items()}
    found = await list_documents(transaction, tenant, ViewHistory, [*masks_us]) if masks_us else []
    times = {each.id: each.turned_away(masks_us[each.id]) for each in found}
    return dict(own) | {
        key.camera: join_added_masks(key, own.get(key.camera, ()), times.get(key.camera, ()))
        for key in added_masks()
    }


def _merge(times: Iterable[tuple[int, int]]) -> Iterable[tuple[int, int]]:
    spans = merge_spans(Span(start_us=start_us, end_us=end_us) for start_us, end_us in times)
    return ((each.start_us, each.end_us) for each in spans)
