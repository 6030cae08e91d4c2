"""Code that several packages share: ids, times, settings, camera rules, errors and small tools.

Code that only one package needs belongs there. Start reading at `types/footage.py`.
"""

from kilocam.core.clock import Clock, SystemClock, now_us
from kilocam.core.confidence_interval import wilson_interval
from kilocam.core.errors import ConfigError, KilocamError
from kilocam.core.ids import CameraKey, check_id, make_timed_id, parse_timed_id
from kilocam.core.retry import CircuitBreaker, RetryDelay
from kilocam.core.spans import merge_spans
from kilocam.core.types.camera_url import (
    AMBIGUOUS_URL_HINT,
    LOCAL_SCHEMES,
    REMOTE_SCHEMES,
    SITE_SCHEME,
    is_ambiguous_url,
    is_loopback,
    redact_camera_url,
    redact_url_paths,
    url_login,
    url_scheme,
)
from kilocam.core.types.footage import (
    CameraSession,
    Detection,
    Gap,
    GapCause,
    GopRef,
    GopRefs,
    Piece,
    PieceFlag,
    Span,
    StreamPosition,
    Track,
    Window,
)
from kilocam.core.types.gstreamer_pipeline import (
    URL_PLACEHOLDER,
    GStreamerElement,
    GStreamerPipeline,
)
from kilocam.core.units import (
    format_duration,
    format_time,
    parse_duration,
    parse_retry_after,
    parse_size,
    parse_time,
)

__all__ = [
    "AMBIGUOUS_URL_HINT",
    "LOCAL_SCHEMES",
    "REMOTE_SCHEMES",
    "SITE_SCHEME",
    "URL_PLACEHOLDER",
    "CameraKey",
    "CameraSession",
    "CircuitBreaker",
    "Clock",
    "ConfigError",
    "Detection",
    "GStreamerElement",
    "GStreamerPipeline",
    "Gap",
    "GapCause",
    "GopRef",
    "GopRefs",
    "KilocamError",
    "Piece",
    "PieceFlag",
    "RetryDelay",
    "Span",
    "StreamPosition",
    "SystemClock",
    "Track",
    "Window",
    "check_id",
    "format_duration",
    "format_time",
    "is_ambiguous_url",
    "is_loopback",
    "make_timed_id",
    "merge_spans",
    "now_us",
    "parse_duration",
    "parse_retry_after",
    "parse_size",
    "parse_time",
    "parse_timed_id",
    "redact_camera_url",
    "redact_url_paths",
    "url_login",
    "url_scheme",
    "wilson_interval",
]
