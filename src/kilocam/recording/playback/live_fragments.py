"""Live samples packaged for viewers: fragmented MP4 for Media Source Extensions, or WebRTC."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from itertools import groupby, pairwise
from typing import Protocol

from kilocam.media.codecs import (
    AAC_FRAME,
    AacFormat,
    AudioTranscoder,
    MediaTrack,
    OpusFormat,
    PcmFormat,
    Sample,
    aac_format_for,
    fragment,
    init_segment,
    mime_type,
)
from kilocam.recording.playback.live_muxer import LiveFormats, LiveSamples
from kilocam.recording.playback.playable_tracks import AUDIO_TRACK_ID, VIDEO_TRACK_ID, media_tracks


class ViewerFormat(Enum):
    """The format in which a viewer gets live video."""

    SOUND = "MP4 with sound"
    PICTURES = "MP4 without sound"
    WEBRTC = "samples, sound as Opus"


@dataclass(frozen=True, slots=True, kw_only=True)
class LiveInit:
    """Init segment of the fragments that follow; a player restarts if the MIME type changes."""

    mime: str
    data: bytes
    tracks: tuple[MediaTrack, ...] = ()
    """Tracks of the samples that follow."""

    @property
    def size(self) -> int:
        """Size in bytes."""
        return len(self.data)


@dataclass(frozen=True, slots=True, kw_only=True)
class LiveFragment:
    """Live samples. Playback can start at a fragment that begins with a `key` frame."""

    data: bytes
    key: bool
    wall_us: int
    """When its newest picture was taken."""
    samples: tuple[Sample, ...] = ()
    """The samples for WebRTC, which does not use `data`."""

    @property
    def size(self) -> int:
        """Size in bytes."""
        return len(self.data) + sum(len(sample.data) for sample in self.samples)


type LiveMessage = LiveInit | LiveFragment


class Packager(Protocol):
    """Makes messages for viewers of one format."""

    def push(self, message: LiveFormats | LiveSamples) -> list[LiveMessage]:
        """Take formats or samples, and give the messages that are ready."""


def packager_for(wanted: ViewerFormat) -> Packager:
    """A new packager; its first samples must begin with a key frame."""
    if wanted is ViewerFormat.WEBRTC:
        return WebRtcPackager()
    return Mp4Packager(sound=wanted is ViewerFormat.SOUND)


class _AudioConverter:
    """Converts a camera's sound to the viewers' format, if it differs."""

    def __init__(self, formats: LiveFormats, target: AacFormat | OpusFormat) -> None:
        self._transcoder = None
        if formats.sound is not None and formats.sound != target:
            self._transcoder = AudioTranscoder(formats.sound, formats.sound_rate, target)

    def push(self, sample: Sample, ticks: int) -> Iterator[Sample]:
        if self._transcoder is None:
            yield sample
            return
        for time, data in self._transcoder.push(sample.data, sample.dts):
            yield replace(sample, dts=time, pts=time, duration=ticks, data=data)


class Mp4Packager:
    """Makes fragmented MP4 with the exact duration of each picture.

    If a picture comes later than twice the duration of the one before, Media Source Extensions drop
    all pictures up to the next key frame (coded frame processing, step 6). So each picture is held
    until the next one arrives, which gives its exact duration.

    Args:
        sound: include sound. Muted viewers get none, because a lost audio packet would also make
            the player drop pictures.
    """

    def __init__(self, *, sound: bool) -> None:
        self._with_sound = sound
        self._init: LiveInit | None = None
        self._sound: _AudioConverter | None = None
        self._sound_ticks = 0
        self._held: Sample | None = None
        self._lasted = 0
        self._moved = 0
        """Ticks added to all pictures, so that decoding times never step back."""
        self._sequence = 0
        self._wall_us = 0

    def push(self, message: LiveFormats | LiveSamples) -> list[LiveMessage]:
        """See `Packager`."""
        if isinstance(message, LiveFormats):
            return self._begin(message)
        self._wall_us = message.wall_us
        out: list[LiveMessage] = []
        ready: list[Sample] = []
        for sample in message.samples:
            if sample.track == AUDIO_TRACK_ID:
                ready += self._sound.push(sample, self._sound_ticks) if self._sound else ()
                continue
            held = self._next(sample)
            if held is None:
                continue
            if held.key and ready:
                out += self._fragments(ready)
                ready = []
            ready.append(held)
        return out + self._fragments(ready)

    def _begin(self, formats: LiveFormats) -> list[LiveMessage]:
        entry = _aac_of(formats) if self._with_sound else None
        tracks = media_tracks(
            formats.video, entry, video_rate=formats.video_rate, sound_rate=formats.sound_rate
        )
        kinds = (formats.video, entry) if entry else (formats.video,)
        init = LiveInit(mime=mime_type(kinds), data=init_segment(tracks), tracks=tracks)
        if init == self._init:
            return []  # only the sound changed, and these viewers get none
        self._sound = None
        if entry is not None:
            self._sound = _AudioConverter(formats, entry)
            self._sound_ticks = round(AAC_FRAME * formats.sound_rate / entry.sample_rate)
        rest, self._held = self._held, None
        last = self._fragments([replace(rest, duration=self._lasted)]) if rest else []
        self._init, self._moved = init, 0
        return [*last, init]

    def _next(self, sample: Sample) -> Sample | None:
        """Hold a picture, and give the one before it with its duration."""
        before = self._held
        if before is not None:
            self._moved = max(self._moved, before.dts + 1 - sample.dts)
        sample = replace(sample, dts=sample.dts + self._moved, pts=sample.pts + self._moved)
        self._held = sample
        if before is None:
            return None
        self._lasted = sample.dts - before.dts
        return replace(before, duration=self._lasted)

    def _fragments(self, samples: Sequence[Sample]) -> list[LiveMessage]:
        if not samples:
            return []
        self._sequence += 1
        first = next((sample for sample in samples if sample.track == VIDEO_TRACK_ID), None)
        data = fragment(list(_contiguous(samples)), sequence=self._sequence)
        key = first is not None and first.key
        return [LiveFragment(data=data, key=key, wall_us=self._wall_us)]


class WebRtcPackager:
    """Passes samples on at once. Sound becomes Opus, because WebRTC has no AAC."""

    def __init__(self) -> None:
        self._sound: _AudioConverter | None = None

    def push(self, message: LiveFormats | LiveSamples) -> list[LiveMessage]:
        """See `Packager`."""
        if isinstance(message, LiveFormats):
            opus = None if message.sound is None else OpusFormat()
            self._sound = _AudioConverter(message, opus) if opus else None
            tracks = media_tracks(
                message.video, opus, video_rate=message.video_rate, sound_rate=message.sound_rate
            )
            return [LiveInit(mime="", data=b"", tracks=tracks)]
        samples: list[Sample] = []
        for sample in message.samples:
            if sample.track == VIDEO_TRACK_ID:
                samples.append(sample)
            elif self._sound is not None:
                samples += self._sound.push(sample, 0)
        made = LiveFragment(
            data=b"", key=message.key, wall_us=message.wall_us, samples=tuple(samples)
        )
        return [made] if samples else []


def _aac_of(formats: LiveFormats) -> AacFormat | None:
    match formats.sound:
        case PcmFormat(channels=channels):
            return aac_format_for(formats.sound_rate, channels)
        case OpusFormat():
            return aac_format_for(formats.sound_rate, 2)
        case known:
            return known


def _contiguous(samples: Sequence[Sample]) -> Iterator[Sample]:
    """Set durations so that each sample lasts until the next one of its track."""
    for _, group in groupby(sorted(samples, key=lambda s: s.track), key=lambda s: s.track):
        track = list(group)
        for sample, following in pairwise(track):
            yield replace(sample, duration=following.dts - sample.dts)
        yield track[-1]
