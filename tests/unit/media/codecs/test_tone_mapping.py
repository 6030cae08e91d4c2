"""The colours of HDR video, and of HD video in a JPEG."""

import io

import av
import numpy as np
import pytest
from av.video.frame import VideoFrame
from tests.fakes.hdr_pictures import HLG, PQ, hdr_frame

from kilocam.media.codecs import DecodedPicture
from kilocam.media.codecs.tone_mapping import tone_map

COLOURS = (192, 32, 32), (40, 160, 60), (40, 60, 190), (200, 150, 120), (0, 0, 0), (128, 128, 128)
STRIPES = np.array([COLOURS], np.uint8).repeat(32, axis=0).repeat(16, axis=1)


def stripes_of(rgb):
    step = rgb.shape[1] // len(COLOURS)
    return rgb[len(rgb) // 2, step // 2 :: step].astype(int)


def in_jpeg(picture, **options):
    with av.open(io.BytesIO(picture.jpeg(quality=100, **options))) as file:
        return next(file.decode(video=0)).to_ndarray(format="rgb24")


@pytest.mark.parametrize("transfer", [HLG, PQ])
@pytest.mark.parametrize("turns", [0, 1])
def test_hdr_keeps_its_colours(transfer, turns):
    picture = DecodedPicture(hdr_frame(np.rot90(STRIPES, turns), transfer), (1, 1), 90 * turns)
    for rgb in picture.rgb(), picture.rgb(48, 15), picture.rgb(192, 64), in_jpeg(picture):
        assert np.abs(stripes_of(rgb) - COLOURS).max() <= 7


@pytest.mark.parametrize("transfer", [HLG, PQ])
def test_highlights_keep_their_order_and_details(transfer):
    lines = np.full((8, 8, 3), 255, np.uint8)
    lines[::2] = 128
    found = [
        tone_map(hdr_frame(lines, transfer, nits)).to_ndarray(format="gray")[:2, 0]
        for nits in (203, 400, 1000)
    ]
    assert tuple(found[0]) == pytest.approx((128, 233), abs=3)
    assert found[0][1] < found[1][1] < found[2][1]


def test_usual_picture_is_unchanged():
    frame = VideoFrame(16, 16, "yuv420p")
    assert tone_map(frame, (8, 8)) is frame


def test_jpeg_of_bt709_video_has_its_colours():
    rgb = VideoFrame.from_ndarray(STRIPES, format="rgb24")
    frame = rgb.reformat(format="yuv420p", dst_colorspace="ITU709", dst_color_range="MPEG")
    frame.colorspace = 1
    assert np.abs(stripes_of(in_jpeg(DecodedPicture(frame, (1, 1)))) - COLOURS).max() <= 5
