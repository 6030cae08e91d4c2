"""The playback service: asyncio methods for timelines, playlists, clips, snapshots and live video.

Reading, muxing and decoding run in worker threads (`worker_threads.py`).
"""

import asyncio
import hashlib
import sys
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Hashable, Sequence
from contextlib import aclosing
from dataclasses import dataclass, field, replace
from pathlib import Path

from kilocam.core import HOUR_US, MINUTE_US, CameraKey, Clock, Span, SystemClock, format_time
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.geometry import Box
from kilocam.core.types.turned_away import masks_during
from kilocam.media.codecs import (
    UNALTERED_VIEW,
    DecoderFactory,
    ObjectCrop,
    ObjectFinder,
    PictureRegion,
    ViewOptions,
    crop_object,
    open_video_decoder,
)
from kilocam.recording.log.gop_tracker import MAX_PLAYED_GOP_US
from kilocam.recording.playback.browser_transcoding import TranscoderPool
from kilocam.recording.playback.clip import Clip, ClipProgress, clip
from kilocam.recording.playback.clip_file import ClipFile, ClipFileCache, write_clip
from kilocam.recording.playback.clip_layout import check_playable
from kilocam.recording.playback.errors import NoFootage, NoSuchSegment, PlaybackError
from kilocam.recording.playback.export import ExportResult, export
from kilocam.recording.playback.footage_cache import FootageCache, FootageRange
from kilocam.recording.playback.footage_source import FootageSource, LiveFootageSource
from kilocam.recording.playback.hls import playlist
from kilocam.recording.playback.live_broadcaster import LiveBroadcaster
from kilocam.recording.playback.live_fragments import LiveMessage, ViewerFormat
from kilocam.recording.playback.segment_muxer import make_init
from kilocam.recording.playback.segmenter import SegmentName
from kilocam.recording.playback.signed_urls import (
    MediaUrlKeys,
    media_url_end_us,
    sign_media_url,
    verify_media_url,
)
from kilocam.recording.playback.snapshot import Snapshot, key_frame_snapshot, snapshot
from kilocam.recording.playback.timelapse import timelapse
from kilocam.recording.playback.timeline import FootageTimeline, footage, newest_moment
from kilocam.recording.playback.webrtc_sessions import AccessCheck, WebRtcSessions
from kilocam.recording.playback.worker_threads import PlaybackLimits, WorkerThreads
from kilocam.recording.types.erasures import erased_gap
from kilocam.recording.types.place_pattern import PatternGrid, PlacePattern

MaskLookup = Callable[[CameraKey], Awaitable[Redactions]]
"""Gives a camera's current masks and redactions."""
UNMASKED_VIEW = ViewOptions(masks="all")
"""The view for users who may see masked areas. Cameras without masks use `UNALTERED_VIEW`."""
_OPEN_US = _LONGEST_US = 24 * HOUR_US
"""Longest playlist, and how far ahead a playlist without an end reaches."""
_RELOADED_US = 600_000_000
"""Time after the end of a range in which players may still reload its playlist."""
_MAX_CLIP_FILE_US = 30 * MINUTE_US
_MAX_TIMELAPSE_FILE_S = 60.0
"""Longer clips and timelapses are not written to a file first, because players would time out."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Jpeg:
    """A picture and when it was taken."""

    data: bytes
    taken_us: int
    cpu_s: float = 0.0
    """What a preview has cost."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClipStream:
    """A clip that is being made; close `chunks` if you do not read them to the end."""

    mime: str
    left_out: tuple[str, ...]
    chunks: AsyncGenerator[bytes]
    progress: ClipProgress = field(default_factory=ClipProgress)


class Playback:
    """Footage and live video of all cameras; an async context manager.

    Args:
        source: stored footage.
        follow: live footage.
        capabilities: keys that sign media links.
        clock: wall clock.
        limits: how many requests are handled at once.
        masks: gives a camera's masks and redactions; None: no camera has any.
        decoder: opens a decoder for pictures that are transcoded.
        find: finds people and vehicles to blur; without it the whole picture is blurred.
    """

    def __init__(
        self,
        source: FootageSource,
        follow: LiveFootageSource,
        capabilities: MediaUrlKeys,
        *,
        clock: Clock | None = None,
        limits: PlaybackLimits | None = None,
        masks: MaskLookup | None = None,
        decoder: DecoderFactory = open_video_decoder,
        find: ObjectFinder | None = None,
    ) -> None:
        limits = limits or PlaybackLimits()
        transcoders = TranscoderPool(limits.transcodes, decoder, find=find)
        self._cache = FootageCache(source, transcoders)
        self._masks = masks
        self._live = LiveBroadcaster(
            follow, self._cache.sync, self._cache.transcoders, self._cache.erasures, masks
        )
        self._webrtc = WebRtcSessions(self._live)
        self._files = ClipFileCache()
        self._url_keys = capabilities
        self._clock = clock or SystemClock()
        self._threads = WorkerThreads(limits)

    async def __aenter__(self) -> Playback:
        await self._live.__aenter__()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._files.close()
        await self._webrtc.close()
        await self._live.__aexit__(None, None, None)

    async def footage(self, key: CameraKey, from_us: int, to_us: int) -> FootageTimeline:
        """Recorded ranges of [from_us, to_us), and gaps with their causes."""
        source, now_us = self._cache.source, self._clock.wall_us()
        return await self._read(footage, source, key, from_us, to_us, now_us)

    def erased(self, key: CameraKey, from_us: int, to_us: int) -> Sequence[Span]:
        """The erased times in a range."""
        return self._cache.erasures.current().within(key, from_us, to_us)

    def erasure_version(self, key: CameraKey) -> Hashable:
        """For the keys of cached pictures, which may be older than their moment."""
        return self.erased(key, 0, sys.maxsize), len(self._cache.erasures.current().moves(key))

    def _refuse_erased(self, key: CameraKey, at_us: int) -> None:
        """For a picture that was read before an erasure, and decoded after it."""
        for span in self.erased(key, at_us, at_us):
            text = f"camera {key.camera!r} has no footage at {format_time(at_us)} (erased)"
            raise NoFootage(text, erased_gap(span.start_us, span.end_us))

    def check_segment(self, key: CameraKey, name: str) -> None:
        """Raise `NoSuchSegment` if a time of it was erased."""
        if not name.startswith("init."):
            segment = SegmentName.parse(name)
            if self.erased(key, segment.start_us, segment.end_us):
                raise NoSuchSegment(f"camera {key}: footage was erased; load the playlist again")

    def erasure_check(self, key: CameraKey, from_us: int, to_us: int) -> Callable[[], None]:
        """For a download: a function that raises once more of the range has been erased."""
        scope = key, from_us - MAX_PLAYED_GOP_US, to_us
        before = self.erased(*scope)

        def check() -> None:
            if self.erased(*scope) != before:
                raise NoSuchSegment(f"camera {key}: footage was erased; ask for the file again")

        return check

    def _erased_near(self, wanted: FootageRange) -> Hashable:
        """A clip begins at the key frame before its range. A move puts other footage there."""
        near = self.erased(wanted.key, wanted.from_us - _LONGEST_US, wanted.to_us + _LONGEST_US)
        return near, len(self._cache.erasures.current().moves(wanted.key))

    async def playlist(
        self,
        key: CameraKey,
        from_us: int,
        to_us: int | None,
        *,
        base: str = "",
        view: ViewOptions = UNALTERED_VIEW,
    ) -> str:
        """The HLS playlist of a range; without an end it grows while the camera is recorded.

        Args:
            key: the camera.
            from_us: start of playback.
            to_us: end of playback.
            base: the part of a segment's link before `TOKEN/TENANT/CAMERA/NAME`; `media` takes
                the parts after it.
            view: how the pictures are altered for this user.

        Raises:
            NotPlayable: the camera's codec cannot be played.
            PlaybackError: the range is longer than a day.
        """
        now_us = self._clock.wall_us()
        end_us = now_us + _OPEN_US if to_us is None else to_us
        if min(end_us, now_us) - from_us > _LONGEST_US:
            raise PlaybackError("a playlist spans at most 24 hours; ask for a shorter range")
        plan = await self._read(
            self._cache.segmenter.plan, key, from_us, end_us, now_us, view, grows=to_us is None
        )
        if not plan.segments:
            wanted = FootageRange(key=key, from_us=from_us, to_us=end_us)
            await self._read(check_playable, self._cache.source, wanted)

        reloaded = not plan.complete or now_us - end_us < _RELOADED_US
        # Links in a playlist must not change while it grows.
        signed_us = from_us + _LONGEST_US if reloaded else now_us

        def link(name: str) -> str:
            resource = _resource(key, name)
            return f"{base}{sign_media_url(self._url_keys, resource, signed_us)}/{resource}"

        return playlist(plan, from_us, link, reloaded=reloaded)

    async def media(self, token: str, key: CameraKey, name: str) -> bytes:
        """A segment or init segment from a playlist; it never changes and can be cached.

        Raises:
            MediaUrlRefused: the token is not valid for it.
            NoSuchSegment: it does not exist.
        """
        self.check_link(token, key, name)
        if name.startswith("init."):
            return make_init(name)
        segment = SegmentName.parse(name)
        self.check_segment(key, name)
        view = await self._view(key, segment)
        # Altered views take CPU time; unaltered segments must not wait for them.
        limit = self._threads.encoding if view.alters else self._threads.reading
        make = self._cache.segments.make
        made = await self._threads.run_patiently(limit, make, key, segment, view)
        await self._view(key, segment)  # masks may have changed while the segment was made
        self.check_segment(key, name)
        return made

    def check_link(self, token: str, key: CameraKey, name: str) -> int:
        """When the link of a segment ends; raises `MediaUrlRefused`."""
        verify_media_url(self._url_keys, token, _resource(key, name), self._clock.wall_us())
        return media_url_end_us(token)

    def seconds_left(self, token: str) -> int:
        """How long a token that `media` has accepted is still valid."""
        return max(0, media_url_end_us(token) - self._clock.wall_us()) // 1_000_000

    async def _view(self, key: CameraKey, segment: SegmentName) -> ViewOptions:
        """The view that a segment's name refers to."""
        try:
            view = ViewOptions.named(segment.view)
        except ValueError:  # perhaps the name is from another release
            raise NoSuchSegment(f"camera {key}: there is no view {segment.view!r}") from None
        if self._masks is None or view.masks == UNMASKED_VIEW.masks:
            return view
        seen = masked_view(await self._masks(key))
        if seen.masks != view.masks:
            raise NoSuchSegment(f"camera {key}: its masks have changed; load the playlist again")
        return replace(view, hidden=masks_during(seen.hidden, segment.start_us, segment.end_us - 1))

    async def snapshot(
        self,
        key: CameraKey,
        at_us: int | None = None,
        *,
        max_width: int | None = None,
        part: PictureRegion | None = None,
        view: ViewOptions = UNALTERED_VIEW,
    ) -> Jpeg:
        """The exact picture of a moment, or a region of it; without a moment, the newest picture.

        Raises:
            NoFootage: nothing was recorded then; the error has the cause.
            NoPicture: footage exists, but no picture up to then can be decoded.
            NotPlayable: the camera's pictures cannot be played.
        """

        def encode(taken: Snapshot) -> Jpeg:
            jpeg = taken.picture.jpeg(max_width=max_width, part=part)
            return Jpeg(data=jpeg, taken_us=taken.taken_us)

        return await self._take_snapshot(key, at_us, view, encode)

    async def preview(
        self,
        key: CameraKey,
        at_us: int | None,
        *,
        max_width: int | None = None,
        part: PictureRegion | None = None,
        view: ViewOptions = UNALTERED_VIEW,
        until_us: int | None = None,
    ) -> Jpeg:
        """Like `snapshot`, but the last key frame; without a moment, the newest up to `until_us`.

        That of a moment is for a pointer on the timeline, and waits behind no other picture.
        """
        is_newest, threads = at_us is None, self._threads

        def make() -> Jpeg:
            begun_s = time.thread_time()
            moment_us = (until_us or self._clock.wall_us()) if at_us is None else at_us
            taken = key_frame_snapshot(self._cache, key, moment_us, view, is_newest=is_newest)
            jpeg = taken.picture.jpeg(max_width=max_width, part=part)
            return Jpeg(data=jpeg, taken_us=taken.taken_us, cpu_s=time.thread_time() - begun_s)

        made = await threads.run(threads.decoding if is_newest else threads.previewing, make)
        self._refuse_erased(key, made.taken_us)
        return made

    async def crop(
        self, key: CameraKey, at_us: int | None, box: PictureRegion, view: ViewOptions
    ) -> tuple[ObjectCrop, int]:
        """Like `snapshot`: an object as a vision-language model gets it, and the picture's time."""

        def encode(taken: Snapshot) -> tuple[ObjectCrop, int]:
            return crop_object(taken.picture.rgb, taken.picture.display_size, box), taken.taken_us

        return await self._take_snapshot(key, at_us, view, encode)

    async def place(self, key: CameraKey, at_us: int, box: Box) -> tuple[PlacePattern, bytes]:
        """Like `snapshot`: the pattern of an object's place and its JPEG, both without masks."""

        def encode(taken: Snapshot) -> tuple[PlacePattern, bytes]:
            picture, grid = taken.picture, PatternGrid.under(box)
            cells = picture.grey(grid.width, grid.height)[grid.slices].tobytes()
            crop = crop_object(picture.rgb, picture.display_size, box)
            return PlacePattern(box=box, grid=grid, cells=cells), crop.jpeg

        return await self._take_snapshot(key, at_us, UNALTERED_VIEW, encode)

    async def _take_snapshot[T](
        self, key: CameraKey, at_us: int | None, view: ViewOptions, encode: Callable[[Snapshot], T]
    ) -> T:
        if at_us is None:
            at_us = await self._read(newest_moment, self._cache.source, key, self._clock.wall_us())

        def make() -> tuple[T, int]:
            taken = snapshot(self._cache, key, at_us, view)
            return encode(taken), taken.taken_us

        made, taken_us = await self._threads.run(self._threads.decoding, make)
        self._refuse_erased(key, taken_us)
        return made

    async def clip(
        self, key: CameraKey, from_us: int, to_us: int, view: ViewOptions = UNALTERED_VIEW
    ) -> ClipStream:
        """A range as MP4, made while it is sent.

        Raises:
            PlaybackError: the range has no playable footage.
        """
        wanted = FootageRange(key=key, from_us=from_us, to_us=to_us, view=view)
        return self._streamed(await self._read(clip, self._cache, wanted))

    async def timelapse(
        self,
        key: CameraKey,
        from_us: int,
        to_us: int,
        seconds: float,
        view: ViewOptions = UNALTERED_VIEW,
    ) -> ClipStream:
        """A timelapse of a range, about `seconds` long, made while it is sent.

        Raises:
            PlaybackError: the range has no playable footage.
        """
        # Later footage may get new masks, which `view` does not have.
        to_us = min(to_us, self._clock.wall_us())
        wanted = FootageRange(key=key, from_us=from_us, to_us=to_us, view=view)
        return self._streamed(await self._read(timelapse, self._cache, wanted, seconds))

    def _streamed(self, made: Clip) -> ClipStream:
        progress = ClipProgress()
        made = replace(made, parts=progress.count(made.parts))
        return ClipStream(
            progress=progress,
            mime=made.mime,
            left_out=made.left_out,
            chunks=self._threads.iterate(self._limit(made), made.chunks),
        )

    def _limit(self, made: Clip) -> asyncio.Semaphore:
        return self._threads.encoding if made.transcoded else self._threads.reading

    async def clip_file(
        self, key: CameraKey, from_us: int, to_us: int, view: ViewOptions = UNALTERED_VIEW
    ) -> ClipFile | None:
        """A range as a complete MP4 file, in which players can seek.

        None if the clip is too long or the file cannot be made; use `clip` then.

        Raises:
            PlaybackError: the range has no playable footage.
        """
        if to_us - from_us > _MAX_CLIP_FILE_US:
            return None
        wanted = FootageRange(key=key, from_us=from_us, to_us=to_us, view=view)
        return await self._files.get(
            (wanted, self._erased_near(wanted)),
            lambda: self._file(self._read(clip, self._cache, wanted)),
        )

    async def timelapse_file(
        self,
        key: CameraKey,
        from_us: int,
        to_us: int,
        seconds: float,
        view: ViewOptions = UNALTERED_VIEW,
    ) -> ClipFile | None:
        """A timelapse of a range as a complete MP4 file; see `clip_file` and `timelapse`.

        Raises:
            PlaybackError: the range has no playable footage.
        """
        if seconds > _MAX_TIMELAPSE_FILE_S:
            return None
        name = FootageRange(key=key, from_us=from_us, to_us=to_us, view=view), seconds
        wanted = replace(name[0], to_us=min(to_us, self._clock.wall_us()))
        return await self._files.get(
            (name, self._erased_near(wanted)),
            lambda: self._file(self._read(timelapse, self._cache, wanted, seconds)),
        )

    async def _file(self, making: Awaitable[Clip]) -> ClipFile | None:
        made = await making
        steps = self._threads.iterate(self._limit(made), write_clip(made))
        async with aclosing(steps):
            async for step in steps:
                if isinstance(step, ClipFile):
                    return step
        return None

    async def export(self, key: CameraKey, from_us: int, to_us: int, file: Path) -> ExportResult:
        """Write a range to a plain MP4 file, damaged pictures included.

        Raises:
            PlaybackError: the range has no playable footage.
            MediaError: the file cannot be written.
        """
        wanted = FootageRange(key=key, from_us=from_us, to_us=to_us)
        return await self._read(export, self._cache, wanted, file)

    def live(
        self, key: CameraKey, view: ViewOptions = UNALTERED_VIEW, *, sound: bool = True
    ) -> AsyncGenerator[LiveMessage]:
        """Live video with or without sound; see `LiveBroadcaster.watch`."""
        wanted = ViewerFormat.SOUND if sound else ViewerFormat.PICTURES
        return self._live.watch(key, view=view, wanted=wanted)

    async def answer(
        self, key: CameraKey, offer: str, still: AccessCheck, view: ViewOptions = UNALTERED_VIEW
    ) -> tuple[str, str]:
        """Start live video by WebRTC; see `WebRtcSessions.begin`."""
        return await self._webrtc.begin(key, offer, still, view)

    @property
    def webrtc_count(self) -> int:
        """Open WebRTC sessions."""
        return self._webrtc.count

    async def hang_up(self, key: CameraKey, name: str) -> None:
        """End a WebRTC session; see `WebRtcSessions.end`."""
        await self._webrtc.end(key, name)

    async def _read[**P, T](self, work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        return await self._threads.run(self._threads.reading, work, *args, **kwargs)


def _resource(key: CameraKey, name: str) -> str:
    return f"{key.tenant}/{key.camera}/{name}"


def masked_view(hidden: Redactions) -> ViewOptions:
    """The view for users who may not see masked areas."""
    if not hidden:
        return UNALTERED_VIEW
    name = hashlib.blake2b(repr(hidden).encode(), digest_size=6).hexdigest()
    return ViewOptions(hidden=hidden, masks=name)
