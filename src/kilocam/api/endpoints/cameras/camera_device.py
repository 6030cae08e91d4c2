"""The endpoint that shows a camera's ONVIF device: brand, features, clock and detections."""

from typing import Annotated, Literal

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.cameras.cameras import OneCamera
from kilocam.cameras.types.device_reports import DeviceReport, DeviceReports
from kilocam.core import CameraKey
from kilocam.core.types.api_model import ApiModel
from kilocam.fleet import Fleet, Role
from kilocam.fleet.access import Caller, Reach

_NO_REPORT = (
    "no machine reports on this camera's ONVIF service yet; if that lasts, check the log of "
    "the process onvif-0"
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


class CameraDeviceEndpoints(EndpointSet):
    """The endpoint; `reports` come from the machines that record the cameras."""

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
