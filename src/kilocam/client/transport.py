"""Turns the call of a method into a request, for the synchronous and the asynchronous client.

Values are JSON, so they are `Any` here; `operations.py` gives them their types.
"""

from collections.abc import Callable, Coroutine, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial, wraps
from types import MethodType
from typing import Any, Concatenate, Self, overload
from urllib.parse import quote

import httpx2

from kilocam.core import KilocamError
from kilocam.core.network.streamed_answer import EVENT_STREAM, STREAMED_PATHS, read_outcome

_Json = dict[str, Any]


class ApiError(KilocamError):
    """The server refused a request, or cannot be reached.

    Attributes:
        status: the HTTP status; 0 without an answer.
        problem: the problem details (RFC 9457); `errors` in it lists the refused fields.
    """

    def __init__(self, status: int, problem: _Json) -> None:
        super().__init__(problem.get("detail", f"the server answered {status}"))
        self.status, self.problem = status, problem


class SyncTransport:
    """Connections to `server`; `tenant` is for tokens that are valid for all tenants."""

    def __init__(
        self, server: str, token: str, *, tenant: str = "", timeout_s: float = 300
    ) -> None:
        self._http = httpx2.Client(**_options(server, token, tenant), timeout=timeout_s)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._http.close()

    def _send(self, request: _Json) -> Any:
        with _reaching():
            return _read(self._http.request(**request))


class AsyncTransport:
    """Like `SyncTransport`, for asyncio."""

    def __init__(
        self, server: str, token: str, *, tenant: str = "", timeout_s: float = 300
    ) -> None:
        self._http = httpx2.AsyncClient(**_options(server, token, tenant), timeout=timeout_s)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._http.aclose()

    async def _send(self, request: _Json) -> Any:
        with _reaching():
            return _read(await self._http.request(**request))


@dataclass(frozen=True)
class RemoteMethod[**P, R]:
    """A method with the signature of `declared` that sends a request; `headers` are by argument."""

    method: str
    path: str
    headers: Mapping[str, str]
    is_async: bool
    declared: Callable[Concatenate[Any, P], R]

    @overload
    def __get__(self, client: SyncTransport, owner: type) -> Callable[P, R]: ...
    @overload
    def __get__(
        self, client: AsyncTransport, owner: type
    ) -> Callable[P, Coroutine[Any, Any, R]]: ...
    def __get__(self, client: SyncTransport | AsyncTransport | None, owner: type) -> Any:
        @wraps(self.declared)
        def call(client: Any, /, *positional: P.args, **given: P.kwargs) -> Any:
            self.declared(client, *positional, **given)  # raises TypeError for wrong arguments
            return client._send(self._request(given))

        return call if client is None else MethodType(call, client)

    def _request(self, given: _Json) -> _Json:
        values = {name.removesuffix("_"): value for name, value in given.items()}
        in_path = {n: quote(str(values.pop(n)), safe="") for n in given if f"{{{n}}}" in self.path}
        headers = {header: values.pop(n) for n, header in self.headers.items() if n in values}
        headers |= {"Prefer": "respond-async"} if self.is_async else {}
        headers |= {"Accept": EVENT_STREAM} if self.path in STREAMED_PATHS else {}
        request = {"method": self.method, "url": self.path.format(**in_path), "headers": headers}
        file = values.pop("body", None)
        if file is None and self.method not in ("GET", "DELETE"):
            region = {"region": values.pop("region")} if "region" in values else {}
            return request | {"json": values, "params": region}
        return request | {
            "content": file,
            "params": {n: v for n, v in values.items() if v is not None},
        }


def operation[**P, R](
    method: str, path: str, headers: Mapping[str, str] | None = None, *, is_async: bool = False
) -> Callable[[Callable[Concatenate[Any, P], R]], RemoteMethod[P, R]]:
    """Make a method without a body call this route; with `is_async`, as an operation."""
    return partial(RemoteMethod, method, path, headers or {}, is_async)


def _options(server: str, token: str, tenant: str) -> _Json:
    if not token.isascii() or not token.strip().isprintable():  # the library's error would show it
        raise ValueError("the token contains characters that no token has: copy it again")
    return {
        "base_url": server.strip(),
        "headers": {"Authorization": f"Bearer {token.strip()}"},
        "params": {"tenant": tenant} if tenant else {},
    }


@contextmanager
def _reaching() -> Iterator[None]:
    try:
        yield
    except httpx2.HTTPError as error:
        reason = str(error) or type(error).__name__
        raise ApiError(0, {"detail": f"the server cannot be reached ({reason})"}) from error


def _read(answer: httpx2.Response) -> Any:
    media_type = answer.headers.get("content-type", "")
    if media_type.startswith(EVENT_STREAM):
        is_answer, outcome = read_outcome(answer.content)
        if not is_answer:
            raise ApiError(outcome["status"], outcome)
        return outcome
    is_json = "json" in media_type
    if not answer.is_success:
        raise ApiError(answer.status_code, answer.json() if is_json else {})
    return answer.json() if is_json else answer.content or None
