"""Server-sent events (WHATWG HTML, section 9.2): format, response, and limits of listeners.

An event has a name and one line of JSON. It may have an id, which browsers send as `Last-Event-ID`
when they reconnect.
"""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Coroutine, Iterator
from contextlib import aclosing, contextmanager, suppress
from typing import Any

from fastapi import FastAPI
from pydantic import BaseModel
from starlette.requests import Request
from starlette.responses import Response, StreamingResponse

from kilocam.api.openapi import query_parameters
from kilocam.core import KilocamError
from kilocam.core.background import cancel_tasks
from kilocam.fleet.access import Problem

SSE_CONTENT = {"content": {"text/event-stream": {"schema": {"type": "string"}}}}
"""OpenAPI description of such a response."""
KEEPALIVE_S = 15.0
"""Without events, a keepalive is sent at this interval: proxies close silent connections."""
MAX_LISTENERS = 500
SseEvents = AsyncGenerator[tuple[str, str]]
"""Names and JSON."""
_MEDIA_TYPE = "text/event-stream"
_AccessCheck = Callable[[], Awaitable[object]]
"""Raises when the session or token has ended."""


class ClientDisconnected(Exception):
    """The client disconnected before the answer."""


class ListenerLimit:
    """Limits the clients that follow something at once.

    Args:
        followed: what they follow, for the message of the problem.
        most: the largest number of clients.
        hint: what else a client can do.
    """

    def __init__(
        self, followed: str, most: int = MAX_LISTENERS, hint: str = "try again later"
    ) -> None:
        self._followed, self._most, self._hint = followed, most, hint
        self._count = 0

    def check(self) -> None:
        """Raise 503 if there is no place for another client."""
        if self._count >= self._most:
            raise Problem(
                503, "busy", f"{self._most} clients follow {self._followed}; {self._hint}"
            )

    @contextmanager
    def count(self) -> Iterator[None]:
        """Count one client; raises as `check` does."""
        self.check()
        self._count += 1
        try:
            yield
        finally:
            self._count -= 1


def add_sse_route(
    app: FastAPI,
    path: str,
    endpoint: Callable[[Request], Awaitable[Response]],
    takes: type[BaseModel],
    *,
    name: str,
    summary: str,
) -> None:
    """Add a route that answers with server-sent events, and reads its query itself."""
    app.add_api_route(
        path,
        endpoint,
        operation_id=name,
        summary=summary,
        response_class=StreamingResponse,
        responses={200: SSE_CONTENT},
        openapi_extra=query_parameters(takes),
    )


def wants_sse(request: Request) -> bool:
    """Whether the client asks for server-sent events."""
    return _MEDIA_TYPE in request.headers.get("accept", "")


def format_event(name: str, body: str, position: object = "") -> str:
    """An event with its name and JSON; after `position`, a client continues."""
    id_line = f"id: {position}\n" if position != "" else ""
    return f"{id_line}event: {name}\ndata: {body}\n\n"


def format_keepalive(position: object, comment: str = "nothing new") -> str:
    """A comment with the present position."""
    return f": {comment}\nid: {position}\n\n"


def sse_response(events: AsyncGenerator[str], check_access: _AccessCheck) -> Response:
    """Send formatted events as they come, until `check_access` or `events` raises."""
    return StreamingResponse(
        _send_while_allowed(events, check_access),
        media_type=_MEDIA_TYPE,
        headers={"X-Accel-Buffering": "no"},
    )


async def endpoint_sse_response(
    request: Request, events: SseEvents, check_access: _AccessCheck
) -> Response:
    """The same with keepalives, for an endpoint, which ends if the client disconnects.

    An error before the first event becomes a problem.

    Raises:
        ClientDisconnected: before the first event.
    """
    first = await run_until_disconnect(request, anext(events))
    return sse_response(_format_events(first, events), check_access)


async def _send_while_allowed(
    events: AsyncGenerator[str], check_access: _AccessCheck
) -> AsyncIterator[str]:
    async with aclosing(events):
        with suppress(KilocamError):  # the answer has begun; the next request gets the error
            async for event in events:
                await check_access()
                yield event


async def _format_events(first: tuple[str, str], events: SseEvents) -> AsyncGenerator[str]:
    coming: asyncio.Future[tuple[str, str] | None] | None = None
    event: tuple[str, str] | None = first
    try:
        while event:
            yield format_event(*event)
            coming = asyncio.ensure_future(anext(events, None))
            while not (await asyncio.wait({coming}, timeout=KEEPALIVE_S))[0]:
                yield ": working\n\n"
            event = coming.result()
    finally:
        if coming and coming.cancel():  # that ends `events`, which cannot be closed while it runs
            await asyncio.wait({coming})
        else:
            await events.aclose()


async def run_until_disconnect[T](request: Request, working: Coroutine[Any, Any, T]) -> T:
    """The result of `working`, which is cancelled if the client disconnects.

    Raises:
        ClientDisconnected: the client disconnected.
    """
    work = asyncio.create_task(working)
    disconnect = asyncio.create_task(_wait_for_disconnect(request))
    try:
        await asyncio.wait({work, disconnect}, return_when=asyncio.FIRST_COMPLETED)
        if not work.done():
            raise ClientDisconnected
        return work.result()
    finally:
        await cancel_tasks([work, disconnect])


async def _wait_for_disconnect(request: Request) -> None:
    """Wait until the client disconnects; the body was read before."""
    while (await request.receive())["type"] != "http.disconnect":
        pass
