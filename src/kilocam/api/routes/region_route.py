"""A region's side of shared functions: only the tunnel reaches it.

The answer begins at once, with blanks as heartbeats. So the central server tells a slow search
from a frozen region. Then comes `{"answer": …}` or a problem.
"""

import asyncio
import json
from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Any

from fastapi import FastAPI
from pydantic import ValidationError
from starlette.requests import Request
from starlette.responses import Response, StreamingResponse

from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.problems import ProblemTranslator
from kilocam.api.routing import RouteSet
from kilocam.fleet.access import Caller, Problem, Reach
from kilocam.sites.calls.region_calls import CALL_PATH, SILENT_S, RegionCall, Regions

_HEARTBEAT_S = SILENT_S / 4
_Call = RegionCall[Any, Any]  # `Any`: each has its own types


@dataclass(frozen=True, slots=True)
class RegionCallRoute(RouteSet):
    """Answers the shared calls."""

    regions: Regions
    identity: CallerAuthenticator
    translator: ProblemTranslator

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the route."""
        handler = cls.handler(app, cls._call)
        app.add_route(CALL_PATH + "{name}", handler, methods=["POST"], include_in_schema=False)

    async def _call(self, request: Request) -> Response:
        caller = await self.identity.caller(request)
        if not caller.is_forwarded:
            raise Problem(403, "forbidden", "only the central server of this site may call this")
        call = self.regions.calls.get(request.path_params["name"])
        if call is None:
            raise Problem(501, "unavailable", "its release is too old for this: upgrade it")
        caller.need(call.needs, call.name, reach=Reach.PERMITTED)
        try:
            value = call.input_type.validate_json(await request.body())
        except ValidationError:
            raise Problem(501, "unavailable", "it cannot read this request: upgrade it") from None
        return StreamingResponse(
            _with_heartbeats(call, caller, value, self.translator), media_type="application/json"
        )


async def _with_heartbeats(
    call: _Call, caller: Caller, value: object, translator: ProblemTranslator
) -> AsyncIterator[bytes]:
    async def answer() -> bytes:
        try:
            result = await call.function(caller, value)
            return b'{"answer":%b}' % call.output_type.dump_json(result, by_alias=True)
        except Exception as error:  # noqa: BLE001 - the translator logs unexpected ones
            return json.dumps(translator.problem(error).body()).encode()

    task = asyncio.create_task(answer())
    try:
        while not (await asyncio.wait({task}, timeout=_HEARTBEAT_S))[0]:
            yield b" "
        yield task.result()
    finally:
        task.cancel()
