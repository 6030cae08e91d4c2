"""Chooses which of a camera's streams a caller gets.

Masks are drawn on the main stream. A sub stream may show another part of the scene, so callers to
whom masks apply never get it.
"""

from dataclasses import dataclass, replace
from typing import Annotated, Literal, Protocol

from pydantic import Field

from kilocam.core import CameraKey, Span, now_us
from kilocam.core.types.api_model import ApiModel
from kilocam.core.types.geometry import Box
from kilocam.core.types.reported_status import CameraStatusSource
from kilocam.fleet.access import Problem
from kilocam.recording.playback import Playback, ViewOptions
from kilocam.recording.types.sub_streams import StreamFit, sub_stream_key

STORED_AFTER_US = 3_000_000
"""Footage of this age can be read from both streams."""
_MAX_MISSING_US = 5_000_000
"""The sub stream may lack this much of a requested range, because the two streams never connect at
the same moment."""
_LOW_BYTES_PER_S = 500_000 / 8
"""The highest data rate that counts as `quality=low`, including audio and packet headers."""
_MEASURED_US = 10_000_000


class StreamParams(ApiModel):
    """The choice of a stream."""

    stream: Annotated[
        Literal["main", "sub", "auto"],
        Field(
            description="`sub`: the camera's sub stream (`detect_url`). `auto`: the sub stream if "
            "it can stand in for the main one; it is then not converted for `quality=low`. Nor is "
            "a main stream of up to 500 kbit/s."
        ),
    ] = "main"


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamFigures:
    """One stream, as its stored footage shows it."""

    codec: str = ""
    width: int = 0
    height: int = 0
    has_audio: bool = False
    fps: float = 0.0
    bytes_per_s: float = 0.0
    """The stream's data rate on disk, over the last minutes."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamReport:
    """Both streams of a camera; None is unknown."""

    main: StreamFigures
    sub: StreamFigures
    fit: StreamFit | None = None
    area: Box | None = None


class StreamReportSource(Protocol):
    """Examines stored footage."""

    async def report(self, key: CameraKey, at_us: int) -> StreamReport:
        """The streams of a camera at a moment."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamRequest:
    """What a caller wants to see of a camera."""

    key: CameraKey
    view: ViewOptions
    stream: str
    span: Span | None = None
    """The time range to play; None for live view."""
    with_sound: bool = True
    takes_h265: bool = False


@dataclass(frozen=True, slots=True)
class StreamChooser:
    """Chooses between a camera's main and sub stream for a request."""

    statuses: CameraStatusSource
    playback: Playback
    reports: StreamReportSource

    async def choose(self, request: StreamRequest) -> tuple[CameraKey, ViewOptions]:
        """The stream and view to play; raises a `Problem` if a demanded sub stream is not there."""
        key, view = request.key, request.view
        if request.stream == "sub":
            await self._check_sub_stream(request)
            return sub_stream_key(key), view
        if request.stream == "auto" and await self._can_stand_in(request):
            return sub_stream_key(key), replace(view, low=False)
        if request.stream == "auto" and view.low and not (view.hidden or view.flat):
            main = await self._measure_main(request)
            plain = replace(view, low=False, codecs=frozenset(["h265"] * request.takes_h265))
            if plain.keeps(main.codec, 0) and 0 < main.bytes_per_s <= _LOW_BYTES_PER_S:
                return key, plain
        return key, view

    async def _measure_main(self, request: StreamRequest) -> StreamFigures:
        """Measure the main stream at the range's start, so a growing playlist keeps its quality."""
        at_us = now_us() - STORED_AFTER_US
        if request.span and (spans := await self._recorded(request.key, request.span)):
            at_us = min(at_us, spans[0].start_us + _MEASURED_US, spans[0].end_us - 1)
        return (await self.reports.report(request.key, at_us)).main

    async def _check_sub_stream(self, request: StreamRequest) -> None:
        key, name = request.key, f"camera {request.key.camera!r}"
        if request.view.hidden:
            text = f"{name} has masks, which hold for its main stream; ask for stream=auto"
            raise Problem(403, "forbidden", text)
        if request.span is None:
            status = (await self.statuses.figures()).get(key)
            if status is None or status.sub_state != "recording":
                text = f"{name} sends no sub stream beside its main stream now; ask for stream=auto"
                raise Problem(404, "no-footage", text, gaps=[])
        elif not await self._recorded(sub_stream_key(key), request.span):
            text = (
                f"{name} has no footage of a sub stream at that time; it stays for more than an "
                'hour only with record = "both"'
            )
            raise Problem(404, "no-footage", text, gaps=[])

    async def _can_stand_in(self, request: StreamRequest) -> bool:
        key, view, at_us = request.key, request.view, now_us() - STORED_AFTER_US
        status = (await self.statuses.figures()).get(key)
        if view.hidden or view.flat or status is None or not status.sub_state:
            return False
        if request.span is None:
            if status.sub_state != "recording" or status.sub_problem:
                return False
        else:
            sub = await self._recorded(sub_stream_key(key), request.span)
            if not sub:
                return False
            if _length(await self._recorded(key, request.span)) - _length(sub) > _MAX_MISSING_US:
                return False
            at_us = min(at_us, (sub[0].start_us + sub[0].end_us) // 2)
        if not (view.low or request.with_sound):
            return True
        report = await self.reports.report(key, at_us)
        lacks_sound = request.with_sound and report.main.has_audio and not report.sub.has_audio
        # In place of a converted main stream it must fit the boxes, zones and lines drawn over it.
        return not lacks_sound and (
            not view.low or report.fit in (StreamFit.SAME, StreamFit.SQUEEZED)
        )

    async def _recorded(self, key: CameraKey, span: Span) -> tuple[Span, ...]:
        return (await self.playback.footage(key, span.start_us, span.end_us)).ranges


def _length(spans: tuple[Span, ...]) -> int:
    return sum(span.end_us - span.start_us for span in spans)
