"""Operations that switch the notifications of a camera off and on, for all users."""

from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import (
    Caller,
    Nothing,
    OperationSet,
    Reach,
    operation,
)
from kilocam.api.operations.cameras.cameras import OneCamera
from kilocam.core.types.api_model import ApiModel
from kilocam.fleet import Fleet, Role
from kilocam.notifications.muted_cameras import load_muted_cameras, set_muted


class MutedCameraList(ApiModel):
    """The cameras whose events notify nobody. Their faults still do."""

    items: Annotated[list[str], Field(description="Ids of cameras.")]
    next_cursor: None = None


class MutedCameraOperations(OperationSet):
    """The operations. Like the mode, a change needs an operator of the whole tenant."""

    def __init__(self, fleet: Fleet) -> None:
        self._fleet = fleet

    @operation(
        name="list_muted_cameras", summary="List the cameras whose notifications are off.",
        method="GET", path="/v1/muted-cameras", needs=Role.VIEWER, reach=Reach.PERMITTED,
    )  # fmt: skip
    async def list_all(self, caller: Caller, _given: Nothing) -> MutedCameraList:
        """Those that exist, and that the caller sees."""
        muted = await load_muted_cameras(self._fleet.documents, caller.tenant)
        cameras = await self._fleet.camera_names(caller.tenant) if muted else ()
        return MutedCameraList(
            items=[e.id for e in cameras if e.id in muted and caller.principal.sees(e.id)]
        )

    @operation(
        name="mute_camera", summary="Switch a camera's notifications off, for all users.",
        method="PUT", path="/v1/muted-cameras/{id}", needs=Role.OPERATOR, status=204,
    )  # fmt: skip
    async def mute(self, caller: Caller, given: OneCamera) -> Nothing:
        """Switch notifications off."""
        return await self._switch(caller.tenant, given.id, muted=True)

    @operation(
        name="unmute_camera", summary="Switch a camera's notifications on again.",
        method="DELETE", path="/v1/muted-cameras/{id}", needs=Role.OPERATOR, status=204,
    )  # fmt: skip
    async def unmute(self, caller: Caller, given: OneCamera) -> Nothing:
        """Switch notifications on."""
        return await self._switch(caller.tenant, given.id, muted=False)

    async def _switch(self, tenant: str, id_: str, *, muted: bool) -> Nothing:
        camera = await self._fleet.camera(tenant, id_)
        await set_muted(self._fleet.documents, tenant, camera.id, muted=muted)
        return Nothing()
