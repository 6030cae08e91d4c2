"""Endpoints that show a camera's ONVIF device, and the gaps that were filled from its SD card."""

from typing import Annotated, Literal

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.cameras.cameras import OneCamera
from kilocam.cameras.types.card_fills import CardFill, FillState
from kilocam.cameras.types.device_reports import DeviceReport, DeviceReports
from kilocam.core import CameraKey, GapCause, format_time
from kilocam.core.types.api_model import ApiModel, SpanOut
from kilocam.fleet import Fleet, Role
from kilocam.fleet.access import Caller, Reach

_NO_REPORT = (
    "no machine reports on this camera's ONVIF service yet; if that lasts, check the log of "
    "the process onvif-0"
)
_NO_CARD_REPORT = (
    "no machine reports on this camera's card yet; if that lasts, check the log of the process "
    "onvif-0"
)


class DeviceOut(ApiModel):
    """A camera's ONVIF device. Texts are from the camera, and empty until it has answered."""

    state: Annotated[
        Literal["off", "connecting", "connected", "failed"],
        Field(description="`off`: the camera has no `onvif_url`, or is paused."),
    ]
    problem: Annotated[
        str, Field(description="Why the device or its detections are missing; empty if all works.")
    ] = ""
    manufacturer: str = ""
    model: str = ""
    firmware: str = ""
    serial_number: str = ""
    features: Annotated[
        tuple[str, ...],
        Field(description="Its ONVIF services, such as `events`, `ptz` and `replay`."),
    ] = ()
    clock_offset_s: Annotated[
        float | None, Field(description="Seconds by which the camera's clock is ahead.")
    ] = None
    subscribed: Annotated[bool, Field(description="The camera delivers its detections.")] = False
    analysis: Annotated[
        Literal["usual", "fallback", "triggered", "replaced"],
        Field(
            description="How Kilocam detects objects now. `fallback`: as usual, although "
            "`camera_events` is `trigger` or `replace`, because the camera cannot be relied on."
        ),
    ] = "usual"


class CardFillOut(SpanOut):
    """A gap, and what the card had of it."""

    cause: GapCause
    state: Annotated[
        FillState,
        Field(
            description="`open`: the camera is still away. `waiting`: it is being filled, or is "
            "tried again later. `filled`, `partly` and `failed` are final."
        ),
    ]
    seconds: float
    filled_seconds: float
    by_clock: Annotated[
        bool,
        Field(
            description="No picture on the card matched the recorded ones, so the camera's clock "
            "decided where the footage lies."
        ),
    ]
    problem: Annotated[str, Field(description="Why footage is still missing.")]


class CardOut(ApiModel):
    """The filling of a camera's gaps from its SD card."""

    state: Annotated[
        Literal["off", "on", "unavailable"],
        Field(
            description="`off`: the camera lacks `onvif_url` or `fill_gaps`, or is paused. "
            "`unavailable`: it has no card, or does not answer."
        ),
    ]
    problem: Annotated[str, Field(description="Why no gap can be filled now.")] = ""
    waiting: Annotated[int, Field(description="Gaps that are not finished.")] = 0
    fills: Annotated[tuple[CardFillOut, ...], Field(description="The newest gaps first.")] = ()


class CameraDeviceEndpoints(EndpointSet):
    """The endpoints; `reports` come from the machines that record the cameras."""

    def __init__(self, fleet: Fleet, reports: DeviceReports) -> None:
        self._fleet = fleet
        self._reports = reports

    @endpoint(
        name="get_device",
        summary="Get a camera's ONVIF device: model, clock and detections.",
        method="GET",
        path="/v1/cameras/{id}/device",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
    )
    async def describe(self, caller: Caller, given: OneCamera) -> DeviceOut:
        """The last report about the camera."""
        camera = await self._fleet.camera(caller.tenant, given.id)
        if not camera.options.onvif_url or not camera.enabled:
            return DeviceOut(state="off")
        report = self._reports.get(CameraKey(caller.tenant, given.id))
        return describe_device(report, camera.options.camera_events)

    @endpoint(
        name="get_card",
        summary="Get the gaps that were filled from a camera's SD card.",
        method="GET",
        path="/v1/cameras/{id}/card",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
    )
    async def card(self, caller: Caller, given: OneCamera) -> CardOut:
        """The last report about the camera's card."""
        camera = await self._fleet.camera(caller.tenant, given.id)
        if not (camera.options.onvif_url and camera.options.fill_gaps and camera.enabled):
            return CardOut(state="off")
        report = self._reports.get(CameraKey(caller.tenant, given.id))
        if report is None or report.card is None:
            return CardOut(state="on", problem=_NO_CARD_REPORT)
        problem = report.card.problem or ("" if report.is_connected else report.problem)
        return CardOut(
            state="unavailable" if problem else "on",
            problem=problem,
            waiting=report.card.waiting,
            fills=tuple(map(_describe_fill, report.card.fills)),
        )


def describe_device(report: DeviceReport | None, camera_events: str) -> DeviceOut:
    """A report for the API; `camera_events` is the camera's setting."""
    analysis: Literal["usual", "fallback", "triggered", "replaced"] = "usual"
    if report is not None and report.is_relied_on:
        analysis = "triggered" if report.camera_events == "trigger" else "replaced"
    elif camera_events in ("trigger", "replace"):
        analysis = "fallback"
    if report is None:
        return DeviceOut(state="connecting", problem=_NO_REPORT, analysis=analysis)
    return DeviceOut(
        state="connected" if report.is_connected else "failed" if report.problem else "connecting",
        problem=report.problem,
        manufacturer=report.manufacturer,
        model=report.model,
        firmware=report.firmware,
        serial_number=report.serial_number,
        features=report.features,
        clock_offset_s=report.clock_offset_s,
        subscribed=report.is_subscribed,
        analysis=analysis,
    )


def _describe_fill(fill: CardFill) -> CardFillOut:
    return CardFillOut(
        start=format_time(fill.start_us),
        end=format_time(fill.end_us),
        cause=fill.cause,
        state=fill.state,
        seconds=round((fill.end_us - fill.start_us) / 1e6, 1),
        filled_seconds=round(fill.filled_us / 1e6, 1),
        by_clock=fill.is_by_clock,
        problem=fill.problem,
    )
