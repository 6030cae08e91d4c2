"""Similarity search: events that look like an event or like a picture, and routes."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Annotated
from uuid import UUID

from pydantic import Field

from kilocam.api.catalogue import Body, EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.events.events import Limit, Restricted, event_filter, split_names
from kilocam.api.endpoints.footage.footage import parse_picture_part
from kilocam.api.endpoints.search.picture_matches import (
    DEFAULT_WAIT_S,
    ProgressOut,
    Wait,
    progress_out,
)
from kilocam.api.input_checks import REPEATABLE
from kilocam.core import format_time
from kilocam.core.types.api_model import ApiModel, Moment
from kilocam.core.types.geometry import WHOLE_PICTURE
from kilocam.core.types.plates import PlateFilter
from kilocam.core.units import HOUR_US
from kilocam.events import (
    EncodeImage,
    Event,
    EventFilter,
    EventQueries,
    NoEmbedding,
    SimilarEvent,
    SimilarityIndex,
)
from kilocam.events.errors import NoVectorSupport
from kilocam.events.public_event import EventOut, event_out
from kilocam.events.visibility.camera_lookup import CameraLookup, access_filter, permitted_cameras
from kilocam.events.visual_search.embeddings.routes import Reason, Sighting, choose_sightings
from kilocam.events.visual_search.embeddings.same_object import SameObjects, SameObjectSearch
from kilocam.fleet import Role
from kilocam.fleet.access.caller import Caller, Reach
from kilocam.fleet.access.problem import Problem, check_time_order
from kilocam.fleet.documents import DocumentStore
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.questions.inquiries import Inquiry, InquirySubject
from kilocam.sites.regions.questions.queries import SharedQueries
from kilocam.sites.regions.questions.similar_events import (
    PictureUpload,
    SimilarEventSearch,
    SimilaritySources,
    SimilarRequest,
)

MAX_UPLOAD_BYTES = 8 << 20
MAX_UPLOADS = 16
"""Largest number of pictures in progress."""
MAX_UPLOADS_PER_TENANT = 4
"""Largest number for one tenant, so that it does not block the others."""
MAX_UPLOAD_S = 30.0
"""Longest time for receiving a picture."""
ROUTE_RANGE_US = 2 * HOUR_US
"""A route covers this time before and after an event, unless the request names a time."""
MAX_SIGHTINGS = 100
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


class SimilarList(RegionalAnswer):
    """Events, the most similar first."""

    items: list[SimilarOut]
    next_cursor: None = None
    progress: ProgressOut | None = None
    problem: _ModelProblem = ""


class SightingOut(EventOut):
    """An event that probably shows the same person or vehicle."""

    reason: Annotated[
        Reason,
        Field(description="`start`: the event itself. `appearance`: it looks alike; check it."),
    ]
    likeness: Annotated[float | None, Field(description="As for similar events.")]


class RouteOut(RegionalAnswer):
    """Likely sightings in order of time."""

    items: list[SightingOut]
    next_cursor: None = None
    start: Annotated[str, Field(alias="from")]
    end: Annotated[str, Field(alias="to")]
    progress: ProgressOut
    problem: _ModelProblem = ""


class SimilarityEndpoints(EndpointSet):
    """The endpoints for similarity search.

    Args:
        index: finds events that look like a picture.
        same_objects: finds events that look like an event.
        events: has the event to compare with.
        cameras: the existing cameras.
        problem: why there is no similarity search now; empty if there is.
        encode: makes the embedding of a picture.
        documents: have the tenants' privacy switches.
        queries: reach the regions.
    """

    def __init__(
        self,
        *,
        index: SimilarityIndex,
        same_objects: SameObjectSearch,
        events: EventQueries,
        cameras: CameraLookup,
        problem: Callable[[], Awaitable[str]],
        encode: EncodeImage,
        documents: DocumentStore,
        queries: SharedQueries | None = None,
    ) -> None:
        self._queries = queries or SharedQueries(Regions(), events, cameras)
        sources = SimilaritySources(
            index=index,
            same_objects=same_objects,
            cameras=cameras,
            problem=problem,
            encode=encode,
            documents=documents,
        )
        self._search = SimilarEventSearch(self._queries, sources)
        self._cameras = cameras
        self._uploads: Counter[str] = Counter()
        """Pictures in progress, by tenant."""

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
        subject, find = (
            InquirySubject("list_similar_events"),
            partial(self.find_similar, given=given),
        )
        same = await self._queries.inquiries.run(caller, subject, find)
        return _similar_list(same.found, progress_out(same.progress), same.problem)

    async def find_similar(self, inquiry: Inquiry, given: SimilarTo) -> SameObjects:
        """The same, as far as the caller may see them."""
        event, wanted = await self._event_and_filter(inquiry, given)
        request = SimilarRequest(wanted=wanted, limit=given.limit, wait_s=given.wait)
        return await self._search.find_same(inquiry, event, request)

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
        subject, find = (
            InquirySubject("get_route", str(given.id)),
            partial(self.find_route, given=given),
        )
        return (await self._queries.inquiries.run(caller, subject, find))[1]

    async def find_route(self, inquiry: Inquiry, given: RouteOf) -> tuple[list[Sighting], RouteOut]:
        """The sightings, and their public form."""
        event, wanted = await self._event_and_filter(inquiry, given)
        to_us = given.end or max(event.end_us, given.start or 0) + ROUTE_RANGE_US
        from_us = given.start or min(event.start_us, to_us) - ROUTE_RANGE_US
        wanted = replace(wanted, from_us=from_us, to_us=to_us)
        same_plate = await self._find_same_plate(inquiry, event, wanted)
        request = SimilarRequest(wanted=wanted, limit=MAX_SIGHTINGS, wait_s=given.wait)
        try:
            same = await self._search.find_same(inquiry, event, request, only_likely=True)
        except (NoEmbedding, NoVectorSupport) as error:
            if not event.plate:
                raise
            same = SameObjects(found=(), likely=1.0, problem=str(error))
        sightings = choose_sightings(event, same.found, same.likely, same_plate)
        inquiry.caller.audit("get_route", event.camera, f"id={event.id}", repeats=True)
        return sightings, RouteOut(
            items=[_sighting(each) for each in sightings],
            start=format_time(from_us),
            end=format_time(to_us),
            progress=progress_out(same.progress),
            problem=same.problem,
        )

    async def _find_same_plate(
        self, inquiry: Inquiry, event: Event, wanted: EventFilter
    ) -> Sequence[Event]:
        if not event.plate:
            return ()
        caller = inquiry.caller
        page = await self._queries.open(inquiry).events(
            caller.tenant,
            replace(wanted, plates=PlateFilter.of_plate(event.plate).restrict("exact")),
            limit=MAX_SIGHTINGS,
            access_filter=access_filter(caller, self._cameras.redact_events),
        )
        return [each for each in page.items if each.plate]

    async def _event_and_filter(
        self, inquiry: Inquiry, given: SimilarTo | RouteOf
    ) -> tuple[Event, EventFilter]:
        check_time_order(given.start, given.end)
        caller = inquiry.caller
        await self._search.check_switch(caller)
        cameras = await permitted_cameras(self._cameras, caller, split_names(given.camera))
        event = await self._queries.open(inquiry).event(caller.tenant, str(given.id))
        wanted = EventFilter(cameras=cameras, from_us=given.start, to_us=given.end)
        return await self._cameras.redact_event(caller, event), wanted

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
        with self._count_upload(caller.tenant):
            picture = await _receive_picture(given.body)
            upload = PictureUpload(picture=picture, box=box, wanted=wanted, limit=given.limit)
            found, problem = await self._search.find_by_picture(caller, upload)
        return _similar_list(found, problem=problem)

    @contextmanager
    def _count_upload(self, tenant: str) -> Iterator[None]:
        """Count a picture in progress; raise 503 if there are too many."""
        if self._uploads[tenant] >= MAX_UPLOADS_PER_TENANT or self._uploads.total() >= MAX_UPLOADS:
            raise Problem(
                503, "busy", "too many pictures are being searched; try again in a moment"
            )
        self._uploads[tenant] += 1
        try:
            yield
        finally:
            self._uploads -= Counter([tenant])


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
