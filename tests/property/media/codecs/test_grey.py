"""The small grey picture is the same in compiled code, in numpy and, nearly, in FFmpeg."""

from unittest.mock import patch

import numpy as np
import pytest
from av import VideoFrame
from av.video.reformatter import ColorRange
from hypothesis import given
from hypothesis import strategies as st

from kilocam.media.codecs import DecodedPicture, grey, video_decoder

pytestmark = pytest.mark.skipif(grey.COMPILED is None, reason="the compiled module is not built")
SIZES = st.tuples(st.integers(1, 200), st.integers(1, 200))


@given(st.integers(0, 2**32), SIZES, SIZES, st.booleans())
def test_compiled_code_agrees_with_numpy(seed, shape, size, full_range):
    luma = np.random.default_rng(seed).integers(0, 256, (200, 200), np.uint8)[
        : shape[0], : shape[1]
    ]
    compiled = grey.reduce_luma(luma, *size, full_range=full_range)

    with patch.object(grey, "COMPILED", None):
        assert np.array_equal(grey.reduce_luma(luma, *size, full_range=full_range), compiled)


@pytest.mark.parametrize("color_range", [ColorRange.UNSPECIFIED, ColorRange.MPEG, ColorRange.JPEG])
def test_ffmpeg_gives_nearly_the_same_levels(color_range):
    blocks = np.random.default_rng(1).integers(16, 236, (60, 80), np.uint8)
    frame = VideoFrame.from_ndarray(blocks.repeat(9, 0).repeat(8, 1), format="yuv420p")
    frame.color_range = color_range
    picture = DecodedPicture(frame, (1, 1))

    with patch.object(video_decoder, "COMPILED", None):
        scaled = picture.grey(96, 54)
    assert np.abs(picture.grey(96, 54).astype(int) - scaled).max() <= 2


def test_sums_of_many_rows_do_not_overflow():
    white = np.full((2000, 40), 255, np.uint8)
    assert (grey.reduce_luma(white, 2, 3, full_range=True) == 255).all()


def test_wrong_sizes_are_refused():
    luma = np.zeros((16, 16), np.uint8)
    for plane, width in (
        (luma[0], 1),
        (luma[:, ::2], 1),
        (luma[:0], 1),
        (luma, 0),
        (luma, 1 << 15),
    ):
        with pytest.raises(ValueError, match="out of range"):
            grey.reduce_luma(plane, width, 1, full_range=True)
