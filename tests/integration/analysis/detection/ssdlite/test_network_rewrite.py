"""The rewritten network gives the numbers of the model's file."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import onnx
import pytest
from tests.fakes.candidates import shuffle_classes
from tests.fakes.encoded_footage import pictures_of

from kilocam.analysis.detection.ssdlite.network_rewrite import rewrite_network
from kilocam.analysis.models.manifest import (
    DETECTOR_MODEL,
    FLOAT_DETECTOR_MODEL,
    Model,
    load_model,
    models_directory,
)
from kilocam.analysis.models.onnx_session import OnnxSession


@pytest.fixture(scope="module")
def model() -> Model:
    return load_model(DETECTOR_MODEL, models_directory())


@pytest.mark.parametrize("columns", [[0], [89, 2, 0, 17, 5, 6, 7, 8, 9]])
def test_boxes_and_scores_stay_the_same(model: Model, street: Path, columns: list[int]) -> None:
    network = rewrite_network(model.network, columns)
    assert network is not None
    sessions = OnnxSession(model), OnnxSession(replace(model, network=network))
    [frame] = pictures_of(street, 0, 1)
    noise = np.random.default_rng(1).integers(0, 256, (300, 300, 3), np.uint8)

    for pixels in (frame.reformat(300, 300, "rgb24").to_ndarray(), noise):
        (boxes, scores), (new_boxes, new_scores) = (
            each.run(pixels[np.newaxis], "boxes", "scores") for each in sessions
        )
        np.testing.assert_allclose(new_boxes, boxes, atol=1e-6)
        np.testing.assert_allclose(new_scores[..., : len(columns)], scores[..., columns], atol=1e-6)


@pytest.mark.parametrize("columns", [[], [-1], [0, 90]])
def test_network_without_these_columns_is_not_rewritten(model: Model, columns: list[int]) -> None:
    assert rewrite_network(model.network, columns) is None


def test_other_networks_are_not_rewritten(model: Model) -> None:
    changed = onnx.load_model_from_string(model.network)
    shuffle_classes(changed)
    floats = load_model(FLOAT_DETECTOR_MODEL, models_directory()).network

    for network in (changed.SerializeToString(), floats, b"junk", b""):
        assert rewrite_network(network, [0]) is None
