"""The compiled loops over pixels give the same bytes as those in Python."""

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.analysis.detection.motion_detection import HEIGHT, PIXEL_LOOPS, WIDTH, compare_cells
from kilocam.analysis.detection.pixel_blocks import measure_blocks

pytestmark = pytest.mark.skipif(PIXEL_LOOPS is None, reason="the compiled module is not built")
SEEDS = st.integers(0, 2**32)
RATES = st.floats(0, 1)


@settings(derandomize=True, max_examples=200)
@given(
    seed=SEEDS,
    contrast=st.sampled_from([0, 1, 3, 40, 400]),
    noise=st.sampled_from([0, 1, 5, 200]),
    gain=st.floats(-1, 4),
    object_size=st.integers(0, WIDTH),
    rates=st.tuples(RATES, RATES),
)
def test_comparison_with_the_background(seed, contrast, noise, gain, object_size, rates):
    random = np.random.default_rng(seed)
    mean = random.normal(random.uniform(0, 255), contrast, (HEIGHT, WIDTH))
    usual = random.uniform(0, noise + 2, mean.shape)
    cells = (np.stack((mean, usual)) * 256).clip(0, 65535).astype(np.uint16).tobytes()
    now = (mean - 128) * gain + 128 + random.normal(0, noise, mean.shape)
    now[:object_size, -object_size - 1 :] = random.uniform(0, 255)
    grey = now.clip(0, 255).astype(np.uint8).tobytes()

    assert PIXEL_LOOPS.compare_cells(cells, grey, *rates) == compare_cells(cells, grey, *rates)


@settings(derandomize=True)
@given(
    seed=SEEDS, size=st.tuples(*[st.integers(1, 30)] * 2), steps=st.tuples(*[st.integers(1, 9)] * 2)
)
def test_blocks(seed, size, steps):
    rows, columns = (8 * each for each in size)
    luma = np.random.default_rng(seed).integers(0, 256, (rows, columns + 24), np.uint8)[:, :columns]

    assert PIXEL_LOOPS.measure_blocks(luma, *steps) == measure_blocks(luma, *steps)


def test_wrong_sizes_are_refused():
    cells, grey = bytes(4 * HEIGHT * WIDTH), bytes(HEIGHT * WIDTH)
    for arguments in ((cells[1:], grey, 0, 0), (cells, grey[1:], 0, 0), (cells, grey, np.nan, 0)):
        with pytest.raises(ValueError, match="out of range"):
            PIXEL_LOOPS.compare_cells(*arguments)
    luma = np.zeros((16, 16), np.uint8)
    for arguments in ((luma[0], 1, 1), (luma[:, ::2], 1, 1), (luma, 0, 1)):
        with pytest.raises(ValueError, match="out of range"):
            PIXEL_LOOPS.measure_blocks(*arguments)
