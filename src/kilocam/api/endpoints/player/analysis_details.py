"""What analysis saw in a short time of a camera: tracks, and the pictures of each window."""

from collections.abc import Sequence
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.events.events import SightOut
from kilocam.core import MINUTE_US, Span, format_time, parse_time
from kilocam.core.types.api_model import ApiModel, RangeIn, SpanOut
from kilocam.core.types.camera_rules import Redactions, touches_mask
from kilocam.core.types.geometry import Box
from kilocam.core.types.rotation import masks_at
from kilocam.core.types.turned_away import masks_during
from kilocam.events.kinds.analysed_pictures import AnalysedPicture, JudgedBox, Verdict
from kilocam.events.kinds.analysis_results import SkipReason
from kilocam.events.reports.timeline.event_timeline import EventTimeline, ObjectTrack
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.window_pictures import ANALYSED, StoredWindow
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Problem, Reach, check_time_order

_MAX_MINUTES = 2
REMOVED = "removed"
"""The verdict of a box whose event no longer exists, as after a dismissal."""


class AnalysisDetailsIn(RangeIn):
    """A camera and a range of up to 2 minutes."""

    windows: Annotated[bool, Field(description="False: only the tracks.")] = True


class ObjectTrackOut(ApiModel):
    """The positions of an event's object in the range, and the nearest one on each side of it."""

    event_id: str
    label: Annotated[str, Field(alias="class")]
    sights: list[SightOut]


class JudgedBoxOut(ApiModel):
    """A box of the detector, and what became of it."""

    label: Annotated[str, Field(alias="class")]
    score: float
    box: Box
    verdict: Annotated[
        str, Field(description=f"One of {', '.join(Verdict)}; {REMOVED} if its event is gone.")
    ]
    event_id: Annotated[str, Field(description="Empty if it belongs to no event.")]


class AnalysedPictureOut(ApiModel):
    """A picture that analysis looked at."""

    at: str
    motion: Annotated[list[Box], Field(description="Areas that differ from the background.")]
    detector_ran: bool
    boxes: list[JudgedBoxOut]


class AnalysedWindowOut(SpanOut):
    """About two seconds of footage."""

    outcome: Annotated[
        str, Field(description=f"{ANALYSED}, or why it was skipped: {', '.join(SkipReason)}.")
    ]
    pictures: Annotated[
        list[AnalysedPictureOut] | None,
        Field(description="Null: they are no longer kept, or the analysis did not store them."),
    ]


class AnalysisDetailsOut(ApiModel):
    """Tracks and windows. A time without a window has no footage, or is not analysed yet."""

    tracks: list[ObjectTrackOut]
    windows: list[AnalysedWindowOut]
    masked: Annotated[bool, Field(description="Whatever touches a mask is left out for you.")]


class AnalysisDetailEndpoints(EndpointSet):
    """The endpoint that explains why an event opened, or why none did."""

    def __init__(self, timeline: EventTimeline, cameras: CameraLookup) -> None:
        self._timeline = timeline
        self._cameras = cameras

    @endpoint(
        name="get_analysis_details",
        summary="Get the tracks, motion and boxes of a moment, and why no event opened.",
        method="GET",
        path="/v1/cameras/{id}/analysis",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="analysis_details",
    )
    async def details(self, caller: Caller, given: AnalysisDetailsIn) -> AnalysisDetailsOut:
        """Stored results; no footage is read."""
        check_time_order(given.start, given.end)
        if given.end - given.start > _MAX_MINUTES * MINUTE_US:
            text = f"the range is longer than {_MAX_MINUTES} minutes; ask for parts of it"
            raise Problem(422, "invalid", text)
        key, view = await self._cameras.view(caller, given.id)
        span = Span(start_us=given.start, end_us=given.end)
        tracks = await self._timeline.tracks(key, span)
        windows = await self._timeline.windows(key, span) if given.windows else []
        pictures = (picture for each in windows for picture in each.pictures or ())
        named = {box.event_id for each in pictures for box in each.boxes if box.event_id}
        removed = await self._timeline.find_removed(key.tenant, named)
        details = AnalysisDetailsOut(
            tracks=[_track_out(each) for each in tracks],
            windows=[_window_out(each, removed) for each in windows],
            masked=False,
        )
        return redact_details(details, view.hidden)


def redact_details(details: AnalysisDetailsOut, hidden: Redactions) -> AnalysisDetailsOut:
    """Leave out whatever touches a mask. A blur hides no position, so it changes nothing."""
    if all(isinstance(each, str) for each in hidden):
        return details

    def is_shown(box: Sequence[float], at: str) -> bool:
        x, y, width, height = box
        at_us = parse_time(at)
        return not touches_mask((x, y, width, height), masks_at(masks_during(hidden, at_us), at_us))

    def redact_picture(picture: AnalysedPictureOut) -> AnalysedPictureOut:
        motion = [each for each in picture.motion if is_shown(each, picture.at)]
        boxes = [each for each in picture.boxes if is_shown(each.box, picture.at)]
        # A run of the detector without a visible cause would tell of motion under a mask.
        has_run = picture.detector_ran and bool(motion or boxes)
        return AnalysedPictureOut(at=picture.at, motion=motion, detector_ran=has_run, boxes=boxes)

    tracks = [
        track.model_copy(update={"sights": sights})
        for track in details.tracks
        if (sights := [each for each in track.sights if is_shown(each.box, each.at)])
    ]
    windows = [
        each.model_copy(update={"pictures": list(map(redact_picture, each.pictures))})
        if each.pictures
        else each
        for each in details.windows
    ]
    return AnalysisDetailsOut(tracks=tracks, windows=windows, masked=True)


def _track_out(track: ObjectTrack) -> ObjectTrackOut:
    sights = [
        SightOut(at=format_time(e.at_us), score=e.score, box=list(e.box)) for e in track.sights
    ]
    return ObjectTrackOut(event_id=track.event_id, label=track.label, sights=sights)


def _window_out(window: StoredWindow, removed: set[str]) -> AnalysedWindowOut:
    pictures = [_picture_out(each, removed) for each in window.pictures or ()]
    return AnalysedWindowOut(
        start=format_time(window.start_us),
        end=format_time(window.end_us),
        outcome=window.outcome,
        pictures=None if window.pictures is None else pictures,
    )


def _picture_out(picture: AnalysedPicture, removed: set[str]) -> AnalysedPictureOut:
    return AnalysedPictureOut(
        at=format_time(picture.at_us),
        motion=list(picture.motion),
        detector_ran=picture.has_detector_run,
        boxes=[_box_out(each, removed) for each in picture.boxes],
    )


def _box_out(box: JudgedBox, removed: set[str]) -> JudgedBoxOut:
    changes = {"verdict": REMOVED, "event_id": ""} if box.event_id in removed else {}
    return JudgedBoxOut(**{**box._asdict(), **changes})
