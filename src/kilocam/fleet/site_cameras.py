"""Cameras of sites: other machines that record cameras and report to this server.

The address of such a camera looks like `site://north/gate`; no recorder here connects to it. Its
footage stays at the site until somebody fetches a range.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain, count
from typing import Any

from kilocam.core import HOUR_US, SITE_SCHEME, CameraKey, check_id, now_us, url_scheme
from kilocam.core.database import TenantDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.fleet.camera_details import CameraDetails
from kilocam.fleet.errors import FleetConflict, FleetNotFound, InvalidFleetRequest
from kilocam.fleet.event_sourcing import (
    fetch_tenant_row,
    fetch_tenant_rows,
    map_fleet_errors,
    tenant_transaction,
)
from kilocam.fleet.fleet import Fleet
from kilocam.fleet.removed_cameras import RemovedCameraId
from kilocam.fleet.types import CameraChange, CameraInput
from kilocam.fleet.views.history import ViewHistory
from kilocam.fleet.views.store import SITE_MASK_NAME

_SQL = {**load_queries("kilocam.fleet"), **load_queries("kilocam.fleet", "site_cameras.sql")}

_MAX_RANGE_US = HOUR_US


@dataclass(frozen=True, slots=True, kw_only=True)
class FootageRequest:
    """A request to fetch footage from a site."""

    id: str
    site: str
    camera: str
    """Id of the camera on this server."""
    start_us: int
    end_us: int
    come: int
    """Bytes that have arrived."""
    size: int
    """Bytes of the whole footage; 0: not known yet."""
    ended: bool
    problem: str
    """Why the fetch failed."""

    @property
    def progress(self) -> float:
        """Between 0 and 1."""
        return min(1.0, self.come / self.size) if self.size else 0.0


@dataclass(frozen=True, slots=True)
class SiteCameraNames:
    """Gives the cameras of a site their ids here; `taken` has the ids of other cameras."""

    tenant: str
    site: str
    taken: Sequence[str]

    def local_id(self, camera: str) -> str:
        """The id here; raises `FleetConflict` if it is taken, or `InvalidFleetRequest`."""
        return _local_id(self.site, camera, dict.fromkeys(self.taken, ""))

    def __call__(self, key: CameraKey) -> CameraKey:
        """The same for the key in a record of the site."""
        return CameraKey(self.tenant, self.local_id(key.camera))


class SiteCameras:
    """Cameras of sites, their masks, and requests for their footage."""

    def __init__(self, database: TenantDatabase, fleet: Fleet) -> None:
        self._database = database
        self._fleet = fleet
        self._site_masks: dict[tuple[str, str], Sequence[Mapping[str, Any]]] = {}
        """Masks and blurs that sites reported last, by tenant and camera."""
        self._site_rotations: dict[tuple[str, str], int] = {}

    async def sync_cameras(
        self, tenant: str, site: str, cameras: Collection[str], *, actor: str
    ) -> Mapping[str, str]:
        """Add and remove cameras to match those of a site; return their ids here by those there.

        Raises:
            FleetConflict: another camera has the id that one of them gets here.
            InvalidFleetRequest: an id is not valid.
            FleetUnavailable: the database does not answer.
        """
        known = await self._cameras_with_prefix(tenant, site)
        ids = {camera: _local_id(site, camera, known) for camera in cameras}
        for camera, id_ in sorted(ids.items()):
            if id_ not in known:
                await self.add_camera(tenant, site, camera, actor=actor)
        local = {id_ for id_, url in known.items() if url.startswith(_site_url(site, ""))}
        for id_ in sorted(local - set(ids.values())):
            with suppress(FleetNotFound):
                await self._fleet.remove_camera(tenant, id_, actor=actor)
        return ids

    async def add_camera(self, tenant: str, site: str, camera: str, *, actor: str) -> None:
        """Add a camera by its id at the site, unless a report or its set-up has just done so."""
        added = CameraInput(id=f"{site}-{camera}", url=_site_url(site, camera))
        try:
            await self._store_new(tenant, site, camera, actor)
        except FleetConflict:
            if (await self._cameras_with_prefix(tenant, site)).get(added.id) != added.url:
                raise
        with suppress(FleetConflict):  # a camera that returns keeps its groups
            details = CameraDetails(id=added.id, groups=(site,))
            await self._fleet.documents.put(tenant, details, replace=False)

    async def _store_new(self, tenant: str, site: str, camera: str, actor: str) -> None:
        """A site gives an id again only to the same camera. Other removed cameras keep theirs."""
        added = CameraInput(id=f"{site}-{camera}", url=_site_url(site, camera))
        try:
            await self._fleet.add_camera(tenant, added, actor=actor)
        except RemovedCameraId:
            _local_id(site, camera, await self._removed_with_prefix(tenant, site))
            await self._fleet.add_camera(tenant, added, actor=actor, same_camera=True)

    async def removed_ids(self, tenant: str) -> Collection[str]:
        """The ids of all removed cameras."""
        return await self._fleet.removed_cameras(tenant)

    async def sync_switches(
        self, tenant: str, site: str, enabled: Mapping[str, bool], *, actor: str
    ) -> None:
        """Switch cameras on or off as at their site, so that none counts as offline in vain."""
        for id_, is_on in (await load_switches(self._database, tenant, f"{site}-")).items():
            if enabled.get(id_, is_on) != is_on:
                change = CameraChange(enabled=not is_on)
                with suppress(FleetNotFound):
                    await self._fleet.update_camera(tenant, id_, change, actor=actor)

    def forget_masks(self, tenant: str | None = None) -> None:
        """Compare the next reports with the database: another server may have changed masks."""
        self._site_masks = {
            key: rules for key, rules in self._site_masks.items() if tenant not in (None, key[0])
        }

    async def store_views(self, key: CameraKey, edit: Callable[[ViewHistory], ViewHistory]) -> None:
        """Change the copy of a site's view history. Only the site shortens or corrects it."""
        await self._fleet.documents.change_or(key.tenant, ViewHistory(id=key.camera), edit)

    async def sync_masks(
        self,
        tenant: str,
        camera: str,
        rules: Sequence[Mapping[str, Any]],
        *,
        actor: str,
        rotation: int = 0,
    ) -> None:
        """Apply the masks and blurs of a site to its camera, which has the id `camera` here.

        The camera first gets the `rotation` that it has there, which turns its other rules.

        Raises:
            InvalidFleetRequest: this release does not know such a rule.
            FleetUnavailable: the database does not answer.
        """
        key = tenant, camera
        if self._site_masks.get(key) == rules and self._site_rotations.get(key) == rotation:
            return
        self._site_masks.pop(key, None)
        if (await self._fleet.camera(tenant, camera)).options.rotation != rotation:
            change = CameraChange(options={"rotation": rotation})
            await self._fleet.update_camera(tenant, camera, change, actor=actor)
        self._site_rotations[key] = rotation
        stored = await self._fleet.rules.rules(tenant, camera)
        local = {
            rule.name: rule.definition for rule in stored if SITE_MASK_NAME.fullmatch(rule.name)
        }
        # Unchanged masks stay in place: viewers may watch between two changes.
        surplus = [name for name, rule in local.items() if rule not in rules]
        missing = [rule for rule in rules if rule not in local.values()]
        unused = (name for number in count() if (name := f"site-{number}") not in local)
        for rule, name in zip(missing, chain(surplus, unused), strict=False):
            await self._fleet.rules.put(tenant, camera, name, rule, actor=actor)
        for name in surplus[len(missing) :]:
            await self._fleet.rules.remove(tenant, camera, name, actor=actor)
        self._site_masks[tenant, camera] = rules

    async def sync_masks_of_removed(
        self,
        tenant: str,
        site: str,
        gone: Mapping[str, Sequence[Mapping[str, Any]]],
        *,
        rotations: Mapping[str, int],
        actor: str,
    ) -> None:
        """Apply the masks of cameras that a site has removed: their footage may be here, or arrive.

        A camera that was masked and removed while the link was down is added until the next
        `sync_cameras`. Raises the errors of `sync_cameras` and `sync_masks`.
        """
        changed = {
            camera: rules
            for camera, rules in gone.items()
            if self._site_masks.get((tenant, f"{site}-{camera}")) != rules
        }
        if not changed:
            return
        known = await self._cameras_with_prefix(tenant, site)
        hidden = await self._fleet.rules.mask_rules_by_camera(tenant)
        for camera, rules in changed.items():
            id_ = _local_id(site, camera, known) if rules else f"{site}-{camera}"
            if any(rule not in hidden.get(id_, ()) for rule in rules):
                if id_ not in known:
                    await self._store_new(tenant, site, camera, actor)
                await self.sync_masks(tenant, id_, rules, rotation=rotations[camera], actor=actor)
            self._site_masks[tenant, id_] = rules

    async def camera_names(self, tenant: str, site: str) -> SiteCameraNames:
        """The ids that the cameras of a site have here, also for removed cameras."""
        known = await self._removed_with_prefix(tenant, site)
        known |= await self._cameras_with_prefix(tenant, site)
        taken = [id_ for id_, url in known.items() if url != _site_url(site, id_[len(site) + 1 :])]
        return SiteCameraNames(tenant, site, taken)

    async def known_ids(self, tenant: str, site: str) -> set[str]:
        """The ids at a site of its cameras that this server has or had."""
        known = await self._removed_with_prefix(tenant, site)
        known |= await self._cameras_with_prefix(tenant, site)
        ids = {id_.removeprefix(f"{site}-"): url for id_, url in known.items()}
        return {camera for camera, url in ids.items() if url == _site_url(site, camera)}

    async def _cameras_with_prefix(self, tenant: str, site: str) -> dict[str, str]:
        """Addresses of all cameras whose ids begin with the name of the site, by id."""
        rows = await fetch_tenant_rows(self._database, _SQL["cameras_named"], tenant, f"{site}-")
        return {row["id"]: row["url"] for row in rows}

    async def _removed_with_prefix(self, tenant: str, site: str) -> dict[str, str]:
        removed = (await self._fleet.removed_cameras(tenant)).values()
        return {each.id: each.url for each in removed if each.id.startswith(f"{site}-")}

    async def site_of(self, tenant: str, camera: str, from_us: int, to_us: int) -> str:
        """The site from which a range can be fetched.

        Raises:
            FleetNotFound: there is no such camera.
            InvalidFleetRequest: the camera belongs to no site, or the range is longer than an hour.
        """
        url = (await self._fleet.camera(tenant, camera)).url
        if url_scheme(url) != SITE_SCHEME:
            raise InvalidFleetRequest(
                f"camera {camera!r} is recorded here: there is nothing to fetch"
            )
        if to_us > now_us():
            raise InvalidFleetRequest("'to' is in the future: choose an earlier time")
        if not 0 < to_us - from_us <= _MAX_RANGE_US:
            raise InvalidFleetRequest(
                "'to' has to be after 'from', by an hour at most: fetch it in parts"
            )
        return site_of_address(url)

    async def request_footage(
        self, tenant: str, camera: str, from_us: int, to_us: int, *, actor: str, id_: str
    ) -> FootageRequest:
        """Request footage once for each `id_`, and return its state; raises as `site_of`."""
        with suppress(FleetNotFound):
            return await self.request(tenant, id_)
        site = await self.site_of(tenant, camera, from_us, to_us)
        async with tenant_transaction(self._database, tenant) as transaction:
            await transaction.execute(_SQL["forget_orders"], tenant)
            await transaction.execute(
                _SQL["add_order"], tenant, id_, site, camera, from_us, to_us, actor
            )
        return await self.request(tenant, id_)

    async def find_request(self, tenant: str, camera: str, from_us: int, to_us: int) -> str:
        """The id of an open request for this footage; empty if there is none."""
        async with tenant_transaction(self._database, tenant) as transaction:
            id_ = await transaction.fetchval(_SQL["equal_order"], tenant, camera, from_us, to_us)
        return str(id_ or "")

    async def cancel_request(self, tenant: str, id_: str) -> None:
        """End a request, if it exists and is open."""
        async with tenant_transaction(self._database, tenant) as transaction:
            await transaction.execute(_SQL["cancel_order"], tenant, id_)

    async def open_requests(self, tenant: str, site: str) -> tuple[FootageRequest, ...]:
        """Open requests to a site, oldest first."""
        rows = await fetch_tenant_rows(self._database, _SQL["footage_orders"], tenant, site)
        return tuple(FootageRequest(**row) for row in rows)

    async def request(self, tenant: str, id_: str) -> FootageRequest:
        """One request.

        Raises:
            FleetNotFound: it does not exist, or ended over a month ago.
        """
        row = await fetch_tenant_row(self._database, _SQL["footage_order"], tenant, id_)
        if row is None:
            raise FleetNotFound(f"fetch {id_!r} does not exist")
        return FootageRequest(**row)

    async def update_request(
        self,
        tenant: str,
        site: str,
        id_: str,
        come: int,
        size: int,
        *,
        ended: bool = False,
        problem: str = "",
    ) -> None:
        """Update the progress of a request; one that has ended stays unchanged."""
        async with tenant_transaction(self._database, tenant) as transaction:
            await transaction.execute(
                _SQL["move_order"], tenant, site, id_, come, size, problem, ended
            )


async def load_switches(database: TenantDatabase, tenant: str, prefix: str = "") -> dict[str, bool]:
    """Whether each camera is switched on, for the ids with a prefix."""
    rows = await fetch_tenant_rows(database, _SQL["cameras_named"], tenant, prefix)
    return {row["id"]: row["enabled"] for row in rows}


async def find_last_added_camera(database: TenantDatabase, tenant: str) -> str:
    """Its id, also if it was removed; empty if the tenant has never had a camera."""
    async with tenant_transaction(database, tenant) as transaction:
        return await transaction.fetchval(_SQL["last_added_camera"], tenant) or ""


def site_of_address(url: str) -> str:
    """The site in a camera's address; empty if the camera belongs to none."""
    return url.partition("://")[2].partition("/")[0] if url_scheme(url) == SITE_SCHEME else ""


def _site_url(site: str, camera: str) -> str:
    return f"{SITE_SCHEME}://{site}/{camera}"


def _local_id(site: str, camera: str, known: Mapping[str, str]) -> str:
    with map_fleet_errors():
        id_ = check_id("camera", f"{site}-{camera}")
    if known.get(id_, _site_url(site, camera)) != _site_url(site, camera):
        raise FleetConflict(
            f"camera {id_!r} exists here already, or did, and is not {camera!r} of site {site!r}: "
            "give that camera another id, or make a token with another name for the site"
        )
    return id_
