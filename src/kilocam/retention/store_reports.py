"""What each machine reports about its copies in the object store.

The report is a file on that machine. With several machines it is also in the database, so that the
page can name a problem of the store without asking the store.
"""

import asyncio
from contextlib import suppress
from pathlib import Path

from kilocam.core import now_us
from kilocam.core.units import format_size
from kilocam.database import SYSTEM
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.fleet.errors import FleetUnavailable

_STALE_US = 900_000_000
"""A report this old is of a machine that is away, even if clocks differ by minutes."""
_DATABASE_S = 2.0


class StoreReport(Document):
    """The id is the name of the machine."""

    KIND = "object store report"

    at_us: int
    stored_bytes: int | None = None
    """Footage of all machines in the store; None before the store has answered."""
    waiting_bytes: int = 0
    """Footage of this machine that has no copy yet, also in open files."""
    problem: str = ""


def store_report_file(run_dir: Path) -> Path:
    """The report of this machine."""
    return run_dir / "object-store.json"


class StoreReports:
    """The reports of all machines; `documents` is None on a single one."""

    def __init__(self, run_dir: Path, documents: DocumentStore | None) -> None:
        self._file = store_report_file(run_dir)
        self._documents = documents
        self._stored: list[StoreReport] = []

    async def current(self) -> list[StoreReport]:
        """Without the database, other machines have their last known report."""
        if self._documents is not None:
            with suppress(FleetUnavailable, TimeoutError):
                async with asyncio.timeout(_DATABASE_S):
                    self._stored = await self._documents.list(SYSTEM, StoreReport)
        reports = {report.id: report for report in self._stored}
        with suppress(OSError, ValueError):
            local = StoreReport.model_validate_json(await asyncio.to_thread(self._file.read_bytes))
            reports[local.id] = local
        return [each for _, each in sorted(reports.items()) if now_us() - each.at_us < _STALE_US]


def store_problems(reports: list[StoreReport]) -> list[str]:
    """One line for each machine that has a problem; it names the machine if there are several."""
    return [
        f"machine {report.id}: {report.problem}" if len(reports) > 1 else report.problem
        for report in reports
        if report.problem
    ]


def store_summary(reports: list[StoreReport]) -> str:
    """How much footage the store has, and how much waits; empty while that is unknown."""
    known = [report for report in reports if report.stored_bytes is not None]
    if not known:
        return ""
    stored = max(known, key=lambda report: report.at_us).stored_bytes or 0
    waiting = sum(report.waiting_bytes for report in reports)
    text = f"The object store has {format_size(stored)} of footage"
    return f"{text}; {format_size(waiting)} wait for their copy." if waiting else f"{text}."
