"""What H.265 slice headers and their parameter sets must not make us believe."""

from dataclasses import replace
from pathlib import Path

import pytest

from kilocam.cameras.ingest.activity.slice_qp import H265QpReader
from kilocam.media.bitstream import BitstreamError
from kilocam.media.bitstream.bit_reader import BitWriter
from kilocam.media.bitstream.h264_nal import escape
from kilocam.media.bitstream.h265_pps import H265Pps, parse_h265_pps
from kilocam.media.bitstream.h265_slice import H265SliceKind, parse_h265_slice
from kilocam.media.bitstream.h265_sps import H265SliceContext, parse_h265_slice_context

CORPUS = Path(__file__).parents[3] / "fuzz/media/bitstream" / "corpus"
SPS = (CORPUS / "h265-slices.sps").read_bytes()
PPS = (CORPUS / "h265-slices.pps").read_bytes()
CODING = H265SliceContext(
    sps_id=0,
    separate_planes=False,
    chroma=True,
    poc_lsb_bits=8,
    address_bits=5,
    offsets=False,
    ref_pic_sets=(((-1, True),), ((-1, True), (-2, True))),
    long_term=False,
    long_term_used=(),
    temporal_mvp=False,
)
PICTURE = H265Pps(
    id=0,
    sps_id=0,
    dependent_slices=False,
    output_flag=False,
    extra_bits=0,
    cabac_init=False,
    refs_l0=1,
    refs_l1=1,
    init_qp=26,
    weighted=False,
    weighted_bipred=False,
    lists_modification=False,
)


def _slice(*fields: tuple[str, int], kind: int = 1) -> bytes:
    bits = BitWriter()
    for code, value in fields:
        if code == "ue":
            bits.ue(value)
        elif code == "se":
            bits.se(value)
        else:
            bits.u(int(code), value)
    bits.u(1, 1)
    return bytes((kind << 1, 1)) + escape(bits.to_bytes())


FIRST = (("1", 1), ("ue", 0))
P = ("ue", 1)
FROM_SPS = (("8", 7), ("1", 1), ("1", 1))
"""Picture order 7; the second set of reference pictures."""
PREDICTED = (("1", 0), ("ue", 0))
"""As many references as usual; as many merge candidates."""


def test_slice_selects_a_reference_picture_set() -> None:
    nal = _slice(*FIRST, P, *FROM_SPS, *PREDICTED, ("se", 5))
    header = parse_h265_slice(nal, CODING, PICTURE)
    assert (header.kind, header.poc_lsb, header.qp) == (H265SliceKind.P, 7, 31)


def test_dependent_slice_segment_has_no_quantiser() -> None:
    picture = replace(PICTURE, dependent_slices=True)
    with pytest.raises(BitstreamError, match="dependent"):
        parse_h265_slice(_slice(("1", 0), ("ue", 0), ("1", 1), ("5", 3), P), CODING, picture)
    nal = _slice(("1", 0), ("ue", 0), ("1", 0), ("5", 3), P, *FROM_SPS, *PREDICTED, ("se", 5))
    assert parse_h265_slice(nal, CODING, picture).qp == 31


def test_list_modifications_are_skipped() -> None:
    picture = replace(PICTURE, lists_modification=True)
    changed = (("1", 0), ("1", 1), ("1", 1), ("ue", 0))
    nal = _slice(*FIRST, P, *FROM_SPS, *changed, ("se", -5))
    assert parse_h265_slice(nal, CODING, picture).qp == 21
    alone = _slice(*FIRST, P, ("8", 7), ("1", 1), ("1", 0), *PREDICTED, ("se", -5))
    assert parse_h265_slice(alone, CODING, picture).qp == 21


@pytest.mark.parametrize(
    ("fields", "keyword"),
    [
        ((("1", 1), ("ue", 4), P), "parameter set 4"),
        ((*FIRST, ("ue", 3)), "slice_type 3"),
        ((*FIRST, P, ("8", 7), ("1", 0), ("1", 0), ("ue", 9), ("ue", 8)), "reference pictures"),
        ((*FIRST, P, ("8", 7), ("1", 0), ("1", 1), ("ue", 2)), "fewer than 3"),
        ((*FIRST, P, *FROM_SPS, ("1", 1), ("ue", 15)), "num_ref_idx_active"),
        ((*FIRST, P, *FROM_SPS), "bits"),
    ],
)
def test_slice_values_out_of_range_are_refused(
    fields: tuple[tuple[str, int], ...], keyword: str
) -> None:
    with pytest.raises(BitstreamError, match=keyword):
        parse_h265_slice(_slice(*fields), CODING, PICTURE)


@pytest.mark.parametrize("nal", [b"", b"\2", SPS, b"\3\1" + bytes(20), b"\2\x09" + bytes(20)])
def test_other_nal_units_are_no_slice(nal: bytes) -> None:
    with pytest.raises(BitstreamError, match="slice"):
        parse_h265_slice(nal, CODING, PICTURE)


def test_unknown_reference_picture_set_is_refused() -> None:
    three = replace(CODING, ref_pic_sets=CODING.ref_pic_sets * 2)
    coding = replace(three, ref_pic_sets=three.ref_pic_sets[:3])
    nal = _slice(*FIRST, P, ("8", 7), ("1", 1), ("2", 3), *PREDICTED, ("se", 5))
    with pytest.raises(BitstreamError, match="set 3"):
        parse_h265_slice(nal, coding, PICTURE)


def test_wrong_or_truncated_parameter_sets_are_refused() -> None:
    for parse, nal, other in ((parse_h265_slice_context, SPS, PPS), (parse_h265_pps, PPS, SPS)):
        for bad in (b"", other, nal[:4]):
            with pytest.raises(BitstreamError):
                parse(bad)


def test_screen_content_profile_is_not_supported() -> None:
    screens = SPS[:3] + bytes((SPS[3] & 0xE0 | 9,)) + SPS[4:]
    with pytest.raises(BitstreamError, match="screen"):
        parse_h265_slice_context(screens)


def test_quantiser_is_none_if_sps_and_pps_differ() -> None:
    nal = (CORPUS / "h265-slices-p.slice").read_bytes()
    assert H265QpReader(SPS, PPS).qp(nal) is not None
    bits = BitWriter()
    bits.ue(0)
    bits.ue(1)  # of sequence parameter set 1
    rest = 8 * len(PPS[2:]) - 2
    bits.u(rest, int.from_bytes(PPS[2:], "big") & ((1 << rest) - 1))
    other = PPS[:2] + bits.to_bytes()
    assert parse_h265_pps(other).sps_id == 1
    for sps, pps in ((SPS, b""), (b"", PPS), (SPS, other)):
        reader = H265QpReader(sps, pps)
        assert reader.qp(nal) is None
