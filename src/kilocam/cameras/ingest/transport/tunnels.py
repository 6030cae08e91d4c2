"""RTSP through a camera's web server (quirk 19).

The HTTP tunnel is QuickTime's: a GET receives, and a POST sends in Base64. The WebSocket tunnel is
that of ONVIF's streaming specification. Redirects of the web server are never followed.
"""

import base64
import errno
import re
import secrets
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from kilocam.cameras.ingest.errors import ConnectFailed, TransportRefused
from kilocam.cameras.ingest.transport.links import Layer, Link, flush, receive, send_all
from kilocam.core import GapCause
from kilocam.core.errors import undo_on_error
from kilocam.media.rtsp import Authenticator

if TYPE_CHECKING:
    from websockets.client import ClientProtocol

WEBSOCKET_PATH = "/rtsp-over-websocket"
SUBPROTOCOL = "rtsp.onvif.org"
_TUNNELLED = "application/x-rtsp-tunnelled"
_MAX_HEAD_BYTES = 16_384
_MAX_CHUNK_HEAD_BYTES = 300
_MAX_MESSAGE_BYTES = 16 << 20
_STATUS = re.compile(rb"HTTP/1\.[01] +(\d{3})")
_END_OF_HEAD = re.compile(rb"\n\r?\n")
_CHALLENGE = re.compile(rb"(?im)^www-authenticate *: *([ -~]*)")
_CHUNKED = re.compile(rb"(?im)^transfer-encoding *: *chunked")
_CHUNK_SIZE = re.compile(rb"(?:\r?\n)?([0-9A-Fa-f]{1,8})[^\n]{0,256}\n")


@dataclass(frozen=True, slots=True, kw_only=True)
class TunnelTarget:
    """The web server at the other end of a tunnel."""

    open_link: Callable[[], Awaitable[Link]]
    host: str
    """Host and port, as in the Host header."""
    path: str
    authenticator: Authenticator | None

    def request(self, method: str, fields: list[tuple[str, str]]) -> bytes:
        """The head of a request, signed if the server has asked for it."""
        fields = [("Host", self.host), ("User-Agent", "Kilocam"), *fields]
        if self.authenticator and (signed := self.authenticator.header(method, self.path)):
            fields.append(("Authorization", signed))
        lines = (f"{method} {self.path} HTTP/1.1", *(f"{k}: {v}" for k, v in fields), "", "")
        return "\r\n".join(lines).encode(errors="surrogateescape")


class HttpTunnel(Layer):
    """The two connections of an HTTP tunnel; `rest` came with the head of the GET's response."""

    def __init__(self, get: Link, post: Link, *, is_chunked: bool, rest: bytes) -> None:
        super().__init__(get)
        self._post = post
        self._is_chunked = is_chunked
        self._chunk_left = 0
        self._tail = b""
        self._ready = self._decode(memoryview(rest))

    def _decode(self, data: memoryview) -> bytes:
        """A proxy in front of the camera may send the endless response in chunks."""
        if not self._is_chunked:
            return bytes(data)
        rest, parts, pos = self._tail + data, [], 0
        while pos < len(rest) and not self._has_ended:
            if self._chunk_left:
                parts.append(rest[pos : pos + self._chunk_left])
                self._chunk_left -= len(parts[-1])
                pos += len(parts[-1])
            elif size := _CHUNK_SIZE.match(rest, pos):
                self._chunk_left, pos = int(size[1], 16), size.end()
                self._has_ended = not self._chunk_left
            elif len(rest) - pos > _MAX_CHUNK_HEAD_BYTES:
                self._fail("the HTTP tunnel has an invalid chunk")
            else:
                break
        self._tail = rest[pos:]
        return b"".join(parts)

    def _encode(self, data: bytes) -> bytes:
        return base64.b64encode(data)

    def _write(self, data: bytes) -> int:
        return self._post.send(data)

    def flush(self) -> bool:
        """See `Layer.flush`."""
        return super().flush() and flush(self._post)

    def close(self) -> None:
        """Close both connections."""
        self._post.close()
        super().close()


class WebSocketTunnel(Layer):
    """RTSP through a WebSocket. The messages are joined into one byte stream."""

    def __init__(self, below: Link, protocol: ClientProtocol, rest: bytes) -> None:
        super().__init__(below)
        self._protocol = protocol
        self._ready = self._decode(memoryview(rest))

    def _decode(self, data: memoryview) -> bytes:
        from websockets.frames import DATA_OPCODES, Frame
        from websockets.protocol import State

        protocol = self._protocol
        protocol.receive_data(bytes(data))
        frames = (event for event in protocol.events_received() if isinstance(event, Frame))
        received = b"".join(frame.data for frame in frames if frame.opcode in DATA_OPCODES)
        self._has_ended = protocol.state is not State.OPEN
        if protocol.parser_exc is not None:
            self._fail("the WebSocket tunnel has an invalid frame")
        answers = b"".join(protocol.data_to_send())
        if answers and not self._unsent and not self._has_ended:  # pongs
            self._unsent = answers
            self.flush()
        return received

    def _encode(self, data: bytes) -> bytes:
        if self._has_ended:
            raise BrokenPipeError(errno.EPIPE, "the WebSocket tunnel is closed")
        self._protocol.send_binary(data)
        return b"".join(self._protocol.data_to_send())


async def open_http_tunnel(target: TunnelTarget) -> HttpTunnel:
    """Open both connections; raises `ConnectFailed` or `OSError`."""
    common = [
        ("x-sessioncookie", secrets.token_hex(11)),
        ("Pragma", "no-cache"),
        ("Cache-Control", "no-cache"),
    ]
    get, head, rest = await _get(target, [*common, ("Accept", _TUNNELLED)], 200)
    # The length is a formality for proxies; servers ignore it.
    fields = [*common, ("Content-Type", _TUNNELLED), ("Content-Length", "32767")]
    with undo_on_error(get.close):
        post = await target.open_link()
        with undo_on_error(post.close):
            await send_all(post, target.request("POST", fields))
            return HttpTunnel(get, post, is_chunked=bool(_CHUNKED.search(head)), rest=rest)


async def open_websocket(target: TunnelTarget) -> WebSocketTunnel:
    """Open the WebSocket; raises `ConnectFailed` or `OSError`."""
    from websockets.client import ClientProtocol
    from websockets.typing import Subprotocol
    from websockets.uri import parse_uri

    protocol = ClientProtocol(
        parse_uri("ws://camera/"),
        subprotocols=[Subprotocol(SUBPROTOCOL)],
        max_size=_MAX_MESSAGE_BYTES,
    )
    fields = [field for field in protocol.connect().headers.raw_items() if field[0] != "Host"]
    link, head, rest = await _get(target, fields, 101)
    with undo_on_error(link.close):
        protocol.receive_data(head)
        if protocol.handshake_exc is not None:
            raise _no_tunnel(target, "gave an invalid answer")
        return WebSocketTunnel(link, protocol, rest)


async def _get(
    target: TunnelTarget, fields: list[tuple[str, str]], wanted: int
) -> tuple[Link, bytes, bytes]:
    """Send a tunnel's GET; return the link, the response's head and the bytes after it.

    After a 401 the request is sent once more, with credentials.
    """
    for may_sign in (True, False):
        link = await target.open_link()
        with undo_on_error(link.close):
            await send_all(link, target.request("GET", fields))
            status, head, rest = await _read_head(target, link)
        if status == wanted:
            return link, head, rest
        link.close()
        if status != 401:
            raise _no_tunnel(target, f"answered {status}")
        challenges = [found.decode() for found in _CHALLENGE.findall(head)]
        if not (may_sign and target.authenticator and target.authenticator.challenged(challenges)):
            break
    raise ConnectFailed(
        GapCause.UNAUTHORIZED,
        f"the web server at {target.host} refused the user or the password (401); "
        "check both in the camera's URL",
        status=401,
    )


async def _read_head(target: TunnelTarget, link: Link) -> tuple[int, bytes, bytes]:
    data = b""
    while (end := _END_OF_HEAD.search(data)) is None and len(data) < _MAX_HEAD_BYTES:
        if not (more := await receive(link, _MAX_HEAD_BYTES)):
            break
        data += more
    status = _STATUS.match(data)
    if end is None or status is None:
        raise _no_tunnel(target, "did not answer in HTTP")
    return int(status[1]), data[: end.end()], data[end.end() :]


def _no_tunnel(target: TunnelTarget, what: str) -> TransportRefused:
    return TransportRefused(
        GapCause.PROTOCOL,
        f"{target.host} {what} to the request for a tunnel; check the port, and end the address "
        "with #tunnel=/PATH if the tunnel has a path of its own",
    )
