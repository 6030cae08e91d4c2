"""Redaction of people and vehicles in real pictures."""

from pathlib import Path

import numpy as np
import pytest
from av.video.frame import VideoFrame
from tests.fakes.encoded_footage import pictures_of

from kilocam.analysis import RedactionDetector, models_directory
from kilocam.cli.bench.quality.labels import read_labels
from kilocam.cli.bench.quality.run import LABELS


@pytest.mark.parametrize("hides", ["heads", "people"])
def test_nearly_every_head_is_hidden(street: Path, hides: str) -> None:
    finder, found = RedactionDetector(models_directory()), []
    pictures = read_labels(LABELS / "campus.json").spans[0].pictures[::4]
    for labelled in pictures:
        [picture] = pictures_of(street, labelled.number, 1)
        pixels = picture.reformat(600, 600, "rgb24").to_ndarray().astype(np.uint8)
        boxes = finder.find(pixels, picture.width / picture.height, (hides,))
        assert boxes is not None
        for seen in labelled.seen:
            x, y = seen.box[0] + seen.box[2] / 2, seen.box[1] + seen.box[3] / 14
            inside = any(a <= x <= a + w and b <= y <= b + h for a, b, w, h in boxes)
            found += [inside] if seen.kind == "person" else []
    assert len(found) > 25
    assert np.mean(found) > 0.9


def test_person_close_to_the_camera_is_hidden(street: Path) -> None:
    [picture] = pictures_of(street, 15, 1)
    rgb = picture.reformat(768, 576, "rgb24").to_ndarray()
    lying = np.ascontiguousarray(np.rot90(rgb[282:402, 716:767]), np.uint8)
    who = VideoFrame.from_ndarray(lying, "rgb24")
    close = np.full((600, 600, 3), 110, np.uint8)
    close[150:450, 45:555] = who.reformat(510, 300, interpolation="BILINEAR").to_ndarray()
    boxes = RedactionDetector(models_directory()).find(close, 16 / 9, ("people",))
    assert boxes
    assert max(w for _, _, w, _ in boxes) > 0.8


def test_missing_model_is_logged_once(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    finder, black = RedactionDetector(tmp_path), np.zeros((600, 600, 3), np.uint8)
    assert [finder.find(black, 1.0, ("people",)) for _ in range(3)] == [None] * 3
    [message] = caplog.messages
    assert "blurred" in message
    assert "kilocam setup" in message
