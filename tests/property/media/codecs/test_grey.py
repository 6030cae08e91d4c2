"""Each cell of a small grey picture is the mean of the pixels that it covers."""

import numpy as np
import pytest
from av import VideoFrame
from av.video.reformatter import ColorRange
from hypothesis import given
from hypothesis import strategies as st

from kilocam.media.codecs import DecodedPicture
from kilocam.media.codecs.grey import shrink_plane


@given(st.integers(0, 2**32), *[st.integers(1, 400)] * 2, *[st.integers(1, 12)] * 2)
def test_shrunk_plane_has_the_means_of_its_areas(seed, rows, columns, height, width):
    plane = np.random.default_rng(seed).integers(0, 256, (rows, columns), np.uint8)
    enlarged = plane.repeat(height, 0).repeat(width, 1)
    means = enlarged.reshape(height, rows, width, columns).mean(axis=(1, 3))
    assert np.abs(shrink_plane(plane, width, height) - means).max() <= 0.5


@pytest.mark.parametrize("size", [(1, 1), (96, 54), (97, 53), (300, 301)])
@pytest.mark.parametrize("shape", [(1, 1), (2160, 3840), (4319, 7679)])
def test_white_plane_stays_white_although_its_sums_are_the_largest(shape, size):
    assert (shrink_plane(np.full(shape, 255, np.uint8), *size) == 255).all()


@given(st.integers(1, 200), st.integers(1, 200), st.integers(0, 255))
def test_plain_plane_of_any_size_keeps_its_level(rows, columns, level):
    assert (shrink_plane(np.full((rows, columns), level, np.uint8), 96, 54) == level).all()


@pytest.mark.parametrize("color_range", [ColorRange.UNSPECIFIED, ColorRange.MPEG, ColorRange.JPEG])
def test_grey_goes_from_0_to_255_in_each_colour_range(color_range):
    planes = np.random.default_rng(1).integers(16, 236, (81, 96), np.uint8)
    frame = VideoFrame.from_ndarray(planes.repeat(10, 0).repeat(10, 1), format="yuv420p")
    frame.color_range = color_range
    luma = planes[:54].astype(float)
    expected = luma if color_range is ColorRange.JPEG else (luma - 16) * 255 / 219
    assert np.abs(DecodedPicture(frame, (1, 1)).grey(96, 54) - expected).max() <= 0.5
