"""Fetches JPEG pictures from a camera's snapshot address, with Basic or Digest login.

The connection stays open if the camera allows it, because a TLS handshake for each picture is too
much for many cameras.
"""

import asyncio
import secrets

from kilocam.cameras.ingest.connect import Dialler
from kilocam.cameras.ingest.errors import ConnectFailed, HttpAnswerInvalid, HttpAnswerTooLarge
from kilocam.cameras.ingest.http_answer import HttpHead
from kilocam.cameras.ingest.http_client import CameraHttpClient, HttpAnswer, HttpOrigin
from kilocam.cameras.ingest.snapshot_address import SnapshotAddress
from kilocam.cameras.ingest.transport.certificate_pins import CertificatePins
from kilocam.core import GapCause
from kilocam.media.bitstream import BitstreamError, jpeg_size, split_jpeg
from kilocam.media.bitstream.jpeg import END_OF_IMAGE
from kilocam.media.rtsp.auth import Authenticator
from kilocam.media.rtsp.depacketize_jpeg import MAX_JPEG_BYTES

_LOGINS = 2
_STREAM_TYPES = (b"multipart/", b"video/", b"application/vnd.apple", b"application/x-mpegurl")


class NoSnapshotAddress(ConnectFailed):
    """The address gives no single pictures; GStreamer may be able to read what it gives."""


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
        self._within_s = within_s
        login = address.url.credentials
        self._login = login and Authenticator(login, cnonce=secrets.token_hex(8))
        origin = HttpOrigin(
            host=address.url.host,
            port=address.port,
            authority=address.authority,
            is_encrypted=address.is_encrypted,
            fingerprint=address.url.fingerprint,
            pins=pins,
        )
        self._http = CameraHttpClient(
            origin,
            dialler,
            max_bytes=MAX_JPEG_BYTES,
            is_whole=_is_whole_jpeg,
            check_head=self._refuse_stream,
        )

    @property
    def fingerprint(self) -> str:
        """SHA-256 of the camera's certificate; empty without TLS."""
        return self._http.fingerprint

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
        except HttpAnswerInvalid as error:
            raise self._unsuitable(str(error)) from None
        except HttpAnswerTooLarge:
            text = f"the answer does not end within {MAX_JPEG_BYTES >> 20} MiB"
            raise self._unsuitable(text) from None
        return self._picture(answer)

    def close(self) -> None:
        """Close the connection; the next fetch opens another one."""
        self._http.close()

    async def _get(self) -> HttpAnswer:
        target = self.address.target
        headers = [("Accept", "*/*"), ("Cache-Control", "no-cache")]
        if self._login and (login := self._login.header("GET", target)):
            headers.append(("Authorization", login))
        return await self._http.request("GET", target, headers)

    def _refuse_stream(self, head: HttpHead) -> None:
        if any(each.lower().startswith(_STREAM_TYPES) for each in head.values(b"content-type")):
            text = "this is a video stream, not one picture; remove #fps= from the address"
            raise NoSnapshotAddress(GapCause.PROTOCOL, self._about(text), answered=True)

    def _picture(self, answer: HttpAnswer) -> bytes:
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
