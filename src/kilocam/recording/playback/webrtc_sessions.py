"""Live video by WebRTC: sends samples from `live_broadcaster.py` to browsers.

Each session is a task, because it outlasts the HTTP request that started it. It ends when the
camera's video ends, the browser disconnects, or the user loses access.
"""

import asyncio
import logging
import secrets
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import aclosing
from importlib import import_module
from typing import TYPE_CHECKING, Any

from kilocam.core import CameraKey, KilocamError
from kilocam.core.background import cancel_tasks
from kilocam.media.codecs import UNALTERED_VIEW, MediaError, ViewOptions
from kilocam.recording.playback.errors import (
    Busy,
    NoSuchSession,
    NotPlayable,
    OfferRefused,
    PlaybackError,
)
from kilocam.recording.playback.live_broadcaster import LiveBroadcaster
from kilocam.recording.playback.live_fragments import (
    LiveFragment,
    LiveInit,
    LiveMessage,
    ViewerFormat,
)
from kilocam.recording.playback.playable_tracks import VIDEO_TRACK_ID

if TYPE_CHECKING:
    from kilocam.media.codecs.webrtc import Peer

MAX_WEBRTC_SESSIONS = 16
"""Limit of sessions at once, because packets are encrypted per viewer on the event loop."""
CONNECT_S = 15.0
ACCESS_CHECK_S = 3.0
"""Interval of access checks; after signing out, video ends within this time."""
_log = logging.getLogger(__name__)
AccessCheck = Callable[[], Awaitable[None]]
"""Raises an error if the user may no longer watch."""


class WebRtcSessions:
    """All WebRTC sessions; close them at the end."""

    def __init__(self, live: LiveBroadcaster) -> None:
        self._live = live
        self._send_lock = asyncio.Lock()
        """Sending blocks the event loop, so other tasks get a turn between two browsers."""
        self._sessions: dict[tuple[CameraKey, str], asyncio.Task[None]] = {}

    @property
    def count(self) -> int:
        """Open sessions."""
        return len(self._sessions)

    async def begin(
        self,
        key: CameraKey,
        offer: str,
        check_access: AccessCheck,
        view: ViewOptions = UNALTERED_VIEW,
    ) -> tuple[str, str]:
        """Answer a browser's offer; returns the session's secret name and the answer (SDP).

        Raises:
            Busy: the limit of sessions is reached.
            NotPlayable: the camera's pictures cannot be played.
            OfferRefused: the offer cannot be answered.
            PlaybackError: the camera sends no video.
        """
        if len(self._sessions) >= MAX_WEBRTC_SESSIONS:
            raise Busy(
                f"{MAX_WEBRTC_SESSIONS} browsers already watch by WebRTC; try again in a moment"
            )
        name = key, secrets.token_urlsafe(16)
        answer: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        session = asyncio.create_task(self._serve(key, view, offer, check_access, answer))
        self._sessions[name] = session
        session.add_done_callback(lambda _: self._sessions.pop(name))
        either: tuple[asyncio.Future[Any], ...] = session, answer  # `Any`: their results differ
        await asyncio.wait(either, return_when=asyncio.FIRST_COMPLETED)
        if not answer.done():
            session.result()
            raise PlaybackError(f"camera {key.camera!r}: its live video ended")
        return name[1], answer.result()

    async def end(self, key: CameraKey, name: str) -> None:
        """End a session.

        Raises:
            NoSuchSession: it has ended, or never existed.
        """
        session = self._sessions.get((key, name))
        if session is None:
            raise NoSuchSession("there is no such WebRTC session; it may already have ended")
        session.cancel()
        await asyncio.wait([session])

    async def close(self) -> None:
        """End all sessions."""
        await cancel_tasks(list(self._sessions.values()))

    async def _serve(
        self,
        key: CameraKey,
        view: ViewOptions,
        offer: str,
        check_access: AccessCheck,
        answer: asyncio.Future[str],
    ) -> None:
        try:
            async with aclosing(
                self._live.watch(key, view=view, wanted=ViewerFormat.WEBRTC)
            ) as messages:
                first = await _first(messages)
                if not first or not isinstance(first[0], LiveInit):
                    return
                # The library takes 17 MB of memory, so it is loaded on first use.
                module = await asyncio.to_thread(import_module, "kilocam.media.codecs.webrtc")
                peer: Peer = module.Peer(first[0].tracks)
                try:
                    described = await peer.answer(offer)
                    await (
                        check_access()
                    )  # access may have ended while waiting for the first picture
                    answer.set_result(described)
                    for message in first:
                        await self._send(peer, message)
                    await self._feed(peer, messages, check_access)
                except MediaError as error:
                    raise OfferRefused(str(error)) from error
                finally:
                    await peer.close()
        except KilocamError as error:
            if not answer.done():
                raise
            _log.info("camera %s: WebRTC session ended: %s", key, error)
        except Exception:
            if not answer.done():
                raise
            _log.exception("camera %s: WebRTC session failed", key)

    async def _feed(
        self, peer: Peer, messages: AsyncGenerator[LiveMessage], check_access: AccessCheck
    ) -> None:
        clock = asyncio.get_running_loop().time
        checked = begun = clock()
        async for message in messages:
            if clock() - checked > ACCESS_CHECK_S:
                await check_access()
                checked = clock()
            if peer.over or (not peer.connected and clock() - begun > CONNECT_S):
                return
            await self._send(peer, message)

    async def _send(self, peer: Peer, message: LiveMessage) -> None:
        if isinstance(message, LiveInit):
            peer.change(message.tracks)
            return
        _count(message)
        async with self._send_lock:
            for sample in message.samples:
                peer.send(sample)
            await asyncio.sleep(0)  # lets the library send the packets


async def _first(messages: AsyncGenerator[LiveMessage]) -> list[LiveMessage]:
    """Messages up to the second picture, which shows whether the camera uses B-frames."""
    found: list[LiveMessage] = []
    pictures = 0
    async for message in messages:
        found.append(message)
        pictures += _count(message) if isinstance(message, LiveFragment) else 0
        if pictures > 1:
            break
    return found


def _count(fragment: LiveFragment) -> int:
    """Number of pictures; raises `NotPlayable` if they are not in display order."""
    pictures = [sample for sample in fragment.samples if sample.track == VIDEO_TRACK_ID]
    if any(picture.pts != picture.dts for picture in pictures):
        raise NotPlayable(
            "the camera uses B-frames, which WebRTC does not support; switch them off in the "
            "camera, or watch without WebRTC"
        )
    return len(pictures)
