"""Keeps ids and vectors of the known people at the sites that have a chosen camera.

Sites get neither names nor photos. The central server says what a site should have; the site
removes the rest, and answers what it lacks. So a site that was away catches up with one call.
"""

import asyncio
import json
import logging
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import filterfalse
from typing import Annotated

from pydantic import Field, FiniteFloat

from kilocam.core import (
    DAY_US,
    MINUTE_US,
    Clock,
    KilocamError,
    RetryDelay,
    SystemClock,
    skip_partial_outage,
)
from kilocam.core.cache import Cache
from kilocam.core.failures import task_failure
from kilocam.core.settings import EdgeSettings
from kilocam.core.types.api_model import Nothing
from kilocam.events.store.faces import EventFaceStore, clear_person
from kilocam.fleet import (
    SYSTEM,
    Document,
    DocumentStore,
    FleetConflict,
    FleetNotFound,
    Principal,
    Role,
)
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.people.directory import PeopleDirectory
from kilocam.fleet.people.store import PeopleStore
from kilocam.fleet.people.types import (
    CENTRAL_SETTINGS,
    MAX_PEOPLE,
    MAX_PHOTOS,
    OWN_SETTINGS,
    FaceSettings,
    KnownPerson,
)
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions

_EVERY_S = 15.0
_MAX_SITES = 10_000
_ASK_AGAIN_US = 5 * MINUTE_US
_log = logging.getLogger(__name__)
PersonId = Annotated[str, Field(pattern="^[0-9a-z-]{1,63}$")]
FaceNumbers = Annotated[Sequence[FiniteFloat], Field(min_length=128, max_length=128)]
GONE_US = 7 * DAY_US
"""A machine that has not renewed its link for this time counts as gone."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PeopleStores:
    """The places that have something of a person."""

    documents: DocumentStore
    people: PeopleStore
    events: EventFaceStore
    directory: PeopleDirectory

    async def list_people(self, tenant: str) -> list[KnownPerson]:
        """Those who were enrolled at this server."""
        return [each for each in await self.documents.list(tenant, KnownPerson) if each.name]

    async def remove_person(self, tenant: str, id_: str) -> None:
        """The person goes last, so a removal that was interrupted can be repeated."""
        await self.events.clear_person_in_batches(tenant, id_)
        await self.people.remove(tenant, id_, partial(clear_person, tenant=tenant, person_id=id_))
        self.directory.refresh(tenant)


@dataclass(frozen=True, slots=True)
class _Wanted:
    cameras: tuple[str, ...]
    viewers_see_names: bool
    photos: Annotated[dict[PersonId, tuple[PersonId, ...]], Field(max_length=MAX_PEOPLE)]
    """By person."""


@dataclass(frozen=True, slots=True)
class _Missing:
    people: tuple[PersonId, ...]
    removed_cameras: tuple[str, ...] = ()
    """They were removed after they had been chosen, and may have been added again."""


@dataclass(frozen=True, slots=True)
class _Vectors:
    person: PersonId
    by_photo: Annotated[dict[PersonId, FaceNumbers], Field(max_length=MAX_PHOTOS)] = field(
        repr=False
    )


class SitePeople:
    """Both sides of the copies."""

    def __init__(self, stores: PeopleStores, regions: Regions) -> None:
        self._stores = stores
        self._links = regions.links
        self._choose = regions.share(
            "choose_faces", _Wanted, _Missing, self._choose_here, needs=Role.ADMIN, longest_s=60
        )
        self._put = regions.share(
            "put_face_vectors", _Vectors, Nothing, self._put_here, needs=Role.ADMIN
        )
        self._sent = Cache[tuple[str, str], _Wanted](_MAX_SITES, SystemClock())
        self._locks = defaultdict[str, asyncio.Lock](asyncio.Lock)

    async def find_sites(self, tenant: str, cameras: Collection[str]) -> set[str]:
        """The sites of some cameras; raises 403 if one does not allow this."""
        sites = [
            e
            for e in await self._links.directory.sites(tenant)
            if not e.cameras.isdisjoint(cameras)
        ]
        for each in sites:
            _check_allowance(each)
        return {each.name for each in sites}

    async def run(self, tenants: Callable[[], Awaitable[Collection[str]]]) -> None:
        """Bring sites up to date that were away, until cancelled."""

        async def update_all() -> None:
            for tenant in filterfalse(self._links.directory.had_none, await tenants()):
                with skip_partial_outage():
                    await self.update(tenant)

        retry = RetryDelay(_log, "copying known people to sites", first_s=1, longest_s=_EVERY_S)
        await retry.repeat(update_all, every_s=_EVERY_S)

    async def update(self, tenant: str) -> list[str]:
        """Send what has changed, and return the sites that have not got it. Health names them."""
        async with self._locks[tenant]:
            settings = await self._stores.documents.get_or(tenant, FaceSettings())
            sites = [
                e for e in await self._links.directory.sites(tenant) if e.name in settings.sites
            ]
            people = await self._stores.list_people(tenant) if sites else []
            done = await asyncio.gather(*(self._update_site(e, settings, people) for e in sites))
        return [site.name for site, is_done in zip(sites, done, strict=True) if not is_done]

    async def has_copies(self, tenant: str) -> bool:
        """Whether a central server has chosen cameras or stored people here."""
        documents = self._stores.documents
        with suppress(FleetNotFound):
            chosen = await documents.get(tenant, FaceSettings, CENTRAL_SETTINGS)
            people = await documents.list(tenant, KnownPerson)
            return bool(chosen.cameras) or any(not each.name for each in people)
        return False

    async def drop_copies(self, tenant: str) -> None:
        """Remove the people and the chosen cameras of a central server."""
        if await self.has_copies(tenant):
            await self._choose_here(
                _server(tenant), _Wanted((), viewers_see_names=False, photos={})
            )

    async def _update_site(
        self, site: LinkedSite, settings: FaceSettings, people: Sequence[KnownPerson]
    ) -> bool:
        cameras, key = tuple(sorted(site.cameras & settings.cameras)), (site.tenant, site.name)
        photos = {each.id: each.photos if cameras else () for each in people}
        wanted = _Wanted(cameras, settings.viewers_see_names, photos)
        task = f"copying known people to site {site.name}"
        failure = task_failure(task, "sites", tenant=site.tenant)
        if site.allow == "admin" and self._sent.get(key) == wanted:
            return True
        self._sent.drop(key)
        try:
            if cameras or site.allow == "admin":  # otherwise it has dropped its copies itself
                self._sent.put(key, await self._send(site, wanted), lifetime_us=_ASK_AGAIN_US)
        except KilocamError as error:
            failure.report(str(error), valid_s=8 * _EVERY_S)
            return False
        failure.clear()
        return True

    async def _send(self, site: LinkedSite, wanted: _Wanted) -> _Wanted:
        """Returns what the site has now. Cameras that it has removed are no longer chosen."""
        _check_allowance(site)
        caller = _server(site.tenant)
        answer = await self._choose.at(caller, site, wanted)
        if removed := {*answer.removed_cameras} & {*wanted.cameras}:
            await self._stores.documents.change(
                site.tenant,
                FaceSettings,
                OWN_SETTINGS,
                lambda e: e.replace(cameras=e.cameras - removed),
            )
            self._stores.directory.refresh(site.tenant)
            kept = tuple(each for each in wanted.cameras if each not in removed)
            photos = {id_: its if kept else () for id_, its in wanted.photos.items()}
            wanted = replace(wanted, cameras=kept, photos=photos)
            answer = await self._choose.at(caller, site, wanted)
        missing = answer.people
        vectors = await self._stores.people.load_vectors(site.tenant) if missing else ()
        for person in wanted.photos.keys() & missing:
            by_photo = {
                e.photo_id: e.vector for e in vectors if e.photo_id in wanted.photos[person]
            }
            await self._put.at(caller, site, _Vectors(person, by_photo))
        if missing and (await self._choose.at(caller, site, wanted)).people:
            raise Problem(409, "changed", "the known people have changed meanwhile")
        return wanted

    async def _choose_here(self, caller: Caller, wanted: _Wanted) -> _Missing:
        tenant, documents = caller.tenant, self._stores.documents
        copies = {
            e.id: {*e.photos} for e in await documents.list(tenant, KnownPerson) if not e.name
        }
        missing = [id_ for id_, its in wanted.photos.items() if copies.get(id_, set()) != {*its}]
        before = await documents.get_or(tenant, FaceSettings(id=CENTRAL_SETTINGS))
        removed = before.removed_cameras.intersection(wanted.cameras)
        # A camera that began without the vectors would take everybody for a stranger.
        cameras = {e for e in wanted.cameras if e in before.cameras or not missing} - removed
        after = before.replace(
            cameras=cameras, removed_cameras=removed, viewers_see_names=wanted.viewers_see_names
        )
        await documents.put(tenant, after)
        self._stores.directory.refresh(tenant)
        if after != before:
            caller.audit("set_face_settings", detail=f"cameras={json.dumps(sorted(cameras))}")
        for id_ in copies.keys() - wanted.photos.keys():
            await self._stores.remove_person(tenant, id_)
            caller.audit("remove_person", detail=f'id="{id_}"')
        return _Missing(tuple(missing), tuple(sorted(removed)))

    async def _put_here(self, caller: Caller, given: _Vectors) -> Nothing:
        is_new = await self._stores.people.put_copy(caller.tenant, given.person, given.by_photo)
        action = "enrol_from_photo" if is_new else "remove_person_photo"
        caller.audit(action, detail=f'id="{given.person}"')
        return Nothing()


def _check_allowance(site: LinkedSite) -> None:
    if site.allow != "admin":
        detail = (
            f'site {site.name!r} does not allow faces from here: set edge.allow = "admin" there'
        )
        raise Problem(403, "forbidden", detail)


def _server(tenant: str) -> Caller:
    """It passes on what an administrator has chosen."""
    who = Principal(tenant=tenant, role=Role.ADMIN, subject="server/people", name="Known names")
    return Caller(tenant=tenant, principal=who)


class CentralLink(Document):
    """The machine that lets a central server store vectors. Its id is the tenant."""

    KIND = "central link"

    machine: str = ""
    """Empty if an earlier release has stored the vectors."""
    seen_us: int


@dataclass(slots=True, kw_only=True)
class CentralLinkWatch:
    """Drops a site's copies when no central server could remove them any more.

    Each machine with an API has one. Of several machines only one has `[edge]`, so the database
    remembers which one that is.
    """

    people: SitePeople
    documents: DocumentStore
    clock: Clock
    edge: EdgeSettings
    machine: str
    is_shared: bool
    _has_checked: bool = False
    """The first check lets no link expire, because all machines may have been off."""

    async def run(self) -> None:
        """Check each hour, until cancelled."""
        await asyncio.sleep(10)  # the database may still be starting
        retry = RetryDelay(_log, "checking copies of known people", first_s=10, longest_s=60)
        await retry.repeat(self.check, every_s=3600)

    async def check(self) -> None:
        """Renew this machine's link, and drop the copies of those that have ended."""
        links = {each.id: each for each in await self.documents.list(SYSTEM, CentralLink)}
        for tenant in {*links, self.edge.tenant}:
            new = CentralLink(id=tenant, seen_us=self.clock.wall_us())
            is_linked_here = bool(self.edge.centre) and tenant == self.edge.tenant
            if is_linked_here and self.edge.allow == "admin":
                await self.documents.put(SYSTEM, new.replace(machine=self.machine))
            elif is_linked_here or not self.is_shared or self._has_ended(links.get(tenant)):
                await self.people.drop_copies(tenant)
                await self.documents.remove(SYSTEM, CentralLink, tenant)
            elif tenant not in links and await self.people.has_copies(tenant):
                with suppress(FleetConflict):
                    await self.documents.put(SYSTEM, new, replace=False)
        self._has_checked = True

    def _has_ended(self, link: CentralLink | None) -> bool:
        if link is None:
            return False
        is_old = self._has_checked and self.clock.wall_us() - link.seen_us > GONE_US
        return is_old or link.machine == self.machine
