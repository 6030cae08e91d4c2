"""One HTTP request to a camera on a connection of its own, with a limit for the answer's size.

It uses no proxy, follows no redirect and accepts no compression. Cameras close idle connections
without notice, and a command that moves a camera must not be repeated, so none is kept open.
"""

import socket
from collections.abc import Awaitable, Sequence
from dataclasses import dataclass
from urllib.parse import SplitResult

import h11

from kilocam.ingest import CertificatePins, TcpDialler
from kilocam.ingest.errors import HttpAnswerTooLarge
from kilocam.ingest.http_answer import HttpAnswerReader
from kilocam.ingest.transport.links import Link, send_all
from kilocam.ingest.transport.tls import open_tls
from kilocam.onvif.errors import OnvifAnswerError

MAX_ANSWER_BYTES = 2 << 20


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpAnswer:
    """Status, authentication challenges and body of an answer."""

    status: int
    challenges: tuple[str, ...]
    body: bytes


def request_target(url: SplitResult) -> str:
    """Path and query of an address."""
    return (url.path or "/") + (f"?{url.query}" if url.query else "")


class HttpPoster:
    """Posts to one camera; `fingerprint` and `pins` decide about certificates as for RTSP."""

    def __init__(self, fingerprint: str, pins: CertificatePins | None) -> None:
        self._fingerprint = fingerprint
        self._pins = pins
        self._dialler = TcpDialler.with_present_rule()

    async def post(
        self, url: SplitResult, headers: Sequence[tuple[str, str]], body: bytes
    ) -> HttpAnswer:
        """Send a request; the caller sets the deadline.

        Raises:
            OSError: the connection failed.
            ConnectFailed: TLS failed, or the certificate is refused.
            OnvifAnswerError: the answer is not HTTP or is too large.
        """
        link = await self._connect(url)
        try:
            protocol = h11.Connection(h11.CLIENT)
            fields = [("Host", url.netloc), ("Content-Length", str(len(body))), *headers]
            fields += [("User-Agent", "Kilocam"), ("Connection", "close")]
            encoded = [(k.encode(), value.encode(errors="surrogateescape")) for k, value in fields]
            request = h11.Request(method="POST", target=request_target(url), headers=encoded)
            await send_all(link, (protocol.send(request) or b"") + body)
            return await _read_answer(link)
        except HttpAnswerTooLarge:
            raise OnvifAnswerError(
                f"the answer is larger than {MAX_ANSWER_BYTES >> 20} MiB"
            ) from None
        except h11.ProtocolError as error:
            raise OnvifAnswerError("the answer is incomplete or not HTTP") from error
        finally:
            link.close()

    async def _connect(self, url: SplitResult) -> Link:
        is_plain = url.scheme == "http"
        address = url.hostname or "", url.port or (80 if is_plain else 443)

        def dial() -> Awaitable[socket.socket]:
            return self._dialler.dial(address)

        if is_plain:
            return await dial()
        return await open_tls(dial, address, fingerprint=self._fingerprint, pins=self._pins)


async def _read_answer(link: Link) -> HttpAnswer:
    reader = HttpAnswerReader(link, MAX_ANSWER_BYTES)
    head = await reader.read_head()
    body = await reader.read_content(head, _is_whole_message)
    challenges = tuple(each.decode("latin-1") for each in head.values(b"www-authenticate"))
    return HttpAnswer(status=head.status, challenges=challenges, body=body)


def _is_whole_message(content: bytes) -> bool:
    return content.rstrip(b"\0\t\r\n ").endswith(b"Envelope>")
