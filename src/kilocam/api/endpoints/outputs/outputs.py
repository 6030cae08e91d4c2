"""Endpoints on outputs: their state, and events that the receiver refused."""

from typing import Annotated, Any

from pydantic import Field

from kilocam.alerts.outputs import (
    OutputDeadLetter,
    OutputNotFound,
    OutputState,
    OutputStatus,
    OutputStatusReader,
    OutputStatusUnavailable,
)
from kilocam.alerts.outputs.resend import RESEND_KIND
from kilocam.api.catalogue import Catalogue, Endpoint
from kilocam.core import KilocamError, format_time
from kilocam.core.operations import NewOperation
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.fleet import Role
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.access.long_calls import LongCalls, OperationStatus

OUTPUT_PROBLEMS: dict[type[KilocamError], tuple[int, str]] = {
    OutputNotFound: (404, "not-found"),
    OutputStatusUnavailable: (503, "unavailable"),
}
"""HTTP status and problem type for errors of these operations."""


class StreamOut(ApiModel):
    """An output, even if it is no longer in the settings."""

    name: str
    delivered: Annotated[
        int, Field(description="Messages that the receiver acknowledged, since the output exists.")
    ]
    dead_letters: Annotated[
        int, Field(description="Messages that the receiver refused, since the output exists.")
    ]
    stored_dead_letters: Annotated[int, Field(description="Those that can be sent again.")]
    updated: Annotated[
        str, Field(description="Time of its last progress; before that, since when it is known.")
    ]
    state: Annotated[
        OutputState,
        Field(
            description="`ok`; `idle`: there was nothing to send yet; `failing`: see `last_error`; "
            "`stopped`: no machine sends it, which needs the role `streams` and this `[[stream]]`."
        ),
    ]
    last_delivered: Annotated[
        str | None, Field(description="Time of the last acknowledged message.")
    ]
    last_error: Annotated[str, Field(description="It stays when the output works again.")]
    last_error_at: str | None


class StreamList(ApiModel):
    """The outputs of a tenant."""

    items: list[StreamOut]
    next_cursor: None = None


class LetterOut(ApiModel):
    """An event that the receiver refused; it is stored for 30 days."""

    event_id: str
    camera: str
    at: str
    why: str
    body: Annotated[dict[str, Any], Field(description="The message.")]


class LetterList(ApiModel):
    """The newest refused events."""

    items: list[LetterOut]
    next_cursor: None = None


class OneStream(ApiModel):
    """An output."""

    name: Annotated[str, Field(max_length=80)]


class ListLetters(OneStream):
    """An output."""

    limit: Annotated[int, Field(ge=1, le=500)] = 100


class OutputEndpoints:
    """The endpoints on outputs."""

    def __init__(self, statuses: OutputStatusReader, long: LongCalls) -> None:
        self._resend = long.starter(self._prepare_resend)
        self._statuses = statuses

    def register(self, catalogue: Catalogue) -> None:
        """Add the operations to the catalogue."""
        catalogue.add(
            Endpoint(
                name="list_streams",
                summary="List outputs with their state.",
                method="GET",
                path="/v1/streams",
                needs=Role.ADMIN,
                takes=Nothing,
                gives=StreamList,
                call=self.list,
            )
        )
        catalogue.add(
            Endpoint(
                name="list_letters",
                summary="List events that the receiver of an output refused, newest first.",
                method="GET",
                path="/v1/streams/{name}/letters",
                needs=Role.ADMIN,
                takes=ListLetters,
                gives=LetterList,
                call=self.letters,
            )
        )
        catalogue.add(
            Endpoint(
                name="resend_dead_letters",
                summary="Send the refused events of an output again.",
                method="POST",
                path="/v1/streams/{name}/letters/resend",
                needs=Role.ADMIN,
                status=202,
                takes=OneStream,
                gives=OperationStatus,
                call=self._resend,
                begin=self._resend,
            )
        )

    async def _prepare_resend(self, caller: Caller, given: OneStream) -> NewOperation:
        cursor = await self._statuses.find_cursor(caller.tenant, given.name)
        return NewOperation(RESEND_KIND, {"cursor": cursor}, given.name, max_failures=20)

    async def list(self, caller: Caller, given: Nothing) -> StreamList:
        """The outputs of the tenant."""
        del given
        found = await self._statuses.statuses(caller.tenant)
        return StreamList(items=[stream_out(each) for each in found])

    async def letters(self, caller: Caller, given: ListLetters) -> LetterList:
        """The dead letters of an output."""
        found = await self._statuses.dead_letters(caller.tenant, given.name, given.limit)
        return LetterList(items=[_letter(each) for each in found])


def stream_out(status: OutputStatus) -> StreamOut:
    """A status as the API gives it."""
    return StreamOut(
        name=status.name,
        delivered=status.delivered,
        dead_letters=status.letters,
        stored_dead_letters=status.stored_letters,
        updated=format_time(status.updated_us),
        state=status.state,
        last_delivered=None if status.delivered_us is None else format_time(status.delivered_us),
        last_error=status.last_error,
        last_error_at=None if status.failed_us is None else format_time(status.failed_us),
    )


def _letter(letter: OutputDeadLetter) -> LetterOut:
    return LetterOut(
        event_id=letter.event,
        camera=letter.camera,
        at=format_time(letter.at_us),
        why=letter.why,
        body=letter.body,
    )
