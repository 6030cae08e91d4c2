"""Adds and changes cameras for a caller, within the networks that it may reach."""

from collections.abc import Awaitable, Callable, Container
from dataclasses import dataclass
from typing import Annotated

from pydantic import AfterValidator, Field

from kilocam.cameras.setup.brands import brand_url
from kilocam.core.settings import MAX_WEIGHT, MIN_WEIGHT
from kilocam.core.types.api_model import ApiModel, CameraId
from kilocam.core.types.camera_options import CameraOptions, Transport
from kilocam.events import explain_unknown_class
from kilocam.fleet import (
    UNSET,
    Camera,
    CameraChange,
    CameraDetails,
    CameraInput,
    Fleet,
    InvalidField,
    OptionalName,
    Tags,
    id_from_name,
    parse_duration_field,
    share_login,
    with_login,
)
from kilocam.fleet.access import Caller
from kilocam.fleet.access.tenant_reach import NetworkGuard, address_check
from kilocam.fleet.camera_naming import check_name_is_free, free_id, load_names
from kilocam.fleet.removed_cameras import SameCamera, choose_camera_id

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
    str, Field(max_length=63, description="Do it at this site, whose `edge.allow` must be `admin`.")
]
_DETAILS = frozenset({"name", "groups", "labels", "classes"})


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
    same_camera: SameCamera = None

    def choose_id(self, removed: Container[str], prefix: str = "") -> str:
        """Its id, with the `prefix` of its site; raises `RemovedCameraId` and `InvalidField`."""
        if not self.id and not self.name:
            raise InvalidField("name", "the camera has neither a name nor an id: give it one")
        same_camera = self.same_camera if self.id else bool(self.same_camera)
        wanted = prefix + (self.id or id_from_name(self.name))
        return choose_camera_id(wanted, removed, same_camera=same_camera)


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


@dataclass(frozen=True, slots=True)
class CameraEditor:
    """`unmute` switches the notifications of a tenant's camera on."""

    fleet: Fleet
    networks: NetworkGuard
    unmute: Callable[[str, str], Awaitable[None]]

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
        removed = await self.fleet.removed_cameras(caller.tenant)
        id_ = given.choose_id(removed)
        others = await load_names(self.fleet, caller.tenant)
        if not given.id and id_ in others:  # that camera has another name now
            id_ = free_id(id_, {*others, *removed})
        camera = CameraInput(
            id=id_,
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
        if given.name:
            check_name_is_free(others.values(), given.name, given.groups)
        returns = camera.id in removed
        added = await self.fleet.add_camera(
            caller.tenant, camera, actor=caller.actor, same_camera=returns
        )
        self.networks.note_change(caller.tenant)
        details = CameraDetails(id=added.id)
        if returns:  # its viewers depend on its groups
            details = await self.fleet.documents.get_or(caller.tenant, details)
            await self.unmute(caller.tenant, added.id)
        described = given.model_dump(include=set(_DETAILS), exclude_defaults=True)
        await self.fleet.documents.put(caller.tenant, details.replace(**described))
        return added

    async def store_change(self, caller: Caller, given: ChangeCamera) -> Camera:
        """Change a camera; its groups apply after the next refresh of the users."""
        changed = given.model_fields_set
        if (given.user or given.password or given.brand) and "url" not in changed:
            raise InvalidField("url", "a new login or brand needs the address, too")
        change = _change(given)
        described = {name: getattr(given, name) for name in _DETAILS & changed}
        if "name" in changed:
            others = await load_names(self.fleet, caller.tenant)
            if (own := others.pop(given.id, None)) and given.name != own.name:
                groups = given.groups if "groups" in changed else own.groups
                check_name_is_free(others.values(), given.name or given.id, groups)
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
            await self.fleet.documents.change_or(
                caller.tenant, CameraDetails(id=given.id), lambda old: old.replace(**described)
            )
        return camera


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
