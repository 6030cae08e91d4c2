"""Stored footage with its caches: key frames, audio offsets and segments."""

import math
from dataclasses import dataclass

from kilocam.core import CameraKey
from kilocam.media.codecs import UNALTERED_VIEW, ViewOptions
from kilocam.recording.log import Archive
from kilocam.recording.playback.av_sync_cache import AvSyncCache
from kilocam.recording.playback.browser_transcoding import TranscoderPool
from kilocam.recording.playback.discontinuity_filter import DiscontinuityFilter
from kilocam.recording.playback.footage_source import FootageSource
from kilocam.recording.playback.keyframe_index import KeyframeIndex
from kilocam.recording.playback.segment_muxer import SegmentMuxer
from kilocam.recording.playback.segmenter import Segmenter
from kilocam.recording.types.erasures import NO_ERASURES


@dataclass(frozen=True, slots=True, kw_only=True)
class FootageRange:
    """A range of one camera's footage: [from_us, to_us)."""

    key: CameraKey
    from_us: int
    to_us: int
    view: ViewOptions = UNALTERED_VIEW


class FootageCache:
    """A footage source and its caches, shared by all readers; safe for several threads."""

    def __init__(self, source: FootageSource, transcoders: TranscoderPool | None = None) -> None:
        self.may_be_away = isinstance(source, Archive) and source.has_sources
        self.erasures = source.erasures if isinstance(source, Archive) else NO_ERASURES
        source = DiscontinuityFilter(source)
        self.source = source
        self.transcoders = transcoders or TranscoderPool()
        self.file_transcoders = TranscoderPool(
            math.inf, self.transcoders.decoder, find=self.transcoders.find
        )
        """Transcoders without a limit, for files: `WorkerThreads` limits how many are made."""
        self.keys = KeyframeIndex(source)
        self.sync = AvSyncCache(source)
        self.segmenter = Segmenter(source, self.keys)
        self.segments = SegmentMuxer(source, self.sync, self.transcoders)
