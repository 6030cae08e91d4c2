"""Stores the hits of drawn rules, updates them when events change, and evaluates past events.

`apply_rules` runs in the transaction that changed events: 1. load the camera's rules; 2. delete the
hits of these events; 3. evaluate the rules on their current positions; 4. update the events' zones;
5. evaluate group rules again for the minutes that the window affects. Hits depend only on
contributions and rules, so the order and number of writes do not matter. Events that show one
object are evaluated together (`split_events.py`).
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from uuid import UUID

from kilocam.core import DAY_US, HOUR_US, MINUTE_US, CameraKey, Span, Window
from kilocam.core.database import Row, TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.camera_rules import LeftObject, Line, Rule, Zone
from kilocam.core.types.object_classes import THING_KINDS, final_label, kind_of_label
from kilocam.events.contributions import ContributionKind, add_contributions
from kilocam.events.errors import EventsNotFound, InvalidEventRequest
from kilocam.events.kinds.analysed_pictures import AnalysedPicture
from kilocam.events.moves import STAY_RULE_KINDS
from kilocam.events.partitions import earliest_row_us
from kilocam.events.rules.group_rules import (
    GROUP_RULE_KINDS,
    affected_minutes,
    find_joined_group_hits,
    reach_us,
)
from kilocam.events.rules.split_events import find_chains
from kilocam.events.rules.stays import ZoneVisits, load_zone_visits
from kilocam.events.rules.track_rules import (
    RuleHit,
    find_joined_hits,
    has_label,
    rule_labels,
    zones_by_name,
)
from kilocam.events.rules.tracks import ObjectTrack, TrackPoint, build_track
from kilocam.events.rules.uncounted import UNCOUNTED, find_marks, is_uncountable
from kilocam.events.transactions import event_transaction, fetch_event_rows, locked_transaction
from kilocam.events.types import Event, ResultPage, check_limit, invalid_cursor
from kilocam.events.window_pictures import load_pictures

_SQL = load_queries("kilocam.events.rules")

LoadRules = Callable[[Transaction, str, str], Awaitable[Sequence[Rule]]]
"""Loads the drawn rules of a tenant's camera in the given transaction."""

MAX_EVALUATED_US = DAY_US
"""Longest time that one request can evaluate."""
BATCH_EVENTS = 100
BATCH_MINUTES = 10
"""One transaction evaluates `BATCH_EVENTS` past events or, for a group rule, this number of
minutes. The camera's partition is locked meanwhile."""
_NO_EVENT = str(UUID(int=0))


async def apply_rules(
    transaction: Transaction,
    rules_of: LoadRules,
    window: Window,
    touched: Sequence[str],
    pictures: Sequence[AnalysedPicture] = (),
) -> None:
    """Update the hits of the camera's drawn rules for the events that a window has changed.

    Also stores where its pictures show movement across a line that no object explains
    (`uncounted.py`).
    """
    tenant, camera = window.tenant, window.camera
    if not (touched or any(each.missed for each in pictures)):
        return
    rules = await rules_of(transaction, tenant, camera)
    await _put(transaction, window.key, list(find_marks(pictures, rules)))
    if not touched:
        return
    alone = [rule for rule in rules if rule.kind not in GROUP_RULE_KINDS]
    if alone:  # most cameras have no rules
        # The window may show that such an event is another object after all.
        rows = await transaction.fetch(
            _SQL["continuing_events"], tenant, camera, window.start_us, window.end_us
        )
        events = [*touched, *(row["id"] for row in rows)]
        await _apply_to_events(transaction, CameraKey(tenant, camera), alone, rules, events)
    for rule in rules:
        if rule.kind in GROUP_RULE_KINDS:
            minutes = affected_minutes(rule, window.start_us, window.end_us)
            await _apply_to_minutes(transaction, CameraKey(tenant, camera), rule, rules, minutes)


@dataclass(frozen=True, slots=True, kw_only=True)
class HitCount:
    """The number of hits of a drawn rule, for one direction and class.

    An entry of the kind `UNCOUNTED` has no hits. It says that the rule's line missed many
    crossings.
    """

    rule: str
    kind: str
    direction: str | None
    label: str
    hits: int


@dataclass(frozen=True, slots=True, kw_only=True)
class EvaluationResult:
    """The result of evaluating a drawn rule over past events."""

    events: int
    """Number of evaluated events."""
    hits: int
    """Hits of the rule in the requested time."""


class RuleHitStore:
    """Reads the hits of drawn rules, and evaluates these rules over past events."""

    def __init__(self, database: TenantDatabase, rules_of: LoadRules) -> None:
        self._database = database
        self._rules_of = rules_of
        self._evaluating = asyncio.Lock()
        """One evaluation at a time, because each holds a connection while it waits for a lock."""

    async def hits(
        self,
        tenant: str,
        camera: str,
        *,
        rule: str | None = None,
        from_us: int | None = None,
        to_us: int | None = None,
        cursor: str | None = None,
        limit: int = 100,
    ) -> ResultPage[RuleHit]:
        """A page of hits, newest first.

        Raises:
            InvalidEventRequest: the cursor or the limit is invalid.
        """
        check_limit(limit)
        after = _parse_page_start(cursor) if cursor else (None, None, None, None)
        rows = await fetch_event_rows(
            self._database, _SQL["hits"], tenant, camera, rule, from_us, to_us, *after, limit + 1
        )
        hits = tuple(RuleHit(**row) for row in rows[:limit])
        return ResultPage(
            items=hits, next_cursor=_encode_page_start(hits[-1]) if len(rows) > limit else None
        )

    async def counts(
        self, tenant: str, camera: str, *, rule: str | None = None, from_us: int, to_us: int
    ) -> tuple[HitCount, ...]:
        """Number of hits in [from, to) by rule, direction and class."""
        async with event_transaction(self._database, tenant) as transaction:
            rows = await transaction.fetch(_SQL["count_hits"], tenant, camera, rule, from_us, to_us)
            marks = await transaction.fetch(
                _SQL["count_marks"], tenant, camera, rule, from_us, to_us
            )
        counts = [HitCount(**row) for row in rows]
        return *counts, *(
            HitCount(rule=row["rule"], kind=UNCOUNTED, direction=None, label="", hits=0)
            for row in marks
            if is_uncountable(row["by_hour"], sum(e.hits for e in counts if e.rule == row["rule"]))
        )

    async def zone_visits(self, tenant: str, events: Sequence[Event]) -> ZoneVisits:
        """When these events were in which zones."""
        async with event_transaction(self._database, tenant) as transaction:
            return await load_zone_visits(transaction, tenant, {e.id: e.start_us for e in events})

    async def try_zones(
        self, tenant: str, events: Sequence[Event], names: Sequence[str]
    ) -> list[Event]:
        """Test past events against zones as they are drawn now, without storing anything.

        Returns the events that entered one of the named zones in their first five minutes, with
        only those zones in `zones`.
        """
        found: list[Event] = []
        for camera in {each.camera for each in events}:
            own = {each.id: each for each in events if each.camera == camera}
            starts = [each.start_us for each in own.values()]
            async with event_transaction(self._database, tenant) as transaction:
                rules = await self._rules_of(transaction, tenant, camera)
                rows = await transaction.fetch(_SQL["first_sights_of"], tenant, list(own), starts)
            zones = [rule for rule in rules if rule.kind == "zone" and rule.name in names]
            hits = await asyncio.to_thread(
                _track_hits, rows, [[id_] for id_ in sorted(own)], zones, {}
            )
            found += (
                replace(own[id_], zones=tuple({hit.rule for hit in visits}))
                for id_, visits in groupby(hits, lambda hit: str(hit.event))
            )
        return found

    async def evaluate(
        self, tenant: str, camera: str, rule: str, *, from_us: int, to_us: int, since_us: int = 0
    ) -> EvaluationResult:
        """Apply the current version of a rule to events in [from, to), without decoding footage.

        Events are evaluated as a whole, including their time outside the range. It runs in batches
        and can be repeated. Events that began before `since_us` are left out.

        Raises:
            EventsNotFound: the camera has no such rule.
            InvalidEventRequest: the time is longer than a day, or ends before it begins.
        """
        if not 0 < to_us - from_us <= MAX_EVALUATED_US:
            raise InvalidEventRequest(
                "a rule can be evaluated over 24 hours at most: send one request for each day"
            )
        async with self._evaluating:
            return await self._evaluate(CameraKey(tenant, camera), rule, from_us, to_us, since_us)

    async def _evaluate(
        self, key: CameraKey, rule: str, from_us: int, to_us: int, since_us: int
    ) -> EvaluationResult:
        tenant, camera = key.tenant, key.camera
        async with locked_transaction(self._database, key) as transaction:
            found, _ = await self._rule(transaction, key, rule)
            await transaction.execute(
                _SQL["drop_hits_of_other_kinds"], tenant, camera, rule, found.kind, from_us, to_us
            )
        if found.kind in GROUP_RULE_KINDS:
            events = 0
            await self._minutes(key, rule, from_us, to_us)
        else:
            events = await self._events(key, rule, from_us, to_us, since_us)
        if isinstance(found.test, Line):
            await self._marks(key, rule, max(from_us, since_us), to_us)
        counts = await self.counts(tenant, camera, rule=rule, from_us=from_us, to_us=to_us)
        return EvaluationResult(events=events, hits=sum(each.hits for each in counts))

    async def _events(
        self, key: CameraKey, name: str, from_us: int, to_us: int, since_us: int
    ) -> int:
        last, count = _NO_EVENT, 0
        while True:
            async with locked_transaction(self._database, key) as transaction:
                rule, rules = await self._rule(transaction, key, name)
                rows = await transaction.fetch(
                    _SQL["events_between"],
                    key.tenant,
                    key.camera,
                    from_us,
                    to_us,
                    last,
                    BATCH_EVENTS,
                    since_us,
                )
                batch = [row["id"] for row in rows]
                if batch:
                    await _apply_to_events(transaction, key, [rule], rules, batch)
            count += len(batch)
            if len(batch) < BATCH_EVENTS:
                return count
            last = batch[-1]

    async def _marks(self, key: CameraKey, name: str, from_us: int, to_us: int) -> None:
        for start_us in range(from_us, to_us, HOUR_US):
            span = Span(start_us=start_us, end_us=min(to_us, start_us + HOUR_US))
            async with locked_transaction(self._database, key) as transaction:
                rule, _ = await self._rule(transaction, key, name)
                marks = find_marks(await load_pictures(transaction, key, span), [rule])
                await _put(transaction, key, await asyncio.to_thread(list, marks))

    async def _minutes(self, key: CameraKey, name: str, from_us: int, to_us: int) -> None:
        first = from_us // MINUTE_US * MINUTE_US
        for start in range(first, to_us, BATCH_MINUTES * MINUTE_US):
            async with locked_transaction(self._database, key) as transaction:
                rule, rules = await self._rule(transaction, key, name)
                end = min(to_us, start + BATCH_MINUTES * MINUTE_US)
                await _apply_to_minutes(transaction, key, rule, rules, range(start, end, MINUTE_US))

    async def _rule(
        self, transaction: Transaction, key: CameraKey, name: str
    ) -> tuple[Rule, Sequence[Rule]]:
        rules = await self._rules_of(transaction, key.tenant, key.camera)
        found = next((rule for rule in rules if rule.name == name), None)
        if found is None:
            raise EventsNotFound(f"camera {key.camera!r} has no rule {name!r}")
        return found, rules


async def _apply_to_events(
    transaction: Transaction,
    key: CameraKey,
    applied: Sequence[Rule],
    rules: Sequence[Rule],
    events: Sequence[str],
) -> None:
    """Replace the hits of these events for the `applied` rules; hits of other rules stay."""
    chains = await find_chains(transaction, key, events)
    events = [event for chain in chains for event in chain]
    names, since_us = [rule.name for rule in applied], earliest_row_us(events)
    await transaction.execute(
        _SQL["drop_hits_of"], key.tenant, events, list(GROUP_RULE_KINDS), names, since_us
    )
    rows = await transaction.fetch(_SQL["sights_of"], key.tenant, events, since_us)
    # A track of an hour takes a tenth of a second, too long for the event loop.
    hits = await asyncio.to_thread(_track_hits, rows, chains, applied, zones_by_name(rules))
    await _put(transaction, key, hits)
    await transaction.execute(_SQL["put_zones"], key.tenant, events, since_us)


async def _apply_to_minutes(
    transaction: Transaction, key: CameraKey, rule: Rule, rules: Sequence[Rule], minutes: range
) -> None:
    before_us, after_us = reach_us(rule)
    end = minutes[-1] + MINUTE_US
    await transaction.execute(
        _SQL["drop_hits_between"], key.tenant, key.camera, rule.name, minutes.start, end
    )
    rows = await transaction.fetch(
        _SQL["sights_between"],
        key.tenant,
        key.camera,
        minutes.start - before_us,
        end + after_us,
        list(rule_labels(rule)) or None,
    )
    # A crowd only asks how many are there at once, so its events need no joining.
    labels, may_join = rule_labels(rule), isinstance(rule.test, LeftObject)
    things = {row["event"] for row in rows if may_join and has_label(labels, row["label"])}
    chains = await find_chains(transaction, key, things)
    hits = await asyncio.to_thread(_group_hits, rows, chains, rule, zones_by_name(rules), minutes)
    await _put(transaction, key, hits)


def _track_hits(
    rows: Sequence[Row],
    chains: Iterable[Sequence[str]],
    applied: Sequence[Rule],
    zones: Mapping[str, Zone],
) -> list[RuleHit]:
    """The hits of single objects. Each chain lists the events that show one object."""
    return [
        hit
        for parts in _build_objects(rows, chains)
        for rule in applied
        for hit in find_joined_hits(parts, rule, zones)
    ]


def _group_hits(
    rows: Sequence[Row],
    chains: Iterable[Sequence[str]],
    rule: Rule,
    zones: Mapping[str, Zone],
    minutes: range,
) -> list[RuleHit]:
    return list(find_joined_group_hits(_build_objects(rows, chains), rule, zones, minutes))


def _build_objects(rows: Sequence[Row], chains: Iterable[Sequence[str]]) -> list[list[ObjectTrack]]:
    """Group the rows' tracks by object: one list for each chain, and one for each other event."""
    tracks = {track.event: track for track in build_tracks(rows)}
    joined = [[tracks.pop(event) for event in chain if event in tracks] for chain in chains]
    return [*filter(None, joined), *([track] for track in tracks.values())]


def build_tracks(rows: Iterable[Row]) -> list[ObjectTrack]:
    """Build tracks from rows sorted by event and window; a track has the class of its event.

    That class replaces less precise labels at earlier positions, such as `vehicle` before `car`.
    """
    found = []
    for event, group in groupby(rows, key=lambda row: str(row["event"])):
        parts = list(group)
        label = final_label([part["label"] for part in parts])
        points = (
            TrackPoint(at_us=at, box=(box[0], box[1], box[2], box[3]), label=own)
            for part in parts
            for own in [final_label([label, part["label"]])]
            for at, _, box in part["sights"]
        )
        found.append(build_track(event, label, points))
    return found


async def _put(transaction: Transaction, key: CameraKey, hits: Sequence[RuleHit]) -> None:
    rows = [
        (
            key.tenant,
            key.camera,
            hit.rule,
            hit.at_us,
            hit.event or _NO_EVENT,
            hit.ordinal,
            hit.kind,
            hit.version,
            hit.label,
            hit.direction,
            hit.value,
            hit.uncertainty,
        )
        for hit in hits
    ]
    if rows:
        await transaction.execute_many(_SQL["put_hit"], rows)
        await _add_stays_to_moves(transaction, key.tenant, hits)


async def _add_stays_to_moves(
    transaction: Transaction, tenant: str, hits: Sequence[RuleHit]
) -> None:
    """Add a move to each parked thing that a left-object or loitering rule has hit.

    Only moves make incidents, so Review would not show the hit otherwise.
    """
    stays = [
        (hit.event, hit.at_us)
        for hit in hits
        if hit.event and hit.kind in STAY_RULE_KINDS and kind_of_label(hit.label) in THING_KINDS
    ]
    if stays:
        ids, times = [id_ for id_, _ in stays], [at_us for _, at_us in stays]
        rows = await transaction.fetch(
            _SQL["without_move_at"], tenant, ids, times, earliest_row_us(ids)
        )
        await add_contributions(
            transaction, tenant, ContributionKind.DETECTION, (), [row["id"] for row in rows]
        )


def _encode_page_start(hit: RuleHit) -> str:
    """The cursor after a hit."""
    return f"{hit.at_us}.{UUID(hit.event or _NO_EVENT).hex}.{hit.ordinal}.{hit.rule}"


def _parse_page_start(text: str) -> tuple[int, str, str, int]:
    try:
        at, event, ordinal, rule = text.split(".")
        return int(at), rule, str(UUID(event)), int(ordinal)
    except ValueError:
        raise invalid_cursor(text) from None
