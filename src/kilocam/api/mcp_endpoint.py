"""The MCP endpoint for language models (Model Context Protocol, streamable HTTP).

It has no sessions: each POST is one message and ends with its answer. `mcp_tools.py` is imported
with the first message, because the SDK takes a second and 18 MB.
"""

import asyncio
from importlib import import_module
from typing import TYPE_CHECKING, Any

from fastapi import FastAPI
from starlette.requests import Request
from starlette.responses import Response
from starlette.types import Message, Receive, Scope, Send
from typing_extensions import override

from kilocam.api.authentication import CallerAuthenticator, refuse_cross_site
from kilocam.api.catalogue import Catalogue
from kilocam.api.problems import ProblemTranslator
from kilocam.api.routing import RouteSet
from kilocam.fleet.access import Problem

if TYPE_CHECKING:
    from kilocam.api.mcp_tools import McpTools

PATH = "/mcp"
MAX_EXCHANGES = 32
"""Largest number of messages at once; it limits the memory."""
MAX_EXCHANGE_S = 60.0


class McpEndpoint(RouteSet):
    """The route `/mcp`.

    Args:
        catalogue: all endpoints; those marked as tools are offered.
        identity: authenticates callers.
        translator: translates errors to problems.
        exchanges: the largest number of messages at once.
        within_s: the longest time for each.
    """

    def __init__(
        self,
        catalogue: Catalogue,
        identity: CallerAuthenticator,
        translator: ProblemTranslator,
        *,
        exchanges: int = MAX_EXCHANGES,
        within_s: float = MAX_EXCHANGE_S,
    ) -> None:
        self._catalogue = catalogue
        self._identity = identity
        self._translator = translator
        self._exchanges = exchanges
        self._within_s = within_s
        self._running = 0
        self._tools: McpTools | None = None

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the route."""
        app.add_api_route(
            PATH,
            cls.handler(app, cls.mcp),
            methods=["POST"],
            operation_id="mcp",
            summary="Connect a language model (Model Context Protocol, streamable HTTP).",
            response_model=dict[str, Any],
            openapi_extra={
                "requestBody": {
                    "required": True,
                    "content": {"application/json": {"schema": {"type": "object"}}},
                }
            },
        )

    async def mcp(self, request: Request) -> Response:
        """One message of a client."""
        request.state.caller = await self._identity.caller(request)
        refuse_cross_site(request)
        message = await request.body()
        await self._identity.check_session(request)  # reading the body may have taken long
        if self._running >= self._exchanges:
            most = self._exchanges
            raise Problem(503, "busy", f"{most} messages are being answered; try again later")
        return _Exchange(self, message)

    async def exchange(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer a message; all of its tasks end here."""
        self._running += 1
        try:
            async with asyncio.timeout(self._within_s):
                if self._tools is None:
                    module = await asyncio.to_thread(import_module, "kilocam.api.mcp_tools")
                    self._tools = module.McpTools(self._catalogue, self._translator)
                await self._tools.answer(scope, receive, send)
        except TimeoutError:
            raise Problem(
                503, "busy", f"no answer within {self._within_s:g} s: request less, or try again"
            ) from None
        finally:
            self._running -= 1


class _Exchange(Response):
    """The answer to one message, which the SDK writes."""

    def __init__(self, endpoint: McpEndpoint, message: bytes) -> None:
        super().__init__()
        self._endpoint = endpoint
        self._message: bytes | None = message

    @override
    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async def receive_again() -> Message:
            if self._message is None:
                return await receive()
            body, self._message = self._message, None
            return {"type": "http.request", "body": body, "more_body": False}

        await self._endpoint.exchange(scope, receive_again, send)
