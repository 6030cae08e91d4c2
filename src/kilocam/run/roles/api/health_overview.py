"""Connects the checks of health with the reports of an installation."""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial

from kilocam.alerts.health.camera_checks import CameraChecks
from kilocam.alerts.health.checks import HealthCheck
from kilocam.alerts.notifications.problems.findings import Audience, HealthFinding
from kilocam.alerts.outputs import OutputStatus, OutputStatusReader, cursor_name
from kilocam.alerts.outputs.stored_outputs import StoredOutput
from kilocam.api.endpoints.health.camera_effort import list_efforts
from kilocam.api.endpoints.health.failure_checks import FailureChecks
from kilocam.api.endpoints.health.overview import HealthEndpoints
from kilocam.api.endpoints.health.site_checks import site_check
from kilocam.api.endpoints.health.system_checks import SystemChecks
from kilocam.api.endpoints.health.wall import WallEndpoints
from kilocam.api.endpoints.system.model_catalogue import ModelSource
from kilocam.cameras.types.analysis_effort import EffortReports
from kilocam.core import Clock, SystemClock
from kilocam.core.database import TenantDatabase
from kilocam.core.database.shard_health import shard_problem
from kilocam.core.types.reported_status import CameraStatusSource
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.events.retention.store_reports import StoreReport
from kilocam.events.store.active_cameras import load_active_cameras
from kilocam.fleet.reports import ReportReader
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.api.machine_admin import MachineAdmin
from kilocam.run.roles.api.notifying import Notifying
from kilocam.run.roles.api.stores import ApiStores
from kilocam.run.supervisor.status import read_failures, read_readiness


def health_endpoints(
    installation: Installation,
    stores: ApiStores,
    statuses: CameraStatusSource,
    *,
    models: ModelSource,
    model_report: Callable[[], Awaitable[str | None]],
    efforts: EffortReports | None = None,
    notifying: Notifying | None = None,
    clock: Clock | None = None,
) -> HealthEndpoints:
    """The endpoint behind the page Health; `statuses` must have the cameras' faults."""
    clock, fleet, run_dir = clock or SystemClock(), stores.fleet, installation.data.run
    shared = fleet.documents if installation.is_shared else None
    has_copies = installation.is_shared or installation.settings.storage.cold
    system = SystemChecks(
        storage=ReportReader(StorageReport, run_dir, shared),
        copies=ReportReader(StoreReport, run_dir, shared) if has_copies else None,
        outputs=partial(_wanted_outputs, installation, stores),
        machines=MachineAdmin(installation, fleet.documents),
        is_shared=installation.is_shared,
        own_name=installation.machine_name,
        readiness=lambda: asyncio.to_thread(read_readiness, run_dir),
        model_report=model_report,
        model_catalogue=models,
    )
    efforts = efforts or EffortReports(clock)
    cameras = CameraChecks(
        fleet, statuses, stores.events, system.is_analysis_off, clock, efforts=efforts
    )
    checks = [*cameras.checks(), *_shard_checks(stores.database), *system.checks()]
    failures = FailureChecks(
        lambda: asyncio.to_thread(read_failures, run_dir),
        installation.machine_name if installation.is_shared else "",
        system.machines if installation.is_shared else None,
        clock,
    )
    efforts_of = partial(list_efforts, statuses, efforts)
    overview = HealthEndpoints(
        checks,
        failures,
        fleet,
        system.storage,
        clock,
        efforts=efforts_of,
        measure_cpu=system.measure_cpu,
        is_checker=notifying.service.checks_health if notifying else None,
    )
    overview.add(site_check(stores.regions, overview.health))
    if notifying:
        notifying.service.problems.read_report = overview.report
        notifying.follower.find_unanalysed = cameras.find_unanalysed
        cameras.unanalysed_at_regions = notifying.follower.unanalysed
    return overview


def wall_endpoints(stores: ApiStores, statuses: CameraStatusSource) -> WallEndpoints:
    """The endpoints behind the wall."""
    load_active = partial(load_active_cameras, stores.database)
    return WallEndpoints(stores.playback, stores.cameras, statuses, load_active, stores.regions)


async def _wanted_outputs(
    installation: Installation, stores: ApiStores, tenant: str
) -> list[OutputStatus]:
    """A removed output stays in the database as `stopped`, and is no problem.

    One that has never begun is not there, and counts as stopped.
    """
    configured = installation.settings.stream
    names = {cursor_name(each) for each in configured if each.tenant == tenant}
    names |= {each.status_name for each in await stores.fleet.documents.list(tenant, StoredOutput)}
    found = await OutputStatusReader(stores.database, configured).statuses(tenant)
    wanted = {name: OutputStatus(name=name, delivered=0, letters=0, updated_us=0) for name in names}
    wanted |= {each.name: each for each in found if each.state != "stopped"}
    return [wanted[name] for name in sorted(wanted)]


def _shard_checks(database: TenantDatabase) -> list[HealthCheck]:
    """The check of all shards, if there are several."""

    async def find(_tenant: str) -> list[HealthFinding]:
        return [
            HealthFinding(
                kind="shard_problem" if each.is_reachable else "shard_away",
                subject=each.name,
                detail=problem if each.is_reachable else "",  # it names the server
            )
            for each in await database.survey()
            if (problem := shard_problem(each))
        ]

    owners = Audience.OWNING_ADMINISTRATORS
    check = HealthCheck(area="shards", find=find, audience=owners, is_for_tenant=False)
    return [check] if database.shard_names[1:] else []
