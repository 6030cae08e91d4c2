"""The role `store`: copies this machine's footage to the object store, and expires it there.

It is a process of its own and always counts as ready: recording needs neither it nor the store.
"""

import asyncio
import logging
from contextlib import AsyncExitStack, suppress
from functools import partial

from kilocam.cameras.exchange.assignment_file import read_assignment
from kilocam.core import ConfigError, RetryDelay, format_size
from kilocam.core.background import start_in_thread, wait_for_event
from kilocam.core.database import ControlDatabase, PoolLimits, TenantDatabase
from kilocam.core.metrics import Metrics
from kilocam.events.retention.event_times import DatabaseEventTimes
from kilocam.events.retention.rule_file import RetentionRuleFile
from kilocam.events.retention.store_tasks import StoreTasks
from kilocam.fleet import AddressCipher, DocumentStore
from kilocam.media.rtsp.frame_cutter import RtpFrameCutter
from kilocam.recording.log import BootTimeClock, RetentionPolicy, rewrite_file
from kilocam.recording.object_store import StoreMachine, StoreService, Thinning
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.run.supervisor.role_process import RoleProcess

_LIMITS = PoolLimits(connections=1)
_REPORT_EVERY_S = 2.0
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
        tasks = StoreTasks(installation.storage, installation.machine_name, service)
        show = partial(_show, child, tasks, service)
        await child.until_stopped({**tasks.loops(documents), "reporting the copies": show})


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
    retry = RetryDelay(_log, f"preparing {state_dir}", first_s=1, longest_s=10)
    while not child.stopping.is_set():
        try:
            return StoreService(installation.settings.storage, machine, BootTimeClock())
        except OSError as error:
            child.report(f"{state_dir}: {error.strerror}; nothing is copied", ready=True)
            await wait_for_event(child.stopping, retry.failed(error))
    return None


def _read_policy(installation: Installation, rules: RetentionRuleFile) -> RetentionPolicy | None:
    """The rules as the recorders follow them; they also report files that are damaged."""
    files = list(map(installation.data.assignment, installation.used_recorders()))
    keep_us, cipher = installation.settings.storage.keep, AddressCipher(installation.keyring)
    with suppress(ConfigError):
        if (policy := rules.policy()) is not None or not all(file.exists() for file in files):
            return policy
        cameras = (camera for file in files for camera in read_assignment(file, cipher))
        return rules.policy({camera.key: camera.retention_us(keep_us) for camera in cameras})
    return None


async def _show(child: RoleProcess, tasks: StoreTasks, service: StoreService) -> None:
    while True:
        report = await asyncio.wrap_future(start_in_thread(tasks.scan, "store-scan"))
        child.report(
            report.problem or f"{format_size(report.waiting_bytes)} wait for their copy",
            ready=True,
            copied_files=service.copied_files,
            copied_bytes=service.copied_bytes,
        )
        await asyncio.sleep(_REPORT_EVERY_S)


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
