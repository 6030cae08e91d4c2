"""Sends the movements of a camera in order, and stops it when no further command comes."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager, nullcontext, suppress
from time import monotonic

from kilocam.cameras.onvif.errors import OnvifError
from kilocam.cameras.onvif.ptz import PtzHead, Velocity
from kilocam.core import CameraKey, KilocamError
from kilocam.core.errors import undo_on_error
from kilocam.fleet import FleetUnavailable
from kilocam.fleet.control_leases import ControlLeases

STOP_RETRY_S = 1.0
_STOP_ATTEMPTS = 30
_CLOSE_S = 2.0
LEASE_WAIT_S = 1.0
"""A command or a Stop waits this time for the database, and is then sent without it."""
_log = logging.getLogger(__name__)

type TurnNote = AbstractAsyncContextManager[None]
"""Surrounds a command once it is certain that it will be sent."""


class PtzDriver:
    """The movements of one camera.

    A command that waits for a slow camera is dropped when a newer one arrives. Otherwise the camera
    would work through old moves long after the user has let go.

    Each command is noted in `leases` before it is sent. That keeps other operators out, and tells
    other servers and the process `onvif` when the camera has to stop.
    """

    def __init__(self, key: CameraKey, head: PtzHead, leases: ControlLeases | None = None) -> None:
        self.head = head
        self._leases = leases
        self._key = key
        self._sending = asyncio.Lock()
        self._command_count = 0
        self._watchdog: asyncio.Task[None] | None = None

    @property
    def is_moving(self) -> bool:
        """Whether a continuous move has not been stopped yet."""
        return self._watchdog is not None and not self._watchdog.done()

    async def move(
        self, velocity: Velocity, seconds: float, actor: str, note: TurnNote | None = None
    ) -> None:
        """Move for some seconds; raises `FleetConflict` while another actor's move lasts."""

        async def send() -> None:
            self.head.check_move(velocity)
            await self._take_lease(actor, seconds, self.head.profile)
            # The camera may have got the command, and its answer was lost.
            with undo_on_error(lambda: self._stop_after(0)):
                async with note or nullcontext():
                    await self.head.move(velocity, seconds)
            self._stop_after(seconds)

        await self._send_newest(send)

    async def go_to(
        self, command: Callable[[], Awaitable[None]], actor: str, note: TurnNote | None = None
    ) -> None:
        """Send the way to a position, which replaces a continuous move; raises as `move`."""

        async def send() -> None:
            await self._take_lease(actor, 0, "")
            # Nobody else ends the move that it was to replace.
            with undo_on_error(lambda: self._stop_after(0)):
                async with note or nullcontext():
                    await command()
            self._stop_after(None)

        await self._send_newest(send)

    async def stop(self) -> None:
        """Stop now, whoever turns the camera."""

        async def send() -> None:
            await self._send_stop()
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
        moved_s = monotonic()
        while wait_s > 0:
            await asyncio.sleep(wait_s)
            if (left_s := await self._find_time_left(monotonic() - moved_s)) is None:
                return
            wait_s = left_s
        for remaining in reversed(range(_STOP_ATTEMPTS)):
            try:
                async with self._sending:
                    await self._send_stop()
            except OnvifError as error:
                if not remaining:
                    _log.warning("camera %s may still be turning: %s", self._key, error)
                await asyncio.sleep(STOP_RETRY_S)
            else:
                return

    async def _take_lease(self, actor: str, seconds: float, profile: str) -> None:
        if self._leases is not None:
            with suppress(FleetUnavailable, TimeoutError):
                async with asyncio.timeout(LEASE_WAIT_S):
                    await self._leases.take(self._key, "turning", actor, seconds, profile)

    async def _find_time_left(self, age_s: float) -> float | None:
        """Of a move by another server; None if a position has replaced our move of this age."""
        if self._leases is not None:
            with suppress(KilocamError, TimeoutError):
                async with asyncio.timeout(LEASE_WAIT_S):
                    move = (await self._leases.moves(*self._key)).get(self._key.camera)
                if move is not None:
                    return move.left_s if move.profile or -move.left_s > age_s else None
        return 0

    async def _send_stop(self) -> None:
        await self.head.stop()
        if self._leases is not None:
            with suppress(KilocamError, TimeoutError):
                async with asyncio.timeout(LEASE_WAIT_S):
                    await self._leases.release(self._key, "turning")
