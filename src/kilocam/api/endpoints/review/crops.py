"""Cropped pictures for cards. Unlike snapshots they are cached, here and in the browser."""

from collections.abc import Hashable
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.footage.footage import parse_picture_part
from kilocam.core import now_us
from kilocam.core.cache import Cache
from kilocam.core.types.api_model import ApiModel, CameraId, Moment
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.visibility.stream_choice import STORED_AFTER_US
from kilocam.fleet import InvalidField, Role
from kilocam.fleet.access import BinaryAnswer, Caller, Reach
from kilocam.recording.playback import Playback

_CACHE_BYTES = 16 << 20
_CACHE_S = 300
"""Short, because a cached picture outlives its footage by this time."""
_HEADERS = {"Cache-Control": f"private, max-age={_CACHE_S}", "Vary": "Cookie, Authorization"}
_MAX_WIDTH = 640


class CropIn(ApiModel):
    """A camera, a moment and a part of the picture."""

    id: CameraId
    at: Annotated[Moment, Field(description="Moment (RFC 3339).")]
    part: Annotated[str, Field(max_length=100, description="x,y,width,height as fractions.")] = (
        "0,0,1,1"
    )


class CropEndpoints(EndpointSet):
    """The endpoint for cropped pictures."""

    def __init__(self, playback: Playback, cameras: CameraLookup) -> None:
        self._playback = playback
        self._cameras = cameras
        self._cache = Cache[Hashable, bytes](_CACHE_BYTES)

    @endpoint(
        name="get_crop",
        summary="Get a part of a past picture, up to 640 pixels wide; cached.",
        method="GET",
        path="/v1/cameras/{id}/crop.jpg",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="media",
        media_type="image/jpeg",
    )
    async def crop(self, caller: Caller, given: CropIn) -> BinaryAnswer:
        """The picture, with the caller's masks."""
        part = parse_picture_part(given.part)
        if part is None:
            raise InvalidField("part", "give x,y,width,height as fractions, such as 0.5,0,0.5,1")
        key, view = await self._cameras.view(caller, given.id)
        name = key, given.at, part, view, self._playback.erasure_version(key)
        if (data := self._cache.get(name)) is None:
            picture = await self._playback.snapshot(
                key, given.at, max_width=_MAX_WIDTH, part=part, view=view
            )
            await self._cameras.check_view(caller, key, view)  # decoding may have waited in a queue
            data = picture.data
            if given.at < now_us() - STORED_AFTER_US:
                self._cache.put(name, data, size=len(data), lifetime_us=_CACHE_S * 1_000_000)
        return BinaryAnswer(content_type="image/jpeg", body=data, headers=dict(_HEADERS))
