"""Reads the values of a file that dlib has serialised (`dlib/serialize.h`)."""

import math

import numpy as np

from kilocam.analysis.errors import ModelError
from kilocam.analysis.model_catalogue.conversion.safetensors_file import Floats

_NEGATIVE, _LENGTH = 0x80, 0x0F


class DlibFile:
    """A position in the file. Each method raises `ModelError` if the bytes are not its value."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._at = 0

    def read_integer(self) -> int:
        """One byte has the sign and the length; the lowest byte follows first."""
        [control] = self._take(1)
        value = int.from_bytes(self._take(control & _LENGTH), "little")
        return -value if control & _NEGATIVE else value

    def read_float(self) -> float:
        """Two integers: the mantissa, and the exponent of 2."""
        try:
            return math.ldexp(self.read_integer(), self.read_integer())
        except OverflowError:
            raise self._damage() from None

    def read_matrix(self) -> list[float]:
        """The numbers row by row. The file has the counts of rows and columns as negatives."""
        return [self.read_float() for _ in range(self.read_integer() * self.read_integer())]

    def read_tensor(self) -> Floats:
        """A version, four sides, and the numbers with 32 bits; the result is flat."""
        _, *sides = (self.read_integer() for _ in range(5))
        return np.frombuffer(self._take(4 * math.prod(sides)), "<f4")

    def skip_to(self, layer: str) -> None:
        """Go behind the next name of this kind of layer, past the settings for training."""
        name = bytes([1, len(layer)]) + layer.encode()
        if (found := self._data.find(name, self._at)) < 0:
            raise self._damage()
        self._at = found + len(name)

    def _take(self, count: int) -> bytes:
        part = self._data[self._at : self._at + count]
        if len(part) != count:
            raise self._damage()
        self._at += count
        return part

    def _damage(self) -> ModelError:
        return ModelError(f"the file is not dlib's model from byte {self._at} on")
