"""Sends the packets of simulated cameras as datagrams, some of them out of order."""

import asyncio
import contextlib
import random
import socket
from collections import deque
from collections.abc import Iterable, Sequence

from kilocam.cameras.simulate.connection_history import ConnectionHistory
from kilocam.media.rtsp import Frame, ServedTrack

_SEND_BUFFER_BYTES = 4 << 20
_MAX_OVERTAKERS = 3
_PORT_ATTEMPTS = 50
_READS_AT_ONCE = 256


class ServerPorts:
    """The UDP ports for RTP and RTCP that all cameras share; raises `OSError`."""

    def __init__(self, loop: asyncio.AbstractEventLoop, listener: socket.socket) -> None:
        self._loop = loop
        self.sockets = _open_pair(listener)
        self.received: deque[bytes] = deque(maxlen=100)
        """The last datagrams of clients: receiver reports, and packets that open firewalls."""
        for udp in self.sockets:
            udp.setblocking(False)
            udp.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, _SEND_BUFFER_BYTES)
            loop.add_reader(udp.fileno(), self._read, udp)

    @property
    def numbers(self) -> tuple[int, int]:
        """The two ports."""
        return self.sockets[0].getsockname()[1], self.sockets[1].getsockname()[1]

    def _read(self, udp: socket.socket) -> None:
        with contextlib.suppress(OSError):
            for _ in range(_READS_AT_ONCE):
                self.received.append(udp.recv(2048))

    def close(self) -> None:
        """Close both ports."""
        for udp in self.sockets:
            self._loop.remove_reader(udp.fileno())
            udp.close()


def _open_pair(listener: socket.socket) -> tuple[socket.socket, socket.socket]:
    """An even port and the next one (RFC 3550 section 11)."""
    host, attempts = listener.getsockname()[0], _PORT_ATTEMPTS
    while True:
        first, second = (socket.socket(listener.family, socket.SOCK_DGRAM) for _ in range(2))
        try:
            first.bind((host, 0))
            port = first.getsockname()[1]
            second.bind((host, port ^ 1))
        except OSError:
            first.close()
            second.close()
            if not (attempts := attempts - 1):
                raise
        else:
            return (second, first) if port % 2 else (first, second)


class UdpSender:
    """Sends the packets of one session to the host of its RTSP connection.

    Args:
        ports: the simulator's ports.
        record: the session's history, which counts the reordered packets.
        tracks: those with client ports are sent.
        reorder: share of RTP packets that up to three later ones overtake.
        rng: decides which.
        is_blocked: no datagram arrives, as behind a firewall.
    """

    def __init__(
        self,
        ports: ServerPorts,
        record: ConnectionHistory,
        tracks: Sequence[ServedTrack],
        *,
        reorder: float,
        rng: random.Random,
        is_blocked: bool,
    ) -> None:
        host = record.peer.rpartition(":")[0]
        self.routes = {
            channel: (udp, (host, port))
            for track in tracks
            if track.client_ports is not None
            for channel, udp, port in zip(
                (track.rtp_channel, track.rtcp_channel),
                ports.sockets,
                track.client_ports,
                strict=True,
            )
        }
        self._rtp_channels = {track.rtp_channel for track in tracks}
        self._record = record
        self._reorder = reorder
        self._rng = rng
        self._is_blocked = is_blocked
        self._held: dict[int, tuple[bytes, int]] = {}
        """For each channel a delayed packet, and how many may still overtake it."""

    def send(self, frames: Iterable[Frame]) -> None:
        """Send a block. A delayed packet leaves with the block that overtakes it."""
        overtaken = set()
        for one in frames:
            channel = one.channel
            if channel in self._held:
                self._send(channel, one.packet)
                packet, left = self._held[channel]
                self._held[channel] = packet, left - 1
                overtaken.add(channel)
                if left == 1:
                    overtaken.remove(channel)
                    self._release(channel)
            elif channel in self._rtp_channels and self._rng.random() < self._reorder:
                self._held[channel] = one.packet, self._rng.randint(1, _MAX_OVERTAKERS)
            else:
                self._send(channel, one.packet)
        for channel in overtaken:
            self._release(channel)

    def finish(self) -> None:
        """Send the packets that still wait to be overtaken."""
        while self._held:
            channel, (packet, _) = self._held.popitem()
            self._send(channel, packet)

    def _release(self, channel: int) -> None:
        self._record.reordered += 1
        self._send(channel, self._held.pop(channel)[0])

    def _send(self, channel: int, packet: bytes) -> None:
        udp, target = self.routes[channel]
        if not self._is_blocked:
            with contextlib.suppress(OSError):  # UDP promises nothing
                udp.sendto(packet, target)
