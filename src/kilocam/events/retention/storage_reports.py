"""What recorders report about their disks."""

from collections import defaultdict
from dataclasses import asdict
from typing import Self

from pydantic import Field

from kilocam.core.database import SYSTEM, ControlDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.events.retention.folder_reports import FolderReport
from kilocam.events.retention.forecast import forecast_retention
from kilocam.events.retention.rule_store import CameraRetention
from kilocam.events.retention.store_reports import StoreReport
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.fleet.reports import Report
from kilocam.recording.log.maintain.storage_usage import DiskUsage, default_size_limit

_SQL = load_queries("kilocam.fleet")


class StorageReport(Report):
    """The disks for which one recorder deletes; the id is `MACHINE/RECORDER`."""

    KIND = "storage report"
    FILE = "*.storage.json"

    machine: str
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
    room_bytes: int = 0
    """The capacity without a size limit."""
    size_in_settings: int | None = None
    rates: tuple[tuple[CameraRetention, float], ...] = ()
    """Bytes a second of the cameras that are alike."""
    shares: dict[int, float] = Field(default_factory=dict)
    """See `forecast_retention`."""
    disks: tuple[DiskUsage, ...] = ()
    default: RetentionRule | None = None
    """The rule with which the forecast was made."""

    @property
    def default_limit(self) -> int:
        """The size limit that follows the disks."""
        rooms = [each.room_bytes for each in self.disks] or [self.room_bytes]
        return sum(map(default_size_limit, rooms))

    def rates_by_rule(self) -> dict[RetentionRule, float]:
        """Bytes a second under each rule that cameras follow."""
        rates = defaultdict[RetentionRule, float](float)
        if self.default is not None:
            for source, rate in self.rates:
                rates[source.rule(self.default)] += rate
        return rates

    def under(self, default: RetentionRule, max_size: int | None) -> Self:
        """The report with the forecast for a default rule and a size limit, if one is set."""
        if not self.room_bytes:
            return self
        limit = self.size_in_settings or max_size
        capacity = min(limit or self.default_limit, self.room_bytes)
        planned = self.replace(capacity_bytes=capacity, default=default)
        usable = min([capacity, *self._totals_when_full(has_limit=bool(limit))])
        forecast = forecast_retention(planned.rates_by_rule(), usable, self.shares)
        return planned.replace(**asdict(forecast)) if forecast else planned

    def _totals_when_full(self, *, has_limit: bool) -> list[int]:
        """The footage of all disks when each one is full; its cameras then lose their oldest."""
        total = sum(each.bytes_per_s for each in self.disks)
        limit_of = int if has_limit else default_size_limit
        written = (each for each in self.disks if each.bytes_per_s)
        return [round(limit_of(each.room_bytes) * total / each.bytes_per_s) for each in written]


class FootageAge(Document):
    """The oldest footage in a place that control cannot list. Events stay as long as it does."""

    KIND = "footage age"

    oldest_us: int
    until_us: int
    """When all footage there has expired, if the place never reports again."""


async def forget_reports(documents: DocumentStore, machine: str) -> None:
    """Delete what a removed machine last reported of its disks and its copies.

    Raises:
        FleetUnavailable: the database cannot be reached.
    """
    await documents.remove(SYSTEM, StoreReport, machine)
    await documents.remove(SYSTEM, FolderReport, machine)
    for report in await documents.list(SYSTEM, StorageReport):
        if report.machine == machine:
            await documents.remove(SYSTEM, StorageReport, report.id)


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
