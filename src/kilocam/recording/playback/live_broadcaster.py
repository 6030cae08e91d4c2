"""Live video: one muxer per watched camera, and one packager per viewer format.

Each viewer has a bounded queue. If it is full, the viewer is too slow: the queue is emptied, and
the viewer continues at the next key frame. Other viewers do not wait.
"""

import asyncio
import logging
from collections import deque
from collections.abc import AsyncGenerator, Awaitable, Callable, Sequence
from contextlib import aclosing
from typing import Self

from kilocam.core import SECOND_US, CameraKey, KilocamError
from kilocam.core.background import wait_for_event
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.turned_away import turned_away_times
from kilocam.media.codecs import UNALTERED_VIEW, ViewOptions
from kilocam.recording.playback.av_sync_cache import AvSyncCache
from kilocam.recording.playback.browser_transcoding import TranscoderPool
from kilocam.recording.playback.errors import PlaybackError
from kilocam.recording.playback.footage_source import LiveFootageSource
from kilocam.recording.playback.live_fragments import (
    LiveFragment,
    LiveInit,
    LiveMessage,
    Packager,
    ViewerFormat,
    packager_for,
)
from kilocam.recording.playback.live_muxer import LiveFormats, LiveMuxer, LiveSamples
from kilocam.recording.types.erasures import NO_ERASURES, ErasureList

QUEUE_BYTES = 8 << 20
_TURN_CHECK_S = 1.0
IDLE_S = 30.0
_log = logging.getLogger(__name__)


class ViewerQueue:
    """The queue of one viewer.

    Args:
        limit: size of the queue in bytes.
    """

    def __init__(self, limit: int = QUEUE_BYTES) -> None:
        self._limit = limit
        self._queue: deque[LiveMessage] = deque()
        self._bytes = 0
        self._ready = asyncio.Event()
        self._at_key = True
        """The viewer waits for a key frame."""
        self._init: LiveInit | None = None
        """The init segment to send before the next key frame."""
        self._over = False
        self._error: PlaybackError | None = None

    def offer(self, message: LiveMessage) -> None:
        """Queue a message, or drop it if the queue is full."""
        if isinstance(message, LiveInit):
            self._init, self._at_key = message, True
            return
        if self._at_key:
            if not message.key or self._init is None:
                return
            self._put(self._init)
            self._at_key = False
        if self._bytes + message.size > self._limit:
            self._queue.clear()
            self._bytes, self._at_key = 0, True
            return
        self._put(message)

    def end(self, error: PlaybackError | None = None) -> None:
        """End the viewer's messages, with an error if there is one."""
        self._over, self._error = True, error
        self._ready.set()

    async def messages(self, idle_s: float) -> AsyncGenerator[LiveMessage]:
        """The queued messages, until the end.

        Raises:
            PlaybackError: no message came for `idle_s`, or the camera's video ended with an error.
        """
        while True:
            while self._queue:
                message = self._queue.popleft()
                self._bytes -= message.size
                yield message
            if self._over:
                if self._error is not None:
                    raise self._error
                return
            self._ready.clear()
            if not await wait_for_event(self._ready, idle_s):
                raise PlaybackError(
                    f"the camera sent no picture for {idle_s:.0f} s; see its status for the cause"
                )

    def _put(self, message: LiveMessage) -> None:
        self._queue.append(message)
        self._bytes += message.size
        self._ready.set()


class ViewerGroup:
    """Viewers of one camera with the same format, and the current GOP for new viewers."""

    def __init__(self) -> None:
        self.viewers: set[ViewerQueue] = set()
        self._init: LiveInit | None = None
        self._gop: list[LiveFragment] = []
        self._gop_bytes = 0

    def join(self, viewer: ViewerQueue) -> None:
        """Add a viewer; it starts with the current GOP, so that it has a picture at once."""
        if self._init is not None:
            viewer.offer(self._init)
        for message in self._gop:
            viewer.offer(message)
        self.viewers.add(viewer)

    def forget_gop(self) -> None:
        """Let new viewers wait for the next key frame."""
        self._gop = []

    def publish(self, message: LiveMessage) -> None:
        """Offer a message to all viewers; it waits for none."""
        if isinstance(message, LiveInit):
            self._init, self._gop = message, []
        elif message.key:
            self._gop, self._gop_bytes = [message], message.size
        elif self._gop:
            self._gop.append(message)
            self._gop_bytes += message.size
            if self._gop_bytes > QUEUE_BYTES // 2:
                self._gop = []
        for viewer in self.viewers:
            viewer.offer(message)


class _PackagedGroup(ViewerGroup):
    """Viewers of a camera that is recorded here, and the packager of their format."""

    def __init__(self, packager: Packager) -> None:
        super().__init__()
        self.packager = packager


class _WatchedCamera:
    """One watched camera: the task that reads it, and its viewers by format."""

    def __init__(self) -> None:
        self.task: asyncio.Task[None] | None = None
        self.over = False
        """The camera's video has ended, though its task may still be closing."""
        self.viewers: set[ViewerQueue] = set()
        """All viewers; a new one is not in a group yet."""
        self._packaging = asyncio.Lock()
        self._groups: dict[ViewerFormat, _PackagedGroup] = {}
        self._formats: LiveFormats | None = None
        self._gop: list[LiveSamples] = []
        self._gop_bytes = 0

    async def join(self, viewer: ViewerQueue, wanted: ViewerFormat) -> None:
        """Add a viewer to the group of its format; it starts with the current GOP."""
        async with self._packaging:
            group = self._groups.get(wanted)
            if group is None:
                group = _PackagedGroup(packager_for(wanted))
                formats = [self._formats] if self._formats else []
                await _package([*formats, *self._gop], [group])
                self._groups[wanted] = group
            group.join(viewer)

    async def forget_erased(self, key: CameraKey, erasures: ErasureList) -> None:
        """Drop the current GOP if a part of it was erased."""
        async with self._packaging:
            times = [each.wall_us for each in self._gop]
            # The pictures of a piece are up to half a second older than its time.
            if times and erasures.current().within(key, times[0] - SECOND_US, times[-1] + 1):
                self._gop = []
                for group in self._groups.values():
                    group.forget_gop()

    def leave(self, viewer: ViewerQueue, wanted: ViewerFormat) -> None:
        """Remove a viewer, and its group if it was the last one."""
        self.viewers.discard(viewer)
        group = self._groups.get(wanted)
        if group is not None:
            group.viewers.discard(viewer)
            if not group.viewers:
                del self._groups[wanted]

    async def publish(self, messages: Sequence[LiveFormats | LiveSamples]) -> None:
        """Send new samples to all viewers."""
        async with self._packaging:
            for sent in messages:
                self._remember(sent)
            await _package(messages, list(self._groups.values()))

    def _remember(self, message: LiveFormats | LiveSamples) -> None:
        if isinstance(message, LiveFormats):
            self._formats, self._gop = message, []
            return
        if message.key:
            self._gop, self._gop_bytes = [], 0
        elif not self._gop:
            return
        self._gop.append(message)
        self._gop_bytes += sum(len(sample.data) for sample in message.samples)
        if self._gop_bytes > QUEUE_BYTES // 2:
            self._gop = []

    def end(self, error: PlaybackError | None) -> None:
        self.over = True
        for viewer in self.viewers:
            viewer.end(error)


async def _package(
    messages: Sequence[LiveFormats | LiveSamples], groups: Sequence[_PackagedGroup]
) -> None:
    """Package samples for each group, in a thread because sound may have to be encoded."""

    def package() -> list[list[LiveMessage]]:
        return [[m for each in messages for m in g.packager.push(each)] for g in groups]

    for group, packaged in zip(groups, await asyncio.to_thread(package), strict=True):
        for message in packaged:
            group.publish(message)


class LiveBroadcaster:
    """Live video of all cameras; an async context manager that owns one task per watched camera.

    Args:
        source: live footage.
        sync: offsets between sound and pictures.
        transcoders: for pictures that browsers cannot play.
        erasures: a new viewer does not get a GOP with an erased time.
    """

    def __init__(
        self,
        source: LiveFootageSource,
        sync: AvSyncCache,
        transcoders: TranscoderPool | None = None,
        erasures: ErasureList = NO_ERASURES,
        masks: Callable[[CameraKey], Awaitable[Redactions]] | None = None,
    ) -> None:
        self._masks = masks
        self._erasures = erasures
        self._source = source
        self._sync = sync
        self._transcoders = transcoders or TranscoderPool()
        self._cameras: dict[tuple[CameraKey, ViewOptions], _WatchedCamera] = {}

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        for name in list(self._cameras):
            camera = self._cameras.pop(name)
            camera.end(None)
            await _stop(camera)

    async def watch(
        self,
        key: CameraKey,
        *,
        view: ViewOptions = UNALTERED_VIEW,
        wanted: ViewerFormat = ViewerFormat.SOUND,
        idle_s: float = IDLE_S,
    ) -> AsyncGenerator[LiveMessage]:
        """Init segment and fragments of a camera, from its current GOP on, until its video ends.

        Close the generator (or cancel the task that reads it) to stop watching.

        Args:
            key: the camera.
            view: how its pictures are altered.
            wanted: the viewer's format.
            idle_s: longest time without a message.

        Raises:
            NotPlayable: the camera's pictures cannot be played.
            Busy: the pictures need transcoding, and all transcoders are in use.
            PlaybackError: the camera sent nothing for `idle_s`, or its recorder could not be read.
        """
        name = key, view
        camera = self._cameras.get(name)
        if camera is None or camera.over:
            camera = self._cameras[name] = _WatchedCamera()
            camera.task = asyncio.create_task(self._pump(key, view, camera), name=f"live {key}")
        viewer = ViewerQueue()
        camera.viewers.add(viewer)
        try:
            await camera.forget_erased(key, self._erasures)
            await camera.join(viewer, wanted)
            async with aclosing(viewer.messages(idle_s)) as messages:
                async for message in messages:
                    await self._hold_back_after_turn(key, view)
                    yield message
        finally:
            camera.leave(viewer, wanted)
            if not camera.viewers:
                if self._cameras.get(name) is camera:
                    del self._cameras[name]
                await _stop(camera)

    async def _hold_back_after_turn(self, key: CameraKey, view: ViewOptions) -> None:
        """A viewer's access check ends an outdated view only seconds later: too late for a turn."""
        if self._masks is not None and view.hidden:
            known = turned_away_times(view.hidden)
            while turned_away_times(await self._masks(key)) != known:  # noqa: ASYNC110 - a cache has no event
                await asyncio.sleep(_TURN_CHECK_S)

    async def _pump(self, key: CameraKey, view: ViewOptions, camera: _WatchedCamera) -> None:
        muxer = LiveMuxer(self._sync, self._transcoders, view)
        error: PlaybackError | None = None
        try:
            follow = self._source.follow(key)
            async with aclosing(follow) as pieces:  # type: ignore[type-var]  # a generator
                async for session, piece in pieces:
                    if messages := await asyncio.to_thread(muxer.feed, session, piece):
                        await camera.publish(messages)
        except PlaybackError as failure:
            error = failure
        except (KilocamError, OSError) as failure:
            error = PlaybackError(
                f"camera {key.camera!r}: live video cannot be read from the recorder: {failure}"
            )
        except Exception:  # noqa: BLE001 - the edge of a task
            _log.exception("camera %s: live video failed", key)
            error = PlaybackError(f"camera {key.camera!r}: live video failed; see the log")
        finally:
            camera.end(error)
            await asyncio.shield(asyncio.to_thread(muxer.close))


async def _stop(camera: _WatchedCamera) -> None:
    if camera.task is not None:
        camera.task.cancel()
        await asyncio.wait([camera.task])
