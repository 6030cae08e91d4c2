"""The endpoint that shows which stream of a camera costs what."""

from dataclasses import dataclass
from typing import Annotated, Literal

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.cameras.cameras import OneCamera
from kilocam.core import DAY_S, SITE_SCHEME, now_us, url_scheme
from kilocam.core.settings.rtsp import RtspSettings
from kilocam.core.types.api_model import ApiModel
from kilocam.core.types.reported_status import CameraStatusSource
from kilocam.events.visibility.mask_access import redact_urls_for
from kilocam.events.visibility.stream_choice import (
    STORED_AFTER_US,
    StreamFigures,
    StreamReportSource,
)
from kilocam.fleet import Camera, Fleet, Role
from kilocam.fleet.access import Caller, Reach
from kilocam.recording.types.sub_streams import StreamFit


class CameraStreamOut(ApiModel):
    """One stream of a camera. Figures are 0 while no footage of it is stored."""

    name: Literal["main", "sub"]
    state: Annotated[str, Field(description="`recording` while it arrives; `off`: not connected.")]
    reason: Annotated[str, Field(description="Its problem, if it has one.")]
    recorded: Annotated[bool, Field(description="It stays for the camera's retention.")]
    analysed: Annotated[bool, Field(description="Objects are detected in this stream now.")]
    codec: str
    width: Annotated[int, Field(description="In square pixels.")]
    height: int
    has_audio: bool
    fps: float
    bitrate_bps: Annotated[int, Field(description="On disk; the mean of the last ten minutes.")]
    bytes_per_day: Annotated[
        int, Field(description="Disk space for a day; 0 if the stream is not recorded.")
    ]


class CameraStreamsOut(ApiModel):
    """The streams of a camera."""

    items: list[CameraStreamOut]
    fit: Annotated[
        StreamFit | None,
        Field(
            description="How the sub stream shows the main stream's picture. Null without two "
            "streams, or if their pictures are dark or differ."
        ),
    ]
    area: Annotated[
        tuple[float, float, float, float] | None,
        Field(description="The sub stream's picture in the main one: x, y, width, height."),
    ]
    restream_urls: Annotated[
        list[str],
        Field(description="Empty while the restream is off. Replace `TOKEN` and `HOST` in them."),
    ] = Field(default_factory=list)


@dataclass(eq=False, repr=False)
class StreamEndpoints(EndpointSet):
    """The endpoint on the streams of a camera."""

    fleet: Fleet
    statuses: CameraStatusSource
    reports: StreamReportSource
    rtsp: RtspSettings

    @endpoint(
        name="get_streams",
        summary="List the main and the sub stream of a camera with their size and cost.",
        method="GET",
        path="/v1/cameras/{id}/streams",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="streams",
    )
    async def streams(self, caller: Caller, given: OneCamera) -> CameraStreamsOut:
        """The streams, with the figures of their newest footage."""
        camera = await self.fleet.camera(caller.tenant, given.id)
        status = (await self.statuses.figures()).get(camera.key)
        at_us = (status.last_packet_us if status else 0) or now_us()
        report = await self.reports.report(camera.key, at_us - STORED_AFTER_US)
        own = _Stream(report.main, status.state, status.reason) if status else _Stream(report.main)
        urls = self._restream_urls(camera)
        if not camera.detect_url:
            items = [own.out(caller, "main", recorded=True, analysed=own.plays)]
        elif camera.options.record == "sub":
            items = [
                _Stream(StreamFigures(), "off").out(caller, "main", recorded=False, analysed=False),
                own.out(caller, "sub", recorded=True, analysed=own.plays),
            ]
        else:
            sub = _Stream(report.sub)
            if status and status.sub_state and status.state != "unknown":
                sub = _Stream(report.sub, status.sub_state, status.sub_problem)
            works, is_recorded = sub.plays and not sub.reason, camera.options.record == "both"
            items = [
                own.out(caller, "main", recorded=True, analysed=own.plays and not works),
                sub.out(caller, "sub", recorded=is_recorded, analysed=own.plays and works),
            ]
            return CameraStreamsOut(
                items=items, fit=report.fit, area=report.area, restream_urls=urls
            )
        return CameraStreamsOut(items=items, fit=None, area=None, restream_urls=urls)

    def _restream_urls(self, camera: Camera) -> list[str]:
        has_two = camera.detect_url and camera.options.record != "sub"
        return [
            f"{scheme}://any:TOKEN@HOST:{listen.rpartition(':')[2]}/{camera.id}{stream}"
            for scheme, listen in (("rtsp", self.rtsp.listen), ("rtsps", self.rtsp.tls_listen))
            if listen and url_scheme(camera.url) != SITE_SCHEME
            for stream in (("", "/sub") if has_two else ("",))
        ]


@dataclass(frozen=True, slots=True)
class _Stream:
    figures: StreamFigures
    state: str = "unknown"
    reason: str = ""

    @property
    def plays(self) -> bool:
        return self.state == "recording"

    def out(
        self, caller: Caller, name: Literal["main", "sub"], *, recorded: bool, analysed: bool
    ) -> CameraStreamOut:
        figures = self.figures
        return CameraStreamOut(
            name=name,
            state=self.state,
            reason=redact_urls_for(caller, self.reason),
            recorded=recorded,
            analysed=analysed,
            codec=figures.codec,
            width=figures.width,
            height=figures.height,
            has_audio=figures.has_audio,
            fps=round(figures.fps, 1),
            bitrate_bps=round(8 * figures.bytes_per_s),
            bytes_per_day=round(figures.bytes_per_s * DAY_S) if recorded else 0,
        )
