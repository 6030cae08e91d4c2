"""One HTTP request to a camera on a connection of its own, with a limit for the answer's size.

It uses no proxy, follows no redirect and accepts no compression. Cameras close idle connections
without notice, and a command that moves a camera must not be repeated, so none is kept open.
"""

import asyncio
import ssl
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from functools import cache
from typing import TypeAlias
from urllib.parse import SplitResult

import h11

from kilocam.onvif.errors import OnvifAnswerError

MAX_ANSWER_BYTES = 2 << 20
Streams: TypeAlias = tuple[asyncio.StreamReader, asyncio.StreamWriter]
TlsDialler: TypeAlias = Callable[[str, int], Awaitable[Streams]]
"""Opens a TLS connection to a host and port, and has checked the certificate when it returns."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpAnswer:
    """Status, authentication challenges and body of an answer."""

    status: int
    challenges: tuple[str, ...]
    body: bytes


async def dial_verified(host: str, port: int) -> Streams:
    """Open a TLS connection whose certificate the system trusts."""
    return await asyncio.open_connection(host, port, ssl=await asyncio.to_thread(_system_context))


@cache
def _system_context() -> ssl.SSLContext:
    return ssl.create_default_context()


def request_target(url: SplitResult) -> str:
    """Path and query of an address."""
    return (url.path or "/") + (f"?{url.query}" if url.query else "")


async def post(
    url: SplitResult, headers: Sequence[tuple[str, str]], body: bytes, dial_tls: TlsDialler
) -> HttpAnswer:
    """Send a POST request; the caller sets the deadline.

    Raises:
        OSError: the connection failed.
        OnvifAnswerError: the answer is not HTTP or is too large.
    """
    host = url.hostname or ""
    if url.scheme == "https":
        reader, writer = await dial_tls(host, url.port or 443)
    else:
        reader, writer = await asyncio.open_connection(host, url.port or 80)
    try:
        protocol = h11.Connection(h11.CLIENT)
        fields = [("Host", url.netloc), ("Content-Length", str(len(body))), *headers]
        fields += [("User-Agent", "Kilocam"), ("Connection", "close")]
        encoded = [(name.encode(), value.encode(errors="surrogateescape")) for name, value in fields]
        head = protocol.send(
            h11.Request(method="POST", target=request_target(url), headers=encoded)
        )
        writer.write((head or b"") + body)
        return await _read_answer(protocol, reader)
    except h11.ProtocolError as error:
        raise OnvifAnswerError("the answer is not HTTP") from error
    finally:
        writer.transport.abort()


async def _read_answer(protocol: h11.Connection, reader: asyncio.StreamReader) -> HttpAnswer:
    status, challenges, body, received_bytes = 0, tuple[str, ...](), bytearray(), 0
    while not isinstance(event := protocol.next_event(), h11.EndOfMessage):
        if isinstance(event, h11.Response):
            status = event.status_code
            challenges = tuple(
                value.decode("latin-1")
                for name, value in event.headers
                if name == b"www-authenticate"
            )
        elif isinstance(event, h11.Data):
            body += event.data
        elif not isinstance(event, h11.InformationalResponse):
            data = await reader.read(1 << 16)
            if not data and not status:
                raise ConnectionResetError("the connection was closed without an answer")
            received_bytes += len(data)
            if received_bytes > MAX_ANSWER_BYTES:
                raise OnvifAnswerError(f"the answer is larger than {MAX_ANSWER_BYTES >> 20} MiB")
            protocol.receive_data(data)
    return HttpAnswer(status=status, challenges=challenges, body=bytes(body))
