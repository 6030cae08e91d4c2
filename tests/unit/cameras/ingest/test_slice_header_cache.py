"""Known layouts also serve short slices, and those with emulation prevention after the QP."""

import pytest

from kilocam.cameras.ingest.activity.slice_qp import SliceHeaderCache

HEADER = b"\x41\x9a"
CODE_5 = b"\x30"


@pytest.mark.parametrize("taught", [b"", b"\0\0\3\1" * 5, b"\xff" * 20])
@pytest.mark.parametrize(
    ("rest", "code"),
    [
        (CODE_5, 5),
        (CODE_5 + b"\0\0\3\1" + b"\xff" * 20, 5),
        (b"", None),
        (b"\x08", None),  # the slice ends one bit before the code does
        (b"\0\0\3\1" + b"\xff" * 20, None),
    ],
)
def test_code_is_read_only_from_plain_bytes(taught: bytes, rest: bytes, code: int | None) -> None:
    cache = SliceHeaderCache(4)
    cache.learn(HEADER + CODE_5 + taught, 8 * len(HEADER), ())
    assert cache.code(HEADER + rest) == code


def test_header_with_emulation_prevention_is_not_learnt() -> None:
    cache = SliceHeaderCache(4)
    cache.learn(b"\x41\0\0\3\1" + CODE_5 + b"\xff" * 20, 32, ())
    assert cache.code(b"\x41\0\0\3\1" + CODE_5) is None
    assert cache.code(b"\x41\0\0\0" + CODE_5) is None
