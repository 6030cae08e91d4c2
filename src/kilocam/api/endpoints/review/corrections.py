"""Endpoints that correct the class of an event, dismiss it, or try object filters on events."""

from contextlib import suppress
from dataclasses import dataclass
from typing import Annotated
from uuid import UUID

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.events.events import Limit
from kilocam.api.endpoints.review.seen_events import name_actor
from kilocam.core import CameraKey, EventSource, format_time
from kilocam.core.types.api_model import ApiModel, CameraId, Nothing, PagedList
from kilocam.core.types.camera_options import CameraOptions
from kilocam.core.types.object_classes import CAMERA_GROUPS, DETECTOR_LABELS, KIND_OF
from kilocam.core.types.object_filters import ObjectFilters
from kilocam.core.types.object_limits import AreaLimits, ScoreLimits, text_of
from kilocam.events import Event, EventQueries, EventsNotFound
from kilocam.events.corrections.store import (
    Correction,
    CorrectionStore,
    PlaceSample,
    find_resting_positions,
    no_correction,
)
from kilocam.events.public_event import Box, box_out
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import InvalidField, Role
from kilocam.fleet.access import BinaryAnswer, Caller, Reach
from kilocam.fleet.accounts import UserDirectory
from kilocam.recording.playback import Playback, PlaybackError

_PATH = "/v1/cameras/{id}/corrections"
_RIGHT_CLASSES = sorted(DETECTOR_LABELS)
_OBJECTS = frozenset({*KIND_OF, *CAMERA_GROUPS})
_HEADERS = {"Cache-Control": "private, max-age=300", "Vary": "Cookie, Authorization"}


class OneCorrection(ApiModel):
    """An event of a camera."""

    id: CameraId
    event_id: UUID


class CorrectEvent(OneCorrection):
    """Give either `class` or `dismissed`."""

    right_class: Annotated[
        str | None,
        Field(alias="class", max_length=40, description="What the object is, such as `dog`."),
    ] = None
    dismissed: Annotated[bool, Field(description="It is nothing that should be an event.")] = False


class ListCorrections(ApiModel):
    """A camera, and a page."""

    id: CameraId
    limit: Limit = 100
    cursor: str | None = None


class CorrectionOut(ApiModel):
    """What somebody has said about an event."""

    event_id: str
    camera: str
    detected: Annotated[str, Field(description="The class that analysis gave.")]
    label: Annotated[str | None, Field(alias="class", description="Null: it is dismissed.")]
    is_remembered: Annotated[
        bool, Field(description="It also holds for whatever looks the same at this place.")
    ]
    start: Annotated[str, Field(description="Start of the event.")]
    best: Annotated[str, Field(description="Time of its picture.")]
    box: Box
    by: Annotated[str, Field(description="Name of the user; empty for a token.")]
    at: Annotated[str, Field(description="When it was corrected.")]


class CorrectionList(PagedList[CorrectionOut]):
    """A page of corrections, newest first."""


class PreviewFilters(ApiModel):
    """A camera, and the settings to try."""

    id: CameraId
    min_score: Annotated[str, text_of(ScoreLimits), Field(description="Such as `person=0.6`.")] = ""
    min_area: Annotated[str, text_of(AreaLimits), Field(description="Such as `car=0.01`.")] = ""


class LeftOutEvent(ApiModel):
    """An event that the filters would have prevented."""

    id: str
    area: Annotated[float, Field(description="Its largest box, as a share of the picture.")]


class FilterPreview(ApiModel):
    """What the filters would have done to a camera's newest events."""

    checked: Annotated[int, Field(description="Events of the classes with a limit; at most 500.")]
    left_out: Annotated[list[LeftOutEvent], Field(description="Newest first.")]


@dataclass(eq=False, repr=False)
class CorrectionEndpoints(EndpointSet):
    """All need the role operator, because the picture of a correction has no masks."""

    store: CorrectionStore
    events: EventQueries
    playback: Playback
    cameras: CameraLookup
    users: UserDirectory

    @endpoint(
        name="correct_event",
        summary="Give an event another class, or dismiss it.",
        method="PUT",
        path=_PATH + "/{event_id}",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_analysis",
    )
    async def correct(self, caller: Caller, given: CorrectEvent) -> CorrectionOut:
        """Correct an event; a further request replaces the correction."""
        label, event_id, sample = _right_class(given), str(given.event_id), None
        key = await self.cameras.key(caller.tenant, given.id)
        if await self.store.find(key, event_id) is None:
            sample = await self._sample(key, await self._load_object(key, event_id))
        made = await self.store.correct(key, event_id, label, actor=caller.actor, sample=sample)
        return self._out(caller, made)

    @endpoint(
        name="undo_correction",
        summary="Make an event again what analysis found.",
        method="DELETE",
        path=_PATH + "/{event_id}",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_analysis",
        status=204,
    )
    async def undo(self, caller: Caller, given: OneCorrection) -> Nothing:
        """Remove a correction."""
        await self.store.undo(CameraKey(caller.tenant, given.id), str(given.event_id))
        return Nothing()

    @endpoint(
        name="list_corrections",
        summary="List the corrections of a camera, newest first.",
        method="GET",
        path=_PATH,
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_analysis",
    )
    async def list(self, caller: Caller, given: ListCorrections) -> CorrectionList:
        """A page of corrections."""
        key = await self.cameras.key(caller.tenant, given.id)
        page = await self.store.page(key, given.cursor, given.limit)
        items = [self._out(caller, each) for each in page.items]
        return CorrectionList(items=items, next_cursor=page.next_cursor)

    @endpoint(
        name="get_correction_picture",
        summary="Get the picture of a corrected object.",
        method="GET",
        path=_PATH + "/{event_id}/picture.jpg",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_analysis",
        media_type="image/jpeg",
    )
    async def picture(self, caller: Caller, given: OneCorrection) -> BinaryAnswer:
        """The stored picture, or else that of the footage."""
        key, view = await self.cameras.view(caller, given.id)
        event_id = str(given.event_id)
        if (jpeg := await self.store.picture(key, event_id)) is None:
            if (correction := await self.store.find(key, event_id)) is None:
                raise no_correction(key, event_id)
            crop, _ = await self.playback.crop(key, correction.best_us, correction.box, view)
            jpeg = crop.jpeg
        return BinaryAnswer(content_type="image/jpeg", body=jpeg, headers=dict(_HEADERS))

    @endpoint(
        name="preview_object_filters",
        summary="List the past events that least scores and sizes would have left out.",
        method="GET",
        path="/v1/cameras/{id}/filter-preview",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_analysis",
    )
    async def preview(self, caller: Caller, given: PreviewFilters) -> FilterPreview:
        """Changes nothing."""
        key = await self.cameras.key(caller.tenant, given.id)
        tried = CameraOptions.model_validate(given.model_dump())
        rows = await self.store.preview(key, ObjectFilters(tried.min_score, tried.min_area))
        left_out = [LeftOutEvent(id=e["id"], area=e["area"]) for e in rows if e["is_left_out"]]
        return FilterPreview(checked=len(rows), left_out=left_out)

    async def _load_object(self, key: CameraKey, event_id: str) -> Event:
        with suppress(EventsNotFound):  # the same answer as for an event of another camera
            event = await self.events.event(key.tenant, event_id)
            if event.camera == key.camera:
                if event.label not in _OBJECTS or event.source is EventSource.EXTERNAL:
                    raise InvalidField("event_id", "only detected objects can be corrected")
                return event
        raise EventsNotFound(f"camera {key.camera!r} has no event {event_id!r}")

    async def _sample(self, key: CameraKey, event: Event) -> PlaceSample | None:
        """The place of an object that stayed there; None if it moved or has no footage."""
        if event.source is not EventSource.ANALYSIS:
            return None
        positions = await self.events.object_positions(key.tenant, event.id)
        resting = find_resting_positions(positions, event.box)
        # The event of a poster can outlast the footage of its best picture.
        for at_us in (event.best_us, resting[-1].at_us) if resting else ():
            with suppress(PlaybackError):
                pattern, jpeg = await self.playback.place(key, at_us, event.box)
                return PlaceSample(at_us=at_us, pattern=pattern, jpeg=jpeg)
        return None

    def _out(self, caller: Caller, correction: Correction) -> CorrectionOut:
        return CorrectionOut(
            event_id=correction.event_id,
            camera=correction.camera,
            detected=correction.detected,
            label=correction.label,
            is_remembered=correction.has_pattern,
            start=format_time(correction.start_us),
            best=format_time(correction.best_us),
            box=box_out(correction.box),
            at=format_time(correction.at_us),
            by=name_actor(self.users, caller.tenant, correction.actor),
        )


def _right_class(given: CorrectEvent) -> str | None:
    if given.dismissed == (given.right_class is not None):
        raise InvalidField("class", "give either the right class, or dismissed: true")
    label = given.right_class and given.right_class.strip().lower()
    if label is not None and label not in _RIGHT_CLASSES:
        raise InvalidField("class", f"give one of {', '.join(_RIGHT_CLASSES)}")
    return label
