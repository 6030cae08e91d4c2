"""Follows the live pieces of a camera from one recorder to the next, when the camera moves."""

import asyncio
import contextlib
import time
from collections.abc import AsyncGenerator, Callable, Mapping

from kilocam.core import CameraKey, CameraSession, Piece, PieceFlag
from kilocam.recording.footage_server.errors import FootageServerError

FollowPieces = Callable[[CameraKey], AsyncGenerator[tuple[CameraSession, Piece]]]
"""Yields the new pieces of a camera from one recorder or machine."""
_Queue = asyncio.Queue[tuple[str, CameraSession, Piece]]
_QUEUE_PIECES = 16
"""When the queue is full, the recorders' own queues fill and drop pieces."""
_SILENT_S = 1.5


class CameraFollower:
    """Live footage from all places that may record a camera; each moment comes from one of them.

    Args:
        places: the recorders or machines that may have a camera now, by name. It must not block.
        every_s: interval at which places are looked up, and ended connections are made again.
    """

    def __init__(
        self, places: Callable[[CameraKey], Mapping[str, FollowPieces]], every_s: float = 0.25
    ) -> None:
        self._places = places
        self._every_s = every_s

    async def follow(self, key: CameraKey) -> AsyncGenerator[tuple[CameraSession, Piece]]:
        """Yield new pieces until the generator is closed; waits while nobody has the camera."""
        queue: _Queue = asyncio.Queue(_QUEUE_PIECES)
        choice = PlaceChoice()
        connecting = asyncio.create_task(self._connect(key, queue))
        try:
            while True:
                place, session, piece = await queue.get()
                if choice.accepts(place, piece, time.monotonic()):
                    yield session, piece
        finally:
            connecting.cancel()
            await asyncio.wait([connecting])

    async def _connect(self, key: CameraKey, queue: _Queue) -> None:
        tasks: dict[str, asyncio.Task[None]] = {}
        async with asyncio.TaskGroup() as group:
            while True:
                places = self._places(key)
                for name in tasks.keys() - places.keys():
                    tasks.pop(name).cancel()
                for name, follow in places.items():
                    if name not in tasks or tasks[name].done():
                        tasks[name] = group.create_task(_forward(name, follow, key, queue))
                await asyncio.sleep(self._every_s)


class PlaceChoice:
    """Decides whose pieces count while several places send them; it compares no wall times."""

    def __init__(self) -> None:
        self._current = ""
        self._heard_s = 0.0
        self._shown: dict[str, int] = {}
        """The last session that was shown of each place."""

    def accepts(self, place: str, piece: Piece, now_s: float) -> bool:
        """Another place takes over at a key frame: of a new session, or after a silence."""
        if self._current not in ("", place):
            is_new = self._shown.get(place) != piece.session
            if not (piece.flags & PieceFlag.KEY and (is_new or now_s - self._heard_s > _SILENT_S)):
                return False
        self._current, self._heard_s, self._shown[place] = place, now_s, piece.session
        return True


async def _forward(name: str, follow: FollowPieces, key: CameraKey, queue: _Queue) -> None:
    with contextlib.suppress(FootageServerError, OSError, EOFError):
        async with contextlib.aclosing(follow(key)) as pieces:
            async for session, piece in pieces:
                await queue.put((name, session, piece))
