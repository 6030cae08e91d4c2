"""Stores known people with their encrypted vectors and photos."""

import struct
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import astuple

from kilocam.core.cache import Cache
from kilocam.core.database import TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.fleet.documents import (
    DocumentStore,
    change_document,
    list_documents,
    missing_document,
    put_document,
    random_id,
    remove_document,
)
from kilocam.fleet.errors import DecryptionFailed, FleetConflict, FleetNotFound, InvalidField
from kilocam.fleet.event_sourcing import tenant_transaction
from kilocam.fleet.keys.address_cipher import AddressCipher
from kilocam.fleet.keys.keyring import Keyring
from kilocam.fleet.names.known_names import name_key
from kilocam.fleet.people.types import (
    MAX_PEOPLE,
    MAX_PHOTOS,
    EnrolledVector,
    FaceSettings,
    KnownPerson,
    PhotoOrigin,
    SealedFacePart,
    SealedFacePhoto,
    SealedFaceVector,
)

_SQL = load_queries("kilocam.fleet.people")
_MAX_TENANTS = 200


class PeopleStore:
    """Each change is one transaction. Methods raise `FleetUnavailable` without the database."""

    def __init__(self, database: TenantDatabase, keyring: Keyring) -> None:
        self._database = database
        self._documents = DocumentStore(database)
        self._cipher = AddressCipher(keyring)
        self._vectors = Cache[str, tuple[object, tuple[EnrolledVector, ...]]](_MAX_TENANTS)

    async def load_vectors(self, tenant: str) -> tuple[EnrolledVector, ...]:
        """The present vectors of a tenant; the same object as long as they do not change.

        Raises:
            DecryptionFailed: a key is lost. To leave a person out would make them a stranger.
        """
        people: Sequence[KnownPerson] = ()
        with suppress(FleetNotFound):
            people = await self._documents.list(tenant, KnownPerson)
        owners = {photo: each.id for each in people for photo in each.photos}
        if (last := self._vectors.get(tenant)) and last[0] == owners:
            return last[1]
        stored = await self._documents.list(tenant, SealedFaceVector, [*owners]) if owners else ()
        vectors = tuple(
            EnrolledVector(
                person_id=owners[each.id],
                photo_id=each.id,
                vector=_unpack(self._unseal(tenant, owners[each.id], each)),
            )
            for each in stored
        )
        return self._vectors.put(tenant, (owners, vectors))[1]

    async def load_photo(self, tenant: str, person_id: str, photo_id: str) -> bytes:
        """A JPEG; raises `FleetNotFound` or `DecryptionFailed`."""
        if photo_id not in (await self._documents.get(tenant, KnownPerson, person_id)).photos:
            raise missing_document(SealedFacePhoto, photo_id)
        stored = await self._documents.get(tenant, SealedFacePhoto, photo_id)
        return self._unseal(tenant, person_id, stored)

    async def enrol(
        self,
        tenant: str,
        name: str,
        vector: Sequence[float],
        photo: bytes,
        origin: PhotoOrigin | None = None,
    ) -> KnownPerson:
        """Add a photo to the person with this name, who may be new.

        Raises:
            InvalidField: there are too many people or photos, or the origin was erased.
        """
        async with tenant_transaction(self._database, tenant) as transaction:
            if origin and await transaction.fetchval(_SQL["is_erased"], tenant, *astuple(origin)):
                raise InvalidField("event_id", "a part of this event was erased: choose another")
            people = await _hold_people(transaction, tenant)
            person = find_person(people, name) or KnownPerson(name=name)
            if person not in people and sum(bool(each.name) for each in people) >= MAX_PEOPLE:
                raise InvalidField("name", f"{MAX_PEOPLE} people are known: remove one first")
            if len(person.photos) >= MAX_PHOTOS:
                raise InvalidField("name", f"this person has {MAX_PHOTOS} photos: remove one first")
            person = person.replace(photos=(*person.photos, photo_id := random_id()))
            for kind, data in ((SealedFaceVector, _pack(vector)), (SealedFacePhoto, photo)):
                part = self._seal(tenant, person.id, photo_id, kind, data)
                if kind is SealedFacePhoto:
                    part = part.replace(origin=origin)
                await put_document(transaction, tenant, part)
            await put_document(transaction, tenant, person)
        return person

    async def put_copy(
        self, tenant: str, person_id: str, vectors: Mapping[str, Sequence[float]]
    ) -> bool:
        """At a site: store the vectors of a central server's person; whether one is new."""
        async with tenant_transaction(self._database, tenant) as transaction:
            people = {each.id: each for each in await _hold_people(transaction, tenant)}
            person = people.get(person_id, KnownPerson(id=person_id))
            if person.name:
                raise FleetConflict(f"person {person_id!r} was enrolled at this site")
            await _remove_parts(transaction, tenant, person.photos)
            for photo_id, vector in vectors.items():
                part = self._seal(tenant, person_id, photo_id, SealedFaceVector, _pack(vector))
                await put_document(transaction, tenant, part, replace=False)
            await put_document(transaction, tenant, person.replace(photos=tuple(vectors)))
        return bool(vectors.keys() - person.photos)

    async def rename(self, tenant: str, person_id: str, name: str) -> KnownPerson:
        """Raises `FleetNotFound`, or `FleetConflict` if another person has the name."""
        async with tenant_transaction(self._database, tenant) as transaction:
            other = find_person(await _hold_people(transaction, tenant), name)
            if other and other.id != person_id:
                raise FleetConflict("another person has this name: add a last name")
            return await change_document(
                transaction, tenant, KnownPerson, person_id, lambda each: each.replace(name=name)
            )

    async def remove_photo(self, tenant: str, person_id: str, photo_id: str) -> KnownPerson:
        """Remove a photo and its vector; raises `FleetNotFound`."""

        def edit(person: KnownPerson) -> KnownPerson:
            if photo_id not in person.photos:
                raise missing_document(SealedFacePhoto, photo_id)
            return person.replace(photos=[each for each in person.photos if each != photo_id])

        async with tenant_transaction(self._database, tenant) as transaction:
            await _hold_people(transaction, tenant)
            person = await change_document(transaction, tenant, KnownPerson, person_id, edit)
            await _remove_parts(transaction, tenant, [photo_id])
        self._vectors.drop(tenant)
        return person

    async def remove(
        self, tenant: str, person_id: str, clear_events: Callable[[Transaction], Awaitable[object]]
    ) -> None:
        """Remove a person, if it exists. `clear_events` runs when no event can get the id."""
        async with tenant_transaction(self._database, tenant) as transaction:
            for each in await _hold_people(transaction, tenant):
                if each.id == person_id:
                    await _remove_parts(transaction, tenant, each.photos)
            await remove_document(transaction, tenant, KnownPerson, person_id)
            await clear_events(transaction)
        self._vectors.drop(tenant)

    def _seal(
        self, tenant: str, person_id: str, photo_id: str, kind: type[SealedFacePart], data: bytes
    ) -> SealedFacePart:
        context = f"{tenant}/{kind.KIND}/{person_id}/{photo_id}"
        return kind(id=photo_id, sealed=self._cipher.seal_bytes(data, context))

    def _unseal(self, tenant: str, person_id: str, part: SealedFacePart) -> bytes:
        context = f"{tenant}/{part.KIND}/{person_id}/{part.id}"
        try:
            return self._cipher.unseal_bytes(part.sealed, context)
        except DecryptionFailed:
            raise DecryptionFailed(
                "a photo of a known person cannot be decrypted: restore the key file, or remove "
                "the photos that Settings → Known people cannot show, and add new ones"
            ) from None


def find_person(people: Sequence[KnownPerson], name: str) -> KnownPerson | None:
    """The person with this whole name; case and accents do not matter."""
    return next((e for e in people if e.name and name_key(e.name) == name_key(name)), None)


async def _hold_people(transaction: Transaction, tenant: str) -> list[KnownPerson]:
    """All people. The settings serve as a lock, so that two requests make no name twice."""
    with suppress(FleetConflict):
        await put_document(transaction, tenant, FaceSettings(), replace=False)
    await change_document(transaction, tenant, FaceSettings, FaceSettings().id, lambda same: same)
    return await list_documents(transaction, tenant, KnownPerson)


async def _remove_parts(transaction: Transaction, tenant: str, photos: Sequence[str]) -> None:
    for photo_id in photos:
        for kind in (SealedFaceVector, SealedFacePhoto):
            await remove_document(transaction, tenant, kind, photo_id)


def _pack(vector: Sequence[float]) -> bytes:
    return struct.pack(f"<{len(vector)}f", *vector)


def _unpack(data: bytes) -> tuple[float, ...]:
    return struct.unpack(f"<{len(data) // 4}f", data)
