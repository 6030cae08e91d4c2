"""Uncompressed sound in the byte order of some Hikvision cameras."""

import numpy as np

from kilocam.media.codecs import AudioDecoder, rtp_audio_format
from kilocam.media.rtsp.sdp import parse_sdp


def test_quirk_25_sound_named_pcm_is_little_endian() -> None:
    [medium] = parse_sdp(b"m=audio 0 RTP/AVP 11\na=rtpmap:11 PCM/16000\n").media
    entry = rtp_audio_format(medium.codec, rate=medium.clock_rate, channels=1, config=b"")
    assert entry is not None
    wave = np.sin(np.arange(16_000) / 10) / 2
    decoder = AudioDecoder(entry, 16_000)
    chunks = decoder.decode((wave * 32_767).astype("<i2").tobytes(), 0) + decoder.finish()
    assert np.allclose(np.concatenate([each.pcm for each in chunks]), wave, atol=0.001)
