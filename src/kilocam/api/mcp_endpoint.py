"""The MCP endpoints for language models (Model Context Protocol, streamable HTTP).

They have no sessions: each POST is one message and ends with its answer. `mcp_tools.py` is imported
with the first message, because the SDK takes a second and 18 MB.
"""

import asyncio
from functools import partial
from typing import TYPE_CHECKING, Any, override

from fastapi import FastAPI
from starlette.requests import Request
from starlette.responses import Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from kilocam.api.authentication import CallerAuthenticator, refuse_cross_site
from kilocam.api.catalogue import Catalogue
from kilocam.api.endpoints.ask.ask import AskEndpoints
from kilocam.api.problems import ProblemTranslator
from kilocam.api.routing import RouteSet
from kilocam.fleet.access import Problem

if TYPE_CHECKING:
    from mcp.server import Server

PATH, COMPACT_PATH = "/mcp", "/mcp/compact"
MAX_EXCHANGES = 32
"""Largest number of messages at once; it limits the memory."""
MAX_EXCHANGE_S = 60.0


class McpEndpoint(RouteSet):
    """The routes `/mcp` and `/mcp/compact`, which share their limits.

    Args:
        catalogue: all endpoints; those marked as tools are offered.
        identity: authenticates callers.
        translator: translates errors to problems.
        asking: runs the compact tools.
        question_s: a question gets this time on top of `within_s`.
        exchanges: the largest number of messages at once.
        within_s: the longest time for each.
    """

    def __init__(
        self,
        catalogue: Catalogue,
        identity: CallerAuthenticator,
        translator: ProblemTranslator,
        *,
        asking: AskEndpoints | None = None,
        question_s: float = 0.0,
        exchanges: int = MAX_EXCHANGES,
        within_s: float = MAX_EXCHANGE_S,
    ) -> None:
        self._catalogue = catalogue
        self._identity = identity
        self._translator = translator
        self._asking = asking
        self._question_s = question_s
        self._exchanges = exchanges
        self._within_s = within_s
        self._running = 0
        self._servers: dict[bool, Server[Any]] = {}
        """By whether it is the compact one."""

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the routes."""
        body = {"required": True, "content": {"application/json": {"schema": {"type": "object"}}}}
        for path, method, summary in (
            (PATH, cls.mcp, "Connect a language model (Model Context Protocol, streamable HTTP)."),
            (COMPACT_PATH, cls.mcp_compact, "The same with six small tools that only read."),
        ):
            app.add_api_route(
                path,
                cls.handler(app, method),
                methods=["POST"],
                operation_id=method.__name__,
                summary=summary,
                response_model=dict[str, Any],
                openapi_extra={"requestBody": body},
            )

    async def mcp(self, request: Request) -> Response:
        """One message of a client."""
        return await self._accept(request, is_compact=False)

    async def mcp_compact(self, request: Request) -> Response:
        """One message of a client."""
        return await self._accept(request, is_compact=True)

    async def _accept(self, request: Request, *, is_compact: bool) -> Response:
        request.state.caller = await self._identity.caller(request)
        refuse_cross_site(request)
        if is_compact and self._asking is None:
            raise Problem(404, "not-found", f"this server answers no questions; use {PATH}")
        message = await request.body()
        await self._identity.check_session(request)  # reading the body may have taken long
        if self._running >= self._exchanges:
            most = self._exchanges
            raise Problem(503, "busy", f"{most} messages are being answered; try again later")
        return _Exchange(partial(self._exchange, is_compact=is_compact), message)

    async def _exchange(
        self, scope: Scope, receive: Receive, send: Send, *, is_compact: bool
    ) -> None:
        """Answer a message; all of its tasks end here."""
        limit_s, begun = self._within_s, asyncio.get_running_loop().time()

        def extend_deadline() -> None:
            nonlocal limit_s
            limit_s = self._within_s + self._question_s
            deadline.reschedule(begun + limit_s)

        Request(scope).state.extend_deadline = extend_deadline
        self._running += 1
        try:
            async with asyncio.timeout(limit_s) as deadline:
                if not self._servers:
                    self._servers = await asyncio.to_thread(self._load_servers)
                from kilocam.api.mcp_tools import answer_message  # it is loaded by now

                await answer_message(self._servers[is_compact], scope, receive, send)
        except TimeoutError:
            raise Problem(
                503, "busy", f"no answer within {limit_s:g} s: request less, or try again"
            ) from None
        finally:
            self._running -= 1

    def _load_servers(self) -> dict[bool, Server[Any]]:
        from kilocam.api.mcp_compact import CompactTools
        from kilocam.api.mcp_tools import McpTools

        whole = McpTools(self._catalogue, self._translator)
        compact = {True: CompactTools(whole, self._asking).server} if self._asking else {}
        return {False: whole.server, **compact}


class _Exchange(Response):
    """The answer to one message, which the SDK writes."""

    def __init__(self, answer: ASGIApp, message: bytes) -> None:
        super().__init__()
        self._answer = answer
        self._message: bytes | None = message

    @override
    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async def receive_again() -> Message:
            if self._message is None:
                return await receive()
            body, self._message = self._message, None
            return {"type": "http.request", "body": body, "more_body": False}

        await self._answer(scope, receive_again, send)
