"""The byte stream between Kilocam and a camera: a socket, or layers on top of one.

Each layer looks like a non-blocking socket that carries interleaved RTSP (RFC 2326 section 10.12).
So sessions read all transports alike and at intervals, and plain TCP needs no layer at all.
"""

import asyncio
import errno
import socket

_WRITE_WAIT_S = 0.01
_READS_AT_ONCE = 4


class Layer:
    """Base class of TLS, tunnels, UDP and SRTP: acts like a socket, on top of another link.

    Subclasses decode the bytes received from the link below, and encode those sent to it.
    """

    def __init__(self, below: Link) -> None:
        self._below = below
        self._ready = b""
        """Decoded data that the caller has not read yet."""
        self._unsent = b""
        self._has_ended = False
        self._error: OSError | None = None
        """Why the link has ended; raised after the data before it was read."""

    def _decode(self, data: memoryview) -> bytes:
        """Convert received bytes; call `_fail` if they are invalid."""
        return bytes(data)

    def _fail(self, why: str) -> None:
        """End the link after the data that was valid."""
        self._has_ended, self._error = True, OSError(errno.EPROTO, why)

    def _encode(self, data: bytes) -> bytes:
        """Convert bytes to send."""
        return data

    def _write(self, data: bytes) -> int:
        return self._below.send(data)

    def _read(self, scratch: memoryview) -> bool:
        """Read and decode once from the link below; return whether it may have more data."""
        try:
            count = self._below.recv_into(scratch)
            self._has_ended = not count
            self._ready += self._decode(scratch[:count]) if count else b""
        except BlockingIOError:
            return False
        except OSError as error:
            self._has_ended, self._error = True, error
            return False
        return count == len(scratch)

    def recv_into(self, buffer: memoryview) -> int:
        """Read decoded data like a socket: 0 at the end, `BlockingIOError` if there is none yet.

        It reads the link below several times to fill the buffer. Decoding shrinks the data, and
        callers take a buffer that is not full to mean that nothing more is waiting.
        """
        for _ in range(_READS_AT_ONCE):
            if len(self._ready) >= len(buffer) or self._has_ended or not self._read(buffer):
                break
        count = min(len(self._ready), len(buffer))
        if not count and not self._has_ended:
            raise BlockingIOError
        if not count and self._error is not None:
            raise self._error
        buffer[:count], self._ready = self._ready[:count], self._ready[count:]
        return count

    def send(self, data: bytes) -> int:
        """Accept all of `data`, or raise `BlockingIOError` while earlier data still waits."""
        if not self.flush():
            raise BlockingIOError
        if data:
            self._unsent = self._encode(data)
            self.flush()
        return len(data)

    def flush(self) -> bool:
        """Write waiting data; return whether the kernel has all of it."""
        if self._unsent:
            try:
                self._unsent = self._unsent[self._write(self._unsent) :]
            except BlockingIOError:
                return False
        return not self._unsent and flush(self._below)

    async def wait_readable(self) -> None:
        """Wait until a read may return something."""
        if self._ready or self._has_ended:
            await asyncio.sleep(0)
        else:
            await _wait_readable(self._below)

    def getsockopt(self, level: int, option: int) -> int:
        """An option of the socket on which the packets arrive."""
        return self._below.getsockopt(level, option)

    @property
    def tcp_socket(self) -> socket.socket:
        """The TCP connection below all layers."""
        return tcp_socket(self._below)

    def close(self) -> None:
        """Close all sockets."""
        self._below.close()


type Link = socket.socket | Layer


def tcp_socket(link: Link) -> socket.socket:
    """The TCP connection of a link."""
    return link.tcp_socket if isinstance(link, Layer) else link


def flush(link: Link) -> bool:
    """Write the data that waits in layers; return whether the kernel has all of it."""
    return not isinstance(link, Layer) or link.flush()


async def receive(link: Link, max_bytes: int) -> bytes:
    """Wait for data; empty at the end of the connection. Raises `OSError`."""
    if not isinstance(link, Layer):
        return await asyncio.get_running_loop().sock_recv(link, max_bytes)
    buffer = memoryview(bytearray(max_bytes))
    while True:
        try:
            return bytes(buffer[: link.recv_into(buffer)])
        except BlockingIOError:
            await link.wait_readable()


async def send_all(link: Link, data: bytes) -> None:
    """Wait until the kernel has all of `data`. Raises `OSError`."""
    if not isinstance(link, Layer):
        await asyncio.get_running_loop().sock_sendall(link, data)
        return
    for part in (data, b""):
        while not link.flush():  # noqa: ASYNC110 - a full send buffer is rare, and has no event
            await asyncio.sleep(_WRITE_WAIT_S)
        link.send(part)


async def _wait_readable(link: Link) -> None:
    if isinstance(link, Layer):
        await link.wait_readable()
        return
    loop, readable = asyncio.get_running_loop(), asyncio.Event()
    loop.add_reader(link, readable.set)
    try:
        await readable.wait()
    finally:
        loop.remove_reader(link)
