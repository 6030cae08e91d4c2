"""The role `store`: copies this machine's footage to the object store, and expires it there.

It is a process of its own and always counts as ready: recording needs neither it nor the store.
"""

import asyncio
import logging
from collections.abc import Callable
from contextlib import AsyncExitStack, suppress
from functools import partial
from pathlib import Path

from kilocam.cameras.exchange.assignment_file import read_assignment
from kilocam.core import ConfigError, RetryDelay, now_us
from kilocam.core.background import start_in_thread, wait_for_event
from kilocam.core.database import SYSTEM, ControlDatabase, PoolLimits, TenantDatabase
from kilocam.core.metrics import Metrics
from kilocam.core.retry import backoff
from kilocam.core.status_file import StatusFile
from kilocam.core.units import format_size
from kilocam.events.retention.erasure_copy import ErasureStatusFile
from kilocam.events.retention.event_times import DatabaseEventTimes
from kilocam.events.retention.rule_file import RetentionRuleFile
from kilocam.events.retention.storage_reports import FootageAge
from kilocam.events.retention.store_reports import StoreReport
from kilocam.fleet import AddressCipher, DocumentStore, FleetUnavailable
from kilocam.media.rtsp.frame_cutter import RtpFrameCutter
from kilocam.recording.log import BootTimeClock, RetentionPolicy
from kilocam.recording.log.erase.file_erasure import erase_file
from kilocam.recording.log.maintain.rewrite import rewrite_file
from kilocam.recording.object_store import StoreMachine, StoreService, Thinning
from kilocam.recording.object_store.erasure import StoreEraser
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.run.supervisor.role_process import RoleProcess

_LOOK_S = 2.0
_ERASE_S = 1.0
_REPORT_S = 30.0
_EXPIRE_S = 30.0
_SHARE_S = 10.0
_LONGEST_RETRY_S = 10.0
_LIMITS = PoolLimits(connections=1)
_log = logging.getLogger(__name__)


async def main(child: RoleProcess) -> None:
    """Run until the process must stop. It may end at any moment, so no upload is awaited."""
    installation = Installation.from_json(child.config)
    child.report("starting", ready=True)
    shards, secrets = installation.shards, installation.database_secrets
    async with AsyncExitStack() as stack:
        control = ControlDatabase(shards, secrets, MIGRATION_PACKAGES, limits=_LIMITS)
        events = DatabaseEventTimes(
            await stack.enter_async_context(control), asyncio.get_running_loop()
        )
        database = TenantDatabase(shards, secrets, limits=_LIMITS)
        documents = DocumentStore(await stack.enter_async_context(database))
        service = await _open_service(child, installation, events)
        if service is None:
            return
        _watch_metrics(child.metrics("store"), service)
        tenth_s = installation.settings.storage.copy_every / 1e7
        await child.until_stopped(
            _repeat(service, service.copy, _LOOK_S),
            _repeat(service, service.copy_tails, min(max(tenth_s, 0.5), _REPORT_S)),
            _repeat(service, service.report, _REPORT_S),
            _repeat(service, service.expire, _EXPIRE_S),
            _erase(installation, service),
            _show(child, installation, service),
            _share(installation, service, documents),
        )


async def _open_service(
    child: RoleProcess, installation: Installation, events: DatabaseEventTimes
) -> StoreService | None:
    """Wait for space in the data directory, as a process that ends makes the machine not ready."""
    state_dir = installation.data.object_store
    rewrite = partial(rewrite_file, cutter=RtpFrameCutter(), cipher=installation.record_cipher)
    machine = StoreMachine(
        name=installation.machine_name,
        paths=installation.footage,
        state_dir=state_dir,
        policy=partial(
            _read_policy, installation, RetentionRuleFile(installation.data, installation.settings)
        ),
        thinning=Thinning(rewrite=rewrite, events=events, work_dir=state_dir / "thinning"),
        erasures=installation.erasures,
    )
    retry = RetryDelay(_log, f"preparing {state_dir}", first_s=1, longest_s=_LONGEST_RETRY_S)
    while not child.stopping.is_set():
        try:
            return StoreService(installation.settings.storage, machine, BootTimeClock())
        except OSError as error:
            child.report(f"{state_dir}: {error.strerror}; nothing is copied", ready=True)
            await wait_for_event(child.stopping, retry.failed(error))
    return None


def _read_policy(installation: Installation, rules: RetentionRuleFile) -> RetentionPolicy | None:
    """The rules as the recorders follow them; they also report files that are damaged."""
    files: list[Path] = list(map(installation.data.assignment, installation.used_recorders()))
    keep_us, cipher = installation.settings.storage.keep, AddressCipher(installation.keyring)
    with suppress(ConfigError):
        if (policy := rules.policy()) is not None or not all(file.exists() for file in files):
            return policy
        cameras = (camera for file in files for camera in read_assignment(file, cipher))
        return rules.policy({camera.key: camera.retention_us(keep_us) for camera in cameras})
    return None


async def _repeat(service: StoreService, task: Callable[[], bool], every_s: float) -> None:
    failures = 0
    while True:
        running = start_in_thread(partial(service.attempt, task), f"store-{task.__name__}")
        has_more = await asyncio.wrap_future(running)
        failures = failures + 1 if has_more is None else 0
        if failures:
            await asyncio.sleep(backoff(failures, _LOOK_S, _LONGEST_RETRY_S))
        elif not has_more:
            await asyncio.sleep(every_s)


async def _erase(installation: Installation, service: StoreService) -> None:
    erase = partial(erase_file, cutter=RtpFrameCutter(), cipher=installation.record_cipher)
    data = installation.data
    eraser = StoreEraser(service, erase, data.object_store / "erasing", BootTimeClock())
    status = ErasureStatusFile(data, "store")

    def work_off() -> None:
        while True:
            found = eraser.run_once(installation.erasures.current().erasures, status.confirmed)
            status.update(found, eraser.remains)
            if not found.has_rewritten:
                return

    retry = RetryDelay(_log, "following erasures", first_s=1, longest_s=_LONGEST_RETRY_S)
    await retry.repeat(
        lambda: asyncio.wrap_future(start_in_thread(work_off, "store-erase")), every_s=_ERASE_S
    )


def _report_of(installation: Installation, service: StoreService) -> StoreReport:
    return StoreReport(
        id=installation.machine_name,
        at_us=now_us(),
        stored_bytes=service.stored_bytes,
        waiting_bytes=service.waiting_bytes,
        problem=service.health.problem,
    )


async def _show(child: RoleProcess, installation: Installation, service: StoreService) -> None:
    file = StatusFile(StoreReport.file(installation.data.run))

    def update() -> StoreReport:
        service.scan()
        report = _report_of(installation, service)
        with suppress(OSError):  # the recorder reports a full disk
            file.write(report.model_dump_json())
        return report

    while True:
        report = await asyncio.wrap_future(start_in_thread(update, "store-scan"))
        child.report(
            report.problem or f"{format_size(report.waiting_bytes)} wait for their copy",
            ready=True,
            copied_files=service.copied_files,
            copied_bytes=service.copied_bytes,
        )
        await asyncio.sleep(_LOOK_S)


async def _share(
    installation: Installation, service: StoreService, documents: DocumentStore
) -> None:
    """Tell other machines the state, and control how old the footage is that events belong to."""
    shared_age: FootageAge | None = None
    while True:
        await asyncio.sleep(_SHARE_S)
        with suppress(FleetUnavailable):  # other processes report the database
            if installation.is_shared:
                await documents.put(SYSTEM, _report_of(installation, service))
            if (times := service.stored_times()) is not None:
                age = FootageAge(id="object store", oldest_us=times[0], until_us=times[1])
                if age != shared_age:
                    await documents.put(SYSTEM, age)
                    shared_age = age


def _watch_metrics(metrics: Metrics, service: StoreService) -> None:
    health = service.health
    metrics.watch_gauge(
        "up", "1 if the last requests to the object store worked.", lambda: not health.has_failed
    )
    metrics.watch_counter("errors", "Failed attempts to use the store.", lambda: health.error_count)
    metrics.watch_counter(
        "copied_bytes", "Bytes of sealed files and tails copied.", lambda: service.copied_bytes
    )
    metrics.watch_counter("copied_files", "Sealed files copied.", lambda: service.copied_files)
    metrics.watch_gauge(
        "waiting_bytes",
        "Footage without a copy, also in open files.",
        lambda: service.waiting_bytes,
    )
    metrics.watch_gauge(
        "waiting_files", "Sealed and open files without a copy.", lambda: service.waiting_files
    )
    metrics.watch_gauge(
        "lag_seconds", "Age of the oldest sealed file without a copy.", lambda: health.lag_us / 1e6
    )
    metrics.watch_gauge(
        "stored_bytes",
        "Footage in the store of this machine, and of gone ones that it maintains.",
        lambda: sum(writer.root.size for writer in service.writers),
    )
    metrics.watch_counter(
        "deleted_bytes",
        "Bytes that retention removed from the store.",
        lambda: service.deleted_bytes,
    )
    metrics.watch_counter(
        "lost_files", "Files deleted for space without a copy.", lambda: service.local.lost_count
    )
