"""The YOLOX runtime, with a tiny network of the same form."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from tests.fakes.yolox import install_yolox, yolox_network

from kilocam.analysis import ModelError, load_model
from kilocam.analysis.detection.plugins import make_detector
from kilocam.analysis.detection.yolox import detector as yolox
from kilocam.analysis.detection.yolox.detector import YoloxDetector


def _load(folder: Path, network: bytes | None = None) -> YoloxDetector:
    detector = make_detector(load_model(install_yolox(folder, network).name, folder))
    assert isinstance(detector, YoloxDetector)
    return detector


def _spot(detector: YoloxDetector, width: int, height: int) -> list[float]:
    """The box in pixels that the detector gives for a red cell near the lower right corner."""
    pixels = np.zeros((height, width, 3), np.uint8)
    top, left = height // 8 * 8 - 32, width // 8 * 8 - 32
    pixels[top : top + 8, left : left + 8, 0] = 255
    [found] = detector.detect(pixels, width / height, 7)
    assert (found.label, found.at_us) == ("person", 7)
    x, y, w, h = found.box
    return [
        round(value, 2) for value in (x * width - left, y * height - top, w * width, h * height)
    ]


@pytest.mark.parametrize(
    ("camera", "size"),
    [
        ((1920, 1080), (384, 224)),
        ((1280, 960), (352, 256)),
        ((1080, 1920), (224, 384)),
        ((3840, 2160), (512, 288)),
        ((8000, 100), (576, 160)),
    ],
)
def test_input_follows_the_camera(
    tmp_path: Path, camera: tuple[int, int], size: tuple[int, int]
) -> None:
    detector = _load(tmp_path)
    assert detector.input_size(*camera) == size
    assert _spot(detector, *size) == [-4, -12, 16, 32]


def test_network_that_cannot_be_reshaped_keeps_the_proportions(tmp_path: Path) -> None:
    detector = _load(tmp_path, yolox_network(is_rigid=True))
    assert detector.input_size(1920, 1080) == (416, 234)
    assert _spot(detector, 416, 234) == [-4, -12, 16, 32]
    assert detector.detect(np.zeros((390, 693, 3), np.uint8), 16 / 9, 0) == []


@pytest.mark.parametrize("accelerator", ["cpu", "openvino"])
def test_cpu_has_one_session_and_an_accelerator_the_last_used_ones(
    accelerator, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    on_cpu = yolox.OnnxSession
    monkeypatch.setattr(yolox, "OnnxSession", lambda model, **_: on_cpu(model))
    model = load_model(install_yolox(tmp_path).name, tmp_path)
    detector, loaded = YoloxDetector(model, accelerator), []
    reshape = yolox.reshape_network
    monkeypatch.setattr(yolox, "reshape_network", lambda *a: loaded.append(a[1]) or reshape(*a))
    widths = [64 + 32 * n for n in range(yolox.MAX_SESSIONS + 1)]
    for width in (*widths, widths[-1], widths[0]):
        _spot(detector, width, 64)
    assert loaded == ([] if accelerator == "cpu" else [*widths, widths[0]])


def test_manifest_that_does_not_fit_is_refused_in_one_line(tmp_path: Path) -> None:
    model = load_model(install_yolox(tmp_path).name, tmp_path)
    for wrong, word in (
        (replace(model, manifest=replace(model.manifest, classes={80: "person"})), "0 to 79"),
        (replace(model, manifest=replace(model.manifest, input=(1, 416, 416, 3))), "input"),
        (replace(model, network=b"junk"), "cannot load"),
    ):
        with pytest.raises(ModelError, match=word) as caught:
            make_detector(wrong)
        assert "\n" not in str(caught.value)
