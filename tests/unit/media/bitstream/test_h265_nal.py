"""H.265 headers, parameter sets and MP4's record; the seeds are of x265."""

from pathlib import Path

import pytest

from kilocam.media.bitstream import (
    BitstreamError,
    build_h265_config,
    h265_nal_kind,
    is_h265_base,
    is_h265_first_slice,
    is_h265_leading,
    parse_h265_config,
    parse_h265_sps,
)
from kilocam.media.bitstream.bit_reader import BitWriter

CORPUS = Path(__file__).parents[3] / "fuzz/media/bitstream" / "corpus"


def seed(name: str) -> bytes:
    return (CORPUS / name).read_bytes()


MAIN = (seed("h265-main.vps"), seed("h265-main.sps"), seed("h265-main.pps"))


@pytest.mark.parametrize(
    ("name", "size", "bits", "chroma", "layers"),
    [
        ("main", (322, 180), 8, 1, 1),
        ("main10", (320, 240), 10, 1, 3),
        ("444", (100, 60), 8, 3, 1),
    ],
)
def test_sps_has_the_encoder_settings(
    name: str, size: tuple[int, int], bits: int, chroma: int, layers: int
) -> None:
    sps = parse_h265_sps(seed(f"h265-{name}.sps"))
    assert (sps.width, sps.height) == size
    assert (sps.luma_bits, sps.chroma_bits, sps.chroma_format) == (bits, bits, chroma)
    assert sps.sub_layers == layers


def test_sub_layers_are_skipped() -> None:
    assert parse_h265_sps(_layered(320, 240)).width == 320


def test_bytes_after_an_sps_are_ignored() -> None:
    """Quirk 31."""
    assert parse_h265_sps(MAIN[1] + b"\0\0\x80" * 300) == parse_h265_sps(MAIN[1])


@pytest.mark.parametrize("nal", [b"", b"\x42", MAIN[0], MAIN[1][:8], b"\x42\1" + b"\xff" * 30])
def test_invalid_sps_is_refused(nal: bytes) -> None:
    with pytest.raises(BitstreamError):
        parse_h265_sps(nal)


@pytest.mark.parametrize(("width", "height"), [(0, 240), (320, 1 << 20)])
def test_picture_size_out_of_range_is_refused(width: int, height: int) -> None:
    with pytest.raises(BitstreamError, match="picture size"):
        parse_h265_sps(_layered(width, height))


def test_h265_config_survives_a_round_trip() -> None:
    record = build_h265_config((MAIN[2], MAIN[0], MAIN[1], MAIN[2]))
    assert parse_h265_config(record) == (4, (*MAIN, MAIN[2]))
    assert build_h265_config(MAIN) == seed("h265-main.hvcc")


@pytest.mark.parametrize("sets", [(), MAIN[:2], MAIN[1:], (*MAIN, b"\x44\1" + b"p" * 70_000)])
def test_missing_or_large_parameter_sets_are_refused(
    sets: tuple[bytes, ...],
) -> None:
    with pytest.raises(BitstreamError):
        build_h265_config(sets)


def test_truncated_h265_config_is_refused() -> None:
    record = seed("h265-main10.hvcc")
    for end in range(len(record)):
        with pytest.raises(BitstreamError):
            parse_h265_config(record[:end])


def test_nal_headers_are_parsed() -> None:
    assert [h265_nal_kind(nal) for nal in MAIN] == [32, 33, 34]
    assert all(is_h265_base(nal) for nal in MAIN)
    for nal in (b"", b"\x02", b"\x02\0", b"\x03\1", b"\x02\x09"):
        assert not is_h265_base(nal)
    assert is_h265_first_slice(b"\2\1\x80")
    assert not any(map(is_h265_first_slice, (b"\2\1\x40", b"\2\1", b"", b"\x42\1\x80")))
    assert [kind for kind in range(64) if is_h265_leading(kind)] == [
        32,
        33,
        34,
        35,
        39,
        41,
        42,
        43,
        44,
        48,
        49,
        50,
        51,
        52,
        53,
        54,
        55,
    ]


def _layered(width: int, height: int) -> bytes:
    bits = BitWriter()
    for size, value in ((4, 0), (3, 2), (1, 1), (96, 0)):
        bits.u(size, value)
    for present in (0b11, 0b01):  # of two sub-layers: profile and level, level alone
        bits.u(2, present)
    bits.u(2 * 6, 0)
    bits.u(88 + 8 + 8, (1 << 104) - 1)
    for code in (0, 1, width, height):
        bits.ue(code)
    bits.u(1, 0)
    bits.ue(0)
    bits.ue(0)
    bits.u(8, 0x80)
    return b"\x42\1" + bits.to_bytes()
