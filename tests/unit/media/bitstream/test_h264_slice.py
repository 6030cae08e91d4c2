"""Slice headers that no encoder at hand makes."""

from dataclasses import replace

import pytest

from kilocam.cameras.ingest.activity.slice_qp import H264QpReader
from kilocam.media.bitstream import BitstreamError, H264Pps, H264SliceKind, H264Sps
from kilocam.media.bitstream.bit_reader import BitWriter
from kilocam.media.bitstream.h264_nal import escape
from kilocam.media.bitstream.h264_slice import h264_slice_kind, h264_slice_qp
from kilocam.media.bitstream.h264_sps import H264Vui

SPS = H264Sps(
    profile=77,
    constraints=0,
    level=40,
    id=0,
    chroma_format=1,
    separate_planes=False,
    bit_depth=8,
    chroma_bit_depth=8,
    frame_num_bits=4,
    poc_type=0,
    poc_lsb_bits=4,
    delta_pic_order_always_zero=False,
    max_ref_frames=4,
    frame_mbs_only=True,
    width_mbs=20,
    height_map_units=15,
    width=320,
    height=240,
    vui=H264Vui(),
)
PPS = H264Pps(
    id=0,
    sps_id=0,
    cabac=True,
    bottom_field_order=False,
    slice_groups=1,
    refs_l0=1,
    refs_l1=1,
    weighted=False,
    weighted_bipred=0,
    init_qp=26,
    redundant_pictures=False,
)


def _nal(*fields: tuple[str, int], header: int = 0x41) -> bytes:
    bits = BitWriter()
    for code, value in fields:
        if code == "ue":
            bits.ue(value)
        elif code == "se":
            bits.se(value)
        else:
            bits.u(int(code), value)
    bits.u(1, 1)
    return bytes((header,)) + escape(bits.to_bytes())


def test_field_pictures_are_recognised() -> None:
    nal = _nal(
        ("ue", 0), ("ue", 2), ("ue", 0), ("4", 3), ("2", 0b11), ("4", 6), ("1", 0), ("se", 4)
    )
    assert h264_slice_qp(nal, replace(SPS, frame_mbs_only=False), PPS) == 30


@pytest.mark.parametrize(
    ("poc_type", "always_zero", "order"),
    [
        (0, False, [("4", 6), ("se", -5)]),
        (1, False, [("se", 7), ("se", -5)]),
        (1, True, []),
        (2, False, []),
    ],
)
def test_picture_order_is_skipped(
    poc_type: int, always_zero: bool, order: list[tuple[str, int]]
) -> None:
    nal = _nal(("ue", 0), ("ue", 2), ("ue", 0), ("4", 3), *order, ("1", 0), ("se", 9))
    sps = replace(SPS, poc_type=poc_type, delta_pic_order_always_zero=always_zero)
    assert h264_slice_qp(nal, sps, replace(PPS, bottom_field_order=True)) == 35


def test_reference_marking_is_skipped() -> None:
    nal = _nal(
        ("ue", 0),
        ("ue", 2),
        ("ue", 0),
        ("4", 3),
        ("4", 6),
        ("1", 1),
        ("ue", 1),
        ("ue", 0),
        ("ue", 3),
        ("ue", 0),
        ("ue", 0),
        ("ue", 5),
        ("ue", 0),
        ("se", -3),
    )
    assert h264_slice_qp(nal, SPS, PPS) == 23


def test_redundant_pictures_and_colour_planes_are_skipped() -> None:
    nal = _nal(
        ("ue", 0),
        ("ue", 2),
        ("ue", 0),
        ("2", 2),
        ("4", 3),
        ("4", 6),
        ("ue", 1),
        ("1", 0),
        ("se", -3),
    )
    sps = replace(SPS, separate_planes=True, chroma_format=3)
    assert h264_slice_qp(nal, sps, replace(PPS, redundant_pictures=True)) == 23


def test_explicit_weights_are_skipped() -> None:
    weights = (("1", 1), ("se", 3), ("se", -4), ("1", 1), *[("se", 1)] * 4)
    nal = _nal(
        ("ue", 0),
        ("ue", 1),
        ("ue", 0),
        ("4", 3),
        ("4", 6),
        ("1", 1),
        ("1", 0),
        ("2", 0),
        ("ue", 5),
        ("ue", 5),
        *weights,
        *weights,
        ("ue", 0),
        ("se", 9),
        header=0x01,
    )
    assert h264_slice_qp(nal, SPS, replace(PPS, weighted_bipred=1)) == 35


def test_slice_of_another_parameter_set_is_an_error() -> None:
    nal = _nal(("ue", 0), ("ue", 2), ("ue", 4), ("4", 3), ("4", 6), ("1", 0), ("se", 4))
    with pytest.raises(BitstreamError, match="parameter set 4"):
        h264_slice_qp(nal, SPS, PPS)


def test_slice_kind_needs_no_parameter_sets() -> None:
    assert h264_slice_kind(_nal(("ue", 99), ("ue", 6))) == H264SliceKind.B
    with pytest.raises(BitstreamError, match="slice"):
        h264_slice_kind(b"\x67\x64")


def test_quantiser_is_none_without_parameter_sets() -> None:
    reader = H264QpReader(b"\x67\x64", b"")
    assert reader.qp(b"\x41\x9a\x26\x21" * 10) is None
