"""Endpoints for the times at which a camera is turned away from its masks."""

from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.core import format_time, now_us
from kilocam.core.types.api_model import ApiModel, Nothing, OneObject, WholeList
from kilocam.core.types.turned_away import OPEN_END_US
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Reach
from kilocam.fleet.views.store import ViewStore


class TurnedAwayOut(ApiModel):
    """A time in which viewers get no picture, because the camera's masks do not fit its view."""

    start: str
    end: Annotated[str | None, Field(description="Null until the camera turns back.")]


class TurnedAwayList(WholeList[TurnedAwayOut]):
    """The times, oldest first."""

    view_since: Annotated[
        str | None,
        Field(
            description="When the camera got its present view; null if it was never turned. A new "
            "mask counts for this view, so draw it on no earlier picture."
        ),
    ] = None


class TurnedAwayEndpoints(EndpointSet):
    """The endpoints."""

    def __init__(self, views: ViewStore, cameras: CameraLookup) -> None:
        self._views = views
        self._cameras = cameras

    @endpoint(
        name="list_turned_away",
        summary="List the times at which a camera was turned away from its masks.",
        method="GET",
        path="/v1/cameras/{id}/turned-away",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="at_region",
    )
    async def list_times(self, caller: Caller, given: OneObject) -> TurnedAwayList:
        """A wall screen gets only the present one."""
        history, masks_us = await self._views.load(await self._cameras.key(caller.tenant, given.id))
        after_us = now_us() if caller.principal.live_only else 0
        return TurnedAwayList(
            items=[
                TurnedAwayOut(
                    start=format_time(start_us),
                    end=None if end_us == OPEN_END_US else format_time(end_us),
                )
                for start_us, end_us in history.turned_away(masks_us)
                if end_us > after_us
            ],
            view_since=format_time(history.arrived_us) if history.arrived_us else None,
        )

    @endpoint(
        name="confirm_masks",
        summary="Confirm that the masks of a camera fit its present view.",
        method="POST",
        path="/v1/cameras/{id}/ptz/confirm-masks",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
        status=204,
    )
    async def confirm(self, caller: Caller, given: OneObject) -> Nothing:
        """Viewers then get this view with the masks, also in its earlier footage."""
        key = await self._cameras.key(caller.tenant, given.id)
        await self._views.change(key, lambda history: history.confirm(now_us()))
        await self._cameras.refresh_masks(*key)
        return Nothing()
