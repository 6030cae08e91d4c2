"""Reads the quantiser (QP) of H.264 and H.265 slices from their first bytes.

A recorder does this about 2000 times a second. So there are three steps, and the first one is
nearly always enough:

1. Compare the header with known layouts. An encoder uses few of them. If all bits except fields of
   fixed width, such as the frame number, match an earlier header, the QP is at the same position.
2. For H.264, convert the header to a string of "0" and "1" and skip each field with one search. An
   Exp-Golomb code at `pos` whose first 1 is at `i` ends at `2 * i - pos + 1` (H.264 section 9.1).
3. Use the full parser for rare headers.
"""

from collections.abc import Iterable
from operator import and_

from kilocam.media.bitstream.errors import BitstreamError
from kilocam.media.bitstream.h264_pps import parse_h264_pps
from kilocam.media.bitstream.h264_slice import h264_slice_qp
from kilocam.media.bitstream.h264_sps import parse_h264_sps
from kilocam.media.bitstream.h265_pps import parse_h265_pps
from kilocam.media.bitstream.h265_slice import parse_h265_slice
from kilocam.media.bitstream.h265_sps import parse_h265_slice_context

_ESCAPE = b"\x00\x00\x03"
_LAYOUT_BYTES = 16
"""A layout is kept only if the QP stands within these first bytes of the slice."""
_MAX_CODE_ZEROS = 16
"""No quantiser has an Exp-Golomb code with more leading zeros."""
_H264_LAYOUTS = 4
"""Number of cached layouts. An encoder has one or two, which differ in the number of reference
pictures."""
_H265_LAYOUTS = 8
"""Number of cached layouts; a pyramid of B slices has one for each of its levels."""
_P, _B, _I = range(3)
_KIND = {"1": _P, "010": _B, "011": _I, "00110": _P, "00111": _B, "0001000": _I}
"""Codes of slice_type 0, 1, 2, 5, 6 and 7, the only ones that cameras send."""
_IDR = 5


class _HeaderLayout:
    """The bits that slice headers of one kind have before their QP."""

    __slots__ = ("mask", "pattern", "qp_at")

    def __init__(self, mask: bytes, pattern: bytes, qp_at: int) -> None:
        self.mask = mask
        """Has a 1 for each bit before the QP, except in fields that change from frame to frame."""
        self.pattern = pattern
        """The values of the bits in `mask`."""
        self.qp_at = qp_at
        """Position of the QP in bits."""

    def matches(self, head: bytes, size: int) -> bool:
        """Whether the first `size` bytes of a slice begin with this layout."""
        mask, pattern = self.mask, self.pattern
        if len(mask) > size:
            return False
        for at in range(len(mask)):  # noqa: SIM110 - a generator would not be compiled to a loop
            if head[at] & mask[at] != pattern[at]:
                return False
        return True


def _plain_size(head: bytes) -> int:
    """The number of bytes before the first emulation prevention byte, at most `_LAYOUT_BYTES`.

    In a quiet scene many slices have such a byte right after their header.
    """
    size = min(len(head), _LAYOUT_BYTES)
    for at in range(2, size):
        if head[at] == 3 and head[at - 1] == 0 and head[at - 2] == 0:
            return at
    return size


def _golomb_code(head: bytes, at: int, end: int) -> int | None:
    """The Exp-Golomb code at bit `at` (H.264 section 9.1); None if it reaches beyond bit `end`."""
    zeros = 0
    while at < end and not head[at >> 3] >> (7 - (at & 7)) & 1:
        zeros, at = zeros + 1, at + 1
    if zeros > _MAX_CODE_ZEROS or at + zeros >= end:
        return None
    value = 0
    for bit in range(at, at + zeros + 1):
        value = value << 1 | head[bit >> 3] >> (7 - (bit & 7)) & 1
    return value - 1


def _signed(code: int) -> int:
    """The value of a signed Exp-Golomb code (H.264 section 9.1.1)."""
    return (code + 1) >> 1 if code & 1 else -(code >> 1)


class SliceHeaderCache:
    """Remembers where the QP stands in the last kinds of slice headers, to spare parsing them.

    Args:
        max_layouts: maximum number of layouts.
    """

    __slots__ = ("_layouts", "_max_layouts")

    def __init__(self, max_layouts: int) -> None:
        self._max_layouts = max_layouts
        self._layouts: list[_HeaderLayout] = []

    def code(self, head: bytes) -> int | None:
        """The Exp-Golomb code of a header's QP; None if the layout is unknown."""
        size = _plain_size(head)
        for layout in self._layouts:
            if layout.matches(head, size):
                return _golomb_code(head, layout.qp_at, 8 * size)
        return None

    def learn(self, head: bytes, qp_at: int, counters: Iterable[tuple[int, int]]) -> None:
        """Add a layout, unless it is too long or has emulation prevention before the QP.

        Args:
            head: the start of the slice.
            qp_at: position of the QP in bits.
            counters: position and width in bits of each field that changes from frame to frame.
        """
        size = _plain_size(head)
        if qp_at >= 8 * size:
            return
        for layout in self._layouts:
            if layout.matches(head, size):
                return  # only the QP itself could not be read
        changing = {bit for at, width in counters for bit in range(at, at + width)}
        mask = bytearray((qp_at + 7) // 8)
        for bit in set(range(qp_at)) - changing:
            mask[bit >> 3] |= 0x80 >> (bit & 7)
        pattern = bytes(map(and_, head, mask, strict=False))
        newest = _HeaderLayout(bytes(mask), pattern, qp_at)
        self._layouts = [newest, *self._layouts[: self._max_layouts - 1]]


class H264QpReader:
    """Reads the quantiser of H.264 slices: 26 + pic_init_qp_minus26 + slice_qp_delta.

    Args:
        sps: the SPS as a NAL unit.
        pps: the PPS as a NAL unit. If one of the two is unreadable, every result is None.
    """

    __slots__ = (
        "_cabac", "_chroma", "_frame_num_bits", "_frames_only", "_init_qp", "_layouts",
        "_lsb_bits", "_plain", "_pps", "_pps_code", "_refs", "_sps", "_two_deltas", "_weighted",
    )  # fmt: skip

    def __init__(self, sps: bytes, pps: bytes) -> None:
        self._plain = False
        self._sps = self._pps = None
        self._layouts = SliceHeaderCache(_H264_LAYOUTS)
        try:
            sequence, picture = parse_h264_sps(sps), parse_h264_pps(pps)
        except BitstreamError:
            return
        self._sps, self._pps = sequence, picture
        self._plain = not (
            sequence.separate_planes
            or picture.redundant_pictures
            or (sequence.poc_type == 1 and not sequence.delta_pic_order_always_zero)
        )
        code = f"{picture.id + 1:b}"
        self._pps_code = "0" * (len(code) - 1) + code
        self._frames_only = sequence.frame_mbs_only
        self._frame_num_bits = sequence.frame_num_bits
        self._lsb_bits = sequence.poc_lsb_bits
        self._two_deltas = picture.bottom_field_order and sequence.poc_type == 0
        self._refs = picture.refs_l0
        self._weighted = (picture.weighted, picture.weighted_bipred == 1, False)
        self._chroma = sequence.chroma_array_type != 0
        self._cabac = picture.cabac
        self._init_qp = picture.init_qp

    def qp(self, head: bytes) -> int | None:
        """The QP of a slice, or None; `head` holds at least its first 40 bytes."""
        if self._plain:
            code = self._layouts.code(head)
            if code is not None:
                return self._init_qp + _signed(code)
            qp = self._read_common_header(head)
            if qp is not None:
                return qp
        if self._sps is None or self._pps is None:
            return None
        try:
            return h264_slice_qp(head, self._sps, self._pps)
        except BitstreamError:
            return None

    def _read_common_header(self, head: bytes) -> int | None:
        """The QP of a common header; None if the full parser is needed.

        Beyond the end of the data, a search raises ValueError and a flag IndexError.
        """
        plain = head.replace(_ESCAPE, b"\x00\x00")
        try:
            first = head[0]
            # The 1 in front of the NAL unit's header preserves the leading zero bits.
            bits = format(int.from_bytes(b"\1" + plain[:64]), "b")
            find = bits.index
            pos = 2 * find("1", 9) - 8  # first_mb_in_slice
            end = 2 * find("1", pos) - pos + 1
            kind = _KIND[bits[pos:end]]
            pos = end + len(self._pps_code)
            if bits[end:pos] != self._pps_code:
                return None
            frame_num = pos
            pos += self._frame_num_bits
            if not self._frames_only:
                if bits[pos] == "1":  # field_pic_flag
                    return None
                pos += 1
            if first & 31 == _IDR:
                pos = 2 * find("1", pos) - pos + 1
            lsb = pos
            pos += self._lsb_bits
            if self._two_deltas:
                pos = 2 * find("1", pos) - pos + 1
            if kind != _I:
                pos = self._skip_references(bits, pos, kind)
            if first & 0x60:
                if first & 31 == _IDR:
                    pos += 2
                elif bits[pos] == "1":  # adaptive_ref_pic_marking_mode_flag
                    return None
                else:
                    pos += 1
            if kind != _I and self._cabac:
                pos = 2 * find("1", pos) - pos + 1
            one = find("1", pos)
            end = 2 * one - pos + 1
            if end > len(bits) or one - pos > _MAX_CODE_ZEROS:
                return None
            code = int(bits[one:end], 2) - 1
        except (ValueError, IndexError, KeyError):  # fmt: skip  # Cython needs the parentheses
            return None
        counters = ((frame_num - 1, self._frame_num_bits), (lsb - 1, self._lsb_bits))
        self._layouts.learn(head, pos - 1, counters)
        return self._init_qp + _signed(code)

    def _skip_references(self, bits: str, pos: int, kind: int) -> int:
        """Position after the reference lists and weights."""
        find = bits.index
        refs = self._refs
        if kind == _B:
            if self._weighted[_B]:
                raise ValueError  # the full parser handles explicit weights of both lists
            pos += 1
        pos += 1
        if bits[pos - 1] == "1":  # num_ref_idx_active_override_flag
            one = find("1", pos)
            end = 2 * one - pos + 1
            refs = int(bits[one:end], 2)
            pos = 2 * find("1", end) - end + 1 if kind == _B else end
        for _ in range(kind + 1):
            pos += 1
            if bits[pos - 1] == "0":  # ref_pic_list_modification_flag
                continue
            end = 2 * find("1", pos) - pos + 1
            while bits[pos:end] != "00100":  # modification_of_pic_nums_idc 3 ends the list
                pos = 2 * find("1", end) - end + 1
                end = 2 * find("1", pos) - pos + 1
            pos = end
        return self._skip_weights(bits, pos, refs) if self._weighted[kind] else pos

    def _skip_weights(self, bits: str, pos: int, refs: int) -> int:
        """Position after the weights of a P slice."""
        find = bits.index
        pos = 2 * find("1", pos) - pos + 1
        if self._chroma:
            pos = 2 * find("1", pos) - pos + 1
        for _ in range(refs):
            for values in [2, 4] if self._chroma else [2]:
                pos += 1
                if bits[pos - 1] == "1":
                    for _ in range(values):
                        pos = 2 * find("1", pos) - pos + 1
        return pos


class H265QpReader:
    """Reads the quantiser of H.265 slices: 26 + init_qp_minus26 + slice_qp_delta.

    Args:
        sps: the SPS as a NAL unit.
        pps: the PPS as a NAL unit. If one of the two is unreadable, every result is None.
    """

    __slots__ = ("_context", "_layouts", "_pps")

    def __init__(self, sps: bytes, pps: bytes) -> None:
        self._layouts = SliceHeaderCache(_H265_LAYOUTS)
        self._context = self._pps = None
        try:
            context, picture = parse_h265_slice_context(sps), parse_h265_pps(pps)
        except BitstreamError:
            return
        if picture.sps_id == context.sps_id:
            self._context, self._pps = context, picture

    def qp(self, head: bytes) -> int | None:
        """The QP of a slice, or None; `head` holds at least its first 64 bytes."""
        if self._context is None or self._pps is None:
            return None
        code = self._layouts.code(head)
        if code is not None:
            return self._pps.init_qp + _signed(code)
        try:
            header = parse_h265_slice(head, self._context, self._pps)
        except BitstreamError:
            return None
        order = (header.poc_lsb_at, self._context.poc_lsb_bits)
        self._layouts.learn(head, header.qp_at, (order,))
        return header.qp
