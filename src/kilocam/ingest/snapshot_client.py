"""Fetches JPEG pictures from a camera's snapshot address, with Basic or Digest login.

It uses no proxy, follows no redirect and accepts no compression. The connection stays open if the
camera allows it, because a TLS handshake for each picture is too much for many cameras.
"""

import asyncio
import secrets
from dataclasses import dataclass
from functools import partial

import h11

from kilocam.bitstream import BitstreamError, jpeg_size, split_jpeg
from kilocam.bitstream.jpeg import END_OF_IMAGE
from kilocam.core import GapCause
from kilocam.ingest.connect import Dialler
from kilocam.ingest.errors import ConnectFailed, HttpAnswerTooLarge
from kilocam.ingest.http_answer import HttpAnswerReader
from kilocam.ingest.snapshot_address import SnapshotAddress
from kilocam.ingest.transport.certificate_pins import CertificatePins
from kilocam.ingest.transport.links import Link, send_all
from kilocam.ingest.transport.tls import open_tls
from kilocam.rtsp.auth import Authenticator
from kilocam.rtsp.depacketize_jpeg import MAX_JPEG_BYTES

_LOGINS = 2
_STREAM_TYPES = (b"multipart/", b"video/", b"application/vnd.apple", b"application/x-mpegurl")


class NoSnapshotAddress(ConnectFailed):
    """The address gives no single pictures; GStreamer may be able to read what it gives."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Answer:
    status: int
    challenges: tuple[str, ...]
    body: bytes


class SnapshotClient:
    """Fetches the pictures of one camera, one at a time; close it at the end.

    Args:
        address: the snapshot address.
        dialler: opens TCP connections.
        pins: certificates seen before. Without them, unknown certificates are refused.
        within_s: time for one picture.
    """

    def __init__(
        self,
        address: SnapshotAddress,
        dialler: Dialler,
        pins: CertificatePins | None,
        within_s: float,
    ) -> None:
        self.address = address
        self._dialler = dialler
        self._pins = pins
        self._within_s = within_s
        login = address.url.credentials
        self._login = login and Authenticator(login, cnonce=secrets.token_hex(8))
        self._link: Link | None = None
        self.fingerprint = ""
        """SHA-256 of the camera's certificate; empty without TLS."""

    async def fetch(self) -> bytes:
        """Fetch one picture.

        Raises:
            ConnectFailed: there is none; the text has cause and remedy.
        """
        try:
            async with asyncio.timeout(self._within_s):
                answer = await self._get()
                for _ in range(_LOGINS):
                    if answer.status != 401 or not self._login:
                        break
                    if not self._login.challenged(answer.challenges):
                        break
                    answer = await self._get()
        except TimeoutError:
            text = f"no picture came within {self._within_s:g} s; check the camera and its network"
            raise ConnectFailed(GapCause.TIMED_OUT, self._about(text)) from None
        except ConnectionRefusedError:
            text = "the connection is refused; is the camera on, and is this its HTTP port?"
            raise ConnectFailed(GapCause.REFUSED, self._about(text)) from None
        except OSError as error:
            text = f"the connection failed ({error.strerror or error}); check host and network"
            raise ConnectFailed(GapCause.NOT_CONNECTED, self._about(text)) from None
        except h11.ProtocolError:
            raise self._unsuitable("the answer is incomplete or not HTTP") from None
        except HttpAnswerTooLarge:
            text = f"the answer does not end within {MAX_JPEG_BYTES >> 20} MiB"
            raise self._unsuitable(text) from None
        return self._picture(answer)

    def close(self) -> None:
        """Close the connection; the next fetch opens another one."""
        link, self._link = self._link, None
        if link is not None:
            link.close()

    async def _get(self) -> _Answer:
        link, self._link = self._link, None
        if link is not None:
            try:
                return await self._exchange(link)
            except ConnectionError:
                pass  # cameras close idle connections without notice
        return await self._exchange(await self._open())

    async def _open(self) -> Link:
        url = self.address.url
        place = url.host, self.address.port
        dial = partial(self._dialler.dial, place)
        if not self.address.is_encrypted:
            return await dial()
        link = await open_tls(dial, place, fingerprint=url.fingerprint, pins=self._pins)
        self.fingerprint = link.fingerprint
        return link

    async def _exchange(self, link: Link) -> _Answer:
        """Send the request and read its answer; the link is kept or closed."""
        try:
            await send_all(link, self._request())
            reader = HttpAnswerReader(link, MAX_JPEG_BYTES)
            head = await reader.read_head()
            if any(each.lower().startswith(_STREAM_TYPES) for each in head.values(b"content-type")):
                text = "this is a video stream, not one picture; remove #fps= from the address"
                raise NoSnapshotAddress(GapCause.PROTOCOL, self._about(text), answered=True)
            body = await reader.read_content(head, _is_whole_jpeg)
            if reader.is_link_reusable:
                self._link = link
            asked = head.values(b"www-authenticate")
            challenges = tuple(each.decode(errors="surrogateescape") for each in asked)
            return _Answer(status=head.status, challenges=challenges, body=body)
        finally:
            if self._link is not link:
                link.close()

    def _request(self) -> bytes:
        target = self.address.target
        fields = {"Host": self.address.authority, "User-Agent": "Kilocam", "Accept": "*/*"}
        fields["Cache-Control"] = "no-cache"
        if self._login and (login := self._login.header("GET", target)):
            fields["Authorization"] = login
        headers = [(n.encode(), v.encode(errors="surrogateescape")) for n, v in fields.items()]
        request = h11.Request(method="GET", target=target, headers=headers)
        return h11.Connection(h11.CLIENT).send(request)

    def _picture(self, answer: _Answer) -> bytes:
        status = answer.status
        if status in (401, 403):
            cause, text = GapCause.UNAUTHORIZED, "check user and password in the address"
        elif status == 404:
            cause, text = GapCause.NOT_FOUND, "check the path in the address"
        elif 300 <= status < 400:
            raise self._unsuitable(f"the camera redirects to another address (HTTP {status})")
        elif status != 200:
            cause, text = GapCause.PROTOCOL, "if it is overloaded, lower #fps= in the address"
        elif _is_whole_jpeg(answer.body):
            return answer.body
        else:
            raise self._unsuitable("the answer is no complete JPEG picture")
        text = self._about(f"the camera answers HTTP {status}; {text}")
        raise ConnectFailed(cause, text, answered=True, status=status)

    def _unsuitable(self, problem: str) -> NoSnapshotAddress:
        text = self._about(f"{problem}; use the address at which a browser shows one picture")
        return NoSnapshotAddress(GapCause.PROTOCOL, text, answered=True)

    def _about(self, text: str) -> str:
        return f"{self.address.shown}: {text}"


def _is_whole_jpeg(data: bytes) -> bool:
    try:
        segments, scan = split_jpeg(data)
    except BitstreamError:
        return False
    return all(jpeg_size(segments)) and END_OF_IMAGE in scan
