"""Searches phrases in OCR text and transcripts.

Full-text search finds candidates; a regular expression then decides.
"""

from kilocam.core.database import Row, Transaction
from kilocam.events.columns import load_event_queries
from kilocam.events.phrases import Phrase
from kilocam.events.search.query_parser import SearchQuery, earliest_event_start, filter_parameters
from kilocam.events.search.ranking import CANDIDATES, fetch_events
from kilocam.events.transactions import use_custom_plans
from kilocam.events.types import EventFilter, SearchMatch

_SEARCH_SQL = load_event_queries("kilocam.events.search")


async def search_phrases(
    transaction: Transaction, tenant: str, query: SearchQuery, wanted: EventFilter, limit: int
) -> list[SearchMatch]:
    """Return the events that contain all phrases and match the rest best, in no order."""
    words = list(query.words)
    rank = (query.filter_count, float(query.filter_count + len(words)), limit)
    since_us = earliest_event_start(wanted)
    await use_custom_plans(transaction)
    rows: list[Row] = []
    for lasting in (False, True) if since_us is not None else (False,):
        rows += await transaction.fetch(
            _SEARCH_SQL["search_quoted"],
            tenant,
            *filter_parameters(wanted),
            words,
            since_us,
            lasting,
            longest_phrase(query.phrases).spellings,
            [each.pattern for each in query.phrases],
            CANDIDATES,
            *rank,
            list(wanted.zones) or None,
        )
    matched = {row["id"]: frozenset[str](row["matched"]) for row in rows}
    between = {row["id"]: (row["start_us"], row["start_us"]) for row in rows}
    return [
        SearchMatch(
            event=each, score=query.score(each, len(matched[each.id])), matched=matched[each.id]
        )
        for each in await fetch_events(transaction, tenant, between)
    ]


def longest_phrase(phrases: tuple[Phrase, ...]) -> Phrase:
    """Return the longest phrase, which the fewest events contain."""
    return max(phrases, key=lambda each: sum(map(len, each.runs)))
