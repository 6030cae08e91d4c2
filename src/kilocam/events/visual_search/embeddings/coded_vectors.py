"""Vectors with two bits for each number, an eighth of their stored size. Does no I/O.

Each number becomes a code from 0 to 3: whether it is above the mean of all vectors, and whether it
is farther from the mean than their standard deviation. Products are computed in 16 bits, because
NumPy multiplies many such numbers with one instruction.
"""

import math

import numpy as np
from numpy.typing import NDArray

_CODE_BITS, _MAX_CODE = 2, 3
_CODES_PER_WORD = 16 // _CODE_BITS
_MAX_TOTAL_WEIGHT = 0xFFFF // _MAX_CODE
"""Up to this sum of absolute weights, all possible products lie within a range of 16 bits."""
_SMALLEST = 1e-12

Floats = NDArray[np.float32]


class CodedVectors:
    """Some thousand vectors of one length."""

    __slots__ = ("_mean", "_step", "_words")

    def __init__(self, vectors: Floats) -> None:
        count, length = vectors.shape
        self._mean = vectors.mean(axis=0)
        centred = vectors - self._mean
        self._step = np.sqrt(np.einsum("ij,ij->j", centred, centred) / count) + _SMALLEST
        word_count = math.ceil(length / _CODES_PER_WORD)
        codes = np.zeros((count, _CODES_PER_WORD * word_count), np.uint8)
        for limit in (-self._step, 0, self._step):
            codes[:, :length] += centred >= limit
        words = np.zeros((count, word_count), np.uint16)
        for place, part in enumerate(np.split(codes, _CODES_PER_WORD, axis=1)):
            words |= part.astype(np.uint16) << _CODE_BITS * place
        self._words = np.ascontiguousarray(words.T)
        """A column for each vector. Place p of word w codes the number `p * word_count + w`."""

    @property
    def size(self) -> int:
        """In bytes."""
        return int(self._words.nbytes + self._step.nbytes + self._mean.nbytes)

    def products(self, vector: Floats, rows: NDArray[np.intp]) -> Floats:
        """Estimate the scalar products of `vector` with the vectors in `rows`."""
        word_count, count = self._words.shape
        exact = vector * self._step
        # Rounding adds up to a half to each weight.
        unit = max(float(np.abs(exact).sum()), _SMALLEST) / (_MAX_TOTAL_WEIGHT - len(exact) / 2)
        weights = np.zeros(_CODES_PER_WORD * word_count, np.int32)
        weights[: len(exact)] = np.rint(exact / unit)
        if 2 * len(rows) < count:  # selecting first is faster only for few rows
            sums = _weighted_sums(self._words.take(rows, axis=1), weights)
        else:
            sums = _weighted_sums(self._words.copy(), weights).take(rows)
        offset = float(vector @ self._mean) - unit * _MAX_CODE / 2 * int(weights.sum())
        return sums.astype(np.float32) * np.float32(unit) + np.float32(offset)


def _weighted_sums(words: NDArray[np.uint16], weights: NDArray[np.int32]) -> NDArray[np.int32]:
    """For each column of `words`, the sum of its codes times the weights. Overwrites `words`.

    A word that is shifted to one code still holds the codes above it: it equals that code plus four
    times the next shifted word. The factor of the next word takes this part out again, which saves
    a pass for masking. Overflows on the way cancel out, because the result fits 16 bits.
    """
    factors = weights.reshape(_CODES_PER_WORD, -1).copy()
    factors[1:] -= factors[:-1] << _CODE_BITS
    lowest = _MAX_CODE * int(weights[weights < 0].sum())
    above_lowest = np.full(words.shape[1], -lowest, np.uint16)
    for factor in factors.astype(np.uint16):
        above_lowest += np.einsum("wv,w->v", words, factor)
        words >>= _CODE_BITS
    return above_lowest.astype(np.int32) + lowest
