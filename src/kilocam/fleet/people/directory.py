"""Tells who is enrolled, and for which cameras faces are switched on. It needs no key."""

from collections.abc import Mapping
from contextlib import suppress
from typing import NamedTuple

from kilocam.core import CameraKey, Clock, SystemClock
from kilocam.core.cache import Cache
from kilocam.core.types.camera_rules import Redactions
from kilocam.fleet.documents import DocumentStore
from kilocam.fleet.errors import FleetNotFound
from kilocam.fleet.names.known_names import NO_PEOPLE, KnownPeople
from kilocam.fleet.people.types import CENTRAL_SETTINGS, FaceSettings, KnownPerson
from kilocam.fleet.rules import CameraRuleStore

_FRESH_US = 2_000_000
"""Other processes use a change after this time at the latest."""
_MAX_TENANTS = 2000


class _Views(NamedTuple):
    whole: KnownPeople = NO_PEOPLE
    of_outputs: KnownPeople = NO_PEOPLE
    of_central: KnownPeople = NO_PEOPLE


class PeopleDirectory:
    """The known people of all tenants; methods raise `FleetUnavailable` without the database.

    Outputs get faces only with `rules`, which has the masks.
    """

    def __init__(
        self,
        documents: DocumentStore,
        clock: Clock | None = None,
        *,
        rules: CameraRuleStore | None = None,
    ) -> None:
        self._documents = documents
        self._rules = rules
        self._fresh = Cache[str, _Views](_MAX_TENANTS, clock or SystemClock())
        self._masks = Cache[str, Mapping[str, Redactions]](_MAX_TENANTS, clock or SystemClock())
        self._change_count = 0

    async def is_on(self, key: CameraKey) -> bool:
        """Whether an administrator has switched faces on for a camera."""
        return key.camera in (await self.load(key.tenant)).cameras

    async def load(self, tenant: str) -> KnownPeople:
        """All people and cameras; nobody is known while no camera is switched on."""
        return (await self._views(tenant)).whole

    async def load_for_outputs(self, tenant: str, *, unmasked: bool = False) -> KnownPeople:
        """What outputs may send. Masks and blurs hide faces from them, unless `unmasked`."""
        people = (await self._views(tenant)).of_outputs
        if self._rules is None or not people.cameras:
            return NO_PEOPLE
        if unmasked:
            return people
        if (masks := self._masks.get(tenant)) is None:
            masks = await self._rules.masks_by_camera(tenant)
            self._masks.put(tenant, masks, lifetime_us=_FRESH_US)
        return people.behind(masks)

    async def load_for_central(self, tenant: str) -> KnownPeople:
        """At a site: the people and cameras that its central server has chosen."""
        return (await self._views(tenant)).of_central

    def refresh(self, tenant: str) -> None:
        """Use a change at once."""
        self._change_count += 1
        self._fresh.drop(tenant)

    async def _views(self, tenant: str) -> _Views:
        if (views := self._fresh.get(tenant)) is None:
            views, change_count = _Views(), self._change_count
            with suppress(FleetNotFound):  # a tenant that has footage only
                views = await self._read(tenant)
            if change_count == self._change_count:
                self._fresh.put(tenant, views, lifetime_us=_FRESH_US)
        return views

    async def _read(self, tenant: str) -> _Views:
        settings = await self._documents.list(tenant, FaceSettings)
        if not any(each.cameras for each in settings):
            return _Views()
        names = {each.id: each.name for each in await self._documents.list(tenant, KnownPerson)}
        central = next((e for e in settings if e.id == CENTRAL_SETTINGS), FaceSettings())
        own = next((e for e in settings if e.id != CENTRAL_SETTINGS), FaceSettings())
        whole = _view(names, own.replace(cameras=own.cameras | central.cameras))
        return _Views(
            whole=whole,
            of_outputs=whole if own.outputs_get_names else NO_PEOPLE,
            of_central=_view({id_: "" for id_, name in names.items() if not name}, central),
        )


def _view(names: dict[str, str], settings: FaceSettings) -> KnownPeople:
    for_viewers = settings.cameras if settings.viewers_see_names else frozenset()
    return KnownPeople(names=names, cameras=settings.cameras, viewer_cameras=for_viewers)
