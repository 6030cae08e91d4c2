"""Compares events with the fields of conditions; `matcher.py` has the order of these steps."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from kilocam.alerts.condition import ALL_HOURS, ANY_PLATE, Condition
from kilocam.alerts.match import Check, Match, MatchScope, Watch
from kilocam.core.database import Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.plates import match_plate
from kilocam.events import Event
from kilocam.events.kinds.reported_events import FAULT_LABELS, SIGNAL_LABELS, EventSource
from kilocam.events.phrases import phrase_of
from kilocam.events.plates.disclosure import disclose_plate, load_for_events
from kilocam.events.reports.story.facts import load_paths
from kilocam.events.reports.story.importance import judge_importance
from kilocam.events.rules.stays import StayCondition, load_zone_visits
from kilocam.events.search.cyclists import find_ridden
from kilocam.events.search.query_parser import asks_for_cyclists

_SQL = load_queries("kilocam.alerts")
BY_FACE = {"importance": "stranger"}


def is_parked(event: Event) -> bool:
    """Whether an event is of an object, not a person, that stood still when it was last seen."""
    is_thing = event.label != "person" and not (event.text or event.state_box)
    return event.still and is_thing and not event.is_fault


def mark_plate(event: Event, condition: Condition) -> Event:
    """Set `plate_match` if the condition asks for a plate, so hiding that hides the event."""
    if not (event.plate and (condition.plate or condition.plates or condition.names)):
        return event
    wanted = condition.plate
    is_exact = wanted in ("", ANY_PLATE) or match_plate(wanted, event.plate) == "exact"
    return replace(event, plate_match="exact" if is_exact else "near")


def _has_plate(condition: Condition, event: Event) -> bool:
    wanted = condition.plate
    return bool(
        wanted and event.plate and (wanted == ANY_PLATE or match_plate(wanted, event.plate))
    )


def _is_known_by_plate(condition: Condition, event: Event) -> bool:
    """Whether a "plate or text" condition matches by the vehicle's plate.

    Class and words need not match then: they describe the alternative, a sign with that text.
    """
    return condition.is_plate_or_text and _has_plate(condition, event)


def _fits_class(watch: Watch, event: Event) -> bool:
    condition = watch.condition
    if event.label in watch.excluded_labels:
        return False
    if event.label in watch.labels or _is_known_by_plate(condition, event):
        return True
    if watch.labels or event.is_unknown_thing:
        return False
    if event.state:  # the word "open" means speech or a sign, and a duration means a visit
        is_open = condition.any_event or condition.important
        return is_open and not (condition.words or condition.min_seconds)
    if condition.words:
        return True
    if condition.any_event or condition.phrases or condition.important:
        return event.label not in FAULT_LABELS
    is_signal = event.label in SIGNAL_LABELS or event.source is EventSource.EXTERNAL
    return not (is_signal or event.text or event.is_foreign_speech or event.is_fault)


def _fits_zone(watch: Watch, event: Event) -> bool:
    return not watch.condition.zones or any(e in watch.condition.zones for e in event.zones)


def fits_colour(watch: Watch, event: Event) -> bool:
    """Whether an event has one of the wanted colours, if there are any."""
    return not watch.condition.colours or any(e in watch.condition.colours for e in event.colours)


def _fits_plate(watch: Watch, event: Event) -> bool:
    condition = watch.condition
    return not condition.plate or condition.is_plate_or_text or _has_plate(condition, event)


def _fits_phrases(watch: Watch, event: Event) -> bool:
    phrases = map(phrase_of, watch.condition.phrases)
    has_all = all(each and event.text and each.is_in(event.text) for each in phrases)
    return has_all or _is_known_by_plate(watch.condition, event)


def _fits_attributes(watch: Watch, event: Event) -> bool:
    if watch.condition.names and not (event.person_id or event.plate):
        return False
    return watch.attributes is None or watch.attributes.accepts(event)


FILTERS = (_fits_class, _fits_attributes, _fits_zone, fits_colour, _fits_plate, _fits_phrases)
"""The tests of a condition that need only the event, and no database."""


def passes_filters(watch: Watch, event: Event) -> bool:
    """Whether an event passes all `FILTERS`."""
    return all(fits(watch, event) for fits in FILTERS)


async def _keep_listed(scope: MatchScope, matches: Sequence[Match]) -> list[Match]:
    events = {each.event.id: each.event for each in matches}
    known = await load_for_events(scope.plates, scope.tenant, list(events.values()))
    named = {id_: disclose_plate(each, known) for id_, each in events.items()}
    return [e for e in matches if (event := named[e.event.id]) and e.condition.accepts_plate(event)]


async def find_with_words(
    transaction: Transaction, tenant: str, asked: Sequence[tuple[Event, Condition]]
) -> Callable[[Event, Condition], bool]:
    """Look up words for pairs of event and condition; return a test whether a pair matches.

    Words such as "the" are too common for full-text search, and do not count.
    """
    starts = {event.id: event.start_us for event, _ in asked}
    wanted = list({words for _, condition in asked for words in condition.words})
    query = _SQL["events_with_words"], tenant, wanted, list(starts), list(starts.values())
    rows = await transaction.fetch(*query) if asked else ()
    having = {row["words"]: frozenset(row["events"]) for row in rows}

    def has_words(event: Event, condition: Condition) -> bool:
        found = [event.id in having[each] for each in condition.words if each in having]
        return (bool(found) and all(found)) or _is_known_by_plate(condition, event)

    return has_words


async def _keep_words(scope: MatchScope, matches: Sequence[Match]) -> list[Match]:
    asked = [(each.event, each.condition) for each in matches]
    has_words = await find_with_words(scope.transaction, scope.tenant, asked)
    return [each for each in matches if has_words(each.event, each.condition)]


async def _keep_ridden(scope: MatchScope, matches: Sequence[Match]) -> list[Match]:
    bicycles = {e.event.id: e.event.start_us for e in matches if e.event.label == "bicycle"}
    ridden = await find_ridden(scope.transaction, scope.tenant, list(bicycles.items()))
    return [each for each in matches if each.event.id not in bicycles or each.event.id in ridden]


async def _keep_moved(scope: MatchScope, matches: Sequence[Match]) -> list[Match]:
    """Time the match of a parked thing at its last movement, and drop it if that is too old.

    So a car that came at noon causes no notification at night.
    """
    parked = {e.event.id: e.event.start_us for e in matches if is_parked(e.event)}
    if not parked:
        return list(matches)
    rows = await scope.transaction.fetch(
        _SQL["last_movements"], scope.tenant, list(parked), list(parked.values()), scope.from_us
    )
    moved = {row["event"]: row["at_us"] for row in rows}
    return [
        replace(each, at_us=moved[each.event.id]) if each.event.id in parked else each
        for each in matches
        if each.event.id not in parked or moved.get(each.event.id, -1) >= each.watch.since_us
    ]


async def _keep_in_time(scope: MatchScope, matches: Sequence[Match]) -> list[Match]:
    in_zones = {e.event.id: e.event.start_us for e in matches if e.condition.zones}
    visits = await load_zone_visits(scope.transaction, scope.tenant, in_zones)
    kept = []
    for match in matches:
        condition, event = match.condition, match.event
        zone = condition.zone_or(scope.zone)
        stay = StayCondition(
            zones=condition.zones,
            min_seconds=condition.min_seconds,
            timezone=zone,
            hours=None if condition.rules else condition.times,
            since_us=match.watch.since_us,
        )
        active_us = event.end_us if event.is_fault else match.at_us
        at_us = stay.last_fit_us(event.id, (event.start_us, event.end_us), visits, active_us)
        if at_us is None or (condition.rules and not condition.times.include(match.at_us, zone)):
            continue
        # A hit has its own time, and so has the start of a fault.
        kept.append(match if condition.rules or event.is_fault else replace(match, at_us=at_us))
    return kept


async def _keep_important(scope: MatchScope, matches: Sequence[Match]) -> list[Match]:
    """Keep the matches that Review ranks as important.

    Having matched another condition does not count, or each such match would give a second message.
    """
    events = [each.event for each in matches]
    paths, kept = await load_paths(scope.transaction, scope.tenant, events), []
    for match in matches:
        event, path = match.event, paths[match.event.id]
        path = replace(path, surroundings=replace(path.surroundings, has_alert=False))
        if judge_importance(event, path, scope.zone).is_important:
            needs_face = not judge_importance(
                replace(event, face=""), path, scope.zone
            ).is_important
            kept.append(replace(match, detail={**match.detail, **BY_FACE}) if needs_face else match)
    return kept


def reveals_hidden_face(detail: Mapping[str, str], shown: Event) -> bool:
    """Whether a match is important only because of a face that its reader may not see."""
    return BY_FACE.items() <= detail.items() and not shown.face


IMPORTANT = Check(lambda condition: condition.important, _keep_important)
PLATE_LISTS = Check(lambda condition: condition.plates, _keep_listed)
WORDS = Check(lambda condition: condition.words, _keep_words)
CYCLISTS = Check(lambda condition: asks_for_cyclists(condition.classes), _keep_ridden)
PARKED = Check(lambda condition: not condition.rules, _keep_moved)
TIMES = Check(lambda each: each.min_seconds or each.times != ALL_HOURS, _keep_in_time)
