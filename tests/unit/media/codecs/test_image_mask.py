"""Painting masks over pictures."""

import numpy as np
import pytest
from av.video.frame import VideoFrame
from av.video.reformatter import ColorRange

from kilocam.media.codecs.image_mask import paint_polygons

STRIPES = np.tile(np.array([0, 255], np.uint8), (90, 80))[:, :, None].repeat(3, axis=2)


def shown(frame: VideoFrame) -> np.ndarray[tuple[int, ...], np.dtype[np.uint8]]:
    return np.asarray(frame.to_ndarray(format="gray"), dtype=np.uint8)


@pytest.mark.parametrize(
    ("polygon", "rows", "columns"),
    [
        (((0.25, 0.2), (0.75, 0.2), (0.75, 0.8), (0.25, 0.8)), slice(18, 72), slice(40, 120)),
        (((0.5, 0.0), (0.5004, 0.0), (0.5004, 1.0), (0.5, 1.0)), slice(0, 90), slice(80, 81)),
    ],
)
def test_mask_is_dark_and_the_rest_unchanged(
    polygon: tuple[tuple[float, float], ...], rows: slice, columns: slice
) -> None:
    frame = VideoFrame.from_ndarray(STRIPES, format="rgb24").reformat(format="yuv420p")
    frame.color_range = ColorRange.JPEG
    painted = paint_polygons(frame, (polygon,))
    before, after = shown(frame), shown(painted)
    assert after[rows, columns].std() == 0
    outside = np.ones_like(before, dtype=bool)
    outside[max(0, rows.start - 2) : rows.stop + 2, columns.start - 2 : columns.stop + 2] = False
    assert (before[outside] == after[outside]).all()
    assert painted.color_range == ColorRange.JPEG
