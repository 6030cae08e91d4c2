"""Endpoints that fetch footage from a site."""

from uuid import UUID

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.core.types.api_model import ApiModel, RangeIn
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Reach
from kilocam.sites.receiving.fetches import FetchOut, FootageFetches


class OneFetch(ApiModel):
    """A fetch of footage."""

    id: UUID


class FetchEndpoints(EndpointSet):
    """The endpoints that fetch footage."""

    def __init__(self, fetches: FootageFetches) -> None:
        self._fetches = fetches

    @endpoint(
        name="fetch_footage",
        summary="Fetch footage of a camera from its site.",
        method="POST",
        path="/v1/cameras/{id}/fetch",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        status=202,
        begin=lambda self: self._fetches.begin,
        location=lambda made: f"/v1/fetches/{made.id}",
    )
    async def fetch(self, caller: Caller, given: RangeIn) -> FetchOut:
        """Order footage; without a key, an equal order that is still open is returned again."""
        return await self._fetches.fetch(caller, given)

    @endpoint(
        name="get_fetch",
        summary="Get the progress of a fetch of footage from a site.",
        method="GET",
        path="/v1/fetches/{id}",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def fetched(self, caller: Caller, given: OneFetch) -> FetchOut:
        """The progress of a fetch."""
        return await self._fetches.progress(caller, given.id)
