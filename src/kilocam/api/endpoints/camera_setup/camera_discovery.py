"""The endpoint that finds the ONVIF cameras of a network."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.cameras.cameras import SetupSite
from kilocam.core.types.api_model import ApiModel
from kilocam.fleet import DEFAULT_TENANT, SYSTEM, Camera, Fleet, Role
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.access.problem import Problem
from kilocam.fleet.camera_logins import url_host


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


class DiscoveryOut(ApiModel):
    """The cameras that answered."""

    items: list[DiscoveredCameraOut]
    next_cursor: None = None
    networks: Annotated[list[str], Field(description="The server's own networks.")]


class CameraDiscoveryEndpoints(EndpointSet):
    """The endpoint; `discover` gives the fields of the devices in a network."""

    def __init__(
        self,
        fleet: Fleet,
        discover: Callable[[str], Awaitable[Sequence[dict[str, str]]]],
        own_networks: Callable[[], list[str]],
    ) -> None:
        self._fleet = fleet
        self._discover = discover
        self._own_networks = own_networks
        self._searching = asyncio.Lock()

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
        if caller.principal.tenant not in (SYSTEM, DEFAULT_TENANT):
            raise Problem(
                403,
                "forbidden",
                "only the owner of this installation may search its networks: add your cameras "
                "by their addresses",
            )
        networks = await asyncio.to_thread(self._own_networks)
        if not given.network.strip():
            return DiscoveryOut(items=[], networks=networks)
        if self._searching.locked():
            raise Problem(503, "busy", "a network is being searched; try again in a moment")
        async with self._searching:
            devices = await self._discover(given.network)
        added = _ids_by_address(await self._fleet.all_cameras(caller.tenant))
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
