"""REST: each endpoint of the catalogue becomes a FastAPI route, which OpenAPI describes."""

import asyncio
import inspect
import logging
import string
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from functools import partial
from typing import Annotated, Any, override

from fastapi import Body, Depends, FastAPI, Header, Path, Query
from pydantic import BaseModel, create_model
from pydantic.fields import FieldInfo
from starlette.convertors import PathConvertor, register_url_convertor
from starlette.requests import ClientDisconnect, Request
from starlette.responses import JSONResponse, Response, StreamingResponse
from starlette.types import Send

from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.byte_ranges import choose_part, wait_for_body
from kilocam.api.catalogue import REGION_FIELD, Endpoint, NarrowToRegion, close_body
from kilocam.api.catalogue import Body as ReadBody
from kilocam.api.input_checks import REPEATABLE, check_storable_text, read_query
from kilocam.api.long_requests import (
    LongHeaders,
    StatusResponse,
    accepted_response,
    prefers_async,
    status_content,
    with_key,
)
from kilocam.api.routing import EndpointFactory, LazyRoute, RouteSet
from kilocam.api.sse import (
    SSE_CONTENT,
    ClientDisconnected,
    endpoint_sse_response,
    run_until_disconnect,
    wants_sse,
)
from kilocam.core import KilocamError
from kilocam.events.visibility.audience import for_caller
from kilocam.fleet.access import BinaryAnswer, Caller, Problem
from kilocam.fleet.access.long_calls import OperationStatus

_Endpoint = Endpoint[BaseModel, object]
_AccessCheck = Callable[[], Awaitable[None]]
"""Raises when the caller's access has ended."""
_log = logging.getLogger(__name__)
_MAX_BODY_PAUSE_S = 120
_GONE = 499
"""Only for the log: the client disconnected before the answer."""


class _AnyText(PathConvertor):
    """`{name:text}`: any name, also with slashes and line breaks."""

    regex = "(?s:.*)"


class RestRoutes(RouteSet):
    """Answers the routes of endpoints; `narrow` applies `?region=`."""

    def __init__(
        self,
        endpoints: Iterable[_Endpoint],
        identity: CallerAuthenticator,
        narrow: NarrowToRegion | None = None,
    ) -> None:
        self._endpoints = {each.name: each for each in endpoints}
        self._identity, self._narrow = identity, narrow

    async def authenticate(self, request: Request) -> Caller:
        """The caller; FastAPI asks for it before it checks the input."""
        return await self._identity.caller(request)

    async def answer(self, name: str, queried: dict[str, FieldInfo], given: dict[str, Any]) -> Any:
        """Call an endpoint with the values that FastAPI has checked. `Any`: its own types."""
        endpoint = self._endpoints[name]
        caller: Caller = given.pop("caller")
        request: Request = given.pop("request")
        caller = endpoint.authorise(caller, given)
        given |= _repeatable_values(request, queried, file=endpoint.gives is BinaryAnswer)
        if endpoint.takes_region and (region := given.pop("region")) and self._narrow:
            caller = await self._narrow(caller, region)
        prefer, key = given.pop("prefer", None), given.pop("idempotency_key", None)
        taken = _input(endpoint, request, given)
        try:
            if key is not None:
                file = await _body_reader(request)() if endpoint.accepts else b""
                caller = with_key(caller, key, endpoint.name, taken, file)
            if endpoint.begin and (endpoint.gives is OperationStatus or prefers_async(prefer)):
                begun = await endpoint.begin(caller, taken)
                endpoint.audit(caller, taken, getattr(begun, "title", ""))
                return accepted_response(request, begun)
            check_access = partial(self._identity.check_session, request)
            response = await _respond(endpoint, caller, taken, request, check_access)
            return _name_silent(response, caller)
        except ClientDisconnected:
            return Response(status_code=_GONE)


def add_endpoint_routes(app: FastAPI, endpoints: Iterable[_Endpoint]) -> None:
    """Add a route for each endpoint; only its declaration is read."""
    register_url_convertor("text", _AnyText())
    for endpoint in endpoints:
        binary = endpoint.gives is BinaryAnswer
        as_json = StatusResponse if endpoint.gives is OperationStatus else JSONResponse
        app.router.add_api_route(
            endpoint.path,
            EndpointFactory(_handler, app, endpoint),
            methods=[endpoint.method],
            operation_id=endpoint.name,
            summary=endpoint.summary,
            status_code=endpoint.status,
            response_model=None if binary or endpoint.status == 204 else endpoint.gives,
            response_class=Response if binary else as_json,
            responses=_other_responses(endpoint),
            openapi_extra=_other_body(endpoint),
            route_class_override=LazyRoute,
        )


def _other_responses(endpoint: _Endpoint) -> dict[int | str, dict[str, Any]]:
    """OpenAPI description of all answers beside the usual JSON."""
    content: dict[str, Any] = {}
    if endpoint.gives is BinaryAnswer:
        is_text = endpoint.media_type.endswith("mpegurl")  # a playlist
        file = {"type": "string"} | ({} if is_text else {"format": "binary"})
        content[endpoint.media_type] = {"schema": file}
    elif endpoint.stream is not None:
        content |= SSE_CONTENT["content"]
    if endpoint.gives_status:
        content |= status_content(endpoint.gives_status)
    found: dict[int | str, dict[str, Any]] = (
        {endpoint.status: {"content": content}} if content else {}
    )
    if endpoint.begin and endpoint.gives is not OperationStatus:
        found[202] = {"content": status_content(OperationStatus)}
    return found


def _other_body(endpoint: _Endpoint) -> dict[str, Any] | None:
    """OpenAPI description of a request body that is not JSON."""
    if not endpoint.accepts:
        return None
    file = {"schema": {"type": "string", "format": "binary"}}
    return {"requestBody": {"required": True, "content": dict.fromkeys(endpoint.accepts, file)}}


def _handler(app: FastAPI, endpoint: _Endpoint) -> Callable[..., Awaitable[Any]]:
    fields = endpoint.takes.model_fields
    named = {name for _, name, _, _ in string.Formatter().parse(endpoint.path) if name}
    in_path = {n: f for n, f in fields.items() if (f.alias or n) in named}
    beside = {*in_path, *endpoint.in_header, *(["body"] if endpoint.accepts else [])}
    others = {n: f for n, f in fields.items() if n not in beside}
    has_body = endpoint.method not in {"GET", "DELETE"} and not endpoint.accepts
    queried = ({} if has_body else others) | (
        {"region": REGION_FIELD} if endpoint.takes_region else {}
    )

    async def handle(**given: Any) -> Any:
        return await RestRoutes.serving(app).answer(endpoint.name, queried, given)

    parameters = [
        *(_parameter(name, field, Path) for name, field in in_path.items()),
        *(_parameter(name, fields[name], Header) for name in endpoint.in_header),
        *(_parameter(name, field, Query) for name, field in queried.items()),
    ]
    if endpoint.begin:
        parameters += [_parameter(n, f, Header) for n, f in LongHeaders.model_fields.items()]
    if has_body and others:
        body = _body_model(endpoint, others) if beside else endpoint.takes
        default = inspect.Parameter.empty if endpoint.needs_body else None
        parameters.append(_keyword("body", Annotated[body, Body()], default))
    authenticate = RestRoutes.handler(app, RestRoutes.authenticate)
    caller_parameter = _keyword("caller", Annotated[Caller, Depends(authenticate)])
    handle.__signature__ = inspect.Signature(  # type: ignore[attr-defined]  # read by FastAPI
        [*parameters, caller_parameter, _keyword("request", Request)]
    )
    handle.__name__ = endpoint.name
    return handle


def _input(endpoint: _Endpoint, request: Request, given: dict[str, Any]) -> BaseModel:
    """The input of an endpoint, from values that FastAPI has checked."""
    sent: BaseModel | None = given.pop("body", None)
    fields_set = set(given)
    if sent is not None:
        given |= {name: getattr(sent, name) for name in type(sent).model_fields}
        fields_set |= sent.model_fields_set
    fields = endpoint.takes.model_fields
    check_storable_text({fields[name].alias or name: value for name, value in given.items()})
    if endpoint.streams_body:
        given["body"] = partial(_stream_body, request)
    elif endpoint.accepts:
        given["body"] = _body_reader(request)
    return endpoint.takes.model_construct(_fields_set=fields_set, **given)


async def _respond(
    endpoint: _Endpoint,
    caller: Caller,
    taken: BaseModel,
    request: Request,
    check_access: _AccessCheck,
) -> object:
    """Call an endpoint; return its response.

    Raises:
        ClientDisconnected: before the answer.
    """
    if endpoint.stream is None:
        result = await endpoint.run(caller, taken)
        if isinstance(result, BinaryAnswer):
            return await binary_response(request, result, check_access)
    elif wants_sse(request):
        events = endpoint.stream(caller, taken)
        try:
            with for_caller(caller):  # the work of the stream begins with its first event
                return await endpoint_sse_response(request, events, check_access)
        finally:  # only now it is known whether regions are asked
            endpoint.audit(caller, taken)
    else:
        result = await run_until_disconnect(request, endpoint.run(caller, taken))
    return _answer(endpoint, result)


def _name_silent(response: object, caller: Caller) -> object:
    """Files cannot name silent regions in a field, so a header does."""
    if caller.silent_regions and isinstance(response, Response):
        response.headers["Kilocam-Silent-Regions"] = ",".join(sorted(caller.silent_regions))
    return response


def _repeatable_values(
    request: Request, fields: dict[str, FieldInfo], *, file: bool
) -> dict[str, str]:
    """Values of repeatable query parameters, by attribute; FastAPI would take only one.

    Raises:
        Problem: a parameter is unknown, or repeated although it is not a list.
    """
    query = read_query(request.query_params.multi_items(), fields, file=file)
    lists = {n: f.alias or n for n, f in fields.items() if REPEATABLE in f.metadata}
    return {name: query[alias] for name, alias in lists.items() if alias in query}


def _body_reader(request: Request) -> ReadBody:
    async def read() -> bytes:
        try:
            return await request.body()
        except ClientDisconnect:
            raise ClientDisconnected from None

    return read


def _stream_body(request: Request) -> tuple[int, AsyncIterator[bytes]]:
    """Home Assistant's ingress removes `Content-Length`, so `Upload-Length` may stand for it."""

    async def read(left: int) -> AsyncIterator[bytes]:
        chunks = request.stream()
        try:
            while True:
                async with asyncio.timeout(_MAX_BODY_PAUSE_S):
                    chunk = await anext(chunks, b"")
                left -= len(chunk)
                if left < 0 or (left and not chunk):
                    raise Problem(400, "invalid", f"the body has not the {size} bytes announced")
                if not chunk:
                    return
                yield chunk
        except ClientDisconnect:
            raise ClientDisconnected from None
        except TimeoutError:
            detail = f"the body has paused for {_MAX_BODY_PAUSE_S} s: send it again"
            raise Problem(408, "timeout", detail) from None

    headers = request.headers
    is_sized = "content-length" in headers and "transfer-encoding" not in headers
    size = headers.get("content-length" if is_sized else "upload-length", "")
    if not (size.isdecimal() and len(size) < 20):  # `int` refuses thousands of digits
        detail = "the size of the file is unknown: send it uncompressed, with Content-Length"
        raise Problem(411, "length-required", detail)
    if headers.get("content-type", "").startswith("multipart/"):
        detail = "the body is a form: send the file itself, as `curl -X POST -T FILE` does"
        raise Problem(415, "unsupported-media-type", detail)
    return int(size), read(int(size))


def _parameter(name: str, field: FieldInfo, place: Callable[..., Any]) -> inspect.Parameter:
    extra = {"alias": field.alias} if field.alias else {}
    default = inspect.Parameter.empty if field.is_required() else field.get_default()
    marker = place(description=field.description, **extra)
    kind: Any = field.annotation  # known at run time only
    annotation = Annotated[kind, *field.metadata, marker]
    return _keyword(name, annotation, default)


def _keyword(
    name: str, annotation: Any, default: object = inspect.Parameter.empty
) -> inspect.Parameter:
    return inspect.Parameter(
        name, inspect.Parameter.KEYWORD_ONLY, default=default, annotation=annotation
    )


def _body_model(endpoint: _Endpoint, others: dict[str, FieldInfo]) -> type[BaseModel]:
    fields: dict[str, Any] = {name: (field.annotation, field) for name, field in others.items()}
    name = "".join(part.title() for part in endpoint.name.split("_")) + "Body"
    return create_model(name, __config__=endpoint.takes.model_config, **fields)


def _answer(endpoint: _Endpoint, result: object) -> object:
    if endpoint.status == 204:
        return Response(status_code=204)
    if not isinstance(result, BaseModel):
        return result
    if type(result) is endpoint.gives_status:
        return StatusResponse(result.model_dump(mode="json"))
    return Response(
        result.model_dump_json(by_alias=True),
        status_code=endpoint.status,
        headers={"Location": endpoint.location(result)} if endpoint.location else None,
        media_type="application/json",
    )


async def binary_response(
    request: Request, result: BinaryAnswer, check_access: _AccessCheck
) -> Response:
    """A file, or the requested range of it; it ends as soon as `check_access` raises."""
    if part := await _part(request, result, check_access):
        return part
    if isinstance(result.body, bytes):
        return Response(result.body, headers=result.headers, media_type=result.content_type)
    first = await anext(result.body, b"")  # an error before the first byte becomes a problem
    return _Stream(
        _stream_rest(first, result.body, check_access),
        headers=result.headers,
        media_type=result.content_type,
    )


async def _part(
    request: Request, whole: BinaryAnswer, check_access: _AccessCheck
) -> Response | None:
    """The requested byte range of a file; None without a range, or if the file has none."""
    wanted = request.headers.get("range")
    body = await wait_for_body(whole.sized) if wanted and whole.sized else None
    if wanted is None or body is None or isinstance(whole.body, bytes):
        return None
    await close_body(whole.body)
    part = choose_part(body, wanted, request.headers.get("if-range"))
    chunks = body.read(part.start, part.end)
    return _Stream(
        _stream_rest(await anext(chunks, b""), chunks, check_access),
        part.status,
        headers=whole.headers | part.headers,
        media_type=whole.content_type,
    )


async def _stream_rest(
    first: bytes, rest: AsyncIterator[bytes], check_access: _AccessCheck
) -> AsyncIterator[bytes]:
    try:
        yield first
        async for chunk in rest:
            await check_access()
            yield chunk
    finally:
        await close_body(rest)


class _Stream(StreamingResponse):
    """A streamed body, whose source is released as soon as the client disconnects."""

    @override
    async def stream_response(self, send: Send) -> None:
        try:
            await super().stream_response(send)
        except KilocamError as error:  # closing the connection shows that the file is incomplete
            _log.info("a download was aborted: %s", error)
        finally:
            await close_body(self.body_iterator)
