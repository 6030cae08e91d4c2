"""Vectors with two bits for each number, an eighth of their stored size. Does no I/O.

The bits say whether a number is above the mean of all vectors, and whether by more than their
spread. The vector that they are compared with keeps its precision.
"""

import numpy as np
from numpy.typing import NDArray

from kilocam.core.compiled import load_compiled

COMPILED = load_compiled("kilocam.events.visual_search.embeddings._code_products").module

_PLANES = 8
"""Codes in a word of 16 bits."""
_LANES = 8
"""Words that the compiled module multiplies at once. Each lane has a sum of 16 bits."""
_MAX_CODE = 3
_MAX_SUM = 2**15 - 1
_SMALLEST = 1e-12

Floats = NDArray[np.float32]


class CodedVectors:
    """Some thousand vectors of one length."""

    __slots__ = ("_codes", "_lowest", "_step", "_words")

    def __init__(self, vectors: Floats) -> None:
        mean = vectors.mean(axis=0)
        centred = vectors - mean
        self._step = np.sqrt(np.einsum("ij,ij->j", centred, centred) / len(vectors)) + _SMALLEST
        self._lowest = mean - _MAX_CODE / 2 * self._step
        self._words = -(-len(mean) // (_PLANES * _LANES)) * _LANES
        codes = np.zeros((len(vectors), _PLANES * self._words), np.uint8)
        for limit in (-self._step, 0, self._step):
            codes[:, : len(mean)] += centred >= limit
        words = np.zeros((len(vectors), self._words), np.uint16)
        for plane, part in enumerate(np.split(codes, _PLANES, axis=1)):
            words |= part.astype(np.uint16) << 2 * plane
        self._codes = words.tobytes()

    @property
    def size(self) -> int:
        """In bytes."""
        return int(len(self._codes) + self._step.nbytes + self._lowest.nbytes)

    def products(self, vector: Floats, rows: NDArray[np.intp]) -> Floats:
        """Estimate the products of a vector with some of these."""
        weights = np.zeros(_PLANES * self._words, np.float32)
        weights[: len(vector)] = vector * self._step
        largest = _MAX_SUM // (_MAX_CODE * len(weights) // _LANES)
        unit = max(float(np.abs(weights).max()) / largest, _SMALLEST)
        multiply = COMPILED.multiply_codes if COMPILED else multiply_codes
        whole = np.rint(weights / unit).astype(np.int16)
        found = multiply(self._codes, whole.tobytes(), rows.astype(np.uint32).tobytes())
        products: NDArray[np.float32] = np.frombuffer(found, np.int32).astype(np.float32)
        products *= np.float32(unit)
        products += np.float32(vector @ self._lowest)
        return products


def multiply_codes(codes: bytes, weights: bytes, rows: bytes, /) -> bytes:
    """For each row (uint32), the sum (int32) of its codes times the weights (int16).

    The bits 2p and 2p+1 of a row's word w are the code for the weight `p * words + w`.
    """
    planes = np.frombuffer(weights, np.int16).reshape(_PLANES, -1).astype(np.float32)
    words = np.frombuffer(codes, np.uint16).reshape(-1, planes.shape[1])
    words = words[np.frombuffer(rows, np.uint32)]
    sums = np.zeros(len(words), np.float32)
    for plane, each in enumerate(planes):
        sums += (words >> 2 * plane & _MAX_CODE).astype(np.float32) @ each
    return sums.astype(np.int32).tobytes()
