"""HTTP requests to an OpenAI-compatible endpoint, and the errors that they can end with.

Redirects are not followed, so the key reaches no other host.
"""

import asyncio
import re
import ssl
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager, nullcontext
from urllib.parse import urlsplit

import httpx2

from kilocam.core import Clock, parse_retry_after
from kilocam.core.llm.endpoint import LlmEndpoint
from kilocam.core.llm.error_body import refusal_reason, requested_wait_us
from kilocam.core.llm.errors import LlmError, LlmFailure
from kilocam.core.network.http_clients import UNCOMPRESSED, open_async_client
from kilocam.core.network.outgoing import create_client_context, describe_proxy, find_cause

CONNECT_S = 10.0
NO_SUCH_PATH = (404, 405)
_MAX_REASON_BYTES = 16 * 1024
_BUSY_STATUSES = (429, 503, 529)
"""529 is Anthropic's "overloaded"."""
_VERSION_IN_PATH = re.compile(r"/v\d")
_API_BODY = re.compile(rb'"(?:choices|data|output)"\s*:')
_ANTHROPIC_HOST, _ANTHROPIC_VERSION = "api.anthropic.com", "2023-06-01"


class RequestRejected(LlmError):
    """The endpoint refused the content of a request; a dialect may learn from `reason`."""

    def __init__(self, text: str, *, wait_us: int, status: int, reason: str) -> None:
        super().__init__(text, LlmFailure.REFUSED, wait_us=wait_us, status=status)
        self.reason = reason


class EndpointTransport:
    """The connections to one endpoint. Its methods raise `LlmError`."""

    def __init__(self, endpoint: LlmEndpoint, limit_s: float, clock: Clock) -> None:
        self.endpoint, self._limit_s, self._clock = endpoint, limit_s, clock
        self._context = create_client_context()
        self._client = self._open_client()
        self._root = endpoint.base_url.rstrip("/")
        self._is_root_known = bool(_VERSION_IN_PATH.search(urlsplit(self._root).path))

    async def close(self) -> None:
        """Close the connections."""
        await self._client.aclose()

    async def exchange(self, path: str, request: object, max_bytes: int) -> bytes:
        """POST a request, or GET without one, and return the body of the answer.

        Servers print their address without `/v1`. If such an address has no API, that is added.
        """
        root, is_known = self._root, self._is_root_known
        try:
            body = await self._send(f"{root}/{path}", request, max_bytes)
        except LlmError as error:
            if is_known or error.status not in NO_SUCH_PATH:
                raise
            first: LlmError | bytes = error
        else:
            if is_known or _API_BODY.search(body):  # some answer any path, with a page or an error
                self._is_root_known = True
                return body
            first = body
        return await self._send_below_version(root, path, request, max_bytes, first)

    async def _send_below_version(
        self, root: str, path: str, request: object, max_bytes: int, first: LlmError | bytes
    ) -> bytes:
        """`first` is the result without `/v1`. It stands unless an API answers here."""
        versioned = f"{root}/v1"
        try:
            body = await self._send(f"{versioned}/{path}", request, max_bytes)
        except LlmError as error:
            if error.status not in NO_SUCH_PATH or _is_about_model(error):
                raise
        else:
            if _API_BODY.search(body):
                self._root, self._is_root_known = versioned, True
                return body
        if isinstance(first, LlmError):
            raise first
        return first

    def _open_client(self) -> httpx2.AsyncClient:
        key = self.endpoint.api_key
        return open_async_client(
            self._context,
            httpx2.Timeout(self._limit_s, connect=CONNECT_S),
            proxy=self.endpoint.proxy,
            headers=UNCOMPRESSED | ({"Authorization": f"Bearer {key}"} if key else {}),
        )

    @asynccontextmanager
    async def _reaching(self) -> AsyncIterator[None]:
        try:
            async with asyncio.timeout(self._limit_s):
                yield
        except (TimeoutError, httpx2.TimeoutException) as error:
            if isinstance(error, httpx2.ConnectTimeout):
                raise self._unreachable_error("does not answer", error) from None
            text = f"gave no answer in {self._limit_s:g} s"
            raise self._error(LlmFailure.LATE, text) from None
        except (httpx2.ConnectError, httpx2.ProxyError) as error:
            raise self._unreachable_error("cannot be reached", error) from None
        except httpx2.HTTPError as error:
            text = f"closed the connection or sent invalid HTTP ({type(error).__name__})"
            raise self._error(LlmFailure.CUT_OFF, text) from None

    async def _send(self, url: str, request: object, max_bytes: int) -> bytes:
        method, headers = ("POST", {}) if request else ("GET", self._headers_for_list())
        # Behind a proxy, a pool keeps each connection whose handshake has failed, until it is full.
        async with (
            self._reaching(),
            self._open_client() if self.endpoint.proxy else nullcontext(self._client) as client,
            client.stream(method, url, json=request, headers=headers) as response,
        ):
            if response.status_code != 200:
                start = await _read_start(response)
                raise self._refusal(response.status_code, response.headers, start)
            body = bytearray()
            async for chunk in response.aiter_raw():
                body += chunk
                if len(body) > max_bytes:
                    text = f"answered with more than {max_bytes} bytes"
                    raise self._error(LlmFailure.TOO_LONG, text)
        return bytes(body)

    def _headers_for_list(self) -> dict[str, str]:
        """Anthropic lists its models only in its own API. Other servers ignore the version."""
        is_anthropic = urlsplit(self._root).hostname == _ANTHROPIC_HOST
        key = {"x-api-key": self.endpoint.api_key} if is_anthropic else {}
        return {"anthropic-version": _ANTHROPIC_VERSION, **key}

    def _refusal(self, status: int, headers: Mapping[str, str], body: bytes) -> LlmError:
        wait_us = parse_retry_after(headers.get("retry-after", ""), self._clock.wall_us())
        wait_us = wait_us or requested_wait_us(body)
        # Some endpoints repeat a part of a key that they refuse.
        reason = "" if status in (401, 403) else refusal_reason(body, self.endpoint.api_key)
        status_text = f"status {status}: {reason}" if reason else f"status {status}"
        if status in _BUSY_STATUSES:
            return self._error(LlmFailure.BUSY, f"is too busy ({status_text})", wait_us, status)
        if status >= 500:
            return self._error(LlmFailure.BROKEN, f"failed ({status_text})", wait_us, status)
        text = f"{self.endpoint.label} refused ({status_text})"
        if not reason:
            text += "; check llm.base_url, llm.model and llm.api_key"
        return RequestRejected(text, wait_us=wait_us, status=status, reason=reason)

    def _unreachable_error(self, text: str, error: Exception) -> LlmError:
        text += describe_proxy(self.endpoint.proxy)
        if refused := find_cause(error, ssl.SSLCertVerificationError):
            text += f" ({refused.verify_message}); for an own authority, set SSL_CERT_FILE"
        elif isinstance(error, httpx2.ProxyError):
            text += f", which has refused ({str(error)[:80]}); check llm.proxy and its login"
        else:
            text += f"; check llm.base_url{' and llm.proxy' if self.endpoint.proxy else ''}"
        return self._error(LlmFailure.UNREACHABLE, text)

    def _error(self, trouble: LlmFailure, text: str, wait_us: int = 0, status: int = 0) -> LlmError:
        return LlmError(f"{self.endpoint.label} {text}", trouble, wait_us=wait_us, status=status)


async def _read_start(response: httpx2.Response) -> bytes:
    """Read the start of an error response, which holds the reason."""
    body = bytearray()
    async for chunk in response.aiter_raw():
        body += chunk
        if len(body) > _MAX_REASON_BYTES:
            break
    return bytes(body)


def _is_about_model(error: LlmError) -> bool:
    """An API that lacks the model says so with the status of a wrong path."""
    return isinstance(error, RequestRejected) and "model" in error.reason.lower()
