"""Endpoints on the switches for functions that can identify people."""

from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.fleet import Fleet, Role
from kilocam.fleet.access import Caller, Reach
from kilocam.fleet.people.types import FaceSettings
from kilocam.fleet.privacy import load_privacy_switches

_PLATES = Field(description="Number plates are read, shown and searched.")
_ROUTES = Field(
    description="People and vehicles can be followed: by routes, similar events and pictures."
)


class SetPrivacy(ApiModel):
    """The switches to change; the others stay."""

    plates: Annotated[bool | None, _PLATES] = None
    routes: Annotated[bool | None, _ROUTES] = None


class PrivacyOut(ApiModel):
    """The functions that are switched on."""

    plates: Annotated[bool, _PLATES]
    routes: Annotated[bool, _ROUTES]
    face_cameras: Annotated[
        tuple[str, ...],
        Field(description="Those of your cameras that recognise faces; see PUT /v1/faces."),
    ] = ()


class PrivacyEndpoints(EndpointSet):
    """The endpoints."""

    def __init__(self, fleet: Fleet) -> None:
        self._fleet = fleet

    @endpoint(
        name="get_privacy",
        summary="Get whether plates are read and people can be followed.",
        method="GET",
        path="/v1/privacy",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def get(self, caller: Caller, _given: Nothing) -> PrivacyOut:
        """The switches."""
        switches = await load_privacy_switches(self._fleet.documents, caller.tenant)
        faces = await self._fleet.documents.list(caller.tenant, FaceSettings)
        cameras = {id_ for each in faces for id_ in each.cameras if caller.principal.sees(id_)}
        return PrivacyOut(
            plates=switches.plates, routes=switches.routes, face_cameras=tuple(sorted(cameras))
        )

    @endpoint(
        name="set_privacy",
        summary="Switch number plates or routes on or off.",
        method="PUT",
        path="/v1/privacy",
        needs=Role.ADMIN,
    )
    async def put(self, caller: Caller, given: SetPrivacy) -> PrivacyOut:
        """Store the switches."""
        await self._fleet.ensure_tenant(caller.tenant, actor=caller.actor)
        before = await load_privacy_switches(self._fleet.documents, caller.tenant)
        switches = before.model_copy(update=given.model_dump(exclude_none=True))
        await self._fleet.documents.put(caller.tenant, switches)
        return await self.get(caller, Nothing())
