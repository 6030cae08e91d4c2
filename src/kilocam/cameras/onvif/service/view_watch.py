"""Follows the position of each camera that can turn, and turns it back after an alert."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress

from kilocam.cameras.onvif import read_profiles
from kilocam.cameras.onvif.controls import own_profiles
from kilocam.cameras.onvif.errors import OnvifUnreachableError, OnvifUnsupportedError
from kilocam.cameras.onvif.ptz import PtzAbilities, PtzHead, open_head
from kilocam.cameras.onvif.service.cameras import OnvifCamera
from kilocam.cameras.onvif.turns import TurnRecorder
from kilocam.core import SECOND_US, CameraKey, Clock
from kilocam.core.cache import Cache
from kilocam.fleet import FleetUnavailable
from kilocam.fleet.views.history import Position
from kilocam.fleet.views.store import ViewStore, WatchedCameras

POLL_S = 1.0
_UNMASKED_POLL_US = 10 * SECOND_US
"""Without masks, turns matter only for masks that are drawn later."""
_SAVE_US = 60 * SECOND_US
_DATABASE_S = 5.0
_MAX_TENANTS = 1000


class ViewWatch:
    """`watch` is the task of each camera; the cameras of a tenant share one query a second.

    Args:
        store: has the view histories.
        note_turn: tells camera health that a new picture is intended.
        clock: has the time of the footage.
    """

    def __init__(
        self, store: ViewStore, note_turn: Callable[[CameraKey], Awaitable[None]], clock: Clock
    ) -> None:
        self._store = store
        self._note_turn = note_turn
        self._clock = clock
        self._turns = TurnRecorder(store, clock=clock)
        self._watched = Cache[str, WatchedCameras](_MAX_TENANTS, clock)
        self._reading: dict[str, asyncio.Lock] = {}

    async def watch(self, camera: OnvifCamera) -> None:
        """Follow a camera until cancelled; returns if it cannot turn."""
        device = await camera.device()
        if "ptz" not in device.features:
            return
        try:
            profiles = own_profiles(camera.assigned, await read_profiles(device))
        except OnvifUnsupportedError:  # Kilocam does not turn it either
            return
        head = await open_head(device, profiles)
        positions = _PositionLog(self._store, camera.assigned.key)
        while head.abilities != PtzAbilities():
            await camera.device()  # waits while it is not connected
            with suppress(OnvifUnreachableError, FleetUnavailable, TimeoutError):
                await self._check(head, positions)
            await asyncio.sleep(POLL_S)

    async def _check(self, head: PtzHead, positions: _PositionLog) -> None:
        """One round for a camera. A turn during an outage of the database is stored afterwards."""
        key, now_us, watched = positions.key, self._clock.wall_us(), None
        with suppress(FleetUnavailable, TimeoutError):
            watched = await self._load_watched(key.tenant)
        is_due = abs(now_us - positions.read_us) >= _UNMASKED_POLL_US
        matters = watched is None or key.camera in watched.all
        if is_due or (matters and positions.is_told):
            positions.add(await head.read_position(), now_us)
        if watched is None:
            return
        async with asyncio.timeout(_DATABASE_S):
            await positions.save(is_arriving=key.camera in watched.arriving)
        if watched.back_us.get(key.camera, now_us + 1) <= now_us:
            await self._note_turn(key)
            await self._turns.turn_back(key, head)

    async def _load_watched(self, tenant: str) -> WatchedCameras:
        async with asyncio.timeout(_DATABASE_S), self._reading.setdefault(tenant, asyncio.Lock()):
            if (found := self._watched.get(tenant)) is None:
                found = await self._store.watched(tenant)
                self._watched.put(tenant, found, lifetime_us=round(POLL_S * SECOND_US))
            return found


class _PositionLog:
    """The readings of one camera that are not stored yet."""

    def __init__(self, store: ViewStore, key: CameraKey) -> None:
        self.key = key
        self.read_us = 0
        self.is_told = True
        """Whether the last reading had a position."""
        self._store = store
        self._position: Position | None = None
        self._position_us = self._saved_us = 0
        self._is_steady = False
        self._left_us: int | None = None

    def add(self, position: Position | None, now_us: int) -> None:
        self.read_us, self.is_told = now_us, position is not None
        if position is None:
            return
        self._is_steady = position.is_near(self._position)
        if not self._is_steady:  # a steady reading is not kept, or a slow turn would go unseen
            if self._position is not None and self._left_us is None:
                self._left_us = self._position_us
            self._position = position
        self._position_us = now_us

    async def save(self, *, is_arriving: bool) -> None:
        position, at_us, left_us = self._position, self._position_us, self._left_us
        is_due = is_arriving or left_us is not None or abs(at_us - self._saved_us) >= _SAVE_US
        if position is not None and is_due and at_us != self._saved_us:
            await self._store.change(
                self.key,
                lambda h: h.report(position, at_us, left_us=left_us, is_steady=self._is_steady),
            )
            self._saved_us, self._left_us = at_us, None
