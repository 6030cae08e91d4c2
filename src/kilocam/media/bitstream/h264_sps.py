"""H.264 sequence parameter sets (sections 7.3.2.1.1 and E.1): picture size, order, timing."""

from contextlib import suppress
from dataclasses import dataclass, replace

from kilocam.media.bitstream.bit_reader import BitReader
from kilocam.media.bitstream.errors import BitstreamError
from kilocam.media.bitstream.h264_nal import H264NalKind, h264_nal_kind, unescape

_MAX_BYTES = 1024
"""Maximum number of bytes read; a parameter set with all scaling lists has about 500."""

_WITH_CHROMA = frozenset({100, 110, 122, 244, 44, 83, 86, 118, 128, 138, 139, 134, 135})
_INTRA_PROFILES = frozenset({44, 86, 100, 110, 122, 244})
_MAX_MACROBLOCKS = 1055
"""Maximum width and height in macroblocks at level 6.2 (table A-1): Sqrt(MaxFS * 8)."""
_MAX_DPB_MBS = {
    9: 396, 10: 396, 11: 900, 12: 2376, 13: 2376, 20: 2376, 21: 4752, 22: 8100, 30: 8100,
    31: 18000, 32: 20480, 40: 32768, 41: 32768, 42: 34816, 50: 110400, 51: 184320, 52: 184320,
    60: 696320, 61: 696320, 62: 696320,
}  # fmt: skip
_ASPECTS = (
    (0, 0), (1, 1), (12, 11), (10, 11), (16, 11), (40, 33), (24, 11), (20, 11), (32, 11),
    (80, 33), (18, 11), (15, 11), (64, 33), (160, 99), (4, 3), (3, 2), (2, 1),
)  # fmt: skip
_EXTENDED_SAR = 255


@dataclass(frozen=True, slots=True, kw_only=True)
class H264Vui:
    """Video usability information; fields missing in the stream are None."""

    sar: tuple[int, int] | None = None
    """Width and height of a sample; None if unspecified, which means square."""
    timing: tuple[int, int] | None = None
    """num_units_in_tick and time_scale; a frame lasts 2 x units / scale seconds."""
    fixed_frame_rate: bool = False
    max_reorder: int | None = None
    max_buffering: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class H264Sps:
    """A sequence parameter set."""

    profile: int
    constraints: int
    level: int
    id: int
    chroma_format: int
    separate_planes: bool
    bit_depth: int
    chroma_bit_depth: int
    frame_num_bits: int
    poc_type: int
    poc_lsb_bits: int
    delta_pic_order_always_zero: bool
    max_ref_frames: int
    frame_mbs_only: bool
    width_mbs: int
    height_map_units: int
    width: int
    """Size in pixels after cropping."""
    height: int
    vui: H264Vui
    cropped_left_or_top: bool = False

    @property
    def chroma_array_type(self) -> int:
        """ChromaArrayType, section 7.4.2.1.1."""
        return 0 if self.separate_planes else self.chroma_format

    @property
    def frame_rate(self) -> float | None:
        """Frames per second; None if the stream has no valid timing."""
        if self.vui.timing is None:
            return None
        units, scale = self.vui.timing
        return scale / (2 * units) if units and scale else None

    @property
    def display_size(self) -> tuple[int, int]:
        """Width and height with square pixels; the sample aspect ratio scales the width."""
        across, down = self.vui.sar or (1, 1)
        return round(self.width * across / down), self.height

    @property
    def reorder_frames(self) -> int:
        """Maximum number of frames that are sent before a frame but displayed after it.

        This is the value of the VUI, or 0 if the stream cannot reorder. Otherwise it is the size of
        the decoded picture buffer (section E.2.1), but less than the number of reference frames.
        Encoders reorder around reference frames, and one of these is already displayed.
        """
        if self.vui.max_reorder is not None:
            return self.vui.max_reorder
        intra_only = self.constraints & 0x10 and self.profile in _INTRA_PROFILES
        if self.poc_type == 2 or self.profile == 66 or intra_only:
            return 0
        frame_mbs = self.width_mbs * self.height_map_units * (1 if self.frame_mbs_only else 2)
        fits = _MAX_DPB_MBS.get(self.level, _MAX_DPB_MBS[62]) // frame_mbs
        return max(0, min(self.max_ref_frames - 1, fits, 16))


def parse_h264_sps(nal: bytes) -> H264Sps:
    """Parse a sequence parameter set.

    Some cameras send a truncated or invalid VUI; it is dropped. Bytes after the end (Reolink) are
    ignored.

    Raises:
        BitstreamError: it is not an SPS, is truncated, or has a value out of range.
    """
    if not nal or h264_nal_kind(nal) != H264NalKind.SPS:
        raise BitstreamError("not a sequence parameter set")
    bits = BitReader(unescape(nal[1:_MAX_BYTES]))
    sps = read_up_to_vui(bits)
    return replace(sps, vui=_vui(bits))


def read_up_to_vui(bits: BitReader) -> H264Sps:
    """Read the fields before `vui_parameters_present_flag`.

    Raises:
        BitstreamError: the fields are truncated, or a value is out of range.
    """
    profile, constraints, level = bits.u(8), bits.u(8), bits.u(8)
    sps_id = bits.bounded("seq_parameter_set_id", 31)
    chroma_format, separate, depth, chroma_depth = _chroma(bits, profile)
    frame_num_bits = bits.bounded("log2_max_frame_num_minus4", 12) + 4
    poc_type, poc_lsb_bits, always_zero = _order(bits)
    max_ref_frames = bits.bounded("max_num_ref_frames", 32)
    bits.u(1)  # gaps_in_frame_num_value_allowed_flag
    width_mbs = bits.bounded("pic_width_in_mbs_minus1", _MAX_MACROBLOCKS) + 1
    map_units = bits.bounded("pic_height_in_map_units_minus1", _MAX_MACROBLOCKS) + 1
    frame_mbs_only = bits.flag()
    if not frame_mbs_only:
        bits.u(1)  # mb_adaptive_frame_field_flag
    bits.u(1)  # direct_8x8_inference_flag
    height = map_units * 16 * (1 if frame_mbs_only else 2)
    chroma_array_type = 0 if separate else chroma_format
    across, down, shifted = _cropping(bits, chroma_array_type, frame_mbs_only=frame_mbs_only)
    if across >= width_mbs * 16 or down >= height:
        raise BitstreamError("frame cropping leaves no picture")
    return H264Sps(
        profile=profile,
        constraints=constraints,
        level=level,
        id=sps_id,
        chroma_format=chroma_format,
        separate_planes=separate,
        bit_depth=depth,
        chroma_bit_depth=chroma_depth,
        frame_num_bits=frame_num_bits,
        poc_type=poc_type,
        poc_lsb_bits=poc_lsb_bits,
        delta_pic_order_always_zero=always_zero,
        max_ref_frames=max_ref_frames,
        frame_mbs_only=frame_mbs_only,
        width_mbs=width_mbs,
        height_map_units=map_units,
        width=width_mbs * 16 - across,
        height=height - down,
        vui=H264Vui(),
        cropped_left_or_top=shifted,
    )


def _chroma(bits: BitReader, profile: int) -> tuple[int, bool, int, int]:
    """Read chroma_format_idc, separate_colour_plane_flag and bit depths; skip scaling lists."""
    if profile not in _WITH_CHROMA:
        return 1, False, 8, 8
    chroma_format = bits.bounded("chroma_format_idc", 3)
    separate = chroma_format == 3 and bits.flag()
    depth = bits.bounded("bit_depth_luma_minus8", 6) + 8
    chroma_depth = bits.bounded("bit_depth_chroma_minus8", 6) + 8
    bits.u(1)  # qpprime_y_zero_transform_bypass_flag
    if bits.flag():
        _skip_scaling_lists(bits, 12 if chroma_format == 3 else 8)
    return chroma_format, separate, depth, chroma_depth


def _skip_scaling_lists(bits: BitReader, lists: int) -> None:
    """Skip scaling lists; the first six have 16 entries (section 7.3.2.1.1.1)."""
    for index in range(lists):
        if not bits.flag():
            continue
        scale = 8
        for _ in range(16 if index < 6 else 64):
            scale = (scale + bits.se()) & 0xFF
            if scale == 0:  # the other entries repeat the last one
                break


def _order(bits: BitReader) -> tuple[int, int, bool]:
    poc_type = bits.bounded("pic_order_cnt_type", 2)
    if poc_type == 0:
        lsb_bits = bits.bounded("log2_max_pic_order_cnt_lsb_minus4", 12) + 4
        return poc_type, lsb_bits, False
    if poc_type == 2:
        return poc_type, 0, False
    always_zero = bits.flag()
    bits.skip_codes(2)  # offset_for_non_ref_pic, offset_for_top_to_bottom_field
    bits.skip_codes(bits.bounded("num_ref_frames_in_pic_order_cnt_cycle", 255))
    return poc_type, 0, always_zero


def _cropping(
    bits: BitReader, chroma_array_type: int, *, frame_mbs_only: bool
) -> tuple[int, int, bool]:
    """Pixels cropped across and down, and whether the origin moves (equations 7-19 to 7-22)."""
    if not bits.flag():
        return 0, 0, False
    left, right, top, bottom = bits.ue(), bits.ue(), bits.ue(), bits.ue()
    unit_across = 2 if chroma_array_type in (1, 2) else 1
    unit_down = (2 if chroma_array_type == 1 else 1) * (1 if frame_mbs_only else 2)
    return (left + right) * unit_across, (top + bottom) * unit_down, left + top > 0


def _vui(bits: BitReader) -> H264Vui:
    """As much of it as can be read."""
    vui = H264Vui()
    with suppress(BitstreamError):
        if bits.flag():
            vui = read_vui_head(bits)
            skip_hrd_parameters(bits)
            reorder, buffering = _restriction(bits)
            vui = replace(vui, max_reorder=reorder, max_buffering=buffering)
    return vui


def read_vui_head(bits: BitReader) -> H264Vui:
    """Read the fields before the HRD parameters."""
    sar = _aspect(bits) if bits.flag() else None
    if bits.flag():  # overscan_info_present_flag
        bits.u(1)
    if bits.flag():  # video_signal_type_present_flag
        _skip_video_signal(bits)
    if bits.flag():  # chroma_loc_info_present_flag
        bits.skip_codes(2)
    timing, fixed = None, False
    if bits.flag():
        timing, fixed = (bits.u(32), bits.u(32)), bits.flag()
    return H264Vui(sar=sar, timing=timing, fixed_frame_rate=fixed)


def _aspect(bits: BitReader) -> tuple[int, int] | None:
    idc = bits.u(8)
    sar = (bits.u(16), bits.u(16)) if idc == _EXTENDED_SAR else (0, 0)
    if idc < len(_ASPECTS):
        sar = _ASPECTS[idc]
    return sar if all(sar) else None


def _skip_video_signal(bits: BitReader) -> None:
    bits.u(4)  # video_format, video_full_range_flag
    if bits.flag():
        bits.u(24)  # colour primaries, transfer characteristics, matrix coefficients


def skip_hrd_parameters(bits: BitReader) -> None:
    """Skip both sets of HRD parameters, up to `bitstream_restriction_flag`."""
    nal_hrd, vcl_hrd = _skip_hrd(bits), _skip_hrd(bits)
    if nal_hrd or vcl_hrd:
        bits.u(1)  # low_delay_hrd_flag
    bits.u(1)  # pic_struct_present_flag


def _restriction(bits: BitReader) -> tuple[int | None, int | None]:
    """Read max_num_reorder_frames and max_dec_frame_buffering."""
    if not bits.flag():
        return None, None
    bits.u(1)  # motion_vectors_over_pic_boundaries_flag
    bits.skip_codes(4)  # max_bytes_per_pic_denom ... log2_max_mv_length_vertical
    reorder, buffering = bits.ue(), bits.ue()
    if reorder > min(buffering, 16):
        return None, None
    return reorder, buffering


def _skip_hrd(bits: BitReader) -> bool:
    """Skip one set; returns whether it is present."""
    if not bits.flag():
        return False
    count = bits.bounded("cpb_cnt_minus1", 31) + 1
    bits.u(8)  # bit_rate_scale, cpb_size_scale
    for _ in range(count):
        bits.skip_codes(2)
        bits.u(1)
    bits.u(20)  # lengths of three delays and of the time offset
    return True
