"""Data that answers to questions read on behalf of a user, with the user's permissions.

Each read counts as a request of the user. The built-in planner calls typed functions. A language
model calls operations of the API, with the same checks as a request.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any
from uuid import UUID

from pydantic import BaseModel

from kilocam.api.camera_lookup import CameraLookup, access_filter
from kilocam.api.catalogue import BinaryAnswer, Caller, Catalogue
from kilocam.api.input_checks import call_operation, check_time_order
from kilocam.api.mask_access import redact_urls_for
from kilocam.api.operations.cameras import UNREPORTED, CameraStatusSource
from kilocam.api.operations.searches.similarity import SimilarityOperations, SimilarTo
from kilocam.api.problems import Problem, ProblemTranslator
from kilocam.api.rate_limit import RateLimit
from kilocam.core import CameraKey, GapCause, KilocamError, format_time, now_us
from kilocam.core.names import NamedCamera
from kilocam.core.tracing import child_span
from kilocam.core.types.plates import KnownPlates
from kilocam.core.types.reported_status import ReportedCameraStatus
from kilocam.events import (
    BackfillRequestStore,
    Event,
    EventFilter,
    EventQueries,
    HitCount,
    QueryContext,
    RuleHit,
    RuleHitStore,
    SearchMatch,
    SimilarEvent,
)
from kilocam.events.ask import (
    PAGE_SIZE,
    AnalysisCoverage,
    CameraRule,
    CameraState,
    Citation,
    RecordedFootage,
    ReportStep,
    Step,
    ToolRefused,
    ToolSpec,
    TooManyCalls,
)
from kilocam.events.ask.countable_events import countable_events
from kilocam.events.public_event import clip_url
from kilocam.fleet import Camera, Fleet
from kilocam.playback import Playback

_MAX_CAMERAS = _MAX_EVENTS = 5_000


@dataclass(frozen=True, slots=True, kw_only=True)
class AnswerSources:
    """Where answers to questions come from, for all callers."""

    fleet: Fleet
    statuses: CameraStatusSource
    cameras: CameraLookup
    events: EventQueries
    similarity: SimilarityOperations
    backfills: BackfillRequestStore
    hits: RuleHitStore
    playback: Playback


@dataclass(slots=True)
class _Summary:
    """The result of a read in a few words, without text from cameras."""

    text: str = "1 found"

    def count(self, found: Sequence[object], more: object = None) -> None:
        """Tell how many items were found, and whether there are more."""
        self.text = f"{len(found)} found{', and more' if more else ''}"


class PermittedData:
    """Data that one caller may see; implements `CallerData`.

    Args:
        sources: all data.
        catalogue: contains the operations for language models.
        tools: the operations that a language model may call.
        caller: whose permissions apply.
        translator: translates errors to problems.
        limit: each read counts as one of the caller's requests.
        report_step: gets each read.
        max_reads: the largest number of reads.
    """

    def __init__(
        self,
        report_step: ReportStep,
        max_reads: int,
        *,
        sources: AnswerSources,
        catalogue: Catalogue,
        tools: Collection[str],
        caller: Caller,
        translator: ProblemTranslator,
        limit: RateLimit,
    ) -> None:
        self._report_step = report_step
        self._reads_left = max_reads
        self._sources = sources
        self._catalogue = catalogue
        self._tools = tools
        self._caller = caller
        self._tenant = caller.tenant
        self._translator = translator
        self._limit = limit

    async def cameras(self) -> Sequence[CameraState]:
        """All cameras that the caller may see."""
        found: list[Camera] = []
        cursor: str | None = None
        while len(found) < _MAX_CAMERAS:
            with self._read("list_cameras", {"limit": PAGE_SIZE, "cursor": cursor}) as summary:
                page = await self._sources.fleet.cameras(
                    self._tenant,
                    cursor=cursor,
                    limit=PAGE_SIZE,
                    only=self._caller.principal.cameras,
                )
                summary.count(page.items, page.next_cursor)
            found += page.items
            cursor = page.next_cursor
            if cursor is None:
                break
        statuses = await self._sources.statuses.figures()
        context = await self._sources.cameras.query_context(self._caller)
        names = {each.id: each for each in context.cameras}
        return [
            self._camera_state(each, names.get(each.id), statuses.get(each.key)) for each in found
        ]

    def _camera_state(
        self, camera: Camera, names: NamedCamera | None, status: ReportedCameraStatus | None
    ) -> CameraState:
        state = CameraState(
            id=camera.id, created_us=camera.created_us, state="unknown", reason=UNREPORTED
        )
        if names is not None:
            state = replace(state, name=names.name, groups=names.groups)
        if status is None:
            return state
        reason = redact_urls_for(self._caller, status.reason)
        return replace(state, state=status.state, since_us=status.since_us, reason=reason)

    async def known_plates(self) -> KnownPlates | None:
        """The plates on the tenant's lists; None if plates are switched off."""
        return await self._sources.cameras.plates.load(self._tenant)

    async def events(
        self, wanted: EventFilter, *, newest_only: bool = False
    ) -> tuple[Sequence[Event], bool]:
        """Matching events, newest first, and whether these are all."""
        given = {
            "camera": ",".join(wanted.cameras), "class": ",".join(wanted.labels),
            "zone": ",".join(wanted.zones), "text": wanted.text, **_times(wanted),
            "limit": PAGE_SIZE,
        }  # fmt: skip
        found: list[Event] = []
        cursor: str | None = None
        while len(found) < (1 if newest_only else _MAX_EVENTS):
            with self._read("list_events", {**given, "cursor": cursor}) as summary:
                check_time_order(wanted.from_us, wanted.to_us)
                page = await self._sources.events.events(
                    self._tenant, self._narrow(wanted), cursor=cursor, limit=PAGE_SIZE,
                    access_filter=access_filter(self._caller, self._sources.cameras.redact_events),
                )  # fmt: skip
                summary.count(page.items, page.next_cursor)
            found = countable_events([*found, *page.items], wanted.text, wanted.labels)
            cursor = page.next_cursor
            if cursor is None:
                return found, True
        return found, False

    def _narrow(self, wanted: EventFilter) -> EventFilter:
        return replace(wanted, cameras=self._caller.narrow(wanted.cameras))

    async def event(self, id_: str) -> Event:
        """One event."""
        with self._read("get_event", {"id": id_}):
            found = await self._sources.events.event(self._tenant, id_)
            return await self._sources.cameras.redact_event(self._caller, found)

    async def similar_events(self, id_: str, limit: int) -> Sequence[SimilarEvent]:
        """Events whose objects look similar, the most similar first."""
        with self._read("list_similar_events", {"id": id_, "limit": limit}) as summary:
            wanted = SimilarTo(id=UUID(id_), limit=limit)
            found = (await self._sources.similarity.find_similar(self._caller, wanted)).found
            summary.count(found)
        return found

    async def search(self, query: str, wanted: EventFilter, limit: int) -> Sequence[SearchMatch]:
        """The best matches of a search."""
        given = {
            "query": query, "cameras": wanted.cameras, "classes": wanted.labels, **_times(wanted),
            "limit": limit,
        }  # fmt: skip
        with self._read("search", given) as summary:
            check_time_order(wanted.from_us, wanted.to_us)
            answer = await self._sources.events.search(
                self._tenant, query, self._narrow(wanted), limit=limit,
                access_filter=access_filter(self._caller, self._sources.cameras.redact_results),
                context=QueryContext(permitted=self._caller.principal.cameras),
            )  # fmt: skip
            summary.count(answer.found)
        events = [each.event for each in answer.found]
        kept = {each.id for each in countable_events(events, query, wanted.labels)}
        return [each for each in answer.found if each.event.id in kept]

    async def footage(self, camera: str, from_us: int, to_us: int) -> RecordedFootage:
        """What was recorded of a camera."""
        given = {"id": camera, "from": format_time(from_us), "to": format_time(to_us)}
        with self._read("get_footage", given) as summary:
            self._caller.for_camera(camera)
            key = CameraKey(self._tenant, camera)
            found = await self._sources.playback.footage(key, from_us, to_us)
            # Expired footage was analysed, and had no events.
            gaps = tuple(gap for gap in found.gaps if gap.cause is not GapCause.EXPIRED)
            summary.text = f"{found.coverage:.1%} recorded, {len(gaps)} gaps"
        return RecordedFootage(share=round(found.coverage, 6), gaps=gaps, away=found.away)

    async def analysis(self, cameras: Sequence[str], from_us: int) -> Sequence[AnalysisCoverage]:
        """What was analysed of these cameras, from a time up to now."""
        given = {"camera": ",".join(cameras), "from": format_time(from_us)}
        with self._read("show_analysis", given) as summary:
            found = await read_analysis(
                self._sources.events,
                self._sources.backfills,
                self._tenant,
                self._caller.narrow(cameras),
                from_us,
            )
            looked = sum(each.windows.looked for each in found)
            offered = sum(each.windows.offered for each in found)
            summary.text = f"{looked} of {offered} windows looked at"
        return found

    async def rules(self, camera: str) -> Sequence[CameraRule]:
        """The rules of a camera."""
        with self._read("list_rules", {"id": camera}) as summary:
            self._caller.for_camera(camera)
            found = await self._sources.fleet.rules.rules(self._tenant, camera)
            summary.count(found)
        return [
            CameraRule(camera=camera, name=each.name, kind=each.definition["kind"])
            for each in found
        ]

    async def hit_counts(self, rule: CameraRule, from_us: int, to_us: int) -> Sequence[HitCount]:
        """Numbers of a rule's hits by direction and class."""
        with self._read("count_hits", _hits_of(rule, from_us, to_us)) as summary:
            check_time_order(from_us, to_us)
            found = await self._sources.hits.counts(
                self._tenant, rule.camera, rule=rule.name, from_us=from_us, to_us=to_us
            )
            summary.count(found)
        return found

    async def hits(self, rule: CameraRule, from_us: int, to_us: int) -> Sequence[RuleHit]:
        """The newest hits of a rule."""
        given = {**_hits_of(rule, from_us, to_us), "limit": PAGE_SIZE}
        with self._read("list_hits", given) as summary:
            page = await self._sources.hits.hits(
                self._tenant, rule.camera, rule=rule.name, from_us=from_us, to_us=to_us,
                limit=PAGE_SIZE,
            )  # fmt: skip
            summary.count(page.items, page.next_cursor)
        return page.items

    def cite(self, events: Sequence[Event]) -> tuple[Citation, ...]:
        """The citations of events."""
        return tuple(
            Citation(
                camera=each.camera,
                start=format_time(each.start_us),
                end=format_time(each.end_us),
                event_id=each.id,
                clip_url=clip_url(each),
            )
            for each in events
        )

    # -- operations for language models ------------------------------------------------------------

    @cached_property  # sent with each message to a model
    def specs(self) -> Sequence[ToolSpec]:
        """Descriptions of the operations that a language model may call."""
        return [
            ToolSpec(name=each.name, summary=each.summary, schema=each.takes.model_json_schema())
            for each in self._catalogue
            if each.name in self._tools
        ]

    async def call(self, name: str, given: Mapping[str, object]) -> Mapping[str, Any]:
        """Call an operation; return the JSON object that REST returns."""
        given = _without_empty(given)
        with self._read(name, given) as summary:
            if name not in self._tools:
                raise Problem(404, "not-found", f"operation {name[:80]!r} cannot be called here")
            answer = await self._call(name, given)
            assert isinstance(answer, BaseModel)
            found = answer.model_dump(mode="json", by_alias=True)
            if "items" in found:
                summary.count(found["items"], found.get("next_cursor"))
            elif "coverage" in found:
                summary.text = f"{found['coverage']:.1%} recorded, {len(found['gaps'])} gaps"
            elif "offered" in found:
                summary.text = f"{found['looked']} of {found['offered']} windows looked at"
        return found

    async def picture(self, given: Mapping[str, object]) -> bytes:
        """The JPEG of the operation `get_snapshot`; it is no step, and models cannot call it."""
        with self._request():
            answer = await self._call("get_snapshot", given)
        assert isinstance(answer, BinaryAnswer)
        assert isinstance(answer.body, bytes)  # pictures are not streamed
        return answer.body

    async def _call(self, name: str, given: Mapping[str, object]) -> object:
        operation = next(each for each in self._catalogue if each.name == name)
        return await call_operation(self._caller, operation, given)

    # -- limits and steps --------------------------------------------------------------------------

    @contextmanager
    def _read(self, name: str, given: Mapping[str, object]) -> Iterator[_Summary]:
        """Report a read as a step, with the name of the operation that returns the same."""
        given, summary = _without_empty(given), _Summary()
        try:
            with self._request(), child_span(name):
                yield summary
        except ToolRefused as error:
            self._report_step(Step(did=name, given=given, came=f"refused: {error}"[:300]))
            raise
        self._report_step(Step(did=name, given=given, came=summary.text))

    @contextmanager
    def _request(self) -> Iterator[None]:
        """Count a request of the caller; an error becomes the problem that a request gets."""
        if self._reads_left <= 0:
            raise TooManyCalls("it needs more steps than one question may have")
        self._reads_left -= 1
        try:
            self._limit.take(f"{self._caller.principal.tenant} {self._caller.actor}")
            yield
        except KilocamError as error:
            problem = self._translator.problem(error)
            raise ToolRefused(problem.status, problem.kind, str(problem)) from error


def _without_empty(given: Mapping[str, object]) -> dict[str, object]:
    return {key: value for key, value in given.items() if value not in (None, "", ())}


def _times(wanted: EventFilter) -> dict[str, object]:
    return {
        name: None if time_us is None else format_time(time_us)
        for name, time_us in (("from", wanted.from_us), ("to", wanted.to_us))
    }


def _hits_of(rule: CameraRule, from_us: int, to_us: int) -> dict[str, object]:
    return {
        "id": rule.camera, "rule": rule.name,
        "from": format_time(from_us), "to": format_time(to_us),
    }  # fmt: skip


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
