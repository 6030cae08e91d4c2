"""Marks the events that lie wholly behind masks, so that readers skip them at once.

Without a mark, each reader compares all positions of such an event with the masks. A mark is only a
shortcut, and counts only for the masks whose hash it is. So no result depends on this work.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping

from kilocam.core import (
    DAY_US,
    HOUR_US,
    SECOND_US,
    CameraKey,
    Clock,
    RetryDelay,
    skip_partial_outage,
)
from kilocam.core.database import TenantDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.turned_away import OPEN_END_US, drawn_masks, has_drawn_mask
from kilocam.events.transactions import custom_plan_transaction
from kilocam.events.visibility.masked_tables import bind_masks, hash_masks

_SQL = load_queries("kilocam.events.visibility", "masked_tables.sql")
_EVERY_S = 300.0
_RECENT_US = HOUR_US
"""An ordinary round marks the events of this last time. Older ones, such as those of an import, are
marked once a day."""
BATCH = 500
"""Number of events marked in one transaction; writers of these events wait for it."""
_log = logging.getLogger(__name__)


class HiddenEventMarker:
    """Marks the events that masks hide wholly. Several processes may run it at once.

    `load_masks` gives the masks of all tenants.
    """

    def __init__(
        self,
        database: TenantDatabase,
        load_masks: Callable[[], Awaitable[Mapping[CameraKey, Redactions]]],
        clock: Clock,
    ) -> None:
        self._database = database
        self._load_masks = load_masks
        self._clock = clock
        self._finished: dict[CameraKey, tuple[int, int]] = {}
        """For each camera: the hash of the masks with which all its events were last marked, and
        when."""

    async def run(self) -> None:
        """Mark hidden events every five minutes, until cancelled."""
        retry = RetryDelay(_log, "marking hidden events", first_s=10, longest_s=_EVERY_S)
        await retry.repeat(self.mark_all, every_s=_EVERY_S)

    async def mark_all(self) -> None:
        """Mark the hidden events of all cameras once, by their drawn masks.

        The times in which a camera was turned away are ignored, because they change often.
        """
        masks = {key: e for key, e in (await self._load_masks()).items() if has_drawn_mask(e)}
        self._finished = {key: each for key, each in self._finished.items() if key in masks}
        for key, own in masks.items():
            with skip_partial_outage():
                await self._mark_camera(key, drawn_masks(own))

    async def _mark_camera(self, key: CameraKey, masks: Redactions) -> None:
        mark, now_us = hash_masks(key.camera, masks), self._clock.wall_us()
        last_mark, finished_us = self._finished.get(key, (None, 0))
        if last_mark == mark and now_us - finished_us < DAY_US:
            await self._mark_since(key, masks, mark, now_us - _RECENT_US)
        else:
            await self._mark_since(key, masks, mark, 0)
            self._finished[key] = mark, now_us

    async def _mark_since(
        self, key: CameraKey, masks: Redactions, mark: int, since_us: int
    ) -> None:
        """Mark a camera's hidden events since a time, newest first, pausing after each batch."""
        until_us = OPEN_END_US
        while True:
            began_us = self._clock.monotonic_us()
            async with custom_plan_transaction(self._database, key.tenant) as transaction:
                from_us = await transaction.fetchval(
                    _SQL["batch_start"], *key, since_us, until_us, BATCH
                )
                if from_us is None:
                    return
                values = (*key, from_us, until_us, mark)
                sql, args = bind_masks(_SQL["mark_hidden"], values, {key.camera: masks})
                await transaction.execute(sql, *args)
            until_us = from_us
            await asyncio.sleep((self._clock.monotonic_us() - began_us) / SECOND_US)
