"""The team's marks for single events, such as the results of a search."""

from typing import Annotated
from uuid import UUID, uuid4

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.events.events import split_names
from kilocam.api.endpoints.review.schemas import SeenMark
from kilocam.api.input_checks import REPEATABLE
from kilocam.core.types.api_model import ApiModel
from kilocam.fleet import InvalidField, Role
from kilocam.fleet.access import Caller, Reach
from kilocam.fleet.accounts import UserDirectory
from kilocam.sites.review.calls import EventMark, RegionalReview


class MarkEventsSeen(ApiModel):
    """Events to mark as seen or unseen."""

    events: Annotated[tuple[UUID, ...], Field(max_length=500)]
    seen: bool = True


class ListSeen(ApiModel):
    """Events to look up."""

    events: Annotated[str, REPEATABLE, Field(description="Up to 100 ids, separated by commas.")]


class SeenEvents(RegionalAnswer):
    """Those of the events that somebody has seen."""

    events: list[str]
    seen_by: Annotated[list[str], Field(description="A name or an empty text for each.")]


def name_actor(users: UserDirectory, tenant: str, actor: str) -> str:
    """The name of a user; empty for tokens and removed users, and for a region's own users."""
    user = users.users(tenant).get(actor.removeprefix("centre/").removeprefix("user/"))
    return user.name if user else ""


class SeenEventEndpoints(EndpointSet):
    """The endpoints; they ignore events that are unknown or hidden from the caller."""

    def __init__(self, calls: RegionalReview, users: UserDirectory) -> None:
        self._calls, self._users = calls, users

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
        mark = EventMark(id=uuid4(), **dict(given))
        await self._calls.mark_events.gather(caller, mark)
        return SeenMark(id=mark.id)

    @endpoint(
        name="list_seen_events",
        summary="Find out which of some events the team has seen.",
        method="GET",
        path="/v1/seen",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def seen(self, caller: Caller, given: ListSeen) -> SeenEvents:
        """The seen events."""
        try:
            events = [UUID(each) for each in split_names(given.events)]
        except ValueError:
            raise InvalidField("events", "give ids of events, separated by commas") from None
        found = await self._calls.seen_events.ask(caller, events)
        names = [name_actor(self._users, caller.tenant, each) for each in found.values()]
        return SeenEvents(events=list(found), seen_by=names)
