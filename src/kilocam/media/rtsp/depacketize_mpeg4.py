"""Depacketizer for MPEG-4 part 2 video (RFC 6416 section 5)."""

from dataclasses import replace

from kilocam.media.bitstream import BitstreamError
from kilocam.media.bitstream.mpeg4_video import (
    START_CODE,
    VOP_START,
    is_mpeg4_key,
    mpeg4_config,
    parse_mpeg4_layer,
    split_mpeg4_pictures,
)
from kilocam.media.rtsp.depacketize import AccessUnit, UnitKind, format_parameters
from kilocam.media.rtsp.depacketize_nal import MAX_ACCESS_UNIT

_MAX_HEADER_BYTES = 4096
_MAX_PICTURES = 256
"""Maximum number of pictures into which one packet is split."""
_CLOCK_RATE = 90_000


def mpeg4_parameter_sets(fmtp: str) -> tuple[bytes, ...]:
    """The configuration from `config=` in the SDP; empty if missing or invalid."""
    try:
        config = mpeg4_config(bytes.fromhex(format_parameters(fmtp).get("config", "").strip("\"'")))
    except ValueError:
        return ()
    return (config,) if config else ()


def is_mpeg4_key_start(payload: bytes) -> bool:
    """Whether an RTP payload begins an I-frame, or holds only the configuration before one."""
    if not payload.startswith(START_CODE):
        return False
    return is_mpeg4_key(payload) if VOP_START in payload else bool(mpeg4_config(payload))


class Mpeg4Depacketizer:
    """Creates one access unit per picture, with the headers that were sent before it.

    A picture ends at a marker bit, a new timestamp or the next start code. Headers belong to the
    following picture, whatever their marker bit and timestamp. Small pictures may share a packet,
    as GStreamer sends them; their times then come from their own headers (section 5.1).

    Args:
        track: index of the track.
        fmtp: SDP parameters.
    """

    __slots__ = ("_damaged", "_data", "_has_picture", "_is_after_loss", "_sets", "_track", "_ts")

    def __init__(self, track: int, fmtp: str = "") -> None:
        self._track = track
        self._sets = mpeg4_parameter_sets(fmtp)
        self._data = bytearray()
        self._ts = 0
        self._has_picture = self._damaged = False
        self._is_after_loss = False
        """An earlier picture is missing, which matters unless this one is a key frame."""

    def push(self, payload: bytes, ts: int, *, marker: bool, lost: int) -> list[AccessUnit]:
        """Add the next packet, and return the pictures that it completes."""
        begins = payload.startswith(START_CODE)
        out: list[AccessUnit] = []
        if self._has_picture:
            self._damaged |= lost > 0
            if begins or ts != self._ts:
                out = self._finish()
        if not self._has_picture:
            self._is_after_loss |= lost > 0
            if len(self._data) > _MAX_HEADER_BYTES or (lost and not begins):
                self._data.clear()
            if not begins and not self._data:  # the rest of a picture whose start is missing
                self._is_after_loss |= bool(payload)
                return out
        self._data += payload
        self._ts = ts
        self._has_picture = self._has_picture or VOP_START in self._data
        if self._has_picture and (marker or len(self._data) > MAX_ACCESS_UNIT):
            self._damaged |= not marker
            out += self._finish()
        return out

    def settle(self) -> list[AccessUnit]:
        """Return nothing, because `push` holds no complete picture back."""
        return []

    def flush(self) -> list[AccessUnit]:
        """Return the unfinished picture, if there is one, marked as damaged."""
        self._damaged = self._has_picture
        out = self._finish() if self._has_picture else []
        self._data.clear()
        return out

    def _finish(self) -> list[AccessUnit]:
        pictures = split_mpeg4_pictures(bytes(self._data), _MAX_PICTURES)
        units = [self._unit(picture) for picture in pictures]
        self._data.clear()
        self._has_picture = self._damaged = False
        if len(units) == 1:
            return units
        try:
            offsets = parse_mpeg4_layer(b"".join(self._sets)).offsets(pictures, _CLOCK_RATE)
        except BitstreamError:
            offsets = list(range(len(units)))
        return [replace(unit, ts=unit.ts + by) for unit, by in zip(units, offsets, strict=True)]

    def _unit(self, data: bytes) -> AccessUnit:
        key = is_mpeg4_key(data)
        if config := mpeg4_config(data[:_MAX_HEADER_BYTES]):
            self._sets = (config,)
        unit = AccessUnit(
            track=self._track,
            kind=UnitKind.MPEG4,
            ts=self._ts,
            units=(data,),
            key=key,
            damaged=self._damaged or (self._is_after_loss and not key),
            parameter_sets=self._sets if key else (),
        )
        self._is_after_loss = False
        return unit
