"""H.265 depacketizer (RFC 7798); `depacketize_nal.py` has the code shared with H.264.

Packets with decoding order numbers pass through `decoding_order.py` first.
"""

from collections.abc import Sequence
from functools import lru_cache

from kilocam.media.bitstream import (
    BitstreamError,
    H265NalKind,
    h265_nal_kind,
    is_h265_base,
    is_h265_first_slice,
    is_h265_key,
    is_h265_leading,
    is_h265_picture,
    is_irap,
    parse_h265_sps,
)
from kilocam.media.rtsp.depacketize import AccessUnit, UnitKind, format_parameters
from kilocam.media.rtsp.depacketize_nal import (
    MAX_ACCESS_UNIT,
    NalDepacketizer,
    split_aggregate,
    sprop_nals,
)

_AGGREGATE, _FRAGMENT, _PACI = 48, 49, 50
H265_SPROPS = {
    "sprop-vps": H265NalKind.VPS,
    "sprop-sps": H265NalKind.SPS,
    "sprop-pps": H265NalKind.PPS,
}
"""SDP parameters of H.265 and the parameter set type in each (RFC 7798 section 7.1)."""


def has_decoding_order_numbers(fmtp: str) -> bool:
    """Whether an H.265 medium's packets hold DONL fields (RFC 7798 sections 4.4.1 and 7.1)."""
    difference = format_parameters(fmtp).get("sprop-max-don-diff", "")
    return difference.isdecimal() and difference.strip("0") != ""


def is_h265_key_start(payload: bytes) -> bool:
    """Whether an RTP payload starts the access unit of an H.265 key frame.

    This is true for a VPS, an SPS or a slice of an IRAP picture, alone or in an aggregation packet.
    It is also true for the first fragment of such a slice.
    """
    if len(payload) < 3:
        return False
    kind = h265_nal_kind(payload)
    if kind == _FRAGMENT:
        return payload[2] & 0x80 != 0 and is_irap(payload[2] & 63)
    if kind == _AGGREGATE:
        return any(_starts_key_frame(nal) for nal in split_aggregate(payload, 2))
    return _starts_key_frame(payload)


def _starts_key_frame(nal: bytes) -> bool:
    kind = h265_nal_kind(nal)
    return is_irap(kind) or kind in (H265NalKind.VPS, H265NalKind.SPS)


@lru_cache(maxsize=256)  # each connection reads the same SDP again
def h265_parameter_sets(fmtp: str) -> tuple[bytes, ...]:
    """VPS, SPS and PPS from an SDP (RFC 7798 section 7.1).

    Some are missing, invalid or Annex B (quirk 26). Unless all three types are readable, the result
    is empty.
    """
    parameters = format_parameters(fmtp)
    sets: list[bytes] = []
    for name, kind in H265_SPROPS.items():
        nals = sprop_nals(parameters.get(name, ""))
        found = [nal for nal in nals if _is_readable(nal, kind)]
        if not found:
            return ()
        sets += found
    return tuple(sets)


def _is_readable(nal: bytes, kind: int) -> bool:
    if not is_h265_base(nal) or h265_nal_kind(nal) != kind:
        return False
    try:
        return kind != H265NalKind.SPS or parse_h265_sps(nal).width > 0
    except BitstreamError:
        return False


class H265Depacketizer(NalDepacketizer):
    """Combines H.265 NAL units to access units.

    Args:
        track: index of the track.
        fmtp: SDP parameters, for `sprop-vps`, `sprop-sps` and `sprop-pps`.
        max_bytes: a larger access unit is returned early and marked as damaged (quirk 32).
    """

    __slots__ = ()

    unit_kind = UnitKind.H265
    header_bytes = 2
    set_kinds = (H265NalKind.VPS, H265NalKind.SPS, H265NalKind.PPS)
    # A lost VPS does no harm: for a single layer the SPS repeats its content (7.3.2.2.1).
    key_start_kinds = (H265NalKind.DELIMITER, H265NalKind.VPS, H265NalKind.SPS)
    aggregate, fragment = _AGGREGATE, _FRAGMENT
    kind = staticmethod(h265_nal_kind)
    is_picture = staticmethod(is_h265_picture)
    is_leading = staticmethod(is_h265_leading)
    is_first_slice = staticmethod(is_h265_first_slice)

    def __init__(self, track: int, fmtp: str = "", *, max_bytes: int = MAX_ACCESS_UNIT) -> None:
        super().__init__(track, h265_parameter_sets(fmtp), max_bytes=max_bytes)

    def _add_payload(self, payload: bytes, out: list[AccessUnit]) -> None:
        """Ignore PACI packets (RFC 7798 section 4.4.4) and treat their content as lost."""
        if h265_nal_kind(payload) == _PACI:
            self.ignored += 1
            self._damaged = True
        else:
            super()._add_payload(payload, out)

    @staticmethod
    def header_of(fragment: bytes) -> bytes:
        """Rebuild a NAL unit's header from its first fragment (RFC 7798 section 4.4.3)."""
        return bytes((fragment[0] & 0x81 | (fragment[2] & 63) << 1, fragment[1]))

    @staticmethod
    def is_nal(nal: bytes) -> bool:
        """Whether this is a base-layer NAL unit.

        Types from 48 on are RTP packet types (RFC 7798).
        """
        return is_h265_base(nal) and h265_nal_kind(nal) < _AGGREGATE

    @staticmethod
    def is_later_slice(nal: bytes) -> bool:
        """Whether this is a slice, but not its picture's first.

        A truncated slice counts as later.
        """
        return is_h265_picture(h265_nal_kind(nal)) and nal[2:3] < b"\x80"

    @staticmethod
    def is_key(nals: Sequence[bytes]) -> bool:
        """Whether decoding can start here: only at an IRAP picture, not at a recovery point."""
        return is_h265_key(nals)
