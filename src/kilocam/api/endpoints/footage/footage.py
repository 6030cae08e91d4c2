"""Endpoints on footage: ranges, playlists, pictures, clips. They work without the database."""

import re
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Sequence
from contextlib import aclosing, asynccontextmanager, nullcontext
from datetime import UTC, datetime, tzinfo
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.footage.missing_footage import MissingFootage, find_missing_footage
from kilocam.api.view_params import FisheyeParams, ViewParams
from kilocam.core import HOUR_US, CameraKey, Gap, Span, format_time, now_us
from kilocam.core.operations import NewOperation
from kilocam.core.types.api_model import ApiModel, CameraId, Moment, RangeIn, SpanOut
from kilocam.events.cases.exports import EXPORT, ExportAnswer, Exports, while_masks_hold
from kilocam.events.visibility.audience import for_outside
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.visibility.mask_access import redact_urls_for
from kilocam.events.visibility.stream_choice import StreamParams, StreamRequest
from kilocam.fleet import Role
from kilocam.fleet.access import BinaryAnswer, Caller, Problem, Reach, SizedBody, check_time_order
from kilocam.fleet.access.long_calls import OperationStatus
from kilocam.recording.playback import (
    CONTENT_TYPE,
    MEDIA_PATH,
    Busy,
    ClipFile,
    NoFootage,
    NoPicture,
    NotPlayable,
    Playback,
    PlaybackError,
    ViewOptions,
)

MAX_FOOTAGE_US = 7 * 24 * HOUR_US
"""The endpoint reads every piece of the range, two per second."""
MAX_PLAYLIST_US = 24 * HOUR_US
"""A day's playlist has 21,600 entries already."""
MAX_TIMELAPSE_US = 31 * 24 * HOUR_US
_MAX_GAPS = 20
_HEADER_CHARACTERS = 1000
_PRIVATE = {"Cache-Control": "private, no-store"}
_CACHED = {"Cache-Control": "private, max-age=300", "Vary": "Cookie, Authorization"}
"""The next user of the same browser may have other masks."""


class ClipIn(ViewParams, RangeIn):
    """A camera, a range of time, and options for the picture."""


class PlaylistIn(ViewParams):
    """A camera and a range of time, which may be open."""

    id: CameraId
    start: Annotated[Moment, Field(alias="from", description="First moment (RFC 3339).")]
    end: Annotated[
        Moment | None,
        Field(alias="to", description="Last moment (RFC 3339). Without it, the playlist grows."),
    ] = None


class SnapshotIn(StreamParams, FisheyeParams):
    """A camera and a moment."""

    id: CameraId
    at: Annotated[
        Moment | None, Field(description="Moment (RFC 3339). Default: the newest picture.")
    ] = None
    width: Annotated[int | None, Field(ge=16, le=7680, description="Largest width in pixels.")] = (
        None
    )
    part: Annotated[
        str,
        Field(max_length=100, description="Part of the picture: x,y,width,height as fractions."),
    ] = ""
    key_frame: Annotated[
        bool,
        Field(
            description="Take the last key frame, up to 10 s earlier. That is faster, and with "
            "`at` a browser may cache it for 5 minutes."
        ),
    ] = False
    masked: Annotated[bool, Field(description="Apply masks and blur, as for viewers.")] = False


class TimelapseIn(FisheyeParams, RangeIn):
    """A range of time, and the duration of the time-lapse."""

    seconds: Annotated[
        float, Field(ge=1, le=120, description="Approximate duration of the time-lapse.")
    ] = 30


class GapOut(SpanOut):
    """A gap and its cause."""

    cause: str
    detail: str


class AwayOut(SpanOut):
    """Footage that cannot be read now."""

    detail: Annotated[str, Field(description="What does not answer, and why.")]


class FootageOut(ApiModel):
    """Every second of the range: recorded, or in a gap with its cause."""

    ranges: list[SpanOut]
    gaps: list[GapOut]
    coverage: Annotated[float, Field(description="Recorded share of the range, up to now.")]
    at_site: Annotated[
        list[SpanOut],
        Field(
            description="Ranges that are stored at the camera's site only. `fetch_footage` fetches "
            "them."
        ),
    ]
    away: Annotated[
        list[AwayOut],
        Field(
            description="Ranges on a machine or in an object store that does not answer. They are "
            "no gaps, and can be played when it is back."
        ),
    ]
    key_frames_only: Annotated[
        list[SpanOut],
        Field(description="Parts of `ranges` of which retention has left only key frames."),
    ]


_Guard = Callable[[AsyncGenerator[bytes]], AsyncGenerator[bytes]]


class FootageEndpoints(EndpointSet):
    """The endpoints on footage; file names have the local time of the tenant."""

    def __init__(
        self,
        playback: Playback,
        cameras: CameraLookup,
        zone_of: Callable[[str], tzinfo] = lambda _tenant: UTC,
        exports: Exports | None = None,
    ) -> None:
        self._exports = exports
        self._playback = playback
        self._cameras = cameras
        self._zone_of = zone_of

    @endpoint(
        name="get_footage",
        summary="List the recorded ranges of a camera, and its gaps with their causes.",
        method="GET",
        path="/v1/cameras/{id}/footage",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="footage_ranges",
        tool=True,
    )
    async def footage(self, caller: Caller, given: RangeIn) -> FootageOut:
        """Ranges and gaps."""
        check_range(given.start, given.end, MAX_FOOTAGE_US)
        key = await self._cameras.key(caller.tenant, given.id)
        found = await self._playback.footage(key, given.start, given.end)
        return FootageOut(
            ranges=[span_out(span) for span in found.ranges],
            gaps=[_gap_out(caller, gap) for gap in found.gaps],
            coverage=round(found.coverage, 6),
            at_site=[span_out(span) for span in found.at_site],
            away=[
                AwayOut(**_gap_out(caller, gap).model_dump(exclude={"cause"})) for gap in found.away
            ],
            key_frames_only=[span_out(span) for span in found.key_frames_only],
        )

    @endpoint(
        name="get_playlist",
        summary="Get an HLS playlist of a range.",
        method="GET",
        path="/v1/cameras/{id}/hls/index.m3u8",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="media",
        media_type=CONTENT_TYPE,
    )
    async def playlist(self, caller: Caller, given: PlaylistIn) -> BinaryAnswer:
        """A playlist; a range without playable footage gives a problem."""
        end = given.start + MAX_PLAYLIST_US if given.end is None else given.end
        check_range(given.start, end, MAX_PLAYLIST_US)
        if given.end is None and now_us() - given.start > MAX_PLAYLIST_US:
            hours = MAX_PLAYLIST_US // HOUR_US
            raise Problem(
                422, "invalid", f"without 'to' a playlist begins at most {hours} h ago; give 'to'"
            )
        key, view = await self._cameras.view(caller, given.id)
        stream, shown = await self._stream(key, view, given, end)
        async with self._explain_gaps(caller, stream, given.start, end):
            text = await self._playback.playlist(
                stream, given.start, given.end, base=MEDIA_PATH, view=shown
            )
            if "#EXTINF" not in text:
                raise PlaybackError(
                    f"camera {given.id!r} has no footage to play from {format_time(given.start)} on"
                )
        return BinaryAnswer(content_type=CONTENT_TYPE, body=text.encode(), headers=_PRIVATE)

    @endpoint(
        name="get_snapshot",
        summary="Get the picture of a camera at a moment (JPEG).",
        method="GET",
        path="/v1/cameras/{id}/snapshot.jpg",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="media",
        tool=True,
        media_type="image/jpeg",
    )
    async def snapshot(self, caller: Caller, given: SnapshotIn) -> BinaryAnswer:
        """A picture."""
        with for_outside(caller.tenant) if given.masked else nullcontext():
            return await self._take_snapshot(caller, given)

    async def _take_snapshot(self, caller: Caller, given: SnapshotIn) -> BinaryAnswer:
        if caller.principal.live_only and given.at is not None:
            raise Problem(403, "forbidden", "a wall screen sees only the newest picture")
        key, view = await self._cameras.view(caller, given.id)
        moment = await self._cameras.cover_moment(caller, key) if given.at is None else given.at
        at = now_us() if moment is None else moment
        part = check_picture_part(given.part) if given.part else None
        span = None if moment is None else Span(start_us=at, end_us=at + 1)
        # A part is given in fractions of the main stream.
        wanted = "main" if part and given.stream == "auto" else given.stream
        stream, shown = await self._cameras.stream(
            StreamRequest(
                key=key, view=given.shown(view), stream=wanted, span=span, with_sound=False
            )
        )
        async with self._explain_gaps(caller, stream, at, at + 1):
            take = self._playback.preview if given.key_frame else self._playback.snapshot
            picture = await take(stream, moment, max_width=given.width, part=part, view=shown)
        await self._cameras.check_view(caller, key, view)  # decoding may have waited in a queue
        caching = _CACHED if given.key_frame and given.at is not None else _PRIVATE
        headers = {"Kilocam-Taken": format_time(picture.taken_us), **caching}
        return BinaryAnswer(content_type="image/jpeg", body=picture.data, headers=headers)

    def _starter[In: ClipIn | TimelapseIn](
        self, name: str, takes: type[In], call: Callable[[Caller, In], Awaitable[ExportAnswer]]
    ) -> Callable[[Caller, In], Awaitable[OperationStatus]] | None:
        if self._exports is None:
            return None
        return self._exports.starter(name, takes, call, self._prepare_export)

    async def _prepare_export(self, caller: Caller, given: ClipIn | TimelapseIn) -> NewOperation:
        longest_us = MAX_PLAYLIST_US if isinstance(given, ClipIn) else MAX_TIMELAPSE_US
        check_range(given.start, given.end, longest_us)
        given.shown((await self._cameras.view(caller, given.id))[1])
        name = self._name_file(caller, given)
        return NewOperation(EXPORT, title=name, cameras=[given.id], role=Role.VIEWER)

    def _name_file(self, caller: Caller, given: ClipIn | TimelapseIn) -> str:
        what = given.id if isinstance(given, ClipIn) else f"{given.id}_timelapse"
        return _file_name(what, given.start, self._zone_of(caller.tenant))

    @endpoint(
        name="get_clip",
        summary="Get a range as an MP4 file.",
        method="GET",
        path="/v1/cameras/{id}/clip.mp4",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="media",
        tool=True,
        gives=BinaryAnswer,
        media_type="video/mp4",
        begin=lambda self: self._starter("clip", ClipIn, self.clip),
    )
    async def clip(self, caller: Caller, given: ClipIn) -> ExportAnswer:
        """An MP4 file, written while it is sent."""
        check_range(given.start, given.end, MAX_PLAYLIST_US)
        key, view = await self._cameras.view(caller, given.id)
        stream, shown = await self._stream(key, view, given, given.end)
        guard = self._guard(caller, key, view, given)
        async with self._explain_gaps(caller, stream, given.start, given.end):
            made = await self._playback.clip(stream, given.start, given.end, shown)
        headers = file_headers(given.id, given.start, self._zone_of(caller.tenant))
        headers |= _left_out((await self._find_missing(stream, given)).note, *made.left_out)
        body = guard(made.chunks)

        async def sized() -> SizedBody | None:
            file = await self._playback.clip_file(stream, given.start, given.end, shown)
            return _sized(file, guard)

        return ExportAnswer(
            content_type=made.mime,
            body=body,
            headers=headers,
            sized=sized,
            masks=view.masks,
            file_name=self._name_file(caller, given),
            progress=lambda _: made.progress.made_s * 1e6 / (given.end - given.start),
        )

    @endpoint(
        name="get_timelapse",
        summary="Get a time-lapse of up to 31 days as an MP4 file without sound.",
        method="GET",
        path="/v1/cameras/{id}/timelapse.mp4",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="media",
        gives=BinaryAnswer,
        media_type="video/mp4",
        begin=lambda self: self._starter("timelapse", TimelapseIn, self.timelapse),
    )
    async def timelapse(self, caller: Caller, given: TimelapseIn) -> ExportAnswer:
        """An MP4 file, written while it is sent."""
        check_range(given.start, given.end, MAX_TIMELAPSE_US)
        key, view = await self._cameras.view(caller, given.id)
        guard = self._guard(caller, key, view, given)
        async with self._explain_gaps(
            caller, key, max(given.start, given.end - MAX_FOOTAGE_US), given.end
        ):
            if (missing := await self._find_missing(key, given)).is_all:
                raise PlaybackError(f"camera {key.camera!r} has no footage in this time")
            made = await self._playback.timelapse(
                key, given.start, given.end, given.seconds, given.shown(view)
            )
        body = guard(made.chunks)
        headers = file_headers(f"{given.id}_timelapse", given.start, self._zone_of(caller.tenant))
        headers |= _left_out(missing.note, *made.left_out)

        async def sized() -> SizedBody | None:
            file = await self._playback.timelapse_file(
                key, given.start, given.end, given.seconds, given.shown(view)
            )
            return _sized(file, guard)

        return ExportAnswer(
            content_type=made.mime,
            body=body,
            headers=headers,
            sized=sized,
            masks=view.masks,
            file_name=self._name_file(caller, given),
            progress=lambda _: made.progress.made_s / given.seconds,
        )

    async def _find_missing(self, key: CameraKey, given: RangeIn) -> MissingFootage:
        span = Span(start_us=given.start, end_us=given.end)
        return await find_missing_footage(self._playback, key, span)

    async def _stream(
        self, key: CameraKey, view: ViewOptions, given: ClipIn | PlaylistIn, end_us: int
    ) -> tuple[CameraKey, ViewOptions]:
        span = Span(start_us=given.start, end_us=end_us)
        return await self._cameras.stream(
            StreamRequest(
                key=key,
                view=given.shown(view),
                stream=given.stream,
                span=span,
                takes_h265=given.h265 == "yes",
            )
        )

    def _guard(self, caller: Caller, key: CameraKey, view: ViewOptions, given: RangeIn) -> _Guard:
        """Ends a download when its masks change, or when some of its time is erased."""
        check = self._playback.erasure_check(key, given.start, given.end)

        async def guard(chunks: AsyncGenerator[bytes]) -> AsyncGenerator[bytes]:
            async with aclosing(while_masks_hold(self._cameras, caller, key, view, chunks)) as held:
                async for chunk in held:
                    check()
                    yield chunk

        return guard

    @asynccontextmanager
    async def _explain_gaps(
        self, caller: Caller, key: CameraKey, from_us: int, to_us: int
    ) -> AsyncIterator[None]:
        """Add the gaps of the range to errors about missing footage."""
        try:
            yield
        except Busy, NoPicture, NotPlayable:
            raise
        except NoFootage as error:
            raise _no_footage(caller, str(error), [error.gap]) from None
        except PlaybackError as error:
            found = await self._playback.footage(key, from_us, to_us)
            gaps = (*found.away, *found.gaps)[:_MAX_GAPS]
            causes = ", ".join(sorted({gap.cause for gap in gaps}))
            reason = f" ({causes})" if causes else ""
            if found.at_site:
                reason = ": it is at the camera's site, from where it can be fetched"
            if found.away:
                reason = f": it was recorded, but {found.away[0].detail}"
            raise _no_footage(caller, f"{error}{reason}", gaps) from None


def _left_out(*notes: str) -> dict[str, str]:
    """The header that says what a file lacks, if it lacks anything."""
    text = "; ".join(filter(None, notes))
    return {"Kilocam-Left-Out": header_text(text)} if text else {}


def _sized(file: ClipFile | None, guard: _Guard) -> SizedBody | None:
    if file is None:
        return None
    return SizedBody(size=file.size, etag=file.etag, read=lambda *part: guard(file.chunks(*part)))


def file_headers(what: str, from_us: int, zone: tzinfo = UTC) -> dict[str, str]:
    """Headers of an MP4 file with a name such as gate_20261128T220005+0100."""
    name = _file_name(what, from_us, zone)
    return {"Content-Disposition": f'inline; filename="{name}"', **_PRIVATE}


def _file_name(what: str, from_us: int, zone: tzinfo) -> str:
    began = f"{datetime.fromtimestamp(from_us // 1_000_000, zone):%Y%m%dT%H%M%S%z}"
    return f"{what}_{began.replace('+0000', 'Z')}.mp4"


def check_range(from_us: int, to_us: int, longest_us: int) -> None:
    """Raise 422 for a range that is reversed or too long."""
    check_time_order(from_us, to_us)
    if to_us - from_us > longest_us:
        hours = longest_us // HOUR_US
        raise Problem(422, "invalid", f"the range is longer than {hours} h; ask for parts of it")


def parse_picture_part(text: str) -> tuple[float, float, float, float] | None:
    """x,y,width,height as fractions of a picture; None if `text` is not valid."""
    try:
        x, y, width, height = map(float, text.split(","))
    except ValueError:
        return None
    within = 0 <= x < 1 and 0 <= y < 1 and 0 < width <= 1 and 0 < height <= 1
    return (x, y, width, height) if within else None


def check_picture_part(text: str) -> tuple[float, float, float, float]:
    """Like `parse_picture_part`, but raise 422."""
    part = parse_picture_part(text)
    if part is None:
        raise Problem(
            422,
            "invalid",
            f"part: {text!r} is not x,y,width,height as fractions of the picture, such as "
            "'0.5,0,0.5,1' for its right half",
        )
    return part


def header_text(text: str) -> str:
    """`text` for a header: names of codecs come from the camera and may have any character."""
    return re.sub(r"[^ -~]", "?", text)[:_HEADER_CHARACTERS]


def _no_footage(caller: Caller, text: str, gaps: Sequence[Gap]) -> Problem:
    shown = [_gap_out(caller, gap).model_dump() for gap in gaps]
    return Problem(404, "no-footage", redact_urls_for(caller, text), gaps=shown)


def span_out(span: Span) -> SpanOut:
    """A range in the form of the API."""
    return SpanOut(start=format_time(span.start_us), end=format_time(span.end_us))


def _gap_out(caller: Caller, gap: Gap) -> GapOut:
    return GapOut(
        start=format_time(gap.start_us),
        end=format_time(gap.end_us),
        cause=gap.cause,
        detail=redact_urls_for(caller, gap.detail),
    )
