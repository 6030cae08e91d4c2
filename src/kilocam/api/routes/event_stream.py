"""Live events by server-sent events and by WebSocket; long polling is an endpoint.

Both send the same events in the same order, each with its cursor. After an interruption, a client
continues from its cursor: browsers send `Last-Event-ID`, and WebSockets are opened with `?after=`.
The server stores only the cursor of a client, so slow clients need no memory.

Keepalives name the silent regions, so clients that take each message for an event keep working.
"""

import asyncio
import json
from collections.abc import AsyncGenerator, Sequence
from contextlib import aclosing
from dataclasses import dataclass
from functools import partial

from fastapi import FastAPI
from pydantic import Field
from starlette.requests import HTTPConnection, Request
from starlette.responses import Response
from starlette.websockets import WebSocket

from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.catalogue import REGION_FIELD, NarrowToRegion
from kilocam.api.endpoints.events.events import FollowEvents, Restricted, event_filter
from kilocam.api.input_checks import check_storable_text, read_query
from kilocam.api.problems import ProblemTranslator
from kilocam.api.routes.websocket import SEND_TIMEOUT_S, closing_on_error, send_until_disconnect
from kilocam.api.routing import RouteSet
from kilocam.api.sse import (
    KEEPALIVE_S,
    MAX_LISTENERS,
    ListenerLimit,
    add_sse_route,
    format_event,
    format_keepalive,
    sse_response,
)
from kilocam.events import ChangeFeed, Event, EventsUnavailable
from kilocam.events.public_event import event_out
from kilocam.events.visibility.camera_lookup import CameraLookup, permitted_cameras
from kilocam.fleet import FleetUnavailable, Role
from kilocam.fleet.access import Reach
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.event_feed import Changed, EventFollower, RegionalFeed

RETRY_S = 2.0
STREAM, SOCKET = "/v1/events/stream", "/v1/events/ws"


class _StreamQuery(FollowEvents):
    region: str = Field("", description=REGION_FIELD.description)


@dataclass(frozen=True, slots=True)
class _Keepalive:
    cursor: str
    silent: Sequence[str] | None
    """None: the listener has no regions."""


_Changes = AsyncGenerator[Changed | _Keepalive]


class EventStreamRoutes(RouteSet):
    """The routes for live events.

    Args:
        feed: the source of changed events.
        cameras: the existing cameras.
        identity: authenticates callers, and refuses pages of other sites.
        translator: translates errors to problems.
        regions: those whose events are followed, too.
        narrow: applies `?region=`.
        listeners: the largest number of clients at once.
    """

    def __init__(
        self,
        feed: ChangeFeed,
        cameras: CameraLookup,
        identity: CallerAuthenticator,
        translator: ProblemTranslator,
        *,
        regions: Regions | None = None,
        narrow: NarrowToRegion | None = None,
        listeners: int = MAX_LISTENERS,
    ) -> None:
        self._feed = feed
        self._narrow = narrow
        self._regional = RegionalFeed(feed, cameras, regions or Regions())
        self._cameras = cameras
        self._identity = identity
        self._translator = translator
        self._listeners = ListenerLimit("events", listeners)

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the routes, before `/v1/events/{id}`, which would take them for ids."""
        app.add_api_websocket_route(SOCKET, cls.handler(app, cls.socket), name="events_socket")
        add_sse_route(
            app,
            STREAM,
            cls.handler(app, cls.stream),
            _StreamQuery,
            name="stream_events",
            summary="Follow events (server-sent events).",
        )
        routes = app.router.routes
        routes.insert(0, routes.pop())

    async def stream(self, request: Request) -> Response:
        """Server-sent events (WHATWG HTML, section 9.2)."""
        follower = await self._begin(request, "stream_events")
        events = _format_changes(self._changes(follower))
        return sse_response(events, partial(self._identity.check_session, request))

    async def socket(self, socket: WebSocket) -> None:
        """Follow events (WebSocket)."""
        await socket.accept()
        async with closing_on_error(socket, self._translator, "events"):
            follower = await self._begin(socket, "events_socket")
            await send_until_disconnect(
                socket,
                _send_changes(socket, self._changes(follower)),
                partial(self._identity.check_session, socket),
            )

    async def _begin(self, connection: HTTPConnection, endpoint: str) -> EventFollower:
        """Check the caller, the filter, and the cursor to start from."""
        caller = await self._identity.caller(connection)
        caller.need(Role.VIEWER, endpoint, reach=Reach.PERMITTED)
        pairs = connection.query_params.multi_items()
        query = read_query(pairs, _StreamQuery.model_fields)
        check_storable_text(query)
        if self._narrow and query.get("region"):
            caller = await self._narrow(caller, query["region"])
        given = Restricted(camera=query.get("camera", ""), label=query.get("class", ""))
        wanted = await event_filter(self._cameras, caller, given)
        await permitted_cameras(self._cameras, caller, wanted.cameras)
        cursor = connection.headers.get("last-event-id") or query.get("after")
        follower = await self._regional.follow(caller, wanted, cursor or "")
        self._listeners.check()
        return follower

    async def _changes(self, follower: EventFollower) -> _Changes:
        """Events that came together; a keepalive first, when idle, and when the silent change."""
        with self._listeners.count():
            async with aclosing(follower):
                if changed := await follower.begin():
                    yield changed
                yield _keepalive(follower)
                while not self._feed.stopped:
                    cursor, silent = follower.cursor, follower.silent
                    try:
                        if changed := await follower.next(KEEPALIVE_S):
                            yield changed
                    except EventsUnavailable, FleetUnavailable:
                        await asyncio.sleep(RETRY_S)
                    if follower.cursor == cursor or follower.silent != silent:
                        yield _keepalive(follower)


def _keepalive(follower: EventFollower) -> _Keepalive:
    return _Keepalive(follower.cursor, follower.silent if follower.has_regions else None)


async def _format_changes(changes: _Changes) -> AsyncGenerator[str]:
    async with aclosing(changes):
        async for each in changes:
            if not isinstance(each, _Keepalive):
                yield "".join(format_event("event", _json(event), at) for at, event in each)
            elif each.silent is None:
                yield format_keepalive(each.cursor)
            else:
                yield format_keepalive(each.cursor, f"silent_regions {json.dumps(each.silent)}")


async def _send_changes(socket: WebSocket, changes: _Changes) -> None:
    async with aclosing(changes):
        async for each in changes:
            for message in _socket_messages(each):
                async with asyncio.timeout(SEND_TIMEOUT_S):
                    await socket.send_text(message)


def _socket_messages(change: Changed | _Keepalive) -> list[str]:
    if isinstance(change, _Keepalive):
        silent = {} if change.silent is None else {"silent_regions": change.silent}
        return [json.dumps({"after": change.cursor, "event": None, **silent})]
    return [f'{{"after": "{cursor}", "event": {_json(event)}}}' for cursor, event in change]


def _json(event: Event) -> str:
    return event_out(event).model_dump_json(by_alias=True)
