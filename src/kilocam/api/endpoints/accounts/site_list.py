"""The sites of a tenant, as its users see them."""

from collections.abc import Sequence
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Reach
from kilocam.sites.calls.links import SiteLinks


class SiteOut(ApiModel):
    """Another Kilocam that reports to this one."""

    name: str
    allow: Annotated[
        str, Field(description="Its `edge.allow`: `none`, `view`, `operate` or `admin`.")
    ]
    events: Annotated[str, Field(description="Its `edge.events`: `send`, or `stay` for a region.")]
    connected: Annotated[bool, Field(description="Whether its tunnel is open.")]
    cameras: Annotated[Sequence[str], Field(description="Those that you see, by their ids here.")]


class SiteList(ApiModel):
    """Sites by name."""

    items: list[SiteOut]


class SiteListEndpoints(EndpointSet):
    """Lists the sites."""

    def __init__(self, links: SiteLinks) -> None:
        self._links = links

    @endpoint(
        name="list_sites",
        summary="List the sites and regions whose cameras you see.",
        method="GET",
        path="/v1/sites",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def list_sites(self, caller: Caller, _: Nothing) -> SiteList:
        """A site without cameras is listed for those who see all cameras."""
        principal = caller.principal
        items = [
            SiteOut(
                name=site.name,
                allow=site.allow,
                events=site.events,
                connected=self._links.is_connected(site),
                cameras=sorted(filter(principal.sees, site.cameras - site.removed)),
            )
            for site in sorted(
                await self._links.directory.sites(caller.tenant), key=lambda site: site.name
            )
        ]
        return SiteList(items=[each for each in items if each.cameras or principal.cameras is None])
