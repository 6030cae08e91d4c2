"""Offers the reads of a caller to the central server."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Annotated

from pydantic import Field

from kilocam.alerts.types import SavedSearchMatch
from kilocam.ask import AnalysisCoverage, CameraRule
from kilocam.ask.reads.local_reads import LocalReads, ReadSources
from kilocam.ask.service import ASK_TIMEOUT_S
from kilocam.core import KilocamError
from kilocam.core.languages import translate
from kilocam.core.types.api_model import Micro, Nothing
from kilocam.events import Event, EventFilter, HitCount, ResultPage, RuleHit
from kilocam.events.reports.charts.caller_charts import Hours, HoursRequest
from kilocam.events.reports.digest.daily_digest import EventCounts
from kilocam.events.rules.stays import Stay
from kilocam.events.visual_search.picture_checks.types import (
    ActionCaption,
    ActionRequest,
    CameraMoment,
    PictureModels,
    PictureRequest,
    PictureResult,
)
from kilocam.fleet import FleetNotFound
from kilocam.fleet.access import Caller
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.camera_abilities import AllAbilities
from kilocam.sites.regions.imported_times import ImportedTimes
from kilocam.sites.regions.object_paths import PathLookup
from kilocam.sites.regions.questions.descriptions import SharedDescriptions
from kilocam.sites.regions.questions.digests import SharedDigests
from kilocam.sites.regions.questions.queries import SharedQueries
from kilocam.sites.regions.questions.shared_footage import SharedFootage
from kilocam.sites.regions.questions.similar_events import SharedSimilarity
from kilocam.sites.regions.state_boxes import StateBoxLookup
from kilocam.sites.regions.zones import AllZones

_Visit = tuple[tuple[str, str], Sequence[Stay]]


@dataclass(frozen=True, slots=True)
class CamerasInTime:
    """Some cameras, and a time if the read has one."""

    cameras: Annotated[tuple[str, ...], Field(max_length=100)]
    from_us: int = 0
    to_us: int = 0


@dataclass(frozen=True, slots=True)
class RuleInTime:
    """A rule and a time."""

    rule: CameraRule
    from_us: int
    to_us: int


@dataclass(frozen=True, slots=True)
class CountsBetween:
    """Events to count, and the times between which they began."""

    wanted: EventFilter
    bounds: Annotated[tuple[int, ...], Field(min_length=2, max_length=1000)]


@dataclass(frozen=True, slots=True)
class PicturesToCheck:
    """A request without events. The region reads them itself, so that nobody can move a box."""

    request: PictureRequest
    starts: Mapping[str, int]
    """`start_us` of each event, by its id."""


@dataclass(frozen=True, slots=True)
class ActionOfEvent:
    """A request, and its one event as in `PicturesToCheck`, or its moment."""

    request: ActionRequest
    starts: Annotated[Mapping[str, int], Field(max_length=1)]
    moment: CameraMoment | None = None


@dataclass(frozen=True, slots=True)
class QuestionAboutNow:
    """A question about the newest picture of a camera."""

    camera: str
    question: str
    limit_s: Annotated[float, Field(le=ASK_TIMEOUT_S)]


@dataclass(frozen=True, slots=True)
class CameraTimes:
    """A moment for each of some cameras."""

    by_camera: Mapping[str, Micro]


@dataclass(frozen=True, slots=True)
class _Footage:
    by_camera: Mapping[str, SharedFootage]


class SharedReads:
    """The calls behind the functions of `RegionalReads`."""

    def __init__(self, regions: Regions, sources: ReadSources, boxes: StateBoxLookup) -> None:
        self.sources, self.boxes, cameras = sources, boxes, sources.cameras
        self.queries = SharedQueries(regions, sources.events, cameras)
        self.descriptions = SharedDescriptions(self.queries, sources.descriptions, cameras)
        self.similarity = SharedSimilarity(self.queries, sources.similarity)
        self.digests = SharedDigests(regions, sources.digests, sources.fleet, cameras)
        self.zones = AllZones(sources.fleet.rules, regions)
        self.paths = PathLookup(sources.paths, regions)
        self.imported = ImportedTimes(sources.events.imported, regions)
        self.abilities = AllAbilities(sources.abilities, regions)
        reads = self._reads = partial(LocalReads, sources)
        share = regions.share
        self.hours = share("count_by_hour", HoursRequest, Hours, sources.charts.hours, longest_s=30)
        self.footage = share("ask_footage", CamerasInTime, _Footage, self._footage)
        self.oldest = share("ask_oldest", CameraTimes, CameraTimes, self._oldest)
        self.rules = share("ask_rules", CamerasInTime, list[CameraRule], self._rules)
        self.visits = share("ask_visits", dict[str, int], list[_Visit], self._visits)
        self.analysis = share(
            "ask_analysis",
            CamerasInTime,
            list[AnalysisCoverage],
            lambda caller, given: reads(caller).analysis(given.cameras, given.from_us),
        )
        self.hit_counts = share(
            "ask_hit_counts",
            RuleInTime,
            list[HitCount],
            lambda caller, given: reads(caller).hit_counts(given.rule, given.from_us, given.to_us),
        )
        self.hits = share(
            "ask_hits",
            RuleInTime,
            ResultPage[RuleHit],
            lambda caller, given: reads(caller).hits(given.rule, given.from_us, given.to_us),
        )
        self.counts = share(
            "ask_counts",
            CountsBetween,
            list[EventCounts],
            lambda caller, given: reads(caller).counts(given.wanted, given.bounds),
        )
        self.alerts = share(
            "ask_alerts",
            EventFilter,
            list[SavedSearchMatch],
            lambda caller, e: reads(caller).alerts(e),
        )
        self.models = share(
            "ask_models", Nothing, PictureModels, lambda caller, _: reads(caller).picture_models()
        )
        self.pictures = share(
            "ask_pictures", PicturesToCheck, PictureResult, self._check, longest_s=ASK_TIMEOUT_S
        )
        self.look = share(
            "ask_look", ActionOfEvent, ActionCaption, self._caption, longest_s=ASK_TIMEOUT_S
        )
        self.look_now = share(
            "ask_now",
            QuestionAboutNow,
            tuple[bool | None, int],
            lambda caller, e: reads(caller).look_now(e.camera, e.question, e.limit_s),
            longest_s=ASK_TIMEOUT_S,
        )

    async def _footage(self, caller: Caller, given: CamerasInTime) -> _Footage:
        found, reads = {}, self._reads(caller)
        for camera in given.cameras:
            with suppress(KilocamError):  # the answer says that this camera was not checked
                footage = await reads.footage(camera, given.from_us, given.to_us)
                found[camera] = SharedFootage.of(footage)
        return _Footage(found)

    async def _oldest(self, caller: Caller, given: CameraTimes) -> CameraTimes:
        return CameraTimes(await self._reads(caller).oldest_footage(given.by_camera))

    async def _rules(self, caller: Caller, given: CamerasInTime) -> list[CameraRule]:
        found = []
        for camera in given.cameras:
            with suppress(FleetNotFound):
                found += await self._reads(caller).rules(camera)
        return found

    async def _visits(self, caller: Caller, starts: dict[str, int]) -> list[_Visit]:
        events = await self._events(caller, starts)
        return list((await self._reads(caller).zone_visits(events)).items()) if events else []

    async def _check(self, caller: Caller, given: PicturesToCheck) -> PictureResult:
        if await self.sources.pictures.models() == PictureModels():
            count, problem = len(given.starts), translate("the model is missing")
            return PictureResult(unchecked_count=count, unclear_count=count, problem=problem)
        events = await self._events(caller, given.starts)
        limit_s = min(given.request.limit_s, ASK_TIMEOUT_S)
        request = replace(given.request, events=events, limit_s=limit_s)
        return await self._reads(caller).check_pictures(request, None)

    async def _caption(self, caller: Caller, given: ActionOfEvent) -> ActionCaption:
        target = given.moment or next(iter(await self._events(caller, given.starts)), None)
        if target is None:
            return ActionCaption(problem="picture")
        request = replace(given.request, limit_s=min(given.request.limit_s, ASK_TIMEOUT_S))
        return await self._reads(caller).caption_action(target, request)

    async def _events(self, caller: Caller, starts: Mapping[str, int]) -> Sequence[Event]:
        events = await self.sources.events.events_by_id(caller.tenant, starts)
        return await self.sources.cameras.redact_events(caller, events)
