"""Endpoints on cameras, with their state."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Annotated

from pydantic import AfterValidator, Field

from kilocam.alerts.notifications.muted_cameras import set_muted
from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.cameras.setup.brands import brand_url
from kilocam.core import CameraKey, format_duration, format_time
from kilocam.core.settings import MAX_WEIGHT, MIN_WEIGHT
from kilocam.core.types.api_model import ApiModel, CameraId, Nothing
from kilocam.core.types.camera_options import CameraOptions, Transport
from kilocam.core.types.reported_status import (
    IMPORTED_REASON,
    IMPORTED_STATE,
    UNREPORTED,
    CameraStatusSource,
    ReportedCameraStatus,
)
from kilocam.events import explain_unknown_class
from kilocam.events.imported_ranges import ImportedExtent
from kilocam.events.visibility.mask_access import redact_urls_for, sees_unmasked
from kilocam.fleet import (
    UNSET,
    Camera,
    CameraChange,
    CameraDetails,
    CameraInput,
    Fleet,
    FleetConflict,
    FleetNotFound,
    InvalidField,
    OptionalName,
    Role,
    Tags,
    id_from_name,
    parse_duration_field,
    share_login,
    with_login,
)
from kilocam.fleet.access.caller import Caller, Reach
from kilocam.fleet.access.tenant_reach import NetworkGuard, address_check
from kilocam.fleet.accounts import UserDirectory
from kilocam.sites.regions.imported_times import ImportedTimes

DetectUrl = Annotated[
    str,
    Field(
        repr=False,
        max_length=2000,
        description="The sub stream, which is analysed in place of `url`.",
    ),
]
Keep = Annotated[
    str | None, Field(max_length=30, description="How long footage is stored, such as 30d.")
]
CameraWeight = Annotated[
    float,
    Field(
        ge=MIN_WEIGHT,
        le=MAX_WEIGHT,
        description="How often the camera is analysed if the machine is overloaded: 2 is twice "
        "as often as others.",
    ),
]
SetupSite = Annotated[
    str,
    Field(max_length=63, description="Do it at this site, whose `edge.allow` must be `admin`."),
]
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


class ImportedFootageOut(ApiModel):
    """From when to when a camera has footage from files; there may be gaps."""

    start: str
    end: str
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


class CameraList(ApiModel):
    """A page of cameras."""

    items: list[CameraOut]
    next_cursor: str | None


class CameraStateOut(ApiModel):
    """A camera's id and state."""

    id: str
    status: CameraStatusOut


class FleetStatusOut(ApiModel):
    """A page of the states of recorded cameras."""

    items: list[CameraStateOut]
    next_cursor: str | None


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


class CameraAddress(ApiModel):
    """An address, whole or in parts."""

    url: Annotated[
        str,
        Field(
            repr=False,
            max_length=2000,
            description="Address, such as rtsp://user:password@host/path; with `brand` the host.",
        ),
    ]
    brand: Annotated[str, Field(description="One of `list_brands`, which gives the path.")] = ""
    sub_stream: Annotated[bool, Field(description="With `brand`: the smaller stream.")] = False
    user: Annotated[str, Field(max_length=2000, description="Login, if it is not in `url`.")] = ""
    password: Annotated[str, Field(max_length=2000, repr=False)] = ""

    def full_url(self) -> str:
        """The address with path and login."""
        url = (
            brand_url(self.url, self.brand, sub_stream=self.sub_stream) if self.brand else self.url
        )
        return with_login(url, self.user, self.password)


def _check_classes(classes: tuple[str, ...]) -> tuple[str, ...]:
    for each in classes:
        if why := explain_unknown_class(each):
            raise ValueError(why)
    return classes


class DescribedCamera(CameraAddress):
    """An address, and the details that cameras of the settings file can have, too."""

    name: OptionalName = ""
    groups: Annotated[Tags, Field(description="Such as its site. Users get roles for groups.")] = ()
    labels: Annotated[Tags, Field(description="Further words to find it by.")] = ()
    classes: Annotated[
        Tags,
        AfterValidator(_check_classes),
        Field(description="Objects to detect. Default: `analysis.classes`."),
    ] = ()


class AddCamera(CameraOptions, DescribedCamera):
    """A new camera."""

    id: Annotated[str, Field(description="Unique in its tenant. Default: made from `name`.")] = ""
    detect_url: DetectUrl = ""
    transport: Transport = "auto"
    keep: Keep = None
    enabled: bool = True
    weight: CameraWeight = 1.0
    site: SetupSite = ""


class ChangeCamera(CameraOptions, DescribedCamera):
    """Changed fields of a camera; all others stay."""

    id: CameraId
    url: Annotated[str, Field(repr=False, max_length=2000)] = ""
    detect_url: DetectUrl = ""
    transport: Transport = "auto"
    keep: Keep = None
    enabled: bool = True
    weight: CameraWeight = 1.0
    version: Annotated[int | None, Field(description="Version of the camera that you changed.")] = (
        None
    )


class RestoreCamera(OneCamera):
    """An earlier version of a camera."""

    version: Annotated[int, Field(ge=1, lt=2**31)]
    site: SetupSite = ""


_DETAILS = frozenset({"name", "groups", "labels", "classes"})
_NO_DETAILS = CameraDetails(id="")
_UNKNOWN = CameraStatusOut(
    state="unknown", since=None, reason=UNREPORTED, bitrate_bps=0, fps=0.0, last_packet_at=None
)
_WITHOUT_ADDRESS = _UNKNOWN.model_copy(update={"state": IMPORTED_STATE, "reason": IMPORTED_REASON})


@dataclass(eq=False, repr=False)
class CameraEndpoints(EndpointSet):
    """The endpoints on cameras."""

    fleet: Fleet
    states: CameraStatusSource
    users: UserDirectory
    networks: NetworkGuard
    imported: ImportedTimes | None = None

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
        camera = await self.store_new(caller, given)
        await self.users.refresh(caller.tenant)
        return await self._show(caller, camera)

    async def check_reach(self, caller: Caller, given: AddCamera | ChangeCamera) -> None:
        """Refuse new addresses that are closed to the caller; stores nothing."""
        if (check := address_check(self.networks, caller)) is None:
            return
        if isinstance(given, AddCamera):
            await check((given.full_url(), given.detect_url))
        else:
            await self.fleet.check_change(caller.tenant, given.id, _change(given), check)

    async def store_new(self, caller: Caller, given: AddCamera) -> Camera:
        """Add a camera; its groups apply after the next refresh of the users."""
        if not given.id and not given.name:
            raise InvalidField("name", "the camera has neither a name nor an id: give it one")
        camera = CameraInput(
            id=given.id or id_from_name(given.name),
            url=given.full_url(),
            detect_url=share_login(given.full_url(), given.detect_url),
            transport=given.transport,
            options=given.options,
            keep_us=_keep(given.keep),
            enabled=given.enabled,
            weight=given.weight,
            restricted=not caller.is_owner,
        )
        await self.check_reach(caller, given)
        added = await self.fleet.add_camera(caller.tenant, camera, actor=caller.actor)
        self.networks.note_change(caller.tenant)
        details = CameraDetails(id=added.id, **given.model_dump(include=set(_DETAILS)))
        await self.fleet.documents.put(caller.tenant, details)
        await set_muted(self.fleet.documents, caller.tenant, added.id, muted=False)  # a reused id
        return added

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
        camera = await self.store_change(caller, given)
        await self.users.refresh(caller.tenant)
        return await self._show(caller, camera)

    async def store_change(self, caller: Caller, given: ChangeCamera) -> Camera:
        """Change a camera; its groups apply after the next refresh of the users."""
        changed = given.model_fields_set
        if (given.user or given.password or given.brand) and "url" not in changed:
            raise InvalidField("url", "a new login or brand needs the address, too")
        change = _change(given)
        described = {name: getattr(given, name) for name in _DETAILS & changed}
        if described and change == CameraChange():  # also for cameras of the settings file
            camera = await self.fleet.camera(caller.tenant, given.id)
        else:
            camera = await self.fleet.update_camera(
                caller.tenant,
                given.id,
                change,
                actor=caller.actor,
                expected=given.version,
                check=address_check(self.networks, caller),
            )
            self.networks.note_change(caller.tenant)
        if described:
            documents = self.fleet.documents
            with suppress(FleetConflict):
                await documents.put(caller.tenant, CameraDetails(id=given.id), replace=False)
            await documents.change(
                caller.tenant, CameraDetails, given.id, lambda old: old.replace(**described)
            )
        return camera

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


def _change(given: ChangeCamera) -> CameraChange:
    changed = given.model_fields_set
    return CameraChange(
        url=given.full_url() if "url" in changed else UNSET,
        detect_url=given.detect_url if "detect_url" in changed else UNSET,
        transport=given.transport if "transport" in changed else UNSET,
        options=given.model_dump(include=changed & CameraOptions.model_fields.keys()),
        keep_us=_keep(given.keep) if "keep" in changed else UNSET,
        enabled=given.enabled if "enabled" in changed else UNSET,
        weight=given.weight if "weight" in changed else UNSET,
    )


def _keep(text: str | None) -> int | None:
    return None if text is None else parse_duration_field("keep", text)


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
    status = status if camera.has_address else _WITHOUT_ADDRESS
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
        **camera.options.model_dump()
        | {"onvif_url": redact_urls_for(caller, camera.options.onvif_url)},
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
