"""Turn a camera's live pieces into samples on one time line, for `live_fragments.py`."""

import threading
from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.core import CameraSession, Piece
from kilocam.media.codecs import UNALTERED_VIEW, AnyAudioFormat, PictureFormat, Sample, ViewOptions
from kilocam.recording.playback.access_units import TimedAccessUnit, TimedAccessUnitReader
from kilocam.recording.playback.audio_formats import AudioUse, audio_format_for
from kilocam.recording.playback.av_sync_cache import AvSyncCache
from kilocam.recording.playback.browser_transcoding import TranscoderPool
from kilocam.recording.playback.playable_tracks import (
    VIDEO_TRACK_ID,
    keyframe_format,
    low_delay_format,
    playable_tracks,
)
from kilocam.recording.playback.timeline_muxer import TimelineMuxer


@dataclass(frozen=True, slots=True, kw_only=True)
class LiveFormats:
    """Formats of the samples that follow, which begin with a key frame."""

    video: PictureFormat
    video_rate: int
    sound: AnyAudioFormat | None
    """See `AudioUse.LIVE`; None if the camera sends no sound now."""
    sound_rate: int


@dataclass(frozen=True, slots=True, kw_only=True)
class LiveSamples:
    """Samples of one piece. The duration of the last picture is not known yet."""

    samples: tuple[Sample, ...]
    wall_us: int
    """When the newest picture was taken."""

    @property
    def key(self) -> bool:
        """Whether playback can start here."""
        first = next((sample for sample in self.samples if sample.track == VIDEO_TRACK_ID), None)
        return first is not None and first.key


class LiveMuxer:
    """Reads one camera's live pieces. Call it in a worker thread, as it may read stored footage.

    Args:
        sync: offsets between sound and pictures.
        transcoders: for pictures that browsers cannot play.
        view: how the pictures are altered.
    """

    def __init__(
        self, sync: AvSyncCache, transcoders: TranscoderPool, view: ViewOptions = UNALTERED_VIEW
    ) -> None:
        self._sync = sync
        self._lock = threading.Lock()
        self._closed = False
        self._reader = TimedAccessUnitReader(
            decodable_only=True, transcoders=transcoders, view=view, use=AudioUse.LIVE
        )
        self._muxer: TimelineMuxer | None = None
        self._formats: LiveFormats | None = None
        self._origin_us = 0
        self._has_audio = False
        self._wall_us = 0

    def feed(self, session: CameraSession, piece: Piece) -> list[LiveFormats | LiveSamples]:
        """Take the next piece, and give the samples that are ready.

        Raises:
            NotPlayable: the camera's pictures cannot be played.
            Busy: the pictures need transcoding, and all transcoders are in use.
        """
        playable_tracks(session)
        with self._lock:
            return [] if self._closed else self._feed(session, piece)

    def close(self) -> None:
        """Release the transcoder, after any call in another thread has ended."""
        with self._lock:
            self._closed = True
            self._reader.close()

    def _feed(self, session: CameraSession, piece: Piece) -> list[LiveFormats | LiveSamples]:
        out: list[LiveFormats | LiveSamples] = []
        samples: list[Sample] = []
        for unit in self._reader.feed(session, piece):
            if unit.video and unit.unit.key:
                out += self._batch(samples)
                samples = []
                out += self._start_at_keyframe(unit)
            self._has_audio |= not unit.video
            if unit.video:
                self._wall_us = unit.wall_us
            if self._muxer is not None:
                samples += self._muxer.push(unit)
        return out + self._batch(samples)

    def _start_at_keyframe(self, key: TimedAccessUnit) -> list[LiveFormats | LiveSamples]:
        """Start a new muxer if the formats have changed at this key frame."""
        entry = keyframe_format(key.session, key.unit)
        if entry is None:
            return []
        tracks, sound = playable_tracks(key.session), self._sound(key)
        formats = LiveFormats(
            video=low_delay_format(entry, live=True),
            video_rate=tracks.video.clock_rate,
            sound=sound,
            sound_rate=tracks.sound.clock_rate if tracks.sound and sound else 0,
        )
        if formats == self._formats:
            return []
        out: list[LiveFormats | LiveSamples] = []
        if self._muxer is not None:
            out += self._batch(self._muxer.finish())
        self._formats = formats
        self._origin_us = self._origin_us or key.wall_us
        self._muxer = TimelineMuxer(
            self._sync,
            end_us=key.wall_us,
            delay=0,
            sound=sound,
            add_format=lambda _: 0,
            origin_us=self._origin_us,
            hold=False,
            use=AudioUse.LIVE,
        )
        return [*out, formats]

    def _sound(self, key: TimedAccessUnit) -> AnyAudioFormat | None:
        """The audio format; None without sound, as players stall on an empty audio track."""
        sound = playable_tracks(key.session).sound
        if sound is None:
            return None
        had_audio, self._has_audio = self._has_audio, False
        if self._formats is not None and not had_audio:
            return None
        known = self._sync.offset_at(key.session, key.wall_us - 2_000_000, key.wall_us)
        return audio_format_for(sound, AudioUse.LIVE) if known is not None else None

    def _batch(self, samples: Sequence[Sample]) -> list[LiveFormats | LiveSamples]:
        return [LiveSamples(samples=tuple(samples), wall_us=self._wall_us)] if samples else []
