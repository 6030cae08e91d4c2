"""Clips as temporary files of known length, in which players can seek.

Players request a clip in byte ranges (RFC 9110 section 14), and need its length with the first one.
`ClipFileCache` keeps a file while it is being played.
"""

import asyncio
import os
import threading
import weakref
from collections.abc import AsyncGenerator, Callable, Coroutine, Hashable, Iterator
from dataclasses import dataclass
from hashlib import blake2b
from pathlib import Path
from typing import Any

from kilocam.media.codecs import Mp4Spool, Sample
from kilocam.recording.playback.clip import Clip, ClipHeader, shorten_lead
from kilocam.recording.playback.playable_tracks import VIDEO_TRACK_ID

LARGEST_BYTES = 1 << 30
"""Larger clips are not written to a file, only sent while they are made."""
_MAX_UNFINISHED = 4
"""Files written at once. With `LARGEST_BYTES` this bounds the disk space of unfinished files."""
_MAX_CACHE_BYTES = 2 << 30
_EXPIRY_S = 120.0
"""Time after the last use. It is short because a clip of the last minute is soon outdated."""
_READ = 256 << 10
_STEP_BYTES = 1 << 20


class ClipFile:
    """A finished MP4. Its media is in an unnamed temporary file, deleted with this object.

    Args:
        clip: the source of the file.
        head: the bytes before the media.
        spool: the media.
    """

    def __init__(self, clip: Clip, head: bytes, spool: Mp4Spool) -> None:
        self.mime, self.left_out = clip.mime, clip.left_out
        self.size = len(head) + spool.size
        self.etag = f'"{blake2b(head, digest_size=16).hexdigest()}"'
        """A strong validator: the head holds the length and time of each sample."""
        self._head = head
        self._media = spool.media.fileno()
        weakref.finalize(self, _close_in_thread, spool).atexit = False

    def read(self, start: int, end: int) -> bytes:
        """The bytes of [start, end), up to the end of the file."""
        data = self._head[start:end]
        at, wanted = start + len(data), min(end, self.size) - start - len(data)
        while wanted > 0 and (more := os.pread(self._media, wanted, at - len(self._head))):
            data, at, wanted = data + more, at + len(more), wanted - len(more)
        return data

    async def chunks(self, start: int = 0, end: int | None = None) -> AsyncGenerator[bytes]:
        """The bytes of [start, end) in chunks."""
        end = self.size if end is None else min(end, self.size)
        for at in range(start, end, _READ):
            yield await asyncio.to_thread(self.read, at, min(end, at + _READ))


def _close_in_thread(spool: Mp4Spool) -> None:
    """Close the spool in a thread: on a busy disk, freeing a large file can take seconds."""
    threading.Thread(target=spool.close, name="close clip").start()


def _folder() -> Path | None:
    """Folder for large temporary files; on many systems `/tmp` is in memory, `/var/tmp` is not."""
    disk = Path("/var/tmp")  # noqa: S108 - the files have no names
    return None if "TMPDIR" in os.environ or not os.access(disk, os.W_OK) else disk


def write_clip(clip: Clip) -> Iterator[ClipFile | int]:
    """Write a clip to a file, about one GOP a step. Yields the bytes so far, then the file.

    Yields no file if it would be larger than `LARGEST_BYTES`, or if writing fails.
    """
    spool: Mp4Spool | None = None
    reported = 0
    try:
        for part in shorten_lead(clip.parts):
            if isinstance(part, ClipHeader):
                spool = Mp4Spool(_folder(), part.tracks, starts=part.starts)
                continue
            assert spool is not None  # the opening comes first
            for sample in part:
                spool.write(sample)
            if spool.size > LARGEST_BYTES:
                return
            if spool.size > reported + _STEP_BYTES or any(_begins_gop(sample) for sample in part):
                reported = spool.size
                yield reported
        if spool is not None:
            made, spool = ClipFile(clip, spool.finish(), spool), None
            yield made
    except OSError:
        return
    finally:
        clip.parts.close()
        if spool is not None:
            spool.close()


def _begins_gop(sample: Sample) -> bool:
    return sample.key and sample.track == VIDEO_TRACK_ID


@dataclass(slots=True)
class _CachedFile:
    making: asyncio.Task[ClipFile | None]
    timer: asyncio.TimerHandle | None = None


class ClipFileCache:
    """Makes each file once for all requests; close it at the end."""

    def __init__(self) -> None:
        self._files: dict[Hashable, _CachedFile] = {}

    async def get(
        self, name: Hashable, make: Callable[[], Coroutine[Any, Any, ClipFile | None]]
    ) -> ClipFile | None:
        """The file with this name. It is completed even if the request is cancelled.

        None if it cannot be made, or too many files are being made.
        """
        cached = self._files.get(name)
        if cached is None:
            if sum(not each.making.done() for each in self._files.values()) >= _MAX_UNFINISHED:
                return None
            cached = self._files[name] = _CachedFile(asyncio.create_task(make()))
            cached.making.add_done_callback(lambda _: self._use(name))
        elif cached.making.done():
            self._use(name)
        return await asyncio.shield(cached.making)

    async def close(self) -> None:
        """Cancel unfinished files and forget the others."""
        cached, self._files = self._files, {}
        for each in cached.values():
            each.making.cancel()
            if each.timer is not None:
                each.timer.cancel()
        await asyncio.gather(*(each.making for each in cached.values()), return_exceptions=True)

    def _use(self, name: Hashable) -> None:
        """Restart a finished file's expiry, and drop the oldest files if space is short."""
        cached = self._forget(name)
        if cached is None or _size(cached) == 0:
            return  # the next request tries again
        self._files[name] = cached
        cached.timer = asyncio.get_running_loop().call_later(_EXPIRY_S, self._forget, name)
        for other in list(self._files):
            if sum(map(_size, self._files.values())) <= _MAX_CACHE_BYTES:
                break
            if other != name and self._files[other].making.done():
                self._forget(other)

    def _forget(self, name: Hashable) -> _CachedFile | None:
        cached = self._files.pop(name, None)
        if cached is not None and cached.timer is not None:
            cached.timer.cancel()
        return cached


def _size(cached: _CachedFile) -> int:
    """Size of its file; 0 if there is none."""
    making = cached.making
    if not making.done() or making.cancelled() or making.exception() is not None:
        return 0
    made = making.result()
    return 0 if made is None else made.size
