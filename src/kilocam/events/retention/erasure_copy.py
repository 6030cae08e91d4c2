"""Takes the erasures from the database to a machine, and the machine's progress back.

The processes that erase need no database: they read the list, and write a status file each.
"""

import asyncio
import logging
import math
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Literal

from pydantic import BaseModel

from kilocam.core import KilocamError, RetryDelay
from kilocam.core.data_dir import DataDir
from kilocam.core.database import ControlDatabase, TenantDatabase
from kilocam.core.database.control_database import TenantRows
from kilocam.core.database.named_queries import load_queries
from kilocam.core.failures import TASK_FAILING, LastingFailure, task_failure
from kilocam.core.files import write_atomic
from kilocam.events.retention.erasures import MachineErasureReport, PlaceReport
from kilocam.fleet import FleetConflict, FleetNotFound
from kilocam.fleet.erasure import TenantErasure
from kilocam.recording.log.erase.disk_eraser import ErasurePass
from kilocam.recording.types.erasures import (
    ErasedTimes,
    Erasure,
    ErasureList,
    Removal,
    parse_erasure,
)

_SQL = load_queries("kilocam.events.retention", "erasures.sql")
_EVERY_S = 1.0
_PATIENCE_S = 10.0
"""An operation waits this long for a place with a problem."""
_LAST_FETCH_S = 2.0
_DONE = PlaceReport(is_done=True)
_TASKS = {"disks": "erasing footage", "store": "erasing footage in the object store"}

ErasurePlace = Literal["disks", "store"]

_log = logging.getLogger(__name__)


class _Status(BaseModel):
    reports: list[tuple[Erasure, PlaceReport]] = []


def _status_file(data: DataDir, place: ErasurePlace) -> Path:
    return data.run / f"erased-{place}.json"


def _read_status(data: DataDir, place: ErasurePlace) -> dict[Erasure, PlaceReport]:
    with suppress(OSError, ValueError):
        return dict(_Status.model_validate_json(_status_file(data, place).read_bytes()).reports)
    return {}


class ErasureStatusFile:
    """The progress of the process that erases in one place; problems also go to Health."""

    def __init__(self, data: DataDir, place: ErasurePlace) -> None:
        self._file = _status_file(data, place)
        self._reports = _read_status(data, place)
        self._failure = task_failure(_TASKS[place], "disks")
        self._problem, self._failing_since_s = "", math.inf

    @property
    def confirmed(self) -> set[Erasure]:
        """The erasures that were done at some time."""
        return {erasure for erasure, report in self._reports.items() if report.is_done}

    def update(self, found: ErasurePass, remains: str = "") -> None:
        """Take the result of a pass, and what may remain of done erasures; raises `OSError`."""
        problem, now_s = next(iter(found.problems.values()), ""), time.monotonic()
        if problem and not self._problem:
            _log.warning("an erasure waits: %s", problem)
        self._problem = problem
        self._failure.update(problem)
        self._failing_since_s = min(self._failing_since_s, now_s) if problem else math.inf
        lasting = found.problems if now_s - self._failing_since_s >= _PATIENCE_S else {}
        reports = {erasure: PlaceReport(problem=text) for erasure, text in lasting.items()}
        reports |= dict.fromkeys(found.done, PlaceReport(is_done=True, problem=remains))
        reports |= {erasure: each for erasure, each in self._reports.items() if each.is_done}
        if reports != self._reports:
            text = _Status(reports=list(reports.items())).model_dump_json()
            write_atomic(self._file, text, durable=False)
            self._reports = reports


class ErasureCopy:
    """Serves the machine `machine`, which has footage in `places`."""

    def __init__(
        self,
        data: DataDir,
        control: ControlDatabase,
        database: TenantDatabase,
        *,
        machine: str,
        places: Sequence[ErasurePlace],
    ) -> None:
        self._data, self._control, self._database = data, control, database
        self._machine, self._places = machine, places
        self._list = ErasureList(data.erasures)
        self._fingerprint: TenantRows | None = None
        self._reported: dict[Erasure, MachineErasureReport | None] = {}
        self._others = ErasedTimes()
        """Moves and removals, of which no machine reports."""

    async def run(self) -> None:
        """Work until cancelled. Then it fetches once more, as a restore may follow the stop."""
        retry = RetryDelay(_log, "fetching erasures", first_s=_EVERY_S, longest_s=2 * _EVERY_S)
        try:
            await retry.repeat(self.refresh, every_s=_EVERY_S)
        except asyncio.CancelledError:
            self._fingerprint = None
            with suppress(KilocamError, OSError):
                async with asyncio.timeout(_LAST_FETCH_S):
                    await self._fetch()
            raise

    async def refresh(self) -> None:
        """Exchange what has changed; raises `DatabaseError` and `OSError`."""
        await self._fetch()
        open_ = {
            erasure: report
            for erasure, report in self._reported.items()
            if not (report and report.disks.is_done and report.store.is_done)
        }
        if open_ and self._places:
            await self._report(open_)

    async def _fetch(self) -> None:
        state = await self._control.fetch_fingerprint(_SQL["fingerprint"])
        if state != self._fingerprint:
            found = await self._control.fetch_tenants(_SQL["of_all_tenants"], self._machine)
            self._reported = {}
            for row in map(dict, found.rows):
                report = row.pop("report")
                self._reported[Erasure(**row)] = report and MachineErasureReport(**report)
            self._others = await self._fetch_others()
            self._fingerprint = state if state.away == found.away else None
        if self._reported or self._others:
            erasures = [*self._reported, *self._others.erasures]
            await asyncio.to_thread(self._list.add, erasures, self._others.removals)

    async def _fetch_others(self) -> ErasedTimes:
        moves = await self._control.fetch_tenants(_SQL["moves"], None)
        removals = await self._control.fetch_tenants(_SQL["all_removals"])
        tenants = [
            Removal(id=f"tenant/{each}", tenant=each, kind="tenant", subject=each)
            for each in await self._erase_restored_tenants()
        ]
        return ErasedTimes(
            map(parse_erasure, moves.rows), [*(Removal(**row) for row in removals.rows), *tenants]
        )

    async def _erase_restored_tenants(self) -> set[str]:
        """Returns the tenants that the database knows as erased."""
        erasure = TenantErasure(self._control)
        erased = set(await erasure.erased_tenants())
        known = (await asyncio.to_thread(self._list.current)).removals
        for tenant in {each.subject for each in known if each.kind == "tenant"} - erased:
            try:
                await erasure.erase(tenant)
            except FleetNotFound:
                continue  # it is newer than the backup
            except FleetConflict as error:
                what = f"erasing tenant {tenant} again after a restore"
                LastingFailure(TASK_FAILING, "database", what, after_s=0).report(str(error))
        return erased

    async def _report(self, reported: dict[Erasure, MachineErasureReport | None]) -> None:
        states = {p: await asyncio.to_thread(_read_status, self._data, p) for p in self._places}
        for erasure, before in reported.items():
            parts = {place: each.get(erasure, PlaceReport()) for place, each in states.items()}
            report = MachineErasureReport(
                disks=parts.get("disks", _DONE), store=parts.get("store", _DONE)
            )
            if report != before:
                values = erasure.tenant, erasure.id, self._machine, report.model_dump()
                async with self._database.for_tenant(erasure.tenant) as transaction:
                    await transaction.execute(_SQL["report"], *values)
