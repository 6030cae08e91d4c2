"""Copies the files of kept clips from this machine to the first store that takes them."""

import asyncio
import logging
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from kilocam.core import KilocamError
from kilocam.recording.evidence.clip_stores import ClipStore, ExportsFull

_log = logging.getLogger(__name__)


class ClipUnavailable(KilocamError):
    """The file of a clip cannot be written or read."""


class ClipCopies:
    """The copies of all clips.

    Args:
        stores: in order of preference; none on a single machine without an object store.
        moves: whether a file is deleted here once it has a copy, as with several API servers.
    """

    def __init__(self, stores: Sequence[ClipStore] = (), *, moves: bool = False) -> None:
        self._stores = stores
        self.moves = moves

    async def add(self, tenant: str, clip_id: str, file: Path) -> None:
        """Copy or move a file; raises `ClipUnavailable` if no store takes it."""
        with suppress(FileNotFoundError):  # it was moved or removed meanwhile
            await self.put(tenant, clip_id, file)
            if self.moves and self._stores:
                await asyncio.to_thread(file.unlink)

    async def put(self, tenant: str, clip_id: str, file: Path) -> None:
        """Like `add`, but the file must exist, and stays."""
        for store in self._stores:
            try:
                size = (await asyncio.to_thread(file.stat)).st_size
                # The right size is not enough to give up the only other copy.
                if self.moves or await store.size(tenant, clip_id) != size:
                    await store.put(tenant, clip_id, file)
            except FileNotFoundError, ExportsFull:
                raise
            except (KilocamError, OSError) as error:
                _log.warning("clip %s was not copied: %s", clip_id, error)
                continue
            return
        if self._stores:
            raise _away(clip_id, "stored")

    async def find(self, tenant: str, clip_id: str) -> tuple[ClipStore, int] | None:
        """The store that has a clip, and its size there; raises if that cannot be known."""
        failed = False
        for store in reversed(self._stores):  # the last one has the clips of the first's outages
            try:
                if (size := await store.size(tenant, clip_id)) is not None:
                    return store, size
            except KilocamError as error:
                _log.warning("clip %s: %s", clip_id, error)
                failed = True
        if failed:
            raise _away(clip_id, "read")
        return None

    async def read(
        self, store: ClipStore, tenant: str, clip_id: str, start: int, end: int
    ) -> bytes:
        """A range from the store that `find` returned."""
        try:
            return await store.read(tenant, clip_id, start, end)
        except KilocamError as error:
            _log.warning("clip %s: %s", clip_id, error)
            raise _away(clip_id, "read") from None

    async def remove(self, tenant: str, clip_id: str) -> None:
        """Delete a clip in all stores; raises `ClipUnavailable` if a copy may remain."""
        for store in self._stores:
            try:
                await store.remove(tenant, clip_id)
            except KilocamError as error:
                _log.warning("clip %s was not deleted: %s", clip_id, error)
                raise _away(clip_id, "deleted") from None

    async def discard(self, tenant: str, clip_id: str) -> bool:
        """Delete a clip in those stores that answer; return whether all did."""
        count = 0
        for store in self._stores:
            with suppress(KilocamError):
                await store.remove(tenant, clip_id)
                count += 1
        return count == len(self._stores)


def _away(clip_id: str, action: str) -> ClipUnavailable:
    """The log has the store's address, which clients must not see."""
    return ClipUnavailable(
        f"clip {clip_id} cannot be {action} now, because the object store or the database fails: "
        "try again later; the server's log says why"
    )
