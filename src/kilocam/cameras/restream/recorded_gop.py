"""Finds the recorded pieces between the last key frame and the first live piece of a stream."""

import asyncio
import logging
from dataclasses import dataclass

from kilocam.core import MINUTE_US, CameraKey, KilocamError, Piece
from kilocam.recording.log import Archive, PieceRef

_SEARCH_US = (MINUTE_US // 2, 15 * MINUTE_US)
"""How far back to search, first for usual cameras and then for all."""
_WITHIN_S = 3.0
_AGAIN_S = 0.1
"""A live piece reaches the disk a moment later."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class RecordedGop:
    """Pieces in order; the first has the key frame."""

    pieces: tuple[Piece, ...] = ()
    is_whole: bool = True
    """False if pieces are missing between the last one and the live piece."""


async def read_recorded_gop(
    archive: Archive, key: CameraKey, live: Piece, max_bytes: int
) -> RecordedGop:
    """The pieces before `live`, up to about `max_bytes`; none if they cannot be read soon."""
    try:
        async with asyncio.timeout(_WITHIN_S):
            while True:
                if gop := await asyncio.to_thread(_read, archive, key, live, max_bytes):
                    return gop
                await asyncio.sleep(_AGAIN_S)
    except (KilocamError, OSError) as error:  # also the deadline
        _log.info("camera %s: the last key frame cannot be read: %r", key, error)
    return RecordedGop()


def _read(archive: Archive, key: CameraKey, live: Piece, max_bytes: int) -> RecordedGop | None:
    """None while the log does not have the live piece, because earlier ones may be missing too."""
    if (marks := _marks_from_key_frame(archive, key, live)) is None:
        return None
    pieces: list[Piece] = []
    size = 0
    for _, piece in archive.read(marks):
        if piece.payload == live.payload:
            break
        if size > max_bytes:
            return RecordedGop(tuple(pieces), is_whole=False)
        pieces.append(piece)
        size += len(piece.payload)
    else:
        return None if marks else RecordedGop()
    return RecordedGop(tuple(pieces))


def _marks_from_key_frame(archive: Archive, key: CameraKey, live: Piece) -> list[PieceRef] | None:
    """Up to the live piece; empty if its session has no key frame, None if nothing is stored."""
    for search_us in _SEARCH_US:
        found = archive.marks(key, live.wall_us - search_us, live.wall_us + live.duration_us + 1)
        marks = [each for each in found if each.entry.session == live.session]
        if not any(each.entry.wall_us >= live.wall_us for each in marks):
            return None
        keyed = [n for n, each in enumerate(marks) if 0 < each.entry.key_us <= live.wall_us]
        if keyed:
            return marks[keyed[-1] :]
    return []
