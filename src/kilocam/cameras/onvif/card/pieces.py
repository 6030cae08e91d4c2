"""Makes the pieces of late footage from the frames of a replay, between two seams."""

from dataclasses import replace

from kilocam.cameras.ingest.packet_scanner import PieceScanner, ScannedPiece, activity_meter_for
from kilocam.cameras.onvif.card.anchors import Seam, key_frame_of
from kilocam.cameras.onvif.card.frames import ReplayFrame
from kilocam.core import CameraSession, Piece, PieceFlag
from kilocam.media.rtsp import packet_filter_for, signed_step

SAME_FRAME_US = 2000
"""Two replays of a frame may give times that differ by rounding."""
_PIECE_US = 450_000
_PIECE_BYTES = 2 << 20
_JUMP_US = 1_000_000
"""Timestamps that differ more from the times of recording are a discontinuity."""
_REORDER_US = 2_000_000
"""A picture that is further behind the newest one was recorded after the clock was set back."""
_MAX_EARLY_SOUNDS = 200


class LatePieceBuilder:
    """Takes frames in order of time; gives pieces from the first key frame at `start` to `end`.

    The card's times are stretched evenly between the seams, as its clock runs at another speed.
    """

    def __init__(self, session: CameraSession, start: Seam, end: Seam) -> None:
        self.session = session
        """Its start is that of the first piece."""
        self.has_reached_end = False
        """The card has a picture at or after the end, so it has nothing more before it."""
        self.first_us = self.end_us = 0
        """The time of the pieces that were given so far; 0 without any."""
        self._start, self._end = start, end
        self._video = video = next(track for track in session.tracks if track.media == "video")
        self._scanner = PieceScanner(
            reference=video.rtp_channel,
            channels=frozenset(track.rtp_channel for track in session.tracks),
            clock_rate=video.clock_rate,
            activity_meter=activity_meter_for(video),
            packet_filter=packet_filter_for(video),
        )
        self._early_sound: list[ReplayFrame] = []
        self._group: list[ReplayFrame] = []
        """The frames of the next piece; the first one is a picture."""
        self._group_bytes = 0
        self._flags = PieceFlag.NONE
        self._last: ReplayFrame | None = None
        self._newest_us = 0
        self._frame_ts = 0
        self._held: Piece | None = None

    def add(self, frame: ReplayFrame) -> list[Piece]:
        """Take a frame; returns the pieces that are complete."""
        if not frame.is_video:
            return self._add_sound(frame)
        if self.has_reached_end or frame.card_us >= self._end.card_us - SAME_FRAME_US:
            self.has_reached_end = True
            return []
        if self._last is None:
            self._begin(frame)
            return []
        if frame.card_us < self._newest_us - _REORDER_US:
            return []
        step_us = signed_step(self._last.timestamp, frame.timestamp) * 1e6 / self._video.clock_rate
        jumps = abs(frame.card_us - self._last.card_us - step_us) > _JUMP_US
        is_full = frame.card_us - self._group[0].card_us >= _PIECE_US
        pieces = self._cut() if jumps or is_full or self._group_bytes >= _PIECE_BYTES else []
        if jumps:
            self._flags = PieceFlag.DISCONTINUITY
        self._append(frame)
        return pieces

    def finish(self) -> list[Piece]:
        """The remaining pieces. The last one ends at the seam, unless footage is missing."""
        pieces, last = self._cut(), self._held
        if last is None:
            return pieces
        if self.has_reached_end:
            last = _extended(last, self._end.wall_us)
        self._held, self.end_us = None, last.wall_us + last.duration_us
        return [*pieces, last]

    def _add_sound(self, frame: ReplayFrame) -> list[Piece]:
        at_us = frame.card_us + SAME_FRAME_US
        if not self._start.sound_us <= at_us < self._end.sound_us:
            return []
        if self._last is None:
            self._early_sound = [*self._early_sound[1 - _MAX_EARLY_SOUNDS :], frame]
        elif self._group_bytes < 2 * _PIECE_BYTES:  # else sound goes on without pictures
            self._append(frame)
        return []

    def _begin(self, frame: ReplayFrame) -> None:
        after_us = frame.card_us - self._start.card_us
        if after_us < -SAME_FRAME_US or key_frame_of(self._video, frame) is None:
            return
        is_at_seam = after_us <= SAME_FRAME_US
        if is_at_seam:  # readers recognise the key frame by its time
            self._start = replace(self._start, card_us=frame.card_us)
        self.first_us = self._wall_us(frame.card_us)
        self.session = replace(self.session, started_us=self.first_us)
        self._append(frame)
        for sound in self._early_sound if is_at_seam else ():
            self._append(sound)

    def _append(self, frame: ReplayFrame) -> None:
        self._group.append(frame)
        self._group_bytes += len(frame.payload)
        if frame.is_video:
            self._last, self._newest_us = frame, max(self._newest_us, frame.card_us)

    def _cut(self) -> list[Piece]:
        """Make pieces of the collected frames; the newest one is held back for `finish`."""
        group, self._group, self._group_bytes = self._group, [], 0
        scanned = self._scanner.feed(b"".join(frame.payload for frame in group))
        pieces = [] if self._held is None else [self._held]
        first_ts = next((each.first_ts for each in scanned if each.media), 0)
        for each in scanned:
            if each.media:
                wall_us = self._wall_us(group[0].card_us) + self._us(each.first_ts - first_ts)
                piece = self._piece(each, wall_us)
                pieces[-1:] = [*(_extended(last, piece.wall_us) for last in pieces[-1:]), piece]
        if pieces:
            self._held = pieces.pop()
        if pieces:
            self.end_us = pieces[-1].wall_us + pieces[-1].duration_us
        return pieces

    def _piece(self, scanned: ScannedPiece, wall_us: int) -> Piece:
        span_ts = max(0, scanned.last_ts - scanned.first_ts)
        if span_ts and scanned.frames > 1:
            self._frame_ts = span_ts // (scanned.frames - 1)
        flags, self._flags = scanned.flags | self._flags, PieceFlag.NONE
        # Late footage replaces other footage, so no timestamp may move it beyond the seams.
        last_us = self._end.wall_us - 1
        wall_us = max(self.first_us, min(wall_us, last_us))
        key_us = max(
            self.first_us, min(wall_us + self._us(scanned.key_ts - scanned.first_ts), last_us)
        )
        return Piece(
            tenant=self.session.tenant,
            camera=self.session.camera,
            session=self.session.session,
            wall_us=wall_us,
            duration_us=min(self._us(span_ts + self._frame_ts), self._end.wall_us - wall_us),
            media_ts=scanned.first_ts,
            key_offset=scanned.key_offset,
            key_us=key_us if scanned.key_offset >= 0 else 0,
            flags=flags,
            packets=scanned.packets,
            frames=scanned.frames,
            complexity=scanned.complexity,
            sampled=scanned.sampled,
            payload=scanned.payload,
        )

    def _us(self, ticks: int) -> int:
        return ticks * 1_000_000 // self._video.clock_rate

    def _wall_us(self, card_us: int) -> int:
        start, end = self._start, self._end
        length_us = max(1, end.card_us - start.card_us)
        return (
            start.wall_us + (card_us - start.card_us) * (end.wall_us - start.wall_us) // length_us
        )


def _extended(piece: Piece, until_us: int) -> Piece:
    """Close the jitter after a piece; the stored gap would show through it."""
    hole_us = until_us - piece.wall_us - piece.duration_us
    return piece._replace(duration_us=until_us - piece.wall_us) if 0 < hole_us < _JUMP_US else piece
