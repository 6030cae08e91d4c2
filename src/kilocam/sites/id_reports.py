"""Compares the camera ids of a site with those that its central server has had from it."""

import hashlib
import time
from contextlib import suppress

from kilocam.core import redact_camera_url
from kilocam.core.database import TenantDatabase
from kilocam.core.settings import Settings
from kilocam.fleet import FleetNotFound, FleetUnavailable
from kilocam.fleet.site_origins import load_database_id, load_used_ids, reserve_camera_id
from kilocam.sites.central_client import CentralClient
from kilocam.sites.uplink_messages import MAX_USED_IDS
from kilocam.sites.view_reports import REPEAT_S

_HASH_LENGTH = 16


class CameraIdReporter:
    """Names the site's database and its ids, and reserves those that only the central server has.

    A database is replaced only while Kilocam is stopped, so the first report decides.
    """

    def __init__(
        self, settings: Settings, database: TenantDatabase, central: CentralClient, machine: str
    ) -> None:
        self._database, self._central, self._machine = database, central, machine
        self._tenant = settings.edge.tenant
        # From the file, because its cameras may not be in the database yet.
        self._declared = {
            each.id: hashlib.sha256(redact_camera_url(each.url).encode()).hexdigest()[:_HASH_LENGTH]
            for each in settings.camera
            if each.tenant == self._tenant
        }
        self._repeat_s = 0.0

    async def report(self) -> None:
        """Send if that is due; raises the errors of `CentralClient.post`."""
        if time.monotonic() < self._repeat_s:
            return
        with suppress(FleetNotFound, FleetUnavailable):  # live view works without the database
            await self._send()
            self._repeat_s = time.monotonic() + REPEAT_S

    async def _send(self) -> None:
        database, tenant = self._database, self._tenant
        used = await load_used_ids(database, tenant, MAX_USED_IDS - len(self._declared))
        content = {
            "machine": self._machine,
            "database": await load_database_id(database, tenant),
            "cameras": dict.fromkeys(used, "") | self._declared,
        }
        for camera in (await self._central.post("/v1/site/camera-ids", content))["reserved"]:
            await reserve_camera_id(database, tenant, camera)
