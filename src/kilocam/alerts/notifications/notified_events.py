"""Reads the event, the picture and the path that a message shows."""

from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Protocol

from kilocam.core.background import share_calls
from kilocam.events import Event, EventQueries
from kilocam.events.reports.story.facts import NO_PATH, ObjectPath, PathStore
from kilocam.events.visibility.audience import for_outside
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import Principal
from kilocam.fleet.access import Caller
from kilocam.fleet.linked_sites import LinkedSite, SiteDirectory
from kilocam.recording.playback import Playback

_PICTURE_WIDTH = 1280


class RegionEventSource(Protocol):
    """Asks the region that keeps the events of a camera."""

    async def event(self, caller: Caller, site: LinkedSite, id_: str) -> Event: ...  # noqa: D102

    async def picture(self, caller: Caller, site: LinkedSite, camera: str, at_us: int) -> bytes: ...  # noqa: D102

    async def path(self, caller: Caller, event: Event) -> ObjectPath: ...  # noqa: D102


class NotifiedEvents:
    """Reads the event, picture and path for a notification, as its user may see them.

    Nothing is stored. For messages, all masks apply.

    Attributes:
        event, picture, path: read these for a message; concurrent calls with equal arguments share
            one read.
        regions: only asked for the camera of a region; set it if there can be one.
    """

    regions: RegionEventSource

    def __init__(
        self,
        events: EventQueries,
        playback: Playback,
        cameras: CameraLookup,
        paths: PathStore,
        sites: SiteDirectory,
    ) -> None:
        self.events = events
        self.cameras = cameras
        self._playback = playback
        self._paths = paths
        self._sites = sites
        self.event = share_calls(_for_message(self._read_event))
        self.picture = share_calls(_for_message(self._read_picture))
        self.path = share_calls(_for_message(self._read_path))

    async def own_event(self, caller: Caller, id_: str) -> Event:
        """Read an event of this server, not of a region, as the caller may see it."""
        return await self.cameras.redact_event(caller, await self.events.event(caller.tenant, id_))

    async def own_picture(self, caller: Caller, camera: str, at_us: int) -> bytes:
        """The JPEG of a moment, from the footage of this server."""
        key, view = await self.cameras.view(caller.for_camera(camera), camera)
        taken = await self._playback.snapshot(key, at_us, max_width=_PICTURE_WIDTH, view=view)
        caller.audit("get_snapshot", camera, repeats=True)
        return taken.data

    async def _read_event(self, user: Principal, camera: str, id_: str) -> Event:
        """Read an event here or from its region; plates are named by this server's lists."""
        caller = Caller.of(user)
        if site := await self._find_region(user, camera):
            found = replace(await self.regions.event(caller, site, id_), camera=camera)
            return await self.cameras.redact_event(caller, found)
        return await self.own_event(caller, id_)

    async def _read_picture(self, user: Principal, camera: str, at_us: int) -> bytes:
        if site := await self._find_region(user, camera):
            return await self.regions.picture(Caller.of(user), site, camera, at_us)
        return await self.own_picture(Caller.of(user), camera, at_us)

    async def _read_path(self, user: Principal, event: Event) -> ObjectPath:
        if await self._find_region(user, event.camera):
            return await self.regions.path(Caller.of(user), event)
        found = await self._paths.load(user.tenant, {event.id: event.start_us}, user.sees)
        return found.get(event.id, NO_PATH)

    async def _find_region(self, user: Principal, camera: str) -> LinkedSite | None:
        regions = [each for each in await self._sites.sites(user.tenant) if each.events == "stay"]
        return next((e for e in regions if camera in e.cameras and user.sees(camera)), None)


def _for_message[Result, *Args](
    read: Callable[[Principal, *Args], Awaitable[Result]],
) -> Callable[[Principal, *Args], Awaitable[Result]]:
    async def call(user: Principal, *args: *Args) -> Result:
        with for_outside(user.tenant):
            return await read(user, *args)

    return call
