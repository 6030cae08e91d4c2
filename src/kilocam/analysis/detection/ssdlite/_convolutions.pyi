import numpy as np
from numpy.typing import NDArray

SOURCE_CRC: int
IS_SUPPORTED: bool
"""Whether the CPU has AVX-512 VNNI. If not, the functions are missing."""

def scale_picture(
    pixels: NDArray[np.uint8],
    factor: float,
    offset: float,
    scale: float,
    zero: int,
    result: NDArray[np.uint8],
    /,
) -> None: ...
def convolve(
    patches: NDArray[np.uint8],
    weights: NDArray[np.int8],
    biases: NDArray[np.int32],
    scales: NDArray[np.float32],
    zero: int,
    result: NDArray[np.uint8],
    /,
) -> None: ...
def convolve_depthwise(
    source: NDArray[np.uint8],
    stride: int,
    weights: NDArray[np.int8],
    biases: NDArray[np.int32],
    scales: NDArray[np.float32],
    zero: int,
    result: NDArray[np.uint8],
    /,
) -> None: ...
def add(
    a: NDArray[np.uint8],
    a_scale: float,
    b: NDArray[np.uint8],
    b_scale: float,
    offset: float,
    result: NDArray[np.uint8],
    /,
) -> None: ...
