"""The lasting list of erasures in a tenant's database, and how far the machines are with each."""

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from typing import Literal

from pydantic import BaseModel

from kilocam.core.database import Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.machine_list import KnownMachine
from kilocam.recording.types.erasures import Erasure, Removal, parse_erasure

_SQL = load_queries("kilocam.events.retention", "erasures.sql")
_SILENT_S = 60.0
"""A machine reports within seconds that it has begun."""
_AWAY = "it is away, and erases its footage when it returns"
_SILENT = "it has not begun; check its connection to the database, or upgrade it"


class PlaceReport(BaseModel, frozen=True):
    """How far an erasure is on the disks of a machine, or in its part of the object store."""

    is_done: bool = False
    problem: str = ""
    """Why it is not done; or, if it is, what may remain there."""


class MachineErasureReport(BaseModel, frozen=True):
    """How far one machine is with one erasure."""

    disks: PlaceReport = PlaceReport()
    store: PlaceReport = PlaceReport()


@dataclass(frozen=True, slots=True)
class PendingPlace:
    """A place that cannot erase now. It does so by itself as soon as it can."""

    kind: Literal["machine", "object_store"]
    machine: str
    reason: str


@dataclass(frozen=True, slots=True, kw_only=True)
class ErasureProgress:
    """The places that have not confirmed an erasure."""

    working: tuple[str, ...] = ()
    """Machines that are worth waiting for."""
    pending: tuple[PendingPlace, ...] = ()
    old_versions: str = ""
    """A sentence if the object store may keep old versions of its objects."""


async def add_erasure(transaction: Transaction, erasure: Erasure) -> None:
    """Add an erasure for good; a second call with its id changes nothing."""
    values = erasure.tenant, erasure.id, erasure.camera, erasure.start_us, erasure.end_us
    if erasure.move:
        await transaction.execute(_SQL["add_move"], *values, asdict(erasure.move))
    else:
        await transaction.execute(_SQL["add"], *values)


async def add_removal(transaction: Transaction, removal: Removal) -> None:
    """Note a removal that a restored database had lost."""
    values = removal.tenant, removal.id, removal.kind, removal.subject
    await transaction.execute(_SQL["add_removal"], *values)


async def list_removal_ids(transaction: Transaction, tenant: str) -> set[str]:
    """The removals that a tenant's database knows."""
    return {row["id"] for row in await transaction.fetch(_SQL["removal_ids"], tenant)}


async def list_moves(transaction: Transaction, tenant: str) -> list[Erasure]:
    """The moves of a tenant's imported footage, oldest first."""
    return [parse_erasure(row) for row in await transaction.fetch(_SQL["moves"], tenant)]


async def list_erasures(
    transaction: Transaction, tenant: str, camera: str | None = None
) -> list[Erasure]:
    """The erasures of a tenant or of one camera, oldest first."""
    return [Erasure(**row) for row in await transaction.fetch(_SQL["of_tenant"], tenant, camera)]


async def erasure_progress(
    transaction: Transaction, erasure: Erasure, machines: Sequence[KnownMachine]
) -> ErasureProgress:
    """How far the machines with footage are with an erasure that was added."""
    [row] = await transaction.fetch(_SQL["reports"], erasure.tenant, erasure.id)
    reports = {name: MachineErasureReport(**each) for name, each in row["reports"].items()}
    working: list[str] = []
    pending: list[PendingPlace] = []
    for machine in machines:
        name = machine.name
        places = _open_places(name, reports.get(name, MachineErasureReport()))
        if places and machine.is_away:
            places = [PendingPlace("machine", name, _AWAY)]
        elif name not in reports and row["age_s"] > _SILENT_S:
            places = [PendingPlace("machine", name, _SILENT)]
        pending += [place for place in places if place.reason]
        if not all(place.reason for place in places):
            working.append(name)
    remains = (each.store.problem for each in reports.values() if each.store.is_done)
    return ErasureProgress(
        working=tuple(working), pending=tuple(pending), old_versions=max(remains, default="")
    )


def _open_places(machine: str, report: MachineErasureReport) -> list[PendingPlace]:
    places = {
        PendingPlace("machine", machine, report.disks.problem): report.disks,
        PendingPlace("object_store", machine, report.store.problem): report.store,
    }
    return [place for place, each in places.items() if not each.is_done]
