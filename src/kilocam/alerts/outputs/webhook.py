"""Webhook output: signed POST requests with JSON; any 2xx status acknowledges the whole request.

    POST /path
    Kilocam-Stream: NAME
    Kilocam-Signature: t=1795471214,v1=HEX      HMAC-SHA256 of "t." and the body, by the secret
    {"schema": "kilocam.events", "version": 1, "items": [...]}

The signature includes the time, so that receivers can refuse replayed requests. The statuses 400,
413, 415 and 422 mean that the body will never be accepted. Any other status, including redirects,
means that a problem has to be fixed first.
"""

import asyncio
import hashlib
import hmac
import json
import ssl
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from typing import Self
from urllib.parse import urlsplit

import httpx2

from kilocam.alerts.outputs.errors import OutputRefused, OutputUnavailable
from kilocam.alerts.outputs.interfaces import SCHEMA, VERSION, OpenAddress, OutgoingEvent
from kilocam.core import Clock, now_us, parse_retry_after
from kilocam.core.network.http_clients import open_async_client
from kilocam.core.network.outgoing import create_client_context
from kilocam.core.settings import StreamSettings

CONNECT_S, ANSWER_S = 10.0, 30.0
PERMANENT_STATUSES = frozenset((400, 413, 415, 422))
"""Statuses that mean that the body will never be accepted."""
_MOST_BYTES = 1 << 20
"""Maximum size of a request; a larger message is sent alone."""


class WebhookOutput:
    """Delivers events to a webhook's URL."""

    max_batch = 100
    poll_s = 1.0

    def __init__(
        self,
        stream: StreamSettings,
        clock: Clock,
        *,
        answer_s: float = ANSWER_S,
        open_address: OpenAddress | None = None,
    ) -> None:
        self._open_address = open_address
        self._name = stream.name
        self._url = stream.url
        # A proxy would connect to addresses that `open_address` has not checked.
        self._proxy = "" if open_address else stream.proxy
        self._shown = f"webhook at {urlsplit(stream.url).netloc}"
        self._secret = stream.secret.encode()
        self._clock = clock
        self._answer_s = answer_s
        self._client: httpx2.AsyncClient | None = None

    async def __aenter__(self) -> Self:
        """Create the client; nothing is connected yet."""
        self._client = open_client(self._answer_s, proxy=self._proxy)
        return self

    async def __aexit__(self, *_: object) -> None:
        """Close connections."""
        if self._client is not None:
            await self._client.aclose()

    async def probe(self) -> str:
        """Test the connection without a request, which could trigger the receiver's action."""
        parts = urlsplit(self._proxy or self._url)
        shown = f"the proxy of {self._shown}" if self._proxy else self._shown
        tls = create_client_context() if parts.scheme == "https" else None
        try:
            async with asyncio.timeout(CONNECT_S):
                _, writer = await asyncio.open_connection(
                    parts.hostname, parts.port or (443 if tls else 80), ssl=tls
                )
        except (OSError, UnicodeError) as error:
            cause = str(error) or f"no answer within {CONNECT_S:g} s"
            raise OutputUnavailable(f"{shown} cannot be connected to: {cause}") from None
        writer.transport.abort()
        return f"{shown} accepts connections; no request was sent"

    async def idle(self) -> None:
        """Do nothing, because webhooks need no keep-alive."""

    async def deliver(self, items: Sequence[OutgoingEvent], after: str) -> None:
        """Return once the receiver has answered all requests with 2xx."""
        del after
        for body in _bodies(items):
            try:
                await self._post(body)
            except OutputUnavailable:
                if self._proxy:  # its pool would keep each connection whose handshake has failed
                    await self.__aexit__()
                    await self.__aenter__()
                raise

    async def _post(self, body: bytes) -> None:
        assert self._client is not None
        moment = self._clock.wall_us() // 1_000_000
        headers = {
            "Kilocam-Stream": self._name,
            "Kilocam-Signature": f"t={moment},v1={signature(self._secret, moment, body)}",
        }
        await post_json(
            self._client,
            self._url,
            body,
            headers,
            answer_s=self._answer_s,
            open_address=self._open_address,
            now=self._clock.wall_us,
        )


def webhook_host(address: str) -> str:
    """The host of an address that `post_json` can call; empty for any other text."""
    with suppress(httpx2.InvalidURL, ValueError):
        url = httpx2.URL(address)
        host = url.raw_host.decode()
        has_port = url.port is None or 0 < url.port < 1 << 16
        if url.scheme in ("http", "https") and url.host and host.encode("idna") and has_port:
            return host
    return ""


async def post_json(
    client: httpx2.AsyncClient,
    address: str,
    body: bytes,
    headers: dict[str, str],
    *,
    answer_s: float,
    open_address: OpenAddress | None,
    now: Callable[[], int] = now_us,
) -> None:
    """Send one request; raises `OutputRefused` or `OutputUnavailable` unless the status is 2xx."""
    shown = f"webhook at {httpx2.URL(address).netloc.decode()}"
    headers = {"Content-Type": "application/json", **headers}
    url, extensions = httpx2.URL(address), {}
    if open_address:  # a second lookup could give another address than the checked one
        host = url.raw_host.decode()
        headers["Host"], extensions["sni_hostname"] = url.netloc.decode(), host
        url = url.copy_with(host=await open_address(host))
    async with (
        map_http_errors(shown, answer_s),
        client.stream("POST", url, content=body, headers=headers, extensions=extensions) as answer,
    ):
        status, wait = answer.status_code, answer.headers.get("retry-after", "")
    if status in PERMANENT_STATUSES:
        raise OutputRefused(f"{shown} refused (status {status})")
    if not 200 <= status < 300:
        wait_us = parse_retry_after(wait, now())
        raise OutputUnavailable(f"{shown} answered with status {status}", wait_us=wait_us)


@asynccontextmanager
async def map_http_errors(receiver: str, answer_s: float) -> AsyncIterator[None]:
    """Raise `OutputUnavailable` if a request fails or takes longer than `answer_s`."""
    try:
        async with asyncio.timeout(answer_s):
            yield
    except TimeoutError, httpx2.TimeoutException:
        raise OutputUnavailable(f"{receiver} did not answer within {answer_s:g} s") from None
    except httpx2.ConnectError as error:
        raise OutputUnavailable(f"{receiver} cannot be connected to: {error}") from None
    except httpx2.ProxyError as error:
        raise OutputUnavailable(f"{receiver}: its proxy has refused ({str(error)[:80]})") from None
    except httpx2.HTTPError as error:
        text = f"{receiver}: the connection failed ({type(error).__name__})"
        raise OutputUnavailable(text) from None


def open_client(
    answer_s: float = ANSWER_S, *, proxy: str = "", context: ssl.SSLContext | None = None
) -> httpx2.AsyncClient:
    """Create an HTTP client, which the caller closes.

    Pass `context` to save loading certificates.
    """
    timeout = httpx2.Timeout(answer_s, connect=CONNECT_S)
    return open_async_client(context or create_client_context(), timeout, proxy=proxy)


def signature(secret: bytes, moment: int, body: bytes) -> str:
    """The signature as 64 hex digits; receivers compute it, too, and compare in constant time."""
    return hmac.new(secret, f"{moment}.".encode() + body, hashlib.sha256).hexdigest()


def _bodies(items: Sequence[OutgoingEvent]) -> list[bytes]:
    head = json.dumps({"schema": SCHEMA, "version": VERSION})[:-1].encode() + b', "items": ['
    parts = [json.dumps(dict(item.body)).encode() for item in items]
    bodies: list[list[bytes]] = [[]]
    size = 0
    for part in parts:
        if bodies[-1] and size + len(part) > _MOST_BYTES:
            bodies.append([])
            size = 0
        bodies[-1].append(part)
        size += len(part)
    return [head + b", ".join(body) + b"]}" for body in bodies]
