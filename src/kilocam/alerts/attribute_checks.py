"""The checks for the states of taught boxes, and for the names of people and plates."""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.alerts.match import Check, Match, MatchScope
from kilocam.events.plates.disclosure import disclose_plate, load_for_events
from kilocam.fleet.documents import list_documents
from kilocam.fleet.people.types import KnownPerson
from kilocam.visual_search.states.periods import is_state_change, is_state_history


async def _keep_named(scope: MatchScope, matches: Sequence[Match]) -> list[Match]:
    """The matches get no name: each reader's permission decides on that later."""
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


async def _keep_state_news(scope: MatchScope, matches: Sequence[Match]) -> list[Match]:
    """A state counts at its change. With a duration it counts while it lasts, since whenever."""
    kept = []
    for match in matches:
        event, since_us = match.event, match.watch.since_us
        if not event.state_box:
            kept.append(match)
        elif is_state_history(event.id) and not scope.is_past:
            continue
        elif match.condition.min_seconds:
            kept += [match] if event.end_us >= since_us else []
        elif is_state_change(event.id) and event.start_us >= since_us:
            kept.append(replace(match, at_us=event.start_us))
    return kept


NAMES = Check(lambda condition: condition.names, _keep_named)
STATES = Check(lambda each: each.wanted_classes or each.any_event, _keep_state_news)
