import numpy as np
import pytest

from kilocam.analysis.detection.motion_crops import CROP_PIXELS, add_crop_objects, detect_in_crops
from kilocam.core import Detection

PERSON = (0.5, 0.5, 0.02, 0.08)


class DarkPicture:
    """A person who is 12 levels brighter than the night."""

    at_us, width, height = 0, 1920, 1080

    def rgb(self, width, height):
        pixels, (x, y, w, h) = np.full((height, width, 3), 10, np.uint8), PERSON
        rows = slice(round(y * height), round((y + h) * height))
        pixels[rows, round(x * width) : round((x + w) * width)] = 22
        return pixels


class BrightSpotDetector:
    def input_size(self, _width, _height):
        return 384, 224

    def detect(self, pixels, _aspect, at_us):
        assert pixels.shape == (CROP_PIXELS, CROP_PIXELS, 3)
        rows, columns = np.nonzero(pixels[..., 1] > 50)
        corners = np.array([columns.min(), rows.min(), np.ptp(columns) + 1, np.ptp(rows) + 1])
        return [Detection(label="person", score=0.8, box=tuple(corners / CROP_PIXELS), at_us=at_us)]


def test_crop_is_enlarged_and_brightened_and_its_box_is_that_in_the_picture():
    [[found]] = detect_in_crops(BrightSpotDetector(), DarkPicture(), [PERSON, PERSON])
    assert found.box == pytest.approx(PERSON, abs=0.003)


def test_motion_that_fills_the_picture_gets_no_crop():
    assert not list(detect_in_crops(BrightSpotDetector(), DarkPicture(), [(0.1, 0.1, 0.8, 0.8)]))


def test_object_that_both_runs_find_has_the_higher_score():
    weak, strong = (Detection(label="person", score=s, box=PERSON, at_us=0) for s in (0.3, 0.6))
    assert add_crop_objects([weak], [strong]) == add_crop_objects([strong], [weak]) == [strong]
