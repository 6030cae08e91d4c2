"""Vectors with two bits for each number, an eighth of their stored size. Does no I/O.

Each number becomes a code from 0 to 3: whether it is above the mean of all vectors, and whether it
is farther from the mean than their standard deviation. The weights of a search are rounded to a few
bits, too. A product is then a sum of bit counts, which handle 64 numbers at once.
"""

import math

import numpy as np
from numpy.typing import NDArray

_MEAN_CODE = 1.5
_WORD_BITS = 64
_MAX_ROUNDING_STEP = 0.5
"""Step between rounded weights, as a share of their root mean square. Rounding then adds less than
a tenth to the error of the codes."""
_SMALLEST = 1e-12

Floats = NDArray[np.float32]


class CodedVectors:
    """Some thousand vectors of one length."""

    __slots__ = ("_bits", "_mean", "_step")

    def __init__(self, vectors: Floats) -> None:
        self._mean = vectors.mean(axis=0)
        centred = vectors - self._mean
        self._step = np.sqrt(np.einsum("ij,ij->j", centred, centred) / len(vectors)) + _SMALLEST
        codes = np.zeros(vectors.shape, np.uint8)
        for limit in (-self._step, 0, self._step):
            codes += centred >= limit
        self._bits = np.ascontiguousarray(_bit_planes(codes, 2).transpose(0, 2, 1))
        """The low and the high bits of the codes: 2 x words x vectors."""

    @property
    def size(self) -> int:
        """In bytes."""
        return int(self._bits.nbytes + self._step.nbytes + self._mean.nbytes)

    def products(self, vector: Floats, rows: NDArray[np.intp]) -> Floats:
        """Estimate the scalar products of `vector` with the vectors in `rows`."""
        weights, unit, bit_count = _round_weights(vector * self._step)
        if 2 * len(rows) < self._bits.shape[-1]:  # selecting pays only for few rows
            sums = _weighted_sums(self._bits.take(rows, axis=-1), weights, bit_count)
        else:
            sums = _weighted_sums(self._bits, weights, bit_count).take(rows)
        offset = float(vector @ self._mean) - unit * _MEAN_CODE * int(weights.sum())
        return sums.astype(np.float32) * np.float32(unit) + np.float32(offset)


def _round_weights(weights: Floats) -> tuple[NDArray[np.int32], float, int]:
    """Round weights to integers. Returns these, the value of 1, and their bits with the sign."""
    largest = max(float(np.abs(weights).max()), _SMALLEST)
    shares = weights / largest
    max_step = _MAX_ROUNDING_STEP * math.sqrt(max(float(shares @ shares), 1) / len(shares))
    magnitude_bits = math.ceil(1 / max_step).bit_length()
    top = 2**magnitude_bits - 1
    return np.rint(shares * top).astype(np.int32), largest / top, magnitude_bits + 1


def _weighted_sums(
    code_bits: NDArray[np.uint64], weights: NDArray[np.int32], bit_count: int
) -> NDArray[np.int32]:
    """For each vector, the sum of its codes times the weights."""
    sums = np.zeros(code_bits.shape[-1], np.int32)
    common = np.empty_like(code_bits[0])
    for place, weight_bits in enumerate(_bit_planes(weights, bit_count)):
        # In two's complement, the highest bit has a negative value.
        value = np.int32(-(2**place) if place == bit_count - 1 else 2**place)
        for code_value, bits in zip((1, 2), code_bits, strict=True):
            np.bitwise_and(bits, weight_bits[:, np.newaxis], out=common)
            sums += code_value * value * np.bitwise_count(common).sum(axis=0, dtype=np.uint16)
    return sums


def _bit_planes(numbers: NDArray[np.integer], bit_count: int) -> NDArray[np.uint64]:
    """For each of the lowest bits, that bit of all numbers, as words along the last axis."""
    *others, length = numbers.shape
    bits = np.zeros((bit_count, *others, math.ceil(length / _WORD_BITS) * _WORD_BITS), np.bool_)
    for place in range(bit_count):
        bits[place, ..., :length] = numbers & 1 << place
    return np.packbits(bits, axis=-1).view(np.uint64)
