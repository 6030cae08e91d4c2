"""Transcoding pictures with a low bit rate."""

import struct

import numpy as np
import pytest
from av.video.frame import VideoFrame
from tests.fakes.encoded_footage import CLOCK, RATE, encode

from kilocam.media.bitstream import is_idr, join_avcc, split_annex_b
from kilocam.media.codecs import (
    EncodedPicture,
    H264Format,
    H264Transcoder,
    ViewOptions,
    h264_format,
    shown_size,
    transcoded_format,
)

SECONDS = 8
GOP = 20


@pytest.mark.parametrize(
    ("sent", "low", "shown"),
    [
        ((1920, 1080), False, (1920, 1080)),
        ((1080, 1920), False, (1080, 1920)),
        ((3840, 2160), False, (1920, 1080)),
        ((2160, 3840), False, (1080, 1920)),
        ((1080, 1920), True, (360, 640)),
    ],
)
def test_limits_follow_the_orientation(
    sent: tuple[int, int], low: bool, shown: tuple[int, int]
) -> None:
    entry = H264Format(config=b"", width=sent[0], height=sent[1])
    assert shown_size(entry, ViewOptions(low=low)) == shown
    assert shown_size(entry, ViewOptions(full_size=True)) == sent


def test_low_view_keeps_its_bit_rate_for_any_content() -> None:
    noise = np.random.default_rng(1).integers(0, 256, (SECONDS * RATE, 180, 320, 3), np.uint8)
    frames = [VideoFrame.from_ndarray(each, format="rgb24") for each in noise]
    units = encode(frames, gop=GOP, size=(1280, 720))
    entry = h264_format(tuple(split_annex_b(units[0][8:])))
    assert entry is not None
    made = H264Transcoder(entry, CLOCK, ViewOptions(low=True))
    out: list[EncodedPicture] = []
    for unit in units:
        (number,) = struct.unpack(">q", unit[:8])
        nals = split_annex_b(unit[8:])
        out += made.push(join_avcc(nals), number * CLOCK // RATE, key=is_idr(nals))
    out += made.finish()
    keys = [each.pts * RATE // CLOCK for each in out if each.key]
    assert keys == list(range(0, len(units), GOP))
    assert len(out) == len(units)
    sent = sum(len(nal) for each in out for nal in each.units)
    assert sum(map(len, units)) > 4 * sent
    assert sent * 8 / SECONDS < 450_000
    found = h264_format(out[0].parameter_sets)
    assert found == transcoded_format(entry, CLOCK, ViewOptions(low=True))
    assert found.display_size == (640, 360)
