"""Sends the movements of a camera in order, and stops it when no further command comes."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress

from kilocam.core import CameraKey
from kilocam.onvif.errors import OnvifError, OnvifUnsupportedError
from kilocam.onvif.ptz import PtzHead, Velocity

STOP_RETRY_S = 1.0
_STOP_ATTEMPTS = 30
_CLOSE_S = 2.0
_log = logging.getLogger(__name__)


class PtzDriver:
    """The movements of one camera.

    A command that waits for a slow camera is dropped when a newer one arrives. Otherwise the camera
    would work through old moves long after the user has let go.
    """

    def __init__(self, key: CameraKey, head: PtzHead) -> None:
        self.head = head
        self._key = key
        self._sending = asyncio.Lock()
        self._command_count = 0
        self._watchdog: asyncio.Task[None] | None = None

    @property
    def is_moving(self) -> bool:
        """Whether a continuous move has not been stopped yet."""
        return self._watchdog is not None and not self._watchdog.done()

    async def move(self, velocity: Velocity, seconds: float) -> None:
        """Move for some seconds."""

        async def send() -> None:
            try:
                await self.head.move(velocity, seconds)
            except OnvifUnsupportedError:
                raise
            except BaseException:  # the camera may have got the command, and its answer was lost
                self._stop_after(0)
                raise
            self._stop_after(seconds)

        await self._send_newest(send)

    async def end_move(self, command: Callable[[], Awaitable[None]]) -> None:
        """Send a command that replaces a continuous move: a stop, or the way to a position."""

        async def send() -> None:
            await command()
            self._stop_after(None)

        await self._send_newest(send)

    def follow(self, seconds: float | None) -> None:
        """Another server has sent a move of this length, or (None) the way to a position."""
        if self.is_moving:
            self._stop_after(seconds)

    async def close(self) -> None:
        """Stop a move now, because nobody will do it later."""
        if self._watchdog is not None and self.is_moving:
            self._stop_after(0)
            with suppress(TimeoutError):
                async with asyncio.timeout(_CLOSE_S):
                    await self._watchdog

    async def _send_newest(self, send: Callable[[], Awaitable[None]]) -> None:
        number = self._command_count = self._command_count + 1
        async with self._sending:
            if number == self._command_count:
                await send()

    def _stop_after(self, seconds: float | None) -> None:
        if self._watchdog is not None:
            self._watchdog.cancel()
        self._watchdog = None if seconds is None else asyncio.create_task(self._stop(seconds))

    async def _stop(self, wait_s: float) -> None:
        await asyncio.sleep(wait_s)
        for remaining in reversed(range(_STOP_ATTEMPTS)):
            try:
                async with self._sending:
                    await self.head.stop()
            except OnvifError as error:
                if not remaining:
                    _log.warning("camera %s may still be turning: %s", self._key, error)
                await asyncio.sleep(STOP_RETRY_S)
            else:
                return
