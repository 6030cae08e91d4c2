"""Decode sound for analysis: 16 kHz, one channel, values from -1 to 1.

Any thread or process may decode, with one call at a time per decoder. After an error, a decoder is
replaced.
"""

from dataclasses import dataclass
from pathlib import Path
from typing import Literal, cast

import av
import numpy as np
from av.audio.codeccontext import AudioCodecContext
from av.audio.fifo import AudioFifo
from av.audio.frame import AudioFrame
from av.audio.resampler import AudioResampler
from av.packet import Packet
from numpy.typing import NDArray

from kilocam.core import ConfigError
from kilocam.media.codecs.samples import (
    PCM_CODECS,
    AacFormat,
    AnyAudioFormat,
    OpusFormat,
    PcmFormat,
)

DECODED_AUDIO_RATE = 16_000
_MIN_CHUNK_SAMPLES = DECODED_AUDIO_RATE // 4
"""Samples per chunk at least; smaller arrays would cost as much time as decoding."""
type Waveform = NDArray[np.float32]


@dataclass(frozen=True, slots=True, eq=False)
class AudioChunk:
    """Decoded sound; `pts` is the time of its first sample."""

    pts: int
    pcm: Waveform
    follows: bool
    """Whether it continues the chunk before it without a gap."""


class AudioDecoder:
    """Decodes the sound of one track, in order.

    Cameras round their timestamps, so a difference of up to half a sample's length is not a gap. At
    a gap, decoder and resampler restart.

    Args:
        entry: the audio format.
        timescale: timescale of the samples' times.
    """

    def __init__(self, entry: AnyAudioFormat, timescale: int) -> None:
        self._entry = entry
        self._timescale = timescale
        self._context: AudioCodecContext | None = None
        self._audio: _ContinuousAudio | None = None
        self.skipped = 0
        """Samples that could not be decoded."""

    def decode(self, data: bytes, pts: int) -> list[AudioChunk]:
        """Take the next sample, and give the sound that is ready, in chunks of 0.25 s or more."""
        out = []
        if self._audio is not None and not self._audio.continues(pts):
            out += self.finish()
        try:
            if self._context is None:
                self._context = open_audio_decoder(self._entry)
            for frame in self._context.decode(Packet(data)):
                out += self._resampled(frame, pts)
        except av.FFmpegError, ValueError, OverflowError:
            self.skipped += 1
            out += self.finish()
        return out

    def finish(self) -> list[AudioChunk]:
        """The remaining sound; the next sample starts a new decoder."""
        audio, self._audio = self._audio, None
        self._context = None  # FFmpeg's AAC decoder keeps some state even when flushed
        return audio.end() if audio is not None else []

    def _resampled(self, frame: AudioFrame, pts: int) -> list[AudioChunk]:
        out = []
        if self._audio is not None and not self._audio.has_format(frame):
            out += self._audio.end()
            self._audio = None
        if self._audio is None:
            self._audio = _ContinuousAudio(frame, pts, self._timescale)
        return out + self._audio.push(frame)


class _ContinuousAudio:
    """Sound without a gap; times are counted in samples from its start."""

    def __init__(self, frame: AudioFrame, pts: int, timescale: int) -> None:
        self._shape = _shape(frame)
        self._resampler = AudioResampler(
            format="fltp", layout=frame.layout, rate=DECODED_AUDIO_RATE
        )
        self._pts = pts
        self._timescale = timescale
        self._taken = self._given = self._last = 0
        self._waiting: list[AudioFrame] = []
        self._input = AudioFifo()
        """A call of the resampler for each frame would cost more than decoding."""

    def continues(self, pts: int) -> bool:
        """Whether a sample at this time continues the sound."""
        off = (pts - self._pts) * self._shape[0] - self._taken * self._timescale
        return 2 * abs(off) <= self._last * self._timescale

    def has_format(self, frame: AudioFrame) -> bool:
        """Whether a frame has the same format as those before; AAC may change in a stream."""
        return _shape(frame) == self._shape

    def push(self, frame: AudioFrame) -> list[AudioChunk]:
        self._last = frame.samples
        self._taken += frame.samples
        frame.pts = None  # else the resampler uses it
        self._input.write(frame)
        is_enough = self._input.samples * DECODED_AUDIO_RATE >= _MIN_CHUNK_SAMPLES * self._shape[0]
        if not is_enough:
            return []
        self._resample()
        return self._chunk() if sum(f.samples for f in self._waiting) >= _MIN_CHUNK_SAMPLES else []

    def _resample(self) -> None:
        if (frame := self._input.read()) is not None:
            frame.pts = None
            self._waiting += self._resampler.resample(frame)

    def end(self) -> list[AudioChunk]:
        self._resample()
        self._waiting += self._resampler.resample(None)
        return self._chunk()

    def _chunk(self) -> list[AudioChunk]:
        parts = [frame.to_ndarray() for frame in self._waiting]
        self._waiting = []
        if not sum(part.size for part in parts):
            return []
        # Use the mean, because FFmpeg's own mix of float channels is too loud. Decoders may give
        # values out of range, and anything for damaged sound.
        mixed = np.nan_to_num(np.concatenate(parts, axis=1)).mean(axis=0, dtype=np.float32)
        at = self._pts + self._given * self._timescale // DECODED_AUDIO_RATE
        chunk = AudioChunk(at, np.clip(mixed, -1, 1), follows=self._given > 0)
        self._given += len(chunk.pcm)
        return [chunk]


def decode_audio_file(path: Path) -> Waveform:
    """Decode the whole first audio track of a file.

    Raises:
        ConfigError: the file cannot be read, or has no sound.
    """
    resampler = AudioResampler(format="fltp", layout="mono", rate=DECODED_AUDIO_RATE)
    try:
        with av.open(str(path)) as container:
            frames = [
                out for frame in container.decode(audio=0) for out in resampler.resample(frame)
            ]
    except (av.FFmpegError, OSError, IndexError) as error:
        raise ConfigError(
            f"sound file {path}: cannot be read ({error}); choose another file"
        ) from None
    return np.concatenate([frame.to_ndarray()[0] for frame in [*frames, *resampler.resample(None)]])


def _shape(frame: AudioFrame) -> tuple[int, str, str]:
    return frame.sample_rate, frame.format.name, frame.layout.name


def open_audio_decoder(entry: AnyAudioFormat, *, opus_layout: str = "mono") -> AudioCodecContext:
    """Open a decoder for an audio format; `opus_layout` is `mono` or `stereo`."""
    match entry:
        case AacFormat():
            context = create_audio_codec("aac", "r")
            context.extradata = entry.config
        case OpusFormat():
            # FFmpeg's own decoder does not conceal lost packets.
            context = create_audio_codec("libopus", "r")
            context.sample_rate, context.layout = 48_000, opus_layout
        case PcmFormat():
            name, bits = PCM_CODECS[entry.codec]
            context = create_audio_codec(name, "r")
            context.sample_rate = entry.sample_rate
            context.layout = "mono" if entry.channels == 1 else "stereo"
            context.options = {"bits_per_coded_sample": str(bits)}
    return context


def create_audio_codec(name: str, mode: Literal["r", "w"]) -> AudioCodecContext:
    """A decoder (`r`) or an encoder (`w`), by FFmpeg's name."""
    return cast("AudioCodecContext", av.CodecContext.create(name, mode))
