"""A bounded queue of live pieces between the event loop of the recorder and a client's socket."""

import asyncio
from collections import deque

from kilocam.core import CameraSession, Piece, PieceFlag

QUEUE_BYTES = 8 << 20
"""Four seconds of 16 Mbit/s. A client further behind continues at the next key frame."""


class LiveFollower:
    """Queues the new pieces of a camera for one client.

    A full queue is emptied and continues at the next key frame, which gets the flag DISCONTINUITY.
    """

    def __init__(self, limit: int = QUEUE_BYTES) -> None:
        self._limit = limit
        self._items: deque[tuple[CameraSession, Piece]] = deque()
        self._bytes = 0
        self._skipping = False
        self._filled = asyncio.Event()

    def add(self, session: CameraSession, piece: Piece) -> None:
        """Add a piece; called by the log writer, never blocks."""
        if self._skipping:
            if not piece.flags & PieceFlag.KEY:
                return
            self._skipping = False
            piece = piece._replace(flags=piece.flags | PieceFlag.DISCONTINUITY)
        elif self._bytes + len(piece.payload) > self._limit and self._items:
            self._items.clear()
            self._bytes = 0
            self._skipping = True
            self.add(session, piece)
            return
        self._items.append((session, piece))
        self._bytes += len(piece.payload)
        self._filled.set()

    async def next(self) -> list[tuple[CameraSession, Piece]]:
        """Wait for pieces and return all of them."""
        await self._filled.wait()
        items = list(self._items)
        self._items.clear()
        self._bytes = 0
        self._filled.clear()
        return items
