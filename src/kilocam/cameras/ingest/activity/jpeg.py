"""Recognises the pictures of Motion JPEG (RFC 2435) at which reading can begin."""

from kilocam.cameras.ingest.activity.frame_complexity import (
    KEY,
    OTHER,
    ActivityMeter,
)
from kilocam.media.rtsp.depacketize_jpeg import is_jpeg_start

KEY_SPACING_S = 1.9
"""Each picture is a key frame, but each marked one begins a window and survives thinning. So a
piece is marked only if it ends this long after the last mark: 2 s, less some jitter."""
_HEAD_BYTES = 16


class JpegKeyFrames(ActivityMeter):
    """An `ActivityMeter` without samples, as the size of a picture does not show change."""

    __slots__ = ()

    def continues(self, head: bytes) -> bool:
        """See `ActivityMeter`; the fragment offset tells."""
        return any(head[1:4])

    def classify(self, data: bytes, body: int, end: int) -> int:
        """See `ActivityMeter`."""
        return KEY if is_jpeg_start(data[body : min(end, body + _HEAD_BYTES)]) else OTHER
