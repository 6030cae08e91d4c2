"""Retention in a recorder: follows the rules, reports the disks, and runs the process `retention`.

Nothing here holds up recording. While the rules are not known, no footage is deleted by age.
"""

import asyncio
import json
import logging
import math
import os
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import NamedTuple

from kilocam.cameras.exchange.assignment_file import AssignedCamera
from kilocam.cameras.ingest import CameraStatus
from kilocam.cameras.recorders.folder_watch import FolderWatch
from kilocam.core import CameraKey, KilocamError, RetryDelay, now_us
from kilocam.core.background import in_background, start_in_thread
from kilocam.core.child_process import start_process
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.status_file import StatusFile
from kilocam.events.retention.report_builder import (
    StorageReporter,
    ThinningStatus,
    read_thinning_status,
)
from kilocam.events.retention.rule_file import MachineRules, RetentionRuleFile
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.recording.log import LogWriter, StorageUsage
from kilocam.recording.log.disk_identity import hidden_footage_problem
from kilocam.recording.log.erase.checked_files import CheckedFiles
from kilocam.recording.log.local_storage import LocalStorage
from kilocam.recording.types.sub_streams import camera_of, is_sub_stream

_FOLLOW_EVERY_S = 1.0
_FAILURE_VALID_S = 15.0
"""The process `retention` repeats its failures more often."""
_REPORT_EVERY_S = 5.0
_WARN_EVERY_S = 6 * 3600.0
_log = logging.getLogger(__name__)


class RetentionProcess(NamedTuple):
    """The command of the process `retention`, and its settings."""

    command: Sequence[str]
    config: Callable[[], Mapping[str, object]]


class RecorderRetention:
    """The retention of a recorder.

    Args:
        storage: of its machine.
        name: of the recorder.
        writer: its log.
        statuses: gives the streams that it receives.
        machine: the name in reports; empty on a single machine.
        process: only the first recorder of a machine has it.
    """

    def __init__(
        self,
        storage: LocalStorage,
        name: str,
        writer: LogWriter,
        statuses: Callable[[], Sequence[CameraStatus]],
        *,
        machine: str,
        process: RetentionProcess | None,
    ) -> None:
        self._storage = storage
        self._name = name
        self._writer = writer
        self._statuses = statuses
        self._first_seen: dict[CameraKey, tuple[float, int]] = {}
        """When each camera was first seen, and its bytes until then."""
        self._rules = RetentionRuleFile(storage.data, storage.settings)
        self._following = asyncio.Lock()
        self._assigned: Mapping[CameraKey, int] | None = None
        self._recorded_sub_streams: set[CameraKey] = set()
        """Cameras whose sub stream stays as long as their main stream."""
        self._followed: MachineRules | None = None
        self._process = process
        self._reporter = StorageReporter(storage.settings.storage, machine, name)
        self._file = StorageReport.file(storage.data.run, name)
        self._reported_for: tuple[StorageUsage | None, MachineRules | None] = None, None
        self.report: StorageReport | None = None
        self.thinning = ThinningStatus()
        self._checked = CheckedFiles(storage.data.run, storage.paths)
        self._machine = machine
        self._folders = FolderWatch(storage, machine)
        self._warned_s = self._reported_s = -math.inf

    def use_storage(self, storage: LocalStorage, process: RetentionProcess) -> None:
        """Take further folders; a process `retention` that runs is replaced."""
        self._storage, self._process = storage, self._process and process
        self._checked = CheckedFiles(storage.data.run, storage.paths)
        self._folders = FolderWatch(storage, self._machine)

    def set_sub_streams(self, cameras: Sequence[AssignedCamera]) -> None:
        """Take which sub streams are recorded, and which are only analysed."""
        two = [camera for camera in cameras if camera.has_two_streams]
        self._recorded_sub_streams = {each.key for each in two if each.options.record == "both"}
        for camera in two:
            is_recorded = camera.key in self._recorded_sub_streams
            self._writer.set_sub_stream(camera.key, is_recorded=is_recorded)

    async def set_assigned(self, keeps: Mapping[CameraKey, int]) -> None:
        """Take the `keep` of the assigned cameras; call it before they are recorded."""
        self._assigned = keeps
        with suppress(KilocamError, OSError):  # `run` reports it
            await self._follow_rules()
        if self._followed is None:
            for key, keep_us in keeps.items():
                self._writer.set_keep(key, keep_us)  # for the names of new files only

    async def run(self) -> None:
        """Work until cancelled."""
        steps = [
            ("reading retention rules", self._follow_rules, _FOLLOW_EVERY_S),
            ("sealing files for an erasure", self._follow_erasures, _FOLLOW_EVERY_S),
            ("reporting disk space", self._write_report, _FOLLOW_EVERY_S),
        ]
        if self._process is not None:
            steps.append(("thinning footage", self._run_process, _FOLLOW_EVERY_S))
            steps.append(("looking for hidden footage", self._report_hidden, _REPORT_EVERY_S))
            steps.append(("looking for missing footage", self._report_missing, _FOLLOW_EVERY_S))
        async with asyncio.TaskGroup() as group:
            for name, step, every_s in steps:
                retry = RetryDelay(_log, name, first_s=1, longest_s=60)
                group.create_task(retry.repeat(step, every_s=every_s))

    async def _report_hidden(self) -> None:
        # Not a thread of the loop: a disk that hangs would keep the process from ending.
        find = partial(hidden_footage_problem, self._storage.paths)
        problem = await asyncio.shield(asyncio.wrap_future(start_in_thread(find, "log-path")))
        LastingFailure("footage_hidden", "disks").update(problem)

    async def _report_missing(self) -> None:
        if self._folders.is_due(self._followed):
            check = partial(self._folders.run_once, self._followed)
            await asyncio.shield(asyncio.wrap_future(start_in_thread(check, "log-path")))

    async def _follow_erasures(self) -> None:
        """Only sealed files can be rewritten, so the process `retention` may ask for a seal."""
        request = self._storage.data.seal_request(self._name)
        if await asyncio.to_thread(request.exists):
            accepted = self._writer.status().accepted
            self._writer.seal_soon()
            while self._writer.durable() < accepted:  # noqa: ASYNC110 - the writer has no event
                await asyncio.sleep(_FOLLOW_EVERY_S / 10)
            await asyncio.to_thread(request.unlink, missing_ok=True)

    async def _follow_rules(self) -> None:
        async with self._following:
            if self._assigned is None:
                return
            rules = await asyncio.to_thread(self._rules.rules, self._assigned)
            if rules is not None and rules is not self._followed:
                self._followed, self._reported_s = rules, -math.inf
                self._writer.set_keeps({k: e.longest_us for k, e in rules.policy.cameras.items()})
                self._writer.retention.max_size = rules.max_size

    async def _write_report(self) -> None:
        if time.monotonic() - self._reported_s < _REPORT_EVERY_S:
            return
        self._reported_s = time.monotonic()
        usage, rules = self._writer.retention.usage, self._followed
        if usage is None or rules is None:
            if self.report is not None:
                self.report = None
                await asyncio.to_thread(self._file.unlink, missing_ok=True)
            return
        is_measured = usage.bytes_per_s and self.report and self.report.fits_us is not None
        if is_measured and (usage, rules) == self._reported_for:
            return
        self._reported_for = usage, rules
        self.thinning = (
            await asyncio.to_thread(read_thinning_status, self._storage.data)
            if rules.policy.thins
            else ThinningStatus()
        )
        bitrates = await asyncio.to_thread(self._read_other_bitrates) | self._bitrates()
        report = self._reporter.report(usage, rules, bitrates, self.thinning, now_us())
        self.report = report
        if report.warning and time.monotonic() - self._warned_s > _WARN_EVERY_S:
            self._warned_s = time.monotonic()
            _log.warning("retention: %s", report.warning)
        await asyncio.to_thread(StatusFile(self._file).write, report.model_dump_json())

    def _bitrates(self) -> dict[CameraKey, int]:
        """The mean of each camera since it came here, as days and nights differ."""
        now_s, before, bitrates = time.monotonic(), self._first_seen, {}
        self._first_seen = {}
        for status in self._statuses():
            key = CameraKey(status.tenant, status.camera)
            if is_sub_stream(key) and camera_of(key) not in self._recorded_sub_streams:
                continue  # it needs the space of an hour, whatever the rules are
            first_s, first_bytes = before.get(key, (now_s, status.bytes))
            if status.bytes < first_bytes:
                first_s, first_bytes = now_s, status.bytes
            self._first_seen[key] = first_s, first_bytes
            bitrates[key] = round(8 * (status.bytes - first_bytes) / max(1.0, now_s - first_s))
        return bitrates

    def _read_other_bitrates(self) -> dict[CameraKey, int]:
        """The cameras of the machine's other recorders fill the same disks, by their own rules."""
        bitrates = {}
        for name in {*self._storage.recorders()} - {self._name}:
            with suppress(OSError, ValueError, KeyError):  # it has not reported yet
                for each in json.loads(self._storage.data.camera_status(name).read_bytes()):
                    if each["bitrate_bps"]:
                        bitrates[CameraKey(each["tenant"], each["camera"])] = each["bitrate_bps"]
        return bitrates

    def _needs_process(self) -> bool:
        """Blocks."""
        if self._storage.settings.is_shared or (self._followed and self._followed.policy.thins):
            return True
        return self._checked.has_work(self._storage.erasures.current().erasures, now_us())

    async def _run_process(self) -> None:
        """Run the process `retention` as long as it is needed."""
        if not (wanted := self._process) or not await asyncio.to_thread(self._needs_process):
            return
        process = await start_process(wanted.command)
        try:
            start = {"parent": os.getpid(), "config": wanted.config()}
            process.stdin.write(json.dumps(start).encode() + b"\n")
            async with in_background(_report_failures(process.stdout)):
                while wanted is self._process and await asyncio.to_thread(self._needs_process):
                    if process.returncode is not None:
                        raise KilocamError(f"its process ended with status {process.returncode}")
                    await asyncio.sleep(_FOLLOW_EVERY_S)
        finally:
            process.kill()
            with suppress(TimeoutError):  # a disk that hangs must not hold up the recorder
                async with asyncio.timeout(_FOLLOW_EVERY_S):
                    await process.wait()


async def _report_failures(lines: asyncio.StreamReader) -> None:
    """Report the lasting failures that the process `retention` prints."""
    async for line in lines:
        with suppress(ValueError):  # half a line, if it was killed
            for task, detail in json.loads(line).items():
                failure = LastingFailure(TASK_FAILING, "disks", task, after_s=0)
                failure.report(detail, valid_s=_FAILURE_VALID_S)
