"""Reads the events and pictures that notifications refer to at their region."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field

from kilocam.alerts.notifications import Notification
from kilocam.alerts.notifications.notified_events import NotifiedEvents
from kilocam.events import Event, EventsNotFound
from kilocam.events.reports.story.facts import NO_PATH, ObjectPath
from kilocam.fleet.access import Caller
from kilocam.fleet.linked_sites import LinkedSite
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.object_paths import PathLookup


class _EventIds(BaseModel):
    ids: Annotated[set[str], Field(max_length=500)]


class _Moment(BaseModel):
    camera: str
    at_us: Annotated[int, Field(ge=0, le=2**53)]


class _Picture(BaseModel):
    model_config = ConfigDict(ser_json_bytes="base64", val_json_bytes="base64")

    jpeg: bytes


class RegionEvents:
    """The `RegionEventSource`. If this server is a region, `own` answers its central server."""

    def __init__(self, own: NotifiedEvents, paths: PathLookup, regions: Regions) -> None:
        self._own = own
        self._paths = paths
        self._regions = regions
        self._event = regions.share("notified_event", str, Event, own.own_event)
        self._labels = regions.share("notified_labels", _EventIds, dict[str, str], self._own_labels)
        self._picture = regions.share("notified_picture", _Moment, _Picture, self._own_picture)

    async def event(self, caller: Caller, site: LinkedSite, id_: str) -> Event:
        """An event of a region."""
        return await self._event.at(caller, site, id_)

    async def picture(self, caller: Caller, site: LinkedSite, camera: str, at_us: int) -> bytes:
        """The JPEG of a moment."""
        return (await self._picture.at(caller, site, _Moment(camera=camera, at_us=at_us))).jpeg

    async def path(self, caller: Caller, event: Event) -> ObjectPath:
        """How an object has moved so far."""
        return (await self._paths.find(caller, [event])).get(event.id, NO_PATH)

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

    async def _own_labels(self, caller: Caller, given: _EventIds) -> dict[str, str]:
        found = []
        for id_ in given.ids:
            with suppress(EventsNotFound):
                found.append(await self._own.events.event(caller.tenant, id_))
        return {
            each.id: each.label for each in await self._own.cameras.redact_events(caller, found)
        }

    async def _own_picture(self, caller: Caller, given: _Moment) -> _Picture:
        return _Picture(jpeg=await self._own.own_picture(caller, given.camera, given.at_us))
