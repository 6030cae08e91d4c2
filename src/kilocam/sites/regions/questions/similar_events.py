"""Finds events that look like an event, a picture or a description, in all regions.

For an event, its region gives its embeddings, and the others compare them if they have the same
model. A picture or a description is embedded by each region's own model.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Annotated

from pydantic import Field

from kilocam.events import Event, EventFilter, SimilarEvent
from kilocam.events.errors import (
    EventsUnavailable,
    InvalidEventRequest,
    NoEmbedding,
    NoVectorSupport,
)
from kilocam.events.search.merging import merge_progress, merge_similar
from kilocam.events.visibility.similar_objects import PictureUpload, SimilarObjects
from kilocam.events.visual_search.embeddings.same_object import (
    Appearance,
    SameObjects,
    candidate_filter,
)
from kilocam.fleet.access import Caller, Problem
from kilocam.sites.calls.region_calls import CENTRAL
from kilocam.sites.regions.questions.inquiries import Inquiry, join_problems
from kilocam.sites.regions.questions.queries import LONGEST_COMPARISON_S, SharedQueries


@dataclass(frozen=True, slots=True, kw_only=True)
class SimilarRequest:
    """Where to look for an object, which one of `event_id` and `appearances` describes."""

    wanted: EventFilter
    limit: int
    wait_s: Annotated[float, Field(le=LONGEST_COMPARISON_S)]
    event_id: str = ""
    appearances: Sequence[Appearance] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class _PictureAnswer:
    found: Sequence[SimilarEvent] = ()
    model: str = ""
    problem: str = ""
    is_invalid: bool = False
    """The problem is that of the request."""


class SharedSimilarity:
    """Compares pictures here and at the regions; each has its own privacy switch."""

    def __init__(self, queries: SharedQueries, local: SimilarObjects) -> None:
        self._queries, self._local, self._cameras = queries, local, local.cameras
        share, most_s = queries.regions.share, LONGEST_COMPARISON_S
        self._appearances = share(
            "search_appearance", str, list[Appearance], self._describe_here, longest_s=most_s
        )
        self._same = share(
            "search_similar", SimilarRequest, SameObjects, self._compare_here, longest_s=most_s
        )
        self._picture = share(
            "search_picture", PictureUpload, _PictureAnswer, self._try_picture, longest_s=most_s
        )

    async def find_same(
        self, inquiry: Inquiry, event: Event, request: SimilarRequest, *, only_likely: bool
    ) -> SameObjects:
        """The events that look like one; `only_likely` applies each region's own threshold."""
        caller = inquiry.caller
        request = replace(request, wanted=candidate_filter(request.wanted, event))
        region = inquiry.region_of(event.camera)
        try:
            seen = await self._appearances.at(caller, region, event.id)
        except Problem as problem:
            raise NoEmbedding(str(problem)) if problem.status == 404 else problem from None
        own, foreign = replace(request, event_id=event.id), replace(request, appearances=seen)
        home = region.name if region else CENTRAL
        parts = await self._same.gather(
            caller, lambda name: own if name == home else foreign, request.wanted.cameras
        )
        found = merge_similar(
            ("", [e for e in part.found if e.likeness >= part.likely or not only_likely])
            for part in parts.values()
        )
        problems = {name: each.problem for name, each in parts.items()}
        return SameObjects(
            found=await self._cameras.redact_results(caller, found[: request.limit]),
            likely=min(each.likely for each in parts.values()),
            progress=merge_progress([each.progress for each in parts.values()]),
            problem=await self._join_problems(inquiry, problems, request.wanted),
        )

    async def find_by_picture(
        self, caller: Caller, upload: PictureUpload
    ) -> tuple[Sequence[SimilarEvent], str]:
        """The most similar events, and why some regions have not compared theirs."""
        regions = await self._queries.regions.concerned(caller, upload.wanted.cameras)
        if not regions:
            return (await self._find_picture_here(caller, upload))[0], ""
        await self._local.check_switch(caller)
        parts = await self._picture.gather(caller, upload, upload.wanted.cameras)
        problems = {name: each.problem for name, each in parts.items()}
        problem = await self._join_problems(Inquiry(caller, regions), problems, upload.wanted)
        if not any(each.model for each in parts.values()):
            if invalid := next((each.problem for each in parts.values() if each.is_invalid), ""):
                raise InvalidEventRequest(invalid)
            if problem:
                raise EventsUnavailable(problem)
        found = merge_similar((each.model, each.found) for each in parts.values())
        return await self._cameras.redact_results(caller, found[: upload.limit]), problem

    async def _join_problems(
        self, inquiry: Inquiry, problems: dict[str, str], wanted: EventFilter
    ) -> str:
        """A central server without cameras of its own needs no model."""
        named = (await self._cameras.query_context(inquiry.caller)).cameras
        needs_model = inquiry.concerns_central(wanted.cameras or [each.id for each in named])
        return join_problems(problems if needs_model else {**problems, CENTRAL: ""})

    async def _visible_event(self, caller: Caller, id_: str) -> Event:
        event = await self._queries.local.event(caller.tenant, id_)
        return await self._cameras.redact_event(caller, event)

    async def _describe_here(self, caller: Caller, id_: str) -> list[Appearance]:
        await self._local.check_switch(caller)
        event = await self._visible_event(caller, id_)
        found = await self._local.same_objects.appearances(caller.tenant, event)
        # An embedding tells what a mask or a blur hides.
        return found if await self._cameras.shows_picture(caller, event.camera, event.box) else []

    async def _compare_here(self, caller: Caller, request: SimilarRequest) -> SameObjects:
        request = replace(request, wanted=await self._queries.narrow(caller, request.wanted))
        try:
            await self._local.check_switch(caller)
            if request.event_id:
                event = await self._visible_event(caller, request.event_id)
                return await self._local.find_same(
                    caller, event, request.wanted, request.limit, request.wait_s
                )
            if not request.appearances:
                raise NoEmbedding("an object near a mask is compared only in its own region")
            same = await self._local.same_objects.find_appearance(
                caller.tenant, request.appearances, request.wanted, request.limit, request.wait_s
            )
        except (Problem, NoEmbedding, NoVectorSupport) as error:
            return SameObjects(found=(), likely=1.0, problem=str(error))
        return replace(same, found=await self._cameras.redact_results(caller, same.found))

    async def _try_picture(self, caller: Caller, upload: PictureUpload) -> _PictureAnswer:
        if caller.is_forwarded:
            caller.audit("search_by_picture")
        try:
            found, model = await self._find_picture_here(caller, upload)
        except (Problem, EventsUnavailable, InvalidEventRequest) as error:
            is_invalid = isinstance(error, InvalidEventRequest)
            return _PictureAnswer(problem=str(error), is_invalid=is_invalid)
        return _PictureAnswer(found=found, model=model)

    async def _find_picture_here(
        self, caller: Caller, upload: PictureUpload
    ) -> tuple[Sequence[SimilarEvent], str]:
        wanted = await self._queries.narrow(caller, upload.wanted)
        return await self._local.find_by_picture(
            caller, upload.model_copy(update={"wanted": wanted})
        )
