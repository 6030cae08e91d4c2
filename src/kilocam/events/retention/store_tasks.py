"""The regular work on this machine's footage in the object store."""

import asyncio
import logging
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from kilocam.core import RetryDelay, backoff, now_us
from kilocam.core.background import start_in_thread
from kilocam.core.database import SYSTEM
from kilocam.core.status_file import StatusFile
from kilocam.core.tasks import Tasks
from kilocam.events.retention.erasure_copy import ErasureStatusFile
from kilocam.events.retention.storage_reports import FootageAge
from kilocam.events.retention.store_reports import StoreReport
from kilocam.fleet import DocumentStore, FleetUnavailable
from kilocam.media.rtsp.frame_cutter import RtpFrameCutter
from kilocam.recording.log import BootTimeClock
from kilocam.recording.log.erase.file_erasure import erase_file
from kilocam.recording.log.local_storage import LocalStorage
from kilocam.recording.object_store import StoreService
from kilocam.recording.object_store.erasure import StoreEraser

_LOOK_S = 2.0
_ERASE_S = 1.0
_REPORT_S = 30.0
_EXPIRE_S = 30.0
_SHARE_S = 10.0
_MEASURE_S = 10.0
_LONGEST_RETRY_S = 10.0
_log = logging.getLogger(__name__)


class StoreTasks:
    """Copies, expires and erases, and reports the state of the machine `name`."""

    def __init__(self, storage: LocalStorage, name: str, service: StoreService) -> None:
        self._storage, self._name, self._service = storage, name, service
        self._file = StatusFile(StoreReport.file(storage.data.run))

    def loops(self, documents: DocumentStore) -> Tasks:
        """Each works until it is cancelled."""
        service, tenth_s = self._service, self._storage.settings.storage.copy_every / 1e7
        tails_s = min(max(tenth_s, 0.5), _REPORT_S)
        return {
            "copying sealed files": partial(self._repeat, service.copy, _LOOK_S),
            "copying open files": partial(self._repeat, service.copy_tails, tails_s),
            "reporting to the object store": partial(self._repeat, service.report, _REPORT_S),
            "deleting old copies": partial(self._repeat, service.expire, _EXPIRE_S),
            "measuring the object store": partial(self._repeat, service.measure, _MEASURE_S),
            "erasing in the object store": self._erase,
            "sharing the state of the copies": partial(self._share, documents),
        }

    def scan(self) -> StoreReport:
        """Look at the disks, and write the report for this machine; blocks."""
        self._service.scan()
        report = self._report()
        with suppress(OSError):  # the recorder reports a full disk
            self._file.write(report.model_dump_json())
        return report

    async def _repeat(self, task: Callable[[], bool], every_s: float) -> None:
        failures = 0
        while True:
            attempt = partial(self._service.attempt, task)
            has_more = await asyncio.wrap_future(start_in_thread(attempt, f"store-{task.__name__}"))
            failures = failures + 1 if has_more is None else 0
            if failures:
                await asyncio.sleep(backoff(failures, _LOOK_S, _LONGEST_RETRY_S))
            elif not has_more:
                await asyncio.sleep(every_s)

    async def _erase(self) -> None:
        erase = partial(erase_file, cutter=RtpFrameCutter(), cipher=self._storage.cipher)
        data, erasures = self._storage.data, self._storage.erasures
        eraser = StoreEraser(self._service, erase, data.object_store / "erasing", BootTimeClock())
        status = ErasureStatusFile(data, "store")

        def work_off() -> None:
            while True:
                found = eraser.run_once(erasures.current().erasures, status.confirmed)
                status.update(found, eraser.remains)
                if not found.has_rewritten:
                    return

        retry = RetryDelay(_log, "following erasures", first_s=1, longest_s=_LONGEST_RETRY_S)
        await retry.repeat(
            lambda: asyncio.wrap_future(start_in_thread(work_off, "store-erase")), every_s=_ERASE_S
        )

    def _report(self) -> StoreReport:
        return StoreReport(
            id=self._name,
            at_us=now_us(),
            stored_bytes=self._service.stored_bytes,
            waiting_bytes=self._service.waiting_bytes,
            problem=self._service.health.problem,
            store=str(self._service.bucket.url),
            free_bytes=self._service.free_bytes,
        )

    async def _share(self, documents: DocumentStore) -> None:
        """Tell other machines the state, and control how old the footage of events is."""
        shared_age: FootageAge | None = None
        while True:
            await asyncio.sleep(_SHARE_S)
            with suppress(FleetUnavailable):  # other processes report the database
                if self._storage.settings.is_shared:
                    await documents.put(SYSTEM, self._report())
                if (times := self._service.stored_times()) is not None:
                    age = FootageAge(id="object store", oldest_us=times[0], until_us=times[1])
                    if age != shared_age:
                        await documents.put(SYSTEM, age)
                        shared_age = age
