"""The states of an operation by WebSocket: the same as by server-sent events."""

import asyncio
from contextlib import aclosing
from dataclasses import dataclass
from functools import partial

from fastapi import FastAPI
from starlette.websockets import WebSocket

from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.catalogue import Catalogue
from kilocam.api.problems import ProblemTranslator
from kilocam.api.routes.websocket import (
    SEND_TIMEOUT_S,
    close_socket,
    closing_on_error,
    send_until_disconnect,
)
from kilocam.api.routing import RouteSet
from kilocam.fleet.access import Caller


@dataclass(frozen=True, slots=True)
class OperationSocket(RouteSet):
    """Sends each state as one message, and closes after the last."""

    catalogue: Catalogue
    identity: CallerAuthenticator
    translator: ProblemTranslator

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the route."""
        app.add_api_websocket_route(
            "/v1/operations/{id}/ws", cls.handler(app, cls.socket), name="operation_socket"
        )

    async def socket(self, socket: WebSocket) -> None:
        """Follow the state of an operation until it ends (WebSocket)."""
        await socket.accept()
        async with closing_on_error(socket, self.translator, "states"):
            sending = self._send(socket, await self.identity.caller(socket))
            await send_until_disconnect(
                socket, sending, partial(self.identity.check_session, socket)
            )
            await close_socket(socket, 1000, "the operation has ended")

    async def _send(self, socket: WebSocket, caller: Caller) -> None:
        [(follow, stream)] = [
            (each, each.stream)
            for each in self.catalogue
            if each.stream and each.name == "follow_operation"
        ]
        given = follow.takes.model_validate({"id": socket.path_params["id"][:100]})
        async with aclosing(stream(follow.authorise(caller, {}), given)) as states:
            async for _, state in states:
                async with asyncio.timeout(SEND_TIMEOUT_S):
                    await socket.send_text(state)
