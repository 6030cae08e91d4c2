"""The uplink: the endpoints that the token of a site allows."""

from functools import partial
from typing import Annotated
from uuid import UUID

from pydantic import Field

from kilocam.api.catalogue import Body, Catalogue, Endpoint, EndpointSet, endpoint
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

    def register(self, catalogue: Catalogue) -> None:
        """Add an endpoint for each message, and that for footage."""
        post = partial(Endpoint, method="POST", needs=Role.SITE)
        message = partial(post, gives=Nothing, status=204)
        for each in (
            post(
                name="report_site",
                summary="For sites: report the state of the cameras and get orders.",
                path="/v1/site/report",
                takes=messages.SiteReport,
                call=self._receiver.report,
                gives=messages.SiteAnswer,
            ),
            message(
                name="tell_events",
                summary="For sites: send events; sending them again changes nothing.",
                path="/v1/site/events",
                takes=messages.SiteEvents,
                call=self._receiver.events,
            ),
            message(
                name="tell_tagged_events",
                summary="For sites: send events with all their attributes.",
                path="/v1/site/tagged-events",
                takes=messages.TaggedSiteEvents,
                call=self._receiver.events,
            ),
            message(
                name="tell_hours",
                summary="For sites: send the counts of analysed windows.",
                path="/v1/site/hours",
                takes=messages.SiteHours,
                call=self._receiver.hours,
            ),
            message(
                name="tell_states",
                summary="For sites: send the state boxes with their present states.",
                path="/v1/site/states",
                takes=messages.SiteStates,
                call=self._receiver.states,
            ),
            message(
                name="tell_imports",
                summary="For sites: send imported times with their events, which notify nobody.",
                path="/v1/site/imports",
                takes=messages.SiteImports,
                call=self._receiver.imports,
            ),
            message(
                name="tell_read_events",
                summary="For sites: send events with the places at which plates and faces were "
                "read.",
                path="/v1/site/read-events",
                takes=messages.ReadSiteEvents,
                call=self._receiver.read_events,
            ),
        ):
            catalogue.add(each)
        super().register(catalogue)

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
