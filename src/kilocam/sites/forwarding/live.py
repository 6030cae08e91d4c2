"""Live video of sites.

Viewers with the same masks and options share one stream on the link. The site admits and audits
each viewer, and names the masks that it applies to them.
"""

import asyncio
from collections.abc import AsyncGenerator, Mapping
from contextlib import aclosing
from dataclasses import dataclass, field, replace
from typing import Annotated
from urllib.parse import urlencode

from pydantic import BaseModel, Field

from kilocam.core.background import cancel_tasks
from kilocam.core.types.api_model import ApiModel
from kilocam.fleet import Role
from kilocam.fleet.access import Caller
from kilocam.recording.playback import LiveFragment, LiveInit, LiveMessage, ViewOptions
from kilocam.recording.playback.live_broadcaster import IDLE_S, ViewerGroup, ViewerQueue
from kilocam.sites.calls.camera_ids import site_camera_id
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.forwarding.site_answers import parse_answer, parse_problem
from kilocam.sites.forwarding.site_calls import SiteCalls, SiteRequest, site_deadline

_ADMISSION_S = 10.0


class LiveAdmission(BaseModel):
    """A site lets a viewer watch, with the masks of this name."""

    masks: Annotated[str, Field(max_length=100)]


class _Announcement(ApiModel):
    """What the next binary message is: an init segment, or a fragment with a key frame."""

    # With `\w`, which has all letters of Unicode, the compiled pattern would take 18 MB.
    mime: Annotated[str, Field(pattern=r'^video/mp4; codecs="[A-Za-z0-9_.,-]{1,200}"$')] = ""
    key: bool = False


@dataclass(slots=True)
class _SharedStream:
    task: asyncio.Task[None] = field(init=False)
    group: ViewerGroup = field(default_factory=ViewerGroup)


class SiteLiveStreams:
    """The watched cameras of sites; the last viewer of a stream ends it."""

    def __init__(self, calls: SiteCalls) -> None:
        self.calls = calls
        self._streams: dict[tuple[str, ...], _SharedStream] = {}

    async def watch(
        self,
        caller: Caller,
        site: LinkedSite,
        camera: str,
        view: ViewOptions,
        options: Mapping[str, str],
    ) -> AsyncGenerator[LiveMessage]:
        """Messages from the last key frame on; `view` is the caller's at this server."""
        path = f"/v1/cameras/{site_camera_id(camera, site)}/live"
        async with site_deadline(site, _ADMISSION_S):
            body = await self.calls.read(caller, site, SiteRequest("GET", f"{path}/admission"))
        masks = parse_answer(site, body, LiveAdmission).masks
        if not masks and not view.masks:
            # All roles share this stream. As a viewer's, it ends when the site gets a mask.
            principal = replace(caller.principal, role=Role.VIEWER, operated=frozenset())
            caller = replace(caller, principal=principal)
        path += "?" + urlencode({**options, "key_frames": "announce"})
        name = (caller.tenant, camera, path, masks, view.masks)
        stream = self._streams.get(name)
        if stream is None or stream.task.done():
            stream = self._streams[name] = _SharedStream()
            stream.task = asyncio.create_task(self._receive(caller, site, path, stream.group))
        viewer = ViewerQueue()
        stream.group.join(viewer)
        try:
            async with aclosing(viewer.messages(IDLE_S)) as messages:
                async for message in messages:
                    yield message
            await stream.task  # it has ended; raises the site's problem
        finally:
            stream.group.viewers.discard(viewer)
            if not stream.group.viewers:
                if self._streams.get(name) is stream:
                    del self._streams[name]
                await cancel_tasks([stream.task])

    async def _receive(
        self, caller: Caller, site: LinkedSite, path: str, group: ViewerGroup
    ) -> None:
        coming = plain = _Announcement()
        try:
            async with self.calls.websocket(caller, site, path) as socket:
                async for message in socket:
                    if isinstance(message, str):
                        coming = _parse_announcement(site, message)
                        continue
                    if coming.mime:
                        group.publish(LiveInit(mime=coming.mime, data=message))
                    elif message:
                        group.publish(LiveFragment(data=message, key=coming.key, wall_us=0))
                    coming = plain
        finally:
            for viewer in group.viewers:
                viewer.end()


def _parse_announcement(site: LinkedSite, text: str) -> _Announcement:
    try:
        return _Announcement.model_validate_json(text)
    except ValueError:
        raise parse_problem(site, text) from None
