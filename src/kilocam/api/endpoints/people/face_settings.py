"""Endpoints that switch faces on for chosen cameras. There is no other way to do that."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, RegionalAnswer, endpoint
from kilocam.core import format_time, now_us
from kilocam.core.languages import current_language, translate, use_language
from kilocam.core.types.api_model import ApiModel
from kilocam.events.visibility.camera_lookup import CameraLookup, permitted_cameras
from kilocam.fleet import Fleet, InvalidField, Role
from kilocam.fleet.access import Caller
from kilocam.fleet.people.types import FaceSettings
from kilocam.sites.people.copies import SitePeople

_MAX_CAMERAS = 1000
_CAMERAS = Field(max_length=_MAX_CAMERAS, description="All cameras whose faces are compared.")
_VIEWERS = Field(description="Viewers see names too, unless a mask or a blur hides the person.")
_OUTPUTS = Field(description="Outputs, such as MQTT and Home Assistant, get faces and names.")


class InLanguage(ApiModel):
    """The language of texts for people."""

    language: Annotated[
        str, Field(max_length=8, description="Such as `de`. Default: that of the site.")
    ] = ""


class SetFaceSettings(ApiModel):
    """The settings to change; the others stay."""

    cameras: Annotated[tuple[str, ...] | None, _CAMERAS] = None
    viewers_see_names: Annotated[bool | None, _VIEWERS] = None
    outputs_get_names: Annotated[bool | None, _OUTPUTS] = None
    accept_notice: Annotated[
        bool, Field(description="You accept `notice` of GET /v1/faces. Each new camera needs it.")
    ] = False


class FaceSettingsOut(RegionalAnswer):
    """Where faces are compared, and who sees names beside operators."""

    cameras: Annotated[list[str], _CAMERAS]
    viewers_see_names: Annotated[bool, _VIEWERS]
    outputs_get_names: Annotated[bool, _OUTPUTS]
    central_cameras: Annotated[
        list[str], Field(description="At a site: the cameras that its central server has chosen.")
    ]
    notice: Annotated[str, Field(description="On consent and law.")]
    accepted_by: str
    accepted_at: str | None
    has_model: Annotated[bool, Field(description="This server has the model `faces`.")]


@dataclass(eq=False, repr=False)
class FaceSettingEndpoints(EndpointSet):
    """The endpoints."""

    fleet: Fleet
    cameras: CameraLookup
    sites: SitePeople
    has_model: Callable[[], bool]

    @endpoint(
        name="get_face_settings",
        summary="Get the cameras that recognise faces, and the notice.",
        method="GET",
        path="/v1/faces",
        needs=Role.OPERATOR,
    )
    async def get(self, caller: Caller, given: InLanguage) -> FaceSettingsOut:
        """The settings."""
        own = await self.fleet.documents.get_or(caller.tenant, FaceSettings())
        central = await self.cameras.people.load_for_central(caller.tenant)
        with use_language(given.language or current_language()):
            notice = _notice()
        return FaceSettingsOut(
            cameras=sorted(own.cameras),
            central_cameras=sorted(central.cameras),
            viewers_see_names=own.viewers_see_names,
            outputs_get_names=own.outputs_get_names,
            notice=notice,
            accepted_by=own.accepted_by,
            has_model=self.has_model(),
            accepted_at=format_time(own.accepted_us) if own.accepted_us else None,
        )

    @endpoint(
        name="set_face_settings",
        summary="Choose the cameras that recognise faces.",
        method="PUT",
        path="/v1/faces",
        needs=Role.ADMIN,
    )
    async def put(self, caller: Caller, given: SetFaceSettings) -> FaceSettingsOut:
        """Store the settings, and pass them on to sites."""
        tenant, documents = caller.tenant, self.fleet.documents
        await self.fleet.ensure_tenant(tenant, actor=caller.actor)
        present = await documents.get_or(tenant, FaceSettings())
        added = sorted({*(given.cameras or ())} - present.cameras)
        await permitted_cameras(self.cameras, caller, added)
        sites = await self.sites.find_sites(tenant, added)

        def edit(before: FaceSettings) -> FaceSettings:
            after = before.replace(**given.model_dump(exclude_none=True, exclude={"accept_notice"}))
            if after.cameras <= before.cameras:
                return after
            if not given.accept_notice:
                raise InvalidField("accept_notice", f"accept this notice first. {_notice()}")
            who = caller.principal.name or caller.actor
            return after.replace(accepted_by=who, accepted_us=now_us(), sites=before.sites | sites)

        await documents.change_or(tenant, FaceSettings(), edit)
        self.cameras.people.refresh(tenant)
        caller.silent_regions.update(await self.sites.update(tenant))
        return await self.get(caller, InLanguage())


def _notice() -> str:
    return translate(
        "Faces are biometric data. The chosen cameras compare the face of everybody who passes. "
        "Many laws forbid this without consent, above all at work and in public places. Check your "
        "law, tell visitors, and ask each person before you add them. A name can be wrong: it is "
        "no proof, and must not open a door."
    )
