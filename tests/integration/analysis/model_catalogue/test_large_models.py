"""The real SigLIP2 and DETR, as `./test --all` has installed them."""

from pathlib import Path

import numpy as np
import pytest
from testlib.large_models import link_model

from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.enrichments.second_detector.detr import DetrDetector
from kilocam.analysis.model_catalogue.trial import known_picture, try_joint_model
from kilocam.analysis.models.manifest import STRONG_MODEL, Model, load_model
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL


def linked(name: str, folder: Path) -> Model:
    link_model(name, folder)
    return load_model(name, folder)


def test_siglip_matches_a_picture_with_its_description(tmp_path):
    model = linked(DESCRIPTION_MODEL, tmp_path)
    try_joint_model(model)
    vectors = model.manifest.vectors
    assert (vectors.lower_case, vectors.surroundings) == (True, True)
    assert (vectors.logit_scale, vectors.logit_bias) == pytest.approx((112.67, -16.77), abs=0.01)
    assert len(model.network) < 1_000_000  # a worker for texts does not hold the picture's weights


def test_detr_finds_a_person_in_a_picture_of_any_proportions(tmp_path):
    detector = DetrDetector(linked(STRONG_MODEL, tmp_path))
    wide = np.full((256, 512, 3), 160, np.uint8)
    wide[:, 256:] = known_picture(256, 256)

    person = detector.detect(wide, 2.0, 7)[0]
    assert (person.label, person.at_us, person.score >= THRESHOLD) == ("person", 7, True)
    assert person.box == pytest.approx((0.5, 0.12, 0.32, 0.87), abs=0.05)
    assert detector.input_size(1920, 1080) == detector.input_size(640, 360) == (928, 512)
    assert detector.input_size(10_000, 10) == (1344, 32)
