"""Connects to a camera: from its URL to a socket with packets, or to the reason for the failure."""

import asyncio
import contextlib
import secrets
import socket
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextvars import ContextVar
from dataclasses import asdict, dataclass
from functools import partial
from typing import Protocol

from kilocam.cameras.ingest.errors import ConnectFailed, NotRtsp, TransportRefused
from kilocam.cameras.ingest.transport.certificate_pins import CertificatePins
from kilocam.cameras.ingest.transport.choice import TransportChoice
from kilocam.cameras.ingest.transport.dns import Address, DnsResolver, system_lookup
from kilocam.cameras.ingest.transport.link_opener import LinkOpener
from kilocam.cameras.ingest.transport.links import Link, receive, send_all
from kilocam.cameras.ingest.transport.srtp_link import SrtpLink
from kilocam.cameras.ingest.transport.udp import UdpLink, UdpPorts
from kilocam.core import GapCause, SystemClock, Track
from kilocam.core.errors import undo_on_error
from kilocam.core.network.network_rule import AddressClosed, NetworkRule
from kilocam.core.types.camera_options import Transport
from kilocam.media.rtsp import (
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
    TransportRequest,
    detect_formats,
    outlives_connection,
    parse_url,
)

HANDSHAKE_S = 10.0
ADDRESS_S = 2.0
"""Timeout for each address of a host before the next one is tried."""
HANDSHAKE_BYTES = 4 << 20
"""Maximum bytes accepted from a camera before PLAY succeeds; far more than any camera needs."""
FORMATS_S = 3.0
"""Time to detect the format of a track that may have several."""
UDP_FIRST_PACKET_S = 5.0
"""If no datagram arrives within this time after PLAY, UDP counts as blocked by a firewall."""
STALE_SESSION_US = 65_000_000
"""A camera ends a broken session by itself within this time, so no later TEARDOWN is sent."""
LATE_TEARDOWN_S = 2.0
_CLOCK = SystemClock()
_READ_BYTES = 16_384
"""Size of one read during the handshake. Parsing it takes at most 30 ms, even if it holds only
small messages, so other cameras do not wait long."""
_CAUSES = {
    FailureReason.UNAUTHORIZED: GapCause.UNAUTHORIZED,
    FailureReason.NOT_FOUND: GapCause.NOT_FOUND,
}


RuleSource = Callable[[], Awaitable[NetworkRule]]
_RULE_SOURCE = ContextVar[RuleSource | None]("network rule", default=None)


@contextlib.contextmanager
def limit_connections(source: RuleSource | None) -> Iterator[None]:
    """Restrict the addresses that `TcpDialler` may connect to inside this block.

    `source` gives the network rule. It also applies to tasks that are created inside the block.
    """
    with _RULE_SOURCE.set(source):
        yield


class Dialler(Protocol):
    """Opens TCP connections."""

    async def dial(self, address: tuple[str, int]) -> socket.socket:
        """Open a non-blocking TCP socket; raises `OSError`."""


class PipelineHandle(Protocol):
    """A process that converts the stream of a camera to RTSP."""

    @property
    def url(self) -> str:
        """Its RTSP URL."""

    @property
    def graph(self) -> str:
        """The abstract Unix socket that gives the running pipeline as a graph, in DOT."""

    @property
    def kind(self) -> str:
        """The kind of error that ended the process, such as `not-found` or `not-authorized`."""

    async def read_exit_reason(self) -> str:
        """Wait for the error message with which the process ended; empty if there is none."""

    def stop(self) -> None:
        """End the process, whatever its state."""


class TcpDialler:
    """Opens TCP connections of the operating system.

    Args:
        names: resolves host names.
        rule_source: gives the network rule that says which addresses are allowed. Default: that of
            `limit_connections`.
    """

    def __init__(
        self, names: DnsResolver | None = None, rule_source: RuleSource | None = None
    ) -> None:
        self._names = names or DnsResolver()
        self._rule_source = rule_source

    @classmethod
    def with_present_rule(cls) -> TcpDialler:
        """Create a dialler that keeps the rule of `limit_connections` after its block ends."""
        return cls(rule_source=_RULE_SOURCE.get())

    async def rule(self) -> NetworkRule | None:
        """The network rule that says which addresses are allowed now; None if all are."""
        source = self._rule_source or _RULE_SOURCE.get()
        return await source() if source else None

    async def open_addresses(self, host: str) -> Sequence[Address]:
        """The addresses of a host that the rule allows; raises `AddressClosed` if none is left."""
        try:
            addresses: Sequence[Address] = system_lookup(host, numeric=True)
        except socket.gaierror:
            addresses = await self._names.addresses(host)
        if (rule := await self.rule()) is not None:
            addresses = [each for each in addresses if rule.allows(str(each[1][0]))]
            if not addresses:
                raise AddressClosed(rule.tenant)
        return addresses

    async def dial(self, address: tuple[str, int]) -> socket.socket:
        """Try the addresses of a host in turn. Each one but the last has 2 s to answer."""
        host, port = address
        addresses = await self.open_addresses(host)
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
    with undo_on_error(connection.close):
        connection.setblocking(False)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        await asyncio.get_running_loop().sock_connect(connection, target)
    return connection


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraConnection:
    """An open connection to a camera that has accepted PLAY and sends packets.

    Whoever gets this object must close it. Its `handshake` provides the keep-alive requests.
    """

    connection: Link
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
    transport: str = ""
    """`tcp`, `udp`, `http` or `websocket`, with `+tls` and `+srtp`; empty without RTSP."""
    fingerprint: str = ""
    """SHA-256 of the camera's certificate; empty without TLS."""
    udp: UdpLink | None = None
    """The layer of `connection` that receives datagrams; None unless the transport is UDP."""
    report_end: Callable[[bool], None] | None = None
    """Call this when the session breaks, with whether any packet had arrived. It guides the choice
    of the next transport."""

    async def receive(self) -> bytes:
        """Wait for interleaved data after `rest`; empty at the end. Raises `OSError`."""
        await asyncio.sleep(0)  # a read returns at once while there is data, so others would wait
        return await receive(self.connection, 4 * _READ_BYTES)

    async def send(self, data: bytes) -> None:
        """Send whole interleaved frames or RTSP messages. Raises `OSError`."""
        await send_all(self.connection, data)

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
    transport: Transport | TransportChoice = "tcp",
    pins: CertificatePins | None = None,
) -> CameraConnection:
    """Connect to a camera and start its stream.

    Args:
        url: the camera's URL.
        dialler: opens TCP connections.
        within_s: time for the handshake with each transport.
        request: changes to the handshake; with any, UDP is not used.
        transport: the camera's setting, or a `TransportChoice` that remembers which one worked.
        pins: certificates seen before. Without them, unknown certificates are refused.

    Raises:
        ConnectFailed: the camera does not play; the text has cause and remedy.
    """
    try:
        has_port = parse_url(url).has_port
    except LocalProtocolError as error:
        raise ConnectFailed(GapCause.NOT_CONNECTED, str(error)) from None
    choice = TransportChoice(transport) if isinstance(transport, str) else transport
    if choice.end_stale_session is not None:
        await choice.end_stale_session()

    def attempt(kind: Transport) -> Awaitable[CameraConnection]:
        return _Attempt(url, kind, dialler, request=request, pins=pins, choice=choice).run(within_s)

    return await choice.connect(attempt, has_port=has_port, allows_udp=request == LIVE_MEDIA)


class _Attempt:
    """Starts a session with one transport, following redirects."""

    def __init__(
        self,
        url: str,
        transport: Transport,
        dialler: Dialler,
        *,
        request: SessionRequest,
        pins: CertificatePins | None,
        choice: TransportChoice,
    ) -> None:
        self._ports = ports = UdpPorts() if transport == "udp" else None
        self._handshake = Handshake(
            url,
            cnonce=secrets.token_hex(8),
            request=request,
            transport=TransportRequest(
                open_ports=ports.open_pair if ports else None,
                is_tunnel=transport in ("http", "websocket"),
                secret=secrets.token_bytes(32),
                wall_us=_CLOCK.wall_us(),
            ),
        )
        self._opener = LinkOpener(self._handshake, transport, partial(_dial, dialler=dialler), pins)
        self._choice = choice

    async def run(self, within_s: float) -> CameraConnection:
        handshake = self._handshake
        try:
            async with asyncio.timeout(within_s) as limit:
                while (connected := await self._try_connection(limit)) is None:
                    pass
                return connected
        except TimeoutError:
            where = "{}:{}".format(*self._opener.address)
            if handshake.peer_answered:
                raise ConnectFailed(
                    GapCause.TIMED_OUT,
                    f"{where} answered, but did not play within {within_s:g} s; does this camera "
                    "or channel have a picture?",
                    answered=True,
                ) from None
            raise ConnectFailed(
                GapCause.TIMED_OUT,
                f"{where} did not answer within {within_s:g} s; is the camera on, and is a "
                "firewall between?",
                answered=handshake.answered,
            ) from None
        except OSError as error:
            raise ConnectFailed(
                GapCause.ENDED, f"{handshake.url}: the connection broke: {error.strerror or error}"
            ) from None

    async def _try_connection(self, limit: asyncio.Timeout) -> CameraConnection | None:
        """Run the handshake on one connection; None after a redirect to another address."""
        handshake, was_encrypted = self._handshake, self._handshake.tls
        link = await self._opener.open()
        try:
            if self._ports is not None:
                self._ports.attach(link)
            if (playing := await self._run_handshake(link)) is not None:
                limit.reschedule(None)  # it plays; the following waits have their own limits
                return await self._begin_session(link, playing)
        except BaseException:
            # An open session would use one of the camera's few places (RFC 2326 section 10.7).
            with contextlib.suppress(OSError):
                link.send(handshake.teardown())
            self._close(link)
            raise
        self._close(link)
        if was_encrypted and not handshake.tls:
            raise ConnectFailed(
                GapCause.PROTOCOL,
                f"it redirects to {handshake.url}, which is not encrypted; if you accept that, "
                "use it as the camera's URL",
            )
        return None

    def _close(self, link: Link) -> None:
        link.close()
        if self._ports is not None:
            self._ports.close()

    async def _run_handshake(self, link: Link) -> Playing | None:
        handshake = self._handshake
        await send_all(link, handshake.start())
        remaining = HANDSHAKE_BYTES
        while remaining > 0:
            event = handshake.next_event()
            if self._ports is not None:
                self._ports.punch(handshake.server_ports)  # before PLAY, or NAT drops the start
            if data := handshake.data_to_send():
                await send_all(link, data)
            if event is NEED_DATA:
                data = await receive(link, _READ_BYTES)
                remaining -= len(data)
                handshake.receive_data(data)
                await asyncio.sleep(0)  # a read returns at once while there is data
            elif isinstance(event, Failed):
                raise self._failure(event)
            else:
                return None if isinstance(event, Redirected) else event
        raise ConnectFailed(
            GapCause.PROTOCOL,
            f"{handshake.url}: sent {HANDSHAKE_BYTES >> 20} MiB before it began to play; "
            "is it a camera?",
        )

    def _failure(self, event: Failed) -> ConnectFailed:
        kind = TransportRefused if event.is_transport else ConnectFailed
        if event.reason is FailureReason.PROTOCOL and not self._handshake.answered:
            kind = NotRtsp
        return kind(_CAUSES.get(event.reason, GapCause.PROTOCOL), event.text, status=event.status)

    async def _begin_session(self, link: Link, playing: Playing) -> CameraConnection:
        """Wrap the link in UDP and SRTP layers as needed, and wait for the first packets if needed.

        The first packets show that UDP gets through, and which format each track has.
        """
        handshake, rest, udp = self._handshake, self._handshake.rest(), None
        if self._ports is not None:
            link = udp = UdpLink(link, self._ports, rest, _CLOCK.monotonic_us)
            rest = await _first_datagrams(udp, handshake.url)
        if playing.srtp:
            channels = {c for m in playing.media for c in (m.rtp_channel, m.rtcp_channel)}
            link, rest = SrtpLink(link, playing.srtp, frozenset(channels), rest), b""
        media, rest = await _detect_formats(playing, rest, link)
        has_srtp = any(medium.is_required for medium in playing.srtp)
        return CameraConnection(
            connection=link,
            handshake=handshake,
            source=handshake.url,
            sdp=playing.sdp,
            tracks=tuple(Track(**asdict(setup)) for setup in media),
            rest=rest,
            transport=self._opener.transport + "+tls" * handshake.tls + "+srtp" * has_srtp,
            fingerprint=self._opener.fingerprint,
            udp=udp,
            report_end=partial(self._report_end, bool(udp) or outlives_connection(playing.sdp)),
        )

    def _report_end(self, may_continue: bool, had_packets: bool) -> None:
        self._choice.report_end(had_packets=had_packets)
        if may_continue:
            until_us = _CLOCK.monotonic_us() + STALE_SESSION_US
            self._choice.end_stale_session = partial(self._tear_down_late, until_us)

    async def _tear_down_late(self, until_us: int) -> None:
        """Repeat the TEARDOWN that the broken connection may have lost; failures do not matter."""
        teardown = self._handshake.late_teardown()
        if teardown is None or _CLOCK.monotonic_us() > until_us:
            self._choice.end_stale_session = None
            return
        with contextlib.suppress(ConnectFailed, OSError):
            async with asyncio.timeout(LATE_TEARDOWN_S):
                with contextlib.closing(await self._opener.open()) as link:
                    self._choice.end_stale_session = None
                    data: bytes | None = teardown.start()
                    while data is not None:
                        await send_all(link, data)
                        data = teardown.receive_data(await receive(link, _READ_BYTES))
                        await asyncio.sleep(0)


async def _first_datagrams(udp: UdpLink, url: str) -> bytes:
    """Wait until the camera's packets get through; return what was read (quirk 16)."""
    data = b""
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(UDP_FIRST_PACKET_S):
            while not udp.has_packets and len(data) < HANDSHAKE_BYTES:
                if not (more := await receive(udp, _READ_BYTES)):
                    break
                data += more
                await asyncio.sleep(0)
    if not udp.has_packets:
        raise TransportRefused(
            GapCause.SILENT,
            f"{url} plays over UDP, but no packet arrived within {UDP_FIRST_PACKET_S:g} s; "
            "is a firewall between?",
        )
    return data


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


async def _detect_formats(
    playing: Playing, rest: bytes, connection: Link
) -> tuple[tuple[MediaSetup, ...], bytes]:
    """The tracks with their detected formats, and all data that was read for this."""
    media = detect_formats(playing, rest)
    with contextlib.suppress(OSError):  # a timeout as well; the next read reports other errors
        async with asyncio.timeout(FORMATS_S):
            while media is None and len(rest) < HANDSHAKE_BYTES:
                data = await receive(connection, _READ_BYTES)
                if not data:
                    break
                rest += data
                media = detect_formats(playing, rest)
                await asyncio.sleep(0)  # as in `_Attempt._run_handshake`
    return media or playing.media, rest
