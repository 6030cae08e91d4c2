"""Writes the format parameters (`a=fmtp`) for the packets of `packetize.py`."""

from base64 import b64encode
from collections.abc import Iterable, Sequence

from kilocam.media.bitstream import H264NalKind, h264_nal_kind, h265_nal_kind
from kilocam.media.rtsp.depacketize_h265 import H265_SPROPS


def h264_fmtp(parameter_sets: Sequence[bytes]) -> str:
    """The `a=fmtp` parameters of an H.264 track (RFC 6184 section 8.1)."""
    sps = next((unit for unit in parameter_sets if h264_nal_kind(unit) == H264NalKind.SPS), b"")
    if len(sps) < 4:
        return "packetization-mode=1"
    profile, sets = sps[1:4].hex().upper(), _base64(parameter_sets)
    return f"packetization-mode=1; profile-level-id={profile}; sprop-parameter-sets={sets}"


def h265_fmtp(parameter_sets: Sequence[bytes]) -> str:
    """The `a=fmtp` parameters of an H.265 track (RFC 7798 section 7.1)."""
    sets = (
        (name, [unit for unit in parameter_sets if h265_nal_kind(unit) == kind])
        for name, kind in H265_SPROPS.items()
    )
    return "; ".join(f"{name}={_base64(units)}" for name, units in sets)


def aac_fmtp(config: bytes) -> str:
    """The `a=fmtp` parameters of an AAC track (RFC 3640 section 3.3.6)."""
    return (
        "streamtype=5; profile-level-id=1; mode=AAC-hbr; sizelength=13; indexlength=3; "
        f"indexdeltalength=3; config={config.hex().upper()}"
    )


def _base64(units: Iterable[bytes]) -> str:
    return ",".join(b64encode(unit).decode() for unit in units)
