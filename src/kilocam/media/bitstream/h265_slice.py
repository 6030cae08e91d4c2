"""H.265 slice segment headers up to the quantiser (section 7.3.6.1)."""

from dataclasses import dataclass
from enum import IntEnum

from kilocam.media.bitstream.bit_reader import BitReader
from kilocam.media.bitstream.errors import BitstreamError
from kilocam.media.bitstream.h264_nal import unescape
from kilocam.media.bitstream.h265_nal import (
    H265NalKind,
    h265_nal_kind,
    is_h265_base,
    is_h265_picture,
)
from kilocam.media.bitstream.h265_pps import H265Pps
from kilocam.media.bitstream.h265_ref_pic_sets import read_ref_pic_set
from kilocam.media.bitstream.h265_sps import MAX_LONG_TERM, H265SliceContext

_MAX_BYTES = 1024
"""Maximum number of bytes read; a header with all tables has about 300."""
_IRAP = range(16, 24)
_IDR = (H265NalKind.IDR_W_RADL, H265NalKind.IDR_N_LP)
_MAX_REFS = 15


class H265SliceKind(IntEnum):
    """slice_type (table 7-7)."""

    B = 0
    P = 1
    I = 2  # noqa: E741 - the specification's name


@dataclass(frozen=True, slots=True, kw_only=True)
class H265SliceHeader:
    """A slice segment header."""

    nal_kind: int
    first: bool
    """Whether this is the first segment of its picture."""
    kind: H265SliceKind
    poc_lsb: int
    poc_lsb_at: int
    """Bit position of `poc_lsb` in the data without emulation prevention."""
    qp: int
    qp_at: int
    """Bit position of slice_qp_delta, counted in the same way."""


def parse_h265_slice(nal: bytes, context: H265SliceContext, pps: H265Pps) -> H265SliceHeader:
    """Parse a slice segment header; the first bytes are enough (about 40 without weights).

    Raises:
        BitstreamError: it is not a slice, depends on an earlier segment, is truncated, refers to
            another PPS, or has a value out of range.
    """
    if not is_h265_base(nal) or not is_h265_picture(h265_nal_kind(nal)):
        raise BitstreamError("not an H.265 slice of the base layer")
    nal_kind = h265_nal_kind(nal)
    bits = BitReader(unescape(nal[:_MAX_BYTES]))
    size = bits.left
    bits.u(16)
    first = bits.flag()
    if nal_kind in _IRAP:
        bits.u(1)  # no_output_of_prior_pics_flag
    pps_id = bits.ue()
    if pps_id != pps.id:
        raise BitstreamError(f"the slice refers to picture parameter set {pps_id}, not {pps.id}")
    if not first:
        if pps.dependent_slices and bits.flag():
            raise BitstreamError("a dependent H.265 slice segment has no quantiser of its own")
        bits.u(context.address_bits)
    bits.u(pps.extra_bits)
    if (kind := bits.ue()) > H265SliceKind.I:
        raise BitstreamError(f"H.265 slice_type {kind} does not exist")
    bits.u(pps.output_flag + 2 * context.separate_planes)
    poc_lsb_at, poc_lsb, used_refs, temporal_mvp = size - bits.left, 0, 0, False
    if nal_kind not in _IDR:
        poc_lsb = bits.u(context.poc_lsb_bits)
        used_refs = _count_used_refs(bits, context)
        temporal_mvp = context.temporal_mvp and bits.flag()
    if context.offsets:
        bits.u(1 + context.chroma)
    if kind != H265SliceKind.I:
        bipred = kind == H265SliceKind.B
        _skip_prediction(bits, context, pps, used_refs, bipred=bipred, temporal_mvp=temporal_mvp)
    return H265SliceHeader(
        nal_kind=nal_kind,
        first=first,
        kind=H265SliceKind(kind),
        poc_lsb=poc_lsb,
        poc_lsb_at=poc_lsb_at,
        qp_at=size - bits.left,
        qp=pps.init_qp + bits.se(),
    )


def _count_used_refs(bits: BitReader, context: H265SliceContext) -> int:
    """Skip the reference picture sets; return NumPicTotalCurr."""
    sets = context.ref_pic_sets
    if not bits.flag():  # short_term_ref_pic_set_sps_flag
        ref_pic_set = read_ref_pic_set(bits, sets, in_slice=True)
    else:
        index = bits.u((len(sets) - 1).bit_length()) if sets else 0
        if index >= len(sets):
            raise BitstreamError(f"H.265 reference picture set {index} does not exist")
        ref_pic_set = sets[index]
    used = sum(used for _, used in ref_pic_set)
    return used + _count_used_long_term(bits, context) if context.long_term else used


def _count_used_long_term(bits: BitReader, context: H265SliceContext) -> int:
    """Skip the long-term pictures; return how many of them are used."""
    sps_flags = context.long_term_used
    from_sps = bits.ue() if sps_flags else 0
    count = from_sps + bits.ue()
    if count > MAX_LONG_TERM:
        raise BitstreamError(f"{count} H.265 long-term pictures; {MAX_LONG_TERM} is the limit")
    used = 0
    for number in range(count):
        if number < from_sps:
            index = bits.u((len(sps_flags) - 1).bit_length())
            if index >= len(sps_flags):
                raise BitstreamError(f"H.265 long-term picture {index} does not exist")
            used += sps_flags[index]
        else:
            used += bits.u(context.poc_lsb_bits + 1) & 1
        if bits.flag():
            bits.ue()  # delta_poc_msb_cycle_lt
    return used


def _skip_prediction(
    bits: BitReader,
    context: H265SliceContext,
    pps: H265Pps,
    used_refs: int,
    *,
    bipred: bool,
    temporal_mvp: bool,
) -> None:
    """Skip the reference lists and weights of P and B slices."""
    refs = [pps.refs_l0, pps.refs_l1] if bipred else [pps.refs_l0]
    if bits.flag():  # num_ref_idx_active_override_flag
        refs = [bits.ue() + 1 for _ in refs]
    if max(refs) > _MAX_REFS:
        raise BitstreamError("H.265 num_ref_idx_active_minus1 is out of range")
    if pps.lists_modification and used_refs > 1:
        for count in refs:
            if bits.flag():
                bits.u(count * (used_refs - 1).bit_length())
    if bipred:
        bits.u(1)  # mvd_l1_zero_flag
    if pps.cabac_init:
        bits.u(1)
    if temporal_mvp:
        from_l1 = bipred and not bits.flag()  # collocated_from_l0_flag
        if refs[from_l1] > 1:
            bits.ue()  # collocated_ref_idx
    if pps.weighted_bipred if bipred else pps.weighted:
        _skip_weights(bits, refs, chroma=context.chroma)
    bits.ue()  # five_minus_max_num_merge_cand


def _skip_weights(bits: BitReader, refs: list[int], *, chroma: bool) -> None:
    """Skip pred_weight_table(), section 7.3.6.3."""
    bits.skip_codes(2 if chroma else 1)
    for count in refs:
        luma = bits.u(count).bit_count()
        chroma_flags = bits.u(count) if chroma else 0
        bits.skip_codes(2 * luma + 4 * chroma_flags.bit_count())
