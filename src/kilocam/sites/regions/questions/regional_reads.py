"""The reads of one caller, each from the region that has its data."""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import date, tzinfo
from itertools import chain
from typing import override

from kilocam.alerts.types import SavedSearchMatch
from kilocam.alerts.visibility import visible_matches
from kilocam.ask import PAGE_SIZE, AnalysisCoverage, CameraRule, CameraState, RecordedFootage
from kilocam.ask.coverage import MAX_CAMERAS
from kilocam.ask.reads.caller_reads import ReadPurpose, UseReads
from kilocam.ask.reads.local_reads import LocalReads, ReadSources, add_extents
from kilocam.ask.reads.types import RecognitionSetup
from kilocam.core import group_values
from kilocam.core.languages import translate
from kilocam.core.types.api_model import Nothing
from kilocam.events import Event, EventFilter, HitCount, ResultPage, RuleHit, SimilarEvent
from kilocam.events.kinds.state_boxes import StateBox
from kilocam.events.reports.charts.caller_charts import HoursRequest
from kilocam.events.reports.charts.hours import ChartHour, add_hours
from kilocam.events.reports.digest.daily_digest import Digest, EventCounts
from kilocam.events.reports.story.facts import ObjectPath
from kilocam.events.rules.stays import ZoneVisits
from kilocam.events.search.hybrid import PictureSearch
from kilocam.events.search.merging import merge_zone_names
from kilocam.events.search.silent_regions import describe_silent_regions
from kilocam.events.visibility.similar_objects import PictureUpload
from kilocam.events.visual_search.embeddings.same_object import SameObjects
from kilocam.events.visual_search.picture_checks.types import (
    ActionCaption,
    ActionRequest,
    CameraMoment,
    PictureModels,
    PictureRequest,
    PictureResult,
    ReportProgress,
)
from kilocam.fleet import CameraZone, FleetNotFound
from kilocam.fleet.access import NO_CAMERA, Caller, Problem
from kilocam.sites.calls.region_calls import CENTRAL, Regions
from kilocam.sites.regions.camera_split import CameraSplit, refuse_if_silent
from kilocam.sites.regions.questions.descriptions import RegionalDescriptions
from kilocam.sites.regions.questions.inquiries import Inquiries, Inquiry, join_problems
from kilocam.sites.regions.questions.queries import RegionalSearch
from kilocam.sites.regions.questions.shared_reads import (
    ActionOfEvent,
    CamerasInTime,
    CameraTimes,
    CountsBetween,
    PicturesToCheck,
    QuestionAboutNow,
    RuleInTime,
    SharedReads,
)
from kilocam.sites.regions.questions.similar_events import SimilarRequest
from kilocam.sites.regions.state_boxes import StateBoxLookup


class RegionalReadsOpener:
    """Opens the reads of a tenant that has sites; implements `ReadsAcrossSites`."""

    def __init__(self, regions: Regions, sources: ReadSources, boxes: StateBoxLookup) -> None:
        self._regions, self._shared = regions, SharedReads(regions, sources, boxes)
        self._inquiries = Inquiries(regions, sources.fleet)

    async def run[Answer](
        self,
        caller: Caller,
        use: UseReads[Answer],
        purpose: ReadPurpose | None,
        cameras: Collection[str],
    ) -> Answer:
        """See `CallerReads.run`."""
        if purpose is None:
            return await use(self._choose(Inquiry(caller, await self._regions.concerned(caller))))
        return await self._inquiries.run(caller, purpose, lambda e: use(self._choose(e)), cameras)

    def _choose(self, inquiry: Inquiry) -> LocalReads:
        return (RegionalReads if inquiry.regions else _ReadsWithSiteSetups)(self._shared, inquiry)


class _ReadsWithSiteSetups(LocalReads):
    """A site that sends its events here still has its own boxes and models."""

    def __init__(self, shared: SharedReads, inquiry: Inquiry) -> None:
        super().__init__(shared.sources, inquiry.caller)
        self._shared, self._inquiry = shared, inquiry

    @override
    async def complete_cameras(self, cameras: Sequence[CameraState]) -> Sequence[CameraState]:
        """Only its site tells that a camera has no address. Sentences name a region as a group."""
        placed = [
            replace(each, region=region.name, groups=(*each.groups, region.name))
            if (region := self._inquiry.region_of(each.id))
            else each
            for each in await self.with_statuses(cameras)
        ]
        ids, films = [each.id for each in placed], [each.id for each in placed if not each.is_live]
        return add_extents(placed, await self._shared.imported.extents(self.caller, ids, films))

    @override
    async def recognition_setup(self) -> RecognitionSetup:
        """Abilities are read at once: a slow site is awaited once, and its last answer is kept."""
        names = await self.sources.cameras.known_names(self.caller)
        (abilities, unanswered), boxes = await asyncio.gather(
            self._shared.abilities.load_quickly(self.caller), self._shared.boxes.boxes(self.caller)
        )
        return RecognitionSetup(
            boxes=boxes, names=names, abilities=abilities, unanswered_cameras=unanswered
        )

    @override
    async def present_boxes(self, camera: str) -> Sequence[StateBox]:
        return await self._shared.boxes.boxes(self.caller, [camera], awaits_sites=True)

    @override
    def settle(self) -> list[str]:
        return self._inquiry.settle(self.cameras)


class RegionalReads(_ReadsWithSiteSetups):
    """Reads for one request. What a silent region has is left out, or raises 503."""

    def __init__(self, shared: SharedReads, inquiry: Inquiry) -> None:
        super().__init__(shared, inquiry)
        self.events = RegionalSearch(shared.queries, inquiry)
        self._split = CameraSplit(inquiry.regions)
        self._home = self._split.region_of
        self._footage: dict[tuple[str, int, int], RecordedFootage | None] = {}
        self._rules: dict[str, list[CameraRule]] = {}

    @override
    def missing_sources(self) -> Sequence[str]:
        return self._inquiry.missing_regions(self.cameras)

    @override
    def describe_missing(self, cameras: Collection[str], /) -> str:
        without_plates = self.caller.regions_without_plates.difference(
            self._inquiry.settle(cameras)
        )
        return describe_silent_regions(self._inquiry.missing_regions(cameras), without_plates)

    @override
    def descriptions(self, cameras: Sequence[str], /) -> PictureSearch:
        return RegionalDescriptions(self._shared.descriptions, self._inquiry, cameras)

    @override
    async def find_same(
        self,
        event: Event,
        wanted: EventFilter,
        limit: int,
        wait_s: float,
        *,
        only_likely: bool = False,
    ) -> SameObjects:
        request = SimilarRequest(wanted=wanted, limit=limit, wait_s=wait_s)
        return await self._shared.similarity.find_same(
            self._inquiry, event, request, only_likely=only_likely
        )

    @override
    async def find_by_picture(self, upload: PictureUpload) -> tuple[Sequence[SimilarEvent], str]:
        return await self._shared.similarity.find_by_picture(self.caller, upload)

    @override
    async def drawn_rules(self) -> Sequence[CameraZone]:
        return await self._shared.zones.drawn_rules(self.caller)

    @override
    async def paths(self, events: Sequence[Event]) -> dict[str, ObjectPath]:
        return await self._shared.paths.find(self.caller, events)

    @override
    async def digest(self, day: date, zone: tzinfo, cameras: Sequence[str]) -> Digest:
        return await self._shared.digests.load(self.caller, zone, day, self.caller.narrow(cameras))

    @override
    async def hours(self, request: HoursRequest) -> list[ChartHour]:
        caller, scope, split = self.caller, request.scope, self._split
        cameras = scope.cameras
        if scope.is_whole_tenant:
            offered = await self.sources.charts.service.offered_cameras(caller.tenant)
            every = {*cameras, *offered}.union(*(site.removed for site in self._inquiry.regions))
            cameras = tuple(sorted(filter(caller.principal.sees, every)))

        def request_for(region: str) -> HoursRequest:
            own = replace(scope, cameras=split.select(region, cameras), is_whole_tenant=False)
            return replace(request, scope=own)

        # The region of a single named camera may refuse the zone or line.
        if not request.only_with_zone and (site := self._inquiry.region_of(cameras[0])):
            return (await self._shared.hours.at(caller, site, request_for(site.name))).hours
        answers = await self._shared.hours.gather(caller, request_for, cameras or [NO_CAMERA])
        if scope.zone and not any(each.has_any_camera for each in answers.values()):
            refuse_if_silent(caller, f"zone {scope.zone!r} was not found")
            raise FleetNotFound(f"zone {scope.zone!r} does not exist")
        here = answers[CENTRAL].hours
        if not any(map(self._inquiry.region_of, cameras)):
            return here
        days = {region: e.hours for region, e in answers.items() if len(e.hours) == len(here)}
        caller.silent_regions.update(answers.keys() - days)
        unknown = sum(self._home(each) not in days for each in scope.cameras)
        return [add_hours(hours, unknown) for hours in zip(*days.values(), strict=True)]

    @override
    async def footage(self, camera: str, from_us: int, to_us: int) -> RecordedFootage:
        if (region := self._inquiry.region_of(camera)) is None:
            return await super().footage(camera, from_us, to_us)
        if (camera, from_us, to_us) not in self._footage:
            batch = self._batch(camera)
            parts = await self._shared.footage.gather(
                self.caller,
                lambda name: CamerasInTime(self._split.select(name, batch), from_us, to_us),
                batch,
            )
            for each in batch:
                part = parts.get(self._home(each))
                shared = part.by_camera.get(each) if part else None
                self._footage[each, from_us, to_us] = shared.footage if shared else None
        if (found := self._footage[camera, from_us, to_us]) is None:
            text = translate("region {name} did not answer", name=region.name)
            raise Problem(503, "unavailable", text)
        return found

    @override
    async def oldest_footage(self, added_us: Mapping[str, int]) -> dict[str, int]:
        parts = await self._shared.oldest.gather(
            self.caller,
            lambda name: CameraTimes({e: added_us[e] for e in added_us if self._home(e) == name}),
            added_us,
        )
        found = ((name, *each) for name, part in parts.items() for each in part.by_camera.items())
        return {camera: at_us for name, camera, at_us in found if self._home(camera) == name}

    @override
    async def rules(self, camera: str) -> list[CameraRule]:
        if self._home(camera) == CENTRAL:
            return await super().rules(camera)
        if camera not in self._rules:
            batch = self._batch(camera)
            parts = await self._shared.rules.gather(
                self.caller, lambda name: CamerasInTime(self._split.select(name, batch)), batch
            )
            for each in batch:
                self._rules[each] = [e for e in parts.get(self._home(each), ()) if e.camera == each]
        return self._rules[camera]

    @override
    async def analysis(self, cameras: Sequence[str], from_us: int) -> list[AnalysisCoverage]:
        request = CamerasInTime(tuple(cameras), from_us)
        parts = await self._shared.analysis.gather(self.caller, request, cameras)
        return [
            e for name, part in parts.items() for e in part if self._home(e.windows.camera) == name
        ]

    @override
    async def hit_counts(self, rule: CameraRule, from_us: int, to_us: int) -> list[HitCount]:
        if (region := self._inquiry.region_of(rule.camera)) is None:
            return await super().hit_counts(rule, from_us, to_us)
        request = RuleInTime(rule, from_us, to_us)
        return await self._shared.hit_counts.at(self.caller, region, request)

    @override
    async def hits(self, rule: CameraRule, from_us: int, to_us: int) -> ResultPage[RuleHit]:
        if (region := self._inquiry.region_of(rule.camera)) is None:
            return await super().hits(rule, from_us, to_us)
        return await self._shared.hits.at(self.caller, region, RuleInTime(rule, from_us, to_us))

    @override
    async def zone_names(self) -> Sequence[str]:
        return merge_zone_names(
            await super().zone_names(), [name for _, name in self._inquiry.zones]
        )

    @override
    async def zone_visits(self, events: Sequence[Event]) -> ZoneVisits:
        if not events:
            return {}
        parts = await self._shared.visits.gather(
            self.caller,
            lambda name: {e.id: e.start_us for e in events if self._home(e.camera) == name},
            {each.camera for each in events},
        )
        return dict(chain(*parts.values()))

    @override
    async def counts(self, wanted: EventFilter, bounds: Sequence[int]) -> list[EventCounts]:
        request = CountsBetween(wanted, tuple(bounds))
        return self._split.join(
            await self._shared.counts.gather(self.caller, request, wanted.cameras)
        )

    @override
    async def alerts(self, wanted: EventFilter) -> list[SavedSearchMatch]:
        parts = await self._shared.alerts.gather(self.caller, wanted, wanted.cameras)
        newest = sorted(chain(*parts.values()), key=lambda each: -each.at_us)[:PAGE_SIZE]
        sources = self.sources
        return list(await visible_matches(sources.searches, sources.cameras, self.caller, newest))

    @override
    async def picture_models(self) -> PictureModels:
        parts = await self._shared.models.gather(self.caller, Nothing(), self.cameras)
        if not self._inquiry.concerns_central(self.cameras):
            del parts[CENTRAL]
        return PictureModels(
            text_image=next((each.text_image for each in parts.values() if each.text_image), ""),
            vision=next((each.vision for each in parts.values() if each.vision), ""),
        )

    @override
    async def check_pictures(
        self, request: PictureRequest, report: ReportProgress | None
    ) -> PictureResult:
        by_home = group_values((self._home(event.camera), event) for event in request.events)
        if by_home.keys() <= {CENTRAL}:
            return await super().check_pictures(request, report)
        if report:  # regions tell no progress
            report(PictureResult(unchecked_count=len(request.events)))
        checks = (self._check_at_home(replace(request, events=each)) for each in by_home.values())
        return _merge_checks(
            request.events, dict(zip(by_home, await asyncio.gather(*checks), strict=True))
        )

    async def _check_at_home(self, request: PictureRequest) -> PictureResult:
        starts = {each.id: each.start_us for each in request.events}
        sent = PicturesToCheck(replace(request, events=()), starts)
        if (region := self._inquiry.region_of(request.events[0].camera)) is None:
            return await self._shared.pictures.function(self.caller, sent)
        try:
            return await self._shared.pictures.at(self.caller, region, sent)
        except Problem:
            self.caller.silent_regions.add(region.name)
            return PictureResult(unchecked_count=len(starts))

    @override
    async def caption_action(
        self, target: Event | CameraMoment, request: ActionRequest
    ) -> ActionCaption:
        if (region := self._inquiry.region_of(target.camera)) is None:
            return await super().caption_action(target, request)
        self.caller.for_camera(target.camera)
        if isinstance(target, Event):
            sent = ActionOfEvent(request, {target.id: target.start_us})
        else:
            sent = ActionOfEvent(request, {}, target)
        try:
            return await self._shared.look.at(self.caller, region, sent)
        except Problem:
            return ActionCaption(problem="region")

    @override
    async def look_now(self, camera: str, question: str, limit_s: float) -> tuple[bool | None, int]:
        if (region := self._inquiry.region_of(camera)) is None:
            return await super().look_now(camera, question, limit_s)
        request = QuestionAboutNow(camera, question, limit_s)
        return await self._shared.look_now.at(self.caller, region, request)

    def _batch(self, camera: str) -> list[str]:
        """Answers read camera after camera; one call to each region gets what they will need."""
        cameras = {camera, *self.cameras[:MAX_CAMERAS]}
        return [each for each in cameras if self._home(each) != CENTRAL]


def _merge_checks(events: Sequence[Event], by_region: dict[str, PictureResult]) -> PictureResult:
    parts = by_region.values()
    confirmed = {each.id for part in parts for each in part.confirmed}
    likely = {each.id for part in parts for each in part.likely}
    clearest = {part.clearest.id for part in parts if part.clearest}
    rejected_count = sum(each.rejected_count for each in parts)
    # The model that decides comes last.
    ordered = sorted(parts, key=lambda each: (bool(each.confirmed), not each.likely))
    return PictureResult(
        confirmed=tuple(each for each in events if each.id in confirmed),
        likely=tuple(each for each in events if each.id in likely),
        clearest=next((each for each in events if clearest == {each.id}), None),
        rejected_count=rejected_count,
        rejected_ids=tuple(id_ for each in parts for id_ in each.rejected_ids),
        unsure_ids=tuple(id_ for each in parts for id_ in each.unsure_ids),
        unchecked_count=len(events) - len(confirmed) - len(likely) - rejected_count,
        unclear_count=sum(each.unclear_count for each in parts),
        sent_count=sum(each.sent_count for each in parts),
        models=tuple(model for each in ordered for model in each.models),
        problem=join_problems({name: each.problem for name, each in by_region.items()}),
    )
