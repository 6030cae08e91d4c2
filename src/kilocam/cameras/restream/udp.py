"""RTP over UDP. Each client has sockets of its own, which share the server's two ports.

The sockets are connected to the address of the client's RTSP connection. So nothing goes to
another address, and a client that has vanished fills only its own buffers.
"""

import asyncio
import socket
from collections import deque
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from typing import Any

from kilocam.core.errors import undo_on_error
from kilocam.core.settings.http import split_address
from kilocam.media.rtsp import ServedTrack, split_frames

_TURN_S, _TURN_BYTES = 0.005, 32_768
"""A turn sends one picture or this many bytes. Faster bursts overflow the buffers of players."""
_MAX_TURNS = 8
"""At once, after the event loop was late."""
_MAX_READS = 64
_Address = tuple[Any, ...]
"""As sockets have it: host and port, and two further values for IPv6."""


def udp_ports(listen: str) -> tuple[int, int]:
    """The ports for RTP and RTCP beside a TCP address; the first is even (RFC 3550 section 11)."""
    port = split_address(listen)[1]
    return port & ~1, port | 1


def bind_shared(address: _Address, port: int) -> socket.socket:
    """A socket at the host of `address`; only processes of this user may share its port.

    Raises:
        OSError: another program has the port.
    """
    is_ipv6 = ":" in address[0]
    made = socket.socket(socket.AF_INET6 if is_ipv6 else socket.AF_INET, socket.SOCK_DGRAM)
    with undo_on_error(made.close):
        made.setblocking(False)
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        if is_ipv6:
            made.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
        made.bind((address[0], port, *address[2:]))
    return made


class UdpSender:
    """Takes framed packets like a TCP transport, and sends each as a datagram.

    Args:
        connection: the client's RTSP connection.
        ports: the server's ports for RTP and RTCP.
        tracks: each with the client's ports.

    Raises:
        OSError: the sockets cannot be made.
    """

    def __init__(
        self,
        connection: asyncio.BaseTransport,
        ports: tuple[int, int],
        tracks: Sequence[ServedTrack],
    ) -> None:
        own, peer = map(connection.get_extra_info, ("sockname", "peername"))
        self._sockets: dict[int, socket.socket] = {}
        with ExitStack() as stack:
            for track in tracks:
                assert track.client_ports is not None
                channels = track.rtp_channel, track.rtcp_channel
                for channel, port, to_port in zip(channels, ports, track.client_ports, strict=True):
                    self._sockets[channel] = stack.enter_context(bind_shared(own, port))
                    self._sockets[channel].connect((peer[0], to_port, *peer[2:]))
            stack.pop_all()
        self._loop = asyncio.get_running_loop()
        self._waiting: deque[tuple[int, bytes]] = deque()
        self._waiting_bytes = 0
        self._timer: asyncio.TimerHandle | None = None

    def write(self, data: bytes) -> None:
        """Queue frames; the caller limits them by `get_write_buffer_size`."""
        for channel, packet in split_frames(data) if self._sockets else ():
            self._waiting.append((channel, packet))
            self._waiting_bytes += len(packet)
        if self._timer is None:
            self._send(self._loop.time())

    def get_write_buffer_size(self) -> int:
        """The bytes that wait."""
        return self._waiting_bytes

    def is_closing(self) -> bool:
        """Whether `close` was called."""
        return not self._sockets

    def has_received(self) -> bool:
        """Whether the client has sent a packet, such as a receiver report, since the last call."""
        count = 0
        for each in self._sockets.values():
            with suppress(OSError):  # nothing waits, or the client's port is closed
                for _ in range(_MAX_READS):
                    each.recv(1)
                    count += 1
        return count > 0

    def close(self) -> None:
        """Stop at once, and drop what waits."""
        if self._timer is not None:
            self._timer.cancel()
        self._waiting.clear()
        while self._sockets:
            self._sockets.popitem()[1].close()

    def _send(self, due_s: float) -> None:
        self._timer, now_s = None, self._loop.time()
        if self._waiting:
            for _ in range(min(_MAX_TURNS, 1 + int(max(0, now_s - due_s) / _TURN_S))):
                self._send_turn()
            self._timer = self._loop.call_later(_TURN_S, self._send, now_s + _TURN_S)

    def _send_turn(self) -> None:
        sent_bytes = 0
        while self._waiting and sent_bytes < _TURN_BYTES:
            channel, packet = self._waiting[0]
            try:
                self._sockets[channel].send(packet)
            except BlockingIOError:
                return
            except OSError:  # the packet is too large, or an earlier one was refused
                pass
            self._waiting.popleft()
            self._waiting_bytes -= len(packet)
            sent_bytes += len(packet)
            if packet[1:2] >= b"\x80":  # the marker bit ends a picture
                return
