"""Places for the files of kept clips that every API server can reach."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

from kilocam.core import KilocamError
from kilocam.core.background import finish_in_thread
from kilocam.core.database import BATCH_BLOBS, Row, TenantDatabase, delete_in_batches
from kilocam.core.database.named_queries import load_queries
from kilocam.fleet import fetch_tenant_rows, tenant_transaction

if TYPE_CHECKING:
    from kilocam.recording.object_store import Bucket

_SQL = load_queries("kilocam.recording.evidence")
_PART_BYTES = 1 << 20
_OBJECT_BYTES = 8 << 20
"""Both are part of the stored format."""
_MAX_EXPORT_PARTS = 4096
"""Of one tenant in the database, whose free space is not known."""
EXPORT_PREFIX = "export-"
"""Of the ids of exports. They are stored like clips, but for a day and in limited space."""


class ExportsFull(KilocamError):
    """There is no room for an export."""

    def __init__(self, limit_bytes: int) -> None:
        super().__init__(
            f"this export and those of the last day exceed {limit_bytes >> 20} MiB: choose a "
            "shorter time, or download it directly"
        )


class ClipStore(Protocol):
    """Stores files by tenant and clip. Methods raise a `KilocamError` while it is away."""

    async def put(self, tenant: str, clip_id: str, file: Path) -> None:
        """Store a copy of a file."""

    async def size(self, tenant: str, clip_id: str) -> int | None:
        """The size of a complete copy; None if there is none."""

    async def read(self, tenant: str, clip_id: str, start: int, end: int) -> bytes:
        """The bytes [start, end), a few megabytes at most."""

    async def remove(self, tenant: str, clip_id: str) -> None:
        """Delete the copy if there is one."""


class BucketClips:
    """`kept/TENANT/CLIP.mp4` in the object store has the first 8 MiB, `CLIP.parts/` the others.

    The first part is written last and deleted first, so it shows that a copy is complete. An
    object of that name that is larger has a whole clip.
    """

    def __init__(self, bucket: Bucket) -> None:
        self._bucket = bucket
        # Not the threads of asyncio: a store that hangs would hold them all, and other requests.
        self._threads = ThreadPoolExecutor(8, "clip-store")

    async def put(self, tenant: str, clip_id: str, file: Path) -> None:
        """See `ClipStore`; each part is compared with what the store has received."""
        count = -(-(await asyncio.to_thread(file.stat)).st_size // _OBJECT_BYTES)
        for number in (*range(1, count), 0):
            await finish_in_thread(partial(self._put, _stem(tenant, clip_id), file, number))

    async def size(self, tenant: str, clip_id: str) -> int | None:
        """See `ClipStore`."""
        return await asyncio.wrap_future(self._threads.submit(self._size, _stem(tenant, clip_id)))

    async def read(self, tenant: str, clip_id: str, start: int, end: int) -> bytes:
        """See `ClipStore`."""
        return await asyncio.wrap_future(
            self._threads.submit(self._read, _stem(tenant, clip_id), start, end)
        )

    async def remove(self, tenant: str, clip_id: str) -> None:
        """See `ClipStore`."""
        await asyncio.wrap_future(self._threads.submit(self._remove, _stem(tenant, clip_id)))

    def _put(self, stem: str, file: Path, number: int) -> None:
        with file.open("rb") as opened:
            opened.seek(number * _OBJECT_BYTES)
            key, data = _key(stem, number), opened.read(_OBJECT_BYTES)
        if not self._bucket.has_object(key, data):
            self._bucket.put(key, data)

    def _size(self, stem: str) -> int | None:
        size = self._bucket.size(_key(stem, 0))
        if size != _OBJECT_BYTES:
            return size
        return _OBJECT_BYTES + sum(part.size for part in self._bucket.list(f"{stem}.parts/"))

    def _read(self, stem: str, start: int, end: int) -> bytes:
        if end <= _OBJECT_BYTES or self._bucket.size(_key(stem, 0)) != _OBJECT_BYTES:
            return self._bucket.get_range(_key(stem, 0), start, end)
        found = []
        for number in range(start // _OBJECT_BYTES, -(-end // _OBJECT_BYTES)):
            base = number * _OBJECT_BYTES
            inside = max(start - base, 0), min(end - base, _OBJECT_BYTES)
            found.append(self._bucket.get_range(_key(stem, number), *inside))
        return b"".join(found)

    def _remove(self, stem: str) -> None:
        self._bucket.delete([_key(stem, 0)])
        self._bucket.delete([part.key for part in self._bucket.list(f"{stem}.parts/")])


def _stem(tenant: str, clip_id: str) -> str:
    return f"kept/{tenant}/{clip_id}"


def _key(stem: str, number: int) -> str:
    return f"{stem}.parts/{number:05d}" if number else f"{stem}.mp4"


class DatabaseClips:
    """The table `clip_part`. Each part has its own transaction: a long one would delay events."""

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def put(self, tenant: str, clip_id: str, file: Path) -> None:
        """See `ClipStore`."""
        with await asyncio.to_thread(lambda: file.open("rb")) as opened:
            count = -(-opened.seek(0, 2) // _PART_BYTES)
            if clip_id.startswith(EXPORT_PREFIX):
                [others] = await self._run("count_parts", tenant, EXPORT_PREFIX)
                if others["count"] + count > _MAX_EXPORT_PARTS:
                    raise ExportsFull(_MAX_EXPORT_PARTS * _PART_BYTES)
            for number in (*range(1, count), 0):
                opened.seek(number * _PART_BYTES)
                data = await asyncio.to_thread(opened.read, _PART_BYTES)
                await self._run("put_part", tenant, clip_id, number, data)

    async def size(self, tenant: str, clip_id: str) -> int | None:
        """See `ClipStore`."""
        rows = await self._run("clip_size", tenant, clip_id)
        return rows[0]["sum"] if rows else None

    async def read(self, tenant: str, clip_id: str, start: int, end: int) -> bytes:
        """See `ClipStore`."""
        first, skip = divmod(start, _PART_BYTES)
        rows = await self._run("read_parts", tenant, clip_id, first, (end - 1) // _PART_BYTES)
        return b"".join(row["data"] for row in rows)[skip : skip + end - start]

    async def remove(self, tenant: str, clip_id: str) -> None:
        """See `ClipStore`."""
        begin = partial(tenant_transaction, self._database, tenant)
        await delete_in_batches(begin, _SQL["drop_parts"], tenant, clip_id, rows=BATCH_BLOBS)

    async def _run(self, query: str, tenant: str, *values: object) -> list[Row]:
        return await fetch_tenant_rows(self._database, _SQL[query], tenant, *values)
