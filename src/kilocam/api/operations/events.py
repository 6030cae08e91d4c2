"""Operations on events, and search."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import UTC, tzinfo
from typing import Annotated, Literal
from uuid import UUID

from pydantic import Field

from kilocam.api.camera_lookup import CameraLookup, access_filter
from kilocam.api.catalogue import Caller, Catalogue, Operation, Reach
from kilocam.api.input_checks import REPEATABLE, check_time_order
from kilocam.api.operations.footage import Moment
from kilocam.api.operations.picture_matches import (
    DEFAULT_WAIT_S,
    ProgressOut,
    Wait,
    describe_picture_matches,
    progress_out,
)
from kilocam.api.operations.typed_times import TypedTimes, ZoneOf
from kilocam.api.problems import Problem
from kilocam.core import KilocamError, format_time
from kilocam.core.types.analysis_results import ResultDeferred, ResultRejected, TimedBox
from kilocam.core.types.api_model import ApiModel
from kilocam.core.types.plates import PlateFilter, plate_key
from kilocam.core.types.reported_events import FAULT_LABELS, SIGNAL_LABELS
from kilocam.events import (
    CYCLIST,
    TEXT_AND_AUDIO_CLASSES,
    AccessFilter,
    ChangeCursor,
    ChangeFeed,
    Event,
    EventFilter,
    EventQueries,
    EventsNotFound,
    EventsUnavailable,
    Facets,
    HybridSearch,
    Incident,
    InvalidEventRequest,
    QueryContext,
    SearchMatch,
    SearchResult,
    explain_unknown_class,
    group_incidents,
    matches_filter,
)
from kilocam.events.ask import describe_search_limits
from kilocam.events.plates.search import PlateResult, PlateSearch
from kilocam.events.public_event import (
    Box,
    DescribedBy,
    Description,
    EventOut,
    PlateOut,
    box_out,
    clip_url,
    event_out,
    event_title,
    known_plates_out,
    snapshot_url,
)
from kilocam.events.search.facets import facets_of_events
from kilocam.fleet import Role
from kilocam.fleet.plates.lists import ANY_LIST, NO_LIST

EVENT_PROBLEMS: dict[type[KilocamError], tuple[int, str]] = {
    EventsNotFound: (404, "not-found"),
    InvalidEventRequest: (422, "invalid"),
    EventsUnavailable: (503, "unavailable"),
    ResultDeferred: (503, "unavailable"),
    ResultRejected: (422, "invalid"),
}
"""HTTP status and problem type for errors of these operations."""

MAX_WAIT_S = 60.0
_MAX_NAMES = 100
_EXTRA_CLASSES = TEXT_AND_AUDIO_CLASSES | {CYCLIST, *SIGNAL_LABELS, *FAULT_LABELS}
"""Classes for filters, in addition to those of the detectors."""

Limit = Annotated[int, Field(ge=1, le=500, description="Largest number of items.")]


class SightOut(ApiModel):
    """Position of an object at one moment."""

    at: str
    score: float
    box: Box


class OneEventOut(EventOut):
    """An event with the track of its object."""

    sights: list[SightOut]


class EventList(ApiModel):
    """A page of events."""

    items: list[EventOut]
    next_cursor: str | None


class Changes(ApiModel):
    """New and changed events, each in its present version."""

    items: list[EventOut]
    after: Annotated[str, Field(description="Send it as `after` with the next request.")]


class Restricted(ApiModel):
    """Filters for events; separate several cameras or classes with commas, or repeat them."""

    camera: Annotated[str, REPEATABLE] = ""
    label: Annotated[
        str, REPEATABLE, Field(alias="class", description="Class, or a group such as `vehicle`.")
    ] = ""


class ListEvents(Restricted):
    """Filters for events, and a page."""

    zone: Annotated[
        str,
        REPEATABLE,
        Field(description="Names of zones, separated by commas. Only events in one of them."),
    ] = ""
    start: Annotated[Moment | None, Field(alias="from", description="First moment (RFC 3339).")] = (
        None
    )
    end: Annotated[Moment | None, Field(alias="to", description="Last moment (RFC 3339).")] = None
    text: Annotated[str, Field(max_length=500, description="Words in the event's text.")] = ""
    plate: Annotated[
        str,
        Field(
            max_length=40,
            description="A number plate; gaps, case, O/0 and I/1 do not matter. Near matches come "
            "after all exact ones.",
        ),
    ] = ""
    plate_list: Annotated[
        str,
        Field(
            max_length=63,
            description="Plates on the list with this id, on `any` list, or on `none`.",
        ),
    ] = ""
    limit: Limit = 100
    cursor: str | None = None


class OneEvent(ApiModel):
    """An event."""

    id: UUID


class PollEvents(Restricted):
    """Start of the new events, and the time to wait for them."""

    after: Annotated[
        str, Field(description="`after` of the last answer. Default: only new events.")
    ] = ""
    wait: Annotated[
        float,
        Field(ge=0, le=MAX_WAIT_S, description="Longest time to wait for new events, in seconds."),
    ] = 25.0


class FollowEvents(Restricted):
    """Start of a stream of events."""

    after: Annotated[
        str,
        Field(description="Id of the last event that you got. Default: only new events."),
    ] = ""


class Search(TypedTimes):
    """A query in plain English, and further filters."""

    query: Annotated[
        str,
        Field(
            max_length=500,
            description="Classes, colours, cameras and a time, such as 'red car at gate yesterday "
            "evening'. In quotation marks: exact words of text in pictures or of "
            "speech. With the model siglip2-base also a description in any language, such as "
            "'woman with a stroller'. Also a number plate, a known name, or 'unknown plates'.",
        ),
    ]
    start: Annotated[Moment | None, Field(alias="from", description="First moment (RFC 3339).")] = (
        None
    )
    end: Annotated[Moment | None, Field(alias="to", description="Last moment (RFC 3339).")] = None
    cameras: Annotated[tuple[str, ...], Field(max_length=_MAX_NAMES)] = ()
    classes: Annotated[tuple[str, ...], Field(max_length=_MAX_NAMES)] = ()
    limit: Limit = 20
    facets: Annotated[
        bool, Field(description="Also count all matches by class, camera, colour and hour.")
    ] = False
    order: Annotated[
        Literal["", "best", "time"],
        Field(
            description="`best`: best matches first. `time`: all matches in order of time, in "
            "pages, from the start of the time in the query, else the newest first. "
            "Default: `time` if the query names a time."
        ),
    ] = ""
    cursor: Annotated[str | None, Field(description="`more` of the page before.")] = None
    wait: Wait = DEFAULT_WAIT_S


class ResultOut(PlateOut):
    """A result of a search; `score` is between 0 and 1."""

    score: float
    kind: Annotated[str, Field(description="`event`, `text`, `speech` or `sound`.")]
    camera: str
    start: str
    end: str
    title: str
    text: Annotated[list[str], Field(description="Text in the picture, or the transcript.")]
    description: Description
    described_by: DescribedBy
    box: Annotated[Box, Field(description="Position in the picture of `snapshot_url`.")]
    event_id: str
    snapshot_url: str
    clip_url: str
    source: Annotated[str, Field(description="As in the event.")] = "analysis"
    by_picture: Annotated[
        bool, Field(description="A model found that its picture fits the query. Check it.")
    ] = False


class PicturesOut(ProgressOut):
    """How the query was compared with the pictures of events."""

    model: str
    start: Annotated[str, Field(alias="from", description="No earlier events were compared.")]
    closest: Annotated[
        list[ResultOut],
        Field(description="Only if there is no good match: the best of the bad ones."),
    ]
    problem: Annotated[str, Field(description="Why pictures are not compared; empty if they are.")]


class IncidentOut(ApiModel):
    """Results of one camera with less than a minute between them."""

    camera: str
    start: str
    end: str
    title: str
    event_ids: Annotated[list[str], Field(description="In order of time.")]
    best_event_id: str
    snapshot_url: str
    clip_url: str


class FacetOut(ApiModel):
    """Number of events with a value."""

    value: str
    events: int


class FacetsOut(ApiModel):
    """Number of events that match as well as the best result."""

    events: int
    whole: Annotated[
        bool, Field(description="False: there are more matches, and only the newest were counted.")
    ]
    classes: list[FacetOut]
    cameras: list[FacetOut]
    colours: list[FacetOut]
    hours: Annotated[
        list[FacetOut], Field(description="Hours of the day in the search's time zone.")
    ]


class ResultList(ApiModel):
    """Results of a search: best first, or in order of time."""

    items: list[ResultOut]
    next_cursor: None = None
    more: Annotated[
        str | None,
        Field(
            description="In order of time: `cursor` of the next page. Null: this is the last page."
        ),
    ] = None
    unmatched: Annotated[list[str], Field(description="Words of the query that match no result.")]
    note: Annotated[
        str,
        Field(description="Parts of the query that were ignored, as a sentence."),
    ]
    start: Annotated[
        str | None,
        Field(alias="from", description="First moment of the time in the query. Null: no limit."),
    ]
    end: Annotated[str | None, Field(alias="to")]
    incidents: Annotated[list[IncidentOut], Field(description="The same results, grouped.")]
    facets: FacetsOut | None = None
    pictures: Annotated[
        PicturesOut | None,
        Field(description="Null: the query describes nothing, or no model for it is installed."),
    ] = None


class EventOperations:
    """The operations on events."""

    def __init__(
        self,
        events: EventQueries,
        feed: ChangeFeed,
        cameras: CameraLookup,
        hybrid_search: HybridSearch | None = None,
        zone_of: ZoneOf | None = None,
    ) -> None:
        """`hybrid_search` also searches by embeddings; `zone_of` gives a tenant's time zone."""
        self._zone_of = zone_of
        self._events = events
        self._hybrid = hybrid_search
        self._feed = feed
        self._cameras = cameras

    def register(self, catalogue: Catalogue) -> None:
        """Add the operations to the catalogue."""
        add = catalogue.add
        add(Operation(
            name="list_events", summary="List events, newest first.",
            method="GET", path="/v1/events", needs=Role.VIEWER, tool=True,
            takes=ListEvents, gives=EventList, call=self.list, reach=Reach.PERMITTED,
        ))  # fmt: skip
        add(Operation(
            name="poll_events",
            summary="Get events that changed since a cursor; waits for new ones (long polling).",
            method="GET", path="/v1/events/poll", needs=Role.VIEWER,
            takes=PollEvents, gives=Changes, call=self.poll, reach=Reach.PERMITTED,
        ))  # fmt: skip
        add(Operation(
            name="get_event", summary="Get an event with the track of its object.",
            method="GET", path="/v1/events/{id}", needs=Role.VIEWER, tool=True,
            takes=OneEvent, gives=OneEventOut, call=self.get, reach=Reach.PERMITTED,
        ))  # fmt: skip
        add(Operation(
            name="search", summary="Search events with a question in plain English.",
            method="POST", path="/v1/search", needs=Role.VIEWER, tool=True,
            takes=Search, gives=ResultList, call=self.search, reach=Reach.PERMITTED,
        ))  # fmt: skip

    async def list(self, caller: Caller, given: ListEvents) -> EventList:
        """A page of events."""
        check_time_order(given.start, given.end)
        cameras = await permitted_cameras(self._cameras, caller, split_names(given.camera))
        wanted = replace(
            event_filter(given), from_us=given.start, to_us=given.end, text=given.text,
            zones=split_names(given.zone), cameras=cameras,
        )  # fmt: skip
        if given.plate or given.plate_list:
            wanted = replace(wanted, plates=await self._plate_filter(caller, given))
            page = await self._plate_search(caller).page(wanted, given.cursor, given.limit)
        else:
            page = await self._events.events(
                caller.tenant, wanted, cursor=given.cursor, limit=given.limit,
                access_filter=access_filter(caller, self._cameras.redact_events),
            )  # fmt: skip
        return EventList(items=[event_out(e) for e in page.items], next_cursor=page.next_cursor)

    def _plate_search(self, caller: Caller) -> PlateSearch:
        visible = access_filter(caller, self._cameras.redact_events)
        return PlateSearch(events=self._events, tenant=caller.tenant, access_filter=visible)

    async def _plate_filter(self, caller: Caller, given: ListEvents) -> PlateFilter:
        known = await self._cameras.plates.load(caller.tenant)
        if known is None:
            raise Problem(403, "forbidden", "number plates are switched off: ask an administrator")
        if given.plate:
            if given.plate_list or not plate_key(given.plate):
                raise Problem(422, "invalid", "plate: give letters and digits, and no plate_list")
            return PlateFilter.of_plate(given.plate)
        if given.plate_list == NO_LIST:
            return PlateFilter(known=known)
        entries = [each for each in known.entries if given.plate_list in (ANY_LIST, each.list_id)]
        if not entries and given.plate_list != ANY_LIST:
            raise Problem(
                404,
                "not-found",
                f"no list of plates has the id {given.plate_list!r}, or it is empty",
            )
        return PlateFilter.listed(entries, known)

    async def poll(self, caller: Caller, given: PollEvents) -> Changes:
        """Changes after a cursor; empty if there are none within the time to wait."""
        await permitted_cameras(self._cameras, caller, split_names(given.camera))
        if given.after:
            after = ChangeCursor.parse(given.after)
        else:
            after = await self._feed.latest_cursor(caller.tenant)
        events = await self._feed.next(caller.tenant, after, given.wait)
        wanted = event_filter(given)
        visible = await self._cameras.redact_events(
            caller, [each for each in events if matches_filter(wanted, each)]
        )
        return Changes(
            items=[event_out(event) for event in visible],
            after=str(events[-1].changed if events else after),
        )

    async def get(self, caller: Caller, given: OneEvent) -> OneEventOut:
        """One event."""
        found = await self._events.event(caller.tenant, str(given.id))
        event = await self._cameras.redact_event(caller, found)
        sights = await self._events.object_positions(caller.tenant, event.id)
        return OneEventOut(
            **event_out(event).model_dump(), sights=[_sight(each) for each in sights]
        )

    async def search(self, caller: Caller, given: Search) -> ResultList:
        """The best matches, or all matches in order of time."""
        check_time_order(given.start, given.end)
        cameras = await permitted_cameras(self._cameras, caller, given.cameras)
        check_labels("classes", given.classes)
        wanted = EventFilter(
            cameras=cameras, labels=given.classes, from_us=given.start, to_us=given.end
        )
        zone = given.zone(caller.tenant, self._zone_of)
        context = await self._cameras.query_context(caller, zone)
        names = {each.id: each.name for each in context.cameras}
        known = await self._cameras.plates.load(caller.tenant)
        plates = self._plate_search(caller)
        if known and (by_plate := await plates.search(given.query, wanted, known, context)):
            return _plate_results(by_plate, given, names, zone or UTC)
        answer = await self._find(caller, given, wanted, context)
        in_texts = known and answer.unmatched_words and not answer.phrases
        if in_texts and (by_plate := await plates.search_texts(given.query, wanted, context)):
            return _plate_results(by_plate, given, names, zone or UTC)
        by_pictures = answer.pictures is not None and answer.pictures.decides
        facets = None
        if given.facets and by_pictures:
            events = [each.event for each in answer.found]
            facets = facets_of_events(events, zone or UTC, whole=len(events) < given.limit)
        elif given.facets:
            masked_cameras = self._cameras.partly_masked_cameras(caller)
            facets = await self._events.facets(caller.tenant, answer, masked_cameras, zone)
        effective = answer.wanted or wanted
        found, more = answer.found, None
        if by_pictures:
            found = _in_time_order(answer) if given.order == "time" else found
        elif given.cursor or given.order == "time" or (not given.order and _sorts_by_time(answer)):
            page = await self._events.matches_in_time_order(
                caller.tenant, answer, cursor=given.cursor, limit=given.limit,
                access_filter=access_filter(caller, self._cameras.redact_events),
            )  # fmt: skip
            more = page.next_cursor
            found = tuple(
                SearchMatch(event=each, score=round(each.score, 4), matched=answer.matched_words)
                for each in page.items
            )
        good = {each.event.id for each in answer.pictures.good} if answer.pictures else set()
        return ResultList(
            pictures=_pictures(answer, names),
            items=[_result(e.event, e.score, names, by_picture=e.event.id in good) for e in found],
            more=more,
            unmatched=[] if by_pictures and good else list(answer.unmatched_words),
            note=describe_picture_matches(answer) or describe_search_limits(answer),
            start=_time(effective.from_us),
            end=_time(effective.to_us),
            incidents=[_incident(each, names) for each in group_incidents(found)],
            facets=_facets(facets) if facets else None,
        )

    async def _find(
        self, caller: Caller, given: Search, wanted: EventFilter, context: QueryContext
    ) -> SearchResult:
        visible: AccessFilter[SearchMatch] = access_filter(caller, self._cameras.redact_results)
        if self._hybrid is None:
            return await self._events.search(
                caller.tenant, given.query, wanted, limit=given.limit, context=context,
                access_filter=visible,
            )  # fmt: skip
        return await self._hybrid.search(
            caller.tenant, given.query, wanted, limit=given.limit, context=context,
            access_filter=visible, wait_s=given.wait,
            picture_filter=access_filter(caller, self._cameras.redact_picture_matches),
        )  # fmt: skip


def _sorts_by_time(answer: SearchResult) -> bool:
    """Whether the query names a time, and pictures say no more about it than texts."""
    has_pictures = answer.pictures is not None and bool(answer.pictures.good)
    return answer.names_time and not (has_pictures and (answer.unmatched_words or not answer.words))


def _in_time_order(answer: SearchResult) -> tuple[SearchMatch, ...]:
    """The results from the start of the query's time on, else the newest first."""
    found = sorted(answer.found, key=lambda each: each.event.start_us)
    return tuple(found if answer.names_time else reversed(found))


async def permitted_cameras(
    known: CameraLookup, caller: Caller, cameras: Sequence[str]
) -> tuple[str, ...]:
    """The filter for these cameras, or for all of the caller; raises 404 for unknown ones.

    Removed cameras with events are known. Cameras that the caller may not see are not.
    """
    hidden = [each for each in cameras if not caller.principal.sees(each)]
    refuse_unknown_cameras(
        caller.tenant, hidden or await known.find_unknown(caller.tenant, cameras)
    )
    return caller.narrow(cameras)


def refuse_unknown_cameras(tenant: str, cameras: Sequence[str]) -> None:
    """Raise 404 if there are any: an empty answer would say that nothing happened."""
    if cameras:
        many = len(cameras) > 1
        raise Problem(
            404,
            "not-found",
            f"{'cameras' if many else 'camera'} {', '.join(map(repr, cameras))} "
            f"{'do' if many else 'does'} not exist in tenant {tenant!r}: "
            "GET /v1/cameras lists those that do",
        )


def event_filter(wanted: Restricted) -> EventFilter:
    """The filter for cameras and classes; raises 422 for an unknown class."""
    labels = split_names(wanted.label)
    check_labels("class", labels)
    return EventFilter(cameras=split_names(wanted.camera), labels=labels)


def check_labels(field: str, labels: Sequence[str]) -> None:
    """Raise 422 for unknown classes: an empty answer would say that nothing was detected."""
    for each in labels:
        if each not in _EXTRA_CLASSES and (why := explain_unknown_class(each)):
            raise Problem(422, "invalid", f"{field}: {why}, {', '.join(sorted(_EXTRA_CLASSES))}")


def split_names(text: str) -> tuple[str, ...]:
    """Names separated by commas."""
    found = tuple(name for part in text.split(",") if (name := part.strip()))
    if len(found) > _MAX_NAMES:
        raise Problem(422, "invalid", f"{len(found)} names are too many: give {_MAX_NAMES}")
    return found


def _pictures(answer: SearchResult, names: Mapping[str, str]) -> PicturesOut | None:
    if (pictures := answer.pictures) is None:
        return None
    closest = pictures.closest if pictures.decides and not answer.found else ()
    return PicturesOut(
        **progress_out(pictures.progress).model_dump(),
        model=pictures.model,
        start=format_time(pictures.from_us),
        closest=[_result(each.event, 0.0, names) for each in closest],
        problem=pictures.problem,
    )


def _result(
    event: Event, score: float, names: Mapping[str, str], *, by_picture: bool = False
) -> ResultOut:
    return ResultOut(
        by_picture=by_picture,
        score=score,
        kind=event.label if event.text and event.label in TEXT_AND_AUDIO_CLASSES else "event",
        camera=event.camera,
        start=format_time(event.start_us),
        end=format_time(event.end_us),
        title=event_title(event, names.get(event.camera)),
        text=[event.text] if event.text else [],
        description=event.description,
        described_by=event.described_by,
        box=box_out(event.box),
        event_id=event.id,
        source=event.source,
        snapshot_url=snapshot_url(event),
        clip_url=clip_url(event),
        plate=event.plate,
        known_plates=known_plates_out(event),
        plate_match=event.plate_match,
    )


def _plate_results(
    answer: PlateResult, given: Search, names: Mapping[str, str], zone: tzinfo
) -> ResultList:
    found, more = answer.found[: given.limit], None
    if given.cursor or given.order == "time" or (not given.order and answer.names_time):
        page = answer.page_in_time_order(given.cursor, given.limit)
        found, more = page.items, page.next_cursor
    return ResultList(
        items=[_result(each.event, each.score, names) for each in found],
        more=more,
        unmatched=list(answer.unmatched_words),
        note=answer.note,
        start=_time(answer.wanted.from_us),
        end=_time(answer.wanted.to_us),
        incidents=[_incident(each, names) for each in group_incidents(found)],
        facets=_facets(answer.facets(zone)) if given.facets else None,
    )


def _incident(incident: Incident, names: Mapping[str, str]) -> IncidentOut:
    best = incident.best
    return IncidentOut(
        camera=best.camera,
        start=format_time(incident.start_us),
        end=format_time(incident.end_us),
        title=event_title(best, names.get(best.camera)),
        event_ids=[each.id for each in incident.events],
        best_event_id=best.id,
        snapshot_url=snapshot_url(best),
        clip_url=clip_url(replace(best, start_us=incident.start_us, end_us=incident.end_us)),
    )


def _facets(facets: Facets) -> FacetsOut:
    def out(counts: Sequence[tuple[str, int]]) -> list[FacetOut]:
        return [FacetOut(value=value, events=events) for value, events in counts]

    return FacetsOut(
        events=facets.events,
        whole=facets.whole,
        classes=out(facets.classes),
        cameras=out(facets.cameras),
        colours=out(facets.colours),
        hours=out(facets.hours),
    )


def _time(wall_us: int | None) -> str | None:
    return None if wall_us is None else format_time(wall_us)


def _sight(sight: TimedBox) -> SightOut:
    return SightOut(
        at=format_time(sight.at_us), score=round(sight.score, 4), box=box_out(sight.box)
    )
