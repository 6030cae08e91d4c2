"""Gives the footage of an archive to models, in the form that analysis reads."""

import asyncio
from typing import override

from kilocam.analysis.pictures import StoredPieces
from kilocam.analysis.types import has_supported_audio
from kilocam.core import CameraKey
from kilocam.recording.log import Archive
from kilocam.recording.types.sub_streams import sub_stream_key


class ArchiveFootage:
    """Reads footage for analysis, in threads because disks may be slow.

    Args:
        archive: the footage.
        exact: start at the requested time, not at the key frame before it.
    """

    def __init__(self, archive: Archive, *, exact: bool = False) -> None:
        self._archive = archive
        self._exact = exact

    async def read(self, key: CameraKey, from_us: int, to_us: int) -> StoredPieces:
        """Pieces of [from, to), from the last key frame at or before `from_us` unless `exact`."""
        return await asyncio.to_thread(self._read, key, from_us, to_us)

    def _read(self, key: CameraKey, from_us: int, to_us: int) -> StoredPieces:
        return tuple(self._archive.pieces(key, from_us, to_us, exact=self._exact))


class ArchiveSound(ArchiveFootage):
    """Reads footage from the requested time on, of the stream that has sound."""

    def __init__(self, archive: Archive) -> None:
        super().__init__(archive, exact=True)

    @override
    def _read(self, key: CameraKey, from_us: int, to_us: int) -> StoredPieces:
        main = super()._read(key, from_us, to_us)
        if not main or any(has_supported_audio(session) for session, _ in main):
            return main
        sub = super()._read(sub_stream_key(key), from_us, to_us)
        return sub if any(has_supported_audio(session) for session, _ in sub) else main
