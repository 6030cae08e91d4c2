"""Transcoding for browsers: other video codecs to H.264, and other audio codecs to AAC.

H.264 without IDR pictures (`start_points.py`) and pictures with redactions are transcoded, too.
Each camera takes up to one core, so the number of transcoders is limited. Further requests are
refused as `Busy`.
"""

import os
import threading
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from math import prod

from kilocam.media.codecs import (
    UNALTERED_VIEW,
    AudioTranscoder,
    DecoderFactory,
    EncodedPicture,
    H264Transcoder,
    ObjectFinder,
    PictureFormat,
    ViewOptions,
    aac_format_for,
    open_video_decoder,
    picture_size,
    shown_size,
)
from kilocam.media.rtsp import AccessUnit, UnitKind
from kilocam.recording.playback.audio_formats import AudioUse, becomes_aac, sent_audio_format
from kilocam.recording.playback.errors import Busy
from kilocam.recording.playback.playable_tracks import PlayableTracks, recorded_format
from kilocam.recording.playback.start_points import StartPoints, is_browser_start

TRANSCODER_CAPACITY = float(max(2, len(os.sched_getaffinity(0))))
"""Cameras of 1920x1080 or more that can be transcoded at once. Smaller ones count less."""
_FULL = 1920 * 1080
_DETECTION_COST = 0.2
"""Share of a core that object detection for redactions takes, whatever the picture size."""
_EPSILON = 1e-6
_JPEG_GOP_S = 2
"""Time between key frames made from JPEG; with one for each picture the bit rate would be huge."""


class BrowserTranscoder:
    """Transcodes the access units of one run; units that browsers can play pass through.

    Close it afterwards.

    Args:
        tracks: the session's playable tracks.
        pool: limits how many cameras are transcoded at once.
        view: how the pictures are altered.
        use: purpose of the sound.
        wall_us: gives the time of a picture's timestamp, for masks that depend on it.
    """

    def __init__(
        self,
        tracks: PlayableTracks,
        pool: TranscoderPool,
        view: ViewOptions,
        use: AudioUse = AudioUse.PLAYED,
        wall_us: Callable[[int], int] | None = None,
    ) -> None:
        self._wall_us = wall_us
        self._tracks, self._video = tracks, tracks.video
        self._pool = pool
        self._view = view.for_footage(tracks.camera_rotation)
        self._always = not view.keeps(tracks.video.codec, tracks.rotation)
        self._as_sent = use is AudioUse.EXPORTED
        self._starts = StartPoints()
        self.transcodes = self._always
        """Pictures are being transcoded now."""
        self._reserved = 0.0
        self._damaged: set[int] = set()
        self._key_ts: int | None = None
        self._entry: PictureFormat | None = None
        self._transcoder: H264Transcoder | None = None
        self._sound = _sound_transcoder(tracks, use)
        self._sound_track = tracks.sound.index if tracks.sound else -1

    def push(self, units: Iterable[AccessUnit]) -> Iterator[AccessUnit]:
        """Take the next access units, and give those that are ready."""
        for unit in units:
            if unit.track == self._video.index:
                yield from self._picture(unit)
            elif self._sound is not None and unit.track == self._sound_track:
                for config in unit.parameter_sets:
                    self._sound.configure(config)
                yield from self._audio_units(self._sound.push(unit.units[0], unit.ts))
            else:
                yield unit

    def finish(self) -> Iterator[AccessUnit]:
        """The remaining pictures. The last two audio frames stay in the encoder."""
        transcoder, self._transcoder, self._entry = self._transcoder, None, None
        if transcoder is not None:
            yield from map(self._unit, transcoder.finish())

    def close(self) -> None:
        """Return the reserved capacity to the pool."""
        amount, self._reserved = self._reserved, 0.0
        self._pool.release(amount)

    def _picture(self, unit: AccessUnit) -> Iterator[AccessUnit]:
        if unit.key and not self._always and not self._as_sent:
            idr = is_browser_start(unit)
            at_us = unit.ts * 1_000_000 // self._video.clock_rate
            if not self._starts.accepts(at_us, idr=idr):
                unit = replace(unit, key=False)
            elif idr and self.transcodes:
                yield from self.finish()
                self.close()
                self.transcodes = False
            elif not idr:
                self.transcodes = True
        if self.transcodes:
            yield from self._transcode(unit)
        else:
            yield unit

    def _transcode(self, unit: AccessUnit) -> Iterator[AccessUnit]:
        if unit.key:
            entry = recorded_format(self._tracks, unit.parameter_sets)
            if entry is not None and entry != self._entry:
                yield from self.finish()
                self.close()
                self._reserved = self._pool.reserve(entry, self._view)
                self._entry, self._key_ts = entry, None
                self._transcoder = H264Transcoder(
                    entry,
                    self._video.clock_rate,
                    self._view,
                    self._pool.decoder,
                    find=self._pool.find,
                    wall_us=self._wall_us,
                )
        if self._transcoder is not None:
            if unit.damaged:
                self._damaged.add(unit.ts)
            made = self._transcoder.push(unit.data, unit.ts, key=self._becomes_key(unit))
            yield from map(self._unit, made)

    def _becomes_key(self, unit: AccessUnit) -> bool:
        if unit.kind is not UnitKind.JPEG:
            return unit.key
        if self._key_ts is None or unit.ts - self._key_ts >= _JPEG_GOP_S * self._video.clock_rate:
            self._key_ts = unit.ts
        return self._key_ts == unit.ts

    def _unit(self, made: EncodedPicture) -> AccessUnit:
        damaged = made.pts in self._damaged
        self._damaged.discard(made.pts)
        return AccessUnit(
            track=self._video.index,
            kind=UnitKind.H264,
            ts=made.pts,
            units=made.units,
            key=made.key,
            damaged=damaged,
            parameter_sets=made.parameter_sets,
        )

    def _audio_units(self, made: Iterable[tuple[int, bytes]]) -> Iterator[AccessUnit]:
        for ts, packet in made:
            yield AccessUnit(
                track=self._sound_track, kind=UnitKind.AAC, ts=ts, units=(packet,), key=True
            )


class TranscoderPool:
    """Limits how many cameras are transcoded at once; safe for several threads.

    Args:
        capacity: see `TRANSCODER_CAPACITY`.
        decoder: opens a decoder for pictures that are transcoded.
        find: finds the people and vehicles that a redaction hides.
    """

    def __init__(
        self,
        capacity: float = TRANSCODER_CAPACITY,
        decoder: DecoderFactory = open_video_decoder,
        find: ObjectFinder | None = None,
    ) -> None:
        self.decoder = decoder
        self.find = find
        self._capacity = capacity
        self._used = 0.0
        self._lock = threading.Lock()

    def reserve(self, entry: PictureFormat, view: ViewOptions = UNALTERED_VIEW) -> float:
        """Reserve capacity for one more camera with such pictures, and return the amount.

        Raises:
            Busy: not enough capacity is left.
        """
        pixels = (prod(picture_size(entry)) + prod(shown_size(entry, view))) / 2
        detects = any(isinstance(each, str) for each in view.hidden)
        wanted = min(1.0, pixels / _FULL + (_DETECTION_COST if detects else 0.0))
        with self._lock:
            if self._used and self._used + wanted > self._capacity:
                raise Busy("all transcoders are in use for other viewers; try again in a moment")
            self._used += wanted
        return wanted

    def release(self, amount: float) -> None:
        """Return reserved capacity."""
        with self._lock:
            left = self._used - amount
            self._used = left if left > _EPSILON else 0.0


def _sound_transcoder(tracks: PlayableTracks, use: AudioUse) -> AudioTranscoder | None:
    sound = tracks.sound
    if sound is None or not becomes_aac(sound, use):
        return None
    entry = sent_audio_format(sound)
    assert entry is not None  # `becomes_aac` is true only for sound that can be decoded
    return AudioTranscoder(
        entry, sound.clock_rate, aac_format_for(sound.clock_rate, sound.channels)
    )
