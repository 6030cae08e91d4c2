"""The two matchers of release 0.3.0, as oracles: SQL for searches, and Python for rules."""

from collections import defaultdict
from dataclasses import replace
from datetime import UTC

from kilocam.core.types.object_classes import CAMERA_GROUPS
from kilocam.core.units import MINUTE_US, SECOND_US, find_timezone
from kilocam.events import EventFilter, matches_filter
from kilocam.events.kinds.reported_events import FAULT_LABELS, SIGNAL_LABELS, EventSource
from kilocam.events.plates.disclosure import disclose_plate
from kilocam.events.search.cyclists import find_ridden

_LOOK = """
select s.name, f.id::text as event,
  case when not f.still or f.class = 'person' or f.class = any($4::text[]) then f.ends else (
    select max(c.last) from contribution c
    where c.tenant = $1 and c.event = f.id and c.start >= f.start - interval '1 minute'
      and c.last >= s.created and (not c.still or c.last - c.first > interval '10 s'
        and abs((sights->0->2->>0)::float8 - (sights->-1->2->>0)::float8)
          + abs((sights->0->2->>1)::float8 - (sights->-1->2->>1)::float8) > 0.1)) end as active
from event f join saved_search s on s.tenant = $1 and f.changed >= s.since
  and (s.cameras = '{}' or f.camera = any(s.cameras)) and (s.zones = '{}' or f.zones && s.zones)
  and (f.plate_key <> '' and s.plate_keys && array[f.plate_key, '*']
  or (s.labels = '{}' and (f.class <> 'unknown' or substr(f.id::text, 15, 9) = '8b1c-a5ea')
    or f.class = any(s.labels)
    or $5::jsonb ? f.class and ($5 -> f.class) <@ to_jsonb(s.labels)
    or f.class = 'bicycle' and 'cyclist' = any(s.labels) and f.id = any($3::text[]::uuid[]))
  and (s.words = '' and f.class <> all($4::text[])
    or s.words <> '' and f.document @@ websearch_to_tsquery('english', s.words))
  and f.text ~* all(s.phrases))
where f.tenant = $1 and f.id = any($2::text[]::uuid[])
"""
_VISITS = "select event::text, rule, at, value from rule_hit where kind = 'zone'"
_LAST_MOVEMENTS = """
select event::text as id, max(last) as at_us from contribution
where tenant = $1 and event = any($2::text[]::uuid[]) and not still group by event
"""


async def match_searches(transaction, tenant, searches, events) -> set[tuple[str, str]]:
    """The names and event ids that give alerts; `searches` are the stored ones, by name."""
    by_id = {each.id: each for each in events}
    bicycles = [(each.id, each.start_us) for each in events if each.label == "bicycle"]
    ridden = await find_ridden(transaction, tenant, bicycles)
    rows = await transaction.fetch(
        _LOOK, tenant, list(by_id), sorted(ridden), list(FAULT_LABELS), dict(CAMERA_GROUPS)
    )
    visits = defaultdict(list)
    for row in await transaction.fetch(_VISITS):
        visits[row["event"], row["rule"]].append((row["at"], row["at"] + row["value"] * SECOND_US))
    found = set()
    for row in rows:
        search, event = searches[row["name"]], by_id[row["event"]]
        stays = [stay for zone in search.zones for stay in visits[event.id, zone]]
        if row["active"] is not None and any(
            _stay_fits(search, from_us, round(to_us), row["active"])
            for from_us, to_us in stays or [(event.start_us, event.end_us)]
        ):
            found.add((search.name, event.id))
    return found


def _stay_fits(search, from_us, to_us, active_us):
    reached_us = from_us + search.min_seconds * SECOND_US
    if reached_us > to_us:
        return False
    if search.hours is None:
        return True
    last_us = max(reached_us, min(to_us, active_us))
    moments = (last_us, *range(max(reached_us, search.created_us), last_us, 30 * MINUTE_US))
    return any(search.hours.include(each, find_timezone(search.timezone)) for each in moments)


async def match_rules(transaction, tenant, rules, events, groups, known) -> set[tuple[str, str]]:
    """The ids of rules and events that notify a user who sees everything, in UTC."""
    parked = {each.id: each for each in events if _is_parked(each)}
    arrivals = [
        replace(parked[row["id"]], still=False, end_us=row["at_us"])
        for row in await transaction.fetch(_LAST_MOVEMENTS, tenant, list(parked))
    ]
    cameras = {each.camera for each in events}
    rules_of = {c: [e for e in rules if _covers(e, c, groups.get(c, ()))] for c in cameras}
    return {
        (rule.id, event.id)
        for event in (*events, *arrivals)
        for at_us in [event.start_us if event.is_fault else event.end_us]
        for rule in rules_of[event.camera]
        if _matches(rule, event)
        and at_us >= rule.active_from_us
        and rule.hours.include(at_us, UTC)
        and _accepts_plate(rule, disclose_plate(event, known))
    }


def _is_parked(event):
    return event.still and event.label != "person" and not event.text and not event.is_fault


def _covers(rule, camera, camera_groups):
    named = camera in rule.cameras or any(g in camera_groups for g in rule.groups)
    return named or not (rule.cameras or rule.groups)


def _matches(rule, event):
    if rule.zones and not {*rule.zones} & {*event.zones}:
        return False
    has_words = event.text or event.is_foreign_speech
    is_signal = event.label in SIGNAL_LABELS or event.source is EventSource.EXTERNAL
    if not rule.classes and (has_words or is_signal or event.is_unknown_thing):
        return False
    return not _is_parked(event) and matches_filter(EventFilter(labels=rule.classes), event)


def _accepts_plate(rule, event):
    if not rule.plates:
        return True
    lists = {each.list_id for each in event.known_plates}
    is_listed = bool(lists.intersection(rule.plate_lists or lists))
    return bool(event.plate) and is_listed == (rule.plates == "listed")
