"""Endpoints that enrol, rename and remove known people.

The audit log cannot be changed, so it gets a person's id and never the name. It would note a field
that is called `name` in Python; therefore the models here have `person` with an alias.
"""

from dataclasses import dataclass
from operator import attrgetter
from typing import Annotated
from unicodedata import normalize
from uuid import UUID

from pydantic import Field

from kilocam.alerts.notifications.stored_rules import StoredRules
from kilocam.api.catalogue import Body, EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.events.events import OneEvent
from kilocam.api.endpoints.people.face_settings import InLanguage
from kilocam.core.languages import current_language, use_language
from kilocam.core.types.api_model import ApiModel, Nothing, WholeList
from kilocam.events.kinds.faces import MAX_PHOTO_BYTES, FaceSample
from kilocam.fleet import DecryptionFailed, DisplayName, InvalidField, Role, missing_document
from kilocam.fleet.access import BinaryAnswer, Caller, Problem
from kilocam.fleet.names.known_names import name_key
from kilocam.fleet.people.types import FaceSettings, KnownPerson, PhotoOrigin
from kilocam.sites.people.copies import PeopleStores, PersonId, SitePeople
from kilocam.sites.people.event_faces import EventFaces, FaceSampler
from kilocam.sites.regions.event_lookup import EventLookup

_Name = Annotated[
    DisplayName, Field(alias="name", description="A known name adds a photo to that person.")
]
_PHOTO_TYPES = ("image/jpeg", "image/heic", "image/png", "image/webp")


class EnrolFromPhoto(InLanguage):
    """A photo with one face, and whose it is."""

    person: _Name
    body: Body


class EnrolFromEvent(InLanguage):
    """The event of a person, and who it is."""

    person: _Name
    event_id: UUID


class OnePerson(ApiModel):
    """A known person."""

    id: PersonId


class RenamePerson(OnePerson):
    """The new name; all events of the person show it."""

    person: Annotated[DisplayName, Field(alias="name")]


class OnePersonPhoto(OnePerson):
    """A photo of a known person."""

    photo_id: PersonId


class PersonOut(ApiModel):
    """A known person. No operation gives out a vector."""

    id: str
    person: Annotated[str, Field(alias="name")]
    photos: Annotated[
        list[str], Field(description="Their ids. Without one, no face gets the name.")
    ]


class ChangedPerson(PersonOut, RegionalAnswer):
    """A person after a change. `silent_regions` get the change when they are back."""


class RemovedPerson(RegionalAnswer):
    """`silent_regions` remove their part when they are back."""


class PersonList(WholeList[PersonOut]):
    """All known people, by name."""


@dataclass(eq=False, repr=False)
class PeopleEndpoints(EndpointSet):
    """The endpoints. They are for operators of all cameras, from whom no mask hides a face."""

    stores: PeopleStores
    sampler: FaceSampler
    lookup: EventLookup
    faces: EventFaces
    sites: SitePeople
    copies: StoredRules

    @endpoint(
        name="list_people",
        summary="List the people who are known by their faces.",
        method="GET",
        path="/v1/people",
        needs=Role.OPERATOR,
    )
    async def list(self, caller: Caller, _given: Nothing) -> PersonList:
        """All people, also while faces are switched off: they can still be removed."""
        people = await self.stores.list_people(caller.tenant)
        people.sort(key=lambda each: name_key(each.name))
        return PersonList(
            items=[PersonOut(id=e.id, person=e.name, photos=[*e.photos]) for e in people]
        )

    @endpoint(
        name="enrol_from_photo",
        summary="Add a known person, or a further face, from a photo.",
        method="POST",
        path="/v1/people/from-photo",
        needs=Role.OPERATOR,
        accepts=_PHOTO_TYPES,
        body_bytes=MAX_PHOTO_BYTES,
        subject=attrgetter("id"),
    )
    async def from_photo(self, caller: Caller, given: EnrolFromPhoto) -> ChangedPerson:
        """Only the face is kept of the photo."""
        name = _check_name(given.person)
        await self._check_switch(caller)
        with use_language(given.language or current_language()):
            sample = await self.sampler.from_photo(await given.body())
        return await self._enrol(caller, name, sample)

    @endpoint(
        name="enrol_from_event",
        summary="Add a known person, or a further face, from an event.",
        method="POST",
        path="/v1/people/from-event",
        needs=Role.OPERATOR,
        subject=attrgetter("id"),
    )
    async def from_event(self, caller: Caller, given: EnrolFromEvent) -> ChangedPerson:
        """The event gets the name, too."""
        name = _check_name(given.person)
        await self._check_switch(caller)
        event = (await self.lookup.find(caller, str(given.event_id))).event
        with use_language(given.language or current_language()):
            sample = await self.faces.sample(caller, event)
        origin = PhotoOrigin(event.camera, event.start_us, event.end_us)
        person = await self._enrol(caller, name, sample, origin)
        await self.faces.name(caller, event, person.id)
        return person

    @endpoint(
        name="remove_event_name",
        summary="Take a wrong name from an event.",
        method="DELETE",
        path="/v1/events/{id}/name",
        needs=Role.OPERATOR,
        status=204,
    )
    async def remove_name(self, caller: Caller, given: OneEvent) -> None:
        """Its face then counts as not seen."""
        found = await self.lookup.find(caller, str(given.id))
        await self.faces.remove_name(caller, found.event)

    @endpoint(
        name="rename_person",
        summary="Rename a known person.",
        method="PATCH",
        path="/v1/people/{id}",
        needs=Role.OPERATOR,
    )
    async def rename(self, caller: Caller, given: RenamePerson) -> ChangedPerson:
        """Alerts follow the name."""
        before = await self._find(caller, given.id)
        after = await self.stores.people.rename(caller.tenant, given.id, _check_name(given.person))
        self.stores.directory.refresh(caller.tenant)
        await self.copies.rename_person(caller.tenant, before.name, after.name)
        return await self._publish(caller, after)

    @endpoint(
        name="remove_person",
        summary="Remove a known person, also from all events.",
        method="DELETE",
        path="/v1/people/{id}",
        needs=Role.OPERATOR,
    )
    async def remove(self, caller: Caller, given: OnePerson) -> RemovedPerson:
        """It cannot be undone."""
        person = await self._find(caller, given.id)
        await self.copies.forget_person(caller.tenant, person.name)
        await self.stores.remove_person(caller.tenant, person.id)
        caller.silent_regions.update(await self.sites.update(caller.tenant))
        return RemovedPerson()

    @endpoint(
        name="get_person_photo",
        summary="Get a photo of a known person.",
        method="GET",
        path="/v1/people/{id}/photos/{photo_id}",
        needs=Role.OPERATOR,
        media_type="image/jpeg",
    )
    async def photo(self, caller: Caller, given: OnePersonPhoto) -> BinaryAnswer:
        """No browser keeps it, so it is gone with the person."""
        try:
            jpeg = await self.stores.people.load_photo(caller.tenant, given.id, given.photo_id)
        except DecryptionFailed as error:
            raise Problem(409, "conflict", str(error)) from None
        headers = {"Cache-Control": "no-store"}
        return BinaryAnswer(content_type="image/jpeg", body=jpeg, headers=headers)

    @endpoint(
        name="remove_person_photo",
        summary="Remove a photo of a known person, with its vector.",
        method="DELETE",
        path="/v1/people/{id}/photos/{photo_id}",
        needs=Role.OPERATOR,
    )
    async def remove_photo(self, caller: Caller, given: OnePersonPhoto) -> ChangedPerson:
        """Events keep their names."""
        await self._find(caller, given.id)
        person = await self.stores.people.remove_photo(caller.tenant, given.id, given.photo_id)
        return await self._publish(caller, person)

    async def _find(self, caller: Caller, id_: str) -> KnownPerson:
        person = await self.stores.documents.get(caller.tenant, KnownPerson, id_)
        if not person.name:  # it belongs to the central server
            raise missing_document(KnownPerson, id_)
        return person

    async def _check_switch(self, caller: Caller) -> None:
        if not (await self.stores.documents.get_or(caller.tenant, FaceSettings())).cameras:
            detail = "faces are switched off: an administrator chooses cameras in Known people"
            raise Problem(409, "conflict", detail)

    async def _enrol(
        self, caller: Caller, name: str, sample: FaceSample, origin: PhotoOrigin | None = None
    ) -> ChangedPerson:
        person = await self.stores.people.enrol(
            caller.tenant, name, sample.vector, sample.jpeg, origin
        )
        return await self._publish(caller, person)

    async def _publish(self, caller: Caller, person: KnownPerson) -> ChangedPerson:
        self.stores.directory.refresh(caller.tenant)
        caller.silent_regions.update(await self.sites.update(caller.tenant))
        return ChangedPerson(id=person.id, person=person.name, photos=[*person.photos])


def _check_name(name: str) -> str:
    if not name_key(name):
        raise InvalidField("name", "no search could find this name: use letters or digits")
    return " ".join(normalize("NFC", name).split())
