"""Single H.264 key frames of random pictures, encoded by x264."""

from fractions import Fraction

import av
import numpy as np
import pytest

from kilocam.core.compiled import load_compiled
from kilocam.media.bitstream import (
    H264NalKind,
    build_avc_config,
    h264_nal_kind,
    join_avcc,
    split_annex_b,
)
from kilocam.media.codecs import H264Format, Sample

needs_compiled_luma = pytest.mark.skipif(
    load_compiled("kilocam.media.codecs.luma._luma").module is None, reason="not compiled"
)


def random_picture(seed: int, width: int, height: int) -> np.ndarray:
    """Patches of stripes, slopes and noise, so that the encoder has use for every mode."""
    random = np.random.default_rng(seed)
    y, x = np.mgrid[:height, :width]
    picture = np.zeros((height, width, 3))
    for patch in range(12):
        angle, period = random.uniform(0, np.pi), random.choice([1, 3, 10, 60])
        wave = np.sin((x * np.cos(angle) + y * np.sin(angle)) / period)[..., None]
        noise = random.normal(0, random.choice([0, 0, 2, 12]), picture.shape)
        colours = random.uniform(0, 255, 3) + random.choice([0, 20, 150], 3) * wave + noise
        distance = np.hypot(x - random.uniform(0, width), y - random.uniform(0, height))
        inside = (distance < max(width, height) / 3) | (patch == 0)
        picture[inside] = colours[inside]
    return picture.clip(0, 255).astype(np.uint8)


def encode_key_frame(
    picture: np.ndarray, params: str = "", *, preset: str = "medium", pixels: str = "yuv420p"
) -> tuple[list[bytes], list[bytes]]:
    """The parameter sets, and the other NAL units."""
    encoder = av.CodecContext.create("libx264", "w")
    encoder.height, encoder.width = picture.shape[:2]
    encoder.pix_fmt, encoder.time_base, encoder.thread_count = pixels, Fraction(1, 25), 1
    encoder.options = {"preset": preset, "x264-params": f"rc-lookahead=0:{params}".rstrip(":")}
    frame = av.VideoFrame.from_ndarray(picture, format="rgb24")
    (packet,) = [*encoder.encode(frame), *encoder.encode(None)]
    units = split_annex_b(bytes(packet))
    sets = [nal for nal in units if h264_nal_kind(nal) in (H264NalKind.SPS, H264NalKind.PPS)]
    return sets, [nal for nal in units if nal not in sets]


def as_sample(sets: list[bytes], units: list[bytes]) -> tuple[Sample, H264Format]:
    sample = Sample(track=1, pts=0, dts=0, duration=0, key=True, data=join_avcc(units))
    return sample, H264Format(config=build_avc_config(sets))
