"""Gives the scanned pieces of a session their wall time, and passes them to the sink."""

from collections.abc import Callable

from kilocam.cameras.ingest.media_clock import ArrivalClock, MediaClock
from kilocam.cameras.ingest.packet_scanner import ScannedPiece
from kilocam.cameras.ingest.piece_sink import PieceSink
from kilocam.core import MAX_PAUSE_US, CameraSession, Gap, GapCause, Piece, PieceFlag

MIN_GAP_US = 1_000_000
_PAUSE_FACTOR = 2.5
"""A pause of up to this many usual frame intervals is a slow frame rate, not a gap."""
_MAX_DELAY_US = 2_000_000
"""A frame that arrives within this time of its timestamp shows that media time has continued."""
_MAX_CLOCK_RATE = 1 << 40
"""A camera may state any clock rate. Up to this one, `_media_us` computes within 64 bits."""
_KEY, _DISCONTINUITY = PieceFlag.KEY, PieceFlag.DISCONTINUITY
"""Enum members are slow to access."""


class PieceStamper:
    """Makes the pieces of one session, and the gaps between them.

    Args:
        session: the description of the session.
        clock_rate: of its reference track, in Hz.
        sink: stores the pieces.
        arrival_clock: the recorder's wall time.
        last_freeze: the last time in which the recorder did not run (monotonic start and end).
    """

    __slots__ = (
        "_arrival_clock", "_camera", "_clock_set_us", "_frame_ts", "_is_decodable", "_key_us",
        "_last_freeze", "_media_clock", "_media_ts", "_number", "_pause", "_rate", "_sink",
        "_started_us", "_tenant", "_wall_us", "_was_clock_set", "end_us", "first_key_us",
        "first_us", "frames", "gop_us", "has_media_arrived", "last_packet_us", "packets",
        "playable_frames", "stalls",
    )  # fmt: skip

    def __init__(
        self,
        *,
        session: CameraSession,
        clock_rate: int,
        sink: PieceSink,
        arrival_clock: ArrivalClock,
        last_freeze: Callable[[], tuple[int, int]],
    ) -> None:
        self._tenant, self._camera, self._number = session.tenant, session.camera, session.session
        self._started_us = session.started_us
        self._rate = min(clock_rate, _MAX_CLOCK_RATE)
        self._sink = sink
        self._arrival_clock = arrival_clock
        self._last_freeze = last_freeze
        self._media_clock = MediaClock()
        self._clock_set_us = arrival_clock.set_us
        self._was_clock_set = False
        """The clock was set, so the next piece with media gets the flag DISCONTINUITY."""
        self._is_decodable = False
        """Nothing is missing since the last key frame."""
        self._wall_us = self._frame_ts = 0
        self._media_ts = -1
        self._pause = 0, 0, 0
        """Of the last pause of a second or more: its end, the frames before it, and its length."""
        self._key_us = self.gop_us = 0
        """Wall time of the last key frame, and its distance from the one before."""
        self.first_us = self.first_key_us = 0
        """Wall time of the first frame, and of the first key frame; 0 without one."""
        self.end_us = 0
        """End of the received footage (wall time); 0 without any."""
        self.has_media_arrived = False
        """Set by each piece with media; the caller clears it."""
        self.packets = self.frames = self.playable_frames = self.stalls = self.last_packet_us = 0

    @property
    def key_us(self) -> int:
        """Wall time of the last key frame; 0 without one."""
        return self._key_us

    @property
    def max_pause_us(self) -> int:
        """The longest pause between frames that is no gap at this frame rate; 0 without a frame."""
        since_us, frames_before, usual_us = self._pause
        if (frames := self.frames - frames_before) > 1:
            usual_us = max(1, (self.end_us - since_us) // (frames - 1))
        max_us = min(MAX_PAUSE_US, int(_PAUSE_FACTOR * usual_us) or MAX_PAUSE_US)
        return max_us if self.end_us else 0

    def note_arrival(self, now_us: int) -> int:
        """Note that packets have arrived at this monotonic time; returns the wall time."""
        self.last_packet_us = arrival_us = self._arrival_clock.at(now_us)
        if self._arrival_clock.set_us != self._clock_set_us:
            self._follow_clock()
        return arrival_us

    def pass_on(self, pieces: list[ScannedPiece], now_us: int) -> None:
        """Pass on pieces that have just arrived."""
        arrival_us = self.note_arrival(now_us)
        for scanned in pieces:
            if scanned.flags > _KEY and self._is_slow_frame(scanned, arrival_us):
                scanned = scanned._replace(flags=scanned.flags & _KEY)  # noqa: PLW2901
            stepped = self.observe(scanned, arrival_us)
            if self._was_clock_set and scanned.media:
                stepped, self._was_clock_set = True, False
            self._emit(
                scanned, scanned.flags | _DISCONTINUITY if stepped else scanned.flags, now_us
            )

    def _is_slow_frame(self, scanned: ScannedPiece, arrival_us: int) -> bool:
        """Whether a jump of media time is only the distance of a very slow camera's frames."""
        if not (scanned.media and self.end_us and scanned.flags & ~_KEY == _DISCONTINUITY):
            return False
        wall_us = self._media_clock.wall_us(self._media_us(scanned.first_ts))
        is_on_time = abs(arrival_us - wall_us) <= _MAX_DELAY_US
        return is_on_time and MIN_GAP_US <= wall_us - self.end_us <= self.max_pause_us

    def release(self, pieces: list[ScannedPiece], now_us: int) -> None:
        """Pass on pieces that were held back after `observe`, or that have no media."""
        if not self._frame_ts:
            spacing = _spacing(pieces)
            self._frame_ts = spacing if spacing < self._rate else 0  # else `_fill_pause` covers it
        for scanned in pieces:
            self._emit(scanned, scanned.flags, now_us)

    def observe(self, scanned: ScannedPiece, arrival_us: int) -> bool:
        """Update the media clock with a piece's arrival time; True if its wall time jumps."""
        if not scanned.media:
            return False
        media_us = self._media_us(scanned.last_ts)
        # Most pieces have no flag or only KEY, the smallest one. An operation on flags would cost
        # more than all the rest here.
        if scanned.flags > _KEY and scanned.flags & _DISCONTINUITY:
            self._media_clock.restart(media_us, arrival_us)
            return True
        return self._media_clock.observe(media_us, arrival_us)

    def _media_us(self, ticks: int) -> int:
        """Convert media time to microseconds; in two parts, as compiled integers have 64 bits."""
        return ticks // self._rate * 1_000_000 + ticks % self._rate * 1_000_000 // self._rate

    def _emit(self, scanned: ScannedPiece, flags: PieceFlag, now_us: int) -> None:
        # Unpacked at once, and created without `Piece.__new__`: this runs for each piece.
        (
            payload,
            media,
            first_ts,
            last_ts,
            key_offset,
            key_ts,
            _,
            packets,
            frames,
            complexity,
            sampled,
            onset,
        ) = scanned
        duration_us = key_us = 0
        if media:
            wall_us = self._media_clock.wall_us(self._media_us(first_ts))
            if wall_us - self.end_us >= MIN_GAP_US:
                self._fill_pause(wall_us, flags, now_us)
            self._wall_us, self._media_ts = wall_us, first_ts
            self.has_media_arrived = True
            span_ts = last_ts - first_ts if last_ts > first_ts else 0
            if span_ts and frames > 1:
                self._frame_ts = span_ts // (frames - 1)
            duration_us = self._media_us(span_ts + self._frame_ts)
            if key_offset >= 0:
                key_us = self._media_clock.wall_us(self._media_us(key_ts))
                self.gop_us, self._key_us = key_us - (self._key_us or key_us), key_us
                self.first_key_us = self.first_key_us or key_us
            self.end_us = wall_us + duration_us
            if key_offset >= 0:
                self._is_decodable = True
            elif flags > _KEY:  # packets are missing or the media time jumped
                self._is_decodable = False
            if self._is_decodable:
                self.playable_frames += frames
        elif not self._wall_us:
            self._wall_us = self._arrival_clock.at(now_us)
        self.packets += packets
        self.frames += frames
        piece = tuple.__new__(Piece, (
            self._tenant, self._camera, self._number, self._wall_us, duration_us,
            self._media_ts, key_offset, key_us, flags, packets, frames, complexity, sampled,
            payload, onset,
        ))  # fmt: skip
        self._sink.append(piece)

    def _fill_pause(self, until_us: int, flags: PieceFlag, now_us: int) -> None:
        """Store the time without frames before `until_us`: as footage of a slow camera, or a gap.

        A piece is stored before the next frame tells how long its picture stays. So a piece without
        packets follows it.
        """
        pause_us, max_us = until_us - self.end_us if self.end_us else 0, self.max_pause_us
        self._pause, self.first_us = (until_us, self.frames, pause_us), self.first_us or until_us
        if not 0 < pause_us <= max_us or flags & (PieceFlag.LOST | PieceFlag.DAMAGED):
            self._write_gap(until_us, now_us)
            return
        # With a duration, the newest picture is a part of the footage before the next one arrives.
        self._frame_ts = self._frame_ts or self._rate // 1000
        # Readers take the time of a picture from both values, so they repeat the previous piece's.
        # Before a discontinuity the clock may have been set.
        start_us = self.end_us if flags & _DISCONTINUITY else self._wall_us
        piece = Piece(
            tenant=self._tenant,
            camera=self._camera,
            session=self._number,
            wall_us=start_us,
            duration_us=until_us - start_us,
            media_ts=self._media_ts,
            key_offset=-1,
            key_us=0,
            flags=PieceFlag.NONE,
            packets=0,
            frames=0,
            complexity=0.0,
            sampled=0,
            payload=b"",
        )
        self._sink.append(piece)

    def _write_gap(self, until_us: int, now_us: int) -> None:
        """Store a gap within a session: media time continued without packets."""
        start_us = self.end_us or self._started_us
        if until_us - start_us < MIN_GAP_US:
            return  # the footage began at once
        freeze_start, freeze_end = self._last_freeze()
        is_recorder_frozen = now_us - freeze_end < 2 * MIN_GAP_US and freeze_end > freeze_start
        cause = GapCause.RECORDER_FROZEN if is_recorder_frozen else GapCause.STALLED
        self.stalls += 1
        self.store_gap(Gap(start_us=start_us, end_us=until_us, cause=cause))

    def store_gap(self, gap: Gap) -> None:
        """Store a gap of the session's camera."""
        self._sink.gap(self._tenant, self._camera, gap)

    def _follow_clock(self) -> None:
        """Use the new time for footage after the machine's clock was set."""
        by_us = self._arrival_clock.set_us - self._clock_set_us
        self._clock_set_us += by_us
        self._media_clock.shift(by_us)
        if not self.end_us:
            return  # no footage has the old time
        self._was_clock_set = True
        if by_us >= MIN_GAP_US:
            gap = Gap(
                start_us=self.end_us,
                end_us=self.end_us + by_us,
                cause=GapCause.UNKNOWN,
                detail=f"the recorder's clock was set forward by {by_us // 1_000_000} s",
            )
            self.store_gap(gap)
        self.end_us += by_us
        self._pause = self._pause[0] + by_us, self._pause[1], self._pause[2]


def _spacing(pieces: list[ScannedPiece]) -> int:
    """The distance of frames in the first pieces of a session; 0 with fewer than two frames.

    With it the first piece, often a single frame, extends to the second one.
    """
    media = [scanned for scanned in pieces if scanned.media]
    frames = sum(scanned.frames for scanned in media)
    if frames < 2 or media[-1].last_ts <= media[0].first_ts:
        return 0
    return (media[-1].last_ts - media[0].first_ts) // (frames - 1)
