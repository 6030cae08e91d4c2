"""Playback of footage: timelines, HLS, clips, exports, snapshots, timelapses and live video.

This package turns stored pieces into samples with wall time, and signs links to media segments.
It does not store or analyse footage, and knows neither HTTP nor the bus nor the database.
Start reading at `service.py`, then `segmenter.py`. docs/design/playback.md gives the reasons.
"""

from kilocam.media import UNALTERED_VIEW, ViewOptions
from kilocam.playback.access_units import TimedAccessUnitReader
from kilocam.playback.clip import clip
from kilocam.playback.clip_file import ClipFile
from kilocam.playback.errors import (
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
from kilocam.playback.export import ExportResult, export
from kilocam.playback.footage_cache import FootageCache, FootageRange
from kilocam.playback.footage_source import FootageSource, LiveFootageSource
from kilocam.playback.hls import CONTENT_TYPE, playlist
from kilocam.playback.live_broadcaster import LiveBroadcaster
from kilocam.playback.live_fragments import LiveFragment, LiveInit, LiveMessage
from kilocam.playback.playable_tracks import playable_tracks
from kilocam.playback.segment_muxer import SegmentMuxer, init_name, make_init
from kilocam.playback.segmenter import Segment, SegmentName, SegmentPlan
from kilocam.playback.service import UNMASKED_VIEW, ClipStream, Jpeg, Playback, masked_view
from kilocam.playback.signed_urls import MediaUrlKeys, sign_media_url, verify_media_url
from kilocam.playback.snapshot import first_picture, snapshot
from kilocam.playback.timeline import FootageTimeline, footage
from kilocam.playback.webrtc_sessions import AccessCheck
from kilocam.playback.worker_threads import PlaybackLimits

__all__ = [
    "CONTENT_TYPE",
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
    "Segment",
    "SegmentMuxer",
    "SegmentName",
    "SegmentPlan",
    "TimedAccessUnitReader",
    "ViewOptions",
    "clip",
    "export",
    "first_picture",
    "footage",
    "init_name",
    "make_init",
    "masked_view",
    "playable_tracks",
    "playlist",
    "sign_media_url",
    "snapshot",
    "verify_media_url",
]
