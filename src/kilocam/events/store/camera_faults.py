"""Turns verdicts about cameras into events: one for each fault, from its start to its end.

The database knows which faults last. So a check may repeat its verdicts, and after a restart or on
another machine it continues the event instead of beginning a second one.
"""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from kilocam.core import HOUR_US, CameraKey, Clock, SystemClock
from kilocam.core.database import NoPartition, Row, TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.reported_status import CameraFault
from kilocam.events.columns import load_event_queries
from kilocam.events.errors import EventsNotFound
from kilocam.events.kinds.reported_events import EventSource, FaultVerdict, ReportedEvent
from kilocam.events.partitions import valid_days
from kilocam.events.store.reported_events import save_reported_events, stored_event_ids
from kilocam.events.store.unstorable_windows import UnstorableWindows
from kilocam.events.transactions import fetch_event_rows, map_event_errors

_EVENTS_SQL = load_event_queries()
_SQL = load_queries("kilocam.events.store", "camera_faults.sql")

EXTEND_EVERY_US = 300_000_000
MAX_EXTENSIONS = 3
"""Maximum number of lasting faults whose events one call extends. Each is a message to all outputs,
and a thousand cameras may be offline."""
TURN_US = 60_000_000
"""A PTZ camera may still be turning and focusing for this time after a command."""
_CAUSED_BY_TURNS = frozenset({"moved", "covered", "out_of_focus"})
_CLOCK_VALID_US = HOUR_US


class CameraFaultStore:
    """The faults of cameras. Calls can be repeated, and raise the errors of `EventQueries`."""

    def __init__(self, database: TenantDatabase, clock: Clock | None = None) -> None:
        self._database = database
        self._clock = clock or SystemClock()
        self._unstorable = UnstorableWindows(database, self._clock)

    async def lasting(self, tenant: str, cameras: Sequence[str] | None = None) -> list[CameraFault]:
        """The faults that have not ended, by camera and start."""
        return [CameraFault(**row) for row in await self._run("lasting", tenant, cameras)]

    async def apply(self, tenant: str, verdicts: Sequence[FaultVerdict]) -> list[FaultVerdict]:
        """Begin, extend and end events in one transaction.

        Returns the verdicts that were left out because Kilocam had turned the camera.

        Raises:
            ResultDeferred, ResultRejected: the day on which a fault began has no partition.
        """
        if not verdicts:
            return []
        with map_event_errors():
            try:
                async with self._database.for_tenant(tenant) as transaction:
                    return await _apply(transaction, tenant, verdicts)
            except NoPartition:
                await self._unstorable.days_missing(
                    valid_days(e.since_us for e in verdicts if e.is_present)
                )

    async def note_turn(self, key: CameraKey) -> None:
        """Note that Kilocam turns or zooms a camera, so that its new view is no fault."""
        await self._run("note_turn", key.tenant, key.camera, self._clock.wall_us())

    async def report_clock_offset(self, key: CameraKey, offset_us: int) -> None:
        """Save the camera's clock minus ours, as ONVIF gives it; it counts for an hour."""
        now_us = self._clock.wall_us()
        await self._run("put_clock_offset", key.tenant, key.camera, offset_us, now_us)

    async def clock_offsets(self, tenant: str) -> dict[str, int]:
        """The recent results of `report_clock_offset` by camera."""
        rows = await self._run("clock_offsets", tenant, self._clock.wall_us() - _CLOCK_VALID_US)
        return {row["camera"]: row["clock_offset_us"] for row in rows}

    async def usual_rates(self, tenant: str) -> dict[str, Any]:
        """The usual frame and bit rates of each camera, as `save_usual_rates` stored them."""
        return {row["camera"]: row["rates"] for row in await self._run("rates", tenant)}

    async def save_usual_rates(self, tenant: str, rates: Mapping[str, object]) -> None:
        """Store the usual rates of each watched camera as JSON, and forget all other cameras."""
        await self._run("put_rates", tenant, dict(rates))
        await self._run("forget_others", tenant, list(rates))

    async def usual_views(self, tenant: str, cameras: Sequence[str]) -> dict[str, bytes]:
        """Load what these cameras usually show, except for those that were turned since."""
        with suppress(EventsNotFound):  # the tenant was deleted
            turned_us = _by_camera(await self._run("turns", tenant, cameras))
            return {
                row["camera"]: row["usual_view"]
                for row in await self._run("views", tenant, cameras)
                if row["saved_us"] > turned_us.get(row["camera"], 0) + TURN_US
            }
        return {}

    async def save_usual_views(self, tenant: str, views: Mapping[str, bytes]) -> None:
        """Save what each of these cameras usually shows."""
        with suppress(EventsNotFound):
            await self._run("put_views", tenant, [*views], [*views.values()], self._clock.wall_us())

    async def _run(self, query: str, tenant: str, *values: object) -> list[Row]:
        return await fetch_event_rows(self._database, _SQL[query], tenant, *values)


async def save_lasting_faults(
    transaction: Transaction, tenant: str, lasting: Sequence[CameraFault], ended: Collection[str]
) -> None:
    """Store the faults that still last, and remove those whose event ids are in `ended`.

    Either all of `lasting` come from a site, or none.
    """
    if ended:
        await transaction.execute(_SQL["drop"], tenant, list(ended))
    rows = {(f.camera, f.label): (f.event, f.start_us, f.end_us, f.text) for f in lasting}
    if rows:
        columns = zip(*((*key, *row) for key, row in rows.items()), strict=True)
        await transaction.execute(_SQL["put"], tenant, lasting[0].of_site, *map(list, columns))


async def _apply(
    transaction: Transaction, tenant: str, verdicts: Sequence[FaultVerdict]
) -> list[FaultVerdict]:
    cameras = sorted({each.key.camera for each in verdicts})
    partitions = sorted({each.key.partition for each in verdicts})
    await transaction.execute(_EVENTS_SQL["hold"], tenant, partitions)
    known = {
        (row["camera"], row["label"]): CameraFault(**row)
        for row in await transaction.fetch(_SQL["lasting"], tenant, cameras)
        if not row["of_site"]
    }
    turned_us = _by_camera(await transaction.fetch(_SQL["turns"], tenant, cameras))
    begun, ended, extended, turned = [], [], [], []
    for place, verdict in {(each.key.camera, each.label): each for each in verdicts}.items():
        fault = known.get(place)
        if fault is None and verdict.is_present:
            # A camera may have been turned while it gave no pictures, long before the fault.
            usual_us = min(verdict.since_us, verdict.recognised_us or verdict.since_us)
            is_turn = turned_us.get(place[0], 0) + TURN_US >= usual_us
            if is_turn and verdict.label in _CAUSED_BY_TURNS:
                turned.append(verdict)
            else:
                begun.append(_event(verdict))
        elif fault is not None and not verdict.is_present:
            ended.append(_continued(verdict, fault, verdict.since_us))
        elif fault is not None and verdict.at_us - fault.end_us >= EXTEND_EVERY_US:
            extended.append((fault.end_us, _continued(verdict, fault, verdict.at_us)))
    oldest = [event for _, event in sorted(extended, key=lambda each: each[0])[:MAX_EXTENSIONS]]
    changed = [*ended, *oldest]
    # A fault can last longer than the day of its start is stored.
    stored = await stored_event_ids(transaction, tenant, [each.id for each in changed])
    await save_reported_events(
        transaction, tenant, [*begun, *(each for each in changed if each.id in stored)]
    )
    lasting = [_fault(each) for each in (*begun, *oldest)]
    await save_lasting_faults(transaction, tenant, lasting, [each.id for each in ended])
    return turned


def _by_camera(turns: Sequence[Row]) -> dict[str, int]:
    return {row["camera"]: row["turned_us"] for row in turns}


def _event(verdict: FaultVerdict) -> ReportedEvent:
    return ReportedEvent(
        key=verdict.key,
        source=EventSource.HEALTH,
        label=verdict.label,
        text=verdict.text,
        start_us=verdict.since_us,
        end_us=verdict.at_us,
        ongoing=verdict.is_present,
    )


def _continued(verdict: FaultVerdict, fault: CameraFault, end_us: int) -> ReportedEvent:
    return replace(
        _event(verdict), start_us=fault.start_us, end_us=max(end_us, fault.end_us), text=fault.text
    )


def _fault(event: ReportedEvent) -> CameraFault:
    return CameraFault(
        camera=event.key.camera,
        label=event.label,
        event=event.id,
        start_us=event.start_us,
        end_us=event.end_us,
        text=event.text,
    )
