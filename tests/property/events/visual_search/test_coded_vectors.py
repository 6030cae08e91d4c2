"""Vectors of two bits for each number estimate products."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from kilocam.events.visual_search.embeddings.coded_vectors import CodedVectors


@given(st.integers(1, 4100), st.integers(1, 30), st.integers(0, 999))
def test_estimate_does_not_depend_on_the_other_rows(length, count, seed) -> None:
    random = np.random.default_rng(seed)
    coded = CodedVectors(random.normal(size=(count, length)).astype("f"))
    vector = random.normal(size=length).astype("f")
    rows = random.permutation(count)[: random.integers(1, count + 1)]
    of_all = coded.products(vector, np.arange(count))
    assert coded.products(vector, rows).tolist() == of_all[rows].tolist()


@pytest.mark.parametrize("sign", [1, -1])
def test_largest_codes_and_weights_do_not_overflow(sign: int) -> None:
    vectors = np.zeros((5, 4100), "f")
    vectors[0] = 1  # the mean is 0.2 and the deviation 0.4, so its codes stand for 0.8
    estimates = CodedVectors(vectors).products(np.full(4100, sign, "f"), np.arange(2))
    assert estimates == pytest.approx([sign * 0.8 * 4100, 0], abs=100)  # weights are rounded


def test_one_large_weight_does_not_round_the_others_away() -> None:
    random = np.random.default_rng(2)
    vectors, vector = random.normal(size=(500, 768)).astype("f"), random.normal(size=768)
    vector[0] = 20
    estimates = CodedVectors(vectors).products(vector.astype("f"), np.arange(500))
    assert (estimates - vectors @ vector).std() < 0.4 * (vectors @ vector).std()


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
