"""Stops a camera whose move has outlasted its lease, because its API server has died."""

import asyncio
import logging
from contextlib import suppress

from kilocam.cameras.onvif import MediaProfile, OnvifUnsupportedError
from kilocam.cameras.onvif.ptz import open_head
from kilocam.cameras.onvif.service.cameras import OnvifCamera
from kilocam.core import KilocamError
from kilocam.fleet.control_leases import ControlLeases

GRACE_S = 1.0
"""A living API server has stopped the move by then."""
_POLL_S = 1.0
_READ_S = 5.0
_log = logging.getLogger(__name__)


class MoveGuard:
    """`watch` is the task of each camera, and `run` asks once for all cameras of a tenant."""

    def __init__(self, leases: ControlLeases) -> None:
        self._leases = leases
        self._watched: dict[str, dict[str, asyncio.Event]] = {}
        self._has_cameras = asyncio.Event()

    async def watch(self, camera: OnvifCamera) -> None:
        """Stop the camera's overdue moves until cancelled; returns if it cannot turn."""
        if "ptz" not in (await camera.device()).features:
            return
        key = camera.assigned.key
        is_due = self._watched.setdefault(key.tenant, {})[key.camera] = asyncio.Event()
        self._has_cameras.set()
        try:
            while await is_due.wait():
                await self._stop(camera)
                is_due.clear()
        finally:
            del self._watched[key.tenant][key.camera]

    async def run(self) -> None:
        """Look for overdue moves until cancelled."""
        while await self._has_cameras.wait():
            await asyncio.gather(*(self._check(t) for t, each in self._watched.items() if each))
            await asyncio.sleep(_POLL_S)

    async def _check(self, tenant: str) -> None:
        with suppress(KilocamError, TimeoutError):  # Health shows a database that is away
            async with asyncio.timeout(_READ_S):
                moves = await self._leases.moves(tenant)
            for camera, move in moves.items():
                if move.profile and move.left_s < -GRACE_S and camera in self._watched[tenant]:
                    self._watched[tenant][camera].set()

    async def _stop(self, camera: OnvifCamera) -> None:
        key, device = camera.assigned.key, await camera.device()
        move = (await self._leases.moves(*key)).get(key.camera)
        if move is None or not move.profile or move.left_s > 0:  # a newer command
            return
        with suppress(OnvifUnsupportedError):
            head = await open_head(device, [MediaProfile(token=move.profile, has_ptz=True)])
            await head.stop()
            _log.info("camera %s was stopped, because its API server did not end a move", key)
        await self._leases.release(key, "turning")
