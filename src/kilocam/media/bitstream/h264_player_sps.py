"""Changes an SPS for players: adds a reorder limit and, for live view, a long frame duration.

Most cameras omit `bitstream_restriction`. Then a decoder must expect as much reordering as its
buffer allows. It shows the first picture only when the buffer is full (H.264 sections C.4.5.3 and
E.2.1).
"""

from functools import lru_cache

from kilocam.media.bitstream.bit_reader import BitReader, BitWriter
from kilocam.media.bitstream.errors import BitstreamError
from kilocam.media.bitstream.h264_nal import escape, unescape
from kilocam.media.bitstream.h264_sps import read_up_to_vui, read_vui_head, skip_hrd_parameters

_MAX_BYTES = 1024
_FLAGS_BEFORE_TIMING, _FLAGS_AFTER_TIMING = 4, 3
"""Number of VUI flags before and after the timing, for a VUI without other fields."""
_TIMING_BITS = 66
_TIME_SCALE = 8
"""A frame may last 2 / 8 s. GStreamer uses this duration instead of the one in the MP4 file. With a
short duration, players such as GNOME Web stop at each gap after a skipped picture."""
_MAX_MV = 16
"""Default of log2_max_mv_length."""


@lru_cache(maxsize=1024)  # cameras repeat the SPS with each key frame
def player_sps(sps: bytes, *, live: bool = False) -> bytes:
    """Convert an SPS for players; one that is not completely readable stays unchanged."""
    if len(sps) > _MAX_BYTES:
        return sps
    data = unescape(sps[1:])
    size = len(data) * 8
    bits = BitReader(data)
    out = BitWriter()

    def copy(start: int, end: int) -> None:
        out.u(end - start, int.from_bytes(data, "big") >> (size - end) & (1 << end - start) - 1)

    try:
        found = read_up_to_vui(bits)
        before_vui = size - bits.left
        has_vui = bits.flag()
        if has_vui:
            has_timing = read_vui_head(bits).timing is not None
            after_head = size - bits.left
            skip_hrd_parameters(bits)
            before_limit = size - bits.left
            has_limit = bits.flag()
    except BitstreamError:
        return sps
    copy(0, before_vui)
    out.u(1, 1)  # vui_parameters_present_flag
    if has_vui:
        timing_bits = _TIMING_BITS if has_timing else 1
        copy(before_vui + 1, after_head - timing_bits)
    else:
        out.u(_FLAGS_BEFORE_TIMING, 0)
    if live:
        out.u(1, 1)  # timing_info_present_flag
        out.u(32, 1)  # num_units_in_tick
        out.u(32, _TIME_SCALE)
        out.u(1, 0)  # fixed_frame_rate_flag
    elif has_vui:
        copy(after_head - timing_bits, after_head)
    else:
        out.u(1, 0)
    if has_vui:
        copy(after_head, before_limit)
        if has_limit:
            copy(before_limit, size)
            return sps[:1] + escape(out.to_bytes())
    else:
        out.u(_FLAGS_AFTER_TIMING, 0)
    out.u(1, 1)  # bitstream_restriction_flag
    out.u(1, 1)  # motion_vectors_over_pic_boundaries_flag
    reorder = found.reorder_frames
    for value in (0, 0, _MAX_MV, _MAX_MV, reorder, max(found.max_ref_frames, reorder)):
        out.ue(value)
    out.u(1, 1)  # rbsp_stop_one_bit
    return sps[:1] + escape(out.to_bytes())
