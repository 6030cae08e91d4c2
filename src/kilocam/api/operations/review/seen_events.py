"""The team's marks for single events, such as the results of a search."""

from typing import Annotated
from uuid import UUID

from pydantic import Field

from kilocam.accounts import UserDirectory
from kilocam.api.catalogue import Caller, Catalogue, Operation, Reach
from kilocam.api.operations.events import split_names
from kilocam.api.operations.inbox import ListReviewed
from kilocam.api.operations.review.schemas import SeenMark
from kilocam.core.types.api_model import ApiModel
from kilocam.events.review.service import ReviewService
from kilocam.fleet import InvalidField, Role


class MarkEventsSeen(ApiModel):
    """Events to mark as seen or unseen."""

    events: Annotated[tuple[UUID, ...], Field(max_length=500)]
    seen: bool = True


class SeenEvents(ApiModel):
    """Those of the events that somebody has seen."""

    events: list[str]
    seen_by: Annotated[list[str], Field(description="A name or an empty text for each.")]


def name_actor(users: UserDirectory, tenant: str, actor: str) -> str:
    """The name of a user; empty for tokens and removed users."""
    user = users.users(tenant).get(actor.removeprefix("user/"))
    return user.name if user else ""


class SeenEventOperations:
    """The operations; they ignore events that are unknown or hidden from the caller."""

    def __init__(self, review: ReviewService, users: UserDirectory) -> None:
        self._users = users
        self._review = review

    def register(self, catalogue: Catalogue) -> None:
        """Add the operations to the catalogue."""
        catalogue.add(Operation(
            name="mark_events_seen", summary="Mark events as seen or unseen, for the whole team.",
            method="POST", path="/v1/seen", needs=Role.VIEWER, reach=Reach.PERMITTED,
            takes=MarkEventsSeen, gives=SeenMark, call=self.mark, repeats=True,
        ))  # fmt: skip
        catalogue.add(Operation(
            name="list_seen_events", summary="Find out which of some events the team has seen.",
            method="GET", path="/v1/seen", needs=Role.VIEWER, reach=Reach.PERMITTED,
            takes=ListReviewed, gives=SeenEvents, call=self.seen,
        ))  # fmt: skip

    async def mark(self, caller: Caller, given: MarkEventsSeen) -> SeenMark:
        """Mark events."""
        events = [str(each) for each in given.events]
        id_ = await self._review.mark_events(
            caller.tenant, events, caller.narrow(()), caller.actor, seen=given.seen
        )
        return SeenMark(id=UUID(id_))

    async def seen(self, caller: Caller, given: ListReviewed) -> SeenEvents:
        """The seen events."""
        try:
            events = [str(UUID(each)) for each in split_names(given.events)]
        except ValueError:
            raise InvalidField("events", "give ids of events, separated by commas") from None
        found = await self._review.seen_events(caller.tenant, events, caller.narrow(()))
        names = [name_actor(self._users, caller.tenant, each) for each in found.values()]
        return SeenEvents(events=list(found), seen_by=names)
