"""Transcode sound to AAC, which all players support, or to Opus for WebRTC."""

from collections.abc import Iterator
from fractions import Fraction
from functools import lru_cache

import av
import numpy as np
from av.audio.codeccontext import AudioCodecContext
from av.audio.frame import AudioFrame
from av.audio.resampler import AudioResampler
from numpy.typing import NDArray

from kilocam.media.bitstream import AudioSpecificConfig
from kilocam.media.codecs.audio_decoder import create_audio_codec, open_audio_decoder
from kilocam.media.codecs.codec_config import aac_format
from kilocam.media.codecs.samples import AacFormat, AnyAudioFormat, OpusFormat, PcmFormat

AAC_FRAME = 1024
"""Samples per AAC frame."""
_AAC_RATES = frozenset({16_000, 22_050, 24_000, 32_000, 44_100, 48_000})
_NO_SBR = b"\x56\xe5\x00"
"""Signals that there is no spectral band replication; else players assume it below 24 kHz (ISO
14496-3 section 1.6.5)."""
_OPUS_RATES = frozenset({8_000, 12_000, 16_000, 24_000, 48_000})
_OPUS_PACKETS = 50
"""Opus packets per second."""
_MAX_FILLED_GAP_S = 1.0
"""Gaps up to this length are filled with silence; after a longer one the encoder restarts."""
type _Pcm = NDArray[np.float32]


@lru_cache(maxsize=256)
def aac_format_for(clock_rate: int, channels: int) -> AacFormat:
    """The AAC format for transcoded sound with this clock rate.

    Sound of 8 kHz becomes 16 kHz, because its frames of 128 ms would delay live sound.
    """
    rate = next((r for r in (clock_rate, 2 * clock_rate) if r in _AAC_RATES), 48_000)
    config = AudioSpecificConfig(
        object_type=2, sample_rate=rate, channel_configuration=min(2, max(1, channels))
    )
    found = aac_format(config.to_bytes() + _NO_SBR)
    assert found is not None  # the configuration is ours
    return found


class AudioTranscoder:
    """Transcodes the sound of one track, in order, to packets of equal length.

    Packets begin at multiples of their length. So sound that is transcoded in parts gives the same
    packets, if each part starts with some sound from before it: an encoder remembers 80 ms.
    Lost sound becomes silence, because players stop at a gap.

    Args:
        entry: the format of the sound, or its decoder.
        clock_rate: clock rate of its timestamps.
        target: the new format.
    """

    def __init__(
        self,
        entry: AnyAudioFormat | AudioCodecContext,
        clock_rate: int,
        target: AacFormat | OpusFormat,
    ) -> None:
        self._entry = entry
        self._clock_rate = clock_rate
        self._aac = isinstance(target, AacFormat)
        if isinstance(target, AacFormat):
            self._rate, self._channels = target.sample_rate, target.channels
        else:
            rate = entry.sample_rate if isinstance(entry, PcmFormat) else clock_rate
            self._rate = rate if rate in _OPUS_RATES else 48_000
            self._channels = 1 if isinstance(entry, PcmFormat) and entry.channels == 1 else 2
        self._size = AAC_FRAME if self._aac else self._rate // _OPUS_PACKETS
        self._layout = "mono" if self._channels == 1 else "stereo"
        self._decoder = (
            entry
            if isinstance(entry, AudioCodecContext)
            else open_audio_decoder(entry, opus_layout=self._layout)
        )
        self._resampler: AudioResampler | None = None
        self._encoder: AudioCodecContext | None = None
        self._pending_samples: _Pcm = np.empty((0, self._channels), np.float32)
        self._at = 0
        """Time of the pending samples, in samples of the target."""
        self._to_drop = 0
        """Samples to drop until a packet can begin."""
        self._next = 0
        """Time of the encoder's next packet."""

    def configure(self, config: bytes) -> None:
        """Use the configuration from an AAC stream (ADTS), if the SDP has none."""
        entry = aac_format(config)
        if entry is not None and entry != self._entry:
            self._entry, self._decoder, self._resampler = entry, open_audio_decoder(entry), None

    def push(self, data: bytes, pts: int) -> Iterator[tuple[int, bytes]]:
        """Take the sound that begins at `pts`, and give the packets that are ready, with times."""
        new = self._decoded(data)
        if not len(new):
            return  # nothing could be decoded; treated as lost sound
        begins = round(pts * self._rate / self._clock_rate)
        offset = begins - self._at - len(self._pending_samples)
        if self._encoder is None or abs(offset) > _MAX_FILLED_GAP_S * self._rate:
            self._pending_samples, self._at = new, begins
            self._to_drop = -begins % self._size
            self._encoder = _encoder(self._rate, self._layout, aac=self._aac)
            # FFmpeg's AAC encoder first gives an empty frame.
            self._next = begins + self._to_drop - (AAC_FRAME if self._aac else 0)
        else:
            # Cameras round their timestamps, so less than half a packet is not a gap.
            near = abs(offset) <= max(1, len(new) // 2)
            gap = np.zeros((0 if near else max(0, offset), self._channels), np.float32)
            self._pending_samples = np.concatenate(
                [self._pending_samples, gap, new if near else new[max(0, -offset) :]]
            )
        late = min(self._to_drop, len(self._pending_samples))
        self._pending_samples, self._at, self._to_drop = (
            self._pending_samples[late:],
            self._at + late,
            self._to_drop - late,
        )
        while len(self._pending_samples) >= self._size:
            yield from self._packet(self._encoder)

    def _decoded(self, data: bytes) -> _Pcm:
        packet: av.Packet[av.stream.Stream] = av.Packet(data)
        parts = [np.empty((0, self._channels), np.float32)]
        try:
            for frame in self._decoder.decode(packet):
                frame.pts = None
                parts += [np.asarray(e.to_ndarray(), np.float32).T for e in self._resampled(frame)]
        except av.FFmpegError, ValueError:
            self._resampler = None
        return np.concatenate(parts)

    def _resampled(self, frame: AudioFrame) -> list[AudioFrame]:
        if self._resampler is None:
            self._resampler = AudioResampler(format="fltp", layout=self._layout, rate=self._rate)
        return self._resampler.resample(frame)

    def _packet(self, encoder: AudioCodecContext) -> Iterator[tuple[int, bytes]]:
        now, self._pending_samples = (
            self._pending_samples[: self._size],
            self._pending_samples[self._size :],
        )
        self._at += self._size
        planar = np.ascontiguousarray(now.T if self._aac else now.reshape(1, -1))
        frame = AudioFrame.from_ndarray(planar, "fltp" if self._aac else "flt", self._layout)
        frame.sample_rate = self._rate
        for packet in encoder.encode(frame):
            yield self._next * self._clock_rate // self._rate, bytes(packet)
            self._next += self._size


def _encoder(rate: int, layout: str, *, aac: bool) -> AudioCodecContext:
    encoder = create_audio_codec("aac" if aac else "libopus", "w")
    encoder.sample_rate, encoder.layout = rate, layout
    encoder.format = av.AudioFormat("fltp" if aac else "flt")
    encoder.time_base = Fraction(1, rate)
    encoder.bit_rate = (48_000 if aac else 32_000) * (1 if layout == "mono" else 2)
    if aac:
        encoder.options = {"aac_coder": "fast"}
    return encoder


@lru_cache(maxsize=64)
def silent_frame(entry: AacFormat) -> bytes:
    """A silent AAC frame; empty if the format cannot be encoded."""
    layout = {1: "mono", 2: "stereo"}.get(entry.channels)
    if layout is None or entry.codec != "mp4a.40.2":
        return b""
    encoder = _encoder(entry.sample_rate, layout, aac=True)
    frames: list[bytes] = []
    try:
        for _ in range(4):  # the first frames hold the encoder's name
            nothing = np.zeros((entry.channels, AAC_FRAME), np.float32)
            frame = AudioFrame.from_ndarray(nothing, "fltp", layout)
            frame.sample_rate = entry.sample_rate
            frames += map(bytes, encoder.encode(frame))
    except av.FFmpegError, ValueError:  # the encoder does not support the rate
        return b""
    return frames[-1]
