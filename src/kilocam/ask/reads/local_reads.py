"""The reads of one caller, from the data of this Kilocam alone.

The functions of `LocalReads` are the interface. The second implementation overrides them, and also
uses the arguments that are idle here. `CallerReads` chooses between the two for each request.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, tzinfo

from kilocam.alerts.abilities import AbilityReader
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.types import SavedSearchMatch
from kilocam.alerts.visibility import visible_matches
from kilocam.ask.reads.types import (
    PAGE_SIZE,
    SWITCHED_OFF,
    AnalysisCoverage,
    CameraRule,
    CameraState,
    RecognitionSetup,
    RecordedFootage,
)
from kilocam.core import DAY_US, CameraKey, Gap, GapCause, Span, now_us
from kilocam.core.types.camera_rules import KINDS, KINDS_WITHOUT_HITS
from kilocam.core.types.reported_status import IMPORTED_STATE, OFF_STATE, CameraStatusSource
from kilocam.events import (
    BackfillRequestStore,
    Event,
    EventFilter,
    EventQueries,
    HitCount,
    QueryContext,
    ResultPage,
    RuleHit,
    RuleHitStore,
    SearchResult,
    SimilarEvent,
)
from kilocam.events.imported_ranges import ImportedExtent
from kilocam.events.kinds.state_boxes import StateBox
from kilocam.events.reports.charts.caller_charts import CallerCharts, HoursRequest
from kilocam.events.reports.charts.hours import ChartHour
from kilocam.events.reports.digest.daily_digest import Digest, EventCounts
from kilocam.events.reports.digest.digest_cache import DigestCache
from kilocam.events.reports.story.facts import ObjectPath, PathStore
from kilocam.events.rules.stays import ZoneVisits
from kilocam.events.search.event_search import EventSearch
from kilocam.events.search.hybrid import PictureSearch
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.events.visibility.camera_lookup import CameraLookup, access_filter
from kilocam.events.visibility.mask_access import redact_urls_for
from kilocam.events.visibility.picture_checks import PictureChecks
from kilocam.events.visibility.similar_objects import PictureUpload, SimilarObjects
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
from kilocam.fleet import CameraRuleStore, CameraZone, Fleet, FleetNotFound, load_rule_titles
from kilocam.fleet.access import Caller
from kilocam.recording.playback import Playback

_OLDEST_STEP_US = 30 * DAY_US
"""A time without footage costs little to read, so the search goes forward in long steps."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ReadSources:
    """What the reads of all callers come from."""

    fleet: Fleet
    statuses: CameraStatusSource
    cameras: CameraLookup
    events: EventQueries
    descriptions: PictureSearch
    similarity: SimilarObjects
    backfills: BackfillRequestStore
    hits: RuleHitStore
    paths: PathStore
    playback: Playback
    digests: DigestCache
    charts: CallerCharts
    searches: SavedSearchStore
    pictures: PictureChecks
    abilities: AbilityReader
    state_boxes: StateBoxStore


class LocalReads:
    """Reads with the permissions of one caller.

    Attributes:
        events: checks no permissions; `list_events`, `event` and `search` do.
        cameras: those of a question, once it is understood; see `CallerData.focus`.
    """

    def __init__(self, sources: ReadSources, caller: Caller) -> None:
        self.sources, self.caller, self._tenant = sources, caller, caller.tenant
        self.events: EventSearch = sources.events
        self.cameras: Sequence[str] = ()

    def missing_sources(self) -> Sequence[str]:
        """The names of other servers whose data of `cameras` is missing so far."""
        return ()

    def settle(self) -> list[str]:
        """Those that have not answered at all; call it when the answer is finished."""
        return []

    def describe_missing(self, _cameras: Collection[str], /) -> str:
        """What is missing of some cameras in a finished search, as sentences."""
        return ""

    async def list_events(
        self, wanted: EventFilter, limit: int, cursor: str | None = None
    ) -> ResultPage[Event]:
        """A page of matching events, the newest first."""
        visible = access_filter(self.caller, self.sources.cameras.redact_events)
        return await self.events.events(
            self._tenant, self._narrow(wanted), cursor=cursor, limit=limit, access_filter=visible
        )

    async def event(self, id_: str) -> Event:
        """One event."""
        found = await self.events.event(self._tenant, id_)
        return await self.sources.cameras.redact_event(self.caller, found)

    async def search(
        self, text: str, wanted: EventFilter, context: QueryContext, limit: int = 20
    ) -> SearchResult:
        """The best matches by their texts, without comparing pictures."""
        return await self.events.search(
            self._tenant,
            text,
            self._narrow(wanted),
            limit=limit,
            context=context,
            access_filter=access_filter(self.caller, self.sources.cameras.redact_results),
        )

    def _narrow(self, wanted: EventFilter) -> EventFilter:
        return replace(wanted, cameras=self.caller.narrow(wanted.cameras))

    def descriptions(self, _cameras: Sequence[str], /) -> PictureSearch:
        """The search by description for a caller with these cameras; it checks no permissions."""
        return self.sources.descriptions

    async def find_same(
        self,
        event: Event,
        wanted: EventFilter,
        limit: int,
        wait_s: float,
        *,
        only_likely: bool = False,  # noqa: ARG002
    ) -> SameObjects:
        """The events that look like one; `only_likely` allows to leave out unlikely ones."""
        return await self.sources.similarity.find_same(self.caller, event, wanted, limit, wait_s)

    async def find_by_picture(self, upload: PictureUpload) -> tuple[Sequence[SimilarEvent], str]:
        """The most similar events, and why some were not compared."""
        return (await self.sources.similarity.find_by_picture(self.caller, upload))[0], ""

    async def complete_cameras(self, cameras: Sequence[CameraState]) -> Sequence[CameraState]:
        """The same cameras with the times of their imported footage."""
        imported = self.sources.events.imported
        return add_extents(cameras, await imported.extents(self._tenant, [e.id for e in cameras]))

    async def with_statuses(self, cameras: Sequence[CameraState]) -> list[CameraState]:
        """The same cameras with the last reports of their recorders."""
        statuses = await self.sources.statuses.figures()

        def add(camera: CameraState) -> CameraState:
            status = statuses.get(CameraKey(self._tenant, camera.id))
            if status is None or not camera.is_live:
                return camera
            if camera.state == OFF_STATE and status.state != IMPORTED_STATE:
                return camera  # a site's film is off here too, but only its site knows that
            reason = redact_urls_for(self.caller, status.reason)
            return replace(camera, state=status.state, since_us=status.since_us, reason=reason)

        return [add(each) for each in cameras]

    async def recognition_setup(self) -> RecognitionSetup:
        """The names of boxes, people and plates that a sentence may have."""
        sources = self.sources
        names = await sources.cameras.known_names(self.caller)
        boxes = await load_visible_boxes(sources.state_boxes, sources.fleet, self.caller)
        return RecognitionSetup(names=names, boxes=boxes, has_abilities=False)

    async def present_boxes(self, camera: str) -> Sequence[StateBox]:
        """The boxes of one camera with their present states."""
        found = await load_visible_boxes(self.sources.state_boxes, self.sources.fleet, self.caller)
        return [each for each in found if each.camera == camera]

    async def drawn_rules(self) -> Sequence[CameraZone]:
        """The rules with hits."""
        return await load_drawn_rules(self.sources.fleet.rules, self.caller)

    async def paths(self, events: Sequence[Event]) -> dict[str, ObjectPath]:
        """How the objects of some events, which the caller has read, have moved; by id."""
        starts, sees = {each.id: each.start_us for each in events}, self.caller.principal.sees
        return await self.sources.paths.load(self._tenant, starts, sees) if starts else {}

    async def digest(self, day: date, zone: tzinfo, cameras: Sequence[str]) -> Digest:
        """The digest of some cameras, or of all; its events are not redacted yet."""
        return await self.sources.digests.load(self._tenant, zone, day, self.caller.narrow(cameras))

    async def hours(self, request: HoursRequest) -> list[ChartHour]:
        """A day's counts by hour."""
        found = await self.sources.charts.hours(self.caller, request)
        if request.scope.zone and not found.has_any_camera:
            raise FleetNotFound(f"zone {request.scope.zone!r} does not exist")
        return found.hours

    async def footage(self, camera: str, from_us: int, to_us: int) -> RecordedFootage:
        """What was recorded of a camera."""
        self.caller.for_camera(camera)
        key = CameraKey(self._tenant, camera)
        found = await self.sources.playback.footage(key, from_us, to_us)
        # Expired footage was analysed, and had no events.
        gaps = tuple(gap for gap in found.gaps if gap.cause is not GapCause.EXPIRED)
        if any(gap.cause is GapCause.UNKNOWN for gap in gaps):
            off = await self.sources.fleet.switched_off_times(key, from_us, to_us)
            gaps = tuple(_explain_gap(gap, off) for gap in gaps)
        return RecordedFootage(share=round(found.coverage, 6), gaps=gaps, away=found.away)

    async def oldest_footage(self, added_us: Mapping[str, int]) -> dict[str, int]:
        """The first moment with footage of some cameras, from these times on."""
        oldest = {}
        for camera, first_us in added_us.items():
            self.caller.for_camera(camera)
            key = CameraKey(self._tenant, camera)
            for from_us in range(first_us, now_us(), _OLDEST_STEP_US):
                found = await self.sources.playback.footage(key, from_us, from_us + _OLDEST_STEP_US)
                stored: list[Span | Gap] = [*found.ranges, *found.at_site, *found.away]
                if stored:
                    oldest[camera] = min(each.start_us for each in stored)
                    break
        return oldest

    async def analysis(self, cameras: Sequence[str], from_us: int) -> list[AnalysisCoverage]:
        """What was analysed of these cameras, from a time up to now."""
        sources, cameras = self.sources, self.caller.narrow(cameras)
        return await read_analysis(
            sources.events, sources.backfills, self._tenant, cameras, from_us
        )

    async def rules(self, camera: str) -> list[CameraRule]:
        """The rules of a camera."""
        self.caller.for_camera(camera)
        found = await self.sources.fleet.rules.rules(self._tenant, camera)
        titles = await load_rule_titles(self.sources.fleet.documents, self._tenant, found)
        return [
            CameraRule(
                camera=camera,
                name=each.name,
                kind=each.definition["kind"],
                title=titles.get(each.name, ""),
            )
            for each in found
        ]

    async def hit_counts(self, rule: CameraRule, from_us: int, to_us: int) -> list[HitCount]:
        """Numbers of a rule's hits by direction and class."""
        self.caller.for_camera(rule.camera)
        found = await self.sources.hits.counts(
            self._tenant, rule.camera, rule=rule.name, from_us=from_us, to_us=to_us
        )
        return list(found)

    async def hits(self, rule: CameraRule, from_us: int, to_us: int) -> ResultPage[RuleHit]:
        """The newest hits of a rule."""
        self.caller.for_camera(rule.camera)
        return await self.sources.hits.hits(
            self._tenant, rule.camera, rule=rule.name, from_us=from_us, to_us=to_us, limit=PAGE_SIZE
        )

    async def zone_names(self) -> Sequence[str]:
        """The names of the zones of the caller's cameras."""
        return await self.sources.fleet.rules.zone_names(self._tenant, self.caller.narrow(()))

    async def zone_visits(self, events: Sequence[Event]) -> ZoneVisits:
        """When some events, which the caller has read, were in which zones."""
        return await self.sources.hits.zone_visits(self._tenant, events)

    async def counts(self, wanted: EventFilter, bounds: Sequence[int]) -> list[EventCounts]:
        """Numbers of the events that began between these times, without OCR text."""
        return await self.sources.digests.service.count_events(
            self._tenant, self._narrow(wanted), bounds
        )

    async def alerts(self, wanted: EventFilter) -> list[SavedSearchMatch]:
        """The newest alerts of some cameras in a time."""
        searches = self.sources.searches
        if self.caller.is_forwarded:
            searches = searches.of_central
        found = await searches.alerts_between(
            self._tenant,
            wanted.from_us or 0,
            wanted.to_us or now_us(),
            self.caller.narrow(wanted.cameras),
            limit=PAGE_SIZE,
        )
        return list(await visible_matches(searches, self.sources.cameras, self.caller, found))

    async def picture_models(self) -> PictureModels:
        """The models that can judge pictures."""
        return await self.sources.pictures.models()

    async def check_pictures(
        self, request: PictureRequest, report: ReportProgress | None
    ) -> PictureResult:
        """What these models say of some events."""
        return await self.sources.pictures.check(self.caller, request, report)

    async def caption_action(
        self, target: Event | CameraMoment, request: ActionRequest
    ) -> ActionCaption:
        """The vision model's answer to an open question."""
        return await self.sources.pictures.caption_action(self.caller, target, request)

    async def look_now(self, camera: str, question: str, limit_s: float) -> tuple[bool | None, int]:
        """A model's answer about the newest picture, None if it is unsure, and the time."""
        caller = self.caller.for_camera(camera)
        return await self.sources.pictures.look_now(caller, camera, question, limit_s)


def _explain_gap(gap: Gap, off: Sequence[Span]) -> Gap:
    """A recorder stores no gap for a camera that is switched off: it no longer has that camera."""
    off_us = sum(max(0, min(e.end_us, gap.end_us) - max(e.start_us, gap.start_us)) for e in off)
    is_off = gap.cause is GapCause.UNKNOWN and 2 * off_us > gap.end_us - gap.start_us
    return replace(gap, detail=SWITCHED_OFF) if is_off else gap


async def read_analysis(
    events: EventQueries,
    backfills: BackfillRequestStore,
    tenant: str,
    cameras: Sequence[str],
    from_us: int,
) -> list[AnalysisCoverage]:
    """What was analysed of a tenant's cameras; without names, only the windows of all."""
    counts = await events.window_counts(tenant, since_us=from_us, cameras=cameras)
    if not cameras:
        return [AnalysisCoverage(windows=each) for each in counts]
    disabled = await backfills.disabled_classes(tenant, cameras, from_us, now_us())
    unanalysed_audio = await events.unanalysed_audio(tenant, cameras)
    missing = await backfills.missing_windows(tenant, cameras, from_us, now_us())
    return [
        AnalysisCoverage(
            windows=each,
            disabled=tuple(other for other in disabled if other.camera == each.camera),
            unanalysed_audio=tuple(unanalysed_audio.get(each.camera, ())),
            missing_windows=tuple(missing.get(each.camera, ())),
        )
        for each in counts
    ]


def add_extents(
    cameras: Sequence[CameraState], extents: Mapping[str, ImportedExtent]
) -> list[CameraState]:
    """The cameras with the times of their imported footage."""
    spans = {id_: Span(start_us=e.start_us, end_us=e.end_us) for id_, e in extents.items()}
    return [replace(each, imported=spans.get(each.id)) for each in cameras]


async def load_visible_boxes(store: StateBoxStore, fleet: Fleet, caller: Caller) -> list[StateBox]:
    """The boxes of the caller's cameras. Those of a removed camera wait for it to be restored."""
    found = [
        each for each in await store.boxes(caller.tenant) if caller.principal.sees(each.camera)
    ]
    cameras = {each.id for each in await fleet.camera_names(caller.tenant)} if found else ()
    return [each for each in found if each.camera in cameras]


async def load_drawn_rules(store: CameraRuleStore, caller: Caller) -> list[CameraZone]:
    """The rules with hits of the caller's cameras."""
    _, rules = await store.zones(caller.tenant, [*KINDS.keys() - KINDS_WITHOUT_HITS])
    return [each for each in rules if caller.principal.sees(each.camera)]
