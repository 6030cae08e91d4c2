"""Playback of footage: timelines, HLS, clips, exports, snapshots, timelapses and live video.

This package turns stored pieces into samples with wall time, and signs links to media segments.
It does not store or analyse footage, and knows neither HTTP nor the bus nor the database.
Start reading at `service.py`, then `segmenter.py`. docs/design/playback.md gives the reasons.
"""

from kilocam.media.codecs import UNALTERED_VIEW, ViewOptions
from kilocam.recording.playback.clip import clip
from kilocam.recording.playback.clip_file import ClipFile
from kilocam.recording.playback.errors import (
    Busy,
    MediaUrlRefused,
    NoFootage,
    NoPicture,
    NoSuchSegment,
    NoSuchSession,
    NotPlayable,
    OfferRefused,
    PlaybackError,
)
from kilocam.recording.playback.export import ExportResult, export
from kilocam.recording.playback.footage_cache import FootageCache, FootageRange
from kilocam.recording.playback.footage_source import FootageSource, LiveFootageSource
from kilocam.recording.playback.hls import CONTENT_TYPE, playlist
from kilocam.recording.playback.live_broadcaster import LiveBroadcaster
from kilocam.recording.playback.live_fragments import LiveFragment, LiveInit, LiveMessage
from kilocam.recording.playback.playable_tracks import playable_tracks
from kilocam.recording.playback.service import (
    UNMASKED_VIEW,
    ClipStream,
    Jpeg,
    Playback,
    masked_view,
)
from kilocam.recording.playback.signed_urls import (
    MEDIA_PATH,
    MediaUrlKeys,
    sign_media_url,
    verify_media_url,
)
from kilocam.recording.playback.snapshot import first_picture, snapshot
from kilocam.recording.playback.timeline import FootageTimeline, footage
from kilocam.recording.playback.webrtc_sessions import AccessCheck
from kilocam.recording.playback.worker_threads import PlaybackLimits

__all__ = [
    "CONTENT_TYPE",
    "MEDIA_PATH",
    "UNALTERED_VIEW",
    "UNMASKED_VIEW",
    "AccessCheck",
    "Busy",
    "ClipFile",
    "ClipStream",
    "ExportResult",
    "FootageCache",
    "FootageRange",
    "FootageSource",
    "FootageTimeline",
    "Jpeg",
    "LiveBroadcaster",
    "LiveFootageSource",
    "LiveFragment",
    "LiveInit",
    "LiveMessage",
    "MediaUrlKeys",
    "MediaUrlRefused",
    "NoFootage",
    "NoPicture",
    "NoSuchSegment",
    "NoSuchSession",
    "NotPlayable",
    "OfferRefused",
    "Playback",
    "PlaybackError",
    "PlaybackLimits",
    "ViewOptions",
    "clip",
    "export",
    "first_picture",
    "footage",
    "masked_view",
    "playable_tracks",
    "playlist",
    "sign_media_url",
    "snapshot",
    "verify_media_url",
]
