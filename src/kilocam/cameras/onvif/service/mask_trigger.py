"""Has a camera with a mask analysed, although its detections are set to replace the analysis.

A mask hides all of a camera's own detections, so without analysis its alerts would be silent.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress

from kilocam.cameras.onvif.service.cameras import OnvifCamera
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.turned_away import has_drawn_mask
from kilocam.fleet import FleetNotFound, FleetUnavailable

POLL_S = 5.0


class MaskTrigger:
    """`watch` is the task of each camera; `load_masks` takes a tenant and a camera."""

    def __init__(self, load_masks: Callable[[str, str], Awaitable[Redactions]]) -> None:
        self._load_masks = load_masks

    async def watch(self, camera: OnvifCamera) -> None:
        """Report `trigger` in place of `replace` while the camera has a mask, until cancelled."""
        assigned = camera.assigned
        while assigned.options.camera_events == "replace" and not assigned.paused:
            with suppress(FleetNotFound, FleetUnavailable):  # the last answer still applies
                has_mask = has_drawn_mask(await self._load_masks(assigned.tenant, assigned.camera))
                camera.report_camera_events("trigger" if has_mask else "replace")
            await asyncio.sleep(POLL_S)
