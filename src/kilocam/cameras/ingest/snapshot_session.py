"""Records the pictures of a snapshot address as one session of Motion JPEG.

Each picture is one piece. It has the time at which it was requested, and lasts until the next
request. So the footage is continuous, however slow the camera is. A failed fetch is a gap.
"""

import asyncio
import logging
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from kilocam.cameras.ingest.activity.jpeg import KEY_SPACING_S
from kilocam.cameras.ingest.errors import ConnectFailed
from kilocam.cameras.ingest.media_clock import ArrivalClock
from kilocam.cameras.ingest.piece_sink import PieceSink
from kilocam.core import CameraSession, Gap, GapCause, Piece, PieceFlag, Track
from kilocam.media.rtsp import RtpPacket, SdpMedia, build_rtp, build_sdp, frame
from kilocam.media.rtsp.packetize_jpeg import packetize_jpeg_file

if TYPE_CHECKING:
    from kilocam.cameras.ingest.snapshot_client import SnapshotClient

log = logging.getLogger(__name__)

MAX_FAILING_US = 10_000_000
"""If every fetch fails for this time, the session ends and the camera counts as offline."""
_MAX_LATE_US = 1_000_000
_POLL_US, _MAX_POLL_US = 10_000, 90_000
_SSRC = 1
_TRACK = Track(
    index=0,
    media="video",
    codec="jpeg",
    payload_type=26,
    clock_rate=90_000,
    channels=1,
    rtp_channel=0,
    rtcp_channel=1,
    fmtp="",
)
_SDP = build_sdp(
    [SdpMedia(media="video", payload_type=26, codec="jpeg", clock_rate=90_000, control="track0")]
)


@dataclass(frozen=True, slots=True, kw_only=True)
class SnapshotConnection:
    """A snapshot address that has given its first picture; fields as in `CameraConnection`."""

    connection: SnapshotClient
    source: str
    rest: bytes
    """The first picture."""
    transport: str
    fingerprint: str
    sdp: bytes = _SDP
    tracks: tuple[Track, ...] = (_TRACK,)
    running: None = None
    pipeline: str = ""


class SnapshotSession:
    """Fetches and stores the pictures of one camera; it is used like an `RtspSession`.

    Args:
        session: the description of the session.
        connected: the client, which this object owns from now on.
        sink: stores the pieces and gaps.
        arrival_clock: the recorder's wall time.
        now_us: monotonic time.
        on_end: called once with the cause when the session ends.
    """

    clock_offset_s = None
    lost_packets = 0
    has_begun = True
    lack = ""

    def __init__(
        self,
        *,
        session: CameraSession,
        connected: SnapshotConnection,
        sink: PieceSink,
        arrival_clock: ArrivalClock,
        now_us: int,
        on_end: Callable[[SnapshotSession, ConnectFailed], None],
    ) -> None:
        self.session = session
        self.transport = connected.transport
        self._client = connected.connection
        self._sink = sink
        self._arrival_clock = arrival_clock
        self._clock_set_us = arrival_clock.set_us
        self._on_end = on_end
        self._began_us = self._due_us = now_us
        """Monotonic times of the first request, and of the current or next one."""
        self._fetch: asyncio.Task[bytes] | None = None
        self._key_us: int | None = None
        self._failing_since_us: int | None = None
        self.notice = ""
        """Why the last fetch failed; empty if it did not."""
        self.end_us = 0
        """End of the stored pieces and gaps (wall time)."""
        self.packets = self.bytes = self.read_bytes = self.frames = self.last_packet_us = 0

    def watch(self, until_us: int) -> None:
        """Does nothing, as each picture is passed on at once."""

    def receive(self, data: bytes, now_us: int) -> None:
        """Store the first picture."""
        self._store_picture(data, now_us)

    def poll(self, now_us: int, _buffer: memoryview) -> int:
        """Store a finished fetch, and begin the next one when it is due; see `PollTarget.poll`."""
        try:
            if self._fetch is not None and self._fetch.done():
                fetch, self._fetch = self._fetch, None
                self._finish(fetch, now_us)
            if self._fetch is None and now_us >= self._due_us:
                if now_us - self._due_us > _MAX_LATE_US:
                    self._store_gap(now_us, GapCause.RECORDER_FROZEN)
                self._fetch = asyncio.create_task(self._client.fetch())
        except ConnectFailed as failure:
            return self._end(failure)
        except Exception:
            key = self.session.tenant, self.session.camera
            log.exception("camera %s/%s: internal error while fetching a picture", *key)
            text = "internal error; see the recorder's log"
            return self._end(ConnectFailed(GapCause.PROTOCOL, text))
        return min(max(self._due_us - now_us, _POLL_US), _MAX_POLL_US)

    def close(self) -> None:
        """Stop fetching."""
        fetch, self._fetch = self._fetch, None
        if fetch is not None and not fetch.cancel() and not fetch.cancelled():
            fetch.exception()  # else asyncio logs a failure that nobody has asked for
        self._client.close()

    def _end(self, failure: ConnectFailed) -> int:
        self.close()
        self._on_end(self, failure)
        return 0

    def _finish(self, fetch: asyncio.Task[bytes], now_us: int) -> None:
        try:
            picture = fetch.result()
        except ConnectFailed as failure:
            if self._failing_since_us is None:
                self._failing_since_us = self._due_us
            # Further attempts with a wrong password could lock the account.
            is_lasting = now_us - self._failing_since_us >= MAX_FAILING_US
            if is_lasting or failure.cause is GapCause.UNAUTHORIZED:
                raise
            if self.notice != str(failure):
                log.warning("camera %s/%s: %s", self.session.tenant, self.session.camera, failure)
            self.notice = str(failure)
            self._store_gap(self._next_due_us(now_us), failure.cause, self.notice)
        else:
            self._failing_since_us, self.notice = None, ""
            self._store_picture(picture, now_us)

    def _next_due_us(self, now_us: int) -> int:
        return max(self._due_us + self._client.address.interval_us, now_us)

    def _store_gap(self, until_us: int, cause: GapCause, detail: str = "") -> None:
        start_us, self._due_us = self._arrival_clock.at(self._due_us), until_us
        self.end_us = self._arrival_clock.at(until_us)
        gap = Gap(start_us=start_us, end_us=self.end_us, cause=cause, detail=detail)
        self._sink.gap(self.session.tenant, self.session.camera, gap)

    def _store_picture(self, picture: bytes, now_us: int) -> None:
        at_us, self._due_us = self._due_us, self._next_due_us(now_us)
        wall_us, duration_us = self._arrival_clock.at(at_us), self._due_us - at_us
        media_ts = (at_us - self._began_us) * _TRACK.clock_rate // 1_000_000
        flags = self._follow_clock(wall_us)
        if flags or self._key_us is None or at_us - self._key_us >= KEY_SPACING_S * 1_000_000:
            self._key_us, flags = at_us, flags | PieceFlag.KEY
        is_key, packets = self._key_us == at_us, self._packets(picture, media_ts)
        session = self.session
        piece = Piece(
            tenant=session.tenant,
            camera=session.camera,
            session=session.session,
            wall_us=wall_us,
            duration_us=duration_us,
            media_ts=media_ts,
            key_offset=0 if is_key else -1,
            key_us=wall_us if is_key else 0,
            flags=flags,
            packets=len(packets),
            frames=1,
            complexity=0.0,
            sampled=0,
            payload=b"".join(packets),
        )
        self.packets += piece.packets
        self.read_bytes = len(piece.payload)
        self.bytes += self.read_bytes
        self.frames += 1
        self.last_packet_us, self.end_us = self._arrival_clock.at(now_us), wall_us + duration_us
        self._sink.append(piece)

    def _follow_clock(self, wall_us: int) -> PieceFlag:
        """The flag for the next picture: a discontinuity if the machine's clock was set since.

        If the clock was set forward, the skipped time is stored as a gap.
        """
        by_us = self._arrival_clock.set_us - self._clock_set_us
        self._clock_set_us += by_us
        if by_us > 0 and wall_us > self.end_us > 0:
            detail = f"the recorder's clock was set forward by {by_us // 1_000_000} s"
            gap = Gap(start_us=self.end_us, end_us=wall_us, cause=GapCause.UNKNOWN, detail=detail)
            self._sink.gap(self.session.tenant, self.session.camera, gap)
        return PieceFlag.DISCONTINUITY if by_us else PieceFlag.NONE

    def _packets(self, picture: bytes, media_ts: int) -> list[bytes]:
        payloads, timestamp = packetize_jpeg_file(picture), media_ts & 0xFFFFFFFF
        packets = (
            RtpPacket(
                _TRACK.payload_type,
                number == len(payloads),
                (self.packets + number) & 0xFFFF,
                timestamp,
                _SSRC,
                payload,
            )
            for number, payload in enumerate(payloads, 1)
        )
        return [frame(_TRACK.rtp_channel, build_rtp(packet)) for packet in packets]
