"""Calls an endpoint of the catalogue at a site, through the site's own connection."""

import asyncio
import re
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Mapping
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, field, replace
from typing import Any, Protocol
from urllib.parse import quote

from pydantic import BaseModel
from pydantic_core import to_json
from websockets.asyncio.client import ClientConnection
from websockets.exceptions import ConnectionClosed

from kilocam.core import format_time
from kilocam.core.types.api_model import Nothing
from kilocam.fleet.access import BinaryAnswer, Caller, Problem, SizedBody
from kilocam.sites.calls.camera_ids import site_camera_id, to_site
from kilocam.sites.calls.links import LinkedSite, SiteLinks, SiteSilent
from kilocam.sites.forwarding.site_answers import (
    invalid_answer,
    parse_answer,
    parse_problem,
    passed_headers,
)

MAX_ANSWER_BYTES = 16 << 20
"""Of JSON, pictures and playlists, which are held in memory."""
_MAX_FILE_BYTES = 1 << 40
_MAX_PROBLEM_BYTES = 64 << 10
_PATIENCE_S = 90.0
"""For the headers, and for each part of a body. The search for a camera's streams takes longest."""
_FILE_TYPES = frozenset({"video/mp4", "application/zip", "application/octet-stream"})
_MOMENTS = frozenset({"from", "to", "at"})
_PATH_FIELD = re.compile(r"\{(\w+)(?::text)?\}")
_FIRST_BYTE = re.compile(r"bytes 0-0/([0-9]{1,12})")
_ETAG = re.compile(r'"[!#-~]{1,200}"')


@dataclass(frozen=True, match_args=False)
class AnyEndpoint(Protocol):
    """What forwarding needs of an endpoint of the API. `Any`: each has its own types."""

    name: str
    method: str
    path: str
    gives: type[Any]
    status: int
    media_type: str
    call: Callable[[Caller, Any], Awaitable[Any]]
    begin: Callable[[Caller, Any], Awaitable[BaseModel]] | None
    stream: Callable[[Caller, Any], AsyncGenerator[tuple[str, str]]] | None


@dataclass(frozen=True, slots=True)
class SiteRequest:
    """A request with the site's camera ids."""

    method: str
    path: str
    params: Mapping[str, str] = field(default_factory=dict)
    headers: Mapping[str, str] = field(default_factory=dict)
    content: bytes | None = field(default=None, repr=False)


@dataclass(frozen=True, slots=True)
class _Response:
    status: int
    headers: Mapping[str, str]
    chunks: AsyncIterator[bytes]

    @property
    def media_type(self) -> str:
        return self.headers.get("content-type", "").partition(";")[0]


def site_request(endpoint: AnyEndpoint, given: BaseModel, site: LinkedSite) -> SiteRequest:
    """The input as REST has it. A query has no defaults, which an older site may not know."""
    in_query = endpoint.method in {"GET", "DELETE"}
    values = to_site(
        given.model_dump(
            mode="json",
            by_alias=True,
            exclude={"site"},
            exclude_unset=True,
            exclude_defaults=in_query,
        ),
        site,
    )
    values |= {n: format_time(v) for n, v in values.items() if n in _MOMENTS and isinstance(v, int)}
    if endpoint.path.startswith("/v1/cameras/{id}"):
        values["id"] = site_camera_id(values["id"], site)
    # Dots are escaped too, or a preset with the name ".." would stand for its camera.
    path = _PATH_FIELD.sub(
        lambda name: quote(str(values.pop(name[1])), safe="").replace(".", "%2E"), endpoint.path
    )
    if in_query:
        return SiteRequest(endpoint.method, path, {n: str(v) for n, v in values.items()})
    headers = {"Content-Type": "application/json"}
    return SiteRequest(endpoint.method, path, headers=headers, content=to_json(values))


@dataclass(frozen=True, slots=True)
class SiteCalls:
    """Sends requests as their caller. Each method raises the site's problem, or 502 or 503."""

    links: SiteLinks

    async def site_of(self, caller: Caller, camera: str) -> LinkedSite | None:
        """The site that answers for a camera; None: this server does."""
        if caller.is_forwarded:
            return None
        site = await self.links.directory.site_of(caller.tenant, camera)
        return site if site is not None and site.allow != "none" else None

    async def call(
        self,
        caller: Caller,
        site: LinkedSite,
        endpoint: AnyEndpoint,
        given: BaseModel,
        *,
        headers: Mapping[str, str] | None = None,
        gives: type[BaseModel] | None = None,
    ) -> Any:
        """The endpoint's output, or `gives` if `headers` ask for another one."""
        request = site_request(endpoint, given, site)
        request = replace(request, headers={**request.headers, **(headers or {})})
        if gives is not None or endpoint.gives is not BinaryAnswer:
            body = await self.read(caller, site, request)
            if endpoint.status == 204:
                return Nothing()
            return parse_answer(site, body, gives or endpoint.gives)
        if endpoint.media_type in _FILE_TYPES:
            return await self.file(caller, site, request)
        async with self._open(caller, site, request) as response:
            if response.media_type != endpoint.media_type:
                raise invalid_answer(site)
            body = await _read(site, response, MAX_ANSWER_BYTES)
        passed = passed_headers(response.headers)
        return BinaryAnswer(content_type=endpoint.media_type, body=body, headers=passed)

    async def read(self, caller: Caller, site: LinkedSite, request: SiteRequest) -> bytes:
        """A short body, unchecked."""
        async with self._open(caller, site, request) as response:
            return await _read(site, response, MAX_ANSWER_BYTES)

    async def file(self, caller: Caller, site: LinkedSite, request: SiteRequest) -> BinaryAnswer:
        """A file with byte ranges. Only the bytes that somebody reads use the link."""
        head = await self._head(caller, site, request)

        async def sized() -> SizedBody | None:
            first = await self._head(caller, site, replace(request, headers={"Range": "bytes=0-0"}))
            size = _FIRST_BYTE.fullmatch(first.headers.get("content-range", ""))
            etag = first.headers.get("etag", "")
            if size is None or not _ETAG.fullmatch(etag):
                return None

            def read(start: int, end: int) -> AsyncGenerator[bytes]:
                headers = {"Range": f"bytes={start}-{end - 1}", "If-Range": etag}
                return self.stream(caller, site, replace(request, headers=headers), end - start)

            return SizedBody(size=int(size[1]), etag=etag, read=read)

        return BinaryAnswer(
            content_type=head.media_type,
            headers=passed_headers(head.headers),
            sized=sized,
            body=self.stream(caller, site, request, _MAX_FILE_BYTES),
        )

    async def stream(
        self, caller: Caller, site: LinkedSite, request: SiteRequest, max_bytes: int
    ) -> AsyncGenerator[bytes]:
        """The body of a file; the request is sent at the first read."""
        async with self._open(caller, site, request) as response:
            if response.media_type not in _FILE_TYPES:
                raise invalid_answer(site)
            if "Range" in request.headers and response.status != 206:
                raise Problem(409, "changed", f"site {site.name}: the file has changed; ask again")
            async for chunk in _limited(site, response, max_bytes):
                yield chunk

    @asynccontextmanager
    async def websocket(
        self, caller: Caller, site: LinkedSite, path: str
    ) -> AsyncIterator[ClientConnection]:
        """A WebSocket; its use raises `SiteSilent` once the site has closed it."""
        try:
            async with self.links.websocket(caller, site, path) as socket:
                yield socket
        except ConnectionClosed:
            raise SiteSilent(site.name) from None

    async def _head(self, caller: Caller, site: LinkedSite, request: SiteRequest) -> _Response:
        for method in ("HEAD", "GET"):  # only the answer to GET has the text of a problem
            async with self._open(caller, site, replace(request, method=method)) as response:
                if response.status < 300 and response.media_type in _FILE_TYPES:
                    return response
        raise invalid_answer(site)

    @asynccontextmanager
    async def _open(
        self, caller: Caller, site: LinkedSite, request: SiteRequest
    ) -> AsyncIterator[_Response]:
        async with AsyncExitStack() as stack:
            async with site_deadline(site):
                sent = await stack.enter_async_context(
                    self.links.request(
                        caller,
                        site,
                        request.method,
                        request.path,
                        params=request.params,
                        headers=request.headers,
                        content=request.content,
                    )
                )
            # Raw bytes: a compressed body could grow beyond any limit in one step.
            response = _Response(sent.status_code, sent.headers, sent.aiter_raw())
            if not sent.is_success and request.method != "HEAD":
                raise parse_problem(site, await _read(site, response, _MAX_PROBLEM_BYTES))
            yield response


@asynccontextmanager
async def site_deadline(site: LinkedSite, wait_s: float = _PATIENCE_S) -> AsyncIterator[None]:
    """Raise 503 if the block waits for longer."""
    try:
        async with asyncio.timeout(wait_s):
            yield
    except TimeoutError:
        text = f"site {site.name} sent nothing for {wait_s:g} s: check its connection"
        raise Problem(503, "unavailable", text) from None


async def _limited(site: LinkedSite, response: _Response, max_bytes: int) -> AsyncIterator[bytes]:
    while True:
        async with site_deadline(site):
            chunk = await anext(response.chunks, None)
        if chunk is None:
            return
        if (max_bytes := max_bytes - len(chunk)) < 0:
            raise Problem(502, "site", f"site {site.name} sent too large an answer: ask for less")
        yield chunk


async def _read(site: LinkedSite, response: _Response, max_bytes: int) -> bytes:
    return b"".join([chunk async for chunk in _limited(site, response, max_bytes)])
