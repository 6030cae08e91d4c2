"""Sends HTTP requests to a camera's web server, for snapshots and for ONVIF.

It uses no proxy, follows no redirect and accepts no compression. Answers have a limited size, and
may bend HTTP (`http_answer.py`).
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

import h11

from kilocam.cameras.ingest.connect import Dialler
from kilocam.cameras.ingest.errors import HttpAnswerInvalid
from kilocam.cameras.ingest.http_answer import HttpAnswerReader, HttpHead
from kilocam.cameras.ingest.transport.certificate_pins import CertificatePins
from kilocam.cameras.ingest.transport.links import Link, send_all
from kilocam.cameras.ingest.transport.tls import open_tls


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpOrigin:
    """A camera's web server; `fingerprint` and `pins` decide about certificates as for RTSP."""

    host: str
    port: int
    authority: str
    """The value of the header `Host`."""
    is_encrypted: bool
    fingerprint: str
    pins: CertificatePins | None


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpAnswer:
    """Status, authentication challenges and body of an answer."""

    status: int
    challenges: tuple[str, ...]
    body: bytes


class CameraHttpClient:
    """Sends one request at a time; close it at the end.

    The connection stays open if the camera allows it. If the camera has closed it meanwhile, the
    next request is sent again. So a request that must not be repeated needs a client of its own.

    Args:
        origin: the server.
        dialler: opens TCP connections, and checks the networks that the tenant may reach.
        max_bytes: limit for an answer.
        is_whole: tells by its format whether a body has ended.
        check_head: raises to refuse an answer before its body is read.
    """

    def __init__(
        self,
        origin: HttpOrigin,
        dialler: Dialler,
        *,
        max_bytes: int,
        is_whole: Callable[[bytes], bool],
        check_head: Callable[[HttpHead], None] = lambda _: None,
    ) -> None:
        self._origin = origin
        self._dialler = dialler
        self._max_bytes = max_bytes
        self._is_whole = is_whole
        self._check_head = check_head
        self._link: Link | None = None
        self.fingerprint = ""
        """SHA-256 of the camera's certificate; empty without TLS."""

    async def request(
        self, method: str, target: str, headers: Sequence[tuple[str, str]], body: bytes = b""
    ) -> HttpAnswer:
        """Send a request; the caller sets the deadline.

        Raises:
            OSError: the connection failed.
            ConnectFailed: TLS failed, or the certificate is refused.
            HttpAnswerInvalid: the answer is incomplete or not HTTP.
            HttpAnswerTooLarge: it exceeds the limit.
        """
        send = partial(self._exchange, method, target, headers, body)
        link, self._link = self._link, None
        if link is not None:
            try:
                return await send(link)
            except ConnectionError:
                pass  # cameras close idle connections without notice
        return await send(await self._open())

    def close(self) -> None:
        """Close the connection; the next request opens another one."""
        link, self._link = self._link, None
        if link is not None:
            link.close()

    async def _open(self) -> Link:
        origin = self._origin
        place = origin.host, origin.port
        dial = partial(self._dialler.dial, place)
        if not origin.is_encrypted:
            return await dial()
        link = await open_tls(dial, place, fingerprint=origin.fingerprint, pins=origin.pins)
        self.fingerprint = link.fingerprint
        return link

    async def _exchange(
        self, method: str, target: str, headers: Sequence[tuple[str, str]], body: bytes, link: Link
    ) -> HttpAnswer:
        """Send the request and read its answer; the link is kept or closed."""
        fields = [("Host", self._origin.authority), ("User-Agent", "Kilocam"), *headers]
        fields += [("Content-Length", str(len(body)))] if body else []
        encoded = [(name.encode(), text.encode(errors="surrogateescape")) for name, text in fields]
        try:
            request = h11.Request(method=method, target=target, headers=encoded)
            await send_all(link, h11.Connection(h11.CLIENT).send(request) + body)
            reader = HttpAnswerReader(link, self._max_bytes)
            head = await reader.read_head()
            self._check_head(head)
            content = await reader.read_content(head, self._is_whole)
            if reader.is_link_reusable:
                self._link = link
        except h11.ProtocolError as error:
            raise HttpAnswerInvalid("the answer is incomplete or not HTTP") from error
        finally:
            if self._link is not link:
                link.close()
        asked = head.values(b"www-authenticate")
        challenges = tuple(each.decode(errors="surrogateescape") for each in asked)
        return HttpAnswer(status=head.status, challenges=challenges, body=content)
