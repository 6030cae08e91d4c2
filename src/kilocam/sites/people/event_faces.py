"""Takes a face from an event for an enrolment, at the server that has its footage."""

import base64
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Annotated, Protocol

from pydantic import Field

from kilocam.core import CameraKey, KilocamError
from kilocam.core.types.api_model import Nothing
from kilocam.core.types.camera_rules import Redactions
from kilocam.events import Event, EventQueries
from kilocam.events.kinds.event_attributes import FACE_KNOWN
from kilocam.events.kinds.faces import FaceSample
from kilocam.events.store.faces import EventFaceStore
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.visibility.mask_access import MaskAccess
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Problem
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.people.copies import FaceNumbers, PersonId

_MAX_PHOTO_LENGTH = 200_000


class FaceSampler(Protocol):
    """Runs the face model. It raises `FaceRefused`, or `EventsUnavailable` without the model."""

    def is_installed(self) -> bool:
        """Whether this machine has the model."""

    async def from_photo(self, data: bytes) -> FaceSample:
        """The only face of an uploaded file."""

    async def from_event(self, tenant: str, event: Event, masks: Redactions) -> FaceSample:
        """The best face of a person's event that is under no mask."""


@dataclass(frozen=True, slots=True)
class _Sample:
    vector: FaceNumbers = field(repr=False)
    jpeg_base64: Annotated[
        str, Field(max_length=_MAX_PHOTO_LENGTH, pattern="^/9j/[A-Za-z0-9+/]+={0,2}$")
    ] = field(repr=False)
    model: str


@dataclass(frozen=True, slots=True)
class _Naming:
    event: str
    person: PersonId | None


class EventFaces:
    """Both sides of the calls to sites."""

    def __init__(
        self,
        sampler: FaceSampler,
        events: EventQueries,
        store: EventFaceStore,
        *,
        cameras: CameraLookup,
        masks: MaskAccess,
        regions: Regions,
    ) -> None:
        self._sampler = sampler
        self._events = events
        self._store = store
        self._cameras = cameras
        self._masks = masks
        self._links = regions.links
        self._sample = regions.share(
            "sample_face", str, _Sample, self._sample_here, needs=Role.OPERATOR, longest_s=60
        )
        self._name = regions.share(
            "name_face", _Naming, Nothing, self._name_here, needs=Role.OPERATOR
        )

    async def sample(self, caller: Caller, event: Event) -> FaceSample:
        """The face of an event; raises 409 if its camera is not switched on."""
        await self._check(caller, event)
        site = await self._links.directory.site_of(caller.tenant, event.camera)
        found = await self._sample.at(caller, site, event.id)
        jpeg = base64.b64decode(found.jpeg_base64)
        return FaceSample(vector=tuple(found.vector), jpeg=jpeg, model=found.model)

    async def name(self, caller: Caller, event: Event, person_id: str) -> None:
        """Give the event the name that a user has chosen for it."""
        await self._store.name_event(CameraKey(caller.tenant, event.camera), event.id, person_id)
        if site := await self._links.directory.site_of(caller.tenant, event.camera):
            with suppress(KilocamError):  # the enrolment holds, and its answer names a silent site
                await self._name.at(caller, site, _Naming(event.id, person_id))

    async def remove_name(self, caller: Caller, event: Event) -> None:
        """Its site comes first, because that would send the name again."""
        key = await self._check(caller, event)
        if event.face != FACE_KNOWN:
            return
        if site := await self._links.directory.site_of(caller.tenant, event.camera):
            try:
                await self._name.at(caller, site, _Naming(event.id, None))
            except Problem as problem:
                if problem.status != 404:  # the site may keep events for a shorter time
                    raise
        await self._store.name_event(key, event.id, "")

    async def _check(self, caller: Caller, event: Event) -> CameraKey:
        if event.label != "person":
            raise Problem(422, "invalid", "this event shows no person: choose one that does")
        permitted = (await self._cameras.known_names(caller)).people.cameras
        if event.camera not in permitted or not caller.operates(event.camera):
            detail = "faces are switched off for this camera: ask an administrator"
            raise Problem(409, "conflict", detail)
        return CameraKey(caller.tenant, event.camera)

    async def _sample_here(self, caller: Caller, event_id: str) -> _Sample:
        event = await self._events.event(caller.tenant, event_id)
        masks = await self._masks.masks(await self._check(caller, event))
        found = await self._sampler.from_event(caller.tenant, event, masks)
        if caller.is_forwarded:
            caller.audit("get_crop", event.camera)
        return _Sample(found.vector, base64.b64encode(found.jpeg).decode(), found.model)

    async def _name_here(self, caller: Caller, given: _Naming) -> Nothing:
        event = await self._events.event(caller.tenant, given.event)
        key = await self._check(caller, event)
        await self._store.name_event(key, event.id, given.person or "")
        return Nothing()
