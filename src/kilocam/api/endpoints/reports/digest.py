"""The digest of a day: unusual events, totals and gaps."""

import asyncio
import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, tzinfo
from typing import Annotated
from zoneinfo import ZoneInfo

from pydantic import BeforeValidator, Field, WithJsonSchema

from kilocam.api.catalogue import EndpointSet, RegionalAnswer, endpoint
from kilocam.core import Clock, format_time
from kilocam.core.cache import Cache
from kilocam.core.types.api_model import ApiModel
from kilocam.events import DayNotStored, Event
from kilocam.events.public_event import EventOut, event_out
from kilocam.events.reports.digest.anomalies import describe_anomaly
from kilocam.events.reports.digest.daily_digest import (
    FIRST_DAY,
    CameraDay,
    Digest,
    DigestAnomaly,
    DigestService,
)
from kilocam.events.reports.digest.merging import merge_digests
from kilocam.events.search.silent_regions import describe_silent_regions
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import Fleet, Role
from kilocam.fleet.access.caller import NO_CAMERA, Caller
from kilocam.fleet.access.problem import Problem
from kilocam.sites.calls.region_calls import Regions

MAX_CAMERAS = 50
"""Largest number in each list; the totals include all cameras."""
_MAX_REQUESTS = 8
"""Largest number of requests of a tenant at once."""
_CACHE_US = 60_000_000
"""A digest is cached for this time."""
_MAX_CACHED = 50
_LONGEST_S = 30.0
_DAY = re.compile(r"\d{4}-\d\d-\d\d")


def _day(value: object) -> object:
    text = str(value)  # also a number, which pydantic would read as a Unix time
    try:
        return date.fromisoformat(text if _DAY.fullmatch(text) else "")
    except ValueError:
        raise ValueError(f"there is no day {text[:40]!r}: write it as 2026-12-18") from None


Day = Annotated[date, BeforeValidator(_day), WithJsonSchema({"type": "string", "format": "date"})]


class DigestIn(ApiModel):
    """A day."""

    day: Annotated[
        Day | None,
        Field(description="Day in the site's time zone, such as 2026-12-18. Default: yesterday."),
    ] = None


class UnusualOut(ApiModel):
    """A count that differs from the days before, or something that is new."""

    what: Annotated[str, Field(description="Description as a sentence.")]
    kind: Annotated[str, Field(description="`more`, `less` or `new`.")]
    camera: str
    label: Annotated[str, Field(alias="class")]
    part: Annotated[
        str, Field(description="Part of the day: night (0:00 to 6:00), morning, afternoon, …")
    ]
    events: int
    usual: Annotated[float, Field(description="Mean of the days before.")]
    event: Annotated[
        EventOut | None,
        Field(description="Event with the best picture. Null: there are fewer events than usual."),
    ]


class ClassCount(ApiModel):
    """Events of a class."""

    label: Annotated[str, Field(alias="class")]
    events: int


class CameraCount(ApiModel):
    """Events of a camera."""

    camera: str
    events: int


class DarkSpan(ApiModel):
    """Full hours without footage of a camera."""

    start: str
    end: str


class MissingOut(ApiModel):
    """Gaps in the recording and analysis of a camera's day."""

    camera: str
    dark: list[DarkSpan]
    looked: Annotated[int, Field(description="Analysed windows of about 2 seconds.")]
    missed: Annotated[
        int, Field(description="Windows that should have been analysed, and were not.")
    ]


class CoverageOut(ApiModel):
    """Coverage of the digest by full hours; `get_footage` lists shorter gaps."""

    cameras: Annotated[
        int, Field(description="Cameras that were recorded or analysed, or should have been.")
    ]
    looked: int
    skipped: Annotated[
        dict[str, int],
        Field(
            description="Skipped windows by reason. Nothing is lost in those with the reason "
            "`quiet`."
        ),
    ]
    missing: Annotated[
        list[MissingOut],
        Field(description="The 50 cameras with the longest gaps in recording or analysis."),
    ]
    missing_cameras: Annotated[int, Field(description="Number of all cameras with such gaps.")]


class DigestOut(RegionalAnswer):
    """The digest of a day."""

    day: str
    start: Annotated[str, Field(alias="from")]
    end: Annotated[str, Field(alias="to")]
    whole: Annotated[bool, Field(description="False: the day is not over.")]
    unusual: Annotated[
        list[UnusualOut],
        Field(description="The ten most unusual observations, the most unusual one first."),
    ]
    unusual_more: Annotated[int, Field(description="Number of further observations.")]
    compared: Annotated[
        int,
        Field(
            description="Number of earlier days in the comparison, 7 at most. There is none with "
            "fewer than 3."
        ),
    ]
    events: int
    classes: list[ClassCount]
    cameras: Annotated[list[CameraCount], Field(description="The 50 cameras with most events.")]
    coverage: CoverageOut
    note: Annotated[
        str, Field(description="`silent_regions` as a sentence; counts are then minimums.")
    ] = ""


@dataclass(frozen=True, slots=True)
class _RegionDay:
    day: date
    timezone: ZoneInfo
    cameras: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class _RegionDigest:
    digest: Digest
    is_stored: bool


class DigestEndpoints(EndpointSet):
    """The endpoint for digests."""

    def __init__(
        self,
        digests: DigestService,
        fleet: Fleet,
        cameras: CameraLookup,
        clock: Clock | None = None,
        *,
        zone_of: Callable[[str], tzinfo],
        regions: Regions | None = None,
    ) -> None:
        self._regions = regions or Regions()
        self._parts = self._regions.share(
            "digest", _RegionDay, _RegionDigest, self._load_part, longest_s=_LONGEST_S
        )
        self._zone_of = zone_of
        self.digests = digests
        self._fleet = fleet
        self._cameras = cameras
        self._build_lock = asyncio.Lock()
        self._requests: Counter[str] = Counter()
        self._cache = Cache[tuple[object, ...], Digest](_MAX_CACHED, clock)

    @endpoint(
        name="show_digest",
        summary="Get the digest of a day: what was unusual, totals, gaps.",
        method="GET",
        path="/v1/digest",
        needs=Role.VIEWER,
        tool=True,
    )
    async def digest(self, caller: Caller, given: DigestIn) -> DigestOut:
        """The digest of a day."""
        tenant, zone = caller.tenant, self._zone_of(caller.tenant)
        day = given.day or self.digests.in_zone(zone).yesterday()
        digest = await self.load_all(caller, zone, day)
        shown = [each.event for each in digest.unusual if each.event is not None]
        names = {each.id: each.name for each in await self._fleet.camera_names(tenant)}
        return _digest_out(digest, await self._cameras.redact_events(caller, shown), names)

    async def load_all(
        self, caller: Caller, zone: tzinfo, day: date, cameras: tuple[str, ...] = ()
    ) -> Digest:
        """The digest of this server and of the regions, which count by the same time zone."""
        regions = await self._regions.concerned(caller, cameras)
        if not regions or day < FIRST_DAY:
            return await self.load(caller.tenant, zone, day, cameras)
        request = _RegionDay(day, ZoneInfo(str(zone)), cameras)
        parts = await self._parts.gather(caller, request, cameras)
        silent = tuple(sorted({each.name for each in regions} - parts.keys()))
        if not (silent or any(each.is_stored for each in parts.values())):
            raise DayNotStored(f"nothing is stored of {day}")
        merged = merge_digests([each.digest for each in parts.values()])
        return replace(merged, silent_regions=silent)

    async def _load_part(self, caller: Caller, request: _RegionDay) -> _RegionDigest:
        tenant, zone, day = caller.tenant, request.timezone, request.day
        cameras = caller.narrow(request.cameras)
        expected = await self._fleet.enabled_cameras(tenant)
        foreign = {id_ for each in await self._regions.concerned(caller) for id_ in each.cameras}
        try:
            digest, is_stored = await self.load(tenant, zone, day, cameras), True
            if not foreign.isdisjoint(dict(digest.cameras)):  # sent before the site became a region
                own = {*(cameras or expected), *dict(digest.cameras)} - foreign
                digest = await self.load(tenant, zone, day, (NO_CAMERA, *sorted(own)))
        except DayNotStored:
            digest, is_stored = self.digests.in_zone(zone).build_empty(day, expected), False
        events = [each.event for each in digest.unusual if each.event]
        visible = {each.id: each for each in await self._cameras.redact_events(caller, events)}
        unusual = (replace(e, event=e.event and visible.get(e.event.id)) for e in digest.unusual)
        accounts = [
            e
            for e in digest.accounts
            if caller.principal.sees(e.camera) and e.camera not in foreign
        ]
        return _RegionDigest(
            replace(digest, unusual=tuple(unusual), accounts=tuple(accounts)), is_stored
        )

    async def load(
        self, tenant: str, zone: tzinfo, day: date, cameras: tuple[str, ...] = ()
    ) -> Digest:
        """This server's cached digest. One is built at a time: a large one takes over a second."""
        if self._requests[tenant] >= _MAX_REQUESTS:
            raise Problem(
                503, "busy", f"{_MAX_REQUESTS} digests are requested already; try again soon"
            )
        self._requests[tenant] += 1
        try:
            async with self._build_lock:
                key = (tenant, zone, day, cameras, await self.digests.erasure_version(tenant))
                if (digest := self._cache.get(key)) is None:
                    expected = await self._fleet.enabled_cameras(tenant)
                    digest = await self.digests.in_zone(zone).build(tenant, day, expected, cameras)
                    self._cache.put(key, digest, lifetime_us=_CACHE_US)
                return digest
        finally:
            self._requests[tenant] -= 1


def _digest_out(digest: Digest, visible: Sequence[Event], names: Mapping[str, str]) -> DigestOut:
    """The digest for a caller who may see the events `visible`."""
    events = {event.id: event for event in visible}
    skipped: dict[str, int] = {}
    for camera_day in digest.accounts:
        for reason, count in camera_day.skipped.items():
            skipped[reason] = skipped.get(reason, 0) + count
    missing = [each for each in digest.accounts if each.is_missing]
    return DigestOut(
        day=str(digest.day),
        start=format_time(digest.from_us),
        end=format_time(digest.to_us),
        whole=digest.whole,
        note=describe_silent_regions(digest.silent_regions),
        unusual=[_unusual(each, events, names) for each in digest.unusual],
        unusual_more=digest.unusual_more,
        compared=digest.compared,
        events=sum(count for _, count in digest.classes),
        classes=[ClassCount(label=label, events=count) for label, count in digest.classes],
        cameras=[
            CameraCount(camera=camera, events=count)
            for camera, count in digest.cameras[:MAX_CAMERAS]
        ],
        coverage=CoverageOut(
            cameras=len(digest.accounts),
            looked=sum(each.looked for each in digest.accounts),
            skipped=skipped,
            missing=[_missing(each) for each in missing[:MAX_CAMERAS]],
            missing_cameras=len(missing),
        ),
    )


def _unusual(
    shown: DigestAnomaly, events: Mapping[str, Event], names: Mapping[str, str]
) -> UnusualOut:
    event = events.get(shown.event.id) if shown.event else None
    one = shown.unusual.series
    return UnusualOut(
        what=describe_anomaly(shown.unusual, names.get(one.camera, "")),
        kind=shown.unusual.kind,
        camera=one.camera,
        label=one.label,
        part=one.part,
        events=one.count,
        usual=round(one.usual, 2),
        event=event_out(event) if event else None,
    )


def _missing(camera_day: CameraDay) -> MissingOut:
    return MissingOut(
        camera=camera_day.camera,
        dark=[
            DarkSpan(start=format_time(gap.start_us), end=format_time(gap.end_us))
            for gap in camera_day.gaps
        ],
        looked=camera_day.looked,
        missed=camera_day.missed_windows,
    )
