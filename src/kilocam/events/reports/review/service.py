"""Lists, counts and marks incidents. They are computed from events at each request."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from itertools import chain

from kilocam.core import DAY_US, MINUTE_US, group_values, now_us
from kilocam.core.cache import Cache
from kilocam.core.database import Row, TenantDatabase, Transaction
from kilocam.core.database.transaction import views_key
from kilocam.core.types.object_classes import SEEN_LABELS
from kilocam.events.columns import load_event_queries
from kilocam.events.moves import move_at
from kilocam.events.partitions import earliest_row_us
from kilocam.events.reports.review.incident_scan import has_events, load_parts, scan_incidents
from kilocam.events.reports.review.neighbours import join_neighbours
from kilocam.events.reports.review.ranges import SQL, fetch_in_ranges
from kilocam.events.reports.review.types import (
    CameraRange,
    ClassTally,
    IncidentCard,
    IncidentPart,
    Position,
    Selection,
)
from kilocam.events.reports.review.unseen_regions import EarlierScan
from kilocam.events.reports.story.facts import StoryFacts, load_paths
from kilocam.events.reports.story.importance import add_paths, list_candidates, rank_subject
from kilocam.events.search.incidents import CONTEXT_US, STEP_US
from kilocam.events.transactions import custom_plan_transaction, fetch_planned_rows
from kilocam.events.types import Event, event_from_row

_EVENT_SQL = load_event_queries()
_BLINDING_FAULTS = ("offline", "frozen", "black", "covered")
_MAX_FAULTS = 2000
_MIN_GAP_US = MINUTE_US
_PENDING_US = 5 * MINUTE_US
"""Missing windows of this most recent time are no gap, as they may still wait for analysis."""
_MAX_SHORT_HOURS = 50
"""Maximum number of incomplete hours that are searched for gaps, which reads all their windows."""
_MAX_CHANGES, _MAX_UNDESCRIBED = 5000, 100
_ANY_ARRIVAL = 2**62
_MAX_SCANS = 256
_SCAN_LIFETIME_US = 5 * MINUTE_US
"""How long the result of a scan is reused. It must expire, because applying a zone to past events
does not count as a change of them."""


class ReviewService:
    """Lists incidents and marks them as seen. Methods raise `EventsUnavailable` in an outage."""

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database
        self._scans = Cache[tuple[object, ...], EarlierScan](_MAX_SCANS)

    async def present_state(self, tenant: str, from_us: int) -> tuple[int, list[str]]:
        """The current transaction number for `as_of`, and the cameras with recent windows.

        These are the cameras with windows since a day before `from_us`, also removed ones.
        """
        async with custom_plan_transaction(self._database, tenant) as transaction:
            rows = await transaction.fetch(_EVENT_SQL["cameras"], tenant, from_us - DAY_US)
            return await transaction.fetchval(_EVENT_SQL["now_at"]), [row["camera"] for row in rows]

    async def cards(
        self, selection: Selection, limit: int, before: Position | None = None
    ) -> tuple[list[IncidentCard], Position | None]:
        """A page of incidents, newest first, and where the next one begins."""
        async with custom_plan_transaction(self._database, selection.tenant) as transaction:
            incidents, after = await scan_incidents(transaction, selection, limit, before)
            return await _load_cards(transaction, selection, incidents), after

    async def card_of(self, selection: Selection, event: Event) -> IncidentCard | None:
        """The incident of an event, with that event's picture; None if it is not selected."""
        if (selection.labels and event.label not in selection.labels) or (
            selection.zones and selection.zones.isdisjoint(event.zones)
        ):
            return None
        cameras = {event.camera, *selection.neighbours.get(event.camera, ())} & selection.cameras
        event = move_at(event, event.start_us)
        at_us = event.start_us
        ranges = [CameraRange(each, at_us - STEP_US, at_us + STEP_US) for each in cameras]
        async with custom_plan_transaction(self._database, selection.tenant) as transaction:
            parts = await load_parts(transaction, selection, ranges)
            incidents, _ = join_neighbours(parts, selection.neighbours, len(parts))
            holding = [each for each in incidents if any(_holds(part, event) for part in each)]
            cards = await _load_cards(transaction, selection, holding[:1], event)
        if not cards:
            return None
        others = (each for each in cards[0].pictures if each.camera != event.camera)
        return replace(cards[0], pictures=(event, *others))

    async def cards_in(
        self, selection: Selection, starts: Collection[tuple[str, int]]
    ) -> list[IncidentCard]:
        """The incidents of a selection that hold the events with these cameras and starts."""
        ranges = [
            CameraRange(each, at_us, at_us)
            for camera, at_us in starts
            for each in {camera, *selection.neighbours.get(camera, ())} & selection.cameras
        ]
        if not ranges:
            return []
        async with custom_plan_transaction(self._database, selection.tenant) as transaction:
            parts = await load_parts(transaction, selection, ranges)
            incidents, _ = join_neighbours(parts, selection.neighbours, len(parts))
            holding = [e for e in incidents if any(p.includes(*at) for p in e for at in starts)]
            return await _load_cards(transaction, selection, holding)

    async def cards_at(
        self, tenant: str, starts: Collection[tuple[str, int]]
    ) -> list[IncidentCard]:
        """The incidents that hold the events with these cameras and starts.

        No filter applies, and incidents of neighbouring cameras are not joined.
        """
        if not starts:
            return []
        cameras, times = zip(*starts, strict=True)
        selection = Selection(
            tenant=tenant,
            cameras=frozenset(cameras),
            from_us=min(times) - 2 * CONTEXT_US,
            to_us=max(times) + 2 * CONTEXT_US,
            as_of=_ANY_ARRIVAL,
        )
        return await self.cards_in(selection, starts)

    async def cards_of_events(
        self, tenant: str, events: Sequence[str], cameras: Sequence[str]
    ) -> dict[str, IncidentCard]:
        """The incident of each of these events, by event id. Empty `cameras` allows all cameras."""
        named = events, earliest_row_us(events), cameras or None
        rows = await fetch_planned_rows(self._database, SQL["starts"], tenant, *named)
        starts = {row["id"]: (row["camera"], row["start_us"]) for row in rows}
        cards = await self.cards_at(tenant, starts.values())
        return {id_: e for id_, at in starts.items() for e in cards if e.parts[0].includes(*at)}

    async def list_undescribed(self, tenant: str, since: int) -> tuple[set[tuple[str, int]], int]:
        """Find moving objects without a caption that changed since the transaction `since`.

        Returns their cameras and starts, for `cards_at`, and the `since` for the next call.
        """
        async with custom_plan_transaction(self._database, tenant) as transaction:
            present = await transaction.fetchval(_EVENT_SQL["now_at"])
            limits = _MAX_CHANGES, _MAX_UNDESCRIBED
            rows = await transaction.fetch(SQL["undescribed"], tenant, since, SEEN_LABELS, *limits)
        return {(row["camera"], row["start_us"]) for row in rows}, present

    async def count(self, selection: Selection, limit: int) -> tuple[int, bool]:
        """The number of incidents up to a limit, and whether there are more."""
        async with custom_plan_transaction(self._database, selection.tenant) as transaction:
            undone = await transaction.fetchval(SQL["undone_marks"], selection.tenant)
            key = (
                selection.tenant,
                selection.cameras,
                selection.from_us,
                selection.to_us,
                selection.labels,
                selection.zones,
                selection.since,
                undone,
                await views_key(transaction),
            )
            earlier = self._scans.get(key) if selection.only_unseen else None
            incidents, after = await scan_incidents(transaction, selection, limit, None, earlier)
        if selection.only_unseen and not earlier:
            unseen = [CameraRange(e.camera, e.start_us, e.last_us) for e in chain(*incidents)]
            scan = EarlierScan(selection.as_of, after[0] + 1 if after else 0, unseen)
            self._scans.put(key, scan, lifetime_us=_SCAN_LIFETIME_US)
        return len(incidents), after is not None

    async def has_incidents(self, selection: Selection) -> bool:
        """Whether the selection has at least one incident."""
        async with custom_plan_transaction(self._database, selection.tenant) as transaction:
            found = await has_events(transaction, selection)
            if found and selection.only_unseen:
                return bool((await scan_incidents(transaction, selection, 1))[0])
            return found

    async def events(
        self, selection: Selection, ranges: Sequence[CameraRange], page: range, *, seen: bool
    ) -> list[Event]:
        """One page of an incident's events, in order of time."""
        async with custom_plan_transaction(self._database, selection.tenant) as transaction:
            rows = await fetch_in_ranges(
                transaction, "events_of_ranges", selection, ranges, seen, page.start, len(page)
            )
        return [_read_event(row) for row in rows]

    async def faults(self, selection: Selection) -> list[tuple[str, CameraRange]]:
        """Label and time of the faults during which a camera showed nothing, the longest first."""
        span = selection.tenant, selection.from_us, selection.to_us
        rows = await fetch_planned_rows(
            self._database,
            SQL["faults"],
            *span,
            list(selection.cameras),
            _BLINDING_FAULTS,
            _MAX_FAULTS,
        )
        return [(e["label"], CameraRange(e["camera"], e["start_us"], e["end_us"])) for e in rows]

    async def short_gaps(
        self, selection: Selection, added_us: Mapping[str, int]
    ) -> list[tuple[CameraRange, float]]:
        """Gaps in analysis that are shorter than an hour, each with the share that is missing.

        They are searched since each camera was added, and in imported footage. The share is 1,
        except for a site's camera: only hourly counts of its windows are stored here.
        """
        cameras = sorted(selection.cameras & added_us.keys())
        span = selection.tenant, selection.from_us, selection.to_us
        asked = *span, cameras, [added_us[e] for e in cameras], now_us() - _PENDING_US, _MIN_GAP_US
        async with custom_plan_transaction(self._database, selection.tenant) as transaction:
            rows = await transaction.fetch(SQL["short_hours"], *asked, _MAX_SHORT_HOURS)
            empty = await transaction.fetch(
                SQL["times_without_windows"], *asked, list(selection.cameras)
            )
        return [
            (CameraRange(row["camera"], after_us, before_us), share)
            for row in rows
            for after_us, before_us, share in row["holes"]
        ] + [(CameraRange(*row.values()), 1) for row in empty]

    async def mark(
        self,
        selection: Selection,
        ranges: Sequence[CameraRange] | None,
        actor: str,
        id_: str,
        *,
        seen: bool = True,
    ) -> None:
        """Mark the selected events in `ranges` as seen or unseen; without ranges, all as seen.

        `id_` names the mark, for `undo`.
        """
        is_whole = ranges is None
        if ranges is None:
            ranges = [CameraRange(e, selection.from_us, selection.to_us) for e in selection.cameras]
        if ranges:
            async with custom_plan_transaction(self._database, selection.tenant) as transaction:
                await transaction.execute(
                    SQL["put_marks"],
                    selection.tenant,
                    id_,
                    *zip(*ranges, strict=True),
                    sorted(selection.labels) or None,
                    sorted(selection.zones) or None,
                    selection.as_of,
                    seen or is_whole,
                    is_whole,
                    actor,
                )

    async def mark_events(
        self,
        tenant: str,
        events: Sequence[str],
        cameras: Sequence[str],
        actor: str,
        id_: str,
        *,
        seen: bool,
    ) -> None:
        """Mark single events as seen or unseen. Empty `cameras` allows all cameras."""
        named = events, earliest_row_us(events), cameras or None
        async with custom_plan_transaction(self._database, tenant) as transaction:
            await transaction.execute(SQL["put_event_marks"], tenant, *named, id_, seen, actor)

    async def seen_events(
        self, tenant: str, events: Sequence[str], cameras: Sequence[str]
    ) -> dict[str, str]:
        """For each of these events that is marked as seen, who marked it, by event id.

        Empty `cameras` allows all cameras.
        """
        named = events, earliest_row_us(events), cameras or None
        rows = await fetch_planned_rows(self._database, SQL["seen_events"], tenant, *named)
        return {row["id"]: row["seen_by"] for row in rows if row["seen_by"]}

    async def undo(self, tenant: str, id_: str, actor: str) -> None:
        """Take back a mark of this actor. Other marks of the same events stay."""
        async with custom_plan_transaction(self._database, tenant) as transaction:
            await transaction.execute(SQL["drop_marks"], tenant, id_, actor)


def _read_event(row: Row) -> Event:
    """The event of a row. One with several moves gets the times of its move in this incident."""
    return move_at(event_from_row(row), row["began_us"])


def _holds(part: IncidentPart, event: Event) -> bool:
    return part.includes(event.camera, event.start_us) and event.label in part.labels


async def _load_cards(
    transaction: Transaction,
    selection: Selection,
    incidents: Sequence[Sequence[IncidentPart]],
    main: Event | None = None,
) -> list[IncidentCard]:
    """Load the cards of incidents, without those that were marked or withdrawn since the scan."""
    parts = [part for incident in incidents for part in incident]
    ranges = [CameraRange(each.camera, each.start_us, each.last_us + 1) for each in parts]
    seen = [each.is_seen for each in parts]
    rows = await fetch_in_ranges(transaction, "tallies", selection, ranges, seen)
    tallies = group_values((parts[row["number"] - 1], row) for row in rows)
    found = ((each, [row for part in each for row in tallies[part]]) for each in incidents)
    cards = [(_card(incident, rows), _story(rows, main)) for incident, rows in found if rows]
    candidates = [event for _, story in cards for event in list_candidates(story)]
    paths = await load_paths(transaction, selection.tenant, candidates)
    return [replace(card, story=add_paths(story, paths)) for card, story in cards]


def _story(rows: Sequence[Row], main: Event | None) -> StoryFacts:
    """The facts for an incident's story.

    Its subject is `main`, else people, else what has moved.
    """
    ranked = _by_rank(rows)
    best = {(main.camera, main.label): main} if main else {}
    recognised = tuple(_read_event(row) for row in rows if row["rank"] is None)
    found = *map(_read_event, ranked), *recognised
    for event in sorted(found, key=lambda each: (rank_subject(each), not each.described_by)):
        best.setdefault((event.camera, event.label), event)
    first, *_ = events = tuple(best.values())
    several = {row["label"]: row for row in ranked if row["moved_at_once"] > 1}
    own = several.get(first.label)
    return StoryFacts(
        events=events,
        several=tuple(sorted(several)),
        pairs=tuple(label for label, row in several.items() if row["moved_events"] == 2),
        length_us=own["moved_to_us"] - own["moved_from_us"] if own else 0,
        recognised=recognised,
    )


def _by_rank(rows: Sequence[Row]) -> list[Row]:
    """The rows that sum up one class each, the most important first."""
    return sorted((row for row in rows if row["rank"] is not None), key=lambda row: -row["rank"])


def _card(parts: Sequence[IncidentPart], rows: Sequence[Row]) -> IncidentCard:
    by_label = group_values((row["label"], row) for row in _by_rank(rows))
    best: dict[str, Row] = {}
    for row in _by_rank(rows):
        best.setdefault(row["camera"], row)
    return IncidentCard(
        parts=tuple(sorted(parts, key=lambda each: (each.start_us, each.camera))),
        classes=tuple(
            ClassTally(
                label=label,
                event_count=sum(row["events"] for row in of_label),
                at_once=max(row["at_once"] for row in of_label),
            )
            for label, of_label in by_label.items()
        ),
        zones=tuple(sorted({zone for row in rows for zone in row["all_zones"]})),
        pictures=tuple(map(_read_event, best.values())),
        seen_by=rows[0]["seen_by"] or "",
    )
