"""Reads the events and pictures that notifications refer to, here or at their region."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field

from kilocam.alerts.notifications import Notification
from kilocam.events import Event, EventQueries, EventsNotFound
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import Principal
from kilocam.fleet.access.caller import Caller
from kilocam.recording.playback import Playback
from kilocam.sites.calls.region_calls import Regions

_PICTURE_WIDTH = 1280


class _EventIds(BaseModel):
    ids: Annotated[set[str], Field(max_length=500)]


class _Moment(BaseModel):
    camera: str
    at_us: Annotated[int, Field(ge=0, le=2**53)]


class _Picture(BaseModel):
    model_config = ConfigDict(ser_json_bytes="base64", val_json_bytes="base64")

    jpeg: bytes


class NotifiedEvents:
    """All results are as the user may see them, and none is stored."""

    def __init__(
        self, events: EventQueries, playback: Playback, cameras: CameraLookup, regions: Regions
    ) -> None:
        self._events = events
        self._playback = playback
        self._cameras = cameras
        self._regions = regions
        self._event = regions.share("notified_event", str, Event, self._local_event)
        self._labels = regions.share(
            "notified_labels", _EventIds, dict[str, str], self._local_labels
        )
        self._picture = regions.share("notified_picture", _Moment, _Picture, self._local_picture)

    async def event(self, user: Principal, camera: str, id_: str) -> Event:
        """An event of a camera, with the names from this server's lists of plates."""
        caller = Caller(tenant=user.tenant, principal=user)
        if site := await self._regions.of_camera(caller, camera):
            found = replace(await self._event.at(caller, site, id_), camera=camera)
            return await self._cameras.redact_event(caller, found)
        return await self._local_event(caller, id_)

    async def picture(self, user: Principal, camera: str, at_us: int) -> bytes:
        """A camera's JPEG of a moment."""
        caller = Caller(tenant=user.tenant, principal=user)
        moment = _Moment(camera=camera, at_us=at_us)
        if site := await self._regions.of_camera(caller, camera):
            return (await self._picture.at(caller, site, moment)).jpeg
        return (await self._local_picture(caller, moment)).jpeg

    async def with_labels(
        self, caller: Caller, stored: Sequence[Notification]
    ) -> Sequence[Notification]:
        """The notifications with the labels that their regions can tell now."""
        await self._regions.note_disconnected(caller)
        if not (cameras := {each.camera for each in stored if each.region}):
            return stored

        def ids_of(region: str) -> _EventIds:
            return _EventIds(ids={each.event for each in stored if each.region == region})

        labels = await self._labels.gather(caller, ids_of, cameras)
        return [replace(e, label=labels.get(e.region, {}).get(e.event, e.label)) for e in stored]

    async def _local_event(self, caller: Caller, id_: str) -> Event:
        return await self._cameras.redact_event(
            caller, await self._events.event(caller.tenant, id_)
        )

    async def _local_labels(self, caller: Caller, given: _EventIds) -> dict[str, str]:
        found = []
        for id_ in given.ids:
            with suppress(EventsNotFound):
                found.append(await self._events.event(caller.tenant, id_))
        return {each.id: each.label for each in await self._cameras.redact_events(caller, found)}

    async def _local_picture(self, caller: Caller, given: _Moment) -> _Picture:
        key, view = await self._cameras.view(caller.for_camera(given.camera), given.camera)
        taken = await self._playback.snapshot(key, given.at_us, max_width=_PICTURE_WIDTH, view=view)
        caller.audit("get_snapshot", given.camera, repeats=True)
        return _Picture(jpeg=taken.data)
