"""Converts a video file to the pieces of one session."""

from collections.abc import Iterator
from math import prod
from pathlib import Path
from typing import BinaryIO

from kilocam.cameras.importing.file_packets import FilePacketizer
from kilocam.cameras.ingest.packet_scanner import MAX_PIECE_S, PieceScanner, activity_meter_for
from kilocam.core import MAX_PAUSE_US, CameraKey, CameraSession, Piece, PieceFlag
from kilocam.core.types.footage import FILE_SOURCE
from kilocam.media.codecs import VIDEO_CLOCK, FilePicture, FileSound, open_video_file
from kilocam.media.rtsp import packet_filter_for
from kilocam.recording.types.late_footage import IMPORT_EPOCH

_PIECE_TICKS = int(MAX_PIECE_S * VIDEO_CLOCK)
_MAX_PAUSE_TICKS = MAX_PAUSE_US * VIDEO_CLOCK // 1_000_000
_PIECE_BYTES, _MAX_PIECE_BYTES = 1 << 20, 3 << 20
"""Beyond the second size, a piece also ends before a B-frame, and takes no more sound."""
_MAX_PIECE_FRAMES = 1000
_MAX_PIECE_US = 600_000_000
"""A pause within a GOP stays footage, as readers begin again at a key frame after a hole."""


class FilePieces:
    """The pieces of a file, the same each time. Iterating blocks, and raises `VideoFileError`.

    Each key frame begins a piece and has its parameter sets, so storing can begin there. A piece
    ends where the next one begins, unless a key frame follows a pause of more than 30 s.

    Args:
        path: the file.
        name: what messages call it.
        key: the camera.
        start_us: wall time of the first picture, and the number of the session.
        fps: the frame rate of raw H.264 or H.265.
    """

    def __init__(
        self,
        path: Path | BinaryIO,
        name: str,
        key: CameraKey,
        start_us: int,
        fps: float | None = None,
    ) -> None:
        self._path, self._name, self._fps = path, name, fps
        self._key, self._start_us = key, start_us
        self.notes: tuple[str, ...] = ()
        """Lines for the user, after the last piece."""
        self.is_truncated = False

    def __iter__(self) -> Iterator[tuple[CameraSession, Piece]]:
        with open_video_file(self._path, self._name, self._fps) as reader:
            packetizer = FilePacketizer(reader)
            session = CameraSession(
                tenant=self._key.tenant,
                camera=self._key.camera,
                session=self._start_us,
                epoch=IMPORT_EPOCH,
                started_us=self._start_us,
                source=FILE_SOURCE,
                sdp=packetizer.sdp,
                tracks=packetizer.tracks,
                rotation=reader.rotation,
            )
            cutter = _PieceCutter(session, packetizer)
            for frame in reader.frames():
                if isinstance(frame, FileSound):
                    cutter.add_sound(frame)
                elif piece := cutter.add_picture(frame):
                    yield session, piece
            self.notes, self.is_truncated = reader.notes, reader.is_truncated
            yield session, cutter.finish()


class _PieceCutter:
    """Cuts before pictures that are shown after all earlier ones, so that wall time rises."""

    def __init__(self, session: CameraSession, packetizer: FilePacketizer) -> None:
        self._session, self._packetizer = session, packetizer
        video = session.tracks[0]
        if meter := activity_meter_for(video):
            meter.samples_all = True  # a few frames of a long GOP show only which are B-frames
        self._scanner = PieceScanner(
            reference=video.rtp_channel,
            channels=frozenset(track.rtp_channel for track in session.tracks),
            clock_rate=video.clock_rate,
            activity_meter=meter,
            packet_filter=packet_filter_for(video),
        )
        self._payload = bytearray()
        self._flags = PieceFlag.KEY
        self._first = self._newest = self._duration = self._frame_count = 0

    def add_sound(self, sound: FileSound) -> None:
        if len(self._payload) < _MAX_PIECE_BYTES:
            self._packetizer.add_sound(sound, self._payload)

    def add_picture(self, picture: FilePicture) -> Piece | None:
        piece, pts = None, picture.pts
        if self._frame_count and self._begins_piece(picture):
            follows_hole = picture.key and pts - self._newest > _MAX_PAUSE_TICKS
            piece = self.finish() if follows_hole else self._cut(pts)
            self._first, self._flags = pts, PieceFlag.KEY if picture.key else PieceFlag.NONE
            if follows_hole:
                self._flags |= PieceFlag.DISCONTINUITY
        if pts >= self._newest:
            self._newest, self._duration = pts, picture.duration
        self._frame_count += 1
        self._packetizer.add_picture(picture, self._payload)
        return piece

    def finish(self) -> Piece:
        is_hole = self._duration > _MAX_PAUSE_TICKS  # MP4 has holes only as long pictures
        return self._cut(self._newest + (_PIECE_TICKS if is_hole else self._duration))

    def _begins_piece(self, picture: FilePicture) -> bool:
        size = len(self._payload)
        if picture.key or size >= _MAX_PIECE_BYTES or self._frame_count >= _MAX_PIECE_FRAMES:
            return True
        is_full = picture.pts - self._first >= _PIECE_TICKS or size >= _PIECE_BYTES
        return is_full and picture.pts > self._newest

    def _cut(self, end: int) -> Piece:
        payload, self._payload = bytes(self._payload), bytearray()
        frame_count, self._frame_count = self._frame_count, 0
        parts = self._scanner.feed(payload)
        sampled = sum(part.sampled for part in parts)
        mean = prod((p.complexity / p.sampled) ** (p.sampled / sampled) for p in parts if p.sampled)
        session, wall_us = self._session, self._wall_us(self._first)
        is_key = PieceFlag.KEY in self._flags
        return Piece(
            tenant=session.tenant,
            camera=session.camera,
            session=session.session,
            wall_us=wall_us,
            duration_us=min(max(0, self._wall_us(end) - wall_us), _MAX_PIECE_US),
            media_ts=self._first,
            key_offset=0 if is_key else -1,
            key_us=wall_us if is_key else 0,
            flags=self._flags,
            packets=sum(part.packets for part in parts),
            frames=frame_count,
            complexity=float(mean * sampled),
            sampled=sampled,
            payload=payload,
        )

    def _wall_us(self, pts: int) -> int:
        return self._session.started_us + pts * 1_000_000 // VIDEO_CLOCK
