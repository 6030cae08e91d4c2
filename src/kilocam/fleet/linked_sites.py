"""The sites of each tenant: their cameras, what they allow, and where their events are."""

import asyncio
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import ClassVar

from kilocam.core import SITE_SCHEME, KilocamError, group_values
from kilocam.core.cache import Cache
from kilocam.core.database import TenantDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.core.settings.site import SiteAllowance, SiteEventMode
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.fleet.errors import FleetNotFound
from kilocam.fleet.event_sourcing import fetch_tenant_rows, tenant_transaction
from kilocam.fleet.views.store import SITE_MASK_NAME

_SQL = load_queries("kilocam.fleet", "site_cameras.sql")
_FRESH_S = 5.0
_WAIT_S = 1.0
"""For a reading of the database, counted from its start: live view works without it."""
_MAX_TENANTS = 10_000


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkedSite:
    """A site as it reported last. Once its tokens are revoked, it allows nothing."""

    tenant: str
    name: str
    allow: SiteAllowance = "none"
    events: SiteEventMode = "send"
    cameras: frozenset[str] = frozenset()
    """Their ids on this server."""
    removed: frozenset[str] = frozenset()
    """Those of `cameras` of which a region has only events and footage left."""
    masks_us: Mapping[str, Sequence[int]] = field(default_factory=dict, compare=False)
    """When each mask that only this server has was saved, by camera."""


class _SiteTerms(Document):
    KIND: ClassVar[str] = "site"
    MAX_COUNT: ClassVar[int] = 100_000

    allow: SiteAllowance = "none"
    events: SiteEventMode = "send"


@dataclass(slots=True)
class _Reading:
    task: asyncio.Task[Sequence[LinkedSite]]
    begun_s: float
    earlier: Sequence[LinkedSite] | None

    @property
    def sites(self) -> Sequence[LinkedSite] | None:
        task = self.task
        has_result = task.done() and not task.cancelled() and task.exception() is None
        return task.result() if has_result else self.earlier


class SiteDirectory:
    """Caches the sites. The last answer holds while the database is away."""

    def __init__(
        self,
        database: TenantDatabase,
        refresh_groups: Callable[[str], Awaitable[None]] | None = None,
    ) -> None:
        self._refresh_groups = refresh_groups
        self._database = database
        self.documents = DocumentStore(database)
        self._readings = Cache[str, _Reading](_MAX_TENANTS)

    async def sites(self, tenant: str) -> Sequence[LinkedSite]:
        """All sites by name; raises `FleetUnavailable` if they have never been read."""
        reading = await self._current(tenant)
        if reading.sites is not None:
            return reading.sites
        return await asyncio.shield((self._begin(tenant) if reading.task.done() else reading).task)

    def had_none(self, tenant: str) -> bool:
        """Whether a tenant had no site at the last reading; a new site causes another one."""
        reading = self._readings.get(tenant)
        return reading is not None and reading.sites == ()

    async def site_of(self, tenant: str, camera: str) -> LinkedSite | None:
        """The site of a camera, as far as it is known."""
        if "-" not in camera:
            return None
        sites = (await self._current(tenant)).sites or ()
        return next((site for site in sites if camera in site.cameras), None)

    async def find_recording_site(self, tenant: str, camera: str) -> LinkedSite | None:
        """Like `site_of`, from the database, and also for removed cameras and retired sites."""
        if "-" not in camera:
            return None
        names = [
            row["site"]
            for query in ("site_cameras", "removed_site_cameras")
            for row in await fetch_tenant_rows(
                self._database, _SQL[query], tenant, f"{SITE_SCHEME}://"
            )
            if camera in row["cameras"]
        ]
        if not names:
            return None
        known = (each for each in await self.sites(tenant) if each.name == names[0])
        return next(known, LinkedSite(tenant=tenant, name=names[0]))

    async def store(self, site: LinkedSite) -> bool:
        """Store what a site has reported; whether anything is new."""
        default = LinkedSite(tenant=site.tenant, name=site.name)
        known = next((e for e in await self.sites(site.tenant) if e.name == site.name), default)
        if (known.allow, known.events) != (site.allow, site.events):
            terms = _SiteTerms(id=site.name, allow=site.allow, events=site.events)
            await self.documents.put(site.tenant, terms)
        elif not site.cameras or site.cameras == known.cameras - known.removed:
            return False
        await self.reload(site.tenant)
        if self._refresh_groups:  # a new camera is in the group of its site
            await self._refresh_groups(site.tenant)
        return True

    async def reload(self, tenant: str) -> None:
        """Read a tenant's sites now."""
        with suppress(KilocamError):
            await asyncio.shield(self._begin(tenant).task)

    async def _current(self, tenant: str) -> _Reading:
        reading = self._readings.get(tenant)
        if not reading or (reading.task.done() and time.monotonic() > reading.begun_s + _FRESH_S):
            reading = self._begin(tenant)
        if not reading.task.done() and reading.earlier != ():  # without sites nobody waits
            await asyncio.wait({reading.task}, timeout=reading.begun_s + _WAIT_S - time.monotonic())
        return reading

    def _begin(self, tenant: str) -> _Reading:
        before = self._readings.get(tenant)
        task = asyncio.create_task(self._read(tenant))
        task.add_done_callback(lambda done: done.cancelled() or done.exception())
        reading = _Reading(task, time.monotonic(), before.sites if before else None)
        self._readings.put(tenant, reading)
        return reading

    async def _read(self, tenant: str) -> Sequence[LinkedSite]:
        try:
            async with tenant_transaction(self._database, tenant) as transaction:

                async def by_site(query: str) -> dict[str, frozenset[str]]:
                    rows = await transaction.fetch(_SQL[query], tenant, f"{SITE_SCHEME}://")
                    return {row["site"]: frozenset(row["cameras"]) for row in rows}

                cameras = await by_site("site_cameras")
                stored = await transaction.fetch(_SQL["site_terms"], tenant, _SiteTerms.KIND)
                has_region = any(row["data"].get("events") == "stay" for row in stored)
                removed = await by_site("removed_site_cameras") if has_region else {}
                ids = [id_ for each in (*cameras.values(), *removed.values()) for id_ in each]
                masks = await transaction.fetch(_SQL["masks_of_sites"], tenant, ids) if ids else []
        except FleetNotFound:
            return ()
        terms = defaultdict(_SiteTerms, {row["id"]: _SiteTerms(**row["data"]) for row in stored})
        active = {row["id"] for row in stored if row["has_token"]}
        masks_us = group_values(
            (e["camera"], e["updated_us"]) for e in masks if not SITE_MASK_NAME.fullmatch(e["name"])
        )

        def site(name: str) -> LinkedSite:
            events = terms[name].events
            gone = frozenset(removed.get(name, ()) if events == "stay" else ())
            own = gone.union(cameras.get(name, ()))
            return LinkedSite(
                tenant=tenant,
                name=name,
                allow=terms[name].allow if name in active else "none",
                events=events,
                cameras=own,
                removed=gone,
                masks_us={id_: masks_us[id_] for id_ in own & masks_us.keys()},
            )

        return tuple(map(site, sorted(cameras.keys() | active)))
