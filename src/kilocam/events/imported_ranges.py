"""Records which times of a camera's footage were imported from video files.

Events in these times cause no notifications, and their retention counts from the import.

A range is stored before its footage is analysed, so writers of events know nothing of imports.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from kilocam.core import DAY_US, CameraKey, Span, merge_spans, now_us
from kilocam.core.database import TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.events.partitions import MAX_REQUESTED_DAYS, day_of, request_partitions
from kilocam.events.transactions import (
    event_transaction,
    fetch_event_rows,
    locked_transaction,
    map_event_errors,
)
from kilocam.events.types import Event, EventFilter, WithdrawnEvent

_SQL = load_queries("kilocam.events", "imported_ranges.sql")
_MAX_SEARCHED_DAYS = 31


class ImportedRange(NamedTuple):
    """Imported footage without a gap, within one UTC day."""

    camera: str
    start_us: int
    end_us: int
    imported_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportedExtent:
    """From when to when a camera has imported footage; there may be gaps."""

    start_us: int
    end_us: int
    last_start_us: int
    """Start of the camera's last imported range without a gap."""


class ImportedRanges:
    """Stores and reads the imported time ranges of cameras.

    All methods raise `EventsUnavailable` if the database does not answer.
    """

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def add(
        self, key: CameraKey, spans: Iterable[Span], imported_us: int | None = None
    ) -> None:
        """Store time spans as imported, by default now, and request their days' partitions."""
        parts = [part for span in merge_spans(spans) for part in _split_by_day(span)]
        async with locked_transaction(self._database, key) as transaction:
            for part in parts:
                await transaction.execute(
                    _SQL["add"], key.tenant, key.camera, *part, imported_us or now_us()
                )
        with map_event_errors():
            days = sorted({day_of(start_us).date() for start_us, _ in parts})
            for day in days[:MAX_REQUESTED_DAYS]:
                await request_partitions(self._database, day)

    async def remove(self, key: CameraKey, span: Span) -> None:
        """No longer count a time span as imported, because its footage was moved in time."""
        async with locked_transaction(self._database, key) as transaction:
            await transaction.execute(_SQL["remove"], *key, span.start_us, span.end_us)

    async def spans(self, key: CameraKey, from_us: int, to_us: int) -> list[Span]:
        """The parts of a time range in which a camera's footage is imported, in order."""
        rows = await fetch_event_rows(
            self._database, _SQL["spans"], key.tenant, key.camera, from_us, to_us
        )
        return merge_spans(Span(**row) for row in rows)

    async def earlier_days(
        self, tenant: str, wanted: EventFilter, before_us: int
    ) -> list[EventFilter]:
        """A filter for each of the last days with imported footage before a time, newest first.

        Searches that read only recent days add these.
        """
        rows = await fetch_event_rows(
            self._database,
            _SQL["days"],
            tenant,
            list(wanted.cameras) or None,
            wanted.from_us or 0,
            before_us,
            _MAX_SEARCHED_DAYS,
        )
        return [replace(wanted, from_us=row["start_us"], to_us=row["end_us"]) for row in rows]

    async def imported_since(self, tenant: str, since_us: int) -> list[ImportedRange]:
        """The ranges that were imported at a time or later."""
        rows = await fetch_event_rows(self._database, _SQL["imported_since"], tenant, since_us)
        return [ImportedRange(**row) for row in rows]

    async def extents(
        self, tenant: str, cameras: Collection[str] | None = None
    ) -> dict[str, ImportedExtent]:
        """The first and last imported time of each camera that has imported footage."""
        ids = None if cameras is None else list(cameras)
        rows = await fetch_event_rows(self._database, _SQL["extents"], tenant, ids)
        return {
            row["camera"]: ImportedExtent(
                start_us=row["start_us"], end_us=row["end_us"], last_start_us=row["last_start_us"]
            )
            for row in rows
        }

    async def of_events(
        self, tenant: str, events: Sequence[Event | WithdrawnEvent]
    ) -> dict[str, ImportedRange]:
        """For each of these events that began in imported footage, that range, by event id."""
        if not events:
            return {}
        async with event_transaction(self._database, tenant) as transaction:
            return await load_event_ranges(transaction, tenant, events)


async def load_event_ranges(
    transaction: Transaction, tenant: str, events: Sequence[Event | WithdrawnEvent]
) -> dict[str, ImportedRange]:
    """For each of these events that began in imported footage, that range, by event id."""
    columns = ([getattr(each, name) for each in events] for name in ("id", "camera", "start_us"))
    rows = await transaction.fetch(_SQL["of_events"], tenant, *columns)
    return {
        row["id"]: ImportedRange(*(row[name] for name in ImportedRange._fields)) for row in rows
    }


async def load_last_imports(transaction: Transaction, tenant: str) -> dict[int, int]:
    """For each UTC day with imported footage, by its start: when footage was last imported."""
    rows = await transaction.fetch(_SQL["last_imports"], tenant)
    return {row["day_us"]: row["imported_us"] for row in rows}


def _split_by_day(span: Span) -> Iterator[tuple[int, int]]:
    start_us = span.start_us
    while start_us < span.end_us:
        end_us = min(span.end_us, (start_us // DAY_US + 1) * DAY_US)
        yield start_us, end_us
        start_us = end_us
