"""Numbers survive dlib's encoding, and any bytes give a value or a `ModelError`."""

from contextlib import suppress

from hypothesis import given
from hypothesis import strategies as st

from kilocam.analysis.errors import ModelError
from kilocam.analysis.model_catalogue.conversion.dlib_file import DlibFile


def encode(number: int) -> bytes:
    digits = abs(number).to_bytes(8, "little").rstrip(b"\0") or b"\0"
    return bytes([len(digits) + 128 * (number < 0)]) + digits


@given(st.lists(st.tuples(st.integers(-(2**24), 2**24), st.integers(-150, 100))))
def test_matrix_is_read_back(numbers):
    body = b"".join(encode(mantissa) + encode(exponent) for mantissa, exponent in numbers)
    file = DlibFile(encode(-len(numbers)) + encode(-1) + body)
    assert file.read_matrix() == [mantissa * 2.0**exponent for mantissa, exponent in numbers]


@given(st.lists(st.binary(max_size=4) | st.integers(-(2**63), 2**63).map(encode)).map(b"".join))
def test_any_bytes_give_values_or_a_model_error(data):
    for read in (DlibFile.read_matrix, DlibFile.read_tensor):
        with suppress(ModelError):
            assert len(read(DlibFile(data))) <= len(data)
