"""The uplink: the endpoints that the token of a site allows."""

from typing import Annotated
from uuid import UUID

from pydantic import Field

from kilocam.api.catalogue import Body, EndpointSet, endpoint
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.fleet import Role
from kilocam.fleet.access import Caller
from kilocam.sites import uplink_messages as messages
from kilocam.sites.receiving.receiver import SiteReceiver


class PartIn(ApiModel):
    """A part of a file with footage."""

    name: UUID
    at: Annotated[messages.Count, Field(description="Offset of this part in the file.")]
    size: Annotated[messages.Count, Field(description="Bytes of the whole file.")]
    body: Body


class PartOut(ApiModel):
    """Received bytes of a file."""

    have: Annotated[
        int,
        Field(
            description="Bytes that have arrived: continue there. All bytes: the footage is stored."
        ),
    ]


class SiteEndpoints(EndpointSet):
    """The endpoints for sites."""

    def __init__(self, receiver: SiteReceiver) -> None:
        self._receiver = receiver

    @endpoint(
        name="report_site",
        summary="For sites: report the state of the cameras and get orders.",
        path="/v1/site/report",
        method="POST",
        needs=Role.SITE,
    )
    async def report(self, caller: Caller, given: messages.SiteReport) -> messages.SiteAnswer:
        """The answer has the open requests."""
        return await self._receiver.report(caller, given)

    @endpoint(
        name="tell_camera_ids",
        summary="For sites: send the ids of all cameras, and get those of earlier ones.",
        path="/v1/site/camera-ids",
        method="POST",
        needs=Role.SITE,
    )
    async def tell_camera_ids(
        self, caller: Caller, given: messages.SiteCameraIds
    ) -> messages.ReservedCameraIds:
        """Refuses a new database whose cameras have the ids of earlier ones."""
        return await self._receiver.camera_ids(caller, given)

    @endpoint(
        name="tell_views",
        summary="For sites: send the times at which a camera was turned.",
        path="/v1/site/views",
        method="POST",
        needs=Role.SITE,
        status=204,
    )
    async def tell_views(self, caller: Caller, given: messages.SiteViews) -> Nothing:
        """Store the view history."""
        return await self._receiver.views(caller, given)

    @endpoint(
        name="tell_events",
        summary="For sites: send events; sending them again changes nothing.",
        path="/v1/site/events",
        method="POST",
        needs=Role.SITE,
        status=204,
    )
    @endpoint(
        name="tell_tagged_events",
        summary="For sites: the same as `/v1/site/events`.",
        path="/v1/site/tagged-events",
        method="POST",
        needs=Role.SITE,
        status=204,
    )
    async def tell_events(self, caller: Caller, given: messages.SiteEvents) -> Nothing:
        """Store events."""
        return await self._receiver.events(caller, given)

    @endpoint(
        name="tell_hours",
        summary="For sites: send the counts of analysed windows.",
        path="/v1/site/hours",
        method="POST",
        needs=Role.SITE,
        status=204,
    )
    async def tell_hours(self, caller: Caller, given: messages.SiteHours) -> Nothing:
        """Store the counts."""
        return await self._receiver.hours(caller, given)

    @endpoint(
        name="tell_states",
        summary="For sites: send the state boxes with their present states.",
        path="/v1/site/states",
        method="POST",
        needs=Role.SITE,
        status=204,
    )
    async def tell_states(self, caller: Caller, given: messages.SiteStates) -> Nothing:
        """Store the states."""
        return await self._receiver.states(caller, given)

    @endpoint(
        name="tell_imports",
        summary="For sites: send imported times with their events, which notify nobody.",
        path="/v1/site/imports",
        method="POST",
        needs=Role.SITE,
        status=204,
    )
    async def tell_imports(self, caller: Caller, given: messages.SiteImports) -> Nothing:
        """Store imported times."""
        return await self._receiver.imports(caller, given)

    @endpoint(
        name="tell_read_events",
        summary="For sites: the same as `/v1/site/events`, or with `ranges` as `imports`.",
        path="/v1/site/read-events",
        method="POST",
        needs=Role.SITE,
        status=204,
    )
    async def tell_read_events(self, caller: Caller, given: messages.SiteImports) -> Nothing:
        """Store events, which may be of imported footage."""
        store = self._receiver.imports if given.ranges else self._receiver.events
        return await store(caller, given)

    @endpoint(
        name="bring_footage",
        summary="For sites: send a part of a range of footage.",
        method="PUT",
        path="/v1/site/parcels/{name}",
        needs=Role.SITE,
        accepts=("application/octet-stream",),
    )
    async def bring(self, caller: Caller, given: PartIn) -> PartOut:
        """Store a part of a file; the answer says where to continue."""
        have = await self._receiver.add_part(caller, given.name, given.at, given.size, given.body)
        return PartOut(have=have)
