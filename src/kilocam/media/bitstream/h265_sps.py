"""H.265 sequence parameter sets (section 7.3.2.2.1).

MP4 and decoders need the first fields. Slice headers need later ones, after the parts that differ
most between cameras (scaling lists, long-term references: quirk 31). So there are two parsers, and
an error in the later fields does not affect the first.
"""

from dataclasses import dataclass

from kilocam.media.bitstream.bit_reader import BitReader
from kilocam.media.bitstream.errors import BitstreamError
from kilocam.media.bitstream.h264_nal import unescape
from kilocam.media.bitstream.h265_nal import H265NalKind, h265_nal_kind, is_h265_base
from kilocam.media.bitstream.h265_ref_pic_sets import RefPicSet, read_ref_pic_set

_PROFILE_BYTES = 12
"""general_profile_space to general_level_idc (section 7.3.3)."""
_FIRST_FIELDS_BYTES = 200
"""Number of bytes that contain the first fields, with seven sub-layers."""
_MAX_BYTES = 2048
_MAX_SIDE = 16_888
"""Maximum width and height in luma samples at level 6.2: the root of 8 x 35,651,584 (section
A.4.1)."""
_MAX_SETS = 64
MAX_LONG_TERM = 32


@dataclass(frozen=True, slots=True, kw_only=True)
class H265Sps:
    """The first fields of an H.265 sequence parameter set."""

    profile: bytes
    """The general profile, tier and level, in the format of the decoder configuration record."""
    sub_layers: int
    nested: bool
    id: int
    chroma_format: int
    separate_planes: bool
    coded_width: int
    """Size in luma samples before cropping."""
    coded_height: int
    width: int
    """Size in pixels after cropping."""
    height: int
    luma_bits: int
    chroma_bits: int


@dataclass(frozen=True, slots=True, kw_only=True)
class H265SliceContext:
    """The fields of an SPS that slice headers need."""

    sps_id: int
    separate_planes: bool
    chroma: bool
    """Whether ChromaArrayType is not 0, so that luma and chroma are coded together."""
    poc_lsb_bits: int
    address_bits: int
    """Number of bits of slice_segment_address."""
    offsets: bool
    """sample_adaptive_offset_enabled_flag."""
    ref_pic_sets: tuple[RefPicSet, ...]
    long_term: bool
    """long_term_ref_pics_present_flag."""
    long_term_used: tuple[bool, ...]
    """used_by_curr_pic_lt_sps_flag of each long-term picture in the SPS."""
    temporal_mvp: bool


def parse_h265_sps(nal: bytes) -> H265Sps:
    """Parse the first fields of an SPS.

    Raises:
        BitstreamError: it is not an SPS, is truncated, or has a value out of range.
    """
    return _parse_first_fields(nal, _FIRST_FIELDS_BYTES)[0]


def h265_reorder_frames(nal: bytes) -> int:
    """sps_max_num_reorder_pics of the highest sub-layer.

    Raises:
        BitstreamError: it is not an SPS, is truncated, or has a value out of range.
    """
    sps, bits = _parse_first_fields(nal, _MAX_BYTES)
    bits.ue()  # log2_max_pic_order_cnt_lsb_minus4
    bits.skip_codes(3 * (sps.sub_layers - 1 if bits.flag() else 0) + 1)
    return bits.ue()


def parse_h265_slice_context(nal: bytes) -> H265SliceContext:
    """Parse an SPS up to sps_temporal_mvp_enabled_flag.

    Raises:
        BitstreamError: it is not an SPS, is truncated, or has a value out of range. Screen content
            profiles are not supported, because their slices depend on later fields.
    """
    sps, bits = _parse_first_fields(nal, _MAX_BYTES)
    if sps.profile[0] & 31 in (9, 11):
        raise BitstreamError("H.265 screen content coding is not supported")
    if (poc_lsb_bits := 4 + bits.ue()) > 16:
        raise BitstreamError(f"H.265 picture order of {poc_lsb_bits} bits; 16 is the limit")
    bits.skip_codes(3 * (sps.sub_layers if bits.flag() else 1))  # buffering, reordering, latency
    smallest = 3 + bits.ue()
    largest = smallest + bits.ue()
    if largest > 6:
        raise BitstreamError(f"H.265 coding blocks of 2^{largest}; 2^6 is the limit")
    bits.skip_codes(4)  # transform blocks, their depths
    if bits.flag() and bits.flag():
        skip_scaling_lists(bits)
    bits.u(1)  # amp_enabled_flag
    offsets = bits.flag()
    if bits.flag():  # pcm_enabled_flag
        bits.u(8)
        bits.skip_codes(2)
        bits.u(1)
    ref_pic_sets = _read_ref_pic_sets(bits)
    long_term = bits.flag()
    return H265SliceContext(
        sps_id=sps.id,
        separate_planes=sps.separate_planes,
        chroma=sps.chroma_format != 0 and not sps.separate_planes,
        poc_lsb_bits=poc_lsb_bits,
        address_bits=(_blocks(sps, 1 << largest) - 1).bit_length(),
        offsets=offsets,
        ref_pic_sets=ref_pic_sets,
        long_term=long_term,
        long_term_used=_read_long_term_flags(bits, poc_lsb_bits) if long_term else (),
        temporal_mvp=bits.flag(),
    )


def skip_scaling_lists(bits: BitReader) -> None:
    """scaling_list_data(), section 7.3.4."""
    for size in range(4):
        for _ in range(0, 6, 3 if size == 3 else 1):
            if not bits.flag():  # copy of another list
                bits.ue()
                continue
            bits.skip_codes((size > 1) + min(64, 16 << 2 * size))


def _parse_first_fields(nal: bytes, max_bytes: int) -> tuple[H265Sps, BitReader]:
    """Parse the first fields; the reader continues after them, up to `max_bytes` bytes."""
    if not is_h265_base(nal) or h265_nal_kind(nal) != H265NalKind.SPS:
        raise BitstreamError("not an H.265 sequence parameter set")
    data = unescape(nal[2:max_bytes])
    reader = BitReader(data)
    reader.u(4)  # sps_video_parameter_set_id
    more_layers, nested = reader.u(3), reader.flag()
    profile = data[1 : 1 + _PROFILE_BYTES]
    reader.u(8 * _PROFILE_BYTES)
    _skip_sub_layers(reader, more_layers)
    sps_id, chroma_format = reader.ue(), reader.ue()
    if chroma_format > 3:
        raise BitstreamError(f"H.265 chroma_format_idc {chroma_format} does not exist")
    separate = chroma_format == 3 and reader.flag()
    coded_width, coded_height = width, height = reader.ue(), reader.ue()
    across = 2 if chroma_format in (1, 2) else 1
    down = 2 if chroma_format == 1 else 1
    if reader.flag():
        left, right, top, bottom = reader.ue(), reader.ue(), reader.ue(), reader.ue()
        width -= across * (left + right)
        height -= down * (top + bottom)
    if not (0 < width <= _MAX_SIDE and 0 < height <= _MAX_SIDE):
        raise BitstreamError(f"H.265 picture size {width}x{height} is out of range")
    luma_bits, chroma_bits = 8 + reader.ue(), 8 + reader.ue()
    if max(luma_bits, chroma_bits) > 16:
        raise BitstreamError(f"H.265 samples of {luma_bits} and {chroma_bits} bits do not exist")
    sps = H265Sps(
        profile=profile,
        sub_layers=more_layers + 1,
        nested=nested,
        id=sps_id,
        chroma_format=chroma_format,
        separate_planes=separate,
        coded_width=coded_width,
        coded_height=coded_height,
        width=width,
        height=height,
        luma_bits=luma_bits,
        chroma_bits=chroma_bits,
    )
    return sps, reader


def _skip_sub_layers(reader: BitReader, count: int) -> None:
    """Skip profiles and levels of the lower sub-layers (section 7.3.3)."""
    present = [(reader.flag(), reader.flag()) for _ in range(count)]
    if count:
        reader.u(2 * (8 - count))
    for profile, level in present:
        reader.u(88 * profile + 8 * level)


def _read_ref_pic_sets(bits: BitReader) -> tuple[RefPicSet, ...]:
    if (count := bits.ue()) > _MAX_SETS:
        raise BitstreamError(f"{count} H.265 reference picture sets; {_MAX_SETS} is the limit")
    sets: list[RefPicSet] = []
    for _ in range(count):
        sets.append(read_ref_pic_set(bits, sets, in_slice=False))
    return tuple(sets)


def _read_long_term_flags(bits: BitReader, poc_lsb_bits: int) -> tuple[bool, ...]:
    if (count := bits.ue()) > MAX_LONG_TERM:
        raise BitstreamError(f"{count} H.265 long-term pictures; {MAX_LONG_TERM} is the limit")
    return tuple(bool(bits.u(poc_lsb_bits + 1) & 1) for _ in range(count))


def _blocks(sps: H265Sps, side: int) -> int:
    """Number of coding tree blocks in a picture."""
    return -(-sps.coded_width // side) * -(-sps.coded_height // side)
