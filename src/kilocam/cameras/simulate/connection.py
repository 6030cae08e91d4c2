"""One client's connection, from accept to close.

`kilocam.media.rtsp.RtspServer` handles the protocol. The first request names the camera, and so the
faults to simulate. The server answers nothing before the first line is complete.
"""

import asyncio
import random
import re
import secrets
import socket
import ssl
import time
from collections.abc import Callable
from typing import Protocol

from kilocam.cameras.simulate.camera import SimulatorCamera
from kilocam.cameras.simulate.client_socket import ClientSocket
from kilocam.cameras.simulate.connection_history import ConnectionHistory, SentTrack
from kilocam.cameras.simulate.faults import OfflineMode
from kilocam.cameras.simulate.layered_socket import LayeredSocket
from kilocam.cameras.simulate.ledger import Ledger
from kilocam.cameras.simulate.packet_loop import PacketLoop
from kilocam.cameras.simulate.player import MonotonicClock, Player
from kilocam.cameras.simulate.speaker import BackChannel
from kilocam.cameras.simulate.timer_wheel import TimerWheel
from kilocam.cameras.simulate.transports import SessionKeys, SimulatedTransports
from kilocam.cameras.simulate.udp_sender import ServerPorts, UdpSender
from kilocam.media.rtsp import (
    Credentials,
    Description,
    PlayRequested,
    RemoteProtocolError,
    RtpInfo,
    RtspServer,
    ServerQuirk,
    ServerTransports,
    SrtpCipher,
    TornDown,
)

_FIRST_LINE = re.compile(rb"[A-Z_]+ (?:rtsps?://[^/\s]*)?(/cam/\d+)?[^\r\n]*\r?\n")
_PLAIN_TCP = SimulatedTransports()
_MAX_FIRST_LINE = 4096
_MAX_SETUP_S = 60.0
"""Maximum time until a client plays."""
_DRAIN_S = 1.0
_DRAIN_STEP_S = 0.02
_MIN_DELAY_S = 0.02
"""Minimum time between PLAY and the first block."""


class ConnectionServer(Protocol):
    """The interface of the server for its connections."""

    loop: asyncio.AbstractEventLoop
    wheel: TimerWheel
    ledger: Ledger
    sample_s: float
    gather_s: float
    clock: MonotonicClock
    credentials: Credentials | None
    backlog: int
    transports: SimulatedTransports
    tls: ssl.SSLContext | None
    udp: ServerPorts | None
    tunnels: dict[bytes, Callable[[bytes], None]]

    def camera(self, path: str) -> SimulatorCamera | None:
        """The camera at a path; `None` if there is none."""

    def closed(self, connection: ClientConnection) -> None:
        """The connection is closed."""


class ClientConnection:
    """An accepted socket."""

    def __init__(self, server: ConnectionServer, sock: socket.socket, peer: str) -> None:
        self._server = server
        self._peer = peer
        self._fd = sock.fileno()
        plain, transports = (
            ClientSocket(sock, server.loop, backlog=server.backlog),
            server.transports,
        )
        self._layers = None
        if transports != _PLAIN_TCP:
            self._layers = LayeredSocket(
                plain,
                offered=transports.offered,
                tls=server.tls,
                tunnels=server.tunnels,
                on_requests=self._handle_data,
            )
        self.wire = self._layers or plain
        self._keys = SessionKeys(transports.srtp) if transports.srtp else None
        self._received = b""
        self._camera: SimulatorCamera | None = None
        self._rtsp: RtspServer | None = None
        self._is_silent = False
        self._player: Player | None = None
        self._back_channel = BackChannel(None)
        self._is_open = True
        self._ending = ""
        server.loop.add_reader(self._fd, self._readable)
        self._setup_timer = server.loop.call_later(_MAX_SETUP_S, self._give_up)

    # -- reading -------------------------------------------------------------------------------

    def _readable(self) -> None:
        data = self.wire.read()
        if data is not None:
            self._handle_data(data)

    def _handle_data(self, data: bytes) -> None:
        if not data:
            self.finish("closed by client")
        elif self._is_silent or self._ending:
            return
        elif self._rtsp is None:
            self._read_first_line(self._received + data)
        else:
            self._receive(self._rtsp, data)

    def _read_first_line(self, data: bytes) -> None:
        """Find the requested camera and apply its faults."""
        self._received = data
        line = _FIRST_LINE.match(data)
        if line is None and b"\n" not in data and len(data) < _MAX_FIRST_LINE:
            return
        path = (line[1] or b"").decode() if line else ""
        self._received = b""
        self._camera = self._server.camera(path)
        away = self._camera.faults.away if self._camera and self._camera.is_away else None
        self._is_silent = away is OfflineMode.SILENT or (
            self._camera is not None and self._camera.faults.silent
        )
        if away is OfflineMode.RESET:
            self.finish("away", reset=True)
        elif not self._is_silent:
            self._rtsp = self._serve()
            self._receive(self._rtsp, data)

    def _serve(self) -> RtspServer:
        faults = self._camera.faults if self._camera else None
        credentials = self._server.credentials
        if faults and faults.other_password:
            credentials = Credentials(user="admin", password=secrets.token_hex(8))
        is_tunnel, udp = bool(self._layers and self._layers.is_tunnel), self._server.udp
        self._back_channel = BackChannel(self._camera.speaker if self._camera else None)
        return RtspServer(
            self._resolve,
            session_id=secrets.token_hex(8),
            nonce=secrets.token_hex(16),
            credentials=credentials,
            digest=not (faults and faults.basic),
            quirks=faults.quirks if faults else frozenset(),
            features=self._back_channel.features,
            on_frame=self._back_channel.receive,
            transports=ServerTransports(
                interleaved=is_tunnel or "tcp" in self._server.transports.offered,
                udp_ports=udp.numbers if udp and not is_tunnel else None,
                accepts_key=self._keys.accepts if self._keys else None,
            ),
        )

    def _resolve(self, path: str) -> Description | None:
        camera = self._server.camera(path)
        if camera is None:
            return None
        stream = self._keys.describe(camera.description) if self._keys else camera.description
        return self._back_channel.describe(stream) if self._rtsp and self._rtsp.required else stream

    def _receive(self, rtsp: RtspServer, data: bytes) -> None:
        try:
            rtsp.receive_data(data)
            while isinstance(event := rtsp.next_event(), PlayRequested | TornDown):
                if isinstance(event, PlayRequested):
                    self._play(rtsp, event)
                elif self._player is not None:  # the connection may continue after a TEARDOWN
                    self._end_record("torn down")
        except RemoteProtocolError:
            self._send_answer(rtsp)
            self.finish("no RTSP")
            return
        self._send_answer(rtsp)
        if self.wire.broken:
            self.finish("closed by client")
        elif self.wire.is_overfull:
            self.finish("reads no answers")

    def _send_answer(self, rtsp: RtspServer) -> None:
        self.wire.send_answer(rtsp.data_to_send())

    def _give_up(self) -> None:
        if not self._is_silent and not (self._layers and self._layers.is_post):
            self.finish("did not play")

    # -- playing -------------------------------------------------------------------------------

    def _play(self, rtsp: RtspServer, event: PlayRequested) -> None:
        camera = self._server.camera(event.path)
        if camera is None or camera.is_away:
            rtsp.refuse(503)
            return
        self._camera = camera
        event = self._back_channel.take_track(event, camera.description)
        if not event.tracks:
            rtsp.play()
            self._setup_timer.cancel()
            return
        record = self._open(camera, event)
        if self._layers is not None:
            self._route(self._layers, camera, record, event)
        self._player = self._make_player(camera, record)
        if ServerQuirk.RTP_BEFORE_PLAY in camera.faults.quirks:
            self._player.turn(self._player.due)
        rtsp.play(_rtp_info(record, camera.content))
        self._send_answer(rtsp)
        self._setup_timer.cancel()
        camera.clients.add(self)
        self._server.ledger.add(record)
        self._server.wheel.add(self._player, self._player.due)

    def _make_player(self, camera: SimulatorCamera, record: ConnectionHistory) -> Player:
        return Player(
            record,
            camera.content,
            self.wire,
            behaviour=camera.behaviour,
            epoch=camera.epoch,
            clock=self._server.clock,
            quirks=camera.faults.quirks,
            rng=camera.random,
            sample_s=self._server.sample_s,
            gather_s=self._server.gather_s,
        )

    def _route(
        self,
        layers: LayeredSocket,
        camera: SimulatorCamera,
        record: ConnectionHistory,
        event: PlayRequested,
    ) -> None:
        """Prepare SRTP and UDP for the session."""
        ciphers: dict[int, SrtpCipher] = {}
        udp = None
        if self._keys is not None:
            for track in event.tracks:
                cipher = self._keys.cipher(track)
                ciphers |= {track.rtp_channel: cipher, track.rtcp_channel: cipher}
        if self._server.udp is not None and any(track.client_ports for track in event.tracks):
            udp = UdpSender(
                self._server.udp,
                record,
                event.tracks,
                reorder=camera.faults.reorder,
                rng=random.Random(camera.random.getrandbits(64)),  # noqa: S311 - no secret
                is_blocked=camera.faults.udp_blocked,
            )
        layers.route(ciphers, udp)

    def _open(self, camera: SimulatorCamera, event: PlayRequested) -> ConnectionHistory:
        now = time.monotonic()
        return ConnectionHistory(
            timeline=camera.timeline,
            connection=len(self._server.ledger.connections(camera.timeline.camera)),
            peer=self._peer,
            opened_us=self._server.clock.wall_us(now),
            tracks=tuple(
                SentTrack(
                    index=track.index,
                    rtp_channel=track.rtp_channel,
                    rtcp_channel=track.rtcp_channel,
                    ssrc=camera.random.getrandbits(32),
                    seq_base=camera.random.getrandbits(16),
                    ts_base=camera.random.getrandbits(32),
                )
                for track in event.tracks
            ),
            first=camera.next_block(now + _MIN_DELAY_S),
            quirks=tuple(sorted(camera.faults.quirks)),
        )

    # -- ending --------------------------------------------------------------------------------

    def sample(self) -> None:
        """Update the history with the data that has arrived by now."""
        if self._player is not None:
            self._player.sample()

    def _end_record(self, reason: str) -> None:
        assert self._player is not None
        self._player.stop()
        if self._layers is not None:
            self._layers.route({}, None)
        self._player.sample(exact=True)
        record = self._player.record
        record.closed_us = self._server.clock.wall_us(time.monotonic())
        record.reason = reason
        self._player = None
        if self._camera is not None:
            self._camera.clients.discard(self)

    def end(self, reason: str, *, reset: bool = False) -> None:
        """Stop sending, wait up to a second until all data has arrived, then close."""
        if self._is_open and not self._ending:
            self._ending = reason
            if self._player is not None:
                self._player.stop()
            self._drain(time.monotonic() + _DRAIN_S, reset=reset)

    def _drain(self, until: float, *, reset: bool) -> None:
        if not self._is_open:
            return
        if self.wire.acknowledged() == self.wire.queued or time.monotonic() >= until:
            self.finish(self._ending, reset=reset)
        else:
            self._server.loop.call_later(_DRAIN_STEP_S, lambda: self._drain(until, reset=reset))

    def finish(self, reason: str, *, reset: bool = False) -> None:
        """Close immediately."""
        if not self._is_open:
            return
        self._is_open = False
        self._setup_timer.cancel()
        if self._player is not None:
            self._end_record(reason)
        self._server.loop.remove_reader(self._fd)
        self.wire.close(reset=reset)
        self._server.closed(self)


def _rtp_info(record: ConnectionHistory, content: PacketLoop) -> list[RtpInfo]:
    in_loop = content.blocks[record.first % len(content.blocks)].due_us
    return [
        RtpInfo(
            index=track.index,
            seq=record.seq(content, track, record.first),
            rtptime=record.timestamp(
                content,
                track,
                record.first,
                in_loop * content.tracks[track.index].clock_rate // 1_000_000,
            ),
        )
        for track in record.tracks
    ]
