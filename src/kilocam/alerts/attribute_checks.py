"""The matcher's checks for the states of state boxes, and for the names of people and plates."""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.alerts.match import Check, Match, MatchScope
from kilocam.core import DAY_US, HOUR_US, Span, group_values
from kilocam.core.database import Row
from kilocam.core.database.named_queries import load_queries
from kilocam.events.plates.disclosure import disclose_plate, load_for_events
from kilocam.events.visual_search.states.periods import (
    MAX_PERIOD_US,
    is_state_change,
    is_state_history,
)
from kilocam.fleet.documents import list_documents
from kilocam.fleet.people.types import KnownPerson

_SQL = load_queries("kilocam.alerts", "recognised.sql")
_MAX_BREAK_US = HOUR_US
"""If a box's state was unknown for at most this time and is then the same, it has lasted."""


async def _keep_named(scope: MatchScope, matches: Sequence[Match]) -> list[Match]:
    """Keep the matches whose face or plate has one of the condition's names.

    The name is not added to the match: each reader's permission decides on that later.
    """
    events = {each.event.id: each.event for each in matches}
    plates = await load_for_events(scope.plates, scope.tenant, list(events.values()))
    ids = list({each.person_id for each in events.values()})
    people = await list_documents(scope.transaction, scope.tenant, KnownPerson, ids)
    names = {each.id: each.name for each in people}
    named = {
        id_: disclose_plate(replace(each, name=names.get(each.person_id, "")), plates)
        for id_, each in events.items()
    }
    return [e for e in matches if (event := named[e.event.id]) and e.condition.accepts_name(event)]


async def _keep_state_changes(scope: MatchScope, matches: Sequence[Match]) -> list[Match]:
    """Keep the state events that should notify; other matches pass unchanged.

    A state notifies when it changes. With `min_seconds` it notifies while it lasts, even if it
    began before the condition was saved.
    """
    kept, resumed = [], list[Match]()
    for match in matches:
        event, since_us = match.event, match.watch.since_us
        if not event.state_box:
            kept.append(match)
        elif is_state_history(event.id) and not scope.is_past:
            continue
        elif match.condition.min_seconds:
            if event.end_us >= since_us:
                is_first = is_state_change(event.id) or is_state_history(event.id)
                (kept if is_first else resumed).append(match)
        elif is_state_change(event.id) and event.start_us >= since_us:
            kept.append(replace(match, at_us=event.start_us))
    return kept + await _join_resumed(scope, resumed) if resumed else kept


async def _join_resumed(scope: MatchScope, matches: Sequence[Match]) -> list[Match]:
    starts = [each.event.start_us for each in matches]
    rows = await scope.transaction.fetch(
        _SQL["state_periods"],
        scope.tenant,
        list({each.event.camera for each in matches}),
        min(starts) - 3 * MAX_PERIOD_US,
        max(starts),
    )
    by_box = group_values(
        ((row["camera"], row["state_box"]), row) for row in rows if not is_state_history(row["id"])
    )
    return [_as_first_period(e, by_box[e.event.camera, e.event.state_box]) for e in matches]


def _as_first_period(match: Match, newest_first: Sequence[Row]) -> Match:
    """Give a resumed state event the id and start of the first event of that state.

    So a lasting state notifies once. After its first day, it notifies again on each further day.
    """
    event = match.event
    run = [(event.start_us, event.id)]
    for row in (each for each in newest_first if each["start_us"] < event.start_us):
        if row["state"] != event.state or run[-1][0] - row["end_us"] > _MAX_BREAK_US:
            break
        run.append((row["start_us"], row["id"]))
    if event.start_us >= (second_day_us := run[-1][0] + DAY_US):
        from_us = max(second_day_us, event.start_us // DAY_US * DAY_US)
        run = [each for each in run if each[0] >= from_us]
    start_us, id_ = run[-1]
    seen = Span(start_us=event.start_us, end_us=max(event.end_us, event.start_us + 1))
    return replace(match, event=replace(event, id=id_, start_us=start_us), times=(seen,))


NAMES = Check(lambda condition: condition.names, _keep_named)
STATES = Check(
    lambda each: each.wanted_classes or each.any_event or each.important, _keep_state_changes
)
