"""Files that operations write: the checkpoint names each of them before it exists."""

import asyncio
import logging
import secrets
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing
from dataclasses import dataclass

from kilocam.core.operations import NextStep, OperationRun
from kilocam.recording.evidence.cases import StoredFile
from kilocam.recording.evidence.clip_copies import ClipUnavailable
from kilocam.recording.evidence.clip_files import ClipFiles

_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class OperationFiles:
    """In a checkpoint, `file` is the id of the last attempt's file; `clips` are complete."""

    files: ClipFiles

    async def write(
        self,
        run: OperationRun,
        chunks: AsyncGenerator[bytes],
        progress: Callable[[int], float],
        prefix: str = "",
    ) -> StoredFile:
        """Write a file in place of the last attempt's; `progress` gets the bytes so far.

        Each attempt has its own id, so a frozen worker that wakes touches no file of another.
        """

        async def reported() -> AsyncGenerator[bytes]:
            size = 0
            async for chunk in chunks:
                size += len(chunk)
                run.report(progress(size))
                yield chunk

        earlier = run.checkpoint.get("file")
        if earlier and not await self.files.remove(run.tenant, earlier):  # retention does not wait
            _log.warning("a store is away: delete parts of kept/%s/%s there", run.tenant, earlier)
        id_ = prefix + secrets.token_hex(10)
        await run.save(named := NextStep({**run.checkpoint, "file": id_}))
        try:
            async with aclosing(chunks), aclosing(reported()) as source:
                size, sha256 = await self.files.write(run.tenant, id_, source)
            await run.save(named)  # the lease still holds, so any successor will find the file
        except BaseException:
            await asyncio.shield(self.files.remove(run.tenant, id_))
            raise
        return StoredFile(id=id_, size=size, sha256=sha256)

    async def undo(self, run: OperationRun) -> None:
        """Delete all files of an operation."""
        clips = [clip["id"] for clip in run.checkpoint.get("clips", ())]
        ids = filter(None, [run.checkpoint.get("file"), *clips])
        if left := [id_ for id_ in ids if not await self.files.remove(run.tenant, id_)]:
            raise ClipUnavailable(f"a store is away, so clip {left[0]} will be deleted there later")
