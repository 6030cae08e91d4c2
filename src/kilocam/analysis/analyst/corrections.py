"""Gives each task of analysis the corrections, ignored areas and object filters of its camera."""

import asyncio
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from kilocam.analysis import TaskWorkers
from kilocam.analysis.detection.corrections import NO_CORRECTIONS, CameraCorrections
from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask
from kilocam.core import CameraKey, Clock, group_values
from kilocam.core.database import DatabaseError, TenantDatabase, Transaction, UnknownTenant
from kilocam.core.failures import task_failure
from kilocam.core.types.camera_rules import Ignore, Line, ParcelArea
from kilocam.core.types.object_filters import NO_FILTERS
from kilocam.events.corrections.store import load_corrections_version, load_event_corrections
from kilocam.events.kinds.corrections import IgnoredArea
from kilocam.events.kinds.state_boxes import StateBox
from kilocam.events.rules.track_rules import rule_labels
from kilocam.events.state_boxes.store import load_boxes_version, load_state_boxes
from kilocam.fleet.rules import (
    load_analysis_rules,
    load_object_filters,
    load_parcel_areas,
    load_rules_version,
)

_FRESH_US = 2_000_000
_RETRY_US = 10_000_000
_FIRST_WAIT_S, _WAIT_S = 10.0, 2.0


@dataclass(slots=True)
class _TenantCorrections:
    by_camera: Mapping[str, CameraCorrections] = field(default_factory=dict)
    parcel_areas: Mapping[str, Sequence[ParcelArea]] = field(default_factory=dict)
    state_boxes: Mapping[str, Sequence[StateBox]] = field(default_factory=dict)
    version: tuple[str, ...] | None = None
    due_us: int | None = None
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)

    def is_due(self, at_us: int) -> bool:
        return self.due_us is None or at_us >= self.due_us


class CorrectionCache:
    """Caches the corrections, rules and filters of each tenant's cameras.

    They are loaded before the first analysis, so that no dismissed object opens an event after a
    start. While the database is unavailable, the last known ones apply.
    """

    def __init__(self, database: TenantDatabase, clock: Clock) -> None:
        self._database = database
        self._clock = clock
        self._tenants: dict[str, _TenantCorrections] = defaultdict(_TenantCorrections)

    async def of_camera(self, key: CameraKey) -> CameraCorrections:
        """The corrections of a camera, loaded again if they are older than 2 s.

        While one task loads, the others use corrections up to 4 s old, or all workers would wait.
        """
        known = self._tenants[key.tenant]
        if known.is_due(self._clock.monotonic_us() - (_FRESH_US if known.lock.locked() else 0)):
            async with known.lock:
                if known.is_due(self._clock.monotonic_us()):
                    await self._refresh(key.tenant, known)
        return known.by_camera.get(key.camera, NO_CORRECTIONS)

    def parcel_areas(self, key: CameraKey) -> Sequence[ParcelArea]:
        """The camera's areas for parcels, as loaded with its tenant's corrections."""
        return self._tenants[key.tenant].parcel_areas.get(key.camera, ())

    def state_boxes(self, key: CameraKey) -> Sequence[StateBox]:
        """The camera's boxes whose states users have taught, as loaded with the corrections."""
        return self._tenants[key.tenant].state_boxes.get(key.camera, ())

    async def _refresh(self, tenant: str, known: _TenantCorrections) -> None:
        failure = task_failure("loading corrections", "analysis", tenant=tenant)
        wait_s, pause_us = _FIRST_WAIT_S if known.due_us is None else _WAIT_S, _FRESH_US
        try:
            async with asyncio.timeout(wait_s), self._database.for_tenant(tenant) as transaction:
                version = (
                    await load_corrections_version(transaction, tenant),
                    await load_rules_version(transaction, tenant),
                    await load_boxes_version(transaction, tenant),
                )
                if version != known.version:
                    known.parcel_areas = await load_parcel_areas(transaction, tenant)
                    boxes = await load_state_boxes(transaction, tenant)
                    known.state_boxes = group_values((e.camera, e) for e in boxes if e.is_taught)
                    known.by_camera, known.version = await _load(transaction, tenant), version
        except UnknownTenant:
            known.by_camera, known.parcel_areas, known.state_boxes, known.version = {}, {}, {}, None
        except (DatabaseError, TimeoutError) as error:
            failure.report(str(error) or "the database does not answer", valid_s=60)
            pause_us = _RETRY_US
        else:
            failure.clear()
        known.due_us = self._clock.monotonic_us() + pause_us


async def _load(transaction: Transaction, tenant: str) -> dict[str, CameraCorrections]:
    events = await load_event_corrections(transaction, tenant)
    rules = await load_analysis_rules(transaction, tenant)
    filters = await load_object_filters(transaction, tenant)
    return {
        camera: CameraCorrections(
            events=tuple(events.get(camera, ())),
            filters=filters.get(camera, NO_FILTERS),
            lines=tuple(
                (e.test.first, e.test.second)
                for e in rules.get(camera, ())
                if isinstance(e.test, Line)
            ),
            areas=tuple(
                IgnoredArea(polygon=e.test.polygon, labels=rule_labels(e), schedule=e.schedule)
                for e in rules.get(camera, ())
                if isinstance(e.test, Ignore)
            ),
        )
        for camera in {*events, *rules, *filters}
    }


@dataclass(frozen=True, slots=True)
class CorrectingWorkers:
    """Workers whose tasks get the corrections of their camera."""

    workers: TaskWorkers[AnalysisTask, AnalysisOutcome]
    cache: CorrectionCache

    async def do(self, task: AnalysisTask) -> AnalysisOutcome:
        """Run a task."""
        corrections = await self.cache.of_camera(task.key)
        is_needed = corrections or corrections.lines
        return await self.workers.do(replace(task, corrections=corrections) if is_needed else task)
