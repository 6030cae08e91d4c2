"""The Hungarian method finds what trying all pairings finds."""

from itertools import permutations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from hypothesis.extra.numpy import array_shapes, arrays
from numpy.typing import NDArray

from kilocam.analysis.detection.tracking.assignment import assign_pairs

COSTS = arrays(
    np.float64,
    array_shapes(min_dims=2, max_dims=2, min_side=0, max_side=5),
    elements=st.floats(-9, 9) | st.sampled_from([0.0, 1.0, 1e6]),
    fill=st.nothing(),
)


@given(COSTS)
def test_pairs_have_the_least_total_cost(costs: NDArray[np.float64]) -> None:
    pairs = assign_pairs(costs)

    count = min(costs.shape)
    assert pairs == sorted(pairs)
    assert len(pairs) == len({row for row, _ in pairs}) == len({c for _, c in pairs}) == count
    wide = costs if len(costs) == count else costs.T
    least = min(
        sum(wide[pair] for pair in enumerate(columns))
        for columns in permutations(range(wide.shape[1]), count)
    )
    assert sum(costs[pair] for pair in pairs) == pytest.approx(least, rel=0, abs=1e-6)


@pytest.mark.parametrize("cost", [np.nan, np.inf])
def test_cost_that_is_not_finite_is_refused(cost: float) -> None:
    with pytest.raises(ValueError, match="finite"):
        assign_pairs(np.array([[1.0, cost]]))
