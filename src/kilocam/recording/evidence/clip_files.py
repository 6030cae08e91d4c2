"""The MP4 files of kept clips. They lie outside the footage log, so retention never sees them."""

import asyncio
import errno
import hashlib
import os
import shutil
import tempfile
from collections.abc import AsyncGenerator, AsyncIterable, Iterable
from contextlib import ExitStack, aclosing, suppress
from functools import partial
from itertools import filterfalse
from pathlib import Path
from typing import BinaryIO

from kilocam.core.background import finish_in_thread
from kilocam.core.files import sync_directory
from kilocam.fleet import FootageKeys
from kilocam.recording.evidence.cases import StoredFile
from kilocam.recording.evidence.clip_copies import ClipCopies, ClipUnavailable
from kilocam.recording.evidence.clip_encryption import ClipEncryptor, read_plain
from kilocam.recording.evidence.clip_stores import EXPORT_PREFIX, ExportsFull

_CHUNK_BYTES = 256 << 10
_FETCH_BYTES = 1 << 20
_RESERVE_BYTES = 256 << 20
"""Left for recording and the database. Retention frees more than this, so a full log is no bar."""
_EXPORT_SHARE = 0.05
"""Of the disk, for all exports together: retention deletes footage to make room for them."""


class ClipFiles:
    """The files `TENANT.CLIP.mp4` in one folder, and their copies in other places.

    `keys` decrypt clips; with `encrypts`, new clips are stored encrypted.
    """

    def __init__(
        self,
        folder: Path,
        copies: ClipCopies | None = None,
        keys: FootageKeys | None = None,
        *,
        encrypts: bool = False,
    ) -> None:
        self._keys = keys
        self._encrypts = encrypts
        self._folder = folder
        self._copies = copies or ClipCopies()
        self._exporting: dict[str, int] = {}
        """Bytes of the unfinished exports that have no name in the folder."""

    async def write(
        self, tenant: str, clip_id: str, chunks: AsyncIterable[bytes]
    ) -> tuple[int, str]:
        """Store a file durably; return its size and SHA-256. After an error, `remove` it."""
        path, stack = self._path(tenant, clip_id), ExitStack()
        try:
            file = await finish_in_thread(lambda: stack.enter_context(self._create(path)))
            written = await self._write_file(tenant, clip_id, file, chunks)
            if self._copies.moves:
                await self._copies.put(tenant, clip_id, Path(f"/proc/self/fd/{file.fileno()}"))
                return written
            await asyncio.to_thread(os.fsync, file)
            await finish_in_thread(partial(self._publish, path))
            if not _is_export(path):
                with suppress(ClipUnavailable):  # `copy_remaining` tries again
                    await self._copies.put(tenant, clip_id, path)
        except OSError as error:
            raise ClipUnavailable(
                f"the clip cannot be stored ({error.strerror}): free space in the data directory, "
                "or download the clip instead"
            ) from None
        finally:
            self._exporting.pop(clip_id, None)
            with suppress(OSError):
                await finish_in_thread(stack.close)
        return written

    async def copy_remaining(self) -> None:
        """Copy the files of earlier times and of failed attempts; raises `ClipUnavailable`."""
        for file in await asyncio.to_thread(lambda: sorted(self._folder.glob("*.*.mp4"))):
            if not _is_export(file):
                tenant, _, clip_id = file.stem.partition(".")
                await self._copies.add(tenant, clip_id, file)

    def _create(self, path: Path) -> BinaryIO:
        self._folder.mkdir(mode=0o700, exist_ok=True)
        if self._copies.moves:  # after a crash, no other machine could delete a file with a name
            return tempfile.TemporaryFile(dir=self._folder)
        return path.with_suffix(".part").open("xb")

    async def _write_file(
        self, tenant: str, clip_id: str, file: BinaryIO, chunks: AsyncIterable[bytes]
    ) -> tuple[int, str]:
        digest, checked_bytes = hashlib.sha256(), 0
        encryptor = ClipEncryptor(self._keys if self._encrypts else None, tenant, clip_id)
        async for chunk in chunks:
            digest.update(chunk)
            stored = await asyncio.to_thread(encryptor.add, chunk)
            if clip_id.startswith(EXPORT_PREFIX) and encryptor.size > checked_bytes:
                self._exporting[clip_id] = encryptor.size if self._copies.moves else 0
                await asyncio.to_thread(self._check_exports, sum(self._exporting.values()))
                checked_bytes = encryptor.size + 8 * _FETCH_BYTES
            await asyncio.to_thread(self._append, file, stored)
        stored = await asyncio.to_thread(encryptor.add, b"", is_last=True)
        await asyncio.to_thread(self._append, file, stored)
        await asyncio.to_thread(file.flush)
        return encryptor.size, digest.hexdigest()

    def _check_exports(self, used_bytes: int) -> None:
        for file in self._folder.glob(f"*.{EXPORT_PREFIX}*"):
            with suppress(FileNotFoundError):
                used_bytes += file.stat().st_size
        if used_bytes > (limit := int(shutil.disk_usage(self._folder).total * _EXPORT_SHARE)):
            raise ExportsFull(limit)

    def _append(self, file: BinaryIO, chunk: bytes) -> None:
        space = shutil.disk_usage(self._folder)
        if space.free - len(chunk) < min(_RESERVE_BYTES, space.total // 100):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        file.write(chunk)

    def _publish(self, path: Path) -> None:
        path.with_suffix(".part").rename(path)
        sync_directory(self._folder)
        sync_directory(self._folder.parent)

    async def read(
        self, tenant: str, clip: StoredFile, start: int, end: int
    ) -> AsyncGenerator[bytes]:
        """The bytes [start, end) of a clip."""
        read, span = partial(self._read_stored, tenant, clip.id), range(start, end)
        async with aclosing(read_plain(self._keys, tenant, clip, read, span)) as chunks:
            async for chunk in chunks:
                start += len(chunk)
                yield chunk
        if start < end:
            raise ClipUnavailable(
                f"the file of clip {clip.id} is missing or damaged: restore it from a backup"
            )

    async def _read_stored(
        self, tenant: str, clip_id: str, start: int, end: int
    ) -> AsyncGenerator[bytes]:
        """Those stored bytes of [start, end) that exist: from the file, then from a copy."""
        with (
            suppress(OSError),
            await asyncio.to_thread(lambda: self._path(tenant, clip_id).open("rb")) as file,
        ):
            file.seek(start)
            while chunk := await asyncio.to_thread(file.read, min(_CHUNK_BYTES, end - start)):
                start += len(chunk)
                yield chunk
            return
        if found := await self._copies.find(tenant, clip_id):
            store, size = found
            while start < (until := min(end, size, (start // _FETCH_BYTES + 1) * _FETCH_BYTES)):
                if not (chunk := await self._copies.read(store, tenant, clip_id, start, until)):
                    return
                start += len(chunk)
                yield chunk

    async def remove_copies(self, tenant: str, clip_ids: Iterable[str]) -> None:
        """Delete the copies; raises `ClipUnavailable` if one may remain."""
        for clip_id in clip_ids:
            await self._copies.remove(tenant, clip_id)

    async def remove(self, tenant: str, clip_id: str) -> bool:
        """Delete a file and the copies that can be reached; return whether those were all."""
        path = self._path(tenant, clip_id)
        for file in (path.with_suffix(".part"), path):
            await asyncio.to_thread(file.unlink, missing_ok=True)
        return await self._copies.discard(tenant, clip_id)

    def _path(self, tenant: str, clip_id: str) -> Path:
        return self._folder / f"{tenant}.{clip_id}.mp4"


def _is_export(file: Path) -> bool:
    return f".{EXPORT_PREFIX}" in file.name


def copy_clips(source: Path, target: Path) -> None:
    """Copy all clips into or out of a backup."""
    for file in filterfalse(_is_export, source.glob("*.mp4")):
        target.mkdir(mode=0o700, exist_ok=True)
        with suppress(FileNotFoundError):  # its case was removed just now
            shutil.copyfile(file, target / file.name).chmod(0o600)
