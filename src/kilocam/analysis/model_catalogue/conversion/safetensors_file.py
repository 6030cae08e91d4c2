"""Reads arrays of a safetensors file one at a time, so that the file is never in memory.

The format: the length of the header in 8 bytes, the header as JSON, the arrays' bytes. Only files
whose SHA-256 the catalogue names get here, so nothing is validated.
"""

import json
import math
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

Floats = NDArray[np.float32]
_STORED_AS: dict[str, np.dtype[np.generic]] = {"F32": np.dtype("<f4"), "BF16": np.dtype("<u2")}


class SafetensorsFile:
    """The arrays of one file by name, with 32 bits."""

    def __init__(self, path: Path) -> None:
        self._path = path
        with path.open("rb") as file:
            length = int.from_bytes(file.read(8), "little")
            self._header = json.loads(file.read(length))
        self._start = 8 + length

    def __contains__(self, name: str) -> bool:
        return name in self._header

    def __getitem__(self, name: str) -> Floats:
        return self.rows(name, 0, self.shape(name)[0])

    def layer(self, name: str) -> tuple[Floats, Floats]:
        """The weights and the biases of a layer."""
        return self[f"{name}.weight"], self[f"{name}.bias"]

    def shape(self, name: str) -> tuple[int, ...]:
        """The shape of an array."""
        return tuple(self._header[name]["shape"])

    def rows(self, name: str, first: int, count: int) -> Floats:
        """Up to `count` rows of an array, from the row `first` on."""
        entry = self._header[name]
        stored = _STORED_AS[entry["dtype"]]
        length, *row = entry["shape"]
        offset = self._start + entry["data_offsets"][0] + first * math.prod(row) * stored.itemsize
        size = min(count, length - first) * math.prod(row)
        numbers = np.fromfile(self._path, stored, size, offset=offset).reshape(-1, *row)
        if entry["dtype"] == "BF16":  # the upper half of a 32-bit number
            return (numbers.astype(np.uint32) << 16).view(np.float32)
        return numbers.astype(np.float32, copy=False)
