"""Key frames at which browsers can start playback.

Chromium starts only at IDR pictures, which some cameras send rarely or once a session. Our decoder
can also start at recovery points (open GOPs, intra refresh). If IDR pictures are frequent, playback
starts only at those; else pictures are transcoded from a recovery point on.
"""

from kilocam.media.bitstream import h264_nal_kind, is_idr, is_picture
from kilocam.media.rtsp import AccessUnit, UnitKind

MAX_IDR_DISTANCE_US = 15_000_000
"""Other key frames are ignored for this time after an IDR picture."""


class StartPoints:
    """Selects the key frames of one run at which playback can start; call it in their order."""

    def __init__(self) -> None:
        self._idr_us: int | None = None

    def accepts(self, at_us: int, *, idr: bool) -> bool:
        """Whether playback can start here; without an IDR picture this needs transcoding."""
        if idr:
            self._idr_us = at_us
        return idr or self._idr_us is None or at_us - self._idr_us >= MAX_IDR_DISTANCE_US


def is_browser_start(unit: AccessUnit) -> bool:
    """Whether every browser can start at a key frame; its first units are enough to tell."""
    if unit.kind is not UnitKind.H264 or is_idr(unit.units):
        return True
    return not any(is_picture(h264_nal_kind(nal)) for nal in unit.units)
