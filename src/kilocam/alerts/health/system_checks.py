"""The checks of shards, disks, outputs, machines and models, from their reports."""

import asyncio
import json
import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Annotated

import psutil
from pydantic import Field

from kilocam.alerts.health.checks import STARTING_US, HealthCheck
from kilocam.alerts.notifications.problems.findings import OFF, UNCHECKED, Audience, HealthFinding
from kilocam.alerts.outputs import OutputStatus, OutputStatusReader, cursor_name
from kilocam.alerts.outputs.stored_outputs import StoredOutput
from kilocam.core.database import TenantDatabase
from kilocam.core.database.shard_health import shard_problem
from kilocam.core.settings import StreamSettings
from kilocam.core.types.api_model import ApiModel
from kilocam.events.kinds.model_states import MachineModels
from kilocam.events.retention.folder_reports import FolderReport
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.events.retention.store_forecast import forecast_store
from kilocam.events.retention.store_reports import StoreReport
from kilocam.fleet import DocumentStore
from kilocam.fleet.machines import MachineError
from kilocam.fleet.machines.admin import MachineAdmin
from kilocam.fleet.model_report import ModelList
from kilocam.fleet.reports import ReportReader

_BUILT_IN_DETECTOR = re.compile(r"\S+ detects objects in place of \S+ it is not installed;[^;]*")
"""Matches the notice that the larger detector is not installed. That is the owner's choice, so it
is not reported as a problem."""


class HealthUsageOut(ApiModel):
    """The processor of the busiest machine, and the space for footage on all machines."""

    cpu_share: float
    used_bytes: int
    capacity_bytes: int
    accelerator: Annotated[str, Field(description="What detects objects on this machine.")] = ""
    decoding: Annotated[str, Field(description="What decodes for its analysis, and why.")] = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class SystemChecks:
    """The Health checks of shards, disks, outputs, machines and models.

    Each is shown to the users who may call the endpoint with its full report.
    """

    storage: ReportReader[StorageReport]
    copies: ReportReader[StoreReport] | None
    folders: ReportReader[FolderReport]
    database: TenantDatabase
    configured_outputs: Sequence[StreamSettings]
    machines: MachineAdmin
    readiness: Callable[[], Awaitable[Mapping[str, bool]]]
    model_report: Callable[[], Awaitable[str | None]]
    model_states: Callable[[], Awaitable[Sequence[MachineModels]]]
    devices: Callable[[], str] = str
    """Reads `DEVICES_FILE`, which names the devices that detect objects and decode video."""
    check_alerts: Callable[[str], Awaitable[Sequence[HealthFinding]]] | None = None
    """Finds the problems of a tenant's notification rules, which are listed among the outputs."""

    def checks(self) -> list[HealthCheck]:
        """The checks for the areas `shards`, `disks`, `outputs`, `machines` and `models`."""
        common, owners = partial(HealthCheck, is_for_tenant=False), Audience.OWNING_ADMINISTRATORS
        shards = common(area="shards", find=self._check_shards, audience=owners)
        return [
            *([shards] if self.database.shard_names[1:] else []),
            common(area="disks", find=self._check_disks, audience=Audience.OPERATORS),
            HealthCheck(area="outputs", find=self._check_outputs, audience=Audience.ADMINISTRATORS),
            common(area="machines", find=self._check_machines, audience=owners),
            common(area="models", find=self._check_models, audience=owners),
        ]

    async def is_analysis_off(self) -> bool:
        """Whether the only machine was started without the role `analyst`."""
        if self.machines.is_shared:
            return False
        try:
            return all("analyst" not in e.roles for e in (await self.machines.states()).machines)
        except MachineError:
            return False

    async def measure_usage(self) -> HealthUsageOut:
        """The CPU load of the busiest machine, and the disk space for footage on all machines."""
        reports = await self.storage.current()
        accelerator, decoding = json.loads(await asyncio.to_thread(self.devices) or '["", ""]')
        return HealthUsageOut(
            accelerator=accelerator,
            decoding=decoding,
            cpu_share=round(await self._measure_cpu(), 2),
            used_bytes=sum(each.used_bytes for each in reports),
            capacity_bytes=sum(each.capacity_bytes for each in reports),
        )

    async def _measure_cpu(self) -> float:
        """The load of the busiest machine, from 0 to 1."""
        with suppress(MachineError):
            if shares := [
                e.cpu_share for e in (await self.machines.states()).machines if e.cpu_share
            ]:
                return max(shares)
        return await asyncio.to_thread(psutil.cpu_percent, 0.2) / 100

    async def _check_shards(self, _tenant: str) -> list[HealthFinding]:
        return [
            HealthFinding(
                kind="shard_problem" if each.is_reachable else "shard_away",
                subject=each.name,
                detail=problem if each.is_reachable else "",  # it names the server
            )
            for each in await self.database.survey()
            if (problem := shard_problem(each))
        ]

    async def _check_disks(self, _tenant: str) -> list[HealthFinding]:
        reports, copies, folders = await asyncio.gather(
            self.storage.current(), self._read_copies(), self.folders.current()
        )
        owners = Audience.OWNING_OPERATORS
        disk_finding = partial(HealthFinding, audience=Audience.VIEWERS, detail_audience=owners)
        found = [] if reports else [HealthFinding(kind=UNCHECKED)]
        for each in reports:
            finding = partial(disk_finding, subject=each.machine)
            if each.warning:
                found.append(finding(kind="short_of_space", detail=each.warning))
            if problem := each.thinning_problem:
                found.append(finding(kind="not_thinned", detail=problem, audience=owners))
        for folder in folders:
            finding = partial(disk_finding, subject=folder.id)
            if losses := ". ".join(each.text for each in folder.losses):
                found.append(finding(kind="footage_missing", detail=losses))
            if away := "; ".join(folder.away):
                found.append(finding(kind="disk_failing", detail=away, audience=owners))
        if (store := forecast_store(reports, copies)) and store.warning:
            found.append(
                disk_finding(kind="short_of_space", subject=store.name, detail=store.warning)
            )
        return found + [
            disk_finding(
                kind="not_copied", subject=self._name_store(e), detail=e.problem, audience=owners
            )
            for e in copies
            if e.problem
        ]

    async def _read_copies(self) -> list[StoreReport]:
        return await self.copies.current() if self.copies else []

    def _name_store(self, report: StoreReport) -> str:
        """The subject of a store's problem: its name and, of several machines, which one."""
        has_machine = self.machines.is_shared or not report.store
        return ", ".join(filter(None, (report.store, report.id * has_machine)))

    async def _check_outputs(self, tenant: str) -> list[HealthFinding]:
        alerts = [*await self.check_alerts(tenant)] if self.check_alerts else []
        if not (outputs := await self._wanted_outputs(tenant)):
            return alerts or [HealthFinding(kind=OFF)]
        return alerts + [
            HealthFinding(
                kind=f"output_{each.state}",
                subject=each.name,
                detail=each.last_error if each.state == "failing" else "",
                usual_for_us=STARTING_US if each.state == "stopped" else 0,
            )
            for each in outputs
            if each.state in ("failing", "stopped")
        ]

    async def _wanted_outputs(self, tenant: str) -> list[OutputStatus]:
        """The status of each output that should be running.

        A removed output stays in the database as `stopped`, and is left out. One that has never
        begun has no row, and counts as stopped.
        """
        configured, documents = self.configured_outputs, DocumentStore(self.database)
        names = {cursor_name(each) for each in configured if each.tenant == tenant}
        names |= {each.status_name for each in await documents.list(tenant, StoredOutput)}
        found = await OutputStatusReader(self.database, configured).statuses(tenant)
        wanted = {e: OutputStatus(name=e, delivered=0, letters=0, updated_us=0) for e in names}
        wanted |= {each.name: each for each in found if each.state != "stopped"}
        return [wanted[name] for name in sorted(wanted)]

    async def _check_machines(self, _tenant: str) -> list[HealthFinding]:
        states = await self.machines.states()
        finding = partial(HealthFinding, detail_audience=Audience.INSTALLATION)
        found = [
            finding(kind="machine_problem", subject=e.name, detail="; ".join(e.problems.values()))
            for e in states.machines
            if e.state != "away" and e.problems
        ]
        away = partial(HealthFinding, kind="machine_away", audience=Audience.OWNING_VIEWERS)
        found += [
            away(subject=each.name, since_us=each.away_since_us)
            for each in states.machines
            if each.state == "away" and not each.is_drained
        ]
        if states.problems:
            found.append(
                finding(kind="machine_problem", detail="; ".join(states.problems.values()))
            )
        waiting = [name for name, is_ready in (await self.readiness()).items() if not is_ready]
        if others := [each for each in states.machines if each.name != self.machines.own_name]:
            waiting = [f"{name}, {self.machines.own_name}" for name in waiting]
            waiting += [f"{name}, {each.name}" for each in others for name in each.not_ready]
        return found + [
            HealthFinding(kind="process_down", subject=name, usual_for_us=STARTING_US)
            for name in waiting
        ]

    async def _check_models(self, _tenant: str) -> list[HealthFinding]:
        machines = await self.model_states()
        found = [
            HealthFinding(
                kind="model_not_added",
                subject=f"{model.name}, {machine.machine}" if machines[1:] else model.name,
                detail=model.problem,
            )
            for machine in machines
            for model in machine.models
            if model.problem
        ]
        if await self.is_analysis_off():
            return [*found, HealthFinding(kind=OFF)]
        if (text := await self.model_report()) is None:
            return [*found, HealthFinding(kind=UNCHECKED)]
        report = ModelList.model_validate_json(text)
        problems = _BUILT_IN_DETECTOR.sub("", report.problem).strip("; "), report.likeness_problem
        if detail := "; ".join(filter(None, problems)):
            # The report repeats why a model that it misses was not added: that is one problem.
            found = [each for each in found if not each.detail or each.detail not in detail]
            found.append(HealthFinding(kind="model_problem", detail=detail))
        return found
