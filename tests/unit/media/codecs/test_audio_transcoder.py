"""Transcoding sound to AAC and Opus, at once and in parts."""

from itertools import pairwise

import av
import numpy as np
import pytest
from av.audio.codeccontext import AudioCodecContext
from av.audio.frame import AudioFrame
from numpy.typing import NDArray
from testlib.audio_samples import onset, pitch

from kilocam.media.codecs import (
    AacFormat,
    AudioTranscoder,
    OpusFormat,
    PcmFormat,
    aac_format,
    aac_format_for,
    silent_frame,
)

RATE = 8_000
FORM = PcmFormat(codec="pcmu", sample_rate=RATE, channels=1)
LEAD = RATE // 2
AAC = aac_format_for(RATE, 1)
Target = AacFormat | OpusFormat


def spoken(seconds: int) -> bytes:
    """Sound with changing pitch and loudness, in µ-law."""
    at = np.arange(RATE * seconds) / RATE
    wave = np.sin(2 * np.pi * (200 + 150 * np.sin(at * 3)) * at) * (0.3 + 0.2 * np.sin(at * 11))
    encoder = av.CodecContext.create("pcm_mulaw", "w")
    assert isinstance(encoder, AudioCodecContext)
    encoder.sample_rate, encoder.layout, encoder.format = RATE, "mono", av.AudioFormat("s16")
    frame = AudioFrame.from_ndarray((wave * 32_000).astype(np.int16)[None], "s16", "mono")
    frame.sample_rate = RATE
    return b"".join(bytes(packet) for packet in encoder.encode(frame))


def packets(
    target: Target, sound: bytes, begin: int, end: int, size: int, lead: int = 0
) -> dict[int, bytes]:
    """Transcode [begin, end) in packets of `size`, preceded by some earlier sound."""
    made = AudioTranscoder(FORM, RATE, target)
    for at in range(max(0, begin - lead) // size * size, begin, size):
        for _ in made.push(sound[at : at + size], at):
            pass
    found = [made.push(sound[at : at + size], at) for at in range(begin, end, size)]
    return {at: data for each in found for at, data in each}


def heard(target: Target, made: dict[int, bytes]) -> NDArray[np.float32]:
    decoder = av.CodecContext.create("aac" if isinstance(target, AacFormat) else "libopus", "r")
    assert isinstance(decoder, AudioCodecContext)
    if isinstance(target, AacFormat):
        decoder.extradata = target.config
    else:
        decoder.sample_rate, decoder.layout = 48_000, "mono"
    frames = [frame for data in made.values() for frame in decoder.decode(av.Packet(data))]
    pcm = np.concatenate([frame.to_ndarray().reshape(-1) for frame in frames])
    return (pcm / (32_768 if pcm.dtype == np.int16 else 1)).astype(np.float32)


@pytest.mark.parametrize("size", [160, 240, 320, 1024])
@pytest.mark.parametrize(
    ("target", "length"), [(OpusFormat(), 160), (AAC, 512)], ids=["opus", "aac"]
)
def test_transcoding_in_parts_gives_the_same_packets(
    target: Target, length: int, size: int
) -> None:
    sound = spoken(4)
    cut, end = 2 * RATE // size * size, len(sound) // size * size
    whole = packets(target, sound, 0, end, size)
    parts = packets(target, sound, 0, cut, size) | packets(target, sound, cut, end, size, LEAD)
    assert list(parts) == list(whole)
    assert {b - a for a, b in pairwise(whole)} == {length}
    one, other = heard(target, whole), heard(target, parts)
    assert np.abs(one).max() > 0.2
    assert np.abs(one - other).max() < 0.05


def test_lost_sound_becomes_silence_but_a_long_gap_stays() -> None:
    sound = spoken(1)
    made = AudioTranscoder(PcmFormat(codec="pcmu", sample_rate=RATE, channels=2), RATE, AAC)
    assert list(made.push(b"x", 0)) == []  # half a sample of two channels
    begun = AudioTranscoder(FORM, RATE, OpusFormat())
    times = [at for at, _ in begun.push(sound[:400], 0)]
    times += [at for at, _ in begun.push(sound[:400], 800)]
    assert times == list(range(0, 1120, 160))
    assert [at for at, _ in begun.push(sound[:400], 80_005)] == [80_160]


@pytest.mark.parametrize("rate", [16_000, 44_100, 48_000])
@pytest.mark.parametrize("channels", [1, 2])
def test_a_silent_frame_is_silent(rate: int, channels: int) -> None:
    entry = aac_format_for(rate, channels)
    made = heard(entry, dict.fromkeys(range(3), silent_frame(entry)))
    assert len(made) == 3 * 1024 * channels
    assert not made.any()


def test_no_silent_frame_for_formats_without_encoder() -> None:
    surround = aac_format(bytes.fromhex("11b0"))
    assert surround is not None
    assert silent_frame(surround) == b""


def test_transcoded_sound_keeps_time_and_pitch() -> None:
    at = np.arange(RATE * 2) / RATE
    wave = np.where(at < 1, 0, np.sin(2 * np.pi * 1000 * at) * 20_000).astype(">i2")
    plain = PcmFormat(codec="l16", sample_rate=RATE, channels=1)
    made = AudioTranscoder(plain, RATE, AAC)
    found = {
        time: data
        for begin in range(0, 2 * RATE, 200)
        for time, data in made.push(wave[begin : begin + 200].tobytes(), begin)
    }
    pcm = heard(AAC, found)
    start = min(found) / RATE
    assert start + onset(pcm) == pytest.approx(1, abs=0.01)
    assert pitch(pcm[-8_000:]) == pytest.approx(1000, abs=5)
