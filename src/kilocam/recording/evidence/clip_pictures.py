"""Pictures of kept clips. They come from the clip, so they have its masks and outlast retention."""

import asyncio

from kilocam.core.cache import Cache
from kilocam.media.codecs.clip_picture import take_clip_picture
from kilocam.recording.evidence.cases import Case, KeptClip
from kilocam.recording.evidence.clip_files import ClipFiles

_HEAD_BYTES = 16 << 20
_WIDTH = 640
_MAX_CACHED = 256


class ClipPictures:
    """Decodes two pictures at a time, and remembers the newest ones."""

    def __init__(self, files: ClipFiles) -> None:
        self._files = files
        self._cache = Cache[tuple[str, str], bytes](_MAX_CACHED)
        self._decoding = asyncio.Semaphore(2)

    async def take(self, tenant: str, case: Case, clip: KeptClip) -> bytes | None:
        """A JPEG of the clip's event, or else of its middle; None if nothing can be decoded."""
        if picture := self._cache.get((tenant, clip.id)):
            return picture
        times = (e.at_us - clip.start_us for e in case.events if e.camera == clip.camera)
        length_us = clip.end_us - clip.start_us
        at_us = next((each for each in times if 0 <= each <= length_us), length_us // 2)
        async with self._decoding:
            chunks = self._files.read(tenant, clip, 0, min(clip.size, _HEAD_BYTES))
            head = b"".join([chunk async for chunk in chunks])
            picture = await asyncio.to_thread(take_clip_picture, head, at_us / 1e6, _WIDTH)
        if picture:
            self._cache.put((tenant, clip.id), picture)
        return picture
