"""Endpoints on cameras, with their state."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from typing import Annotated

from pydantic import Field

from kilocam.alerts.notifications.muted_cameras import set_muted
from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.cameras.setup.camera_editor import AddCamera, CameraEditor, ChangeCamera, SetupSite
from kilocam.core import CameraKey, format_duration, format_time
from kilocam.core.types.api_model import ApiModel, CameraId, Nothing, PagedList, SpanOut, WholeList
from kilocam.core.types.camera_options import CameraOptions
from kilocam.core.types.reported_status import (
    IMPORTED_REASON,
    IMPORTED_STATE,
    OFF_REASON,
    OFF_STATE,
    UNREPORTED,
    CameraStatusSource,
    ReportedCameraStatus,
)
from kilocam.events.imported_ranges import ImportedExtent
from kilocam.events.visibility.mask_access import redact_urls_for
from kilocam.fleet import Camera, CameraDetails, Fleet, FleetNotFound, Role
from kilocam.fleet.access import Caller, Reach, sees_unmasked
from kilocam.fleet.access.tenant_reach import NetworkGuard, address_check
from kilocam.fleet.accounts import UserDirectory
from kilocam.fleet.site_cameras import site_of_address
from kilocam.sites.regions.imported_times import ImportedTimes

Limit = Annotated[int, Field(ge=1, le=500, description="Largest number of items.")]


class CameraFaultOut(ApiModel):
    """A fault that lasts, such as a frozen picture."""

    label: Annotated[str, Field(alias="class", description="Class of its event.")]
    text: str
    start: str
    event_id: str


class CameraStatusOut(ApiModel):
    """The state of a camera."""

    state: str
    since: Annotated[
        str | None, Field(description="Start of the recording or of the outage, not of a retry.")
    ]
    reason: str
    bitrate_bps: int
    fps: float
    last_packet_at: str | None
    faults: tuple[CameraFaultOut, ...] = ()
    transport: Annotated[
        str, Field(description="Transport in use, such as `tcp`, `udp+tls+srtp` or `websocket`.")
    ] = ""
    lost_packets: Annotated[
        int, Field(description="Packets that UDP has lost since the start of the recorder.")
    ] = 0
    pipeline: Annotated[str, Field(description="GStreamer pipeline, if the camera needs one.")] = ""
    sub_stream_problem: Annotated[
        str, Field(description="Why the main stream is analysed in place of the sub stream.")
    ] = ""
    cause: Annotated[
        str, Field(description="Why it is not recorded: the cause of its gap, if that is known.")
    ] = ""


class PipelineOut(ApiModel):
    """The GStreamer pipeline of a camera."""

    launch: Annotated[str, Field(description="Launch line for `gst-launch-1.0`.")]
    graph: Annotated[
        str, Field(description="Present elements, links, caps and states in DOT format.")
    ]


class ImportedFootageOut(SpanOut):
    """From when to when a camera has footage from files; there may be gaps."""

    last_start: Annotated[str, Field(description="Start of the last stretch without a gap.")]


class CameraOut(CameraOptions, ApiModel):
    """A camera. Its URL has no password; viewers see the host only."""

    id: str
    name: Annotated[str, Field(description="Name for people; the id if it has none.")]
    groups: list[str]
    labels: list[str]
    classes: list[str]
    tenant: str
    url: str
    detect_url: str
    transport: str
    keep: str | None
    enabled: bool
    weight: float
    declared: bool
    version: int
    created: str
    updated: str
    status: CameraStatusOut
    site: Annotated[str, Field(description="Its site, if that answers requests from here.")] = ""
    site_allows: Annotated[str, Field(description="That site's `edge.allow`.")] = ""
    has_address: Annotated[
        bool, Field(description="False: it only has imported footage, and is not recorded.")
    ] = True
    imported: ImportedFootageOut | None = None


class CameraList(PagedList[CameraOut]):
    """A page of cameras."""


class RemovedCameraOut(ApiModel):
    """A removed camera. Only the same camera gets its id again."""

    id: str
    name: Annotated[str, Field(description="Name for people; the id if it had none.")]
    url: str
    site: Annotated[str, Field(description="Its site, if it had one.")]
    removed: str


class RemovedCameraList(WholeList[RemovedCameraOut]):
    """All removed cameras, newest first."""


class CameraStateOut(ApiModel):
    """A camera's id and state."""

    id: str
    status: CameraStatusOut


class FleetStatusOut(PagedList[CameraStateOut]):
    """A page of the states of recorded cameras."""


class ListCameras(ApiModel):
    """A page of cameras."""

    cursor: str | None = None
    limit: Limit = 100


class ListStates(ApiModel):
    """A page of states."""

    cursor: str | None = None
    limit: Limit = 500


class OneCamera(ApiModel):
    """A camera."""

    id: CameraId


class RestoreCamera(OneCamera):
    """An earlier version of a camera."""

    version: Annotated[int, Field(ge=1, lt=2**31)]
    site: SetupSite = ""


_NO_DETAILS = CameraDetails(id="")
_UNKNOWN = CameraStatusOut(
    state="unknown", since=None, reason=UNREPORTED, bitrate_bps=0, fps=0.0, last_packet_at=None
)
_OFF = _UNKNOWN.model_copy(update={"state": OFF_STATE, "reason": OFF_REASON})
_WITHOUT_ADDRESS = _UNKNOWN.model_copy(update={"state": IMPORTED_STATE, "reason": IMPORTED_REASON})


@dataclass(eq=False, repr=False)
class CameraEndpoints(EndpointSet):
    """The endpoints on cameras."""

    fleet: Fleet
    states: CameraStatusSource
    users: UserDirectory
    networks: NetworkGuard
    imported: ImportedTimes | None = None

    def __post_init__(self) -> None:
        unmute = partial(set_muted, self.fleet.documents, muted=False)
        self.editor = CameraEditor(self.fleet, self.networks, unmute)

    @endpoint(
        name="list_cameras",
        summary="List the cameras with their state.",
        method="GET",
        path="/v1/cameras",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        runs="camera_list",
        tool=True,
    )
    async def list(self, caller: Caller, given: ListCameras) -> CameraList:
        """A page of the tenant's cameras."""
        page = await self.fleet.cameras(
            caller.tenant, cursor=given.cursor, limit=given.limit, only=caller.principal.cameras
        )
        items = [*await self._show_all(caller, page.items)]
        return CameraList(items=items, next_cursor=page.next_cursor)

    @endpoint(
        name="add_camera",
        summary="Add a camera and record it.",
        method="POST",
        path="/v1/cameras",
        needs=Role.OPERATOR,
        runs="camera_addition",
        status=201,
    )
    async def add(self, caller: Caller, given: AddCamera) -> CameraOut:
        """A new camera."""
        camera = await self.editor.store_new(caller, given)
        await self.users.refresh(caller.tenant)
        return await self._show(caller, camera)

    @endpoint(
        name="get_status",
        summary="Get the state of all recorded cameras; works without the database.",
        method="GET",
        path="/v1/status",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def status(self, caller: Caller, given: ListStates) -> FleetStatusOut:
        """Recorded cameras by id; works without the database."""
        figures = await self.states.figures()
        after = given.cursor or ""
        keys = sorted(k for k in figures if k.tenant == caller.tenant and k.camera > after)
        keys = [key for key in keys if caller.principal.sees(key.camera)]
        shown = keys[: given.limit]
        return FleetStatusOut(
            items=[
                CameraStateOut(id=key.camera, status=_status_out(caller, figures[key]))
                for key in shown
            ],
            next_cursor=shown[-1].camera if len(keys) > len(shown) else None,
        )

    @endpoint(
        name="get_camera",
        summary="Get the settings and the state of a camera.",
        method="GET",
        path="/v1/cameras/{id}",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="camera",
        tool=True,
    )
    async def get(self, caller: Caller, given: OneCamera) -> CameraOut:
        """One camera."""
        return await self._show(caller, await self.fleet.camera(caller.tenant, given.id))

    @endpoint(
        name="get_pipeline",
        summary="Get the GStreamer pipeline of a camera as a graph.",
        method="GET",
        path="/v1/cameras/{id}/pipeline",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
    )
    async def pipeline(self, caller: Caller, given: OneCamera) -> PipelineOut:
        """The pipeline of a recorded camera; works without the database."""
        key = CameraKey(caller.tenant, given.id)
        graph = await self.states.graph(key)
        figures = (await self.states.figures()).get(key)
        if not graph or figures is None:
            raise FleetNotFound(
                f"no pipeline runs for camera {given.id!r} now; only recorded cameras without RTSP "
                "have one"
            )
        return PipelineOut(launch=figures.pipeline, graph=graph)

    @endpoint(
        name="change_camera",
        summary="Change a camera.",
        method="PATCH",
        path="/v1/cameras/{id}",
        needs=Role.OPERATOR,
        runs="camera_change",
    )
    async def change(self, caller: Caller, given: ChangeCamera) -> CameraOut:
        """Change a camera; return its new settings."""
        camera = await self.editor.store_change(caller, given)
        await self.users.refresh(caller.tenant)
        return await self._show(caller, camera)

    @endpoint(
        name="remove_camera",
        summary="Remove a camera; its footage stays until its retention ends.",
        method="DELETE",
        path="/v1/cameras/{id}",
        needs=Role.OPERATOR,
        runs="camera_removal",
        status=204,
    )
    async def remove(self, caller: Caller, given: OneCamera) -> Nothing:
        """Remove a camera; its footage stays."""
        await self.fleet.remove_camera(caller.tenant, given.id, actor=caller.actor)
        self.networks.note_change(caller.tenant)
        return Nothing()

    @endpoint(
        name="list_removed_cameras",
        summary="List the removed cameras, whose ids no new camera gets.",
        method="GET",
        path="/v1/removed-cameras",
        needs=Role.OPERATOR,
    )
    async def list_removed(self, caller: Caller, _given: Nothing) -> RemovedCameraList:
        """Also those whose footage has expired: their masks and permissions stay."""
        return RemovedCameraList(
            items=[
                RemovedCameraOut(
                    id=each.id,
                    name=each.name or each.id,
                    url=each.url,
                    site=site_of_address(each.url),
                    removed=format_time(each.removed_us),
                )
                for each in (await self.fleet.removed_cameras(caller.tenant)).values()
            ]
        )

    @endpoint(
        name="restore_camera",
        summary="Undo a change or the removal of a camera; name, groups and classes stay.",
        method="POST",
        path="/v1/cameras/{id}/restore",
        needs=Role.OPERATOR,
        runs="camera_restoration",
    )
    async def restore(self, caller: Caller, given: RestoreCamera) -> CameraOut:
        """Return to an earlier version, with its password."""
        check = address_check(self.networks, caller)
        camera = await self.fleet.restore_camera(
            caller.tenant, given.id, given.version, actor=caller.actor, check=check
        )
        self.networks.note_change(caller.tenant)
        return await self._show(caller, camera)

    async def _show(self, caller: Caller, camera: Camera) -> CameraOut:
        return (await self._show_all(caller, [camera]))[0]

    async def _show_all(self, caller: Caller, cameras: Sequence[Camera]) -> Sequence[CameraOut]:
        figures, details = await self.states.figures(), self.users.cameras(caller.tenant)
        extents = {}
        if self.imported and not caller.principal.live_only:
            states = {each.id: figures.get(each.key) for each in cameras}
            films = [id_ for id_, each in states.items() if each and each.state == IMPORTED_STATE]
            extents = await self.imported.extents(caller, list(states), films)
        return [
            _camera_out(
                caller, e, details.get(e.id, _NO_DETAILS), figures.get(e.key), extents.get(e.id)
            )
            for e in cameras
        ]


def _status_out(caller: Caller, figures: ReportedCameraStatus) -> CameraStatusOut:
    return CameraStatusOut(
        state=figures.state,
        since=format_time(figures.since_us),
        reason=redact_urls_for(caller, figures.reason),
        cause=figures.cause,
        bitrate_bps=figures.bitrate_bps,
        fps=round(figures.fps, 2),
        transport=figures.transport,
        lost_packets=figures.lost_packets,
        faults=tuple(
            CameraFaultOut(
                label=each.label,
                text=each.text,
                start=format_time(each.start_us),
                event_id=each.event,
            )
            for each in figures.faults
        ),
        last_packet_at=format_time(figures.last_packet_us) if figures.last_packet_us else None,
        pipeline=figures.pipeline if sees_unmasked(caller) else "",
        sub_stream_problem=redact_urls_for(caller, figures.sub_problem),
    )


def _camera_out(
    caller: Caller,
    camera: Camera,
    details: CameraDetails,
    figures: ReportedCameraStatus | None,
    extent: ImportedExtent | None,
) -> CameraOut:
    status = _UNKNOWN if figures is None else _status_out(caller, figures)
    if not camera.has_address:
        status = _WITHOUT_ADDRESS
    elif not camera.enabled and status.state != IMPORTED_STATE:  # a site's film is off here
        status = _OFF
    return CameraOut(
        id=camera.id,
        name=details.name or camera.id,
        groups=list(details.groups),
        labels=list(details.labels),
        classes=list(details.classes),
        tenant=camera.tenant,
        url=redact_urls_for(caller, camera.url),
        detect_url=redact_urls_for(caller, camera.detect_url),
        transport=camera.transport,
        **{
            **camera.options.model_dump(),
            "onvif_url": redact_urls_for(caller, camera.options.onvif_url),
        },
        keep=None if camera.keep_us is None else format_duration(camera.keep_us),
        enabled=camera.enabled,
        weight=camera.weight,
        declared=camera.declared,
        version=camera.version,
        created=format_time(camera.created_us),
        updated=format_time(camera.updated_us),
        status=status,
        has_address=status.state != IMPORTED_STATE,
        imported=_imported_out(extent) if extent else None,
    )


def _imported_out(extent: ImportedExtent) -> ImportedFootageOut:
    return ImportedFootageOut(
        start=format_time(extent.start_us),
        end=format_time(extent.end_us),
        last_start=format_time(extent.last_start_us),
    )
