"""Tells the central server the present states of a site's boxes, for Home Assistant."""

from contextlib import suppress

from kilocam.core import now_us
from kilocam.core.units import MINUTE_US
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.sites.central_client import CentralClient, UnknownCall


class StateReporter:
    """Sends each change, and confirms the boxes once a minute."""

    def __init__(self, store: StateBoxStore, tenant: str, central: CentralClient) -> None:
        self._store, self._tenant, self._central = store, tenant, central
        self._sent: object = None

    async def report(self) -> None:
        """Send if that is due; raises `KilocamError`."""
        boxes = [
            {
                "camera": box.camera,
                "name": box.name,
                "state": box.present(now_us()).state,
                "states": [each.name for each in box.states],
            }
            for box in await self._store.boxes(self._tenant)
        ]
        if (news := boxes and (boxes, now_us() // MINUTE_US)) != self._sent:
            with suppress(UnknownCall):  # an older server follows the events
                await self._central.post("/v1/site/states", {"boxes": boxes})
            self._sent = news
