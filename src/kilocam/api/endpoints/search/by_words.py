"""The search for events by a query in words."""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, tzinfo
from functools import partial

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.search.picture_matches import (
    describe_picture_matches,
    progress_out,
)
from kilocam.api.endpoints.search.word_schemas import (
    FacetOut,
    FacetsOut,
    IncidentOut,
    PicturesOut,
    ResultList,
    ResultOut,
    Search,
)
from kilocam.api.endpoints.typed_times import ZoneOf
from kilocam.ask import describe_search_limits, describe_unapplied
from kilocam.ask.question_language import translate_question
from kilocam.ask.text_format import join_parts
from kilocam.ask.wording.event_text import quote_all
from kilocam.core import format_time
from kilocam.core.languages import ENGLISH, current_language, translate, use_language
from kilocam.core.types.object_classes import SPEECH
from kilocam.events import (
    TEXT_AND_AUDIO_CLASSES,
    AccessFilter,
    Event,
    EventFilter,
    EventQueries,
    Facets,
    HybridSearch,
    Incident,
    QueryContext,
    SearchMatch,
    SearchResult,
    group_incidents,
)
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.kinds.event_attributes import attributes_of
from kilocam.events.plates.search import PlateResult, PlateSearch
from kilocam.events.public_event import (
    box_out,
    clip_url,
    event_title,
    known_plates_out,
    snapshot_url,
)
from kilocam.events.search.event_search import MAX_PAGE_SIZE, EventSearch
from kilocam.events.search.facets import facets_of_events
from kilocam.events.search.near_speech import (
    SpeechMatch,
    SpokenWords,
    describe_near_match,
    describe_said_words,
    find_near_speech,
    find_said_words,
)
from kilocam.events.search.silent_regions import describe_silent_regions
from kilocam.events.search.vocabulary import COLOURS
from kilocam.events.visibility.camera_lookup import CameraLookup, access_filter, permitted_cameras
from kilocam.fleet import Role
from kilocam.fleet.access.caller import Caller, Reach
from kilocam.fleet.access.problem import check_time_order
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.questions.descriptions import SharedDescriptions
from kilocam.sites.regions.questions.inquiries import Inquiry, InquirySubject
from kilocam.sites.regions.questions.queries import SharedQueries

_NEAR_SCORE = 0.5


class SearchEndpoints(EndpointSet):
    """The endpoint `search`."""

    def __init__(
        self,
        events: EventQueries,
        cameras: CameraLookup,
        hybrid_search: HybridSearch | None = None,
        zone_of: ZoneOf | None = None,
        queries: SharedQueries | None = None,
    ) -> None:
        """`hybrid_search` also searches by embeddings; `zone_of` gives a tenant's time zone.

        `queries` reach the regions.
        """
        self._queries = queries = queries or SharedQueries(Regions(), events, cameras)
        self._cameras = cameras
        self._descriptions = hybrid_search and SharedDescriptions(
            queries, hybrid_search.pictures, cameras
        )
        self._zone_of = zone_of

    @endpoint(
        name="search",
        summary="Search events with a question in plain English.",
        method="POST",
        path="/v1/search",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        takes_region=True,
        tool=True,
    )
    async def search(self, caller: Caller, given: Search) -> ResultList:
        """The best matches, or all matches in order of time."""
        check_time_order(given.start, given.end)
        cameras = await permitted_cameras(self._cameras, caller, given.cameras)
        await self._cameras.check_labels(caller, "classes", given.classes)
        wanted = EventFilter(
            cameras=cameras, labels=given.classes, from_us=given.start, to_us=given.end
        )
        zone = given.zone(caller.tenant, self._zone_of)
        context = await self._cameras.query_context(caller, zone)
        ids = [each.id for each in context.cameras]

        async def answer(inquiry: Inquiry) -> ResultList:
            events, hybrid = self._queries.open(inquiry), None
            if self._descriptions:
                hybrid = HybridSearch(events, self._descriptions.open(inquiry, ids))
            return await _SearchRun(inquiry, self._cameras, events, hybrid).run(
                given, wanted, context
            )

        subject = InquirySubject("search", given.query)
        return await self._queries.inquiries.run(caller, subject, answer, cameras)


@dataclass(frozen=True, slots=True)
class _SearchRun:
    """One search, in the regions that answer."""

    _inquiry: Inquiry
    _cameras: CameraLookup
    _events: EventSearch
    _hybrid: HybridSearch | None

    async def run(self, given: Search, wanted: EventFilter, context: QueryContext) -> ResultList:
        caller, zone = self._inquiry.caller, context.zone
        names = {each.id: each.name for each in context.cameras}
        known_names = await self._cameras.known_names(caller)
        known, to_english = known_names.plates, partial(_to_english, context)
        visible = access_filter(caller, self._cameras.redact_events)
        plates = PlateSearch(events=self._events, tenant=caller.tenant, access_filter=visible)
        by_plate = await plates.search_faces(given.query, wanted, known_names, context, to_english)
        if known and not by_plate:
            by_plate = await plates.search(given.query, wanted, known, context)
        if by_plate:
            return _plate_results(by_plate, given, names, zone or UTC, self._inquiry)
        answer, language, english = await self._find_in_any_language(caller, given, wanted, context)
        in_texts = known and answer.unmatched_words and not answer.phrases
        if in_texts and (by_plate := await plates.search_texts(given.query, wanted, context)):
            return _plate_results(by_plate, given, names, zone or UTC, self._inquiry)
        if near := await self._find_near_speech(answer, given.query, english, wanted, context):
            with use_language(language):
                return _near_results(answer, near, given, context, self._inquiry)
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
                caller.tenant, answer, cursor=given.cursor, limit=given.limit, access_filter=visible
            )
            more = page.next_cursor
            found = tuple(
                SearchMatch(event=each, score=round(each.score, 4), matched=answer.matched_words)
                for each in page.items
            )
        good = {each.event.id for each in answer.pictures.good} if answer.pictures else set()
        unknown = [] if good else [e for e in answer.unmatched_words if e not in COLOURS]
        said = await find_said_words(self._list_events, effective, unknown)
        with use_language(language):
            note = _note(answer, _describe_missing(self._inquiry, effective.cameras), list(said))
            note = join_parts(note, "" if by_pictures else describe_unapplied(english))
        return ResultList(
            pictures=_pictures(answer, names),
            items=[_result(e.event, e.score, names, by_picture=e.event.id in good) for e in found],
            more=more,
            unmatched=[] if by_pictures and good else list(answer.unmatched_words),
            note=note,
            start=_time(effective.from_us),
            end=_time(effective.to_us),
            incidents=[_incident(each, names) for each in group_incidents(found)],
            facets=_facets(facets) if facets else None,
        )

    async def _find_near_speech(
        self,
        answer: SearchResult,
        typed: str,
        english: str,
        only: EventFilter,
        context: QueryContext,
    ) -> list[SpeechMatch]:
        """Transcripts with all words but one, unless something else has all."""
        missing_count = len(set(answer.words) - answer.matched_words)
        if (
            answer.wanted is None
            or (answer.found and not missing_count)
            or (answer.pictures and answer.pictures.good and answer.pictures.judges)
            or (only.labels and SPEECH not in only.labels)
        ):
            return []
        tenant = self._inquiry.caller.tenant
        query = await self._events.parse_query(tenant, english, context, only.cameras)
        if SPEECH not in query.labels and not TEXT_AND_AUDIO_CLASSES.isdisjoint(query.labels):
            return []
        spoken = SpokenWords.of_query(query, typed)
        has_objects = any(each.event.label != SPEECH for each in answer.found[:1])
        is_about_objects = not (query.phrases or set(query.words) - COLOURS)
        if is_about_objects or (has_objects and missing_count == 1):
            spoken = replace(spoken, needed=spoken.all)
        return await find_near_speech(self._list_events, answer.wanted, spoken, only.cameras)

    async def _list_events(self, wanted: EventFilter) -> Sequence[Event]:
        caller = self._inquiry.caller
        page = await self._events.events(
            caller.tenant,
            wanted,
            limit=MAX_PAGE_SIZE,
            access_filter=access_filter(caller, self._cameras.redact_events),
        )
        return page.items

    async def _find_in_any_language(
        self, caller: Caller, given: Search, wanted: EventFilter, context: QueryContext
    ) -> tuple[SearchResult, str, str]:
        """Return the result, the query's language and its English, which is searched if whole."""
        query = await asyncio.to_thread(
            translate_question, given.query, context.cameras, current_language()
        )
        is_translated = query.language not in ("", ENGLISH) and not (
            query.unknown_words or query.refusal
        )
        if is_translated and not await self._matches_as_typed(caller, given, wanted, context):
            with suppress(InvalidEventRequest):  # a model may still read the description as typed
                english = given.model_copy(update={"query": query.english})
                return (
                    await self._find(caller, english, wanted, context),
                    query.language,
                    query.english,
                )
        answer = await self._find(caller, given, wanted, context)
        return answer, query.language or current_language(), given.query

    async def _matches_as_typed(
        self, caller: Caller, given: Search, wanted: EventFilter, context: QueryContext
    ) -> bool:
        """Whether all words are those of a sign, of speech or of a zone."""
        try:
            answer = await self._events.search(
                caller.tenant,
                given.query,
                wanted,
                context=context,
                access_filter=access_filter(caller, self._cameras.redact_results),
            )
        except InvalidEventRequest:
            return False
        return answer.matched_words.issuperset(answer.words)

    async def _find(
        self, caller: Caller, given: Search, wanted: EventFilter, context: QueryContext
    ) -> SearchResult:
        visible: AccessFilter[SearchMatch] = access_filter(caller, self._cameras.redact_results)
        if self._hybrid is None:
            return await self._events.search(
                caller.tenant,
                given.query,
                wanted,
                limit=given.limit,
                context=context,
                access_filter=visible,
            )
        return await self._hybrid.search(
            caller.tenant,
            given.query,
            wanted,
            limit=given.limit,
            context=context,
            access_filter=visible,
            wait_s=given.wait,
            picture_filter=access_filter(caller, self._cameras.redact_picture_matches),
        )


async def _to_english(context: QueryContext, text: str) -> str:
    query = await asyncio.to_thread(translate_question, text, context.cameras, current_language())
    return text if query.language in ("", ENGLISH) or query.refusal else query.english


def _describe_missing(inquiry: Inquiry, cameras: Sequence[str]) -> str:
    without_plates = inquiry.caller.regions_without_plates.difference(inquiry.settle(cameras))
    return describe_silent_regions(inquiry.missing_regions(cameras), without_plates)


def _note(answer: SearchResult, missing: str, said: Sequence[str]) -> str:
    if not missing:
        unknown = replace(answer, words=tuple(each for each in answer.words if each not in said))
        limits = describe_picture_matches(answer) or describe_search_limits(unknown)
        return join_parts(limits, describe_said_words(said))
    # A word that is in no result may be in an event there.
    rest = describe_picture_matches(answer, is_partial=True)
    if not rest and answer.found and answer.unmatched_words:
        rest = translate("I left out {words}.", words=quote_all(answer.unmatched_words))
    return join_parts(missing, rest)


def _sorts_by_time(answer: SearchResult) -> bool:
    """Whether the query names a time, and pictures say no more about it than texts."""
    has_pictures = answer.pictures is not None and bool(answer.pictures.good)
    return answer.names_time and not (has_pictures and (answer.unmatched_words or not answer.words))


def _in_time_order(answer: SearchResult) -> tuple[SearchMatch, ...]:
    """The results from the start of the query's time on, else the newest first."""
    found = sorted(answer.found, key=lambda each: each.event.start_us)
    return tuple(found if answer.names_time else reversed(found))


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
    event: Event,
    score: float,
    names: Mapping[str, str],
    *,
    by_picture: bool = False,
    near_match: bool = False,
) -> ResultOut:
    return ResultOut(
        by_picture=by_picture,
        near_match=near_match,
        score=score,
        kind=event.label if event.label in TEXT_AND_AUDIO_CLASSES else "event",
        label=event.label,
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
        known_plates=known_plates_out(event),
        plate_match=event.plate_match,
        name=event.name,
        **attributes_of(event),
    )


def _near_results(
    answer: SearchResult,
    near: Sequence[SpeechMatch],
    given: Search,
    context: QueryContext,
    inquiry: Inquiry,
) -> ResultList:
    """One page: the near matches, and then the results that have fewer of the words."""
    assert answer.wanted is not None
    names, ids = {each.id: each.name for each in context.cameras}, {each.event.id for each in near}
    inexact = {each.event.id for each in near if not each.is_exact}
    score = max((each.score for each in answer.found), default=_NEAR_SCORE)
    found = [SearchMatch(event=each.event, score=score, matched=frozenset()) for each in near]
    found = [*found, *(each for each in answer.found if each.event.id not in ids)][: given.limit]
    events = [each.event for each in found]
    facets = facets_of_events(events, context.zone or UTC, whole=len(found) < given.limit)
    heard = " ".join(each.event.text for each in near)
    return ResultList(
        pictures=_pictures(replace(answer, found=tuple(found)), names),
        items=[_result(e.event, e.score, names, near_match=e.event.id in inexact) for e in found],
        unmatched=[e for e in answer.unmatched_words if SpokenWords([e]).count_mistakes(heard)],
        note=join_parts(
            _describe_missing(inquiry, answer.wanted.cameras),
            describe_near_match() if inexact else "",
        ),
        start=_time(answer.wanted.from_us),
        end=_time(answer.wanted.to_us),
        incidents=[_incident(each, names) for each in group_incidents(found)],
        facets=_facets(facets) if given.facets else None,
    )


def _plate_results(
    answer: PlateResult, given: Search, names: Mapping[str, str], zone: tzinfo, inquiry: Inquiry
) -> ResultList:
    found, more = answer.found[: given.limit], None
    if given.cursor or given.order == "time" or (not given.order and answer.names_time):
        page = answer.page_in_time_order(given.cursor, given.limit)
        found, more = page.items, page.next_cursor
    return ResultList(
        items=[_result(each.event, each.score, names) for each in found],
        more=more,
        unmatched=list(answer.unmatched_words),
        note=join_parts(_describe_missing(inquiry, answer.wanted.cameras), answer.note),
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
