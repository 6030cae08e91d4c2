"""The work of the process `retention`: thins and erases footage, and reports the disks."""

import asyncio
import logging
import time
from pathlib import Path

from kilocam.core import now_us
from kilocam.core.database import SYSTEM
from kilocam.core.files import write_atomic
from kilocam.events.retention.erasure_copy import ErasureStatusFile
from kilocam.events.retention.event_times import DatabaseEventTimes
from kilocam.events.retention.folder_reports import FolderReport
from kilocam.events.retention.report_builder import (
    ThinningStatus,
    read_thinning_status,
    thinning_status_file,
)
from kilocam.events.retention.rule_file import RetentionRuleFile
from kilocam.events.retention.storage_reports import FootageAge, StorageReport
from kilocam.fleet import DocumentStore
from kilocam.media.rtsp.frame_cutter import RtpFrameCutter
from kilocam.recording.log import DiskIdentities, Thinner
from kilocam.recording.log.erase.checked_files import CheckedFiles
from kilocam.recording.log.erase.disk_eraser import DiskEraser
from kilocam.recording.log.local_storage import LocalStorage
from kilocam.recording.log.maintain.retention import retention_time
from kilocam.recording.types.erasures import Erasure

_PASS_S = 5.0
_ARRIVED_AFTER_US = 2_000_000
"""After this time, the recorders have read a packet from its socket."""
_SEAL_S = 20.0
_MEASURED_BYTES = 1 << 30
"""A measured share counts about as much as this many bytes of the footage thinned after it."""
_log = logging.getLogger(__name__)


class ThinningPasses:
    """Thins what is due, and writes the state for the recorders; blocks."""

    def __init__(self, storage: LocalStorage, events: DatabaseEventTimes) -> None:
        self._storage = storage
        self._events = events
        self._rules = RetentionRuleFile(storage.data, storage.settings)
        self._thinner = Thinner(storage.paths, RtpFrameCutter(), events, cipher=storage.cipher)
        self._status = read_thinning_status(storage.data)

    def run_once(self) -> bool:
        """Work for some seconds at most; returns whether more is due.

        Raises:
            ConfigError: the rules are damaged.
            OSError: their file cannot be read, or the state cannot be written.
        """
        is_due, until_s = True, time.monotonic() + _PASS_S
        while is_due and time.monotonic() < until_s:
            policy = self._rules.policy()  # for each file: a longer rule must apply at once
            age_clock_us = retention_time(self._storage.paths, now_us())
            if policy is None or age_clock_us is None or not policy.thins:
                is_due = False
                break
            started_s = time.monotonic()
            made = self._thinner.step(policy, age_clock_us)
            is_due = made is not None
            if made:  # half of the disk's time stays with the recorders
                time.sleep(time.monotonic() - started_s)
        self._write_status()
        return is_due

    def _write_status(self) -> None:
        self._thinner.forget_deleted()
        counts, shares = self._thinner.counts, dict(self._status.shares)
        for parts, before in counts.bytes_before.items():
            if before:
                weight = before / (before + _MEASURED_BYTES) if parts in shares else 1.0
                earlier = shares.get(parts, 0.0)
                shares[parts] = earlier + weight * (counts.bytes_after[parts] / before - earlier)
        counts.bytes_before.clear()
        counts.bytes_after.clear()
        waiting = self._thinner.waiting_files
        problem = self._thinner.problem or (self._why_waiting(waiting) if waiting else "")
        status = ThinningStatus(shares=shares, waiting_files=waiting, problem=problem)
        if status != self._status:
            if waiting and not self._status.waiting_files:
                _log.warning("%s", self._why_waiting(waiting))
            self._status = status
            file = thinning_status_file(self._storage.data)
            write_atomic(file, status.model_dump_json(), durable=False)

    def _why_waiting(self, files: int) -> str:
        cause = "the database cannot be reached" if self._events.problem else "analysis is behind"
        return (
            f"old footage stays complete, because its events are not known: {cause}; it is thinned "
            f"when that is over (waiting files: {files})"
        )


class ErasingPasses:
    """Erases on the disks, and confirms an erasure when no buffer can have it either; blocks."""

    def __init__(self, storage: LocalStorage) -> None:
        self._storage = storage
        self._status = ErasureStatusFile(storage.data, "disks")
        self._eraser = DiskEraser(
            storage.paths,
            RtpFrameCutter(),
            cipher=storage.cipher,
            marks=DiskIdentities(storage.data.storage_marks),
        )
        self._checked = CheckedFiles(storage.data.run, storage.paths)
        self._requested: set[Erasure] = set()
        """Erasures after whose end the recorders were asked to write their buffers."""
        self._requested_s = time.monotonic()

    def run_once(self) -> bool:
        """Work for some seconds at most; returns whether more is due. Raises `OSError`."""
        erasures, confirmed = self._storage.erasures.current().erasures, self._status.confirmed
        if not erasures:
            return False
        waiting, started_s = set(erasures) - confirmed, time.monotonic()
        data, names = self._storage.data, self._storage.recorders()
        busy = [name for name in names if data.seal_request(name).exists()]
        flushed = set() if busy else set(self._requested)
        new = {e for e in waiting - self._requested if e.end_us + _ARRIVED_AFTER_US <= now_us()}
        if new and not busy:
            self._request_seal()
            self._delete_partial_uploads(new)
            self._requested |= new
        found = self._eraser.run_once(erasures, set(erasures) - (waiting & flushed))
        if found.needs_seal:
            self._request_seal()
        if busy and started_s - self._requested_s > _SEAL_S:
            problem = f"{busy[0]} does not write its buffers; check the disks and its log"
            found.problems = dict.fromkeys(waiting, problem) | found.problems
        self._status.update(found)
        if found.checked and waiting <= found.done:
            self._checked.save(found.checked)
        if found.has_rewritten:  # half of the disk's time stays with the recorders
            time.sleep(time.monotonic() - started_s)
        return found.has_rewritten

    def _request_seal(self) -> None:
        self._requested_s = time.monotonic()
        for name in self._storage.recorders():
            self._storage.data.seal_request(name).touch()

    def _delete_partial_uploads(self, erasures: set[Erasure]) -> None:
        """Their sites begin them again."""
        for tenant in {erasure.tenant for erasure in erasures}:
            for upload in self._storage.data.footage_transfers.glob(f"{tenant}.*/*"):
                upload.unlink(missing_ok=True)


async def report_storage(run_dir: Path, documents: DocumentStore) -> None:
    """Copy the reports of this machine's recorders to the database."""
    for folders in await asyncio.to_thread(FolderReport.read_local, run_dir):
        await documents.put(SYSTEM, folders)
    for report in await asyncio.to_thread(StorageReport.read_local, run_dir):
        await documents.put(SYSTEM, report)
        oldest_us = report.at_us if report.oldest_us is None else report.oldest_us
        until_us = report.at_us + max(report.longest_keep_us, report.promised_us)
        age = FootageAge(id=report.id, oldest_us=oldest_us, until_us=until_us)
        await documents.put(SYSTEM, age)
