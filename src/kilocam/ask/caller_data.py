"""Cameras, events and footage that a caller may see, as answers read them.

Each read counts as a request of the caller, and is reported as a step.
"""

from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import date, tzinfo

from kilocam.alerts.condition import Condition
from kilocam.alerts.types import SavedSearchMatch
from kilocam.ask.countable_events import countable_events
from kilocam.ask.reads.local_reads import LocalReads
from kilocam.ask.reads.similar_events import find_route, find_similar
from kilocam.ask.reads.types import (
    PAGE_SIZE,
    AnalysisCoverage,
    CameraRule,
    CameraState,
    HealthProblem,
    RecognitionSetup,
    RecordedFootage,
)
from kilocam.ask.types import Citation, ReportStep, Step
from kilocam.core import KilocamError, format_time
from kilocam.core.names import NamedCamera
from kilocam.core.tracing import child_span
from kilocam.core.types.plates import KnownPlates
from kilocam.core.types.reported_status import IMPORTED_STATE, OFF_REASON, OFF_STATE, UNREPORTED
from kilocam.events import (
    DayNotStored,
    Event,
    EventFilter,
    EventsError,
    HitCount,
    QueryContext,
    RuleHit,
    SearchMatch,
)
from kilocam.events.kinds.state_boxes import StateBox
from kilocam.events.public_event import clip_url, snapshot_url
from kilocam.events.reports.digest.daily_digest import Digest, EventCounts
from kilocam.events.reports.story.facts import ObjectPath
from kilocam.events.rules.stays import ZoneVisits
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
from kilocam.fleet import Camera, CameraZone, Role
from kilocam.fleet.access import Caller, Problem, check_time_order, role_allows
from kilocam.fleet.access.rate_limit import RateLimit

MAX_READS = 120
"""Reads for one question, at most."""
_MAX_CAMERAS = _MAX_EVENTS = 5_000


class ToolRefused(EventsError):
    """A read was refused; `status` is the HTTP status of its problem."""

    def __init__(self, status: int, kind: str, text: str) -> None:
        super().__init__(text)
        self.status, self.kind = status, kind


class TooManyCalls(EventsError):
    """The question needs more reads than allowed."""


@dataclass(slots=True)
class _Summary:
    """The result of a read in a few words, without text from cameras."""

    text: str = "1 found"

    def count(self, found: Sequence[object], more: object = None) -> None:
        """Tell how many items were found, and whether there are more."""
        self.text = f"{len(found)} found{', and more' if more else ''}"


@dataclass(frozen=True, slots=True)
class RequestRules:
    """What makes a read like a request of the caller.

    Attributes:
        limit: each read counts as one request.
        problem_of: the problem that a request gets for an error.
        preview: counts an alert's messages in the last week; or in a shorter time, with its start.
        problems: those of Health that the caller may see.
    """

    limit: RateLimit
    problem_of: Callable[[Exception], Problem]
    preview: Callable[[Caller, Condition], Awaitable[tuple[int, int | None]]]
    problems: Callable[[Caller], Awaitable[Sequence[HealthProblem]]]


class CallerData:
    """Data with the permissions of one caller; `report_step` gets each read.

    All functions only read. They raise `ToolRefused` if the caller may not, or if the data cannot
    be read, and `TooManyCalls` after `max_reads`.
    """

    def __init__(
        self, reads: LocalReads, rules: RequestRules, report_step: ReportStep, max_reads: int
    ) -> None:
        self._reads, self._sources, self._caller = reads, reads.sources, reads.caller
        self._tenant, self._rules = reads.caller.tenant, rules
        self._report_step, self._reads_left = report_step, max_reads

    def focus(self, cameras: Sequence[str]) -> None:
        """Name the cameras of the question. Only their regions and their models then count."""
        self._reads.cameras = cameras

    def silent_regions(self) -> Sequence[str]:
        """The regions of these cameras that have not answered, or not about plates."""
        return self._reads.missing_sources()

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
        context = await self._sources.cameras.query_context(self._caller)
        names = {each.id: each for each in context.cameras}
        states = [
            _camera_state(each, names.get(each.id) or NamedCamera(id=each.id)) for each in found
        ]
        return await self._reads.complete_cameras(states)

    async def with_statuses(self, cameras: Sequence[CameraState]) -> Sequence[CameraState]:
        """The same cameras with the last reports of their recorders."""
        return await self._reads.with_statuses(cameras)

    async def known_plates(self) -> KnownPlates | None:
        """The plates on the tenant's lists; None if plates are switched off."""
        return await self._sources.cameras.plates.load(self._tenant)

    async def events(
        self, wanted: EventFilter, *, newest_only: bool = False
    ) -> tuple[Sequence[Event], bool]:
        """Matching events, newest first, and whether these are all; `newest_only`: one page."""
        given = {
            "camera": ",".join(wanted.cameras),
            "class": ",".join(wanted.labels),
            "zone": ",".join(wanted.zones),
            "text": wanted.text,
            **_times(wanted),
            "limit": PAGE_SIZE,
            **{name: ",".join(each) for name, each in wanted.attributes.by_attribute().items()},
        }
        found: list[Event] = []
        cursor: str | None = None
        while len(found) < (1 if newest_only else _MAX_EVENTS):
            with self._read("list_events", {**given, "cursor": cursor}) as summary:
                check_time_order(wanted.from_us, wanted.to_us)
                page = await self._reads.list_events(wanted, PAGE_SIZE, cursor)
                summary.count(page.items, page.next_cursor)
            found = countable_events([*found, *page.items], wanted.text, wanted.labels)
            cursor = page.next_cursor
            if cursor is None:
                return found, True
        return found, False

    async def event(self, id_: str) -> Event:
        """One event."""
        with self._read("get_event", {"id": id_}):
            return await self._reads.event(id_)

    async def similar_events(self, id_: str, limit: int, wanted: EventFilter) -> SameObjects:
        """Events whose objects look similar, the most similar first."""
        with self._read("list_similar_events", {"id": id_, "limit": limit}) as summary:
            found = await find_similar(self._reads, id_, wanted, limit)
            summary.count(found.found)
        return found

    async def search(self, query: str, wanted: EventFilter, limit: int) -> Sequence[SearchMatch]:
        """The best matches of a search."""
        given = {
            "query": query,
            "cameras": wanted.cameras,
            "classes": wanted.labels,
            **_times(wanted),
            "limit": limit,
        }
        with self._read("search", given) as summary:
            check_time_order(wanted.from_us, wanted.to_us)
            context = QueryContext(permitted=self._caller.principal.cameras)
            answer = await self._reads.search(query, wanted, context, limit)
            summary.count(answer.found)
        events = [each.event for each in answer.found]
        kept = {each.id for each in countable_events(events, query, wanted.labels)}
        return [each for each in answer.found if each.event.id in kept]

    async def footage(self, camera: str, from_us: int, to_us: int) -> RecordedFootage:
        """What was recorded of a camera."""
        given = {"id": camera, "from": format_time(from_us), "to": format_time(to_us)}
        with self._read("get_footage", given) as summary:
            found = await self._reads.footage(camera, from_us, to_us)
            summary.text = f"{found.share:.1%} recorded, {len(found.gaps)} gaps"
        return found

    async def oldest_footage(self, added_us: Mapping[str, int]) -> dict[str, int]:
        """The first moment that still plays, of those cameras that have one since these times."""
        with self._request():
            return await self._reads.oldest_footage(added_us)

    async def problems(self) -> Sequence[HealthProblem]:
        """What is wrong now."""
        with self._read("get_health", {}) as summary:
            found = await self._rules.problems(self._caller)
            summary.count(found)
        return found

    async def analysis(self, cameras: Sequence[str], from_us: int) -> Sequence[AnalysisCoverage]:
        """What was analysed of these cameras, from a time up to now."""
        given = {"camera": ",".join(cameras), "from": format_time(from_us)}
        with self._read("show_analysis", given) as summary:
            found = await self._reads.analysis(cameras, from_us)
            looked = sum(each.windows.looked for each in found)
            offered = sum(each.windows.offered for each in found)
            summary.text = f"{looked} of {offered} windows looked at"
        return found

    async def rules(self, camera: str) -> Sequence[CameraRule]:
        """The rules of a camera."""
        with self._read("list_rules", {"id": camera}) as summary:
            found = await self._reads.rules(camera)
            summary.count(found)
        return found

    async def drawn_rules(self) -> Sequence[CameraZone]:
        """The rules of the caller's cameras that have hits, without zones."""
        with self._request():
            found = await self._reads.drawn_rules()
        return [each for each in found if each.kind != "zone"]

    async def preview(self, condition: Condition) -> tuple[int, bool]:
        """The messages that an alert would have sent last week, and whether these are all."""
        with self._read("preview_notification_rule", {}) as summary:
            count, since_us = await self._rules.preview(self._caller, condition)
            summary.count(range(count), since_us)
        return count, not since_us

    def sees_plate_lists(self) -> bool:
        """Whether the caller may know which names are on lists."""
        return role_allows(self._caller.principal.role, Role.OPERATOR)

    async def hit_counts(self, rule: CameraRule, from_us: int, to_us: int) -> Sequence[HitCount]:
        """Numbers of a rule's hits by direction and class."""
        with self._read("count_hits", _hits_of(rule, from_us, to_us)) as summary:
            check_time_order(from_us, to_us)
            found = await self._reads.hit_counts(rule, from_us, to_us)
            summary.count(found)
        return found

    async def hits(self, rule: CameraRule, from_us: int, to_us: int) -> Sequence[RuleHit]:
        """The newest hits of a rule."""
        given = {**_hits_of(rule, from_us, to_us), "limit": PAGE_SIZE}
        with self._read("list_hits", given) as summary:
            page = await self._reads.hits(rule, from_us, to_us)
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
                snapshot_url=snapshot_url(each),
            )
            for each in events
        )

    async def zone_names(self) -> Sequence[str]:
        """The names of the zones of the caller's cameras."""
        with self._request():
            return await self._reads.zone_names()

    async def zone_visits(self, events: Sequence[Event]) -> ZoneVisits:
        """When some events, which the caller has read, were in which zones."""
        with self._request():
            return await self._reads.zone_visits(events)

    async def route(self, id_: str) -> tuple[Sequence[Event], int]:
        """An event and its likely sightings in order of time, and how many are not compared yet."""
        with self._read("get_route", {"id": id_}) as summary:
            route = await find_route(self._reads, id_, EventFilter())
            summary.count(route.sightings)
        return [each.event for each in route.sightings], route.compared.progress.unchecked

    # -- summaries ---------------------------------------------------------------------------------

    async def paths(self, events: Sequence[Event]) -> dict[str, ObjectPath]:
        """How the objects of some events, which the caller has read, have moved; by id."""
        with self._request():
            return await self._reads.paths(events)

    async def counts(self, wanted: EventFilter, bounds: Sequence[int]) -> Sequence[EventCounts]:
        """Numbers of the events that began between these times, without OCR text."""
        with self._request():
            return await self._reads.counts(wanted, bounds)

    async def digest(self, day: date, zone: tzinfo, cameras: Sequence[str]) -> Digest | None:
        """The digest of these cameras, or of all; None if nothing is stored of the day."""
        with self._read("show_digest", {"day": str(day)}) as summary:
            try:
                digest = await self._reads.digest(day, zone, cameras)
            except DayNotStored:
                summary.count(())
                return None
            events = [each.event for each in digest.unusual if each.event]
            visible = await self._sources.cameras.redact_events(self._caller, events)
            shown = {each.id: each for each in visible}
            unusual = [
                replace(each, event=shown[each.event.id]) if each.event else each
                for each in digest.unusual
                if each.event is None or each.event.id in shown
            ]
            summary.count(unusual)
            top = await self._sources.cameras.redact_results(self._caller, digest.top)
        return replace(digest, unusual=tuple(unusual), accounts=(), top=top)

    async def alerts(self, wanted: EventFilter) -> Sequence[SavedSearchMatch]:
        """The newest alerts of some cameras in a time."""
        with self._read("list_alerts", _times(wanted)) as summary:
            visible = await self._reads.alerts(wanted)
            summary.count(visible)
        return visible

    # -- pictures ----------------------------------------------------------------------------------

    async def picture_models(self) -> PictureModels:
        """The models that can judge pictures."""
        return await self._reads.picture_models()

    async def check_pictures(
        self, request: PictureRequest, report: ReportProgress
    ) -> PictureResult:
        """What these models say of some events."""
        with self._request(), child_span("check pictures"):
            return await self._reads.check_pictures(request, report)

    async def caption_action(
        self, target: Event | CameraMoment, request: ActionRequest
    ) -> ActionCaption:
        """The vision model's answer to an open question."""
        with self._request(), child_span("caption action"):
            return await self._reads.caption_action(target, request)

    async def recognition_setup(self) -> RecognitionSetup:
        """What the cameras recognise, as far as the caller may know it."""
        with self._request():
            return await self._reads.recognition_setup()

    async def with_abilities(self, setup: RecognitionSetup) -> RecognitionSetup:
        """The same with the abilities that it may lack."""
        found = await self._sources.abilities.load(self._tenant)
        own = [each for each in found if self._caller.principal.sees(each.camera)]
        return replace(setup, abilities=own, has_abilities=True)

    async def present_boxes(self, camera: str) -> Sequence[StateBox]:
        """The boxes of a camera; this waits for its site."""
        with self._request():
            return await self._reads.present_boxes(camera)

    async def look_now(self, camera: str, question: str, limit_s: float) -> tuple[bool | None, int]:
        """A model's answer about the newest picture, None if it is unsure, and the time."""
        with self._read("get_snapshot", {"id": camera}):
            return await self._reads.look_now(camera, question, limit_s)

    # -- limits and steps --------------------------------------------------------------------------

    @contextmanager
    def _read(self, name: str, given: Mapping[str, object]) -> Iterator[_Summary]:
        """Report a read as a step, with the name of the endpoint that returns the same."""
        given = {key: value for key, value in given.items() if value not in (None, "", ())}
        summary = _Summary()
        try:
            with self._request(), child_span(name):
                yield summary
        except ToolRefused as error:
            self._report_step(Step(action=name, arguments=given, result=f"refused: {error}"[:300]))
            raise
        self._report_step(Step(action=name, arguments=given, result=summary.text))

    @contextmanager
    def _request(self) -> Iterator[None]:
        """Count a request of the caller; an error becomes the problem that a request gets."""
        if self._reads_left <= 0:
            raise TooManyCalls("it needs more steps than one question may have")
        self._reads_left -= 1
        try:
            self._rules.limit.take(f"{self._caller.principal.tenant} {self._caller.actor}")
            yield
        except KilocamError as error:
            problem = self._rules.problem_of(error)
            raise ToolRefused(problem.status, problem.kind, str(problem)) from error


def _camera_state(camera: Camera, names: NamedCamera) -> CameraState:
    state, reason = ("unknown", UNREPORTED) if camera.enabled else (OFF_STATE, OFF_REASON)
    return CameraState(
        id=camera.id,
        name=names.name,
        groups=names.groups,
        created_us=camera.created_us,
        state=state if camera.has_address else IMPORTED_STATE,
        reason=reason if camera.has_address else "",
    )


def _times(wanted: EventFilter) -> dict[str, object]:
    return {
        name: None if time_us is None else format_time(time_us)
        for name, time_us in (("from", wanted.from_us), ("to", wanted.to_us))
    }


def _hits_of(rule: CameraRule, from_us: int, to_us: int) -> dict[str, object]:
    return {
        "id": rule.camera,
        "rule": rule.name,
        "from": format_time(from_us),
        "to": format_time(to_us),
    }


OpenData = Callable[[ReportStep, int], CallerData]
"""Opens the data of a caller; takes who gets the steps, and the largest number of reads."""
