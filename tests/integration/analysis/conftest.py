"""The real model and real footage, which `./test` downloads before the tests."""

from pathlib import Path

import pytest
from av.video.frame import VideoFrame
from testlib.requirements import require
from tests.fakes.encoded_footage import Recording, encode, pictures_of, record

from kilocam.analysis.detection.detector import SsdliteDetector
from kilocam.analysis.models.manifest import (
    DETECTOR_MODEL,
    cache_directory,
    load_model,
    models_directory,
)


@pytest.fixture(scope="session")
def detector() -> SsdliteDetector:
    return SsdliteDetector(load_model(DETECTOR_MODEL, models_directory()))


@pytest.fixture(scope="session")
def street() -> Path:
    """A campus with walkers and parked cars, 768x576, 10 pictures a second."""
    require("campus-film")
    return cache_directory() / "footage" / "vtest.avi"


@pytest.fixture(scope="session")
def busy(street: Path) -> Recording:
    """20 s of the street, a key frame every 2 s."""
    return record("street", encode(list(pictures_of(street, 200, 200))))


@pytest.fixture(scope="session")
def still(street: Path) -> Recording:
    """20 s of an empty scene without motion."""
    [one] = pictures_of(street, 200, 1)
    grey = one.reformat(640, 360, "gray").to_ndarray()
    wall = (grey // 8 + 100).astype("uint8")
    empty = VideoFrame.from_ndarray(wall, format="gray")
    return record("yard", encode([empty] * 200))
