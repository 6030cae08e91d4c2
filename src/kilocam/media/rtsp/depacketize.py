"""Interface of all depacketizers, which convert RTP payloads to access units.

Also holds the depacketizer for codecs with independent packets, and for unknown codecs.
"""

import re
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Protocol

from kilocam.media.bitstream import BitstreamError, join_avcc, opus_samples

_PAYLOAD_TYPE = re.compile(r"^\d+\s+")
_G723_FRAME_BYTES = (24, 20, 4, 1)
"""Size in bytes of a G.723.1 frame, indexed by the lowest two bits of its first byte: high rate,
low rate, comfort noise, nothing to send."""
_G723_FRAME_TICKS = 240


class UnitKind(StrEnum):
    """Format of an access unit's bytes."""

    H264 = "h264"
    """H.264 NAL units without start codes."""
    H265 = "h265"
    """H.265 NAL units without start codes."""
    JPEG = "jpeg"
    """One JPEG file."""
    MPEG4 = "mpeg4"
    """One picture of MPEG-4 part 2, with start codes."""
    AAC = "aac"
    """One AAC frame without header."""
    PCMU = "pcmu"
    """G.711 µ-law, one byte per sample."""
    PCMA = "pcma"
    """G.711 A-law, one byte per sample."""
    G722 = "g722"
    """G.722, one byte for two samples."""
    G723 = "g723"
    """One frame of G.723.1."""
    G726 = "g726"
    """G.726, 2 to 5 bits per sample depending on the track's codec."""
    L16 = "l16"
    """Uncompressed 16-bit samples, big-endian."""
    PCM = "pcm"
    """Uncompressed 16-bit samples, little-endian. No standard has this format (quirk 25)."""
    OPUS = "opus"
    """One Opus packet."""
    RAW = "raw"
    """One RTP payload of an unsupported codec."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AccessUnit:
    """A picture or a piece of audio as the camera sent it."""

    track: int
    kind: UnitKind
    ts: int
    """When to present the unit: its RTP timestamp, extended beyond 32 bits."""
    units: tuple[bytes, ...]
    key: bool
    """Whether decoding can start here."""
    damaged: bool = False
    """Whether packets are missing in this unit or before it, or its end is unknown.

    A key frame that is known to be complete is not damaged by packets lost before it.
    """
    parameter_sets: tuple[bytes, ...] = ()
    """The current parameter sets. For video: SPS and PPS (and VPS), with each key frame and each
    change. For AAC: an AudioSpecificConfig with the track's first unit. With each key frame of
    MPEG-4 part 2: its configuration; of JPEG: its frame header."""

    @property
    def data(self) -> bytes:
        """The bytes in the form of MP4 samples, which decoders take."""
        if self.kind in (UnitKind.H264, UnitKind.H265):
            return join_avcc(self.units)
        return b"".join(self.units)


class Depacketizer(Protocol):
    """Combines the payloads of one track, in order, to access units."""

    def push(self, payload: bytes, ts: int, *, marker: bool, lost: int) -> list[AccessUnit]:
        """Add the next packet; `lost` is the number of packets missing before it."""

    def settle(self) -> list[AccessUnit]:
        """Return units that are certainly complete, although no later packet has confirmed it."""

    def flush(self) -> list[AccessUnit]:
        """Return the remaining units; the next packet may start anywhere."""


class RawDepacketizer:
    """Creates one access unit per packet: for G.711, G.722, G.726, L16, Opus and unknown codecs.

    Packet loss damages no unit that decodes independently. It is visible in the timestamps, and so
    is silence that was not sent. The marker bit is ignored, as it only marks speech after silence.

    Args:
        track: index of the track.
        key: value of `key` for all units; True if each unit decodes independently.
        kind: format of the packets.
    """

    __slots__ = ("_key", "_kind", "_track")

    def __init__(self, track: int, *, key: bool, kind: UnitKind = UnitKind.RAW) -> None:
        self._track = track
        self._key = key
        self._kind = kind

    def push(
        self,
        payload: bytes,
        ts: int,
        *,
        marker: bool,  # noqa: ARG002 - the protocol's signature
        lost: int,
    ) -> list[AccessUnit]:
        """Return the packet as one access unit; nothing if it is empty."""
        if not payload:
            return []
        is_invalid = self._kind is UnitKind.OPUS and not _is_opus(payload)
        unit = AccessUnit(
            track=self._track,
            kind=self._kind,
            ts=ts,
            units=(payload,),
            key=self._key,
            damaged=is_invalid or (lost > 0 and not self._key),
        )
        return [unit]

    def settle(self) -> list[AccessUnit]:
        """Return nothing, because `push` holds no unit back."""
        return []

    def flush(self) -> list[AccessUnit]:
        """Return nothing, because `push` holds no unit back."""
        return []


class G723Depacketizer(RawDepacketizer):
    """Creates one access unit per frame of G.723.1 (RFC 3551 section 4.5.3).

    Dahua's cameras also send the short frames of comfort noise (quirk 33).
    """

    __slots__ = ()

    def __init__(self, track: int) -> None:
        super().__init__(track, key=True, kind=UnitKind.G723)

    def push(self, payload: bytes, ts: int, *, marker: bool, lost: int) -> list[AccessUnit]:
        """Split a packet into its frames; a frame that is cut off is marked as damaged."""
        units: list[AccessUnit] = []
        pos = 0
        while pos < len(payload):
            end = pos + _G723_FRAME_BYTES[payload[pos] & 3]
            at = ts + len(units) * _G723_FRAME_TICKS
            (unit,) = super().push(payload[pos:end], at, marker=marker, lost=lost)
            units.append(replace(unit, damaged=True) if end > len(payload) else unit)
            pos = end
        return units


def _is_opus(packet: bytes) -> bool:
    try:
        opus_samples(packet)
    except BitstreamError:
        return False
    return True


def format_parameters(fmtp: str) -> dict[str, str]:
    """Parse the parameters of an SDP `a=fmtp` line. The payload type in front is optional."""
    pairs = (part.partition("=") for part in _PAYLOAD_TYPE.sub("", fmtp.strip()).split(";"))
    return {name.strip().lower(): value.strip() for name, _, value in pairs if name.strip()}
