"""The compiled loops over pixels give the same bytes as those in Python."""

from unittest.mock import patch

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.analysis.detection.colours import COLOURS, count_colours
from kilocam.analysis.detection.motion import motion_detection
from kilocam.analysis.detection.motion.motion_detection import (
    HEIGHT,
    PIXEL_LOOPS,
    WIDTH,
    Background,
    absorb_change,
    compare_cells,
)
from kilocam.analysis.detection.pixel_blocks import measure_blocks

pytestmark = pytest.mark.skipif(PIXEL_LOOPS is None, reason="the compiled module is not built")
SEEDS = st.integers(0, 2**32)
RATES = st.floats(0, 1)


@settings(max_examples=200)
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
    picture = np.frombuffer(grey, np.uint8).reshape(HEIGHT, WIDTH)
    change = Background(0, cells), picture, 5_000_000, now > 128, [(0.1, 0.1, 0.5, 0.5)]
    absorbed = absorb_change(*change)
    with patch.object(motion_detection, "PIXEL_LOOPS", None):
        assert absorb_change(*change) == absorbed


@settings(max_examples=40)
@given(seed=SEEDS, rows=st.integers(1, 30), columns=st.integers(1, 30))
def test_colours(seed, rows, columns):
    random = np.random.default_rng(seed)
    part = random.integers(0, 256, (30, 40, 3), np.uint8)[:rows, 3 : 3 + columns]
    table = random.integers(0, len(COLOURS), 1 << 15, np.uint8).tobytes()

    assert PIXEL_LOOPS.count_colours(part, table) == count_colours(part, table)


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
    for function, arguments in (
        (PIXEL_LOOPS.fit_light, (cells[1:], grey)),
        (PIXEL_LOOPS.fit_light, (cells, grey[1:])),
        (PIXEL_LOOPS.count_colours, (luma, bytes(1 << 15))),
        (PIXEL_LOOPS.count_colours, (np.zeros((4, 4, 3), np.uint8), grey)),
    ):
        with pytest.raises(ValueError, match="out of range"):
            function(*arguments)
    for arguments in ((luma[0], 1, 1), (luma[:, ::2], 1, 1), (luma, 0, 1)):
        with pytest.raises(ValueError, match="out of range"):
            PIXEL_LOOPS.measure_blocks(*arguments)
