"""Connects the checks of health with the reports of an installation."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from functools import partial

from kilocam.alerts.health.camera_checks import CameraChecks
from kilocam.alerts.health.failure_checks import FailureChecks
from kilocam.alerts.health.service import HealthService
from kilocam.alerts.health.system_checks import SystemChecks
from kilocam.alerts.notifications.masked_signals import MaskedSignals
from kilocam.api.endpoints.health.wall import WallEndpoints
from kilocam.cameras.types.analysis_effort import EffortReports
from kilocam.core import Clock
from kilocam.core.files import read_text_or_empty
from kilocam.core.types.accelerators import DEVICES_FILE
from kilocam.core.types.reported_status import CameraStatusSource
from kilocam.events.kinds.model_states import MachineModels
from kilocam.events.retention.data_disk import DataDiskWatch
from kilocam.events.retention.folder_reports import FolderReport
from kilocam.events.retention.storage_reports import StorageReport, forget_reports
from kilocam.events.retention.store_reports import StoreReport
from kilocam.events.store.active_cameras import load_active_cameras
from kilocam.fleet import DocumentStore
from kilocam.fleet.machines.admin import MachineAdmin
from kilocam.fleet.reports import ReportReader
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.api.notifying import Notifying
from kilocam.run.roles.api.stores import ApiStores
from kilocam.run.supervisor.status import read_failures, read_readiness
from kilocam.sites.regions.site_health import site_check


def build_health(
    installation: Installation,
    stores: ApiStores,
    notifying: Notifying,
    *,
    model_states: Callable[[], Awaitable[Sequence[MachineModels]]],
    model_report: Callable[[], Awaitable[str | None]],
    efforts: EffortReports,
    clock: Clock,
) -> HealthService:
    """Health, which also tells the notification rules and the central server of problems."""
    fleet, run_dir = stores.fleet, installation.data.run
    shared = fleet.documents if installation.is_shared else None
    has_copies = installation.is_shared or installation.settings.storage.cold
    signals = MaskedSignals(notifying.service, fleet, stores.site_links.directory)
    system = SystemChecks(
        storage=ReportReader(StorageReport, run_dir, shared),
        copies=ReportReader(StoreReport, run_dir, shared) if has_copies else None,
        folders=ReportReader(FolderReport, run_dir, shared),
        database=stores.database,
        configured_outputs=installation.settings.stream,
        machines=machine_admin(installation, fleet.documents),
        readiness=lambda: asyncio.to_thread(read_readiness, run_dir),
        model_report=model_report,
        model_states=model_states,
        devices=lambda: read_text_or_empty(run_dir / DEVICES_FILE),
        check_alerts=signals.find_problems,
    )
    cameras = CameraChecks(
        fleet,
        notifying.health,
        stores.events,
        system.is_analysis_off,
        clock,
        efforts=efforts,
        data_disk=DataDiskWatch(installation.data, installation.machine_name if shared else ""),
    )
    failures = FailureChecks(
        lambda: asyncio.to_thread(read_failures, run_dir), system.machines, clock
    )
    health = HealthService(
        cameras, system, failures, fleet, clock, is_checker=notifying.service.checks_health
    )
    health.add(site_check(stores.regions, health))
    notifying.service.problems.read_report = health.report
    notifying.follower.find_unanalysed = cameras.find_unanalysed
    cameras.unanalysed_at_regions = notifying.follower.unanalysed
    return health


def wall_endpoints(stores: ApiStores, statuses: CameraStatusSource) -> WallEndpoints:
    """The endpoints behind the wall of cameras."""
    load_active = partial(load_active_cameras, stores.database)
    return WallEndpoints(stores.playback, stores.cameras, statuses, load_active, stores.regions)


def machine_admin(installation: Installation, documents: DocumentStore) -> MachineAdmin:
    """The machines of the installation."""
    return MachineAdmin(
        own_name=installation.machine_name,
        data=installation.data,
        is_shared=installation.is_shared,
        bus_url=installation.settings.bus.url,
        forget_reports=partial(forget_reports, documents),
    )
