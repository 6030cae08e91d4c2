"""The matcher's check for `rules`: an event matches once for each hit of a named drawn rule.

Hits are written in the transaction that changes their events, so they need no cursor of their own.
A crowd's hit has no event. It belongs to each event that was in view then, under one key.
"""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.alerts.match import Check, Match, MatchScope
from kilocam.core import MINUTE_US, group_values
from kilocam.core.database import Row
from kilocam.events.columns import load_event_queries
from kilocam.events.rules.group_rules import GROUP_RULE_KINDS

_SQL = load_event_queries("kilocam.alerts", "surroundings.sql")


async def _split_into_hits(scope: MatchScope, matches: Sequence[Match]) -> list[Match]:
    events = {each.event.id: each.event for each in matches}.values()
    names = {name for each in matches for name in each.condition.rules}
    wanted = ((e.id, e.camera, e.label, e.start_us, e.end_us) for e in events)
    rows = await scope.transaction.fetch(
        _SQL["hits_of_events"], scope.tenant, list(names), scope.from_us, *zip(*wanted, strict=True)
    )
    hits = group_values((row["event"], row) for row in rows)
    return [
        _with_hit(match, hit)
        for match in matches
        for hit in hits[match.event.id]
        if hit["rule"] in match.condition.rules
        and hit["at_us"] >= match.watch.since_us
        and match.condition.accepts_direction(hit["kind"], hit["direction"])
    ]


def _with_hit(match: Match, hit: Row) -> Match:
    """The match for one hit of a drawn rule.

    Its key lacks the exact time, which may still change.
    """
    owner = match.event.camera if hit["kind"] == "crowd" else hit["owner"]
    number = hit["at_us"] // MINUTE_US if hit["kind"] in GROUP_RULE_KINDS else hit["ordinal"]
    detail = {name: hit[name] for name in ("rule", "kind", "direction") if hit[name]}
    return replace(match, at_us=hit["at_us"], key=f"{owner}/{hit['rule']}/{number}", detail=detail)


RULE_HITS = Check(lambda condition: condition.rules, _split_into_hits)
