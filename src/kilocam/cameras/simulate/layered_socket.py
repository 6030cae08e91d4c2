"""A client's socket with TLS, a tunnel, UDP or SRTP between it and the player.

The player and the ledger still count plain interleaved bytes. A block counts as arrived when the
client's kernel has acknowledged its last converted byte, and a datagram when it is sent.
"""

import ssl
from collections import deque
from collections.abc import Callable, Mapping

from kilocam.cameras.simulate.client_socket import ClientSocket
from kilocam.cameras.simulate.tunnel_server import (
    REFUSAL,
    HttpConnection,
    WebSocketConnection,
    is_websocket,
    session_cookie,
)
from kilocam.cameras.simulate.udp_sender import UdpSender
from kilocam.media.rtsp import Demultiplexer, Frame, SrtpCipher, frame

_MAX_HEAD_BYTES = 8192
_ALL_CHANNELS = frozenset(range(256))


class LayeredSocket:
    """Has the methods of `ClientSocket`.

    Args:
        below: the TCP connection.
        offered: the simulator's transports.
        tls: encrypts the connection.
        tunnels: for each open HTTP tunnel's cookie, the receiver of its requests.
        on_requests: this connection's receiver, in case it becomes a tunnel.
    """

    def __init__(
        self,
        below: ClientSocket,
        *,
        offered: frozenset[str],
        tls: ssl.SSLContext | None,
        tunnels: dict[bytes, Callable[[bytes], None]],
        on_requests: Callable[[bytes], None],
    ) -> None:
        self._below = below
        self._offered = offered
        self._tunnels = tunnels
        self._on_requests = on_requests
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = tls.wrap_bio(self._incoming, self._outgoing, server_side=True) if tls else None
        self._head: bytes | None = b""
        """The first bytes; None once they have shown whether this is a tunnel."""
        self._tunnel: HttpConnection | WebSocketConnection | None = None
        self._cookie = b""
        self._ciphers: Mapping[int, SrtpCipher] = {}
        self._udp: UdpSender | None = None
        self._marks: deque[tuple[int, int]] = deque()
        """Ends of sent data: in plain bytes, and in bytes of the TCP connection."""
        self._arrived = 0
        self.is_post = False
        """Whether this connection only brings the requests of another one."""
        self.queued = self.answered = 0

    @property
    def is_tunnel(self) -> bool:
        """Whether RTSP runs inside HTTP or WebSocket."""
        return self._tunnel is not None

    @property
    def broken(self) -> bool:
        """See `ClientSocket`."""
        return self._below.broken

    @property
    def is_overfull(self) -> bool:
        """See `ClientSocket`."""
        return self._below.is_overfull

    def route(self, ciphers: Mapping[int, SrtpCipher], udp: UdpSender | None) -> None:
        """Set the cipher of each channel and the sender of datagrams, for the next session."""
        if self._udp is not None:
            self._udp.finish()
        self._ciphers, self._udp = ciphers, udp

    def send_block(self, data: bytes | bytearray) -> bool:
        """See `ClientSocket`. A refused block must not reach the ciphers, which count."""
        if not self._below.has_room(len(data)):
            return False
        self._send(self._convert(bytes(data)), len(data))
        return not self.broken

    def send_answer(self, data: bytes) -> None:
        """See `ClientSocket`."""
        self._send(data, len(data))
        self.answered += len(data)

    def _convert(self, block: bytes) -> bytes:
        """Encrypt the packets and send the datagrams; return the rest."""
        if not self._ciphers and self._udp is None:
            return block
        frames = [e for e in Demultiplexer(_ALL_CHANNELS).feed(block) if isinstance(e, Frame)]
        if self._ciphers:
            frames = [
                Frame(one.channel, packet)
                for one in frames
                if one.channel in self._ciphers
                and (packet := self._ciphers[one.channel].encrypt(one.packet))
            ]
        if self._udp is not None:
            routes = self._udp.routes
            self._udp.send(one for one in frames if one.channel in routes)
            frames = [one for one in frames if one.channel not in routes]
        return b"".join(frame(one.channel, one.packet) for one in frames)

    def _send(self, data: bytes, plain_bytes: int) -> None:
        if data:
            self._write(self._tunnel.encode(data) if self._tunnel else data)
        if plain_bytes:
            self.queued += plain_bytes
            self._marks.append((self.queued, self._below.queued))

    def _write(self, data: bytes) -> None:
        if self._tls is not None:
            if data:
                self._tls.write(data)
            data = self._outgoing.read()
        self._below.send_answer(data)

    def read(self) -> bytes | None:
        """See `ClientSocket`; invalid data ends the connection."""
        data = self._below.read()
        if not data:
            return data
        try:
            return self._decode(self._decrypt(data)) or None
        except ValueError, ssl.SSLError:
            return b""

    def _decrypt(self, data: bytes) -> bytes:
        if self._tls is None:
            return data
        self._incoming.write(data)
        plain = b""
        try:
            while record := self._tls.read(16_384):
                plain += record
        except ssl.SSLWantReadError:
            self._write(b"")
        return plain

    def _decode(self, data: bytes) -> bytes:
        if self._head is not None:
            data = self._read_head(self._head + data)
        if self._tunnel is None or not data:
            return data
        data, answer = self._tunnel.decode(data)
        self._write(answer)
        if not self.is_post:
            return data
        if self._cookie not in self._tunnels:
            raise ValueError("the tunnel is closed")
        if data:
            self._tunnels[self._cookie](data)
        return b""

    def _read_head(self, data: bytes) -> bytes:
        """Find out what the client speaks; return the data for the tunnel or for RTSP."""
        is_http = data.startswith((b"GET ", b"POST "))
        head, end, rest = data.partition(b"\r\n\r\n")
        if (len(data) < 5 or (is_http and not end)) and len(data) < _MAX_HEAD_BYTES:
            self._head = data
            return b""
        self._head = None
        if not is_http and self._offered & {"tcp", "udp"}:
            return data
        if is_http and is_websocket(head) and "websocket" in self._offered:
            self._tunnel = WebSocketConnection()
            return data
        cookie, is_post = session_cookie(head), data.startswith(b"POST")
        if not cookie or "http" not in self._offered or (cookie in self._tunnels) != is_post:
            self._write(REFUSAL)
            raise ValueError("no transport of this simulator")
        self._tunnel, self._cookie, self.is_post = HttpConnection(), cookie, is_post
        if not is_post:
            self._tunnels[cookie] = self._on_requests
            self._write(HttpConnection.ANSWER)
        return rest

    def written(self) -> int:
        """Number of bytes of which the client may have got a part."""
        return self.queued

    def acknowledged(self) -> int:
        """See `ClientSocket`."""
        arrived = self._below.acknowledged()
        while self._marks and self._marks[0][1] <= arrived:
            self._arrived = self._marks.popleft()[0]
        return self._arrived

    def close(self, *, reset: bool = False) -> None:
        """See `ClientSocket`."""
        if not self.is_post:
            self._tunnels.pop(self._cookie, None)
        self._below.close(reset=reset)


BlockWire = ClientSocket | LayeredSocket
"""Takes the blocks of a player."""
