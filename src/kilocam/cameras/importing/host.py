"""The side of an import that has the disks: an API process, or among machines a footage server."""

import asyncio
import logging
import threading
from dataclasses import dataclass
from typing import get_args

from kilocam.cameras.importing.errors import ImportingError
from kilocam.cameras.importing.free_space import ImportSpace, storage_error
from kilocam.cameras.importing.messages import HostAnswer, HostRequest, WorkerAction
from kilocam.cameras.importing.uploads import UploadFolder
from kilocam.cameras.importing.workers import ImportWorkers
from kilocam.core import RetryDelay, now_us

_POLL_S = 0.5
_ABANDONED_S = 60.0
"""Work ends if nobody asks for it. Another API server takes over well before that."""
_EXPIRE_EVERY_S = 60.0
_log = logging.getLogger(__name__)


@dataclass(slots=True)
class _Work:
    request: HostRequest
    task: asyncio.Task[HostAnswer]
    timer: asyncio.TimerHandle | None = None
    progress: float = 0.0


class ImportHost:
    """Answers the requests of an `ImportClient`; each of them can be repeated."""

    def __init__(self, uploads: UploadFolder, space: ImportSpace, workers: ImportWorkers) -> None:
        self._uploads, self._space, self._workers = uploads, space, workers
        self._work: dict[tuple[str, str], _Work] = {}
        self._reserving = threading.Lock()

    async def answer(self, request: HostRequest, body: bytes = b"") -> HostAnswer:
        """Do what `HostRequest` describes."""
        key = request.tenant, request.operation or request.file.id
        try:
            if request.action in get_args(WorkerAction):
                return await self._poll(key, request)
            if request.action == "delete":
                await asyncio.gather(*self._stop(key), return_exceptions=True)
            return await asyncio.to_thread(self._use_disk, request, body)
        except ImportingError as error:
            return HostAnswer.from_error(error)
        except OSError as error:
            return HostAnswer.from_error(storage_error(error))

    async def run(self) -> None:
        """Delete expired uploads until cancelled; then end all work."""
        retry = RetryDelay(_log, "deleting expired uploads", first_s=10, longest_s=300)
        try:
            await retry.repeat(self._delete_expired, every_s=_EXPIRE_EVERY_S)
        finally:
            stopped = [task for key in list(self._work) for task in self._stop(key)]
            await asyncio.gather(*stopped, return_exceptions=True)
            await self._workers.close()

    async def _delete_expired(self) -> None:
        for request in [each.request for each in self._work.values()]:  # conversions may take days
            await asyncio.to_thread(self._uploads.renew, request.tenant, request.starts)
        await asyncio.to_thread(self._uploads.delete_expired, now_us())

    def _use_disk(self, request: HostRequest, body: bytes) -> HostAnswer:
        tenant, file, uploads = request.tenant, request.file, self._uploads
        match request.action:
            case "room":
                return HostAnswer(room_bytes=self._space.largest_upload())
            case "create":
                with self._reserving:
                    path = self._space.path_for_upload(file.name, request.size)
                    uploads.create(path, tenant, file.id, request.size)
            case "write":
                uploads.write(tenant, file.id, request.offset, body)
            case "keep":
                uploads.keep(tenant, file)
            case "find":
                files = [uploads.find(tenant, each) for each in request.ids]
                name = files[0].name if len(files) == 1 else f"the import of {len(files)} files"
                if any(each.is_converted for each in files):
                    name += ", converted to H.264,"
                self._space.check(name, sum(each.stored_bytes for each in files))
                return HostAnswer(files=files)
            case "delete":
                for each in request.ids:
                    uploads.delete(tenant, each)
                uploads.delete_unfinished_footage()
        return HostAnswer()

    async def _poll(self, key: tuple[str, str], request: HostRequest) -> HostAnswer:
        """Begin the work unless it runs, and wait a moment for its end."""

        def report(progress: float) -> None:
            work.progress = progress

        if key not in self._work:
            self._work[key] = _Work(
                request, asyncio.create_task(self._workers.run(request, report))
            )
        work = self._work[key]
        if work.timer:
            work.timer.cancel()
        work.timer = asyncio.get_running_loop().call_later(_ABANDONED_S, self._stop, key)
        await asyncio.wait([work.task], timeout=_POLL_S)
        if not work.task.done() or work.task.cancelled():
            return HostAnswer(progress=work.progress)
        self._stop(key)
        return work.task.result()

    def _stop(self, key: tuple[str, str]) -> list[asyncio.Task[HostAnswer]]:
        if (work := self._work.pop(key, None)) is None:
            return []
        if work.timer:
            work.timer.cancel()
        work.task.cancel()
        return [work.task]
