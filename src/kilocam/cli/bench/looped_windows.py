"""A film in the form that a recorder stores, cut into windows and repeated without end."""

import struct
from collections.abc import Iterator
from typing import NamedTuple

from kilocam.analysis import StoredPieces
from kilocam.cameras.ingest.activity.frame_complexity import KEY, NO_COMPLEXITY, OTHER
from kilocam.cameras.ingest.activity.h264 import H264ActivityMeter
from kilocam.cameras.ingest.activity.h265 import H265ActivityMeter
from kilocam.core import CameraKey, CameraSession, Piece, PieceFlag, Track, Window
from kilocam.media.codecs import FileTrack
from kilocam.media.rtsp import frame, packetize_h264, packetize_h265
from kilocam.recording.log.gop_tracker import GopTracker

_T0 = 1_700_000_000_000_000
_HEAD_US = 600_000
"""Length of the footage that is read at the start of a window, for its key frame."""
_MARKER = 0x80
_CLOCK_RATE = 90_000


class WindowActivity(NamedTuple):
    """The activity values that a recorder reports for a window."""

    complexity: float
    """Activity of the whole window; 0 if unknown."""
    onset: float
    """Activity at the start of the window."""


class LoopedWindows:
    """Windows 0, 1, 2 ... of a film that is played in a loop; each window is one GOP.

    Args:
        name: the camera's ID.
        video: a film with at least two GOPs; the last GOP is not played.
    """

    def __init__(self, name: str, video: FileTrack) -> None:
        self.key = CameraKey("bench", name)
        self.activities = tuple(window_activities(video))
        """Activity of each window of the film."""
        self._session = _session(name, video.codec)
        self._gops: list[list[Piece]] = []
        for piece in self._pieces(video):
            if piece.key_us:
                self._gops.append([])
            self._gops[-1].append(piece)
        self._starts = [gop[0].key_us for gop in self._gops]
        self._loop_us = self._starts[-1] - self._starts[0]

    def window(self, number: int) -> Window:
        """Start and end of a window."""
        loop, index = divmod(number, len(self.activities))
        start_us, end_us = (us + loop * self._loop_us for us in self._starts[index : index + 2])
        key = self.key
        return Window(tenant=key.tenant, camera=key.camera, start_us=start_us, end_us=end_us)

    def activity_of(self, number: int) -> WindowActivity:
        """Activity of a window, as reported to the scheduler."""
        return self.activities[number % len(self.activities)]

    def whole(self, number: int) -> StoredPieces:
        """All footage of a window."""
        return tuple((self._session, piece) for piece in self._played(number))

    def footage(self, number: int, *, before: bool) -> StoredPieces:
        """The footage for analysing the key frame; `before` adds the whole previous window."""
        head_us = self.window(number).start_us + _HEAD_US
        pieces = [*self._played(number - 1)] if before else []
        pieces += [piece for piece in self._played(number) if piece.wall_us < head_us]
        return tuple((self._session, piece) for piece in pieces)

    def between(self, first: int, last: int, until_us: int) -> StoredPieces:
        """The footage of some windows that is stored at a time."""
        pieces = (piece for number in range(first, last + 1) for piece in self._played(number))
        return tuple((self._session, piece) for piece in pieces if piece.wall_us < until_us)

    def _played(self, number: int) -> Iterator[Piece]:
        loop, index = divmod(number, len(self.activities))
        later_us = loop * self._loop_us
        for piece in self._gops[index]:
            key_us = piece.key_us + later_us if piece.key_us else 0
            yield piece._replace(wall_us=piece.wall_us + later_us, key_us=key_us)

    def _pieces(self, video: FileTrack) -> Iterator[Piece]:
        """One piece per picture."""
        sequence = 0
        packetize = packetize_h264 if video.codec == "h264" else packetize_h265
        for sample, piece in zip(video.samples, _with_activity(video, self._session), strict=True):
            units = (*video.parameter_sets, *sample.units) if sample.key else sample.units
            *bodies, last = packetize(units)
            packets = [(96, body) for body in bodies] + [(96 | _MARKER, last)]
            payload = b""
            for kind, body in packets:
                header = struct.pack(">BBHII", 0x80, kind, sequence, piece.media_ts, 1)
                payload += frame(0, header + body)
                sequence = (sequence + 1) & 0xFFFF
            yield piece._replace(packets=len(packets), payload=payload)


def window_activities(video: FileTrack) -> list[WindowActivity]:
    """Activity of each window except the last, as a recorder computes it."""
    session = _session("film", video.codec)
    tracker, complexities, onsets = GopTracker(), list[float](), dict[int, float]()
    for piece in _with_activity(video, session):
        ref = tracker.feed(session, piece, 1)
        if ref is not None:
            if ref.start_us not in onsets:
                complexities.append(ref.complexity)
            onsets[ref.start_us] = ref.onset
    return [WindowActivity(*each) for each in zip(complexities[1:], onsets.values(), strict=False)]


def window_sizes(video: FileTrack) -> list[WindowActivity]:
    """Mean frame size of each window, as a baseline for the activity values."""
    windows: list[list[int]] = []
    for sample in video.samples:
        if sample.key:
            windows.append([])
        else:
            windows[-1].append(sum(map(len, sample.units)))
    return [WindowActivity(sum(each) / len(each) if each else 0.0, 0.0) for each in windows[:-1]]


def _with_activity(video: FileTrack, session: CameraSession) -> Iterator[Piece]:
    """One piece per picture, without payload; activity as in `ingest.PieceScanner`."""
    meter = H264ActivityMeter() if video.codec == "h264" else H265ActivityMeter()
    for nal in video.parameter_sets:
        meter.classify(nal, 0, len(nal))
    for sample in video.samples:
        for nal in sample.units:
            if meter.classify(nal, 0, len(nal)) in (KEY, OTHER):
                break
        if meter.pending:
            meter.add_frame_size(sum(map(len, sample.units)))
        complexity, sampled, onset = meter.take() if meter.sampled else NO_COMPLEXITY
        wall_us = _T0 + sample.pts * 1_000_000 // video.clock_rate
        yield Piece(
            tenant=session.tenant,
            camera=session.camera,
            session=session.session,
            wall_us=wall_us,
            duration_us=66_000,
            media_ts=sample.pts * _CLOCK_RATE // video.clock_rate,
            key_offset=0 if sample.key else -1,
            key_us=wall_us if sample.key else 0,
            flags=PieceFlag.KEY if sample.key else PieceFlag.NONE,
            packets=1,
            frames=1,
            complexity=complexity,
            sampled=sampled,
            payload=b"",
            onset=onset,
        )


def _session(camera: str, codec: str) -> CameraSession:
    track = Track(
        index=0,
        media="video",
        codec=codec,
        payload_type=96,
        clock_rate=_CLOCK_RATE,
        channels=0,
        rtp_channel=0,
        rtcp_channel=1,
        fmtp="",
    )
    return CameraSession(
        tenant="bench",
        camera=camera,
        session=1,
        epoch=1,
        started_us=_T0,
        source="",
        sdp=b"",
        tracks=(track,),
    )
