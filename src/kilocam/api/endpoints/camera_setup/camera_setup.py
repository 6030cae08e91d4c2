"""Endpoints that help to set cameras up: brands, tests of an address, discovery, disk space."""

import asyncio
import shutil
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated, Literal, Protocol

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.cameras.cameras import OneCamera
from kilocam.cameras.setup.brands import known_brands
from kilocam.cameras.setup.camera_editor import CameraAddress, SetupSite
from kilocam.cameras.setup.discovery import discover_cameras, own_networks
from kilocam.cameras.setup.probe_results import FoundStreamsOut, ProbeOut, SubStreamOut
from kilocam.core import format_duration, redact_camera_url
from kilocam.core.settings import StorageSettings
from kilocam.core.types.api_model import ApiModel, Nothing, WholeList
from kilocam.events.retention.rule_store import StorageDefaults, load_defaults
from kilocam.fleet import (
    Assignment,
    Camera,
    CameraChange,
    Fleet,
    FleetConflict,
    FleetUnavailable,
    Role,
    check_camera_url,
)
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.access.tenant_reach import NetworkGuard, address_check
from kilocam.fleet.camera_logins import address_with_login, url_host

_MAX_PROBES = 4


class BrandList(WholeList[str]):
    """Brands whose paths Kilocam knows."""


class ProbeCamera(CameraAddress):
    """An address to test."""

    site: SetupSite = ""


class FindStreams(ApiModel):
    """A camera, by whatever is known of it."""

    url: Annotated[
        str,
        Field(
            repr=False,
            max_length=2000,
            description="Its host, such as 192.168.1.10, its ONVIF address or that of a stream.",
        ),
    ]
    onvif: Annotated[bool, Field(description="`url` is an ONVIF address with any path.")] = False
    brand: Annotated[str, Field(description="One of `list_brands`; limits the search.")] = ""
    user: Annotated[str, Field(max_length=500, description="Login, if it is not in `url`.")] = ""
    password: Annotated[str, Field(max_length=500, repr=False)] = ""
    site: SetupSite = ""


class FindSubStream(OneCamera):
    """A camera without a sub stream."""

    use: Annotated[
        Literal["never", "without_advice", "always"],
        Field(description="When the stream that is found becomes the camera's `detect_url`."),
    ] = "never"


class CameraProber(Protocol):
    """Connects to cameras; raises `InvalidField` with the field to correct."""

    async def probe(self, url: str) -> ProbeOut:
        """Play one address."""

    async def find(self, address: str, brand: str, *, is_onvif: bool) -> FoundStreamsOut:
        """Search the streams at an address with its login, and play them."""

    async def find_sub_stream(self, camera: Assignment) -> tuple[SubStreamOut, str]:
        """The result, and the sub stream's address with its login; none found is no error."""


class StorageOut(ApiModel):
    """The space for the footage of all tenants; the sizes are 0 for further tenants."""

    keep: Annotated[str, Field(description="Retention of cameras that have none of their own.")]
    max_bytes: int
    free_bytes: int


class DiscoverCameras(ApiModel):
    """The only network that is addressed."""

    network: Annotated[
        str,
        Field(
            max_length=100,
            description="Such as 192.168.1.0/24: at most 1024 addresses, or one of `networks`. "
            "Without it nothing is sent.",
        ),
    ] = ""
    site: SetupSite = ""


class DiscoveredCameraOut(ApiModel):
    """A camera as it describes itself without a login."""

    host: str
    onvif_url: str
    name: str
    brand: Annotated[str, Field(description="Empty if it does not tell.")]
    model: str
    added_as: Annotated[list[str], Field(description="Your cameras that are this device.")]


class DiscoveryOut(WholeList[DiscoveredCameraOut]):
    """The cameras that answered."""

    networks: Annotated[list[str], Field(description="The server's own networks.")]


@dataclass(eq=False, repr=False)
class CameraSetupEndpoints(EndpointSet):
    """The endpoints; `prober` plays addresses, and `folders` have the footage."""

    fleet: Fleet
    prober: CameraProber
    settings: StorageSettings
    folders: Sequence[Path]
    networks: NetworkGuard
    default_limit: Callable[[], Awaitable[int]]
    """The size limit that follows the disks."""

    def __post_init__(self) -> None:
        self._defaults = StorageDefaults().with_file(self.settings)
        self._probing = asyncio.Semaphore(_MAX_PROBES)

    @endpoint(
        name="list_brands",
        summary="List the brands of cameras with known addresses.",
        method="GET",
        path="/v1/brands",
        needs=Role.OPERATOR,
    )
    async def brands(self, _caller: Caller, _given: Nothing) -> BrandList:
        """All brands."""
        return BrandList(
            items=sorted((e.name for e in known_brands().values() if e.main), key=str.casefold)
        )

    @endpoint(
        name="probe_camera",
        summary="Test an address: get a picture, codecs and advice.",
        method="POST",
        path="/v1/probe",
        needs=Role.OPERATOR,
        runs="camera_search",
    )
    async def probe(self, caller: Caller, given: ProbeCamera) -> ProbeOut:
        """Play an address that could be added as a camera."""
        url = check_camera_url("new", given.full_url())
        async with self._turn(caller, url):
            found = await self.prober.probe(url)
        return found.model_copy(update={"same_as": await self._cameras_with(caller, url)})

    @endpoint(
        name="find_streams",
        summary="Find and test the streams of a camera, by its host or its ONVIF address.",
        method="POST",
        path="/v1/cameras/probe",
        needs=Role.OPERATOR,
        runs="camera_search",
    )
    async def find_streams(self, caller: Caller, given: FindStreams) -> FoundStreamsOut:
        """Search only at the named host, with the checks for the address of a camera."""
        address = address_with_login(given.url.strip(), given.user, given.password)
        url = check_camera_url("new", address if "://" in address else f"rtsp://{address}")
        async with self._turn(caller, url):
            found = await self.prober.find(address, given.brand, is_onvif=given.onvif)
        return found.model_copy(update={"same_as": await self._cameras_with(caller, found.url)})

    @endpoint(
        name="find_sub_stream",
        summary="Find a camera's sub stream, check that it shows the same scene, and use it.",
        method="POST",
        path="/v1/cameras/{id}/sub-stream",
        needs=Role.OPERATOR,
        runs="at_site",
    )
    async def find_sub_stream(self, caller: Caller, given: FindSubStream) -> SubStreamOut:
        """Search at the stored address. The server stores the result, as it may have a secret."""
        camera = await self.fleet.enabled_assignment(caller.tenant, given.id)
        if camera is None:
            raise FleetConflict(f"camera {given.id!r} is switched off: switch it on first")
        if camera.detect_url:
            raise FleetConflict(f"camera {given.id!r} has a sub stream: remove detect_url first")
        async with self._turn(caller, camera.url, restricted=camera.restricted):
            result, url = await self.prober.find_sub_stream(camera)
        if not url or given.use == "never" or (given.use == "without_advice" and result.advice):
            return result
        await self.fleet.update_camera(
            caller.tenant,
            given.id,
            CameraChange(detect_url=url),
            actor=caller.actor,
            expected=camera.version,
            check=address_check(self.networks, caller),
        )
        self.networks.note_change(caller.tenant)
        return result.model_copy(update={"used": True})

    @asynccontextmanager
    async def _turn(
        self, caller: Caller, url: str, *, restricted: bool = False
    ) -> AsyncIterator[None]:
        """One of the few places for a test, in which the caller's network rule applies.

        With `restricted`, the tenant's rule applies to the installation's owner, too.
        """
        if check := address_check(self.networks, caller):
            await check((url,))
        if self._probing.locked():
            raise Problem(503, "busy", "other cameras are being tested; try again in a moment")
        async with self._probing:
            with self.networks.limit(caller.tenant, restricted=restricted or not caller.is_owner):
                yield

    async def _cameras_with(self, caller: Caller, url: str) -> list[str]:
        shown = redact_camera_url(url).replace(":554/", "/", 1)
        cameras = await self.fleet.all_cameras(caller.tenant)
        return [each.id for each in cameras if each.url.replace(":554/", "/", 1) == shown]

    @endpoint(
        name="get_storage",
        summary="Get the default retention and the space for footage.",
        method="GET",
        path="/v1/storage",
        needs=Role.OPERATOR,
    )
    async def storage(self, caller: Caller, _given: Nothing) -> StorageOut:
        """Settings and free space."""
        with suppress(FleetUnavailable):  # then the last known ones
            self._defaults = await load_defaults(self.fleet.documents, self.settings)
        limit = self._defaults.max_size(self.settings) or await self.default_limit()
        return StorageOut(
            keep=format_duration(self._defaults.rule.keep_us),
            max_bytes=limit if caller.is_owner else 0,
            free_bytes=await asyncio.to_thread(self._free_bytes) if caller.is_owner else 0,
        )

    def _free_bytes(self) -> int:
        by_disk = {}
        for folder in self.folders:
            with suppress(OSError):  # a missing disk has no space
                by_disk[folder.stat().st_dev] = shutil.disk_usage(folder).free
        return sum(by_disk.values())


@dataclass(eq=False, repr=False)
class CameraDiscoveryEndpoints(EndpointSet):
    """The endpoint that finds the ONVIF cameras of a network."""

    fleet: Fleet
    _searching: asyncio.Lock = field(default_factory=asyncio.Lock)

    @endpoint(
        name="discover_cameras",
        summary="Find the ONVIF cameras of a network; not for further tenants.",
        method="POST",
        path="/v1/cameras/discover",
        needs=Role.OPERATOR,
        runs="camera_search",
    )
    async def discover(self, caller: Caller, given: DiscoverCameras) -> DiscoveryOut:
        """Search a network. The server's networks belong to its owner, not to other tenants."""
        if not caller.is_owner:
            raise Problem(
                403,
                "forbidden",
                "only the owner of this installation may search its networks: add your cameras "
                "by their addresses",
            )
        networks = await asyncio.to_thread(own_networks)
        if not given.network.strip():
            return DiscoveryOut(items=[], networks=networks)
        if self._searching.locked():
            raise Problem(503, "busy", "a network is being searched; try again in a moment")
        async with self._searching:
            devices = await discover_cameras(given.network)
        added = _ids_by_address(await self.fleet.all_cameras(caller.tenant))
        items = []
        for each in devices:
            addresses = (each["onvif_url"].replace(":80/", "/", 1), each["host"])
            ids = [camera for address in addresses for camera in added.get(address, ())]
            items.append(DiscoveredCameraOut(**each, added_as=ids))
        return DiscoveryOut(items=items, networks=networks)


def _ids_by_address(cameras: Sequence[Camera]) -> dict[str, list[str]]:
    """Cameras by their ONVIF address, or by their host if they have none."""
    ids: dict[str, list[str]] = {}
    for camera in cameras:
        address = camera.options.onvif_url or url_host(camera.url)
        ids.setdefault(address.replace(":80/", "/", 1), []).append(camera.id)
    return ids
