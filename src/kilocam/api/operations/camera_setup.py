"""Operations that help to set cameras up: brands, a test of an address, and disk space."""

import asyncio
import shutil
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import ApiModel, Caller, Catalogue, Nothing, Operation
from kilocam.api.operations.cameras import CameraAddress
from kilocam.api.problems import Problem
from kilocam.core import format_duration, redact_camera_url
from kilocam.core.settings import StorageSettings
from kilocam.fleet import Fleet, Role, check_camera_url
from kilocam.fleet.camera_brands import known_brands

_MAX_PROBES = 4


class BrandList(ApiModel):
    """Brands whose paths Kilocam knows."""

    items: list[str]
    next_cursor: None = None


class TrackOut(ApiModel):
    """The video or the sound of a camera, as measured."""

    media: str
    codec: str
    clock_rate: int
    channels: int
    width: int
    height: int
    fps: float
    bitrate_bps: int
    key_frame_s: float
    advice: Annotated[str, Field(description="Settings to change in the camera; empty if none.")]


class ProbeOut(ApiModel):
    """A camera that plays."""

    tracks: list[TrackOut]
    picture: Annotated[str, Field(description="JPEG in base 64; empty if none could be decoded.")]
    same_as: Annotated[list[str], Field(description="Cameras that have this address already.")]


class StorageOut(ApiModel):
    """The space for the footage of all tenants."""

    keep: Annotated[str, Field(description="Retention of cameras that have none of their own.")]
    max_bytes: int
    free_bytes: int


class CameraSetupOperations:
    """The operations; `probe` plays an address, and `folders` have the footage."""

    def __init__(
        self,
        fleet: Fleet,
        probe: Callable[[str], Awaitable[ProbeOut]],
        storage: StorageSettings,
        folders: Sequence[Path],
    ) -> None:
        self._fleet = fleet
        self._probe = probe
        self._storage = storage
        self._folders = folders
        self._probing = asyncio.Semaphore(_MAX_PROBES)

    def register(self, catalogue: Catalogue) -> None:
        """Add the operations to the catalogue."""
        catalogue.add(Operation(
            name="list_brands", summary="List the brands of cameras with known addresses.",
            method="GET", path="/v1/brands", needs=Role.OPERATOR,
            takes=Nothing, gives=BrandList, call=self.brands,
        ))  # fmt: skip
        catalogue.add(Operation(
            name="probe_camera", summary="Test an address: get a picture, codecs and advice.",
            method="POST", path="/v1/probe", needs=Role.OPERATOR,
            takes=CameraAddress, gives=ProbeOut, call=self.probe,
        ))  # fmt: skip
        catalogue.add(Operation(
            name="get_storage", summary="Get the default retention and the space for footage.",
            method="GET", path="/v1/storage", needs=Role.OPERATOR,
            takes=Nothing, gives=StorageOut, call=self.storage,
        ))  # fmt: skip

    async def brands(self, _caller: Caller, _given: Nothing) -> BrandList:
        """All brands."""
        return BrandList(
            items=sorted((e.name for e in known_brands().values() if e.main), key=str.casefold)
        )

    async def probe(self, caller: Caller, given: CameraAddress) -> ProbeOut:
        """Play an address that could be added as a camera."""
        url = check_camera_url("new", given.full_url())
        if self._probing.locked():
            raise Problem(503, "busy", "other cameras are being tested; try again in a moment")
        async with self._probing:
            found = await self._probe(url)
        shown = redact_camera_url(url)
        same = [e.id for e in await self._fleet.all_cameras(caller.tenant) if e.url == shown]
        return found.model_copy(update={"same_as": same})

    async def storage(self, _caller: Caller, _given: Nothing) -> StorageOut:
        """Settings and free space."""
        return StorageOut(
            keep=format_duration(self._storage.keep),
            max_bytes=self._storage.max_size,
            free_bytes=await asyncio.to_thread(self._free_bytes),
        )

    def _free_bytes(self) -> int:
        by_disk = {}
        for folder in self._folders:
            with suppress(OSError):  # a missing disk has no space
                by_disk[folder.stat().st_dev] = shutil.disk_usage(folder).free
        return sum(by_disk.values())
