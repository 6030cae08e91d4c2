"""What answers read beside events, from the data of this Kilocam alone."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, replace
from typing import Protocol

from kilocam.alerts.abilities import CameraAbility
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.types import Alert
from kilocam.alerts.visibility import visible_alerts
from kilocam.api.endpoints.reports.digest import DigestEndpoints
from kilocam.api.endpoints.search.similarity import SimilarityEndpoints
from kilocam.ask import PAGE_SIZE, AnalysisCoverage, CameraRule, RecordedFootage
from kilocam.core import CameraKey, GapCause, now_us
from kilocam.core.types.reported_status import CameraStatusSource
from kilocam.events import (
    BackfillRequestStore,
    Event,
    EventFilter,
    EventQueries,
    HitCount,
    ResultPage,
    RuleHit,
    RuleHitStore,
)
from kilocam.events.kinds.state_boxes import StateBox
from kilocam.events.reports.digest.daily_digest import EventCounts
from kilocam.events.rules.stays import ZoneVisits
from kilocam.events.search.event_search import EventSearch
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.visibility.picture_checks import PictureChecks
from kilocam.events.visual_search.picture_checks.types import (
    ActionCaption,
    ActionRequest,
    PictureModels,
    PictureRequest,
    PictureResult,
    ReportProgress,
)
from kilocam.fleet import Fleet
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.rules import load_rule_titles
from kilocam.recording.playback import Playback
from kilocam.sites.regions.imported_times import ImportedTimes
from kilocam.sites.regions.object_paths import PathLookup
from kilocam.sites.regions.questions.inquiries import Inquiry


class _LoadBoxes(Protocol):
    async def __call__(
        self, caller: Caller, cameras: Sequence[str] = (), *, awaits_sites: bool = False
    ) -> Sequence[StateBox]: ...


_LoadAbilities = Callable[[Caller], Awaitable[tuple[Sequence[CameraAbility], frozenset[str]]]]


@dataclass(frozen=True, slots=True, kw_only=True)
class AnswerSources:
    """Where answers to questions come from, for all callers."""

    fleet: Fleet
    statuses: CameraStatusSource
    cameras: CameraLookup
    events: EventQueries
    similarity: SimilarityEndpoints
    backfills: BackfillRequestStore
    hits: RuleHitStore
    paths: PathLookup
    playback: Playback
    digests: DigestEndpoints
    searches: SavedSearchStore
    pictures: PictureChecks
    abilities: _LoadAbilities | None = None
    state_boxes: _LoadBoxes | None = None
    imported: ImportedTimes | None = None


class LocalReads:
    """Reads with the permissions of one caller.

    Attributes:
        cameras: those of the question, once it is understood; see `CallerData.focus`.
    """

    def __init__(self, sources: AnswerSources, caller: Caller) -> None:
        self._sources, self._caller, self._tenant = sources, caller, caller.tenant
        self.inquiry = Inquiry(caller)
        self.events: EventSearch = sources.events
        self.cameras: Sequence[str] = ()

    async def footage(self, camera: str, from_us: int, to_us: int) -> RecordedFootage:
        """What was recorded of a camera."""
        self._caller.for_camera(camera)
        key = CameraKey(self._tenant, camera)
        found = await self._sources.playback.footage(key, from_us, to_us)
        # Expired footage was analysed, and had no events.
        gaps = tuple(gap for gap in found.gaps if gap.cause is not GapCause.EXPIRED)
        return RecordedFootage(share=round(found.coverage, 6), gaps=gaps, away=found.away)

    async def analysis(self, cameras: Sequence[str], from_us: int) -> list[AnalysisCoverage]:
        """What was analysed of these cameras, from a time up to now."""
        sources, cameras = self._sources, self._caller.narrow(cameras)
        return await read_analysis(
            sources.events, sources.backfills, self._tenant, cameras, from_us
        )

    async def rules(self, camera: str) -> list[CameraRule]:
        """The rules of a camera."""
        self._caller.for_camera(camera)
        found = await self._sources.fleet.rules.rules(self._tenant, camera)
        titles = await load_rule_titles(self._sources.fleet.documents, self._tenant, found)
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
        self._caller.for_camera(rule.camera)
        found = await self._sources.hits.counts(
            self._tenant, rule.camera, rule=rule.name, from_us=from_us, to_us=to_us
        )
        return list(found)

    async def hits(self, rule: CameraRule, from_us: int, to_us: int) -> ResultPage[RuleHit]:
        """The newest hits of a rule."""
        self._caller.for_camera(rule.camera)
        return await self._sources.hits.hits(
            self._tenant, rule.camera, rule=rule.name, from_us=from_us, to_us=to_us, limit=PAGE_SIZE
        )

    async def zone_names(self) -> Sequence[str]:
        """The names of the zones of the caller's cameras."""
        return await self._sources.fleet.rules.zone_names(self._tenant, self._caller.narrow(()))

    async def zone_visits(self, events: Sequence[Event]) -> ZoneVisits:
        """When some events, which the caller has read, were in which zones."""
        return await self._sources.hits.zone_visits(self._tenant, events)

    async def counts(self, wanted: EventFilter, bounds: Sequence[int]) -> list[EventCounts]:
        """Numbers of the events that began between these times, without OCR text."""
        wanted = replace(wanted, cameras=self._caller.narrow(wanted.cameras))
        digests = self._sources.digests.digests
        return await digests.count_events(self._tenant, wanted, bounds)

    async def alerts(self, wanted: EventFilter) -> list[Alert]:
        """The newest alerts of some cameras in a time."""
        searches = self._sources.searches
        if self._caller.is_forwarded:
            searches = searches.of_central
        found = await searches.alerts_between(
            self._tenant,
            wanted.from_us or 0,
            wanted.to_us or now_us(),
            self._caller.narrow(wanted.cameras),
            limit=PAGE_SIZE,
        )
        return list(await visible_alerts(searches, self._sources.cameras, self._caller, found))

    async def picture_models(self) -> PictureModels:
        """The models that can judge pictures."""
        return await self._sources.pictures.models()

    async def check_pictures(
        self, request: PictureRequest, report: ReportProgress | None
    ) -> PictureResult:
        """What these models say of some events."""
        return await self._sources.pictures.check(self._caller, request, report)

    async def caption_action(self, event: Event, request: ActionRequest) -> ActionCaption:
        """What the vision model says that the object of an event is doing."""
        return await self._sources.pictures.caption_action(self._caller, event, request)

    async def look_now(self, camera: str, question: str, limit_s: float) -> tuple[bool | None, int]:
        """A model's answer about the newest picture, None if it is unsure, and the time."""
        caller = self._caller.for_camera(camera)
        return await self._sources.pictures.look_now(caller, camera, question, limit_s)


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
