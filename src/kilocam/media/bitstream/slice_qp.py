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
from typing import NamedTuple

from kilocam.media.bitstream.errors import BitstreamError
from kilocam.media.bitstream.h264_pps import parse_h264_pps
from kilocam.media.bitstream.h264_slice import h264_slice_qp
from kilocam.media.bitstream.h264_sps import parse_h264_sps
from kilocam.media.bitstream.h265_pps import parse_h265_pps
from kilocam.media.bitstream.h265_slice import parse_h265_slice
from kilocam.media.bitstream.h265_sps import parse_h265_slice_context

_ESCAPE = b"\x00\x00\x03"
_LAYOUT_BYTES = 16
_LAYOUT_BITS = 8 * _LAYOUT_BYTES
_PACKED_BYTES = 2 * _LAYOUT_BYTES + 1
_H264_LAYOUTS = 4
"""Number of cached layouts. An encoder has one or two, which differ in the number of reference
pictures."""
_H265_LAYOUTS = 8
"""Number of cached layouts; a pyramid of B slices has one for each of its levels."""
_P, _B, _I = range(3)
_KIND = {"1": _P, "010": _B, "011": _I, "00110": _P, "00111": _B, "0001000": _I}
"""Codes of slice_type 0, 1, 2, 5, 6 and 7, the only ones that cameras send."""
_IDR = 5


class _HeaderLayout(NamedTuple):
    """Position of the QP in slices with this layout, within the first 16 bytes."""

    mask: int
    """Mask of all bits before the QP, without fields of fixed width."""
    pattern: int
    width: int
    """Number of bits from the QP on."""
    rest: int
    """Mask of the bits from the QP on."""


def _plain_start(head: bytes) -> tuple[int, int]:
    """The first 16 bytes as a number, and how many of its last bits are only padding.

    The bytes end at the first emulation prevention. In a quiet scene many slices have one right
    after their header, or are shorter than 16 bytes.
    """
    start = head[:_LAYOUT_BYTES]
    if 3 in start and (at := start.find(_ESCAPE)) >= 0:  # one byte first: it is faster
        start = start[: at + 2]
    padding = _LAYOUT_BITS - 8 * len(start)
    return int.from_bytes(start, "big") << padding, padding


class SliceHeaderCache:
    """The last layouts found.

    Args:
        max_layouts: maximum number of layouts.
    """

    __slots__ = ("_layouts", "_max_layouts", "packed")

    def __init__(self, max_layouts: int) -> None:
        self._max_layouts = max_layouts
        self._layouts: list[_HeaderLayout] = []
        self.packed = b""
        """The layouts for compiled code: mask, pattern, and one byte with the QP's position."""

    def code(self, head: bytes) -> int | None:
        """The Exp-Golomb code of a header's QP; None if the layout is unknown."""
        bits, padding = _plain_start(head)
        for mask, pattern, width, rest in self._layouts:
            if bits & mask == pattern:
                bits &= rest
                after = 2 * bits.bit_length() - width - 1  # bits after the code
                return (bits >> after) - 1 if after >= padding else None
        return None

    def learn(self, head: bytes, end: int, values: Iterable[tuple[int, int]]) -> None:
        """Add a layout, unless it is too long or has emulation prevention before the QP.

        Args:
            head: the start of the slice.
            end: position of the QP in bits.
            values: position and width of each field of fixed width.
        """
        start, padding = _plain_start(head)
        if end >= _LAYOUT_BITS - padding:
            return
        width = _LAYOUT_BITS - end
        rest = (1 << width) - 1
        mask = (1 << _LAYOUT_BITS) - 1 - rest
        for at, bits in values:
            mask &= ~(((1 << bits) - 1) << (_LAYOUT_BITS - at - bits))
        pattern = start & mask
        if (mask, pattern, width, rest) in self._layouts:
            return  # only the QP itself could not be read
        self._layouts = [
            _HeaderLayout(mask, pattern, width, rest),
            *self._layouts[: self._max_layouts - 1],
        ]
        packed = ((mask << _LAYOUT_BITS | pattern) << 8 | end).to_bytes(_PACKED_BYTES, "big")
        self.packed = packed + self.packed[: _PACKED_BYTES * (self._max_layouts - 1)]


class H264QpReader:
    """Reads 26 + pic_init_qp_minus26 + slice_qp_delta.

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

    @property
    def known_layouts(self) -> tuple[int, bytes]:
        """The QP to which slices add theirs, and `SliceHeaderCache.packed`."""
        return (self._init_qp, self._layouts.packed) if self._plain else (0, b"")

    def qp(self, head: bytes) -> int | None:
        """The QP of a slice, or None; `head` holds at least its first 40 bytes."""
        if self._plain:
            code = self._layouts.code(head)
            if code is not None:
                return self._qp_of_code(code)
            qp = self._read_common_header(head)
            if qp is not None:
                return qp
        if self._sps is None or self._pps is None:
            return None
        try:
            return h264_slice_qp(head, self._sps, self._pps)
        except BitstreamError:
            return None

    def _qp_of_code(self, code: int) -> int:
        return self._init_qp + ((code + 1) >> 1 if code & 1 else -(code >> 1))

    def _read_common_header(self, head: bytes) -> int | None:
        """The QP of a common header; None if the full parser is needed.

        Beyond the end of the data, a search raises ValueError and a flag IndexError.
        """
        plain = head.replace(_ESCAPE, b"\x00\x00")
        try:
            first = head[0]
            # The 1 in front of the NAL unit's header preserves the leading zero bits.
            bits = f"{int.from_bytes(plain[:64], 'big') | 1 << 8 * min(len(plain), 64):b}"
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
            if end > len(bits):
                return None
            code = int(bits[one:end], 2) - 1
        except ValueError, IndexError, KeyError:
            return None
        values = ((frame_num - 1, self._frame_num_bits), (lsb - 1, self._lsb_bits))
        self._layouts.learn(head, pos - 1, values)
        return self._qp_of_code(code)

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
            for values in (2, 4) if self._chroma else (2,):
                pos += 1
                if bits[pos - 1] == "1":
                    for _ in range(values):
                        pos = 2 * find("1", pos) - pos + 1
        return pos


class H265QpReader:
    """Reads 26 + init_qp_minus26 + slice_qp_delta.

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

    @property
    def known_layouts(self) -> tuple[int, bytes]:
        """The QP to which slices add theirs, and `SliceHeaderCache.packed`."""
        return (self._pps.init_qp, self._layouts.packed) if self._pps is not None else (0, b"")

    def qp(self, head: bytes) -> int | None:
        """The QP of a slice, or None; `head` holds at least its first 64 bytes."""
        if self._context is None or self._pps is None:
            return None
        code = self._layouts.code(head)
        if code is not None:
            return self._pps.init_qp + ((code + 1) >> 1 if code & 1 else -(code >> 1))
        try:
            header = parse_h265_slice(head, self._context, self._pps)
        except BitstreamError:
            return None
        order = (header.poc_lsb_at, self._context.poc_lsb_bits)
        self._layouts.learn(head, header.qp_at, (order,))
        return header.qp
