"""Set-up of a site's cameras. Addresses and passwords only pass this server.

Name, groups and labels belong to this server, as its permissions depend on them. All other settings
are the site's.
"""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from kilocam.api.endpoints.camera_setup.camera_setup import DiscoveryOut
from kilocam.api.endpoints.cameras.cameras import (
    CameraList,
    CameraOut,
    ListCameras,
    OneCamera,
    RestoreCamera,
)
from kilocam.cameras.setup.camera_editor import AddCamera, ChangeCamera
from kilocam.core import SITE_SCHEME, url_scheme
from kilocam.fleet import FleetNotFound, SiteCameras
from kilocam.fleet.access import Caller, Problem
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.forwarding.dispatcher import need_admin
from kilocam.sites.forwarding.site_calls import AnyEndpoint, SiteCalls, site_deadline

_OWN_FIELDS = frozenset({"name", "groups", "labels"})
_SETTINGS_WAIT_S = 5.0


class SiteCameraSetup:
    """Each method gets this server's own endpoint; `own` has all of those."""

    def __init__(
        self, calls: SiteCalls, cameras: SiteCameras, own: Mapping[str, AnyEndpoint]
    ) -> None:
        self._calls = calls
        self._cameras = cameras
        self._own = own

    async def list(self, endpoint: AnyEndpoint, caller: Caller, given: ListCameras) -> CameraList:
        """The cameras as this server has them, with what their sites allow."""
        page: CameraList = await endpoint.call(caller, given)
        for index, camera in enumerate(page.items):
            is_remote = url_scheme(camera.url) == SITE_SCHEME
            if is_remote and (site := await self._calls.site_of(caller, camera.id)):
                page.items[index] = _joined(site, camera, camera)
        return page

    async def get(
        self, endpoint: AnyEndpoint, caller: Caller, site: LinkedSite, given: OneCamera
    ) -> CameraOut:
        """With the site's settings, if they can be changed here and the site answers."""
        here = there = await endpoint.call(caller, given)
        if site.allow == "admin" and caller.operates(given.id):
            with suppress(Problem):
                async with site_deadline(site, _SETTINGS_WAIT_S):
                    there = await self._calls.call(caller, site, endpoint, given)
        return _joined(site, here, there)

    async def search(
        self, endpoint: AnyEndpoint, caller: Caller, site: LinkedSite, given: Any
    ) -> object:
        """Discover or test cameras. `Any`: inputs of several endpoints."""
        found = await self._calls.call(caller, site, endpoint, given)
        is_list = isinstance(found, DiscoveryOut)
        for ids in [each.added_as for each in found.items] if is_list else [found.same_as]:
            ids[:] = [f"{site.name}-{camera}" for camera in ids]
        return found

    async def add(
        self, endpoint: AnyEndpoint, caller: Caller, site: LinkedSite, given: AddCamera
    ) -> CameraOut:
        """Add a camera there, and here without waiting for the site's next report."""
        removed, prefix = await self._cameras.removed_ids(caller.tenant), f"{site.name}-"
        camera = given.choose_id(removed, prefix).removeprefix(prefix)
        # With an id that is too long or taken here, all reports of the site would be refused.
        id_ = (await self._cameras.camera_names(caller.tenant, site.name)).local_id(camera)
        sent = given.model_copy(update={"id": camera, "groups": (), "labels": ()})
        if not given.same_camera:  # the site must refuse the id, and not choose another
            sent.model_fields_set.discard("same_camera")
        there = await self._calls.call(caller, site, endpoint, sent)
        await self._adopt(caller, site, camera)
        described = given.model_dump(include=set(_OWN_FIELDS), exclude_defaults=id_ in removed)
        if "groups" in described:
            described["groups"] = tuple(dict.fromkeys((site.name, *given.groups)))
        own = ChangeCamera.model_construct(id=id_, **described)
        return _joined(site, await self._own["change_camera"].call(caller, own), there)

    async def change(
        self, endpoint: AnyEndpoint, caller: Caller, site: LinkedSite, given: ChangeCamera
    ) -> CameraOut:
        """`keep` holds for the footage that a site has sent, and with `admin` at the site."""
        own = _OWN_FIELDS | {"keep"} if site.events == "send" else _OWN_FIELDS
        changed, there = given.model_fields_set, None
        sent = changed - (_OWN_FIELDS if site.allow == "admin" else own)
        if sent - {"id", "version"}:
            need_admin(site)
            there = await self._calls.call(caller, site, endpoint, _only(given, sent))
        if changed & own:
            await endpoint.call(caller, _only(given, changed & own))
        here = await self._own["get_camera"].call(caller, OneCamera(id=given.id))
        return _joined(site, here, there or here)

    async def remove(
        self, endpoint: AnyEndpoint, caller: Caller, site: LinkedSite, given: OneCamera
    ) -> object:
        """Without `admin`, only a camera that the site no longer has can be removed."""
        asked = endpoint if site.allow == "admin" else self._own["get_camera"]
        try:
            await self._calls.call(caller, site, asked, given)
            need_admin(site)
        except Problem as problem:
            if problem.status != 404:
                raise
        with suppress(FleetNotFound):  # a report of the site was faster
            await endpoint.call(caller, given)
        await self._calls.links.directory.reload(caller.tenant)
        return endpoint.gives()

    async def restore(
        self, endpoint: AnyEndpoint, caller: Caller, site: LinkedSite, given: RestoreCamera
    ) -> CameraOut:
        """Return to one of the site's versions."""
        camera = given.id.removeprefix(f"{site.name}-")
        (await self._cameras.camera_names(caller.tenant, site.name)).local_id(camera)
        there = await self._calls.call(caller, site, endpoint, given)
        await self._adopt(caller, site, camera)
        return _joined(
            site, await self._own["get_camera"].call(caller, OneCamera(id=given.id)), there
        )

    async def _adopt(self, caller: Caller, site: LinkedSite, camera: str) -> None:
        await self._cameras.add_camera(caller.tenant, site.name, camera, actor=caller.actor)
        await self._calls.links.directory.reload(caller.tenant)


def _only(given: ChangeCamera, fields: set[str]) -> ChangeCamera:
    return ChangeCamera.model_construct(**{name: getattr(given, name) for name in {"id", *fields}})


def _joined(site: LinkedSite, here: CameraOut, there: CameraOut) -> CameraOut:
    own = {name: getattr(here, name) for name in ("id", "tenant", "status", *_OWN_FIELDS)}
    return there.model_copy(update=own | {"site": site.name, "site_allows": site.allow})
