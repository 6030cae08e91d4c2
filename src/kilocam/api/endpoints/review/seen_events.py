"""The team's marks for single events, such as the results of a search."""

import json
from typing import Annotated
from uuid import UUID, uuid4

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.alerts.inbox import ListReviewed
from kilocam.api.endpoints.events.events import split_names
from kilocam.api.endpoints.review.schemas import SeenMark
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.core.units import DAY_US
from kilocam.events.reports.review.service import ReviewService
from kilocam.fleet import InvalidField, Role
from kilocam.fleet.access.caller import NO_CAMERA, Caller, Reach
from kilocam.fleet.accounts import UserDirectory
from kilocam.sites.calls.region_calls import CENTRAL, Regions
from kilocam.sites.regions.camera_split import split_cameras


class MarkEventsSeen(ApiModel):
    """Events to mark as seen or unseen."""

    events: Annotated[tuple[UUID, ...], Field(max_length=500)]
    seen: bool = True


class SeenEvents(RegionalAnswer):
    """Those of the events that somebody has seen."""

    events: list[str]
    seen_by: Annotated[list[str], Field(description="A name or an empty text for each.")]


class _EventMark(MarkEventsSeen):
    id: UUID


def name_actor(users: UserDirectory, tenant: str, actor: str) -> str:
    """The name of a user; empty for tokens and removed users, and for a region's own users."""
    user = users.users(tenant).get(actor.removeprefix("centre/").removeprefix("user/"))
    return user.name if user else ""


class SeenEventEndpoints(EndpointSet):
    """The endpoints; they ignore events that are unknown or hidden from the caller."""

    def __init__(
        self, review: ReviewService, users: UserDirectory, regions: Regions | None = None
    ) -> None:
        self._users = users
        self._review = review
        self._regions = regions or Regions()
        self._mark = self._regions.share("mark_events_seen", _EventMark, Nothing, self._mark_here)
        self._seen = self._regions.share(
            "list_seen_events", list[UUID], dict[str, str], self._seen_here
        )

    @endpoint(
        name="mark_events_seen",
        summary="Mark events as seen or unseen, for the whole team.",
        method="POST",
        path="/v1/seen",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        repeats=True,
    )
    async def mark(self, caller: Caller, given: MarkEventsSeen) -> SeenMark:
        """Mark events."""
        mark = _EventMark(id=uuid4(), **dict(given))
        await self._mark.gather(caller, mark)
        return SeenMark(id=mark.id)

    @endpoint(
        name="list_seen_events",
        summary="Find out which of some events the team has seen.",
        method="GET",
        path="/v1/seen",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def seen(self, caller: Caller, given: ListReviewed) -> SeenEvents:
        """The seen events."""
        try:
            events = [UUID(each) for each in split_names(given.events)]
        except ValueError:
            raise InvalidField("events", "give ids of events, separated by commas") from None
        answers = await self._seen.gather(caller, events)
        found = {id_: actor for each in answers.values() for id_, actor in each.items()}
        names = [name_actor(self._users, caller.tenant, each) for each in found.values()]
        return SeenEvents(events=list(found), seen_by=names)

    async def _mark_here(self, caller: Caller, mark: _EventMark) -> Nothing:
        events = [str(each) for each in mark.events]
        await self._review.mark_events(
            caller.tenant, events, caller.narrow(()), caller.actor, str(mark.id), seen=mark.seen
        )
        if caller.is_forwarded:
            caller.audit("mark_events_seen", detail=f"seen={json.dumps(mark.seen)}", repeats=True)
        return Nothing()

    async def _seen_here(self, caller: Caller, events: list[UUID]) -> dict[str, str]:
        cameras, split = caller.narrow(()), await split_cameras(self._regions, caller)
        if split.sites:  # old copies of a region's events have marks of their own
            _, offered = await self._review.present_state(caller.tenant, DAY_US)
            every = cameras or {*offered, *self._users.cameras(caller.tenant)}
            cameras = split.select(CENTRAL, every) or (NO_CAMERA,)
        return await self._review.seen_events(caller.tenant, [str(e) for e in events], cameras)
