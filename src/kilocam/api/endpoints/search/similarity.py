"""Similarity search: events that look like an event or like a picture, and routes."""

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Annotated
from uuid import UUID

from pydantic import Field

from kilocam.api.catalogue import Body, EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.events.events import Limit, Restricted, event_filter, split_names
from kilocam.api.endpoints.footage.footage import parse_picture_part
from kilocam.api.endpoints.search.word_schemas import ProgressOut, Wait, progress_out
from kilocam.api.input_checks import REPEATABLE
from kilocam.ask.reads.caller_reads import CallerReads, ReadPurpose
from kilocam.ask.reads.similar_events import DEFAULT_WAIT_S, find_route, find_similar
from kilocam.core import format_time
from kilocam.core.types.api_model import ApiModel, Moment, WholeList
from kilocam.core.types.geometry import WHOLE_PICTURE
from kilocam.events import EventFilter, SimilarEvent
from kilocam.events.public_event import EventOut, event_out
from kilocam.events.visibility.camera_lookup import permitted_cameras
from kilocam.events.visibility.similar_objects import PictureUpload
from kilocam.events.visual_search.embeddings.routes import Reason, Sighting
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Problem, Reach, check_time_order
from kilocam.fleet.access.rate_limit import ConcurrencyLimit

MAX_UPLOAD_BYTES = 8 << 20
MAX_UPLOADS = 16
"""Largest number of pictures in progress."""
MAX_UPLOADS_PER_TENANT = 4
"""Largest number for one tenant, so that it does not block the others."""
MAX_UPLOAD_S = 30.0
"""Longest time for receiving a picture."""
_ModelProblem = Annotated[
    str, Field(description="Why pictures are not compared now; empty if they are.")
]


class SimilarTo(ApiModel):
    """An event, and filters for similar ones."""

    id: UUID
    camera: Annotated[str, REPEATABLE, Field(description="Separate several with commas.")] = ""
    start: Annotated[
        Moment | None,
        Field(
            alias="from", description="First moment (RFC 3339). Default: a week before the event."
        ),
    ] = None
    end: Annotated[
        Moment | None,
        Field(alias="to", description="Last moment (RFC 3339). Default: a week after the event."),
    ] = None
    limit: Limit = 20
    wait: Wait = DEFAULT_WAIT_S


class RouteOf(ApiModel):
    """An event, and where to look for its person or vehicle."""

    id: UUID
    camera: Annotated[str, REPEATABLE, Field(description="Separate several with commas.")] = ""
    start: Annotated[
        Moment | None,
        Field(alias="from", description="First moment (RFC 3339). Default: 2 hours before it."),
    ] = None
    end: Annotated[
        Moment | None,
        Field(alias="to", description="Last moment (RFC 3339). Default: 2 hours after it."),
    ] = None
    wait: Wait = DEFAULT_WAIT_S


class LikePicture(Restricted):
    """A picture, and filters for similar events."""

    start: Annotated[
        Moment | None,
        Field(alias="from", description="First moment (RFC 3339). Default: a week before `to`."),
    ] = None
    end: Annotated[
        Moment | None, Field(alias="to", description="Last moment (RFC 3339). Default: now.")
    ] = None
    box: Annotated[
        str,
        Field(
            description="Position of the object in the picture: x,y,width,height as fractions. "
            "Default: the whole picture, which finds little if it shows much else."
        ),
    ] = ""
    limit: Limit = 20
    body: Body


class SimilarOut(EventOut):
    """An event whose object looks similar."""

    likeness: Annotated[
        float, Field(description="1: the same picture. 0: as different as two random ones.")
    ]


class SimilarList(WholeList[SimilarOut], RegionalAnswer):
    """Events, the most similar first."""

    progress: ProgressOut | None = None
    problem: _ModelProblem = ""


class SightingOut(EventOut):
    """An event that probably shows the same person or vehicle."""

    reason: Annotated[
        Reason,
        Field(description="`start`: the event itself. `appearance`: it looks alike; check it."),
    ]
    likeness: Annotated[float | None, Field(description="As for similar events.")]


class RouteOut(WholeList[SightingOut], RegionalAnswer):
    """Likely sightings in order of time."""

    start: Annotated[str, Field(alias="from")]
    end: Annotated[str, Field(alias="to")]
    progress: ProgressOut
    problem: _ModelProblem = ""


class SimilarityEndpoints(EndpointSet):
    """The endpoints for similarity search."""

    def __init__(self, reads: CallerReads) -> None:
        self._reads, self._cameras = reads, reads.sources.cameras
        text = "too many pictures are being searched; try again in a moment"
        busy = partial(Problem, 503, "busy", text)
        self._tenant_uploads = ConcurrencyLimit(MAX_UPLOADS_PER_TENANT, busy)
        self._uploads = ConcurrencyLimit(MAX_UPLOADS, busy)

    @endpoint(
        name="list_similar_events",
        summary="List events whose objects look similar to the object of an event.",
        method="GET",
        path="/v1/events/{id}/similar",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        tool=True,
    )
    async def similar(self, caller: Caller, given: SimilarTo) -> SimilarList:
        """The most similar events."""
        find = partial(
            find_similar,
            id_=str(given.id),
            wanted=_filter(given),
            limit=given.limit,
            wait_s=given.wait,
        )
        same = await self._reads.run(caller, find, ReadPurpose("list_similar_events"))
        return _similar_list(same.found, progress_out(same.progress), same.problem)

    @endpoint(
        name="get_route",
        summary="List the likely sightings of an event's person or vehicle, in order of time.",
        method="GET",
        path="/v1/events/{id}/route",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        tool=True,
    )
    async def route(self, caller: Caller, given: RouteOf) -> RouteOut:
        """Likely sightings in order of time."""
        find = partial(find_route, id_=str(given.id), wanted=_filter(given), wait_s=given.wait)
        route = await self._reads.run(caller, find, ReadPurpose("get_route", str(given.id)))
        return RouteOut(
            items=[_sighting(each) for each in route.sightings],
            start=format_time(route.from_us),
            end=format_time(route.to_us),
            progress=progress_out(route.compared.progress),
            problem=route.compared.problem,
        )

    @endpoint(
        name="search_by_picture",
        summary="List events whose objects look similar to a picture.",
        method="POST",
        path="/v1/search/picture",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        takes_region=True,
        accepts=("image/jpeg", "image/png", "image/webp"),
        body_bytes=MAX_UPLOAD_BYTES,
    )
    async def like_picture(self, caller: Caller, given: LikePicture) -> SimilarList:
        """The most similar events."""
        check_time_order(given.start, given.end)
        wanted = await event_filter(self._cameras, caller, given)
        wanted = replace(wanted, from_us=given.start, to_us=given.end)
        wanted = replace(
            wanted, cameras=await permitted_cameras(self._cameras, caller, wanted.cameras)
        )
        box = _box(given.box)
        with self._tenant_uploads.hold(caller.tenant), self._uploads.hold():
            picture = await _receive_picture(given.body)
            upload = PictureUpload(picture=picture, box=box, wanted=wanted, limit=given.limit)
            found, problem = await self._reads.run(caller, lambda e: e.find_by_picture(upload))
        return _similar_list(found, problem=problem)


def _filter(given: SimilarTo | RouteOf) -> EventFilter:
    return EventFilter(cameras=split_names(given.camera), from_us=given.start, to_us=given.end)


def _sighting(sighting: Sighting) -> SightingOut:
    likeness = None if sighting.likeness is None else round(sighting.likeness, 3)
    fields = event_out(sighting.event).model_dump()
    return SightingOut(**fields, reason=sighting.reason, likeness=likeness)


def _similar_list(
    found: Sequence[SimilarEvent], progress: ProgressOut | None = None, problem: str = ""
) -> SimilarList:
    return SimilarList(
        progress=progress,
        problem=problem,
        items=[
            SimilarOut(**event_out(each.event).model_dump(), likeness=round(each.likeness, 3))
            for each in found
        ],
    )


async def _receive_picture(body: Body) -> bytes:
    try:
        async with asyncio.timeout(MAX_UPLOAD_S):
            return await body()
    except TimeoutError:
        raise Problem(
            408,
            "too-slow",
            f"the picture did not come within {MAX_UPLOAD_S:g} s; send a smaller one",
        ) from None


def _box(text: str) -> tuple[float, float, float, float]:
    """Parse the parameter `box`."""
    if not text:
        return WHOLE_PICTURE
    box = parse_picture_part(text)
    if box is None or max(box[0] + box[2], box[1] + box[3]) > 1.001:
        raise Problem(
            422,
            "invalid",
            f"box: {text!r} is no part of a picture: write x,y,width,height as fractions of it, "
            "such as 0.4,0.2,0.1,0.5",
        )
    return box
