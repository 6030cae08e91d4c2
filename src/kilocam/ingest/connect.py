"""Connects to a camera: from its URL to a socket with packets, or to the reason for the failure."""

import asyncio
import contextlib
import dataclasses
import secrets
import socket
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from kilocam.core import GapCause, Track
from kilocam.ingest.dns import Address, DnsResolver, system_lookup
from kilocam.ingest.errors import ConnectFailed
from kilocam.rtsp import (
    LIVE_MEDIA,
    NEED_DATA,
    Failed,
    FailureReason,
    Handshake,
    LocalProtocolError,
    MediaSetup,
    Playing,
    Redirected,
    SessionRequest,
    detect_formats,
)

HANDSHAKE_S = 10.0
ADDRESS_S = 2.0
"""Timeout for each address of a host before the next one is tried."""
HANDSHAKE_BYTES = 4 << 20
"""Data accepted before PLAY succeeds. No camera needs this much for its answers and first packets.
"""
FORMATS_S = 3.0
"""Time to detect the format of a track that may have several."""
_READ_BYTES = 16_384
"""Limits the work for a read that has only small messages to 30 ms, as other cameras wait."""
_CAUSES = {
    FailureReason.UNAUTHORIZED: GapCause.UNAUTHORIZED,
    FailureReason.NOT_FOUND: GapCause.NOT_FOUND,
}


class Dialler(Protocol):
    """Opens TCP connections."""

    async def dial(self, address: tuple[str, int]) -> socket.socket:
        """Open a non-blocking TCP socket; raises `OSError`."""
        ...


class PipelineHandle(Protocol):
    """A process that converts the stream of a camera to RTSP."""

    @property
    def url(self) -> str:
        """Its RTSP URL."""
        ...

    @property
    def graph(self) -> str:
        """The abstract Unix socket that gives the running pipeline as a graph, in DOT."""
        ...

    @property
    def kind(self) -> str:
        """Kind of the error that ended it: `not-found`, `not-authorized` or another one."""
        ...

    async def last_words(self) -> str:
        """Wait for the reason why it ended; empty if there is none."""
        ...

    def stop(self) -> None:
        """End the process, whatever its state."""
        ...


class TcpDialler:
    """Opens TCP connections of the operating system.

    Args:
        names: resolves host names.
    """

    def __init__(self, names: DnsResolver | None = None) -> None:
        self._names = names or DnsResolver()

    async def dial(self, address: tuple[str, int]) -> socket.socket:
        """Try the addresses of a host in turn. Each one but the last has 2 s to answer."""
        host, port = address
        try:
            addresses: Sequence[Address] = system_lookup(host, numeric=True)
        except socket.gaierror:
            addresses = await self._names.addresses(host)
        failure: OSError | None = None
        for number, (family, (where, _, *more)) in enumerate(addresses, 1):
            try:
                async with asyncio.timeout(ADDRESS_S if number < len(addresses) else None):
                    return await _connected(family, (where, port, *more))
            except OSError as error:  # TimeoutError is one
                failure = error
        raise failure or OSError(f"{host} has no address")


async def _connected(family: int, target: tuple[str | int | bytes, ...]) -> socket.socket:
    """Connect to one address.

    `SO_RCVBUF` is not set, as this stops the kernel from growing the buffer. A camera with 16
    Mbit/s would then reach only 6.7 (docs/design/ingest.md).
    """
    connection = socket.socket(family, socket.SOCK_STREAM)
    try:
        connection.setblocking(False)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        await asyncio.get_running_loop().sock_connect(connection, target)
    except BaseException:
        connection.close()
        raise
    return connection


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraConnection:
    """A camera that plays. The receiver owns the socket; the handshake keeps the session alive."""

    connection: socket.socket
    handshake: Handshake
    source: str
    """URL without credentials."""
    sdp: bytes
    tracks: tuple[Track, ...]
    rest: bytes
    """Data after the answer to PLAY: the first packets."""
    running: PipelineHandle | None = None
    """The process that converts the stream of a camera without RTSP."""
    pipeline: str = ""
    """The pipeline of that process as text."""

    async def receive(self) -> bytes:
        """Wait for interleaved data after `rest`; empty at the end. Raises `OSError`."""
        await asyncio.sleep(0)  # a read returns at once while there is data, so others would wait
        return await asyncio.get_running_loop().sock_recv(self.connection, 4 * _READ_BYTES)

    async def send(self, data: bytes) -> None:
        """Send whole interleaved frames or RTSP messages. Raises `OSError`."""
        await asyncio.get_running_loop().sock_sendall(self.connection, data)

    def close(self) -> None:
        """End the session and close the connection."""
        with contextlib.suppress(OSError):  # the camera may be gone already
            self.connection.send(self.handshake.teardown())
        self.connection.close()


def address_of(url: str) -> str:
    """`host:port` of a camera URL, to limit connections; the URL itself if it is not valid."""
    try:
        host, port = Handshake(url, cnonce="").address
    except LocalProtocolError:
        return url
    return f"{host}:{port}"


async def connect(
    url: str,
    dialler: Dialler,
    *,
    within_s: float = HANDSHAKE_S,
    request: SessionRequest = LIVE_MEDIA,
) -> CameraConnection:
    """Connect to a camera and start its stream.

    Raises:
        ConnectFailed: the camera does not play; the text has cause and remedy.
    """
    try:
        handshake = Handshake(url, cnonce=secrets.token_hex(8), request=request)
    except LocalProtocolError as error:
        raise ConnectFailed(GapCause.NOT_CONNECTED, str(error)) from None
    try:
        async with asyncio.timeout(within_s) as limit:
            while True:
                connected = await _try_connection(handshake, dialler, limit)
                if connected is not None:
                    return connected
    except TimeoutError:
        where = "{}:{}".format(*handshake.address)
        if handshake.peer_answered:
            raise ConnectFailed(
                GapCause.TIMED_OUT,
                f"{where} answered, but did not play within {within_s:g} s; does this camera or "
                "channel have a picture?",
                answered=True,
            ) from None
        raise ConnectFailed(
            GapCause.TIMED_OUT,
            f"{where} did not answer within {within_s:g} s; is the camera on, and is a firewall "
            "between?",
            answered=handshake.answered,
        ) from None


async def _try_connection(
    handshake: Handshake, dialler: Dialler, limit: asyncio.Timeout
) -> CameraConnection | None:
    """Run the handshake on one connection; None after a redirect to another address."""
    if handshake.tls:
        raise ConnectFailed(
            GapCause.PROTOCOL,
            f"it redirects to {handshake.url}, which is encrypted; use that as the camera's URL",
        )
    connection = await _dial(handshake.address, dialler)
    try:
        connected = await _run_handshake(handshake, connection, limit)
    except OSError as error:
        connection.close()
        raise ConnectFailed(
            GapCause.ENDED, f"{handshake.url}: the connection broke: {error.strerror or error}"
        ) from None
    except BaseException:
        # An open session would use one of the camera's few places (RFC 2326 section 10.7).
        with contextlib.suppress(OSError):
            connection.send(handshake.teardown())
        connection.close()
        raise
    if connected is None:
        connection.close()
    return connected


async def _dial(address: tuple[str, int], dialler: Dialler) -> socket.socket:
    host, port = address
    try:
        return await dialler.dial(address)
    except socket.gaierror as error:
        raise ConnectFailed(
            GapCause.NOT_CONNECTED,
            f"host {host!r} is unknown ({error.strerror}); check the name in the URL and the DNS",
        ) from None
    except ConnectionRefusedError:
        raise ConnectFailed(
            GapCause.REFUSED,
            f"{host}:{port} refuses connections; is the camera on, and is this its RTSP port?",
        ) from None
    except TimeoutError:
        raise
    except OSError as error:
        raise ConnectFailed(
            GapCause.NOT_CONNECTED, f"{host}:{port} cannot be reached: {error.strerror or error}"
        ) from None


async def _run_handshake(
    handshake: Handshake, connection: socket.socket, limit: asyncio.Timeout
) -> CameraConnection | None:
    loop = asyncio.get_running_loop()
    await loop.sock_sendall(connection, handshake.start())
    remaining = HANDSHAKE_BYTES
    while remaining > 0:
        event = handshake.next_event()
        if data := handshake.data_to_send():
            await loop.sock_sendall(connection, data)
        if event is NEED_DATA:
            data = await loop.sock_recv(connection, _READ_BYTES)
            remaining -= len(data)
            handshake.receive_data(data)
            await asyncio.sleep(
                0
            )  # `sock_recv` returns at once while there is data, so others would wait
        elif isinstance(event, Redirected):
            return None
        elif isinstance(event, Failed):
            cause = _CAUSES.get(event.reason, GapCause.PROTOCOL)
            raise ConnectFailed(cause, event.text, status=event.status)
        elif isinstance(event, Playing):
            limit.reschedule(None)  # it plays; `_detect_formats` has its own limit
            media, rest = await _detect_formats(event, handshake.rest(), connection)
            return CameraConnection(
                connection=connection,
                handshake=handshake,
                source=handshake.url,
                sdp=event.sdp,
                tracks=tuple(Track(**dataclasses.asdict(setup)) for setup in media),
                rest=rest,
            )
    raise ConnectFailed(
        GapCause.PROTOCOL,
        f"{handshake.url}: sent {HANDSHAKE_BYTES >> 20} MiB before it began to play; "
        "is it a camera?",
    )


async def _detect_formats(
    playing: Playing, rest: bytes, connection: socket.socket
) -> tuple[tuple[MediaSetup, ...], bytes]:
    """The tracks with their detected formats, and all data that was read for this."""
    media = detect_formats(playing, rest)
    with contextlib.suppress(OSError):  # a timeout as well; the next read reports other errors
        async with asyncio.timeout(FORMATS_S):
            while media is None and len(rest) < HANDSHAKE_BYTES:
                data = await asyncio.get_running_loop().sock_recv(connection, _READ_BYTES)
                if not data:
                    break
                rest += data
                media = detect_formats(playing, rest)
                await asyncio.sleep(0)  # as in `_run_handshake`
    return media or playing.media, rest
