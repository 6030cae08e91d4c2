"""The 8-bit detector: its build is reproducible and its detections match the 32-bit one."""

from pathlib import Path

import numpy as np
import onnx
import pytest
from onnx import numpy_helper
from tests.fakes.encoded_footage import pictures_of

from kilocam.analysis.canary.verdict import DetectorAgreement, compare_detections
from kilocam.analysis.detection.detector import SsdliteDetector
from kilocam.analysis.model_catalogue.conversion.quantisation import (
    quantise_model,
    read_ranges,
    round_weights,
)
from kilocam.analysis.model_catalogue.conversion.tfjs_to_onnx import arrays_digest
from kilocam.analysis.models.manifest import (
    DETECTOR_MODEL,
    FLOAT_DETECTOR_MODEL,
    load_model,
    models_directory,
)


@pytest.fixture(scope="module")
def model() -> onnx.ModelProto:
    whole = load_model(FLOAT_DETECTOR_MODEL, models_directory()).network
    return quantise_model(onnx.load_model_from_string(whole), read_ranges())


def test_build_is_reproducible(model: onnx.ModelProto) -> None:
    """Another process built the installed model; `cli/test_setup.py` compares whole files."""
    installed = load_model(DETECTOR_MODEL, models_directory())
    digest = arrays_digest(onnx.load_model_from_string(installed.network))
    assert arrays_digest(model) == digest
    assert installed.manifest.version.endswith(f"-{digest[:8]}")


def test_every_convolution_has_8_bit_weights(model: onnx.ModelProto) -> None:
    arrays = {each.name: numpy_helper.to_array(each) for each in model.graph.initializer}
    convolutions = [node for node in model.graph.node if node.op_type == "Conv"]
    makers = {node.output[0]: node for node in model.graph.node}
    for node in convolutions:
        kernel = arrays[makers[node.input[1]].input[0]]
        assert kernel.dtype == np.int8
        # Without VNNI products are added in pairs of 16 bits: 2 * 255 * 64 is what goes in.
        depthwise = any(each.name == "group" and each.i > 1 for each in node.attribute)
        assert np.abs(kernel.astype(int)).max() == (127 if depthwise else 64)
    assert len(convolutions) == 88


def test_rounding_keeps_the_sum_of_each_channel() -> None:
    weights = np.random.default_rng(3).normal(0.1, 1, (40, 30, 3, 3)).astype(np.float32)
    weights[7] = 0
    coarse = round_weights(weights, 64)
    steps = np.abs(weights).max(axis=(1, 2, 3)) / 64

    off = np.abs((coarse - weights).sum(axis=(1, 2, 3), dtype=np.float64))
    assert (off <= 0.51 * steps).all()
    assert (np.abs(coarse - weights).max(axis=(1, 2, 3)) <= 1.01 * steps).all()
    assert np.array_equal(round_weights(coarse, 64), coarse)


def test_detections_match_the_32_bit_detector(detector: SsdliteDetector, street: Path) -> None:
    exact = SsdliteDetector(load_model(FLOAT_DETECTOR_MODEL, models_directory()))
    of = DetectorAgreement()
    for frame in pictures_of(street, 10, 13, step=60):
        pixels = frame.reformat(300, 300, "rgb24").to_ndarray().astype(np.uint8)
        seen = [each.detect(pixels, 4 / 3, 0) for each in (exact, detector)]
        of = sum(compare_detections(seen[0], seen[1], ()).values(), of)
    assert of.known > 60
    assert of.missed <= 2
    assert of.extra <= 2
