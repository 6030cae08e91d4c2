"""Stores events that no detector found: those of cameras and other systems, and faults.

The caller passes the whole state of an event, to begin, extend or end it. It becomes contributions
of its own kind, so that search, the event stream, outputs and notifications need nothing special.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from kilocam.core import DAY_US, Clock, ConfigError, SystemClock, Window, group_values
from kilocam.core.database import (
    NoPartition,
    RowRejected,
    TenantDatabase,
    Transaction,
    UnknownShard,
    UnknownTenant,
)
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.geometry import WHOLE_PICTURE
from kilocam.events.columns import load_event_queries
from kilocam.events.contributions import ContributionKind, add_contributions
from kilocam.events.kinds.analysis_results import (
    Contribution,
    ResultDeferred,
    ResultRejected,
    TimedBox,
)
from kilocam.events.kinds.reported_events import EventSource, ReportedEvent
from kilocam.events.partitions import earliest_row_us, valid_day, valid_days
from kilocam.events.store.unstorable_windows import UnstorableWindows

_SQL = load_event_queries()
_OWN_SQL = load_queries("kilocam.events.store", "reported_events.sql")

MAX_TEXT_LENGTH = 200
RESUME_US = 60_000_000
"""A resumed event continues a stored one that ended at most this long before. A restart takes some
seconds, and the stored end of a growing event is up to 20 s behind."""
_PART_US = 60_000_000
"""A long event is stored as contributions of this length, because retention finds a contribution
only within 90 s of its start."""
_MAX_PARTS = 60
"""Maximum number of contributions of one event. So of an input that stays closed for days,
retention treats only the first hour as footage of an event."""
_KINDS = {each: ContributionKind(each) for each in EventSource if each is not EventSource.ANALYSIS}


class ReportedEventStore:
    """Stores reported events; calls can be repeated, in any order."""

    def __init__(self, database: TenantDatabase, clock: Clock | None = None) -> None:
        self._database = database
        self._unstorable = UnstorableWindows(database, clock or SystemClock())

    async def save(self, events: Sequence[ReportedEvent]) -> None:
        """Begin, extend or end events, in one transaction for each tenant.

        An end never moves back. A state that is stored already changes nothing.

        Raises:
            ResultDeferred: the tenant or the day's partition does not exist yet.
            ResultRejected: an event can never be stored.
            DatabaseError: nothing can be stored at the moment.
        """
        for event in events:
            if event.source not in _KINDS or valid_day(event.start_us) is None:
                raise ResultRejected(f"camera {event.key}: the event's source or date is invalid")
        for tenant, group in group_values((e.key.tenant, e) for e in events).items():
            await self._save(tenant, group)

    async def _save(self, tenant: str, events: Sequence[ReportedEvent]) -> None:
        try:
            async with self._database.for_tenant(tenant) as transaction:
                partitions = sorted({event.key.partition for event in events})
                await transaction.execute(_SQL["hold"], tenant, partitions)
                await save_reported_events(
                    transaction, tenant, [each for each in events if not each.is_resumed]
                )
                for event in (each for each in events if each.is_resumed):
                    await save_reported_events(
                        transaction, tenant, [await _continued(transaction, event)]
                    )
        except UnknownTenant as error:
            self._unstorable.tenant_missing(tenant)
            raise ResultRejected(str(error)) from error
        except UnknownShard as error:
            raise ResultDeferred(str(error)) from error
        except NoPartition:
            await self._unstorable.days_missing(
                valid_days(window.start_us for each in events for window, _ in _parts(each))
            )
        except (RowRejected, ConfigError) as error:
            raise ResultRejected(str(error)) from error


async def save_reported_events(
    transaction: Transaction, tenant: str, events: Sequence[ReportedEvent]
) -> None:
    """Store reported events. The transaction must hold the locks of their cameras' partitions."""
    news = await _select_newer_states(transaction, tenant, events)
    if not news:
        return
    ids = [event.id for event in news]
    await transaction.execute(_SQL["drop_site_events"], tenant, ids, earliest_row_us(ids))
    for source, kind in _KINDS.items():
        added = [part for event in news if event.source is source for part in _parts(event)]
        await add_contributions(transaction, tenant, kind, added)
    # A search knows a camera's name even if none of its windows is analysed.
    last = dict(sorted((event.key.camera, event.end_us) for event in news))
    await transaction.execute(_SQL["put_cameras"], tenant, list(last), list(last.values()))


async def stored_event_ids(transaction: Transaction, tenant: str, ids: Sequence[str]) -> set[str]:
    """Which of these ids of reported events are stored."""
    if not ids:
        return set()
    rows = await transaction.fetch(_OWN_SQL["states"], tenant, ids, earliest_row_us(ids))
    return {row["id"] for row in rows}


async def _continued(transaction: Transaction, event: ReportedEvent) -> ReportedEvent:
    """Give a resumed event the start and id of the stored event that it continues, if any."""
    at_us = event.start_us
    rows = await transaction.fetch(
        _OWN_SQL["recent_events"],
        *(*event.key, event.label, at_us - DAY_US, at_us, at_us - RESUME_US),
    )
    # The id also covers source and channel.
    states = ((row["id"], replace(event, start_us=row["start_us"])) for row in rows)
    return next((state for id_, state in states if state.id == id_), event)


async def _select_newer_states(
    transaction: Transaction, tenant: str, events: Sequence[ReportedEvent]
) -> list[ReportedEvent]:
    """The newest state of each event, if it is newer than the stored one."""
    ordered = sorted(events, key=lambda event: _progress(event.end_us, ongoing=event.ongoing))
    newest = {e.id: replace(e, end_us=max(e.start_us, e.end_us)) for e in ordered}
    ids = sorted(newest)
    for row in await transaction.fetch(_OWN_SQL["states"], tenant, ids, earliest_row_us(ids)):
        event, stored = newest[row["id"]], _progress(row["end_us"], ongoing=row["still"])
        if _progress(event.end_us, ongoing=event.ongoing) <= stored:
            del newest[row["id"]]
    return list(newest.values())


def _progress(end_us: int, *, ongoing: bool) -> tuple[int, bool]:
    return end_us, not ongoing


def _parts(event: ReportedEvent) -> Iterator[tuple[Window, Contribution]]:
    count = 1 if event.source is EventSource.HEALTH else _MAX_PARTS
    starts = range(event.start_us, event.end_us + 1, _PART_US)[:count]
    text = "".join(filter(str.isprintable, event.text[:MAX_TEXT_LENGTH]))
    for start_us, end_us in zip(starts, [*starts[1:], event.end_us], strict=False):
        # The first box gives the event its picture.
        boxes = [
            TimedBox(at_us=at_us, box=WHOLE_PICTURE, score=1.0)
            for at_us in sorted({start_us, end_us})
        ]
        yield (
            Window(
                tenant=event.key.tenant, camera=event.key.camera, start_us=start_us, end_us=end_us
            ),
            Contribution(
                event_id=event.id,
                opens=start_us == event.start_us,
                label=event.label,
                still=event.ongoing,
                boxes=boxes,
                text=text,
            ),
        )
