import numpy as np
from numpy.typing import NDArray

SOURCE_CRC: int

def decode_slice(
    data: bytes | memoryview,  # slice_data() without emulation prevention, then 8 more bytes
    plane: NDArray[np.uint8],  # two rows of margin, then the picture in whole macroblocks
    width_mbs: int,
    height_mbs: int,
    first_mb: int,
    qp: int,
    allows_8x8: bool,
    weights: bytes,  # see `LumaCoding`
    /,
) -> int: ...  # the number of the macroblock after the slice; -1 if it was not decoded
