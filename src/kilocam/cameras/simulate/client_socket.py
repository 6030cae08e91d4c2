"""Writes to one client's socket, and measures how much data has arrived.

Data goes directly to the kernel. The rest waits in a backlog of limited size. When the backlog is
full, whole blocks are refused, so packets are never truncated.
"""

import asyncio
import fcntl
import socket
import struct

_SIOCOUTQ = 0x5411
"""Linux: number of unacknowledged bytes in the send queue (man 7 tcp)."""
_EMPTY_ANSWER = bytes(4)
_READ_BYTES = 65_536


class ClientSocket:
    """A connected, non-blocking socket."""

    __slots__ = ("_backlog", "_limit", "_loop", "_socket", "answered", "broken", "queued")

    def __init__(
        self, sock: socket.socket, loop: asyncio.AbstractEventLoop, *, backlog: int
    ) -> None:
        self._socket = sock
        self._loop = loop
        self._limit = backlog
        self._backlog: bytearray | None = None
        """Data that the kernel has not accepted yet; None is faster to check than an empty
        array."""
        self.queued = 0
        """Number of bytes accepted so far, including the backlog."""
        self.answered = 0
        """Number of these bytes that were RTSP responses, since `AckTracker` last reset it to 0."""
        self.broken = False

    def send_block(self, data: bytes | bytearray) -> bool:
        """Send a block or add it to the backlog; `False` if there is no room for it."""
        size = len(data)
        if self._backlog:
            if len(self._backlog) + size > self._limit:
                return False
            self._backlog += data
            self.queued += size
            return True
        try:
            sent = self._socket.send(data)
        except BlockingIOError:
            sent = 0
        except OSError:  # the reader notices the end and closes the socket
            self.broken = True
            return False
        self.queued += size
        if sent < size:
            self._backlog = bytearray(data[sent:])
            self._loop.add_writer(self._socket.fileno(), self._flush)
        return True

    def has_room(self, size: int) -> bool:
        """Whether `send_block` would take a block of this size."""
        return not self._backlog or len(self._backlog) + size <= self._limit

    @property
    def is_overfull(self) -> bool:
        """Whether the client has left too many responses unread."""
        return self._waiting > 2 * self._limit

    def send_answer(self, data: bytes) -> None:
        """Send a response; it is always accepted, even if the backlog is then too large."""
        before = self.queued
        if self._backlog:
            self._backlog += data
            self.queued += len(data)
        elif data:
            self.send_block(data)
        self.answered += self.queued - before

    def read(self) -> bytes | None:
        """Received data; empty at the end of the connection, `None` if there is none yet."""
        try:
            return self._socket.recv(_READ_BYTES)
        except BlockingIOError:
            return None
        except OSError:
            return b""

    @property
    def _waiting(self) -> int:
        return len(self._backlog) if self._backlog else 0

    def _flush(self) -> None:
        assert self._backlog
        try:
            sent = self._socket.send(self._backlog)
        except BlockingIOError:
            return
        except OSError:
            self.broken = True
            sent = 0
        del self._backlog[:sent]
        self._backlog = self._backlog or None
        if not self._backlog or self.broken:
            self._loop.remove_writer(self._socket.fileno())

    def written(self) -> int:
        """Number of bytes that the kernel has accepted."""
        return self.queued - self._waiting

    def acknowledged(self) -> int:
        """Number of bytes that the client's kernel has acknowledged."""
        try:
            answer = fcntl.ioctl(self._socket, _SIOCOUTQ, _EMPTY_ANSWER)
        except OSError:
            return 0
        waiting: int = struct.unpack("=i", answer)[0]
        written = self.written()
        # A FIN on its way counts as one byte.
        return max(0, min(written - waiting, written))

    def close(self, *, reset: bool = False) -> None:
        """Close the socket; `reset` drops unsent data and sends RST, as after a power failure."""
        if self._backlog:
            self._loop.remove_writer(self._socket.fileno())
        if reset:
            linger = struct.pack("ii", 1, 0)
            self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)
        self._socket.close()
