"""Common functions of the WebSockets, which only send.

A problem is sent as its JSON object, then the socket closes with 4000 + its status.
"""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from contextlib import asynccontextmanager, suppress
from typing import Any

from starlette.websockets import WebSocket, WebSocketDisconnect

from kilocam.api.problems import ProblemTranslator
from kilocam.core import KilocamError
from kilocam.core.background import cancel_tasks
from kilocam.fleet.access import Problem

RECHECK_S = 3.0
"""Interval of the access checks: pictures stop so soon after the user signs out."""
SEND_TIMEOUT_S = 20.0
"""A client that reads nothing for this time counts as disconnected."""
_REASON_BYTES = 120
"""A close frame holds 123 bytes of reason (RFC 6455 section 5.5)."""


@asynccontextmanager
async def closing_on_error(
    socket: WebSocket, translator: ProblemTranslator, sent: str
) -> AsyncIterator[None]:
    """Close with the problem of an error, or because the client does not read the `sent` things."""
    try:
        yield
    except KilocamError as error:
        await close_with_problem(socket, translator.problem(error))
    except TimeoutError:
        await close_socket(socket, 1008, f"the client does not read the {sent}")
    except WebSocketDisconnect:
        pass


async def send_until_disconnect(
    socket: WebSocket,
    sending: Coroutine[Any, Any, None],
    check_access: Callable[[], Awaitable[None]],
) -> None:
    """Run `sending` until it ends or the client disconnects; raises the errors of `sending`.

    `check_access` runs regularly, and raises when the caller's access has ended.
    """
    send_task = asyncio.create_task(sending)
    disconnect_task = asyncio.create_task(_wait_for_disconnect(socket))
    try:
        while not await _first_of(send_task, disconnect_task):
            await check_access()
    finally:
        await cancel_tasks([send_task, disconnect_task])
    if not send_task.cancelled():
        send_task.result()


async def _first_of(*tasks: asyncio.Task[None]) -> set[asyncio.Task[None]]:
    done, _ = await asyncio.wait(tasks, timeout=RECHECK_S, return_when=asyncio.FIRST_COMPLETED)
    return done


async def close_with_problem(socket: WebSocket, problem: Problem) -> None:
    """Send `problem` and close."""
    # starlette raises one of these if the client has disconnected.
    with suppress(WebSocketDisconnect, RuntimeError, TimeoutError):
        async with asyncio.timeout(SEND_TIMEOUT_S):
            await socket.send_json(problem.body())
    await close_socket(socket, 4000 + problem.status, str(problem))


async def close_socket(socket: WebSocket, code: int, reason: str = "") -> None:
    """Close with `reason`, cut to the size of a close frame; no error if it is closed already."""
    short = reason.encode()[:_REASON_BYTES].decode(errors="ignore")
    with suppress(WebSocketDisconnect, RuntimeError):
        await socket.close(code, short)


async def _wait_for_disconnect(socket: WebSocket) -> None:
    """Wait until the client disconnects; its messages are ignored."""
    with suppress(WebSocketDisconnect):
        while (await socket.receive())["type"] != "websocket.disconnect":
            pass
