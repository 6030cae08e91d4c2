"""Read access units with wall time from stored pieces.

The wall time of a picture is that of its piece, moved by its timestamp (docs/design/playback.md).
Sound has its own clock; `av_sync_cache.py` relates it to the pictures. A run is a part of one
session in which media time continues without a break.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from kilocam.core import CameraSession, Piece
from kilocam.media.codecs import UNALTERED_VIEW, FootageReader, ViewOptions
from kilocam.media.rtsp import AccessUnit, AccessUnitReader
from kilocam.recording.playback.audio_formats import AudioUse
from kilocam.recording.playback.browser_transcoding import BrowserTranscoder, TranscoderPool
from kilocam.recording.playback.errors import NotPlayable
from kilocam.recording.playback.footage_source import pieces_have_break
from kilocam.recording.playback.playable_tracks import playable_tracks


@dataclass(frozen=True, slots=True, kw_only=True)
class TimedAccessUnit:
    """An access unit of a session's playable tracks."""

    run: int
    """Number of the run; it grows at each break in media time."""
    session: CameraSession
    video: bool
    wall_us: int
    """When the picture was taken. For sound: the time of the piece in which it arrived."""
    unit: AccessUnit


class TimedAccessUnitReader:
    """Reads pieces in order and skips sessions that cannot be played.

    Args:
        decodable_only: leave out units that a decoder cannot use.
        sound: read the audio track, too.
        transcoders: convert other codecs to H.264. Without them, pictures stay as recorded.
        view: how the pictures are altered; needs `transcoders`.
        use: purpose of the sound.
    """

    def __init__(
        self,
        *,
        decodable_only: bool,
        sound: bool = True,
        transcoders: TranscoderPool | None = None,
        view: ViewOptions = UNALTERED_VIEW,
        use: AudioUse = AudioUse.PLAYED,
    ) -> None:
        self._view = view
        self._use = use
        self._decodable_only = decodable_only
        self._sound = sound
        self._before: tuple[CameraSession, Piece] | None = None
        self._reader: FootageReader[AccessUnit] | None = None
        self._run = 0
        self._transcoders = transcoders
        self._transcoding: BrowserTranscoder | None = None

    def read_all(self, pieces: Iterable[tuple[CameraSession, Piece]]) -> Iterator[TimedAccessUnit]:
        """The access units of all pieces."""
        try:
            for session, piece in pieces:
                yield from self.feed(session, piece)
            yield from self.flush()
        finally:
            self.close()

    def feed(self, session: CameraSession, piece: Piece) -> list[TimedAccessUnit]:
        """The access units that this piece completes.

        Raises:
            Busy: the pictures need transcoding, and all transcoders are in use.
        """
        out: list[TimedAccessUnit] = []
        if self._before is None or pieces_have_break(self._before, (session, piece)):
            out += self.flush()
            self._begin(session)
        self._before = (session, piece)
        return out + self._units(self._reader.read(piece)) if self._reader else out

    def flush(self) -> list[TimedAccessUnit]:
        """The remaining units; the next piece begins a new run."""
        if self._reader is None:
            return []
        units = self._units(self._reader.flush())
        if self._transcoding is not None:
            units += self._with_wall_time(self._transcoding.finish())
        self._reader = self._before = None
        self.close()
        return units

    def close(self) -> None:
        """Release the transcoder."""
        transcoding, self._transcoding = self._transcoding, None
        if transcoding is not None:
            transcoding.close()

    def _begin(self, session: CameraSession) -> None:
        self._run += 1
        try:
            tracks = playable_tracks(session)
        except NotPlayable:
            self._reader = None
            return
        wanted = [tracks.video]
        if tracks.sound is not None and self._sound:
            wanted.append(tracks.sound)
        packets = AccessUnitReader(wanted, decodable_only=self._decodable_only)
        self._reader = FootageReader(packets, tracks.video.clock_rate)
        if self._transcoders is not None:
            self._transcoding = BrowserTranscoder(
                tracks, self._transcoders, self._view, self._use, self._reader.wall_us
            )

    def _units(self, units: Iterable[AccessUnit]) -> list[TimedAccessUnit]:
        return self._with_wall_time(self._transcoding.push(units) if self._transcoding else units)

    def _with_wall_time(self, units: Iterable[AccessUnit]) -> list[TimedAccessUnit]:
        assert self._before is not None  # `feed` sets both
        assert self._reader is not None
        session, piece = self._before
        video = playable_tracks(session).video.index
        return [
            TimedAccessUnit(
                run=self._run,
                session=session,
                video=unit.track == video,
                wall_us=self._reader.wall_us(unit.ts) if unit.track == video else piece.wall_us,
                unit=unit,
            )
            for unit in units
        ]
