"""Names of a camera's sub stream in the log and on the queue (`docs/design/analysis.md`)."""

from dataclasses import replace
from enum import StrEnum

from kilocam.core.ids import CameraKey
from kilocam.core.types.footage import GopRef

SUB_STREAM_SUFFIX = ".sub"
"""Follows the camera's id in the log. No id has a dot, so it never names another camera."""
ANALYSIS_KEEP_US = 3_901_000_000
"""Retention of a sub stream that is only analysed; windows wait for an hour at most. The log gives
no other footage this value, so the name of a file shows that it holds nothing else."""
ANALYSED_CODECS = frozenset({"h264", "h265", "jpeg", "mp4v-es"})
"""Video codecs that analysis can decode."""
MAX_KEY_FRAME_DISTANCE_US = 30_000_000
"""A window that is further from its key frame is not analysed."""
_CODEC_SUFFIX = "/sub"


class StreamFit(StrEnum):
    """How a sub stream shows the main stream's picture; users see these values."""

    SAME = "same"
    SQUEEZED = "squeezed"
    """All of it, with another aspect ratio."""
    CROPPED = "cropped"
    LETTERBOXED = "letterboxed"
    """All of it and more, mostly black bars."""


def sub_stream_key(key: CameraKey) -> CameraKey:
    """The name of a camera's sub stream in the log."""
    return CameraKey(key.tenant, key.camera + SUB_STREAM_SUFFIX)


def is_sub_stream(key: CameraKey) -> bool:
    """Whether a name in the log is that of a sub stream, not of a camera."""
    return key.camera.endswith(SUB_STREAM_SUFFIX)


def camera_of(key: CameraKey) -> CameraKey:
    """The camera to which a name in the log belongs."""
    return CameraKey(key.tenant, key.camera.removesuffix(SUB_STREAM_SUFFIX))


def describe_stream(key: CameraKey) -> str:
    """A name in the log, for messages."""
    return f"{camera_of(key)} (sub stream)" if is_sub_stream(key) else str(key)


def to_camera_window(ref: GopRef) -> GopRef:
    """A window of a sub stream as a window of its camera, with the codec `h264/sub` or the like."""
    camera = ref.camera.removesuffix(SUB_STREAM_SUFFIX)
    return replace(ref, camera=camera, codec=ref.codec + _CODEC_SUFFIX)


def window_stream(ref: GopRef) -> tuple[str, bool]:
    """The codec of a camera's window, and whether the window is of its sub stream."""
    return ref.codec.removesuffix(_CODEC_SUFFIX), ref.codec.endswith(_CODEC_SUFFIX)
