"""The compiled measures of pictures agree with those in Python."""

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.analysis.detection.motion.motion_detection import HEIGHT, WIDTH
from kilocam.analysis.health.features import (
    MEASURES,
    blend_edges,
    measure_grey,
    multiply_edges,
    strongest_contrast,
)
from kilocam.analysis.health.frozen_picture import count_changed, count_equal

pytestmark = pytest.mark.skipif(MEASURES is None, reason="the compiled module is not built")
SEEDS = st.integers(0, 2**32)
CONTRASTS = st.sampled_from([0, 0.3, 1, 10, 40, 4000])


def _noise(random, contrast, size=HEIGHT * WIDTH):
    values = random.normal(random.uniform(0, 255), contrast, size)
    return values.clip(0, 255).astype(np.uint8).tobytes()


@settings(max_examples=60)
@given(seed=SEEDS, contrast=CONTRASTS, step=st.integers(0, 255))
def test_measures_of_a_picture(seed, contrast, step):
    random = np.random.default_rng(seed)
    grey, other = _noise(random, contrast), _noise(random, contrast)
    *compiled, edges = MEASURES.measure_grey(grey)
    *expected, expected_edges = measure_grey(grey)
    assert compiled == pytest.approx(expected, rel=1e-5, abs=1e-4)
    difference = np.frombuffer(edges, np.float32) - np.frombuffer(expected_edges, np.float32)
    assert np.abs(difference).max() < 1e-5
    both = edges, measure_grey(other)[-1]
    assert MEASURES.multiply_edges(*both) == pytest.approx(multiply_edges(*both), abs=1e-5)
    blends = (blend(*both, step / 255) for blend in (MEASURES.blend_edges, blend_edges))
    assert np.allclose(*(np.frombuffer(each, np.float32) for each in blends), atol=1e-5)
    assert MEASURES.count_changed(grey, other, step) == count_changed(grey, other, step)


@settings(max_examples=60)
@given(seed=SEEDS, contrast=CONTRASTS, blocks=st.integers(1, 600), pictures=st.integers(0, 24))
def test_measures_of_blocks(seed, contrast, blocks, pictures):
    random = np.random.default_rng(seed)
    contrasts = _noise(random, contrast, blocks)
    digests = random.integers(0, 2, (1 + pictures, blocks), np.uint64) << np.uint64(seed % 64)
    arguments = digests[0].tobytes(), contrasts, digests[1:].tobytes(), 14
    assert MEASURES.count_equal(*arguments) == count_equal(*arguments)
    assert MEASURES.strongest_contrast(contrasts) == strongest_contrast(contrasts)


@pytest.mark.parametrize(
    ("name", "arguments"),
    [
        ("measure_grey", (b"short",)),
        ("count_changed", (bytes(HEIGHT * WIDTH), b"short", 1)),
        ("count_equal", (bytes(8), b"a", bytes(9), 1)),
        ("count_equal", (b"", b"", b"", 1)),
        ("strongest_contrast", (b"",)),
    ],
)
def test_wrong_sizes_are_refused(name, arguments):
    with pytest.raises(ValueError, match="size"):
        getattr(MEASURES, name)(*arguments)
