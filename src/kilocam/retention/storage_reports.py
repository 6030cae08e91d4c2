"""What recorders report about their disks: in files on their machine, and in the database.

The database has them only in an installation with several machines, in the system tenant.
"""

import asyncio
from contextlib import suppress
from pathlib import Path

from kilocam.core import now_us
from kilocam.database import SYSTEM, ControlDatabase
from kilocam.database.named_queries import load_queries
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.fleet.errors import FleetUnavailable

_SQL = load_queries("kilocam.fleet")
REPORT_SUFFIX = ".storage.json"
_STALE_US = 900_000_000
"""A report this old is of a machine that is away, even if clocks differ by minutes."""
_DATABASE_S = 2.0


class StorageReport(Document):
    """The disks for which one recorder deletes; the id is `MACHINE/RECORDER`."""

    KIND = "storage report"

    machine: str
    at_us: int
    used_bytes: int
    capacity_bytes: int
    bytes_per_s: float
    needed_bytes: int = 0
    promised_us: int = 0
    fits_us: int | None = None
    """None while nothing is recorded."""
    has_store: bool = False
    """Old footage is in the object store, so the disks need not hold all of it."""
    oldest_us: int | None = None
    longest_keep_us: int = 0
    warning: str = ""
    """Why footage goes, or will go, earlier than promised."""
    thinning_problem: str = ""


class FootageAge(Document):
    """The oldest footage in a place that control cannot list. Events stay as long as it does."""

    KIND = "footage age"

    oldest_us: int
    until_us: int
    """When all footage there has expired, if the place never reports again."""


def read_local_reports(run_dir: Path) -> list[StorageReport]:
    """The reports of this machine's recorders; blocks."""
    reports = []
    for file in sorted(run_dir.glob(f"*{REPORT_SUFFIX}")):
        with suppress(OSError, ValueError):
            reports.append(StorageReport.model_validate_json(file.read_bytes()))
    return [each for each in reports if now_us() - each.at_us < _STALE_US]


class StorageReports:
    """The reports of all machines; `documents` is None on a single one."""

    def __init__(self, run_dir: Path, documents: DocumentStore | None) -> None:
        self._run_dir = run_dir
        self._documents = documents
        self._stored: list[StorageReport] = []

    async def current(self) -> list[StorageReport]:
        """Without the database, other machines have their last known report."""
        if self._documents is not None:
            with suppress(FleetUnavailable, TimeoutError):
                async with asyncio.timeout(_DATABASE_S):
                    self._stored = await self._documents.list(SYSTEM, StorageReport)
        others = [each for each in self._stored if now_us() - each.at_us < _STALE_US]
        local = await asyncio.to_thread(read_local_reports, self._run_dir)
        by_id = {each.id: each for each in (*others, *local)}
        return [by_id[id_] for id_ in sorted(by_id)]

    async def is_short(self) -> bool:
        """Whether footage goes, or will go, earlier than promised on any machine."""
        return any(each.warning for each in await self.current())


async def oldest_reported_footage(control: ControlDatabase, age_clock_us: int) -> int | None:
    """The first moment of the footage on other machines and in the object store.

    It forgets places whose footage has all expired.

    Raises:
        DatabaseError: the database cannot be reached.
    """
    moments = []
    async with control.all_tenants() as transaction:
        for row in await transaction.fetch(_SQL["documents"], SYSTEM, FootageAge.KIND, None):
            age = FootageAge.model_validate(row["data"])
            if age.until_us >= age_clock_us:
                moments.append(age.oldest_us)
                continue
            for kind in (FootageAge.KIND, StorageReport.KIND):
                await transaction.execute(_SQL["drop_document"], SYSTEM, kind, age.id)
    return min(moments, default=None)
