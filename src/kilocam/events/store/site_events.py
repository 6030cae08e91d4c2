"""Stores events of sites as if this server had detected them.

A site sends an event whole, and again whenever it changes. So the event has one contribution here,
which is replaced. Search, rules, saved searches and listeners treat it like any other event. The
site's windows arrive as hourly counts.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace

from kilocam.core import DAY_US, CameraKey, EventSource, Span, SystemClock, Window, source_of_event
from kilocam.core.database import NoPartition, TenantDatabase, Transaction
from kilocam.core.types.object_classes import SOUND, SPEECH, TEXT
from kilocam.core.types.reported_status import CameraFault
from kilocam.events.columns import load_event_queries
from kilocam.events.contributions import ContributionKind, add_contributions
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.imported_ranges import ImportedRange, ImportedRanges, load_last_imports
from kilocam.events.kinds.analysis_results import Contribution, TimedBox
from kilocam.events.kinds.event_attributes import STATE
from kilocam.events.partitions import earliest_row_us, valid_days
from kilocam.events.public_event import SITE_SCORE_DIGITS
from kilocam.events.rules.hits import LoadRules, apply_rules
from kilocam.events.store.camera_faults import save_lasting_faults
from kilocam.events.store.faces import lock_enrolled_people
from kilocam.events.store.unstorable_windows import UnstorableWindows
from kilocam.events.transactions import event_transaction, fetch_event_rows, map_event_errors

_SQL = load_event_queries()
_IMPORT_SQL = load_event_queries(file="imported_ranges.sql")

MAX_POSITIONS = 12
"""Positions sent per event: enough to show its path."""
_KIND_BY_CLASS = {
    TEXT: ContributionKind.OCR,
    SPEECH: ContributionKind.AUDIO,
    SOUND: ContributionKind.AUDIO,
    STATE: ContributionKind.STATE,
}
"""The contribution kind by class; all other classes are detections."""
MAX_IMPORTED_DAYS = 400
"""Maximum number of days with imported footage, because each needs its own partitions."""
_VERSION = "site"
"""Stands for the site's pipeline version, which is not known here."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SiteEvent(Contribution):
    """The current state of a site's event; without positions the event is withdrawn."""

    camera: str
    opens: bool = True
    still: bool = False
    boxes: Sequence[TimedBox] = ()
    """Some positions of the object, including the first, the last and the best."""
    description: str = ""
    described_by: str = ""

    @property
    def kind(self) -> ContributionKind:
        """The contribution kind of the event's source and class."""
        if (source := source_of_event(self.event_id)) is not EventSource.ANALYSIS:
            return ContributionKind(source)
        return _KIND_BY_CLASS.get(self.label, ContributionKind.DETECTION)


@dataclass(frozen=True, slots=True, kw_only=True)
class HourlyWindowCount:
    """Number of a camera's windows that began in one hour and had one outcome."""

    camera: str
    hour_us: int
    outcome: str
    windows: int
    last_us: int
    """Start of the newest window."""


def thin_positions(
    positions: Sequence[TimedBox], *, best_us: int | None = None
) -> tuple[TimedBox, ...]:
    """Reduce positions to `MAX_POSITIONS`, spread evenly.

    The first, the last and that with the highest score are always included. If the best picture is
    another one, or could be after rounding, its position is included twice.
    """
    scores = [round(each.score, SITE_SCORE_DIGITS) for each in positions]
    highest = max(range(len(positions)), key=scores.__getitem__, default=0)
    best = [at for at, each in enumerate(positions) if each.at_us == best_us and at != highest][:1]
    chosen = set(range(len(positions)))
    if len(positions) + len(best) > MAX_POSITIONS:
        even = MAX_POSITIONS - 1 - 2 * len(best)
        chosen = {highest, *best, *(round(n * max(chosen) / (even - 1)) for n in range(even))}
    return tuple(positions[at] for at in sorted([*chosen, *best]))


def _mark_best(copy: SiteEvent) -> SiteEvent:
    """Turn a position that was sent twice into the best picture."""
    counts = Counter(copy.boxes)
    boxes = [replace(box, quality=1.0) if count > 1 else box for box, count in counts.items()]
    return replace(copy, boxes=boxes)


class SiteEventStore:
    """Stores events and window counts of sites; calls can be repeated."""

    def __init__(self, database: TenantDatabase, rules_of: LoadRules | None = None) -> None:
        self._database = database
        self._rules_of = rules_of
        self._unstorable = UnstorableWindows(database, SystemClock())

    async def save(self, tenant: str, copies: Sequence[SiteEvent]) -> None:
        """Replace events by their current state in one transaction.

        Raises:
            ResultDeferred: the day has no partition yet; it was requested.
            InvalidEventRequest: an event can never be stored, or belongs to another camera.
            EventsUnavailable: the database is unavailable.
        """
        with map_event_errors():
            try:
                async with self._database.for_tenant(tenant) as transaction:
                    await self._save(transaction, tenant, copies)
            except NoPartition:
                await self._unstorable.days_missing(
                    valid_days(e.first_us for e in copies if e.boxes)
                )

    async def _save(
        self, transaction: Transaction, tenant: str, copies: Sequence[SiteEvent]
    ) -> None:
        # A site that was away may still name a person who has been removed.
        enrolled = {
            "",
            *await lock_enrolled_people(transaction, tenant, {c.person_id for c in copies}),
        }
        copies = [c if c.person_id in enrolled else replace(c, person_id="") for c in copies]
        newest = {copy.event_id: _mark_best(copy) for copy in copies}
        ids = sorted(newest)
        partitions = sorted({CameraKey(tenant, c.camera).partition for c in newest.values()})
        await transaction.execute(_SQL["hold"], tenant, partitions)
        since_us = earliest_row_us(ids, *(copy.first_us for copy in copies if copy.boxes))
        for row in await transaction.fetch(_SQL["drop_site_events"], tenant, ids, since_us):
            if row["camera"] != newest[row["id"]].camera:
                raise InvalidEventRequest(
                    f"event {row['id']} belongs to a camera other than {newest[row['id']].camera}"
                )
        for sense in ContributionKind:
            of_it = [newest[id_] for id_ in ids if newest[id_].kind is sense]
            added = [(_window(tenant, copy), copy) for copy in of_it if copy.boxes]
            lost = [copy.event_id for copy in of_it]
            await add_contributions(transaction, tenant, sense, added, lost)
            if sense is ContributionKind.DETECTION and self._rules_of is not None:
                for window, copy in added:
                    await apply_rules(transaction, self._rules_of, window, [copy.event_id])
        faults = [copy for copy in newest.values() if copy.kind is ContributionKind.HEALTH]
        lasting = [_fault(copy) for copy in faults if copy.still and copy.boxes]
        await save_lasting_faults(transaction, tenant, lasting, [c.event_id for c in faults])
        for copy in newest.values():
            if copy.description:
                caption = (copy.description, copy.described_by)
                await transaction.execute(_SQL["save_caption"], tenant, copy.event_id, *caption)

    async def save_imported_ranges(self, tenant: str, ranges: Sequence[ImportedRange]) -> None:
        """Note times as imported, before their events are saved.

        Raises:
            InvalidEventRequest: a range is not within one day, or there are too many days.
        """
        async with event_transaction(self._database, tenant) as transaction:
            days = set(await load_last_imports(transaction, tenant))
        for each in ranges:
            day_us = each.start_us // DAY_US * DAY_US
            if not each.start_us < each.end_us <= day_us + DAY_US:
                raise InvalidEventRequest("an imported range must lie within one UTC day")
            if day_us not in days and len(days) >= MAX_IMPORTED_DAYS:
                raise InvalidEventRequest(
                    f"the central server has imported footage of {MAX_IMPORTED_DAYS} days already: "
                    "search further days at the site"
                )
            days.add(day_us)
            span = Span(start_us=each.start_us, end_us=each.end_us)
            key = CameraKey(tenant, each.camera)
            await ImportedRanges(self._database).add(key, [span], each.imported_us)

    async def save_window_counts(self, tenant: str, hours: Sequence[HourlyWindowCount]) -> None:
        """Replace the window counts of some hours.

        Raises:
            ResultDeferred, InvalidEventRequest, EventsUnavailable: as for `save`.
        """
        hours = list({(each.camera, each.hour_us, each.outcome): each for each in hours}.values())
        with map_event_errors():
            try:
                async with self._database.for_tenant(tenant) as transaction:
                    await transaction.execute(
                        _SQL["put_hours"],
                        tenant,
                        _VERSION,
                        [each.camera for each in hours],
                        [each.hour_us for each in hours],
                        [each.outcome for each in hours],
                        [CameraKey(tenant, each.camera).partition for each in hours],
                        [each.windows for each in hours],
                        [each.last_us for each in hours],
                    )
                    last = {each.camera: each.last_us for each in hours}
                    await transaction.execute(
                        _SQL["put_cameras"], tenant, sorted(last), [last[c] for c in sorted(last)]
                    )
            except NoPartition:
                await self._unstorable.days_missing(valid_days(each.hour_us for each in hours))


async def hourly_window_counts(
    database: TenantDatabase, tenant: str, since_us: int
) -> tuple[HourlyWindowCount, ...]:
    """Window counts since the hour that contains `since_us`, for sending to the central server."""
    rows = await fetch_event_rows(database, _SQL["hours"], tenant, since_us)
    return tuple(HourlyWindowCount(**row) for row in rows)


async def imported_window_counts(
    database: TenantDatabase, tenant: str, imported: ImportedRange
) -> tuple[HourlyWindowCount, ...]:
    """Hourly window counts within an imported range, for sending to the central server."""
    rows = await fetch_event_rows(
        database, _IMPORT_SQL["hours"], tenant, imported.camera, imported.start_us, imported.end_us
    )
    return tuple(HourlyWindowCount(**row) for row in rows)


def _window(tenant: str, copy: SiteEvent) -> Window:
    return Window(tenant=tenant, camera=copy.camera, start_us=copy.first_us, end_us=copy.last_us)


def _fault(copy: SiteEvent) -> CameraFault:
    return CameraFault(
        camera=copy.camera,
        label=copy.label,
        event=copy.event_id,
        start_us=copy.first_us,
        end_us=copy.last_us,
        text=copy.text,
        of_site=True,
    )
