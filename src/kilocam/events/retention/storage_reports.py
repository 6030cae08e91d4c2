"""What recorders report about their disks."""

from collections import defaultdict
from dataclasses import asdict
from typing import Self

from pydantic import Field

from kilocam.core.database import SYSTEM, ControlDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.events.retention.forecast import forecast_retention
from kilocam.events.retention.rule_store import CameraRetention
from kilocam.events.retention.store_reports import StoreReport
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.fleet.reports import Report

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
    """The capacity without a size limit; 0 from earlier releases."""
    size_in_settings: int | None = None
    rates: tuple[tuple[CameraRetention, float], ...] = ()
    """Bytes a second of the cameras that are alike."""
    shares: dict[int, float] = Field(default_factory=dict)
    """See `forecast_retention`."""

    def under(self, default: RetentionRule, max_size: int) -> Self:
        """The report with the forecast for a default rule and a size limit."""
        if not self.room_bytes:
            return self
        capacity = min(self.size_in_settings or max_size, self.room_bytes)
        rates = defaultdict[RetentionRule, float](float)
        for source, rate in self.rates:
            rates[source.rule(default)] += rate
        forecast = forecast_retention(rates, capacity, self.shares)
        return self.replace(capacity_bytes=capacity, **(asdict(forecast) if forecast else {}))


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
