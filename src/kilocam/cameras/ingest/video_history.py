"""Tells a camera that has lost its video from a source that never had any, such as a microphone."""

import asyncio
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress

from kilocam.core import HOUR_US, CameraKey, CameraSession, KilocamError, Track

type ReadSessions = Callable[[CameraKey, int, int], Sequence[CameraSession]]
"""A function that reads a camera's stored sessions in a time range; it may block."""

_LOOK_BACK_US = HOUR_US, 7 * 24 * HOUR_US
_READ_S = 3.0


def has_video_track(tracks: Iterable[Track]) -> bool:
    """Whether a session has video."""
    return any(track.media == "video" for track in tracks)


async def had_video(read: ReadSessions, key: CameraKey, source: str, now_us: int) -> bool:
    """Whether video from this address is stored; false if the disk does not tell in time."""

    def look() -> bool:
        return any(
            session.source == source and has_video_track(session.tracks)
            for back_us in _LOOK_BACK_US
            for session in read(key, now_us - back_us, now_us)
        )

    with suppress(KilocamError, OSError):  # `TimeoutError` is an `OSError`
        async with asyncio.timeout(_READ_S):
            return await asyncio.to_thread(look)
    return False
