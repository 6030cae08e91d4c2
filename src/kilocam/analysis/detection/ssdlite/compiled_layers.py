"""Prepares calls of `_convolutions.c`: it arranges weights in the order in which they are read.

Each function returns a step that computes `result` from the arrays given, whenever it is called.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cache, partial
from types import ModuleType
from typing import TypeVar

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from kilocam.core.compiled import load_compiled

GROUP, _LANES, _BLOCK = 4, 16, 64
"""As in the C source: bytes in a sum's group, sums in a vector, channels computed together."""
_CACHE_LINE_BYTES = 64
_DEPTHWISE_ORDER = np.arange(_BLOCK).reshape(4, 4, 4).transpose(1, 0, 2).ravel()
"""The channels of a block as `load_column` shuffles them."""

Bytes = NDArray[np.uint8]
Step = Callable[[], None]
_Number = TypeVar("_Number", bound=np.generic)


@dataclass(frozen=True, slots=True)
class ByteTensor:
    """Height x width x channels; a byte stands for the number (byte - zero) * scale."""

    values: Bytes
    scale: np.float32
    zero: int


@dataclass(frozen=True, slots=True)
class LayerWeights:
    """The constants of a convolution; the first axis of each is the channel of the result."""

    kernel: NDArray[np.int8]
    """Result's channels x source's channels x height x width."""
    scales: NDArray[np.float32]
    biases: NDArray[np.int32]


@cache
def load_layers() -> tuple[ModuleType | None, str]:
    """The compiled module if it runs on this CPU, and `compiled` or why it does not."""
    module, name = load_compiled("kilocam.analysis.detection.ssdlite._convolutions")
    if module is not None and not module.IS_SUPPORTED:
        return None, "ONNX Runtime (the CPU has no AVX-512 VNNI)"
    return module, name.replace("Python", "ONNX Runtime", 1)


def aligned_zeros(count: int) -> Bytes:
    """Bytes that begin with a cache line, because a vector across two lines loads more slowly."""
    memory = np.zeros(count + _CACHE_LINE_BYTES, np.uint8)
    return memory[-memory.ctypes.data % _CACHE_LINE_BYTES :][:count]


def convolution_step(
    module: ModuleType, source: ByteTensor, weights: LayerWeights, stride: int, result: ByteTensor
) -> Step:
    """A convolution over all channels. `source` includes the padding, and whole groups of bytes."""
    count, channels, side, _ = weights.kernel.shape
    rows = _fill_up(weights.kernel.transpose(0, 2, 3, 1).reshape(count, side, -1), GROUP, axis=2)
    lines = source.values.reshape(len(source.values), -1)
    patches = sliding_window_view(lines, rows.shape[1:])[::stride, :: stride * channels]
    height, width, _ = result.values.shape
    patches, values = patches[:height, :width], result.values
    if side == stride == 1:  # one long line leaves fewer pixels over than many short ones
        patches, values = patches.reshape(1, -1, 1, channels), values.reshape(1, -1, count)
    groups = _fill_up(rows, _LANES).reshape(-1, rows[0].size // GROUP, GROUP)
    blocks = [groups[at : at + _BLOCK].transpose(1, 0, 2) for at in range(0, count, _BLOCK)]
    kernel = np.concatenate([block.ravel() for block in blocks])
    biases, scales = _biases_and_scales(source, weights, result)
    constants = _aligned(kernel), _aligned(biases), _aligned(scales)
    return partial(module.convolve, patches, *constants, result.zero, values)


def depthwise_step(
    module: ModuleType, source: ByteTensor, weights: LayerWeights, stride: int, result: ByteTensor
) -> Step:
    """A convolution of 3 x 3 pixels of each channel. It pads with the byte 0."""
    columns = _fill_up(_fill_up(weights.kernel[:, 0], _BLOCK), GROUP, axis=1)
    # From (block, channel, row, column) to (block, column, channel, row).
    kernel = columns.reshape(-1, _BLOCK, GROUP, 3)[:, _DEPTHWISE_ORDER].transpose(0, 3, 1, 2)
    biases, scales = _biases_and_scales(source, weights, result)
    order = np.arange(len(biases)).reshape(-1, _BLOCK)[:, _DEPTHWISE_ORDER]
    constants = _aligned(kernel), _aligned(biases[order]), _aligned(scales[order])
    return partial(
        module.convolve_depthwise, source.values, stride, *constants, result.zero, result.values
    )


def sum_step(module: ModuleType, a: ByteTensor, b: ByteTensor, result: ByteTensor) -> Step:
    """The sum of two tensors."""
    a_scale, b_scale = a.scale / result.scale, b.scale / result.scale
    offset = result.zero - (a_scale * a.zero + b_scale * b.zero)
    return partial(module.add, a.values, a_scale, b.values, b_scale, offset, result.values)


def _biases_and_scales(
    source: ByteTensor, weights: LayerWeights, result: ByteTensor
) -> tuple[NDArray[np.int32], NDArray[np.float32]]:
    """The biases also subtract the source's zero; the scales turn sums into the result's bytes."""
    biases = weights.biases - source.zero * weights.kernel.sum(axis=(1, 2, 3), dtype=np.int32)
    scales = source.scale * weights.scales / result.scale
    return _fill_up(biases, _BLOCK), _fill_up(scales, _BLOCK)


def _fill_up(array: NDArray[_Number], multiple: int, axis: int = 0) -> NDArray[_Number]:
    """The array with zeros at the end of an axis, up to a multiple."""
    shape = list(array.shape)
    shape[axis] = -shape[axis] % multiple
    return np.concatenate([array, np.zeros(shape, array.dtype)], axis)


def _aligned(array: NDArray[np.generic]) -> Bytes:
    copy = aligned_zeros(array.nbytes)
    copy[:] = array.ravel().view(np.uint8)
    return copy
