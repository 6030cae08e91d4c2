"""Turns the audio packets of a file into frames of AAC, G.711 or Opus on the pictures' timeline."""

from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import NamedTuple

from av.audio.stream import AudioStream

from kilocam.media.bitstream import (
    BitstreamError,
    opus_samples,
    parse_adts,
    parse_audio_config,
    split_adts,
)
from kilocam.media.codecs.audio_transcoder import AudioTranscoder, aac_format_for
from kilocam.media.codecs.codec_config import aac_format
from kilocam.media.codecs.media_file import VIDEO_CLOCK
from kilocam.media.codecs.video_file.demuxer import FilePacket
from kilocam.media.codecs.video_file.timeline import FileTimeline

_G711 = {"pcm_mulaw": "pcmu", "pcm_alaw": "pcma"}
_G711_FRAME_SAMPLES = 1024
_OPUS_RATE = 48_000
_MAX_RATE = 192_000
_MAX_FRAME_BYTES = 8191
"""RTP has 13 bits for the size of an AAC frame."""
_ROUNDING_S, _JITTER_S = 0.002, 0.02
"""Times in a file are rounded, or from a clock. A frame this near to its place gets it."""
_CLOCKED = ("dhav", "hxvs")
_MAX_STEP_S = 1.0
_MAX_AHEAD_S = 35
_FOLLOW_S = 3
"""A jump of the pictures reaches the sound within this time, or never."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FileSoundFormat:
    """The format in which sound is stored; `codec` is its RTP name."""

    codec: str
    clock_rate: int
    channels: int
    config: bytes = b""


class FileSound(NamedTuple):
    """A frame of sound; `pts` is in ticks of its own clock, from the first picture on."""

    pts: int
    data: bytes


class SoundFrames:
    """Takes audio packets in the order of the file; `ready` has the frames to store."""

    def __init__(self, stream: AudioStream, timeline: FileTimeline) -> None:
        context, self._timeline = stream.codec_context, timeline
        self._transcoder: AudioTranscoder | None = None
        if (found := _unchanged_format(stream)) is None:
            target = aac_format_for(context.sample_rate, context.layout.nb_channels)
            self._transcoder = AudioTranscoder(context, target.sample_rate, target)
            found = _aac(target.config)
        assert found is not None
        self.format = found
        """For ADTS, it has no `config` before the first packet."""
        self.ready: deque[FileSound] = deque()
        self.skipped_count = 0
        self._is_adts = found.codec == "mpeg4-generic" and not found.config
        self._frame_samples = parse_audio_config(found.config).frame_samples if found.config else 0
        self._tick_s = float(stream.time_base or 0)
        self._jitter_s = _JITTER_S if stream.container.format.name in _CLOCKED else _ROUNDING_S
        self._shift: int | None = None
        self._last_s = self._agreed_s = -_MAX_STEP_S
        self._due: int | None = None

    @property
    def has_format(self) -> bool:
        """Whether the format is known."""
        return bool(self.format.config) or not self._is_adts

    def push(self, packet: FilePacket) -> None:
        """Take a packet; the timeline must have a picture."""
        if not self.has_format:
            self._configure(bytes(packet))
        if not self.has_format or (pts := self._place(packet.pts)) is None:
            return
        if self._transcoder is not None:
            made = self._transcoder.push(bytes(packet), pts)
            self.ready.extend(FileSound(*frame) for frame in made if frame[0] >= 0)
            return
        if self._due is None or abs(pts - self._due) > self._jitter_s * self.format.clock_rate:
            self._due = pts
        try:
            for data, length in self._split(bytes(packet)):
                if self._due >= 0 and 0 < len(data) <= _MAX_FRAME_BYTES:
                    self.ready.append(FileSound(self._due, data))
                self._due += length
        except BitstreamError:
            self.skipped_count += 1

    def _configure(self, data: bytes) -> None:
        with suppress(BitstreamError):
            config = parse_adts(data).config
            self.format = _aac(config.to_bytes()) or self.format
            self._frame_samples = config.frame_samples

    def _place(self, time: int | None) -> int | None:
        """Sound reaches a jump a little before or after the pictures, so it has its own shift."""
        if time is None:
            return self._due
        timeline, file_s = self._timeline, time * self._tick_s
        at_s = file_s + (self._shift or 0) / VIDEO_CLOCK
        if self._shift == timeline.shift:
            self._agreed_s = at_s
        continues = self._shift is not None and 0 <= at_s - self._last_s <= _MAX_STEP_S
        if not continues or at_s - self._agreed_s > _FOLLOW_S:
            at_s = file_s + timeline.shift / VIDEO_CLOCK
            if not self._last_s < at_s < timeline.end / VIDEO_CLOCK + _MAX_AHEAD_S:
                return None
            self._shift = timeline.shift
        self._last_s = at_s
        return round(at_s * self.format.clock_rate)

    def _split(self, data: bytes) -> Iterator[tuple[bytes, int]]:
        """Frames with their lengths in ticks."""
        if self._frame_samples:
            for frame in split_adts(data) if self._is_adts else (data,):
                yield frame, self._frame_samples
        elif self.format.codec == "opus":
            yield data, opus_samples(data)
        else:
            size = _G711_FRAME_SAMPLES * self.format.channels
            for frame in (data[at : at + size] for at in range(0, len(data), size)):
                yield frame, len(frame) // self.format.channels


def _unchanged_format(stream: AudioStream) -> FileSoundFormat | None:
    context = stream.codec_context
    codec, channels = context.codec.canonical_name, context.layout.nb_channels
    if channels not in (1, 2) or context.sample_rate > _MAX_RATE:
        return None
    plain = FileSoundFormat(codec=codec, clock_rate=context.sample_rate, channels=channels)
    if codec == "aac":
        config = bytes(context.extradata or b"")
        return _aac(config) if config else replace(plain, codec="mpeg4-generic")
    if codec == "opus":  # RTP always states two channels (RFC 7587 section 7)
        return replace(plain, clock_rate=_OPUS_RATE, channels=2)
    return replace(plain, codec=_G711[codec]) if codec in _G711 else None


def _aac(config: bytes) -> FileSoundFormat | None:
    if (entry := aac_format(config)) is None or not 0 < entry.sample_rate <= _MAX_RATE:
        return None
    return FileSoundFormat(
        codec="mpeg4-generic", clock_rate=entry.sample_rate, channels=entry.channels, config=config
    )
