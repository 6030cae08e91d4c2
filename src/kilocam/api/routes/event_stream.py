"""Live events by server-sent events and by WebSocket; long polling is an operation.

Both send the same events in the same order, each with its cursor. After an interruption, a client
continues from its cursor: browsers send `Last-Event-ID`, and WebSockets are opened with `?after=`.
The server stores only the cursor of a client, so slow clients need no memory.
"""

import asyncio
from collections.abc import AsyncGenerator, Sequence
from contextlib import aclosing
from functools import partial

from fastapi import FastAPI
from starlette.requests import HTTPConnection, Request
from starlette.responses import Response
from starlette.websockets import WebSocket

from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.camera_lookup import CameraLookup
from kilocam.api.catalogue import Caller, Reach
from kilocam.api.input_checks import check_storable_text, read_query
from kilocam.api.operations.events import FollowEvents, Restricted, event_filter, permitted_cameras
from kilocam.api.problems import ProblemTranslator
from kilocam.api.routes.websocket import (
    SEND_TIMEOUT_S,
    closing_on_error,
    send_until_disconnect,
)
from kilocam.api.sse import (
    KEEPALIVE_S,
    MAX_LISTENERS,
    ListenerLimit,
    add_sse_route,
    format_event,
    format_keepalive,
    sse_response,
)
from kilocam.events import (
    ChangeCursor,
    ChangeFeed,
    Event,
    EventFilter,
    EventsUnavailable,
    matches_filter,
)
from kilocam.events.public_event import event_out
from kilocam.fleet import Role

RETRY_S = 2.0
STREAM, SOCKET = "/v1/events/stream", "/v1/events/ws"
_Changes = AsyncGenerator[tuple[ChangeCursor, Sequence[Event]], None]


class EventStreamRoutes:
    """The routes for live events.

    Args:
        feed: the source of changed events.
        cameras: the existing cameras.
        identity: authenticates callers, and refuses pages of other sites.
        translator: translates errors to problems.
        listeners: the largest number of clients at once.
    """

    def __init__(
        self,
        feed: ChangeFeed,
        cameras: CameraLookup,
        identity: CallerAuthenticator,
        translator: ProblemTranslator,
        *,
        listeners: int = MAX_LISTENERS,
    ) -> None:
        self._feed = feed
        self._cameras = cameras
        self._identity = identity
        self._translator = translator
        self._listeners = ListenerLimit("events", listeners)

    def mount(self, app: FastAPI) -> None:
        """Add the routes, before `/v1/events/{id}`, which would take them for ids."""
        app.add_api_websocket_route(SOCKET, self.socket, name="events_socket")
        add_sse_route(
            app, STREAM, self.stream, FollowEvents,
            name="stream_events", summary="Follow events (server-sent events).",
        )  # fmt: skip
        routes = app.router.routes
        routes.insert(0, routes.pop())

    async def stream(self, request: Request) -> Response:
        """Server-sent events (WHATWG HTML, section 9.2)."""
        caller, wanted, after = await self._begin(request, "stream_events")
        events = _format_changes(self._changes(caller, wanted, after))
        return sse_response(events, partial(self._identity.check_session, request))

    async def socket(self, socket: WebSocket) -> None:
        """Follow events (WebSocket)."""
        await socket.accept()
        async with closing_on_error(socket, self._translator, "events"):
            caller, wanted, after = await self._begin(socket, "events_socket")
            await send_until_disconnect(
                socket,
                _send_changes(socket, self._changes(caller, wanted, after)),
                partial(self._identity.check_session, socket),
            )

    async def _begin(
        self, connection: HTTPConnection, operation: str
    ) -> tuple[Caller, EventFilter, ChangeCursor]:
        """The caller, the filter, and the cursor to start from."""
        caller = await self._identity.caller(connection)
        caller.need(Role.VIEWER, operation, reach=Reach.PERMITTED)
        pairs = connection.query_params.multi_items()
        query = read_query(pairs, FollowEvents.model_fields)
        check_storable_text(query)
        given = Restricted(camera=query.get("camera", ""), label=query.get("class", ""))
        wanted = await event_filter(self._cameras, caller, given)
        await permitted_cameras(self._cameras, caller, wanted.cameras)
        cursor = connection.headers.get("last-event-id") or query.get("after")
        after = (
            ChangeCursor.parse(cursor) if cursor else await self._feed.latest_cursor(caller.tenant)
        )
        self._listeners.check()
        return caller, wanted, after

    async def _changes(self, caller: Caller, wanted: EventFilter, after: ChangeCursor) -> _Changes:
        """The events that came together and the cursor after them; no events: a keepalive."""
        with self._listeners.count():
            yield after, ()
            while not self._feed.stopped:
                try:
                    events = await self._feed.next(caller.tenant, after, KEEPALIVE_S)
                except EventsUnavailable:
                    await asyncio.sleep(RETRY_S)
                    events = ()
                matching = [event for event in events if matches_filter(wanted, event)]
                shown = await self._cameras.redact_events(caller, matching)
                if events:
                    after = events[-1].changed
                if shown or not events:
                    yield after, shown


async def _format_changes(changes: _Changes) -> AsyncGenerator[str, None]:
    async with aclosing(changes):
        async for cursor, events in changes:
            texts = [format_event("event", _json(event), event.changed) for event in events]
            yield "".join(texts) or format_keepalive(cursor)


async def _send_changes(socket: WebSocket, changes: _Changes) -> None:
    async with aclosing(changes):
        async for last, events in changes:
            messages = [(event.changed, _json(event)) for event in events] or [(last, "null")]
            for cursor, body in messages:
                async with asyncio.timeout(SEND_TIMEOUT_S):
                    await socket.send_text(f'{{"after": "{cursor}", "event": {body}}}')


def _json(event: Event) -> str:
    return event_out(event).model_dump_json(by_alias=True)
