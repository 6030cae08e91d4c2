"""Vectors of two bits for each number, with and without the compiled module."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from kilocam.events.visual_search.embeddings import coded_vectors
from kilocam.events.visual_search.embeddings.coded_vectors import COMPILED, CodedVectors

needs_compiled = pytest.mark.skipif(COMPILED is None, reason="the module is not compiled")


@needs_compiled
@given(st.integers(1, 4100), st.integers(1, 30), st.integers(0, 999), st.sampled_from([0, 1, -1]))
def test_compiled_products_equal_those_of_python(length, count, seed, sign) -> None:
    random = np.random.default_rng(seed)
    vectors = random.normal(size=(count, length)).astype("f")
    vector = random.normal(size=length).astype("f")
    if sign:  # all codes of a row and all weights are the largest
        vectors[:], vectors[0], vector[:] = 0, 1, sign
    coded, rows = CodedVectors(vectors), random.permutation(count)
    compiled = coded.products(vector, rows)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(coded_vectors, "COMPILED", None)
        assert coded.products(vector, rows).tolist() == compiled.tolist()


@pytest.mark.parametrize("length", [100, 768])
def test_estimates_follow_the_products_beside_a_large_common_part(length: int) -> None:
    random = np.random.default_rng(1)
    vectors = (10 * random.normal(size=length) + random.normal(size=(500, length))).astype("f")
    vector = random.normal(size=length).astype("f")
    estimates, products = CodedVectors(vectors).products(vector, np.arange(500)), vectors @ vector
    assert (estimates - products).std() < 0.4 * products.std()
    assert abs((estimates - products).mean()) < 0.1 * products.std()


def test_single_vector_is_exact() -> None:
    coded = CodedVectors(np.array([[0.6, 0.8]], "f"))
    assert coded.products(np.array([1, 2], "f"), np.arange(1)) == pytest.approx([2.2])


@needs_compiled
def test_compiled_module_reads_nothing_beyond_its_input() -> None:
    with pytest.raises(IndexError):
        COMPILED.multiply_codes(bytes(31), bytes(128), np.uint32(1).tobytes())
    for weights in (b"", bytes(130)):
        with pytest.raises(ValueError, match="wrong size"):
            COMPILED.multiply_codes(bytes(32), weights, bytes(4))
