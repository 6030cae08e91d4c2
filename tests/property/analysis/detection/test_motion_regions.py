import numpy as np
from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.analysis.detection.motion.motion_detection import HEIGHT, MIN_CELLS, WIDTH
from kilocam.analysis.detection.motion.motion_regions import find_regions


def _flood_fill(cells):
    """The sizes of the groups whose cells are at most two apart."""
    left, sizes = set(cells), []
    while left:
        group = [left.pop()]
        for y, x in group:
            near = {(y + down, x + across) for down in range(-2, 3) for across in range(-2, 3)}
            group += near & left
            left -= near
        sizes.append(len(group))
    return sorted((each for each in sizes if each >= MIN_CELLS), reverse=True)


@settings(max_examples=60, deadline=None)
@given(st.integers(0, 2**32 - 1), st.floats(0, 0.3))
def test_regions_are_those_of_a_flood_fill(seed, density):
    changed = np.random.default_rng(seed).random((HEIGHT, WIDTH)) < density
    sizes = [each.cell_count for each in find_regions(changed)]
    assert sizes == _flood_fill(map(tuple, np.argwhere(changed).tolist()))
