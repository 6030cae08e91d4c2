"""The digest of a day in all regions."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date, tzinfo
from zoneinfo import ZoneInfo

from kilocam.events import DayNotStored
from kilocam.events.reports.digest.daily_digest import (
    FIRST_DAY,
    MAX_ANOMALIES,
    Digest,
)
from kilocam.events.reports.digest.digest_cache import DigestCache
from kilocam.events.search.facets import add_counts
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import Fleet
from kilocam.fleet.access import NO_CAMERA, Caller
from kilocam.sites.calls.region_calls import Regions


@dataclass(frozen=True, slots=True)
class _RegionDay:
    day: date
    timezone: ZoneInfo
    cameras: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class _RegionDigest:
    digest: Digest
    is_stored: bool


class SharedDigests:
    """Each region builds its part, and this server merges them."""

    def __init__(
        self, regions: Regions, digests: DigestCache, fleet: Fleet, cameras: CameraLookup
    ) -> None:
        self._regions, self._digests, self._fleet, self._cameras = regions, digests, fleet, cameras
        self._parts = regions.share(
            "digest", _RegionDay, _RegionDigest, self._load_part, longest_s=30
        )

    async def load(
        self, caller: Caller, zone: tzinfo, day: date, cameras: tuple[str, ...] = ()
    ) -> Digest:
        """The digest of this server and of the regions, which count by the same time zone."""
        regions = await self._regions.concerned(caller, cameras)
        if not regions or day < FIRST_DAY:
            return await self._digests.load(caller.tenant, zone, day, cameras)
        request = _RegionDay(day, ZoneInfo(str(zone)), cameras)
        parts = await self._parts.gather(caller, request, cameras)
        silent = tuple(sorted({each.name for each in regions} - parts.keys()))
        if not (silent or any(each.is_stored for each in parts.values())):
            raise DayNotStored(f"nothing is stored of {day}")
        merged = _merge_digests([each.digest for each in parts.values()])
        return replace(merged, silent_regions=silent)

    async def _load_part(self, caller: Caller, request: _RegionDay) -> _RegionDigest:
        tenant, zone, day = caller.tenant, request.timezone, request.day
        cameras = caller.narrow(request.cameras)
        expected = await self._fleet.enabled_cameras(tenant)
        foreign = {id_ for each in await self._regions.concerned(caller) for id_ in each.cameras}
        try:
            digest, is_stored = await self._digests.load(tenant, zone, day, cameras), True
            if not foreign.isdisjoint(dict(digest.cameras)):  # sent before the site became a region
                own = {*(cameras or expected), *dict(digest.cameras)} - foreign
                digest = await self._digests.load(tenant, zone, day, (NO_CAMERA, *sorted(own)))
        except DayNotStored:
            digest, is_stored = (
                self._digests.service.in_zone(zone).build_empty(day, expected),
                False,
            )
        events = [each.event for each in digest.unusual if each.event]
        visible = {each.id: each for each in await self._cameras.redact_events(caller, events)}
        unusual = (replace(e, event=e.event and visible.get(e.event.id)) for e in digest.unusual)
        accounts = [
            e
            for e in digest.accounts
            if caller.principal.sees(e.camera) and e.camera not in foreign
        ]
        top = await self._cameras.redact_results(caller, digest.top)
        return _RegionDigest(
            replace(digest, unusual=tuple(unusual), accounts=tuple(accounts), top=top), is_stored
        )


def _merge_digests(parts: Sequence[Digest]) -> Digest:
    """One digest of one or more of the same day and time zone."""
    unusual = sorted(
        (each for part in parts for each in part.unusual),
        key=lambda e: (e.unusual.ordinary, -e.unusual.series.count, e.unusual.series.camera),
    )
    accounts = (each for part in parts for each in part.accounts)
    return replace(
        parts[0],
        unusual=tuple(unusual[:MAX_ANOMALIES]),
        unusual_more=len(unusual[MAX_ANOMALIES:]) + sum(each.unusual_more for each in parts),
        top=tuple(each for part in parts for each in part.top),
        compared=max(each.compared for each in parts),
        classes=add_counts(each.classes for each in parts),
        cameras=add_counts(each.cameras for each in parts),
        accounts=tuple(sorted(accounts, key=lambda e: (-e.gap_us, -e.missed_windows, e.camera))),
    )
