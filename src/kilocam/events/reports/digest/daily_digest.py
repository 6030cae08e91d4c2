"""The daily digest: top incidents, anomalies, event counts and missing footage of one day.

A day is a local calendar day, with 23 or 25 hours when clocks change. Events are counted over the
day and the seven days before. Recording and analysis are summarised by hour from `window_count`. An
hour without any window has no footage, or its footage was never offered for analysis.
"""

import asyncio
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime, timedelta, tzinfo
from itertools import pairwise

from kilocam.core import HOUR_US, Clock, Span, SystemClock, merge_spans
from kilocam.core.database import Row, TenantDatabase, Transaction, repeat_on_primary
from kilocam.core.types.object_classes import TEXT, UNKNOWN
from kilocam.events.backfill.disabled_classes import SPAN_US
from kilocam.events.columns import load_event_queries
from kilocam.events.erased_times import load_erasure_version
from kilocam.events.errors import DayNotStored, InvalidEventRequest
from kilocam.events.kinds.analysis_results import SkipReason
from kilocam.events.kinds.reported_events import FAULT_LABELS
from kilocam.events.reports.digest.anomalies import (
    Anomaly,
    AnomalyKind,
    EventCountSeries,
    PartOfDay,
    find_anomalies,
)
from kilocam.events.reports.digest.top_incidents import load_top_incidents
from kilocam.events.reports.story.facts import NO_PATH, EventWithPath, ObjectPath, load_paths
from kilocam.events.search.clock_times import local_time_us
from kilocam.events.store.event_counts import PartCounts, load_event_counts
from kilocam.events.transactions import custom_plan_transaction, event_transaction
from kilocam.events.types import ANALYSED, Event, EventFilter, event_from_row

_SQL = load_event_queries("kilocam.events.reports.digest")

MAX_ANOMALIES = 10
DAYS_BEFORE = 7
MIN_MISSED_SHARE = 0.1
"""With fewer missed windows, an object is still found in the next one."""
_WINDOWS_AN_HOUR = 1800
_PARTS = len(PartOfDay)
_TODAY = DAYS_BEFORE * _PARTS
"""Index of the day's first part among the parts of all days."""
_CLAIM_US = 2_400_000_000
"""How long a claim to send a digest holds; sending takes less."""
FIRST_DAY = date(1971, 1, 1)


@dataclass(frozen=True, slots=True, kw_only=True)
class EventCounts:
    """Numbers of the events of one class at one camera."""

    camera: str
    label: str
    by_part: Mapping[int, int]
    """By the index of the time after which they began."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DigestAnomaly:
    """An anomaly with the event that shows it best; None if there were fewer events than usual."""

    unusual: Anomaly
    event: Event | None
    path: ObjectPath = NO_PATH


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraDay:
    """Recording and analysis of a camera on one day."""

    camera: str
    looked: int
    skipped: Mapping[str, int]
    """By reason."""
    gaps: tuple[Span, ...]
    """Hours without any window, merged into ranges."""

    @property
    def missed_windows(self) -> int:
        """Skipped windows, except those that need no analysis."""
        needless = SkipReason.QUIET, SkipReason.CAMERA
        return sum(many for reason, many in self.skipped.items() if reason not in needless)

    @property
    def is_analysed(self) -> bool:
        """Whether any window was analysed, or left to the camera's own detector."""
        return bool(self.looked or self.skipped.get(SkipReason.CAMERA))

    @property
    def gap_us(self) -> int:
        """Total time without footage, in whole hours."""
        return sum(gap.end_us - gap.start_us for gap in self.gaps)

    @property
    def is_mostly_missed(self) -> bool:
        """Whether more windows were missed than analysed."""
        return self.missed_windows > self.looked

    @property
    def missed_share(self) -> float:
        """Of the windows that needed analysis."""
        return self.missed_windows / max(1, self.missed_windows + self.looked)

    @property
    def is_missing(self) -> bool:
        """Whether an hour without footage, or too little analysis, has to be reported."""
        is_long = self.missed_windows >= _WINDOWS_AN_HOUR
        return bool(self.gaps) or is_long or self.missed_share >= MIN_MISSED_SHARE


@dataclass(frozen=True, slots=True, kw_only=True)
class Digest:
    """The digest of one day."""

    day: date
    from_us: int
    to_us: int
    whole: bool
    """The day is over."""
    unusual: tuple[DigestAnomaly, ...]
    """The most surprising anomalies, sorted."""
    unusual_more: int
    """Number of further anomalies."""
    compared: int
    """Number of earlier days with analysis."""
    classes: tuple[tuple[str, int], ...]
    """Events by class, the most frequent first."""
    cameras: tuple[tuple[str, int], ...]
    """Events by camera, the most frequent first."""
    accounts: tuple[CameraDay, ...]
    """Recording and analysis by camera, those with most missing first."""
    silent_regions: tuple[str, ...] = ()
    """They did not answer, so their cameras are not in it."""
    top: tuple[EventWithPath, ...] = ()
    """The incidents that matter most, each by one event. Judge them again after redaction."""

    @property
    def is_analysed(self) -> bool:
        """Whether any of its footage was analysed, or needed no analysis."""
        return any(each.is_analysed for each in self.accounts)


class DigestService:
    """Builds digests; `zone` is the local time zone."""

    def __init__(self, database: TenantDatabase, zone: tzinfo, clock: Clock | None = None) -> None:
        self._database = database
        self._zone = zone
        self._clock = clock or SystemClock()

    def in_zone(self, zone: tzinfo) -> DigestService:
        """A service whose days are those of another time zone."""
        return DigestService(self._database, zone, self._clock)

    @property
    def database(self) -> TenantDatabase:
        """Where the events are."""
        return self._database

    async def erasure_version(self, tenant: str) -> str:
        """A cached digest holds only while this stays the same."""
        return await load_erasure_version(self._database, tenant)

    def yesterday(self) -> date:
        """The last complete day."""
        return self._today() - timedelta(days=1)

    @repeat_on_primary
    async def count_events(
        self, tenant: str, wanted: EventFilter, bounds: Sequence[int]
    ) -> list[EventCounts]:
        """Count the events of some cameras, classes and zones that began between these times.

        OCR text is left out, because masks may hide it.
        """
        async with custom_plan_transaction(self._database, tenant, replica=True) as transaction:
            counts = await load_event_counts(
                transaction, tenant, wanted, bounds, without=[*FAULT_LABELS, TEXT]
            )
        return [
            EventCounts(camera=camera, label=label, by_part=by_part)
            for (camera, label), by_part in counts.items()
        ]

    @repeat_on_primary
    async def build(
        self, tenant: str, day: date, expected: Mapping[str, int], cameras: Sequence[str] = ()
    ) -> Digest:
        """Build the digest of a day.

        Args:
            tenant: the tenant.
            day: the local calendar day.
            expected: cameras that should be recorded, with the start time of recording. Missing
                footage is reported only for these.
            cameras: only their events are counted and compared; empty for all.

        Raises:
            InvalidEventRequest: the day is in the future.
            DayNotStored: the day is older than all stored events.
            EventsUnavailable: the database is unavailable.
        """
        if day > self._today():
            raise InvalidEventRequest(
                f"{day} has not begun: ask for {self._today()} or a day before"
            )
        if day < FIRST_DAY:
            raise DayNotStored(f"nothing is stored of {day}")
        bounds = part_of_day_bounds(day, self._zone)
        start_us, end_us = bounds[_TODAY], bounds[-1]
        now_us = self._clock.wall_us()
        first_us, last_us = (_hour_near(at_us) for at_us in (start_us, end_us))
        async with custom_plan_transaction(self._database, tenant, replica=True) as transaction:
            account = await transaction.fetch(_SQL["account"], tenant, first_us, last_us)
            if not account:
                await self._check_day_is_stored(transaction, tenant, day, end_us)
            wanted = EventFilter(cameras=tuple(cameras))
            seen = await load_event_counts(
                transaction, tenant, wanted, bounds, without=list(FAULT_LABELS)
            )
            watched = await transaction.fetch(
                _SQL["watched"], tenant, bounds, _hour_near(bounds[0]), last_us
            )
            middles = [(a + b) // 2 // SPAN_US * SPAN_US for a, b in pairwise(bounds)]
            left_out = await transaction.fetch(_SQL["left_out"], tenant, middles)
            hours = _analysed_parts(watched, bounds, now_us)
            unsought = {(middles.index(row["start_us"]), row["label"]) for row in left_out}
            named = {key: by_part for key, by_part in seen.items() if key[1] != UNKNOWN}
            # In a thread: a thousand cameras have tens of thousands of counts.
            found = await asyncio.to_thread(lambda: find_anomalies(_series(named, hours, unsought)))
            shown = await _shown(transaction, tenant, found[:MAX_ANOMALIES], bounds)
            by_camera = _counted((camera, by_part) for (camera, _), by_part in seen.items())
            top = await load_top_incidents(
                transaction, tenant, day, self._zone, dict(by_camera), only=cameras
            )
        compared = {part // _PARTS for parts in hours.values() for part in parts if part < _TODAY}
        return Digest(
            day=day,
            from_us=start_us,
            to_us=end_us,
            whole=end_us <= now_us,
            unusual=shown,
            unusual_more=len(found) - len(shown),
            compared=len(compared),
            classes=_counted((label, by_part) for (_, label), by_part in seen.items()),
            cameras=by_camera,
            top=top,
            accounts=_accounts(account, expected, first_us, min(last_us, now_us)),
        )

    def build_empty(self, day: date, expected: Mapping[str, int]) -> Digest:
        """The digest of a day of which nothing is stored: all `expected` footage is missing."""
        bounds, now_us = part_of_day_bounds(day, self._zone), self._clock.wall_us()
        start_us, end_us = bounds[_TODAY], bounds[-1]
        return Digest(
            day=day,
            from_us=start_us,
            to_us=end_us,
            whole=end_us <= now_us,
            unusual=(),
            unusual_more=0,
            compared=0,
            classes=(),
            cameras=(),
            accounts=_accounts((), expected, _hour_near(start_us), min(_hour_near(end_us), now_us)),
        )

    async def _check_day_is_stored(
        self, transaction: Transaction, tenant: str, day: date, end_us: int
    ) -> None:
        first_us = await transaction.fetchval(_SQL["first_hour"], tenant)
        if first_us is None:
            raise DayNotStored(f"nothing is stored of {day}: no footage was analysed yet")
        if first_us >= end_us:
            first = datetime.fromtimestamp(first_us / 1e6, self._zone).date()
            raise DayNotStored(f"nothing is stored of {day}: the first day is {first}")

    # Sent by mail

    async def claim_sending(self, tenant: str, day: date) -> bool:
        """Claim the sending of a digest; False if it was sent or another process has the claim."""
        async with event_transaction(self._database, tenant) as transaction:
            return bool(await transaction.fetchval(_SQL["claim"], tenant, day, _CLAIM_US))

    async def is_sent(self, tenant: str, day: date) -> bool:
        """Whether the digest was sent."""
        async with event_transaction(self._database, tenant) as transaction:
            return bool(await transaction.fetchval(_SQL["is_sent"], tenant, day))

    async def finish_sending(self, tenant: str, day: date, *, sent: bool) -> None:
        """Save whether a claimed digest was sent."""
        async with event_transaction(self._database, tenant) as transaction:
            await transaction.execute(_SQL["note_sent" if sent else "give_up_claim"], tenant, day)

    def _today(self) -> date:
        return datetime.fromtimestamp(self._clock.wall_us() / 1e6, self._zone).date()


def part_of_day_bounds(day: date, zone: tzinfo) -> list[int]:
    """Start times of all parts of the day and of the days before, and the end of the last part."""
    days = [day - timedelta(days=back) for back in range(DAYS_BEFORE, -1, -1)]
    starts = [local_time_us(each, part.hours[0] * 60, zone) for each in days for part in PartOfDay]
    return [*starts, local_time_us(day + timedelta(days=1), 0, zone)]


def _hour_near(at_us: int) -> int:
    """The first UTC hour whose middle is not before a time; some time zones have half hours."""
    return -(-(at_us - HOUR_US // 2) // HOUR_US) * HOUR_US


def _analysed_parts(rows: Iterable[Row], bounds: Sequence[int], now_us: int) -> dict[str, set[int]]:
    """Parts of days that are over and were analysed in all hours but one, by camera."""
    hours = [round((end - start) / HOUR_US) for start, end in pairwise(bounds)]
    return {
        row["camera"]: {
            part
            for part, bits in zip(row["parts"], row["hours"], strict=True)
            if bits.bit_count() >= hours[part] - 1 and bounds[part + 1] <= now_us
        }
        for row in rows
    }


def _series(
    seen: PartCounts, watched: Mapping[str, set[int]], unsought: set[tuple[int, str]]
) -> list[EventCountSeries]:
    found = []
    for (camera, label), events in seen.items():
        parts = {p for p in watched.get(camera, ()) if (p, label) not in unsought}
        for number, part in enumerate(PartOfDay):
            *before, now = range(number, _TODAY + _PARTS, _PARTS)
            counts = tuple(events.get(each, 0) for each in before)
            if now in events or any(counts):
                found.append(
                    EventCountSeries(
                        camera=camera,
                        label=label,
                        part=part,
                        count=events.get(now, 0),
                        whole=now in parts,
                        earlier=counts,
                        watched=tuple(each in parts for each in before),
                    )
                )
    return found


async def _shown(
    transaction: Transaction, tenant: str, found: Sequence[Anomaly], bounds: Sequence[int]
) -> tuple[DigestAnomaly, ...]:
    spans = list(pairwise(bounds))[_TODAY:]
    asked = [
        (each.series.camera, each.series.label, *spans[list(PartOfDay).index(each.series.part)])
        for each in found
    ]
    columns = [list(column) for column in zip(*asked, strict=True)] or [[], [], [], []]
    rows = await transaction.fetch(_SQL["shows_best"], tenant, *columns)
    best = {row["number"]: event_from_row(row) for row in rows}
    paths = await load_paths(transaction, tenant, list(best.values()))
    return tuple(
        DigestAnomaly(unusual=each, event=event, path=paths.get(event.id, NO_PATH))
        if each.kind is not AnomalyKind.LESS and (event := best.get(number))
        else DigestAnomaly(unusual=each, event=None)
        for number, each in enumerate(found, 1)
    )


def _counted(named: Iterable[tuple[str, Mapping[int, int]]]) -> tuple[tuple[str, int], ...]:
    """Events of the requested day."""
    counts = Counter[str]()
    for name, by_part in named:
        counts[name] += sum(many for part, many in by_part.items() if part >= _TODAY)
    return tuple((+counts).most_common())


def _accounts(
    rows: Iterable[Row], expected: Mapping[str, int], first_us: int, until_us: int
) -> tuple[CameraDay, ...]:
    outcomes: dict[str, dict[str, int]] = {camera: {} for camera in expected}
    hours: Counter[str] = Counter()
    for row in rows:
        outcomes.setdefault(row["camera"], {})[row["outcome"]] = row["windows"]
        hours[row["camera"]] |= row["hours"]
    over = range(first_us, until_us - HOUR_US + 1, HOUR_US)
    accounts = [
        CameraDay(
            camera=camera,
            looked=of_one.get(ANALYSED, 0),
            skipped={reason: many for reason, many in of_one.items() if reason != ANALYSED},
            gaps=tuple(
                merge_spans(
                    Span(start_us=hour, end_us=hour + HOUR_US)
                    for number, hour in enumerate(over)
                    if camera in expected
                    and hour >= expected[camera]
                    and not hours[camera] >> number & 1
                )
            ),
        )
        for camera, of_one in outcomes.items()
    ]
    return tuple(
        sorted(accounts, key=lambda each: (-each.gap_us, -each.missed_windows, each.camera))
    )
