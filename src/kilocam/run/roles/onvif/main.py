"""The process `onvif`: talks to the cameras of this machine that have `onvif_url`.

The supervisor starts it when the first such camera is in an assignment file. It needs neither queue
nor database to start, and no other process waits for it.
"""

import asyncio
from contextlib import AsyncExitStack, suppress
from functools import partial

from kilocam.cameras.exchange.assignment_file import POLL_S
from kilocam.cameras.exchange.device_report_exchange import DeviceReportSender
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.cameras.onvif.service.cameras import OnvifCameras, OnvifServices
from kilocam.cameras.onvif.service.card_filling import CardFilling
from kilocam.cameras.onvif.service.event_writer import CameraEventWriter, EventJournal
from kilocam.cameras.onvif.service.mask_trigger import MaskTrigger
from kilocam.cameras.onvif.service.move_guard import MoveGuard
from kilocam.cameras.onvif.service.saved_subscriptions import SavedSubscriptions
from kilocam.cameras.onvif.service.view_watch import ViewWatch
from kilocam.core import Clock, KilocamError, SystemClock
from kilocam.core.database import TenantDatabase
from kilocam.core.tasks import Work
from kilocam.events.store.camera_faults import CameraFaultStore
from kilocam.events.store.reported_events import ReportedEventStore
from kilocam.fleet.control_leases import ControlLeases
from kilocam.fleet.rules import CameraRuleStore
from kilocam.fleet.views.store import ViewStore
from kilocam.recording.machines.corrected_clock import ClockCorrection, CorrectedClock
from kilocam.run.installation.archives import open_archive
from kilocam.run.installation.installation import Installation
from kilocam.run.installation.local_assignments import LocalAssignments
from kilocam.run.installation.message_schemas import create_bus
from kilocam.run.installation.onvif_demand import assignment_versions
from kilocam.run.roles.onvif.card_metrics import show_card_metrics
from kilocam.run.supervisor.role_process import RoleProcess

_LAST_EVENTS_S = 3.0


async def main(child: RoleProcess) -> None:
    """Serve the cameras until the process must stop; then store the last events."""
    installation = Installation.from_json(child.config)
    async with AsyncExitStack() as stack:
        database = await stack.enter_async_context(
            TenantDatabase(installation.shards, installation.database_secrets)
        )
        bus = await stack.enter_async_context(create_bus(child)) if child.config["nats"] else None
        clock: Clock = SystemClock()
        tasks: dict[str, Work] = {}
        if installation.is_shared:
            correction = ClockCorrection(installation.data.clock_correction)
            await asyncio.to_thread(correction.load)
            clock = CorrectedClock(correction, clock)
            tasks["correcting the clock for ONVIF"] = correction.follow
        services = OnvifServices(
            pin_folder=installation.data.certificate_pins,
            clock=clock,
            events=CameraEventWriter(ReportedEventStore(database, clock).save),
            reports=DeviceReportSender(),
            report_clock_offset=CameraFaultStore(database).report_clock_offset,
            subscriptions=SavedSubscriptions(installation.data.root / "subscriptions"),
        )
        networks = TenantNetworks(installation.settings.security.tenant_networks)
        guard = MoveGuard(ControlLeases(database))
        views = ViewWatch(ViewStore(database), CameraFaultStore(database, clock).note_turn, clock)
        cards = CardFilling(installation.storage, partial(open_archive, installation), bus, clock)
        show_card_metrics(child, cards)
        trigger = MaskTrigger(CameraRuleStore(database).masks)
        watches = [cards.fill_gaps, guard.watch, views.watch, trigger.watch]
        cameras = OnvifCameras(services, watches, networks)
        journal = EventJournal(installation.data.waiting_detections, services.events)
        await journal.load()
        _show_metrics(child, services)
        tasks |= {
            "storing the detections of cameras": services.events.run,
            "saving detections that wait": journal.run,
            "stopping overdue moves of cameras": guard.run,
            "following the ONVIF cameras": partial(_follow_assignments, installation, cameras),
            "reporting the state of ONVIF": partial(_report, child, services),
        }
        if bus is not None:
            tasks["sending reports of ONVIF devices"] = partial(services.reports.run, bus)
        try:
            await child.until_stopped(tasks)
        finally:
            await cameras.close()
        with suppress(KilocamError, TimeoutError):
            async with asyncio.timeout(_LAST_EVENTS_S):
                await services.events.flush()
        with suppress(OSError):
            await journal.save()


async def _follow_assignments(installation: Installation, cameras: OnvifCameras) -> None:
    files, seen = LocalAssignments(installation), None
    while True:
        versions = await asyncio.to_thread(assignment_versions, installation.data.assignments)
        if versions != seen:
            seen = versions
            await cameras.assign(await asyncio.to_thread(files.read))
        await asyncio.sleep(POLL_S)


async def _report(child: RoleProcess, services: OnvifServices) -> None:
    while True:
        reports = services.reports.reports.values()
        connected = sum(each.is_connected for each in reports)
        state = f"connected to {connected} of {len(reports)} ONVIF cameras"
        if services.events.problem:
            state += f"; their detections wait for the database: {services.events.problem}"
        child.report(state, ready=True, cameras=len(reports), connected=connected)
        await asyncio.sleep(1)


def _show_metrics(child: RoleProcess, services: OnvifServices) -> None:
    metrics, reports, events = child.metrics("onvif"), services.reports.reports, services.events
    metrics.watch_gauge("cameras", "Cameras with an ONVIF address.", lambda: len(reports))
    metrics.watch_gauge(
        "connected",
        "Cameras whose ONVIF service answers.",
        lambda: sum(each.is_connected for each in reports.values()),
    )
    metrics.watch_gauge(
        "subscribed",
        "Cameras that deliver their detections.",
        lambda: sum(each.is_subscribed for each in reports.values()),
    )
    metrics.watch_gauge(
        "events_waiting", "Detections that are not stored yet.", lambda: events.waiting_count
    )
    metrics.watch_counter(
        "events_lost", "Detections that could not be stored.", lambda: events.lost_count
    )
