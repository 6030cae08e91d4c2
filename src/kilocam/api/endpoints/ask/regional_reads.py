"""What answers read beside events, each from the region that has it."""

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from itertools import chain

from typing_extensions import override

from kilocam.alerts.types import Alert
from kilocam.alerts.visibility import visible_alerts
from kilocam.api.endpoints.ask.reads import LocalReads
from kilocam.api.endpoints.ask.shared_reads import (
    ActionOfEvent,
    CamerasInTime,
    CountsBetween,
    PicturesToCheck,
    QuestionAboutNow,
    RuleInTime,
    SharedReads,
)
from kilocam.ask import PAGE_SIZE, AnalysisCoverage, CameraRule, RecordedFootage
from kilocam.ask.coverage import MAX_CAMERAS
from kilocam.core.languages import translate
from kilocam.core.types.api_model import Nothing
from kilocam.events import Event, EventFilter, HitCount, ResultPage, RuleHit
from kilocam.events.reports.digest.daily_digest import EventCounts
from kilocam.events.rules.stays import ZoneVisits
from kilocam.events.search.event_search import EventSearch
from kilocam.events.search.merging import merge_zone_names
from kilocam.events.visual_search.picture_checks.types import (
    ActionCaption,
    ActionRequest,
    PictureModels,
    PictureRequest,
    PictureResult,
    ReportProgress,
)
from kilocam.fleet.access.problem import Problem
from kilocam.sites.calls.region_calls import CENTRAL
from kilocam.sites.regions.camera_split import CameraSplit
from kilocam.sites.regions.questions.inquiries import Inquiry, join_problems


class RegionalReads(LocalReads):
    """Reads for one question. What a silent region has is left out, or raises 503."""

    def __init__(self, shared: SharedReads, inquiry: Inquiry, events: EventSearch) -> None:
        super().__init__(shared.sources, inquiry.caller)
        self._shared = shared
        self.inquiry, self.events = inquiry, events
        self._split = CameraSplit(inquiry.regions)
        self._home = self._split.region_of
        self._footage: dict[tuple[str, int, int], RecordedFootage | None] = {}
        self._rules: dict[str, list[CameraRule]] = {}

    @override
    async def footage(self, camera: str, from_us: int, to_us: int) -> RecordedFootage:
        if (region := self.inquiry.region_of(camera)) is None:
            return await super().footage(camera, from_us, to_us)
        if (camera, from_us, to_us) not in self._footage:
            batch = self._batch(camera)
            parts = await self._shared.footage.gather(
                self._caller,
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
    async def rules(self, camera: str) -> list[CameraRule]:
        if self._home(camera) == CENTRAL:
            return await super().rules(camera)
        if camera not in self._rules:
            batch = self._batch(camera)
            parts = await self._shared.rules.gather(
                self._caller, lambda name: CamerasInTime(self._split.select(name, batch)), batch
            )
            for each in batch:
                self._rules[each] = [e for e in parts.get(self._home(each), ()) if e.camera == each]
        return self._rules[camera]

    @override
    async def analysis(self, cameras: Sequence[str], from_us: int) -> list[AnalysisCoverage]:
        request = CamerasInTime(tuple(cameras), from_us)
        parts = await self._shared.analysis.gather(self._caller, request, cameras)
        return [
            e for name, part in parts.items() for e in part if self._home(e.windows.camera) == name
        ]

    @override
    async def hit_counts(self, rule: CameraRule, from_us: int, to_us: int) -> list[HitCount]:
        if (region := self.inquiry.region_of(rule.camera)) is None:
            return await super().hit_counts(rule, from_us, to_us)
        request = RuleInTime(rule, from_us, to_us)
        return await self._shared.hit_counts.at(self._caller, region, request)

    @override
    async def hits(self, rule: CameraRule, from_us: int, to_us: int) -> ResultPage[RuleHit]:
        if (region := self.inquiry.region_of(rule.camera)) is None:
            return await super().hits(rule, from_us, to_us)
        return await self._shared.hits.at(self._caller, region, RuleInTime(rule, from_us, to_us))

    @override
    async def zone_names(self) -> Sequence[str]:
        return merge_zone_names(
            await super().zone_names(), [name for _, name in self.inquiry.zones]
        )

    @override
    async def zone_visits(self, events: Sequence[Event]) -> ZoneVisits:
        if not events:
            return {}
        parts = await self._shared.visits.gather(
            self._caller,
            lambda name: {e.id: e.start_us for e in events if self._home(e.camera) == name},
            {each.camera for each in events},
        )
        return dict(chain(*parts.values()))

    @override
    async def counts(self, wanted: EventFilter, bounds: Sequence[int]) -> list[EventCounts]:
        request = CountsBetween(wanted, tuple(bounds))
        return self._split.join(
            await self._shared.counts.gather(self._caller, request, wanted.cameras)
        )

    @override
    async def alerts(self, wanted: EventFilter) -> list[Alert]:
        parts = await self._shared.alerts.gather(self._caller, wanted, wanted.cameras)
        newest = sorted(chain(*parts.values()), key=lambda each: -each.at_us)[:PAGE_SIZE]
        sources = self._sources
        return list(await visible_alerts(sources.searches, sources.cameras, self._caller, newest))

    @override
    async def picture_models(self) -> PictureModels:
        parts = await self._shared.models.gather(self._caller, Nothing(), self.cameras)
        if not self.inquiry.concerns_central(self.cameras):
            del parts[CENTRAL]
        return PictureModels(
            text_image=next((each.text_image for each in parts.values() if each.text_image), ""),
            vision=next((each.vision for each in parts.values() if each.vision), ""),
        )

    @override
    async def check_pictures(
        self, request: PictureRequest, report: ReportProgress | None
    ) -> PictureResult:
        by_home: dict[str, list[Event]] = {}
        for event in request.events:
            by_home.setdefault(self._home(event.camera), []).append(event)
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
        if (region := self.inquiry.region_of(request.events[0].camera)) is None:
            return await self._shared.pictures.function(self._caller, sent)
        try:
            return await self._shared.pictures.at(self._caller, region, sent)
        except Problem:
            self._caller.silent_regions.add(region.name)
            return PictureResult(unchecked_count=len(starts))

    @override
    async def caption_action(self, event: Event, request: ActionRequest) -> ActionCaption:
        if (region := self.inquiry.region_of(event.camera)) is None:
            return await super().caption_action(event, request)
        sent = ActionOfEvent(request, {event.id: event.start_us})
        try:
            return await self._shared.action.at(self._caller, region, sent)
        except Problem:  # an older region lacks this call
            return ActionCaption(problem="failed")

    @override
    async def look_now(self, camera: str, question: str, limit_s: float) -> tuple[bool | None, int]:
        if (region := self.inquiry.region_of(camera)) is None:
            return await super().look_now(camera, question, limit_s)
        request = QuestionAboutNow(camera, question, limit_s)
        return await self._shared.look_now.at(self._caller, region, request)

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
