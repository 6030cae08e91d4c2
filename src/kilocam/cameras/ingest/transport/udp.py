"""RTP over UDP: the ports, and a layer that frames their datagrams like interleaved TCP.

The RTSP connection stays open beside them, for keep-alives and TEARDOWN (quirk 16).
"""

import asyncio
import contextlib
import errno
import socket
import struct
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from kilocam.cameras.ingest.transport.links import Layer, Link, tcp_socket
from kilocam.core.errors import undo_on_error
from kilocam.media.rtsp import (
    RECEIVER_SSRC,
    Demultiplexer,
    Frame,
    Message,
    ReceptionReport,
    ReorderBuffer,
    frame,
    receiver_report,
)

RECEIVE_BUFFER_BYTES = 4 << 20
"""Requested size of a UDP socket's receive buffer. The kernel limits it by `net.core.rmem_max` and
doubles it. Only the filled part uses memory."""
MAX_DATAGRAM_BYTES = 65_535
"""Size of one read from a UDP socket. It exceeds the usual MTU, as Tapo cameras send 10 kB."""
MIN_INTERVAL_US = 10_000
MAX_INTERVAL_US = 200_000
_BURST_BYTES_PER_US = 20
"""How fast a key frame sent at 100 Mbit/s fills the kernel's receive buffer, in which a full packet
takes 2.3 kB."""
_DATAGRAMS_PER_READ = 4096
_PORT_ATTEMPTS = 50
_SO_MEMINFO = 55
"""The Linux socket option for memory statistics; its ninth value counts dropped packets."""
_MEMINFO = struct.Struct("=32xI")
_REPORTS_PER_MINUTE = 12
_WAIT_S = 0.01
_EMPTY_RTP = struct.pack(">BBHII", 0x80, 0, 0, 0, RECEIVER_SSRC)


@dataclass(slots=True)
class _Port:
    """One of our ports, and its counterpart at the camera."""

    socket: socket.socket
    remote: int = 0
    """The camera's port: the one it named, or else the one it sends from."""
    packets: ReorderBuffer = field(default_factory=ReorderBuffer)
    reported: tuple[int, int] = (0, 0)
    """Received and lost packets at the last receiver report."""


class UdpPorts:
    """The ports of one session, by channel. They have the local address of the RTSP connection."""

    def __init__(self) -> None:
        self.by_channel: dict[int, _Port] = {}
        self._family = socket.AF_INET
        self._local: tuple[str, ...] = ("",)
        self._camera: tuple[str, ...] = ("",)

    @property
    def camera_host(self) -> str:
        """The only address from which packets are accepted, and to which any are sent."""
        return self._camera[0]

    def attach(self, link: Link) -> None:
        """Take the addresses of a new RTSP connection."""
        self.close()
        connection = tcp_socket(link)
        self._family = connection.family
        self._local, self._camera = connection.getsockname(), connection.getpeername()

    def open_pair(self, channel: int) -> int:
        """Open an even port for RTP and the next one for RTCP; return the first."""
        for _ in range(_PORT_ATTEMPTS):
            if channel in self.by_channel:
                break
            with contextlib.ExitStack() as on_failure:
                first = on_failure.enter_context(self._bind(0))
                port = first.getsockname()[1]
                with contextlib.suppress(OSError):  # the neighbour is in use
                    pair = first, self._bind(port ^ 1)
                    self.by_channel[channel + port % 2] = _Port(pair[0])
                    self.by_channel[channel + 1 - port % 2] = _Port(pair[1])
                    on_failure.pop_all()
        if channel not in self.by_channel:
            raise OSError(errno.EADDRINUSE, "no pair of UDP ports is free")
        return int(self.by_channel[channel].socket.getsockname()[1])

    def _bind(self, port: int) -> socket.socket:
        udp = socket.socket(self._family, socket.SOCK_DGRAM)
        with undo_on_error(udp.close):
            udp.setblocking(False)
            with contextlib.suppress(OSError):  # macOS refuses sizes above its limit
                udp.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES)
            udp.bind((self._local[0], port, *self._local[2:]))
        return udp

    def punch(self, server_ports: Mapping[int, int]) -> None:
        """Send a packet to each new port of the camera, to open NAT and firewalls for it."""
        for channel, remote in server_ports.items():
            if not self.by_channel[channel].remote:
                self.by_channel[channel].remote = remote
                self.send(channel, receiver_report() if channel % 2 else _EMPTY_RTP)

    def send(self, channel: int, packet: bytes) -> None:
        """Send a datagram if the camera's port is known. Errors mean only that it is lost."""
        port = self.by_channel.get(channel)
        if port is not None and port.remote:
            with contextlib.suppress(OSError):
                port.socket.sendto(packet, (self._camera[0], port.remote, *self._camera[2:]))

    def close(self) -> None:
        """Close all ports."""
        for port in self.by_channel.values():
            port.socket.close()
        self.by_channel = {}


class UdpLink(Layer):
    """The RTSP connection and the datagrams of a playing session as one byte stream.

    Args:
        control: the RTSP connection.
        ports: the session's ports, which this object owns from now on.
        rest: received on the RTSP connection after the answer to PLAY.
        monotonic_us: the clock.
    """

    def __init__(
        self, control: Link, ports: UdpPorts, rest: bytes, monotonic_us: Callable[[], int]
    ) -> None:
        super().__init__(control)
        self._ports = ports
        self._by_channel = ports.by_channel
        self._monotonic_us = monotonic_us
        self._incoming = Demultiplexer(frozenset())
        self._outgoing = Demultiplexer(frozenset(ports.by_channel))
        self._ready = self._decode(memoryview(rest))
        self._is_finishing = False
        self._history = deque([(0, 0, 0)], maxlen=_REPORTS_PER_MINUTE + 1)
        self.has_packets = False
        """Whether a datagram of the camera has arrived."""
        buffer_bytes = self.getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF)
        self.interval_us = max(
            MIN_INTERVAL_US, min(MAX_INTERVAL_US, buffer_bytes // _BURST_BYTES_PER_US)
        )
        """The longest time between two reads in which the kernel's buffer does not overflow."""

    @property
    def lost_packets(self) -> int:
        """Number of RTP packets of all tracks that did not arrive in time."""
        return sum(port.packets.lost for port in self._by_channel.values())

    @property
    def notice(self) -> str:
        """The loss of the last minute with its remedy; empty without loss."""
        received, lost, dropped = (
            now - before for before, now in zip(self._history[0], self._history[-1], strict=True)
        )
        if not lost:
            return ""
        remedy = (
            "this machine's receive buffer was full; set net.core.rmem_max to 4194304, and check "
            "its load"
            if dropped
            else 'check the network, or set transport = "tcp"'
        )
        return f"{lost} of {received + lost} UDP packets of the last minute were lost: {remedy}"

    def reports(self) -> bytes:
        """Framed receiver reports of all tracks; call it every 5 s."""
        data, ports = b"", self._by_channel
        for channel in (channel for channel in ports if not channel % 2):
            port, packets = ports[channel], ports[channel].packets
            received, lost = packets.received - port.reported[0], packets.lost - port.reported[1]
            port.reported = packets.received, packets.lost
            reception = ReceptionReport(
                ssrc=packets.newest[0],
                highest_seq=packets.newest[1],
                lost_share=lost / max(1, received + lost),
                lost=packets.lost,
            )
            data += frame(channel + 1, receiver_report(reception if received else None))
        dropped = sum(_dropped(port.socket) for port in ports.values())
        if dropped > self._history[-1][2]:
            self.interval_us = max(MIN_INTERVAL_US, self.interval_us // 2)
        all_received = sum(port.packets.received for port in ports.values())
        self._history.append((all_received, self.lost_packets, dropped))
        return data

    def finish(self) -> None:
        """Stop waiting for missing packets, because the next read is the last one."""
        self._is_finishing = True

    def _read(self, scratch: memoryview) -> bool:
        super()._read(scratch)
        parts: list[bytes] = []
        now_us = self._monotonic_us()
        for channel, port in self._by_channel.items():
            self._drain(port, now_us)
            is_last = self._has_ended or self._is_finishing
            start = b"$%c" % channel
            for packet in port.packets.take(None if is_last else now_us):
                parts += start, len(packet).to_bytes(2, "big"), packet
        self._ready += b"".join(parts)
        return False

    def _drain(self, port: _Port, now_us: int) -> None:
        """Read the datagrams of the camera's host, whichever of its ports they come from."""
        read, add, host = port.socket.recvfrom, port.packets.add, self._ports.camera_host
        for _ in range(_DATAGRAMS_PER_READ):
            try:
                packet, sender = read(MAX_DATAGRAM_BYTES)
            except BlockingIOError:
                return
            except ConnectionError:  # ICMP "port unreachable" for a packet of ours
                continue
            if sender[0] == host:
                self.has_packets = True
                port.remote = port.remote or sender[1]
                add(packet, now_us)

    def _decode(self, data: memoryview) -> bytes:
        """Keep only the RTSP messages from the control connection; frames on it are dropped."""
        events = self._incoming.feed(bytes(data))
        return b"".join(event.data for event in events if isinstance(event, Message))

    def _encode(self, data: bytes) -> bytes:
        messages = b""
        for event in self._outgoing.feed(data):
            if isinstance(event, Frame):
                self._ports.send(event.channel, event.packet)
            elif isinstance(event, Message):
                messages += event.data
        return messages

    async def wait_readable(self) -> None:
        """Sleep briefly.

        No socket event helps here, as reordered packets become ready by timeout.
        """
        await asyncio.sleep(_WAIT_S)

    def getsockopt(self, level: int, option: int) -> int:
        """An option of the first RTP socket."""
        return self._by_channel[min(self._by_channel)].socket.getsockopt(level, option)

    def close(self) -> None:
        """Close the ports and the RTSP connection."""
        self._ports.close()
        super().close()


def _dropped(udp: socket.socket) -> int:
    """Number of datagrams that the kernel dropped from a full buffer; 0 if it does not tell."""
    try:
        return int(_MEMINFO.unpack(udp.getsockopt(socket.SOL_SOCKET, _SO_MEMINFO, 36))[0])
    except OSError, struct.error:
        return 0
