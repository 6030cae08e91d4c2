"""The role `recorder`: records cameras. It needs no other process.

The event loop reads from the cameras (`ingest`), and a thread for each disk writes (`log`). A
server gives other processes the footage that is not complete on disk yet (`footage_server`).
"""

import asyncio
import logging
import sys
from contextlib import AsyncExitStack, suppress
from dataclasses import replace
from functools import partial
from importlib import import_module
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING

from kilocam.cameras.exchange.assignment_file import watch_assignment
from kilocam.cameras.ingest import ConnectionManager, PipelineHandle, TcpDialler
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.cameras.recorders.camera_status_writer import CameraStatusWriter
from kilocam.cameras.recorders.recorded_cameras import RecordedCameras
from kilocam.cameras.recorders.retention import RecorderRetention, RetentionProcess
from kilocam.cameras.recorders.window_publisher import WindowPublisher
from kilocam.core import (
    ConfigError,
    GapCause,
    GStreamerPipeline,
    KilocamError,
    RetryDelay,
    SystemClock,
)
from kilocam.core.background import align_pause, poll_in_thread
from kilocam.core.failures import LastingFailure
from kilocam.core.machine.heap import keep_freed_memory
from kilocam.core.tasks import Tasks, Work
from kilocam.fleet import AddressCipher, Keyring
from kilocam.fleet.settings.stored_settings import SettingsState
from kilocam.recording.footage_server import FootageServer
from kilocam.recording.log import Archive, BootTimeClock, DiskIdentities, LogOptions, LogWriter
from kilocam.recording.machines.corrected_clock import ClockCorrection, CorrectedClock
from kilocam.run.installation.installation import RECORDER_NAME, Installation
from kilocam.run.installation.last_time import report_clock
from kilocam.run.installation.message_schemas import create_bus
from kilocam.run.roles.recorder.metrics import show_recorder_metrics
from kilocam.run.roles.recorder.retention_metrics import show_retention_metrics
from kilocam.run.supervisor.role_process import RoleProcess, freeze_garbage_collector

if TYPE_CHECKING:
    from kilocam.media.codecs import GStreamerPipelines

_RETENTION_COMMAND = sys.executable, "-P", "-m", "kilocam.run.roles.retention"
_FOLDERS_EVERY_S = 2.0
_log = logging.getLogger(__name__)


async def main(child: RoleProcess) -> None:
    """Record until the process must stop; then write the rest and close all files."""
    installation = Installation.from_json(child.config)
    storage, cipher = installation.settings.storage, installation.record_cipher
    log_name, correction = str(child.config.get("log_name", child.name)), None
    if installation.is_shared:
        correction = ClockCorrection(installation.data.clock_correction)
        await asyncio.to_thread(correction.load)
    async with AsyncExitStack() as stack:
        publisher: WindowPublisher | None = None
        if child.config["nats"] is not None:
            bus = await stack.enter_async_context(create_bus(child))
            watermark = installation.data.watermark(child.name)
            publisher = WindowPublisher(bus, log_name, installation.footage, watermark, cipher)
        writer = LogWriter(
            installation.footage,
            log_name,
            LogOptions(
                keep_us=storage.keep,
                # No limit until the rules are read, which may have a higher one than the default.
                max_size=storage.max_size or sys.maxsize,
                pause_bytes=installation.limits.write_buffer_bytes(len(installation.footage)),
                has_store=bool(storage.cold),
                cipher=cipher,
            ),
            gops=publisher,
            died=GapCause.RECORDER_FROZEN if child.froze else GapCause.RECORDER_DIED,
            clock=CorrectedClock(correction, BootTimeClock()) if correction else None,
            marks=DiskIdentities(installation.data.storage_marks),
        )
        await asyncio.to_thread(writer.start)
        try:
            await _record(child, installation, writer, publisher, correction)
        finally:
            await asyncio.to_thread(writer.close)


async def _record(
    child: RoleProcess,
    installation: Installation,
    writer: LogWriter,
    publisher: WindowPublisher | None,
    correction: ClockCorrection | None,
) -> None:
    pipelines = _LazyGStreamer(installation.data.played_films)
    networks = TenantNetworks(installation.settings.security.tenant_networks)
    archive = _open_archive(installation)
    ingest = ConnectionManager(
        sink=writer,
        clock=CorrectedClock(correction, SystemClock()) if correction else SystemClock(),
        random=Random(),  # noqa: S311 - jitter, not secrets
        dialler=TcpDialler(),
        restricted_dialler=networks.dialler_for,
        runner=pipelines,
        pin_folder=installation.data.certificate_pins,
        epoch=writer.epoch,
        sessions=archive.sessions,
    )

    data = installation.data
    socket = data.recorder_socket(child.name)
    server = FootageServer(socket, writer, archive, ingest.watch)
    await server.start()
    problem = publisher.selector.problem if publisher else lambda _: ""
    cameras = RecordedCameras(ingest, networks, problem)
    show_recorder_metrics(child, cameras, writer)
    process = RetentionProcess(_RETENTION_COMMAND, installation.to_json)
    retention = RecorderRetention(
        installation.storage,
        child.name,
        writer,
        ingest.status,
        machine=installation.machine_name if installation.is_shared else "",
        process=process if child.name == RECORDER_NAME else None,
    )
    show_retention_metrics(child, retention, writer)
    status = CameraStatusWriter(data.camera_status(child.name), writer.not_stored, writer.trouble)
    freeze_garbage_collector()
    keep_freed_memory()
    tasks: dict[str, Work] = {
        "applying the retention rules": retention.run,
        "reporting the state of a recorder": partial(_report, child, cameras, writer),
        "writing the states of cameras": partial(status.run, cameras),
    }
    if publisher is not None:
        tasks["announcing footage to the analysis"] = partial(publisher.run, writer)
    if correction is not None:
        tasks["correcting the clock of a recorder"] = correction.follow
    vital: Tasks = {
        "recording cameras": ingest.run,
        "following the assigned cameras": partial(
            _follow_assignment, child.name, installation, cameras, writer, retention
        ),
        "following the folders for footage": partial(
            _follow_folders, installation, writer, server, retention, publisher
        ),
    }
    try:
        await child.until_stopped(tasks, vital=vital)
    finally:
        await pipelines.close()
        await server.close()


def _open_archive(installation: Installation) -> Archive:
    return Archive(
        installation.footage, cipher=installation.record_cipher, erasures=installation.erasures
    )


async def _follow_folders(
    installation: Installation,
    writer: LogWriter,
    server: FootageServer,
    retention: RecorderRetention,
    publisher: WindowPublisher | None,
) -> None:
    """Record in the folders that the web UI adds, once all other processes read them."""
    stored, state = installation.stored_settings, SettingsState()

    def has_changed() -> bool:
        nonlocal state
        before = state
        with suppress(ConfigError):  # the supervisor reports it
            state = stored.read()
        return state != before

    while True:
        await poll_in_thread(has_changed, _FOLDERS_EVERY_S)
        if state.on_trial:
            continue
        settings, _ = await asyncio.to_thread(stored.usable, state.accepted)
        changed = replace(installation, settings=settings)
        if not {*installation.footage} < {*changed.footage}:
            continue
        server.archive = _open_archive(changed)
        if publisher is not None:
            publisher.paths = changed.footage
        retention.use_storage(
            changed.storage, RetentionProcess(_RETENTION_COMMAND, changed.to_json)
        )
        for path in (each for each in changed.footage if each not in installation.footage):
            writer.add_disk(await asyncio.to_thread(writer.prepare_disk, path))
        installation = changed


class _LazyGStreamer:
    """Loads GStreamer when the first camera needs it, because most recorders do not."""

    def __init__(self, notes: Path) -> None:
        self._notes = notes
        self._runner: GStreamerPipelines | None = None

    async def start(self, pipeline: GStreamerPipeline) -> PipelineHandle:
        if self._runner is None:
            # This takes half a second, in which the event loop must read sockets.
            await asyncio.to_thread(import_module, "kilocam.media.codecs.gstreamer_process")
            from kilocam.media.codecs.gstreamer_process import GStreamerPipelines

            self._runner = self._runner or GStreamerPipelines(self._notes)
        return await self._runner.start(pipeline)

    async def close(self) -> None:
        if self._runner is not None:
            await self._runner.close()


async def _follow_assignment(
    name: str,
    installation: Installation,
    recorded: RecordedCameras,
    writer: LogWriter,
    retention: RecorderRetention,
) -> None:
    """Record the assigned cameras; if the file becomes unreadable, the old ones continue."""
    file, loaded = installation.data.assignment(name), False
    retry = RetryDelay(_log, "reading changed cameras", first_s=1.0, longest_s=1.0)
    default_us = installation.settings.storage.keep
    while True:
        try:
            keyring = await asyncio.to_thread(Keyring.open, installation.key_file)
            async for cameras in watch_assignment(file, AddressCipher(keyring)):
                keeps = {camera.key: camera.retention_us(default_us) for camera in cameras}
                retention.set_sub_streams(cameras)
                # Without the file the cameras are unknown, and no footage may be deleted.
                if await asyncio.to_thread(file.exists):
                    await retention.set_assigned(keeps)
                writer.skip_restart_gaps(camera.key for camera in cameras if camera.elsewhere)
                recorded.apply(cameras)
                loaded = True
                retry.succeeded()
        except (KilocamError, OSError) as error:
            if not loaded:
                raise
            await retry.wait(error)


async def _report(child: RoleProcess, cameras: RecordedCameras, writer: LogWriter) -> None:
    while True:
        report_clock()
        if not cameras.cameras:  # as after a drain; only sealed files are copied whole
            writer.seal_soon()
        recording = cameras.recording
        LastingFailure("disk_failing", "disks").update(writer.trouble())
        state = [f"recording {recording} of {cameras.cameras} cameras", writer.trouble()]
        child.report(
            "; ".join(filter(None, state)),
            ready=writer.stores(),
            cameras=cameras.cameras,
            recording=recording,
            lag_ms=cameras.ingest.lag_us / 1000,
        )
        await asyncio.sleep(align_pause(1))
