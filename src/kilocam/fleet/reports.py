"""State that a machine reports and that lasts while it is away.

A report is a file on its machine, so that machine reads it without the database. In an installation
with several machines it is also a document of the system tenant. Each new report is a `Report`.
"""

import asyncio
from contextlib import suppress
from pathlib import Path
from typing import ClassVar, Self

from kilocam.core import MINUTE_US, now_us
from kilocam.core.database import SYSTEM
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.fleet.errors import FleetUnavailable

_STALE_US = 15 * MINUTE_US
"""A report this old is of a machine that is away, even if clocks differ by minutes."""
_DATABASE_S = 2.0


class Report(Document):
    """The id names the machine, and the process if a machine has several."""

    FILE: ClassVar[str]
    """Its name in the run directory; `*` stands for the process."""

    at_us: int

    @property
    def is_current(self) -> bool:
        """Whether its machine still reports."""
        return now_us() - self.at_us < _STALE_US

    @classmethod
    def file(cls, run_dir: Path, process: str = "") -> Path:
        """Where a process writes its report."""
        return run_dir / cls.FILE.replace("*", process)

    @classmethod
    def read_local(cls, run_dir: Path) -> list[Self]:
        """The current reports of this machine; blocks."""
        reports = []
        for file in sorted(run_dir.glob(cls.FILE)):
            with suppress(OSError, ValueError):
                reports.append(cls.model_validate_json(file.read_bytes()))
        return [each for each in reports if each.is_current]


class ReportReader[R: Report]:
    """Reads the reports of all machines; `documents` is None on a single one."""

    def __init__(self, kind: type[R], run_dir: Path, documents: DocumentStore | None) -> None:
        self._kind = kind
        self._run_dir = run_dir
        self._documents = documents
        self._stored: list[R] = []

    async def current(self) -> list[R]:
        """By id. Without the database, other machines have their last known report."""
        if self._documents is not None:
            with suppress(FleetUnavailable, TimeoutError):
                async with asyncio.timeout(_DATABASE_S):
                    self._stored = await self._documents.list(SYSTEM, self._kind)
        local = await asyncio.to_thread(self._kind.read_local, self._run_dir)
        by_id = {each.id: each for each in (*self._stored, *local) if each.is_current}
        return [by_id[id_] for id_ in sorted(by_id)]
