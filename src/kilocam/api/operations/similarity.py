"""Similarity search: events whose objects look like that of an event, or like a picture."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Annotated
from uuid import UUID

from pydantic import Field

from kilocam.api.camera_lookup import CameraLookup
from kilocam.api.catalogue import Body, Caller, Catalogue, Operation, Reach
from kilocam.api.input_checks import REPEATABLE, check_time_order
from kilocam.api.operations.events import (
    Limit,
    Restricted,
    event_filter,
    permitted_cameras,
    split_names,
)
from kilocam.api.operations.footage import Moment, parse_picture_part
from kilocam.api.problems import Problem
from kilocam.core.types.api_model import ApiModel
from kilocam.events import (
    EncodeImage,
    EventQueries,
    EventsUnavailable,
    NoEmbedding,
    SimilarEvent,
    SimilarityIndex,
)
from kilocam.events.public_event import EventOut, event_out
from kilocam.fleet import Role

MAX_UPLOAD_BYTES = 8 << 20
MAX_UPLOADS = 16
"""Largest number of pictures in progress."""
MAX_UPLOADS_PER_TENANT = 4
"""Largest number for one tenant, so that it does not block the others."""
MAX_UPLOAD_S = 30.0
"""Longest time for receiving a picture."""
_WHOLE = (0.0, 0.0, 1.0, 1.0)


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


class SimilarList(ApiModel):
    """Events, the most similar first."""

    items: list[SimilarOut]
    next_cursor: None = None


class SimilarityOperations:
    """The operations for similarity search.

    Args:
        index: finds similar events.
        events: has the event to compare with.
        cameras: the existing cameras.
        problem: why there is no similarity search now; empty if there is.
        encode: makes the embedding of a picture.
    """

    def __init__(
        self,
        index: SimilarityIndex,
        events: EventQueries,
        cameras: CameraLookup,
        problem: Callable[[], Awaitable[str]],
        encode: EncodeImage,
    ) -> None:
        self._index = index
        self._events = events
        self._cameras = cameras
        self._problem = problem
        self._encode = encode
        self._uploads: Counter[str] = Counter()
        """Pictures in progress, by tenant."""

    def register(self, catalogue: Catalogue) -> None:
        """Add the operations to the catalogue."""
        catalogue.add(Operation(
            name="list_similar_events",
            summary="List events whose objects look similar to the object of an event.",
            method="GET", path="/v1/events/{id}/similar", needs=Role.VIEWER, tool=True,
            takes=SimilarTo, gives=SimilarList, call=self.similar, reach=Reach.PERMITTED,
        ))  # fmt: skip
        catalogue.add(Operation(
            name="search_by_picture",
            summary="List events whose objects look similar to a picture.",
            method="POST", path="/v1/search/picture", needs=Role.VIEWER,
            accepts=("image/jpeg", "image/png", "image/webp"), body_bytes=MAX_UPLOAD_BYTES,
            takes=LikePicture, gives=SimilarList, call=self.like_picture, reach=Reach.PERMITTED,
        ))  # fmt: skip

    async def similar(self, caller: Caller, given: SimilarTo) -> SimilarList:
        """The most similar events."""
        return _similar_list(await self.find_similar(caller, given))

    async def find_similar(self, caller: Caller, given: SimilarTo) -> Sequence[SimilarEvent]:
        """The same, as far as the caller may see them."""
        check_time_order(given.start, given.end)
        cameras = await permitted_cameras(self._cameras, caller, split_names(given.camera))
        if caller.principal.cameras is not None:
            example = await self._events.event(caller.tenant, str(given.id))
            await self._cameras.redact_event(caller, example)
        try:
            found = await self._index.find_similar(
                caller.tenant, str(given.id),
                cameras=cameras, from_us=given.start, to_us=given.end, limit=given.limit,
            )  # fmt: skip
        except NoEmbedding as error:
            if problem := await self._problem():
                raise NoEmbedding(f"{error} Similarity search is off: {problem}") from None
            raise
        return await self._cameras.redact_results(caller, found)

    async def like_picture(self, caller: Caller, given: LikePicture) -> SimilarList:
        """The most similar events."""
        check_time_order(given.start, given.end)
        wanted = replace(event_filter(given), from_us=given.start, to_us=given.end)
        wanted = replace(
            wanted, cameras=await permitted_cameras(self._cameras, caller, wanted.cameras)
        )
        box = _box(given.box)
        with self._count_upload(caller.tenant):
            encoded = await self._encode(await _receive_picture(given.body), box)
        found = await self._index.find_by_image_embedding(
            caller.tenant, encoded, wanted, limit=given.limit
        )
        if not found and (problem := await self._problem()):
            raise EventsUnavailable(
                f"no similar event was found, and similarity search is off: {problem}"
            )
        return _similar_list(await self._cameras.redact_results(caller, found))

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


def _similar_list(found: Sequence[SimilarEvent]) -> SimilarList:
    return SimilarList(
        items=[
            SimilarOut(**event_out(each.event).model_dump(), likeness=round(each.likeness, 3))
            for each in found
        ]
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
        return _WHOLE
    box = parse_picture_part(text)
    if box is None or max(box[0] + box[2], box[1] + box[3]) > 1.001:
        raise Problem(
            422,
            "invalid",
            f"box: {text!r} is no part of a picture: write x,y,width,height as fractions of it, "
            "such as 0.4,0.2,0.1,0.5",
        )
    return box
