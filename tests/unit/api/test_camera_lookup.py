"""Lookup of removed cameras."""

from collections.abc import Collection, Mapping
from typing import cast

import pytest

from kilocam.core import CameraKey
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.visibility.mask_access import MaskAccess
from kilocam.fleet import Fleet, FleetNotFound


class Removed:
    """A fleet without cameras, and recorders that report none."""

    async def camera(self, _tenant: str, camera: str) -> None:
        raise FleetNotFound(f"camera {camera!r} does not exist")

    async def figures(self) -> Mapping[CameraKey, object]:
        return {}


async def _seen(_tenant: str, cameras: Collection[str]) -> Collection[str]:
    return {"north-gate"} & set(cameras)


@pytest.mark.asyncio
async def test_camera_with_events_is_found() -> None:
    nobody = Removed()
    cameras = CameraLookup(
        nobody, tuple, cast("Fleet", nobody), _seen, views=cast("MaskAccess", nobody)
    )
    assert await cameras.key("default", "north-gate") == CameraKey("default", "north-gate")
    with pytest.raises(FleetNotFound):
        await cameras.key("default", "north-yard")
