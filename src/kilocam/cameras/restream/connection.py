"""The RTSP dialogue with one client. A connection has one token and one stream."""

import asyncio
import secrets
import socket
import struct
import time
from contextlib import suppress
from typing import Protocol

from kilocam.cameras.restream.access import RestreamAccess, StreamGrant
from kilocam.cameras.restream.addresses import StreamAddress, parse_stream_address
from kilocam.cameras.restream.streams import (
    MAX_GOP_BYTES,
    MAX_SILENCE_S,
    MAX_UNSENT_BYTES,
    SharedStream,
    SharedStreams,
    StreamClient,
)
from kilocam.cameras.restream.udp import UdpSender
from kilocam.core import KilocamError
from kilocam.fleet.access import Problem
from kilocam.media.rtsp import (
    NEED_DATA,
    AccessRequested,
    Description,
    MessageLimits,
    PlayRequested,
    RemoteProtocolError,
    RtspServer,
    ServerTransports,
)
from kilocam.recording.types.sub_streams import sub_stream_key

AUTHENTICATE_S = 10.0
"""Time for a new connection to show a valid token."""
OFFLINE_WAIT_S = 3.0
"""Wait for a camera that is reported offline; reports are up to 2 s old."""
UDP_TIMEOUT_S = 65.0
"""A client over UDP must send a request or a report in this time; it is told of 60 s."""
_PLAY_S = 60.0
"""Time from the token, or from TEARDOWN, until PLAY."""
_READ_BYTES, _READ_BYTES_PER_S = 1024, 65_536
"""Players send far less. A flood of requests must leave the CPU to the streams."""
_LIMITS = MessageLimits(max_head=8192, max_body=4096)
_MAX_WAITING_BYTES = MAX_GOP_BYTES + 2 * MAX_UNSENT_BYTES
_NO_LINGER = struct.pack("ii", 1, 0)
_NO_TOKEN = "Unauthorized: give a token as the password, as in rtsp://any:TOKEN@HOST:PORT/CAMERA"  # noqa: S105


class ConnectionOwner(Protocol):
    """What all connections share."""

    access: RestreamAccess
    streams: SharedStreams
    udp_ports: tuple[int, int] | None

    def check_room(self) -> None:
        """Raise if no further client may be admitted."""

    def note_refusal(self, address: str, error: KilocamError) -> Problem:
        """Count and log a refusal; returns what the client may know of it."""

    def log_once(self, address: str, text: str) -> None:
        """Log a line about a client."""


class RestreamConnection:
    """One client.

    Attributes:
        address: its IP address.
        grant: None until it is admitted.
    """

    def __init__(self, owner: ConnectionOwner, writer: asyncio.StreamWriter) -> None:
        self.address = str((writer.get_extra_info("peername") or ("",))[0])
        self.grant: StreamGrant | None = None
        self._owner = owner
        self._transport = writer.transport
        self._client = StreamClient(writer.transport, self.end)
        self._stream: SharedStream | None = None
        self._path = ""
        self._deadline = asyncio.timeout(AUTHENTICATE_S)
        # The packets of a client that has chosen TLS never travel outside of it.
        self._udp_ports = None if writer.get_extra_info("ssl_object") else owner.udp_ports
        self._udp: UdpSender | None = None
        self._heard_s = time.monotonic()
        self._rtsp = RtspServer(
            self._resolve,
            session_id=secrets.token_hex(8),
            nonce="",
            digest=False,
            asks_access=True,
            limits=_LIMITS,
            transports=ServerTransports(udp_ports=self._udp_ports),
        )

    async def serve(self, reader: asyncio.StreamReader) -> None:
        """Answer requests until the connection ends."""
        try:
            with suppress(OSError):  # also the deadline
                async with self._deadline:
                    while data := await reader.read(_READ_BYTES):
                        await self._answer(data)
                        await asyncio.sleep(len(data) / _READ_BYTES_PER_S)
        except RemoteProtocolError:  # its text quotes the client, and so maybe a token
            self._owner.log_once(self.address, "it sent no RTSP; rtsps:// needs rtsp.tls_listen")
            with suppress(OSError):
                self._send()
                await asyncio.sleep(0.01)  # uvloop writes at the end of the loop's turn
        finally:
            self._leave()
            self._transport.abort()  # closing would wait for a client that does not read

    def end(self, reason: str) -> None:
        """Disconnect now, and drop the packets that wait, also in the kernel."""
        self._stop_playing()
        if not self._transport.is_closing():
            self._owner.log_once(self.address, f"{self._path} was ended: {reason}")
            with suppress(OSError):
                if own := self._transport.get_extra_info("socket"):
                    own.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _NO_LINGER)
            self._transport.abort()

    def check_timeout(self) -> None:
        """End a silent client over UDP: packets would go on after its machine is switched off."""
        if self._udp is not None and self._udp.has_received():
            self._heard_s = time.monotonic()
        elif self._udp is not None and time.monotonic() - self._heard_s > UDP_TIMEOUT_S:
            self.end("the client has sent neither a keep-alive nor a receiver report")

    async def _answer(self, data: bytes) -> None:
        self._heard_s = time.monotonic()
        self._rtsp.receive_data(data)
        while (event := self._rtsp.next_event()) is not NEED_DATA:
            if isinstance(event, AccessRequested):
                await self._decide(event)
            elif isinstance(event, PlayRequested):
                self._play(event)
            else:
                self._stop_playing()
                self._expect_play()
        self._send()

    def _send(self) -> None:
        transport = self._transport
        if transport.is_closing() or transport.get_write_buffer_size() > _MAX_WAITING_BYTES:
            raise ConnectionAbortedError
        if data := self._rtsp.data_to_send():
            transport.write(data)

    async def _decide(self, request: AccessRequested) -> None:
        if self.grant is None and not request.password:  # each player's first attempt
            self._rtsp.refuse(401, _NO_TOKEN)
            return
        try:
            wanted = parse_stream_address(request.path, request.query)
            if self.grant is None:
                await self._join(request.password, wanted)
            elif wanted.path != self._path or wanted.tenant not in (None, self.grant.key.tenant):
                raise Problem(455, "invalid", "a connection has one stream: open another one")
        except KilocamError as error:
            if self._client.media is None:
                self._leave()
            problem = self._owner.note_refusal(self.address, error)
            self._rtsp.refuse(problem.status, str(problem))
        else:
            self._rtsp.admit()

    async def _join(self, bearer: str, wanted: StreamAddress) -> None:
        owner = self._owner
        grant = await owner.access.grant(bearer, wanted, self.address)
        self._expect_play()
        is_recording = await owner.access.is_recording(grant.key, is_sub=wanted.is_sub)
        owner.check_room()
        stream = owner.streams.open(sub_stream_key(grant.key) if wanted.is_sub else grant.key)
        self.grant, self._stream, self._path = grant, stream, wanted.path
        stream.clients.add(self._client)
        self._client.media = await stream.describe(
            MAX_SILENCE_S if is_recording else OFFLINE_WAIT_S
        )
        if self._client.media is None:
            text = f"camera {wanted.camera!r} sends no video now: see its status for the cause"
            raise Problem(503, "no-pictures", text)

    def _stop_playing(self) -> None:
        self._client.channels, self._client.transport = (), self._transport
        if self._udp is not None:
            self._udp.close()
            self._udp = None

    def _leave(self) -> None:
        self._stop_playing()
        if self._stream is not None:
            self._stream.clients.discard(self._client)
        self.grant = self._stream = None

    def _resolve(self, path: str) -> Description | None:
        media = self._client.media
        return media.description if media is not None and path == self._path else None

    def _expect_play(self) -> None:
        self._set_deadline(asyncio.get_running_loop().time() + _PLAY_S)

    def _set_deadline(self, at_s: float | None) -> None:
        if not self._deadline.expired():
            self._deadline.reschedule(at_s)

    def _play(self, request: PlayRequested) -> None:
        assert self.grant is not None  # PLAY follows an admitted SETUP
        assert self._stream is not None
        assert self._client.media is not None
        media = self._client.media
        try:
            self._choose_transport(request)
        except Problem as error:
            problem = self._owner.note_refusal(self.address, error)
            self._rtsp.refuse(problem.status, str(problem))
            return
        first = self._stream.first_frames()
        self._rtsp.play(media.rtp_info(request.tracks, first, time.monotonic()))
        self._send()
        self._set_deadline(None)  # over TCP, some players send no keep-alives
        self.grant.caller.audit("read_restream", self.grant.key.camera, repeats=True)
        self._stream.play(self._client, media.channel_map(request.tracks), first)

    def _choose_transport(self, request: PlayRequested) -> None:
        by_udp = [each for each in request.tracks if each.client_ports]
        if not by_udp or self._udp_ports is None or self._transport.is_closing():
            return
        if len(by_udp) < len(request.tracks):
            raise Problem(461, "invalid", "set up all tracks by UDP, or all by TCP")
        try:
            self._udp = self._client.transport = UdpSender(self._transport, self._udp_ports, by_udp)
        except OSError as error:
            raise Problem(503, "busy", f"UDP cannot be used ({error.strerror}): use TCP") from None
