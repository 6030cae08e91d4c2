"""Reads a camera that plays, each time `PollWheel` asks, and passes on its pieces.

Data becomes pieces at once, without waiting for a whole GOP. Only the first half second of a
session is held back, because `MediaClock` needs the end of the server's first burst.
"""

import contextlib
import fcntl
import logging
import socket
import struct
import termios
from collections.abc import Callable

from kilocam.cameras.ingest.activity.frame_complexity import ActivityMeter
from kilocam.cameras.ingest.connect import CameraConnection
from kilocam.cameras.ingest.errors import ConnectFailed
from kilocam.cameras.ingest.media_clock import ArrivalClock
from kilocam.cameras.ingest.packet_scanner import (
    MAX_PIECE_S,
    PieceScanner,
    ScannedPiece,
    activity_meter_for,
)
from kilocam.cameras.ingest.piece_sink import PieceSink
from kilocam.cameras.ingest.piece_stamper import PieceStamper
from kilocam.cameras.ingest.playable_share import PlayableShare
from kilocam.cameras.ingest.poll_wheel import ROUND_US
from kilocam.cameras.ingest.sender_clock import clock_offset_s
from kilocam.cameras.ingest.video_check import REPORT_US, VideoCheck
from kilocam.core import CameraSession, GapCause, PieceFlag, Track
from kilocam.media.rtsp import RECEIVER_SSRC, packet_filter_for

log = logging.getLogger(__name__)

MIN_POLL_INTERVAL_US = 10_000
MAX_POLL_INTERVAL_US = ROUND_US
MANY_SESSIONS = 1200
"""With more sessions, a recorder uses `LONG_POLL_INTERVALS_US` instead of the longest interval."""
LONG_POLL_INTERVALS_US = (700_000, 700_000, 600_000)
"""Three intervals that add up to one window of 2 s, so each window has the same number of pieces.

The activity of a window would otherwise vary with that number. Each interval is well below the
1 s of footage that a killed recorder may lose."""
_LONG_PIECE_S = 0.75
_LONG_GOP_US = 1_900_000
"""Cameras with shorter GOPs have shorter windows, and keep the usual intervals."""
CLOCK_OFFSET_US = 20_000_000
"""Time between two readings of the camera's clock."""
LIVE_POLL_INTERVAL_US = 50_000
LIVE_POLL_US = 5_000_000
START_BUFFER_US = 500_000
START_BUFFER_BYTES = 4 << 20
SILENCE_US = 10_000_000
BYE_TIMEOUT_US = 300_000
"""Without media for this long after RTCP BYE, the session has ended."""
ANSWERS_BYTES = 16_384
"""Limit for waiting answers to the camera's own requests; further requests get none."""
MAX_MESSAGES = 1000
"""Limit for RTSP messages in one read. No camera sends more; each costs as much as 30 packets."""
GARBAGE_STEPS = 25_000
"""The scanner's budget for garbage and odd packets between two rounds of periodic tasks.

A step takes some microseconds. The budget suffices for garbage before each packet of 16 Mbit/s."""
_READS_PER_POLL = 8
_UNCOPIED_BYTES = 48 << 10
"""From this size on, copying a read costs more than asking the kernel for its size."""
_INT = struct.Struct("i")
_LAST_READ_BYTES = 1 << 20
_INTERNAL_ERROR = "camera %s/%s: internal error while processing its data"


class RtspSession:
    """Reads the packets of one session.

    Args:
        session: the description of the session.
        connected: the socket, which this object owns from now on, and the RTSP session on it.
        sink: stores the pieces.
        arrival_clock: the recorder's wall time.
        now_us: monotonic time.
        last_freeze: the last time in which the recorder did not run (monotonic start and end).
        on_end: called once with the cause when the session ends.
        session_count: the number of sessions that the recorder has now.
    """

    __slots__ = (
        "_arrival_clock", "_bye_us", "_handshake", "_has_long_polls", "_last_data_us",
        "_live_until_us", "_long_poll", "_next_offset_us", "_next_round_us", "_next_tasks_us",
        "_on_end", "_playable", "_poll_interval_us", "_receive_buffer_bytes", "_report",
        "_report_end", "_responses", "_scanner", "_session_count", "_socket", "_stamper",
        "_start_buffer", "_start_buffer_bytes", "_start_buffer_until_us", "_udp", "_unsent",
        "_video", "bytes", "clock_offset_s", "read_bytes", "session", "transport",
    )  # fmt: skip

    def __init__(
        self,
        *,
        session: CameraSession,
        connected: CameraConnection,
        sink: PieceSink,
        arrival_clock: ArrivalClock,
        now_us: int,
        last_freeze: Callable[[], tuple[int, int]],
        on_end: Callable[[RtspSession, ConnectFailed], None],
        session_count: Callable[[], int] = lambda: 1,
    ) -> None:
        reference = reference_track(session.tracks)
        self.session = session
        self._socket = connected.connection
        self._handshake = connected.handshake
        self._udp = connected.udp
        self._report_end = connected.report_end
        self.transport = connected.transport
        activity_meter = activity_meter_for(reference)
        self._scanner = _scanner(
            session, reference, activity_meter, connected.handshake.dead_sources
        )
        self._scanner.steps_left = GARBAGE_STEPS
        self._stamper = PieceStamper(
            session=session,
            clock_rate=reference.clock_rate,
            sink=sink,
            arrival_clock=arrival_clock,
            last_freeze=last_freeze,
        )
        self._arrival_clock = arrival_clock
        self._on_end = on_end
        self._session_count = session_count
        self._playable = PlayableShare(reference, has_keys=activity_meter is not None)
        self._bye_us = 0
        """Time of RTCP BYE; 0 without one."""
        self._video = VideoCheck(
            self._stamper, reference.media, has_keys=activity_meter is not None
        )
        self._report = _receiver_report(reference.rtcp_channel)
        self._poll_interval_us = LIVE_POLL_INTERVAL_US
        self._has_long_polls = False
        self._long_poll = 0
        """Position in `LONG_POLL_INTERVALS_US`."""
        self._live_until_us = now_us + LIVE_POLL_US
        self._start_buffer_until_us = now_us + START_BUFFER_US
        self._start_buffer: list[ScannedPiece] | None = []
        self._start_buffer_bytes = 0
        self._last_data_us = now_us
        self._handshake.keep_alive(now_us)  # starts its timer
        self._plan_tasks(self._start_buffer_until_us)
        self._receive_buffer_bytes = self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF)
        self._unsent = self._responses = b""
        self.bytes = self.read_bytes = 0
        self.clock_offset_s: float | None = None
        self._next_offset_us = now_us

    @property
    def notice(self) -> str:
        """A problem with the received footage; empty without one."""
        return (self._udp.notice if self._udp else "") or self._playable.notice

    @property
    def has_begun(self) -> bool:
        """Whether a frame has come that can be decoded."""
        return self._video.has_begun

    @property
    def lack(self) -> str:
        """Why no footage comes now, although the session lasts; empty while it comes."""
        return self._video.lack

    @property
    def lost_packets(self) -> int:
        """Packets that UDP has lost."""
        return self._udp.lost_packets if self._udp else 0

    @property
    def end_us(self) -> int:
        """End of the received footage (wall time); 0 without any."""
        return self._stamper.end_us

    @property
    def last_packet_us(self) -> int:
        """Wall time of the last read with packets; 0 without one."""
        return self._stamper.last_packet_us

    @property
    def packets(self) -> int:
        """Packets that were passed on."""
        return self._stamper.packets

    @property
    def frames(self) -> int:
        """Frames that were passed on."""
        return self._stamper.frames

    @property
    def stalls(self) -> int:
        """Gaps within the session."""
        return self._stamper.stalls

    def watch(self, until_us: int) -> None:
        """Read often until this monotonic time, because somebody watches the live picture."""
        self._live_until_us = max(self._live_until_us, until_us)

    def receive(self, data: bytes, now_us: int) -> None:
        """Process data that was read together with the answer to PLAY."""
        if not data:
            return
        try:
            self._process(data, now_us)
        except ConnectFailed as failure:
            self._end_session(now_us, failure)
        except Exception:
            log.exception(_INTERNAL_ERROR, self.session.tenant, self.session.camera)
            self._handle_internal_error(now_us)

    def poll(self, now_us: int, buffer: memoryview) -> int:
        """Read available data; see `PollTarget.poll`."""
        try:
            self.read_bytes = received = self._read(now_us, buffer)
            if now_us >= self._next_tasks_us:
                self._run_periodic_tasks(now_us)
        except ConnectFailed as failure:
            self._end_session(now_us, failure)
            return 0
        except Exception:
            log.exception(_INTERNAL_ERROR, self.session.tenant, self.session.camera)
            self._handle_internal_error(now_us)
            return 0
        if self._udp is not None:
            return min(self._udp.interval_us, self._next_poll(received, now_us))
        return self._next_poll(received, now_us)

    def close(self) -> None:
        """Store data that was not read yet, and end the session (TEARDOWN, once: quirk 10)."""
        try:
            with contextlib.suppress(ConnectFailed):
                self._read_rest(self._last_data_us)
            self._flush(self._last_data_us)
        except Exception:
            log.exception(_INTERNAL_ERROR, self.session.tenant, self.session.camera)
        self._tear_down()

    def _tear_down(self) -> None:
        """End the session; otherwise it uses one of the camera's few places until its timeout."""
        with contextlib.suppress(OSError):  # the camera may be gone already
            self._socket.send(self._unsent + self._handshake.teardown())
        self._socket.close()

    def _read(self, now_us: int, buffer: memoryview) -> int:
        received = 0
        for _ in range(_READS_PER_POLL):
            try:
                data = self._receive(buffer)
            except BlockingIOError:
                break
            except OSError as error:
                raise ConnectFailed(
                    GapCause.ENDED, f"the connection broke: {error.strerror}"
                ) from None
            if not (count := len(data)):
                raise ConnectFailed(GapCause.ENDED, "the camera closed the connection")
            received += count
            self._process(data, now_us)
            if count < len(buffer):
                break
        if self._bye_us and now_us - self._bye_us >= BYE_TIMEOUT_US:
            raise ConnectFailed(GapCause.ENDED, "the camera ended the session (RTCP BYE)")
        if not received and now_us - self._last_data_us > SILENCE_US:
            self._check_silence(now_us - self._last_data_us)
        return received

    def _receive(self, buffer: memoryview) -> bytes:
        connection = self._socket
        if self.read_bytes > _UNCOPIED_BYTES and type(connection) is socket.socket:
            # With the exact size, the allocation is not shrunk, which would fragment the heap.
            (waiting,) = _INT.unpack(fcntl.ioctl(connection, termios.FIONREAD, bytes(_INT.size)))
            if waiting:
                return connection.recv(min(waiting, len(buffer)))
        return bytes(buffer[: connection.recv_into(buffer)])

    def _check_silence(self, silent_us: int) -> None:
        """End the session, unless the camera is so slow that its next frame is not due yet."""
        limit_us = max(SILENCE_US, self._stamper.max_pause_us)
        if silent_us > limit_us:
            text = f"no data for {limit_us // 1_000_000} s; reconnecting"
            raise ConnectFailed(GapCause.SILENT, text)

    def _read_rest(self, now_us: int) -> None:
        """Process the data in the kernel's buffer before the socket is closed."""
        if self._udp is not None:
            self._udp.finish()
        self._read(now_us, memoryview(bytearray(_LAST_READ_BYTES)))

    def _process(self, data: bytes, now_us: int) -> None:
        self._last_data_us = now_us
        self.bytes += len(data)
        scanner = self._scanner
        pieces = scanner.feed(data)
        if scanner.messages:
            self._handle_messages(scanner.messages)
        if scanner.rtcp:
            if now_us >= self._next_offset_us:
                self._read_camera_clock(scanner.rtcp, now_us)
            scanner.rtcp = b""
        if scanner.bye_received:
            scanner.bye_received = False
            self._bye_us = now_us
            self._live_until_us = max(self._live_until_us, now_us + 2 * BYE_TIMEOUT_US)
        elif self._bye_us and _has_media(pieces):
            self._bye_us = 0  # the BYE belonged to another session
        if not pieces:
            return
        if self._start_buffer is None:
            self._stamper.pass_on(pieces, now_us)
            return
        arrival_us = self._stamper.note_arrival(now_us)
        # some cameras begin late, and the clock needs more than their first frame
        if not self._start_buffer_bytes:
            self._start_buffer_until_us = now_us + START_BUFFER_US
            self._plan_tasks(self._start_buffer_until_us)
        self._start_buffer_bytes += len(data)
        for scanned in pieces:
            if scanned.media and scanned.flags & PieceFlag.DISCONTINUITY:
                self._release_start_buffer(now_us)  # with the clock from before the jump
                self._start_buffer = []
            self._stamper.observe(scanned, arrival_us)
            self._start_buffer.append(scanned)
        if now_us >= self._start_buffer_until_us or self._start_buffer_bytes > START_BUFFER_BYTES:
            self._release_start_buffer(now_us)

    def _read_camera_clock(self, rtcp: bytes, now_us: int) -> None:
        offset_s = clock_offset_s(rtcp, self._arrival_clock.at(now_us))
        if offset_s is not None:
            self.clock_offset_s, self._next_offset_us = offset_s, now_us + CLOCK_OFFSET_US

    def _handle_messages(self, messages: list[bytes]) -> None:
        """Process the RTSP messages between the packets."""
        if len(messages) > MAX_MESSAGES:
            raise ConnectFailed(GapCause.PROTOCOL, "the camera sends RTSP messages without end")
        for message in messages:
            answer = self._handshake.handle_message(message)
            if len(self._responses) < ANSWERS_BYTES:
                self._responses += answer
        messages.clear()

    def _flush(self, now_us: int) -> None:
        """Pass on all remaining data at the end of the session."""
        self._release_start_buffer(now_us)
        self._stamper.release(self._scanner.finish(), now_us)
        self._video.finish()

    def _release_start_buffer(self, now_us: int) -> None:
        buffered, self._start_buffer = self._start_buffer, None
        self._stamper.release(buffered or [], now_us)

    def _plan_tasks(self, round_us: int) -> None:
        """Run the periodic tasks next at the time `round_us`, or earlier if a keep-alive is due."""
        self._next_round_us = round_us
        self._next_tasks_us = min(round_us, self._handshake.keep_alive_due_us or round_us)

    def _run_periodic_tasks(self, now_us: int) -> None:
        is_round = now_us >= self._next_round_us
        if is_round:
            self._run_round(now_us)
        self._send_requests(now_us, with_report=is_round)
        self._plan_tasks(now_us + REPORT_US if is_round else self._next_round_us)

    def _run_round(self, now_us: int) -> None:
        if self._start_buffer:  # the next packet of a slow camera may be late
            self._release_start_buffer(now_us)
        self._scanner.steps_left = GARBAGE_STEPS
        self._video.count_round()
        stamper = self._stamper
        self._playable.compare(stamper.frames, stamper.playable_frames, stamper.key_us)
        self._choose_long_polls()

    def _send_requests(self, now_us: int, *, with_report: bool) -> None:
        data = self._unsent
        if not data:
            keep_alive, report = self._handshake.keep_alive(now_us) or b"", b""
            if with_report:
                report = self._report if self._udp is None else self._udp.reports()
            data, self._responses = self._responses + keep_alive + report, b""
        try:
            sent = self._socket.send(data)
        except BlockingIOError:
            sent = 0
        except OSError as error:
            self._read_rest(now_us)
            raise ConnectFailed(GapCause.ENDED, f"the connection broke: {error.strerror}") from None
        # After a partial send the rest must follow, or the framing is lost.
        self._unsent = data[sent:]

    def _choose_long_polls(self) -> None:
        """Save reads in a recorder with many sessions; each read still gives one piece."""
        is_wanted = (
            self._session_count() > MANY_SESSIONS
            and self._stamper.gop_us >= _LONG_GOP_US
            and self._udp is None
        )
        if is_wanted != self._has_long_polls:
            self._has_long_polls = is_wanted
            self._scanner.limit_pieces(_LONG_PIECE_S if is_wanted else MAX_PIECE_S)

    def _next_poll(self, received: int, now_us: int) -> int:
        """Return the next interval: shorter if half of the kernel's buffer was full, or longer."""
        if received * 2 > self._receive_buffer_bytes:
            self._receive_buffer_bytes = self._socket.getsockopt(
                socket.SOL_SOCKET, socket.SO_RCVBUF
            )
            if received * 2 > self._receive_buffer_bytes:
                self._poll_interval_us = max(MIN_POLL_INTERVAL_US, self._poll_interval_us // 2)
        elif (
            received * 8 < self._receive_buffer_bytes
            and self._poll_interval_us < MAX_POLL_INTERVAL_US
        ):
            self._poll_interval_us = min(
                MAX_POLL_INTERVAL_US, self._poll_interval_us + self._poll_interval_us // 4
            )
        if now_us < self._live_until_us:
            self._poll_interval_us = min(self._poll_interval_us, LIVE_POLL_INTERVAL_US)
        elif self._has_long_polls and self._poll_interval_us == MAX_POLL_INTERVAL_US:
            self._long_poll = (self._long_poll + 1) % len(LONG_POLL_INTERVALS_US)
            return LONG_POLL_INTERVALS_US[self._long_poll]
        return self._poll_interval_us

    def _end_session(self, now_us: int, failure: ConnectFailed) -> None:
        try:
            self._flush(now_us)
        except Exception:
            log.exception(_INTERNAL_ERROR, self.session.tenant, self.session.camera)
        self._tear_down()
        if self._report_end is not None:
            self._report_end(self.packets > 0)
        self._on_end(self, failure)

    def _handle_internal_error(self, now_us: int) -> None:
        """End this session after an internal error, so that other cameras lose nothing."""
        self._start_buffer = None
        self._end_session(
            now_us, ConnectFailed(GapCause.PROTOCOL, "internal error; see the recorder's log")
        )


def reference_track(tracks: tuple[Track, ...]) -> Track:
    """The track with the session's media time: video, otherwise the first one."""
    return next((track for track in tracks if track.media == "video"), tracks[0])


def _has_media(pieces: list[ScannedPiece]) -> bool:
    return any(scanned.media for scanned in pieces)


def _scanner(
    session: CameraSession,
    reference: Track,
    activity_meter: ActivityMeter | None,
    ignored_sources: frozenset[int],
) -> PieceScanner:
    packet_filter = packet_filter_for(reference)
    for ssrc in ignored_sources:
        packet_filter.distrust(ssrc)
    channels = {c for track in session.tracks for c in (track.rtp_channel, track.rtcp_channel)}
    return PieceScanner(
        reference=reference.rtp_channel,
        reports=reference.rtcp_channel,
        channels=frozenset(channels),
        clock_rate=reference.clock_rate,
        activity_meter=activity_meter,
        packet_filter=packet_filter,
    )


def _receiver_report(channel: int) -> bytes:
    """An empty receiver report (RFC 3550 section 6.4.2).

    Some cameras need one every 5 s (quirk 8).
    """
    return struct.pack(">BBHBBHI", 0x24, channel, 8, 0x80, 201, 1, RECEIVER_SSRC)
