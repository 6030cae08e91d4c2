"""Tells the central server the views that a site's cameras have had, for the masks there."""

import asyncio
import time

from kilocam.core import CameraKey
from kilocam.fleet import FleetNotFound, FleetUnavailable
from kilocam.fleet.views.store import ViewStore
from kilocam.sites.central_client import CentralClient

REPEAT_S = 600.0
"""What has not changed is sent again, because the central server may have restored a backup."""


class ViewReporter:
    """Sends the view history of a camera whenever it has changed."""

    def __init__(self, store: ViewStore, tenant: str, central: CentralClient, machine: str) -> None:
        self._store, self._tenant, self._central, self._machine = store, tenant, central, machine
        self._sent: dict[str, str] = {}
        """The fingerprint of what the central server has, by camera."""
        self._repeat_s = 0.0
        self._lock = asyncio.Lock()

    async def report(self) -> None:
        """Send what is due; raises the errors of `CentralClient.post`."""
        async with self._lock:
            if time.monotonic() >= self._repeat_s:
                self._sent, self._repeat_s = {}, time.monotonic() + REPEAT_S
            try:
                for camera, fingerprint in (await self._store.fingerprints(self._tenant)).items():
                    if self._sent.get(camera) != fingerprint:
                        await self._send(camera)
                        self._sent[camera] = fingerprint
            except FleetNotFound, FleetUnavailable:
                return  # without the database, no turn is noted either

    async def _send(self, camera: str) -> None:
        history, masks_us = await self._store.load(CameraKey(self._tenant, camera))
        views = {
            "machine": self._machine,
            "camera": camera,
            "changes": history.changes,
            "confirmed": history.confirmed,
            "masks_us": masks_us,
        }
        await self._central.post("/v1/site/views", views)
