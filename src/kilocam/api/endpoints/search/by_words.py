"""The search for events by a query in words."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.search.word_schemas import (
    FacetOut,
    FacetsOut,
    IncidentOut,
    PicturesOut,
    ResultList,
    ResultOut,
    Search,
    progress_out,
)
from kilocam.api.endpoints.typed_times import ZoneOf
from kilocam.ask.reads.caller_reads import CallerReads, ReadPurpose
from kilocam.ask.word_search import WordQuery, WordResults, search_words
from kilocam.core import format_time
from kilocam.core.languages import use_language
from kilocam.events import (
    TEXT_AND_AUDIO_CLASSES,
    Event,
    EventFilter,
    Facets,
    Incident,
    group_incidents,
)
from kilocam.events.kinds.event_attributes import attributes_of
from kilocam.events.public_event import (
    box_out,
    clip_url,
    event_title,
    known_plates_out,
    snapshot_url,
)
from kilocam.events.visibility.camera_lookup import permitted_cameras
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Reach, check_time_order


class SearchEndpoints(EndpointSet):
    """The endpoint `search`."""

    def __init__(self, reads: CallerReads, zone_of: ZoneOf) -> None:
        self._reads, self._cameras, self._zone_of = reads, reads.sources.cameras, zone_of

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
        query = WordQuery(
            text=given.query,
            limit=given.limit,
            facets=given.facets,
            order=given.order,
            cursor=given.cursor,
            wait_s=given.wait,
        )
        search = partial(search_words, query=query, wanted=wanted, context=context)
        results = await self._reads.run(caller, search, ReadPurpose("search", given.query), cameras)
        with use_language(results.language):
            return _result_list(results, {each.id: each.name for each in context.cameras})


def _result_list(results: WordResults, names: Mapping[str, str]) -> ResultList:
    return ResultList(
        pictures=_pictures(results, names),
        items=[
            _result(
                each.event,
                each.score,
                names,
                by_picture=each.event.id in results.by_picture,
                near_match=each.event.id in results.near_matches,
            )
            for each in results.found
        ],
        more=results.next_cursor,
        unmatched=list(results.unmatched_words),
        note=results.note,
        start=_time(results.wanted.from_us),
        end=_time(results.wanted.to_us),
        incidents=[_incident(each, names) for each in group_incidents(results.found)],
        facets=_facets(results.facets) if results.facets else None,
    )


def _pictures(answer: WordResults, names: Mapping[str, str]) -> PicturesOut | None:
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
